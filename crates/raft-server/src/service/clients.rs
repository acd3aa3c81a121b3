//! Attributes requests, bytes, watches, leases and certificates to clients.
//!
//! A request only increments a counter of its connection. The counters are summed on demand.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use raft_api::pb::{CertificateUsage, ClientUsage};
use raft_etcd::ConnectionInfo;

use crate::security::certificates::bundle::CaId;
use crate::security::presented::PresentedCertificate;
use crate::transport::socket::Traffic;

/// The number of clients whose closed connections are remembered.
const PAST_CLIENTS_MAX: usize = 1024;

/// How long a certificate counts as in use after its last connection. This covers a nightly job.
const IN_USE_FOR: Duration = Duration::from_hours(25);

/// A name and a host.
type ClientKey = (Option<Arc<str>>, Option<IpAddr>);

/// The name in a certificate, the host that presented it, and its CA.
type CertificateKey = (ClientKey, CaId);

/// What a node reports about a client's certificate.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClientCertificate {
    ca: CaId,
    /// A Unix time.
    expires_at: i64,
}

/// The clients of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clients(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Numbers the opening and closing of connections.
    events: u64,
    open: BTreeMap<u64, Connection>,
    /// The totals of each client's closed connections, and the event that last changed them.
    past: BTreeMap<ClientKey, (u64, ClientUsage)>,
    /// When each certificate last opened a connection, and when it expires.
    connected_at: BTreeMap<CertificateKey, (Instant, i64)>,
}

#[derive(Clone, Debug)]
struct Connection {
    info: Arc<ConnectionInfo>,
    traffic: Arc<Traffic>,
    certificate: Option<(CertificateKey, i64)>,
    opened_at: Instant,
}

/// Counts a connection as open until it is dropped.
#[derive(Debug)]
pub(crate) struct Registration {
    clients: Clients,
    id: u64,
}

impl ClientCertificate {
    pub(super) fn of(presented: &PresentedCertificate) -> Option<Self> {
        Some(Self { ca: presented.issuer?, expires_at: presented.expires_at? })
    }
}

impl Clients {
    /// Adds a connection that has made no call yet.
    pub(super) fn register(
        &self,
        info: Arc<ConnectionInfo>,
        traffic: Arc<Traffic>,
        certificate: Option<ClientCertificate>,
    ) -> Registration {
        let mut connection =
            Connection { info, traffic, certificate: None, opened_at: Instant::now() };
        // Until a call names a user, the connection has the name of its certificate.
        connection.certificate = certificate.map(|it| ((connection.key(), it.ca), it.expires_at));
        let mut state = self.0.lock();
        if let Some((key, expires_at)) = &connection.certificate {
            let connected_at = &mut state.connected_at;
            connected_at.insert(key.clone(), (connection.opened_at, *expires_at));
            if connected_at.len() > PAST_CLIENTS_MAX {
                let oldest = connected_at.values().min().copied();
                connected_at.retain(|_, at| Some(*at) != oldest);
            }
        }
        state.events += 1;
        let id = state.events;
        state.open.insert(id, connection);
        Registration { clients: self.clone(), id }
    }

    /// The certificates of the open and the recent connections.
    pub(super) fn certificates(&self) -> Vec<CertificateUsage> {
        let state = self.0.lock();
        let recent = state.connected_at.iter().map(|(key, &(at, expiry))| (key, at, expiry, 0));
        let open = state.open.values().filter_map(|connection| {
            let (key, expires_at) = connection.certificate.as_ref()?;
            Some((key, connection.opened_at, *expires_at, 1))
        });
        let mut certificates = BTreeMap::new();
        for (key, opened_at, expires_at, connections) in recent.chain(open) {
            let ((name, host), ca) = key;
            let usage = certificates.entry(key).or_insert_with(|| CertificateUsage {
                name: name.as_deref().unwrap_or_default().to_owned(),
                address: host.map_or_default(|host| host.to_string()),
                ca: (*ca).into(),
                connected_ms_ago: u64::MAX,
                ..CertificateUsage::default()
            });
            usage.connections += connections;
            let age = opened_at.elapsed();
            usage.connected_ms_ago =
                usage.connected_ms_ago.min(age.as_millis().try_into().unwrap_or(u64::MAX));
            let is_earlier = usage.expires_at == 0 || expires_at < usage.expires_at;
            if is_earlier && (connections > 0 || age < IN_USE_FOR) {
                usage.expires_at = expires_at;
            }
        }
        certificates.into_values().collect()
    }

    /// The Unix time at which the first certificate in use expires.
    pub(crate) fn first_expiry(&self) -> Option<i64> {
        self.certificates().iter().map(|usage| usage.expires_at).filter(|at| *at != 0).min()
    }

    pub(super) fn usage(&self) -> Vec<ClientUsage> {
        let state = self.0.lock();
        let open: Vec<Connection> = state.open.values().cloned().collect();
        let past = state.past.iter().map(|(key, (_, usage))| (key.clone(), usage.clone()));
        let mut clients: BTreeMap<ClientKey, ClientUsage> = past.collect();
        drop(state);

        // The requests and the port of each client's busiest open connection.
        let mut busiest: BTreeMap<ClientKey, (u64, u16)> = BTreeMap::new();
        for connection in open {
            let key = connection.key();
            let ConnectionInfo { requests, address, .. } = &*connection.info;
            let this =
                (requests.load(Ordering::Relaxed), address.map_or(0, |address| address.port()));
            let most = busiest.entry(key.clone()).or_default();
            *most = this.max(*most);
            let usage = clients.entry(key).or_default();
            connection.add_to(usage);
            usage.connections += 1;
            usage.watches += connection.info.watches();
        }
        for (key, (requests, port)) in busiest {
            if let Some(usage) = clients.get_mut(&key).filter(|usage| usage.requests < 2 * requests)
            {
                usage.port = port.into();
            }
        }
        let named = |((name, host), usage): (ClientKey, ClientUsage)| ClientUsage {
            name: name.as_deref().unwrap_or_default().to_owned(),
            address: host.map_or_default(|host| host.to_string()),
            ..usage
        };
        clients.into_iter().map(named).collect()
    }
}

impl Connection {
    fn key(&self) -> ClientKey {
        (self.info.name(), self.info.address.map(|address| address.ip().to_canonical()))
    }

    fn add_to(&self, usage: &mut ClientUsage) {
        usage.requests += self.info.requests.load(Ordering::Relaxed);
        usage.leases += self.info.leases.load(Ordering::Relaxed);
        usage.received_bytes += self.traffic.received.load(Ordering::Relaxed);
        usage.sent_bytes += self.traffic.sent.load(Ordering::Relaxed);
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut state = self.clients.0.lock();
        let State { events, open, past, .. } = &mut *state;
        let connection = open.remove(&self.id).expect("only its registration removes a connection");
        *events += 1;
        let (changed_at, usage) = past.entry(connection.key()).or_default();
        *changed_at = *events;
        connection.add_to(usage);
        if past.len() > PAST_CLIENTS_MAX {
            let oldest = past.values().map(|(changed_at, _)| *changed_at).min();
            past.retain(|_, (changed_at, _)| Some(*changed_at) != oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connect(clients: &Clients, name: &str, port: u16, requests: usize) -> Registration {
        connect_until(clients, name, port, requests, i64::MAX)
    }

    fn connect_until(
        clients: &Clients,
        name: &str,
        port: u16,
        requests: usize,
        expires_at: i64,
    ) -> Registration {
        let info = ConnectionInfo::new(Some(([10, 0, 0, 1], port).into()), Some(name.into()));
        info.count_requests(requests);
        let certificate = ClientCertificate { ca: CaId::of_key(b"ca"), expires_at };
        clients.register(Arc::new(info), Arc::default(), Some(certificate))
    }

    #[test]
    fn an_old_certificate_counts_until_it_is_replaced_and_disconnected() {
        let clients = Clients::default();
        assert_eq!(clients.first_expiry(), None);
        drop(connect_until(&clients, "cron", 1, 0, 10));
        let old = connect_until(&clients, "app", 1, 0, 20);
        assert_eq!(clients.first_expiry(), Some(10));
        let _renewed = ["cron", "app"].map(|name| connect_until(&clients, name, 1, 0, 30));
        assert_eq!(clients.first_expiry(), Some(20));
        drop(old);
        assert_eq!(clients.first_expiry(), Some(30));
    }

    #[test]
    fn a_client_has_the_requests_of_its_open_and_closed_connections() {
        let clients = Clients::default();
        drop(connect(&clients, "app", 1, 100));
        let _open = [connect(&clients, "app", 2, 20), connect(&clients, "app", 3, 3)];
        let [app] = &clients.usage()[..] else { panic!("one client") };
        assert_eq!((&*app.name, &*app.address), ("app", "10.0.0.1"));
        assert_eq!((app.requests, app.connections, app.port), (123, 2, 0));
        let _busy = connect(&clients, "app", 4, 200);
        assert_eq!(clients.usage()[0].port, 4);
    }

    #[test]
    fn the_certificate_of_an_open_connection_is_never_forgotten() {
        let clients = Clients::default();
        let _open = connect(&clients, "app", 1, 0);
        for number in 0..2 * PAST_CLIENTS_MAX {
            drop(connect(&clients, &number.to_string(), 1, 0));
        }
        let certificates = clients.certificates();
        assert!(certificates.len() <= PAST_CLIENTS_MAX + 1);
        let app = certificates.last().unwrap();
        assert_eq!((&*app.name, app.connections), ("app", 1));
    }

    #[test]
    fn only_the_most_recent_past_clients_are_kept() {
        let clients = Clients::default();
        for number in 0..2 * PAST_CLIENTS_MAX {
            drop(connect(&clients, "cron", 1, 1));
            drop(connect(&clients, &number.to_string(), 1, 1));
        }
        let usage = clients.usage();
        assert_eq!(usage.len(), PAST_CLIENTS_MAX);
        assert_eq!(usage.last().unwrap().requests, 2 * PAST_CLIENTS_MAX as u64);
    }
}
