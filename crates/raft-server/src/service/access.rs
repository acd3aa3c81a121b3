//! The rights of a client. A node looks them up once for each connection.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use raft_api::cluster::{AccessRules, ClientRights};
use raft_api::trouble::DENIED;
use raft_kv::{Command, Query};
use serde_json::json;
use tonic::Status;

/// The rights of the process at the other end of a connection.
#[derive(Clone, Debug)]
pub(crate) enum Access {
    /// It may do everything: another node, or a client without restrictions.
    Full,
    /// It may read and write some keys.
    Keys(Arc<KeyAccess>),
    /// It has no rights, for this reason.
    None(Arc<str>),
}

/// The keys that a client may read and write.
#[derive(Debug)]
pub(crate) struct KeyAccess {
    pub(crate) client: String,
    pub(crate) read: Vec<String>,
    pub(crate) write: Vec<String>,
    /// Whether the commands are those of the included store. For other state machines, only the
    /// empty prefix allows anything.
    pub(crate) has_keys: bool,
}

/// The methods for clients with access to some keys. A method that is not in the list needs all
/// rights, so that a new method is never open by accident.
const FOR_ALL_CLIENTS: [&str; 16] = [
    "/raft.v1.ClusterRpc/GetDigest",
    "/raft.v1.ClusterRpc/GetIdentity",
    "/raft.v1.ClusterRpc/GetMemory",
    "/raft.v1.Kv/Cas",
    "/raft.v1.Kv/Delete",
    "/raft.v1.Kv/Get",
    "/raft.v1.Kv/OpenSession",
    "/raft.v1.Kv/Put",
    "/raft.v1.Kv/Range",
    "/raft.v1.ManagementRpc/GetConfiguration",
    "/raft.v1.ManagementRpc/GetLeader",
    "/raft.v1.ManagementRpc/OpenSession",
    "/raft.v1.ManagementRpc/Propose",
    "/raft.v1.ManagementRpc/ProposeStream",
    "/raft.v1.ManagementRpc/Query",
    "/raft.v1.ManagementRpc/Status",
];

/// The services that reveal nothing about the data.
const HARMLESS: [&str; 2] = ["/grpc.health.v1.", "/grpc.reflection."];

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
            _ => Self::None("this version does not know the rights of the client".into()),
        }
    }

    /// Whether the client may call a method at all.
    pub(crate) fn check_method(&self, path: &str) -> Result<(), Status> {
        match self {
            Self::Full => Ok(()),
            Self::Keys(_) if FOR_ALL_CLIENTS.contains(&path) => Ok(()),
            Self::Keys(_) if HARMLESS.iter().any(|service| path.starts_with(service)) => Ok(()),
            Self::Keys(keys) => Err(keys.denied("may only read and write keys")),
            Self::None(why) => Err(denied(why.to_string())),
        }
    }

    /// Whether the client may apply an encoded command.
    pub(crate) fn check_command(&self, command: &Bytes) -> Result<(), Status> {
        let Self::Keys(keys) = self else { return self.check_method("") };
        if keys.write.iter().any(String::is_empty) && keys.read.iter().any(String::is_empty) {
            return Ok(());
        }
        let may = match Command::decode(command) {
            _ if !keys.has_keys => is_below(&keys.write, b""),
            Ok(
                Command::Put { key, .. } | Command::Delete { key } | Command::Append { key, .. },
            ) => is_below(&keys.write, &key),
            // The answer can contain the current value.
            Ok(Command::Cas { key, .. }) => {
                is_below(&keys.write, &key) && is_below(&keys.read, &key)
            }
            // The data belongs to no key.
            Ok(Command::Propose { .. }) => is_below(&keys.write, b""),
            // The store refuses the command with a better reason.
            Err(_) => true,
        };
        if may { Ok(()) } else { Err(keys.denied("may not write this key")) }
    }

    /// Whether the client may read what an encoded query asks for.
    pub(crate) fn check_query(&self, query: &Bytes) -> Result<(), Status> {
        let Self::Keys(keys) = self else { return self.check_method("") };
        let may = match Query::decode(query) {
            _ if !keys.has_keys => is_below(&keys.read, b""),
            Ok(Query::Get { key }) => is_below(&keys.read, &key),
            Ok(Query::Range { start, end, .. }) => {
                keys.read.iter().any(|prefix| is_range_below(prefix.as_bytes(), &start, &end))
            }
            Err(_) => true,
        };
        if may { Ok(()) } else { Err(keys.denied("may not read these keys")) }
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

fn denied(why: String) -> Status {
    REFUSALS.fetch_add(1, Ordering::Relaxed);
    Status::permission_denied(why)
}

impl KeyAccess {
    fn denied(&self, what: &str) -> Status {
        denied(format!("{DENIED}: {} {what}", self.client))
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

    fn web() -> Access {
        let [read, write] = [vec!["web/", "shared/"], vec!["web/"]]
            .map(|prefixes| prefixes.into_iter().map(str::to_owned).collect());
        Access::of("web", &ClientRights::Limited { read, write }, true)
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
            (cas("other/a"), false),
            (Command::Delete { key: "web/".into() }, true),
            (Command::Propose { data: "web/a".into() }, false),
        ] {
            assert_eq!(web().check_command(&command.encode()).is_ok(), may, "{command:?}");
        }
        assert!(web().check_command(&Bytes::from_static(b"?")).is_ok(), "the store refuses it");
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
            assert_eq!(web().check_query(&query.encode()).is_ok(), may, "{query:?}");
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
        assert_eq!(checksum_of(None), raft_api::trouble::UNRESTRICTED_CHECKSUM);
        assert_ne!(checksum_of(None), checksum_of(Some(&AccessRules::new())));
    }

    #[test]
    fn methods_need_rights() {
        let admin = "/raft.v1.ManagementRpc/SetConfiguration";
        assert!(Access::Full.check_method(admin).is_ok());
        assert!(web().check_method(admin).is_err());
        assert!(web().check_method("/raft.v1.ManagementRpc/NewMethod").is_err());
        assert!(web().check_method("/raft.v1.ManagementRpc/Propose").is_ok());
        let nobody = Access::None("unknown client".into());
        assert!(nobody.check_method("/raft.v1.ManagementRpc/Status").is_err());
        assert!(nobody.check_query(&Query::Get { key: "a".into() }.encode()).is_err());
    }

    /// Commands of other state machines contain no keys.
    #[test]
    fn other_state_machines_have_a_single_prefix() {
        let command = Bytes::from_static(b"any");
        for (prefix, may) in [("", true), ("web/", false)] {
            let [read, write] = [vec![prefix.to_owned()], vec![prefix.to_owned()]];
            let access = Access::of("bank", &ClientRights::Limited { read, write }, false);
            assert_eq!(access.check_command(&command).is_ok(), may);
            assert_eq!(access.check_query(&command).is_ok(), may);
        }
    }
}
