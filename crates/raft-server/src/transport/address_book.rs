//! The address book: the addresses of all nodes.
//!
//! Member addresses are stored in the log. The cluster file may have newer ones, because an
//! operator edits it when moving a node. Members are only dialled at these addresses, because votes
//! and acknowledgements travel on outbound streams: a process running on a copy of a member's data
//! directory announces the same ID, and must not receive them. A self-announced address is only
//! used if neither the log nor the file has one. Without it, this node could not respond to a node
//! that is about to join.
//!
//! A host name may resolve to a stale IP address, or not at all. If the member does not respond
//! there, the node falls back to the IP address that the member last connected from, which is kept
//! as an [`ObservedAddress`].

mod observed;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;

use raft_api::NodeAddresses;
use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership, NodeId, Place};
use tokio::sync::{Mutex, watch};
use tokio::task::spawn_blocking;

pub(crate) use self::observed::ObservedAddress;
use self::observed::{ObservedAddresses, name_and_port};
use crate::process::clock::wall_ms;

/// The addresses of all known nodes. Entries are never deleted, because a removed member may have
/// to be notified of its removal.
#[derive(Clone, Debug, Default)]
pub(crate) struct AddressBook {
    known: BTreeMap<NodeId, KnownAddresses>,
    /// The members of the latest configuration.
    members: BTreeSet<NodeId>,
    /// Addresses from `--dial`. They override all others, for example to reach a node through a
    /// proxy.
    dial_overrides: BTreeMap<NodeId, String>,
    /// The source addresses of peers that are dialled by host name.
    seen: ObservedAddresses,
}

/// A node's addresses, by source.
#[derive(Clone, Debug, Default)]
struct KnownAddresses {
    log: NodeAddresses,
    file: NodeAddresses,
    announced: NodeAddresses,
}

/// The address book of this process. Every thread can read and extend it.
#[derive(Debug)]
pub(crate) struct SharedAddressBook {
    me: NodeId,
    current: watch::Sender<AddressBook>,
    /// The cluster file, if it can be reloaded. The lock ensures that only one thread reads it at a
    /// time.
    file: Option<Mutex<PathBuf>>,
    data_dir: PathBuf,
}

impl SharedAddressBook {
    /// Creates the address book from the cluster file and the `--dial` overrides.
    pub(crate) fn new(
        config: &ClusterSpec,
        me: &NodeConfig,
        dial_overrides: BTreeMap<NodeId, String>,
    ) -> Self {
        let mut known = BTreeMap::new();
        for node in config.nodes.iter().filter(|node| node.id != me.id).chain([me]) {
            known.insert(
                node.id,
                KnownAddresses { file: node.contact(), ..KnownAddresses::default() },
            );
        }
        let (current, _) =
            watch::channel(AddressBook { known, dial_overrides, ..AddressBook::default() });
        let file = config.file_with_addresses().map(|path| Mutex::new(path.to_owned()));
        Self { me: me.id, current, file, data_dir: me.data_dir.clone() }
    }

    /// Returns a receiver that is notified of every change.
    pub(crate) fn watch(&self) -> watch::Receiver<AddressBook> {
        self.current.subscribe()
    }

    /// Returns the members of the latest configuration.
    pub(crate) fn members(&self) -> BTreeSet<NodeId> {
        self.current.borrow().members.clone()
    }

    /// Returns the other members of the latest configuration and their client addresses.
    pub(crate) fn other_members(&self) -> Vec<(NodeId, String)> {
        let address_book = self.current.borrow();
        let others = address_book.members.iter().filter(|id| **id != self.me);
        others.map(|&id| (id, self.address_in(&address_book, id))).collect()
    }

    /// Returns a node's client address as host:port, or an empty string if it is unknown.
    pub(crate) fn client_address(&self, id: NodeId) -> String {
        self.address_in(&self.current.borrow(), id)
    }

    fn address_in(&self, address_book: &AddressBook, id: NodeId) -> String {
        let Some(known) = address_book.known.get(&id) else { return String::new() };
        // The cluster file takes precedence for this node, and the log for all others.
        let order =
            if id == self.me { [&known.file, &known.log] } else { [&known.log, &known.file] };
        let mut addresses =
            order.into_iter().chain([&known.announced]).map(|source| &source.client);
        addresses.find(|address| !address.is_empty()).cloned().unwrap_or_default()
    }

    /// Whether the address book contains this node.
    pub(crate) fn contains(&self, id: NodeId) -> bool {
        self.current.borrow().known.contains_key(&id)
    }

    /// Records the members and their addresses from a configuration in the log.
    pub(crate) fn update_members(&self, membership: &Membership) {
        self.current.send_if_modified(|address_book| {
            let members = membership.members();
            let mut changed = address_book.members != members;
            address_book.members = members;
            for &id in &address_book.members {
                let contact = NodeAddresses::decode(&membership.contact(id));
                let known = address_book.known.entry(id).or_default();
                if !contact.peer.is_empty() && known.log != contact {
                    known.log = contact;
                    changed = true;
                }
            }
            changed
        });
    }

    /// Returns the address of this node in the log, or an empty string if the log contains none.
    pub(crate) fn own_address_in_log(&self) -> String {
        let address_book = self.current.borrow();
        address_book.known.get(&self.me).map_or_default(|known| known.log.peer.clone())
    }

    /// Whether a node that announces `address` is at an address where this node would dial it.
    pub(crate) fn classify_address(&self, id: NodeId, address: &str) -> Place {
        let address_book = self.current.borrow();
        let Some(KnownAddresses { log, file, announced: _ }) = address_book.known.get(&id) else {
            return Place::Expected;
        };
        let configured: Vec<&str> = [&log.peer, &file.peer]
            .into_iter()
            .map(String::as_str)
            .filter(|peer| !peer.is_empty())
            .collect();
        let is_override =
            address_book.dial_overrides.get(&id).is_some_and(|dialled| dialled == address);
        if address.is_empty()
            || configured.is_empty()
            || configured.contains(&address)
            || is_override
        {
            Place::Expected
        } else {
            Place::Elsewhere
        }
    }

    /// Returns the addresses at which this node dials a peer, the most likely address first.
    pub(crate) fn peer_addresses(&self, id: NodeId) -> Vec<String> {
        self.current.borrow().peer_addresses(id)
    }

    /// Returns a node's peer addresses from the log and the cluster file.
    pub(crate) fn configured_addresses(&self, id: NodeId) -> Vec<String> {
        self.current.borrow().configured_addresses(id)
    }

    /// Reloads the cluster file. If it now lists `address` for peer `id`, adopts it and returns
    /// true.
    pub(crate) async fn adopt_address_from_file(&self, id: NodeId, address: &str) -> bool {
        let Some(file) = &self.file else { return false };
        let path = file.lock().await;
        let file = path.clone();
        // Use a blocking thread, because the file may be on an unresponsive network disk.
        let read = spawn_blocking(move || ClusterSpec::load(&file)).await;
        drop(path);
        let Ok(Ok(config)) = read else { return false };
        let node = config.node(id).filter(|node| id != self.me && node.peer == address);
        let Some(contact) = node.map(NodeConfig::contact) else { return false };
        tracing::info!(node = %self.me, peer = %id, address, "the peer has a new address in the cluster file");
        self.current
            .send_modify(|address_book| address_book.known.entry(id).or_default().file = contact);
        true
    }

    /// Records the addresses that a node announces for itself.
    pub(crate) fn record_announced(&self, id: NodeId, contact: &NodeAddresses) {
        if contact.peer.is_empty() || contact.check().is_err() {
            return;
        }
        self.current.send_if_modified(|address_book| {
            if address_book.known.len() >= KNOWN_NODES_MAX && !address_book.known.contains_key(&id)
            {
                return false;
            }
            let known = address_book.known.entry(id).or_default();
            let changed = known.announced != *contact;
            known.announced.clone_from(contact);
            changed
        });
    }

    /// Records the source of a stream accepted from a peer.
    pub(crate) fn record_observed_address(&self, id: NodeId, observed: ObservedAddress) {
        self.current.send_if_modified(|address_book| {
            let addresses = address_book.peer_addresses(id);
            let has_name = addresses.iter().any(|address| name_and_port(address).is_some());
            has_name && address_book.seen.insert(id, observed) != Some(observed)
        });
    }

    /// See [`AddressBook::fallback_address`].
    pub(crate) fn fallback_address(
        &self,
        id: NodeId,
        address: &str,
    ) -> Option<(SocketAddr, Incarnation)> {
        self.current.borrow().fallback_address(id, address)
    }

    /// Loads the peer IP addresses observed by the previous process, and persists every change. I/O
    /// runs on a blocking thread, because the disk may be slow.
    pub(crate) async fn persist_observed_addresses(&self) {
        let path = self.data_dir.join(observed::FILE);
        let from = path.clone();
        let read = spawn_blocking(move || observed::read(&from, wall_ms())).await;
        let mut stored = read.unwrap_or_default();
        self.current.send_if_modified(|address_book| {
            for (&id, &observed) in &stored {
                address_book.seen.entry(id).or_insert(observed);
            }
            !stored.is_empty()
        });
        let mut address_book = self.watch();
        loop {
            let changed = address_book.wait_for(|current| current.seen != stored).await;
            let Ok(seen) = changed.map(|current| current.seen.clone()) else { return };
            stored.clone_from(&seen);
            let to = path.clone();
            if spawn_blocking(move || observed::write(&to, &seen, wall_ms())).await.is_err() {
                return; // The node is stopping.
            }
        }
    }
}

/// The address book ignores unknown nodes once it reaches this size, because any process can
/// announce any node ID.
const KNOWN_NODES_MAX: usize = 64;

impl AddressBook {
    /// Returns the IDs of all known nodes.
    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> {
        self.known.keys().copied()
    }

    /// Whether a node belongs to the latest configuration.
    pub(crate) fn is_member(&self, id: NodeId) -> bool {
        self.members.contains(&id)
    }

    /// Returns the addresses at which to dial a peer, the most likely address first.
    pub(crate) fn peer_addresses(&self, id: NodeId) -> Vec<String> {
        if let Some(address) = self.dial_overrides.get(&id) {
            return vec![address.clone()];
        }
        let Some(KnownAddresses { log, file, announced }) = self.known.get(&id) else {
            return Vec::new();
        };
        let mut addresses: Vec<String> = Vec::new();
        for NodeAddresses { peer, .. } in [log, file] {
            if !peer.is_empty() && !addresses.contains(peer) {
                addresses.push(peer.clone());
            }
        }
        if addresses.is_empty() && !announced.peer.is_empty() {
            addresses.push(announced.peer.clone());
        }
        addresses
    }

    fn configured_addresses(&self, id: NodeId) -> Vec<String> {
        let configured =
            self.known.get(&id).into_iter().flat_map(|known| [&known.log.peer, &known.file.peer]);
        configured.filter(|address| !address.is_empty()).cloned().collect()
    }

    /// Returns the address to verify a peer's certificate against. It may differ from `dialled`,
    /// which can be a fallback address or a proxy.
    pub(crate) fn tls_verify_address(&self, id: NodeId, dialled: &str) -> String {
        let mut candidates = self.configured_addresses(id);
        if candidates.is_empty() {
            candidates = self.peer_addresses(id);
        }
        let same = candidates.iter().find(|address| *address == dialled);
        same.or(candidates.first()).map_or(dialled, String::as_str).to_owned()
    }

    /// Replaces the host name in a peer's address with the IP address that the peer connected from.
    /// Also returns the incarnation expected there.
    ///
    /// There is no fallback for an IP address, which cannot be stale, or for a `--dial` proxy,
    /// which must not be bypassed.
    pub(crate) fn fallback_address(
        &self,
        id: NodeId,
        address: &str,
    ) -> Option<(SocketAddr, Incarnation)> {
        if self.dial_overrides.contains_key(&id) {
            return None;
        }
        let seen = self.seen.get(&id)?;
        let (name, port) = name_and_port(address)?;
        // The client address may be on another host or network.
        let is_same = |peer: &String| name_and_port(peer).is_some_and(|(host, _)| host == name);
        let fallback_address = (SocketAddr::new(seen.ip, port), seen.incarnation);
        self.peer_addresses(id).iter().any(is_same).then_some(fallback_address)
    }
}

#[cfg(test)]
mod tests {
    use raft_core::ProcessId;

    use super::*;

    #[test]
    fn only_a_peer_host_name_has_a_fallback_address() {
        let id = NodeId(2);
        let incarnation = Incarnation(7);
        let fallback_address = |peer: &str, proxy: Option<&str>, address: &str| {
            let file = NodeAddresses { peer: peer.to_owned(), ..NodeAddresses::default() };
            let ip = [10, 0, 0, 9].into();
            let address_book = AddressBook {
                known: [(id, KnownAddresses { file, ..KnownAddresses::default() })].into(),
                dial_overrides: proxy.map(|proxy| (id, proxy.to_owned())).into_iter().collect(),
                seen: [(id, ObservedAddress { ip, incarnation, process: ProcessId(1) })].into(),
                ..AddressBook::default()
            };
            address_book.fallback_address(id, address).map(|(address, _)| address.to_string())
        };
        assert_eq!(fallback_address("n2:7001", None, "n2:7001").unwrap(), "10.0.0.9:7001");
        assert_eq!(fallback_address("n2:7001", None, "n2:7101").unwrap(), "10.0.0.9:7101");
        assert_eq!(fallback_address("n2:7001", None, "public:7101"), None);
        assert_eq!(fallback_address("10.0.0.2:7001", None, "10.0.0.2:7001"), None);
        assert_eq!(fallback_address("n2:7001", Some("proxy:7001"), "proxy:7001"), None);
    }
}
