//! The rights of a client. A node looks them up once for each connection, and closes the connection if
//! they change.
//!
//! This module makes every decision, and raft-rpc asks it before a handler gets a call or a message. So
//! the handlers contain no checks, and [`need_of`] is the complete list of what restricted clients may do.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use prost::Message;
use raft_api::cluster::{AccessRules, ClientRights};
use raft_api::pb;
use raft_api::reason::Reason;
use raft_api::status_warnings::DENIED;
use raft_kv::{Command, Query};
use raft_rpc::server::MessageCheck;
use serde_json::json;
use tonic::Status;

/// The rights of the process at the other end of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// It may do everything: a member, or a client without restrictions.
    Full,
    /// It may read and write some keys.
    Keys(Arc<KeyAccess>),
    /// It has no rights, for this reason.
    None(Reason, Arc<str>),
}

/// The keys that a client may read and write.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct KeyAccess {
    pub(crate) client: String,
    pub(crate) read: Vec<String>,
    pub(crate) write: Vec<String>,
    /// Whether the commands are those of the included store. For other state machines, only the
    /// empty prefix allows anything.
    pub(crate) has_keys: bool,
}

/// Whether a client may do something. The error says what it may not do.
type Decision = Result<(), &'static str>;

/// The rights that a method needs.
enum Need {
    /// Every listed client may call it.
    Nothing,
    /// The client must have the right to write some key.
    SomeWrite,
    /// The rights depend on the keys in each message.
    Keys(fn(&KeyAccess, &Bytes) -> Decision),
    /// The client must have all rights.
    Everything,
}

/// The services that reveal nothing about the data.
const HARMLESS: [&str; 2] = ["/grpc.health.v1.", "/grpc.reflection."];

/// The decision about a message, a command or a query that cannot be decoded.
const UNREADABLE: &str = "may not send a request that this node cannot decode";

/// A method that is not named here needs all rights, so that a new method is never open by accident.
fn need_of(path: &str) -> Need {
    if HARMLESS.iter().any(|service| path.starts_with(service)) {
        return Need::Nothing;
    }
    match path.strip_prefix("/raft.v1.").unwrap_or_default() {
        "ClusterRpc/GetDigest"
        | "ClusterRpc/GetIdentity"
        | "ClusterRpc/GetMemory"
        | "ManagementRpc/GetConfiguration"
        | "ManagementRpc/GetLeader"
        | "ManagementRpc/Status" => Need::Nothing,
        // A session takes space in the state of every node.
        "Kv/OpenSession" | "ManagementRpc/OpenSession" => Need::SomeWrite,
        "Kv/Put" => Need::Keys(|keys, it| keys.write(&decode::<pb::PutRequest>(it)?.key)),
        "Kv/Delete" => Need::Keys(|keys, it| keys.write(&decode::<pb::DeleteRequest>(it)?.key)),
        "Kv/Cas" => Need::Keys(|keys, it| keys.swap(&decode::<pb::CasRequest>(it)?.key)),
        "Kv/Get" => Need::Keys(|keys, it| keys.get(&decode::<pb::GetRequest>(it)?.key)),
        "Kv/Range" => Need::Keys(|keys, it| {
            let pb::RangeRequest { start, end, .. } = decode(it)?;
            keys.range(&start, &end)
        }),
        "ManagementRpc/Propose" | "ManagementRpc/ProposeStream" => {
            Need::Keys(|keys, it| keys.command(&decode::<pb::ProposeRequest>(it)?.data))
        }
        "ManagementRpc/Query" => {
            Need::Keys(|keys, it| keys.query(&decode::<pb::QueryRequest>(it)?.data))
        }
        _ => Need::Everything,
    }
}

fn decode<M: Message + Default>(message: &Bytes) -> Result<M, &'static str> {
    M::decode(message.clone()).or(Err(UNREADABLE))
}

impl Access {
    /// The access of a client with these rights.
    pub(crate) fn of(client: &str, rights: &ClientRights, has_keys: bool) -> Self {
        match rights {
            ClientRights::Limited { read, write } => Self::Keys(Arc::new(KeyAccess {
                client: client.to_owned(),
                read: read.clone(),
                write: write.clone(),
                has_keys,
            })),
            ClientRights::All => Self::Full,
            // A new kind of rights must not become full access by accident.
            _ => Self::None(
                Reason::Denied,
                "this version does not know the rights of the client".into(),
            ),
        }
    }

    /// Whether the client may call a method at all.
    pub(crate) fn check_method(&self, path: &str) -> Result<(), Status> {
        let keys = match self {
            Self::Full => return Ok(()),
            Self::Keys(keys) => keys,
            Self::None(reason, why) => return Err(denied(*reason, why.to_string())),
        };
        match need_of(path) {
            Need::SomeWrite if keys.write.is_empty() => Err(keys.denied("may not write any key")),
            Need::Everything => Err(keys.denied("may only read and write keys")),
            Need::Nothing | Need::SomeWrite | Need::Keys(_) => Ok(()),
        }
    }

    /// The check for the messages of a call that [`Access::check_method`] has permitted.
    pub(crate) fn message_check(&self, path: &str) -> Option<MessageCheck> {
        let Self::Keys(keys) = self else { return None };
        let Need::Keys(decide) = need_of(path) else { return None };
        let keys = Arc::clone(keys);
        Some(MessageCheck::new(move |message| {
            decide(&keys, message).map_err(|what| keys.denied(what))
        }))
    }
}

/// A checksum of the rights of all clients. The order of the prefixes does not change it.
pub(crate) fn checksum_of(rules: Option<&AccessRules>) -> u32 {
    let sorted = |rights: &ClientRights| match rights {
        ClientRights::Limited { read, write } => {
            json!([BTreeSet::from_iter(read), BTreeSet::from_iter(write)])
        }
        _ => json!("all"),
    };
    let rules: Option<Vec<_>> =
        rules.map(|rules| rules.iter().map(|(client, rights)| (client, sorted(rights))).collect());
    crc32c::crc32c(json!(rules).to_string().as_bytes())
}

/// The number of requests that this process has denied.
static REFUSALS: AtomicU64 = AtomicU64::new(0);

pub(crate) fn denied_so_far() -> u64 {
    REFUSALS.load(Ordering::Relaxed)
}

fn denied(reason: Reason, why: String) -> Status {
    REFUSALS.fetch_add(1, Ordering::Relaxed);
    reason.attach(Status::permission_denied(why))
}

impl KeyAccess {
    /// Decides about an encoded command. The data of other state machines belongs to no key.
    fn command(&self, command: &Bytes) -> Decision {
        if !self.has_keys {
            return self.write(b"");
        }
        match Command::decode(command).or(Err(UNREADABLE))? {
            Command::Put { key, .. } | Command::Delete { key } | Command::Append { key, .. } => {
                self.write(&key)
            }
            Command::Cas { key, .. } => self.swap(&key),
            Command::Propose { .. } => self.write(b""),
        }
    }

    /// Decides about an encoded query.
    fn query(&self, query: &Bytes) -> Decision {
        if !self.has_keys {
            return self.get(b"");
        }
        match Query::decode(query).or(Err(UNREADABLE))? {
            Query::Get { key } => self.get(&key),
            Query::Range { start, end, .. } => self.range(&start, &end),
        }
    }

    fn write(&self, key: &[u8]) -> Decision {
        is_below(&self.write, key).then_some(()).ok_or("may not write this key")
    }

    /// The answer to a compare-and-swap can contain the current value.
    fn swap(&self, key: &[u8]) -> Decision {
        self.write(key)?;
        self.get(key).or(Err("may not read this key, which `cas` needs"))
    }

    fn get(&self, key: &[u8]) -> Decision {
        is_below(&self.read, key).then_some(()).ok_or("may not read these keys")
    }

    fn range(&self, start: &[u8], end: &[u8]) -> Decision {
        let may = self.read.iter().any(|prefix| is_range_below(prefix.as_bytes(), start, end));
        may.then_some(()).ok_or("may not read these keys")
    }

    fn denied(&self, what: &str) -> Status {
        denied(Reason::Denied, format!("{DENIED}: {} {what}", self.client))
    }
}

fn is_below(prefixes: &[String], key: &[u8]) -> bool {
    prefixes.iter().any(|prefix| key.starts_with(prefix.as_bytes()))
}

/// Whether all keys from `start` to `end` have the prefix. An empty `end` means the last key.
fn is_range_below(prefix: &[u8], start: &[u8], end: &[u8]) -> bool {
    if prefix.is_empty() {
        return true;
    }
    // The first key after all keys with the prefix: the last byte that can grow is one larger.
    let last = prefix.iter().rposition(|&byte| byte != u8::MAX);
    let is_before_next = last.is_none_or(|last| {
        let mut next = prefix[..=last].to_vec();
        next[last] += 1;
        !end.is_empty() && end <= next.as_slice()
    });
    start.starts_with(prefix) && is_before_next
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(read: &[&str], write: &[&str]) -> KeyAccess {
        let [read, write] = [read, write].map(|it| it.iter().map(|&it| it.to_owned()).collect());
        KeyAccess { client: "web".to_owned(), read, write, has_keys: true }
    }

    fn web() -> KeyAccess {
        client(&["web/", "shared/"], &["web/", "inbox/"])
    }

    #[test]
    fn a_client_writes_only_its_keys() {
        let put = |key: &'static str| Command::Put { key: key.into(), value: "1".into() };
        let cas = |key: &'static str| Command::Cas { key: key.into(), expected: None, value: None };
        for (command, may) in [
            (put("web/a"), true),
            (put("shared/a"), false),
            (put("we"), false),
            (cas("web/a"), true),
            (cas("shared/a"), false),
            (cas("inbox/a"), false),
            (Command::Delete { key: "web/".into() }, true),
            (Command::Propose { data: "web/a".into() }, false),
        ] {
            assert_eq!(web().command(&command.encode()).is_ok(), may, "{command:?}");
        }
    }

    /// A later version of the store on the leader could understand such a command.
    #[test]
    fn undecodable_request_is_denied() {
        let put = Command::Put { key: "web/a".into(), value: "1".into() }.encode();
        for keys in [web(), client(&[""], &[""])] {
            for bytes in [Bytes::new(), "?".into(), put.slice(..put.len() - 1)] {
                assert_eq!(keys.command(&bytes), Err(UNREADABLE));
                assert_eq!(keys.query(&bytes), Err(UNREADABLE));
            }
        }
    }

    #[test]
    fn a_client_reads_only_its_keys() {
        let range = |start: &'static str, end: &'static str| Query::Range {
            start: start.into(),
            end: end.into(),
            limit: 0,
        };
        for (query, may) in [
            (Query::Get { key: "shared/a".into() }, true),
            (Query::Get { key: "secret".into() }, false),
            (range("web/", "web0"), true),
            (range("web/a", "web/b"), true),
            (range("web/", "web1"), false),
            (range("web/", ""), false),
            (range("", "web/b"), false),
        ] {
            assert_eq!(web().query(&query.encode()).is_ok(), may, "{query:?}");
        }
    }

    #[test]
    fn only_different_rights_have_different_checksums() {
        let of = |read: &[&str], write: &[&str]| {
            let [read, write] =
                [read, write].map(|it| it.iter().map(|&it| it.to_owned()).collect());
            checksum_of(Some(&[("web".to_owned(), ClientRights::Limited { read, write })].into()))
        };
        assert_eq!(of(&["a", "b"], &[]), of(&["b", "a"], &[]));
        assert_ne!(of(&["a", "b"], &[]), of(&["a"], &["b"]));
        assert_eq!(checksum_of(None), raft_api::status_warnings::UNRESTRICTED_CHECKSUM);
        assert_ne!(checksum_of(None), checksum_of(Some(&AccessRules::new())));
    }

    #[test]
    fn methods_need_rights() {
        let (admin, status) = ("ManagementRpc/SetConfiguration", "ManagementRpc/Status");
        let (web, reader) = (Access::Keys(web().into()), Access::Keys(client(&[""], &[]).into()));
        for (access, method, may) in [
            (&Access::Full, admin, true),
            (&web, admin, false),
            (&web, "ManagementRpc/NewMethod", false),
            (&web, "ManagementRpc/OpenSession", true),
            (&reader, "ManagementRpc/OpenSession", false),
            (&reader, "Kv/OpenSession", false),
            (&reader, status, true),
            (&Access::None(Reason::Denied, "unknown client".into()), status, false),
        ] {
            let checked = access.check_method(&format!("/raft.v1.{method}"));
            assert_eq!(checked.is_ok(), may, "{access:?} {method}");
        }
    }

    /// Commands of other state machines contain no keys.
    #[test]
    fn other_state_machines_have_a_single_prefix() {
        let command = Bytes::from_static(b"any");
        for (prefix, may) in [("", true), ("web/", false)] {
            let keys = KeyAccess { has_keys: false, ..client(&[prefix], &[prefix]) };
            assert_eq!(keys.command(&command).is_ok(), may);
            assert_eq!(keys.query(&command).is_ok(), may);
        }
    }
}
