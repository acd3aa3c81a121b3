//! Access control lists from the cluster file, and the permissions that a method can require.
//!
//! A node looks up the client once per connection, and closes the connection if the client loses a
//! permission. If it only gains some, its streams continue, and new calls use a new connection.
//!
//! For a client listed in the file, the node checks messages before they reach the log. For an RBAC
//! user, the store checks them, using the same [`Rights`].

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use raft_api::pb::{self, Reason};
use raft_config::{AccessRules, ClientRights};
use raft_kv::auth::{Decision, Identity, Rights};
use raft_kv::request::{Request, StoreError};
use raft_kv::{Command, Query};
use raft_rpc::MessageCheck;
use serde_json::json;
use tonic::Status;

use super::gate::file_allows;

/// The permissions of a connection's remote end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Full access: a member, or a client with `all`.
    Full,
    /// The cluster file does not restrict clients. Holds the name from the client certificate, if
    /// any.
    Open(Option<Arc<str>>),
    /// The cluster file does not list this client, so it only has permissions as an RBAC user.
    Unlisted(Arc<str>),
    /// Access to specific keys.
    Keys(Arc<KeyAccess>),
    /// No access, for the given reason.
    None(Reason, Arc<str>),
}

/// The keys that a client may read and write.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct KeyAccess {
    pub(crate) client: String,
    pub(crate) rights: Rights,
    /// Whether the state machine is the built-in store. For any other, only the empty prefix grants
    /// access.
    pub(crate) has_keys: bool,
}

/// The permission that a method requires.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Requirement {
    /// No user is required: the method handles login, or reveals no more than the monitoring
    /// endpoints.
    Nothing,
    /// Every user and every listed client may call it. The service checks the keys that it reads.
    Client,
    /// Like `Client`, but the request may also write.
    Transaction,
    /// The service checks each watcher, even for an unauthenticated client.
    WatcherKeys,
    /// A listed client needs write permission for at least one key. The store checks the keys.
    SomeWrite,
    /// A read that is authorized per message, based on its keys.
    Reads(Authorizer),
    /// A write that is authorized per message, based on its keys.
    Writes(Authorizer),
    /// Full access is required.
    FullAccess,
}

type Authorizer = fn(&KeyAccess, &Bytes) -> Decision;

impl Requirement {
    /// Whether the method may append a command for the client.
    pub(crate) fn may_write(&self) -> bool {
        matches!(self, Self::Transaction | Self::SomeWrite | Self::Writes(_) | Self::FullAccess)
    }
}

/// The denial text for an undecodable message, command or query.
const UNDECODABLE: &str = "may not send a request that this node cannot decode";

fn decode<M: Message + Default>(message: &Bytes) -> Result<M, &'static str> {
    M::decode(message.clone()).or(Err(UNDECODABLE))
}

impl Access {
    /// Converts a client's configured permissions.
    pub(crate) fn from_config(client: &str, rights: &ClientRights, has_keys: bool) -> Self {
        match rights {
            ClientRights::Limited { read, write } => Self::Keys(Arc::new(KeyAccess {
                client: client.to_owned(),
                rights: Rights::limited(read, write),
                has_keys,
            })),
            ClientRights::All => Self::Full,
            // A new permission type must not grant full access by accident.
            _ => Self::None(
                Reason::Denied,
                "this version does not support the client's permission type".into(),
            ),
        }
    }

    /// The client's identity in the absence of a token.
    pub(crate) fn identity(&self, trusts_certificates: bool) -> Identity {
        match self {
            Self::Full => Identity::Node,
            Self::Keys(keys) => Identity::Listed(keys.rights.clone()),
            Self::Open(Some(name)) if trusts_certificates => {
                Identity::Certificate(Arc::clone(name))
            }
            Self::Open(_) => Identity::Anonymous,
            Self::Unlisted(_) | Self::None(..) => Identity::Invalid,
        }
    }

    /// Whether a client loses nothing if this replaces its `former` permissions.
    pub(crate) fn includes(&self, former: &Self) -> bool {
        match (self, former) {
            (Self::Full, Self::Keys(_)) => true,
            (Self::Keys(new), Self::Keys(old)) => new.rights.includes(&old.rights),
            _ => self == former,
        }
    }

    /// Checks that the remote process may forward requests to the peer port.
    pub(crate) fn check_member(&self) -> Result<(), Status> {
        let requirement = Requirement::FullAccess;
        if file_allows(self, &requirement) {
            Ok(())
        } else {
            Err(self.denial_status(&requirement, false))
        }
    }

    /// The error status for a call that the file does not allow.
    pub(crate) fn denial_status(&self, requirement: &Requirement, is_etcd: bool) -> Status {
        match (self, requirement) {
            (Self::None(reason, message), _) => denied(*reason, message.to_string()),
            (Self::Unlisted(client), _) => {
                let message =
                    format!("{client} is not listed in the `access` section of the cluster file");
                denied(Reason::Denied, format!("access denied: {message}"))
            }
            (Self::Keys(keys), Requirement::SomeWrite) if !is_etcd => {
                keys.denied("may not write any key")
            }
            (Self::Keys(keys), _) if !is_etcd => keys.denied("may only read and write keys"),
            _ => raft_etcd::status_of(StoreError::PermissionDenied),
        }
    }

    /// The per-message check for a call that the gate has admitted.
    pub(crate) fn message_check(&self, requirement: &Requirement) -> Option<MessageCheck> {
        let Self::Keys(keys) = self else { return None };
        let (Requirement::Reads(decide) | Requirement::Writes(decide)) = *requirement else {
            return None;
        };
        let keys = Arc::clone(keys);
        Some(MessageCheck::new(move |message| {
            decide(&keys, message).map_err(|detail| keys.denied(detail))
        }))
    }
}

/// A checksum of all client permissions, independent of prefix order.
pub(crate) fn access_checksum(rules: Option<&AccessRules>) -> u32 {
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

fn denied(reason: Reason, message: String) -> Status {
    raft_etcd::count_denial();
    reason.attach(Status::permission_denied(message))
}

impl KeyAccess {
    pub(crate) fn put(&self, message: &Bytes) -> Decision {
        let pb::PutRequest { key, value, .. } = decode(message)?;
        self.rights.decide_command(&Command::Put { key, value })
    }

    pub(crate) fn delete(&self, message: &Bytes) -> Decision {
        let pb::DeleteRequest { key, .. } = decode(message)?;
        self.rights.decide_command(&Command::Delete { key })
    }

    pub(crate) fn cas(&self, message: &Bytes) -> Decision {
        let pb::CasRequest { key, expected, value, .. } = decode(message)?;
        self.rights.decide_command(&Command::Cas { key, expected, value })
    }

    pub(crate) fn get(&self, message: &Bytes) -> Decision {
        let pb::GetRequest { key, .. } = decode(message)?;
        self.rights.decide_query(&Query::Get { key })
    }

    pub(crate) fn range(&self, message: &Bytes) -> Decision {
        let pb::RangeRequest { start, end, limit, .. } = decode(message)?;
        self.rights.decide_query(&Query::Range { start, end, limit })
    }

    pub(crate) fn propose(&self, message: &Bytes) -> Decision {
        self.command(&decode::<pb::ProposeRequest>(message)?.data)
    }

    pub(crate) fn read(&self, message: &Bytes) -> Decision {
        self.query(&decode::<pb::QueryRequest>(message)?.data)
    }

    /// Authorizes an encoded command. Commands for custom state machines have no keys.
    fn command(&self, command: &Bytes) -> Decision {
        if !self.has_keys {
            return self.rights.decide_command(&Command::Propose { data: Bytes::new() });
        }
        if Request::has_tag(command) {
            let request = Request::decode(command).or(Err(UNDECODABLE))?;
            // Each entry takes space on every node, even if it changes no key.
            let is_allowed =
                self.rights.allows_some_write() && self.rights.allows_request(&request);
            return if is_allowed { Ok(()) } else { Err("may not send this request") };
        }
        self.rights.decide_command(&Command::decode(command).or(Err(UNDECODABLE))?)
    }

    /// Authorizes an encoded query.
    fn query(&self, query: &Bytes) -> Decision {
        if !self.has_keys {
            return self.rights.decide_query(&Query::Get { key: Bytes::new() });
        }
        self.rights.decide_query(&Query::decode(query).or(Err(UNDECODABLE))?)
    }

    fn denied(&self, detail: &str) -> Status {
        denied(Reason::Denied, format!("access denied: {} {detail}", self.client))
    }
}

#[cfg(test)]
mod tests {
    use raft_kv::messages::request_op::Request as Op;
    use raft_kv::messages::{
        CompactionRequest, Compare, DeleteRangeRequest, LeaseGrantRequest, LeaseKeepAliveRequest,
        PutRequest, RangeRequest, RequestOp, TxnRequest,
    };
    use raft_kv::request::Revoke;

    use super::*;

    fn client(read: &[&str], write: &[&str]) -> KeyAccess {
        KeyAccess { client: "web".to_owned(), rights: Rights::limited(read, write), has_keys: true }
    }

    fn web() -> KeyAccess {
        client(&["web/", "shared/"], &["web/", "inbox/"])
    }

    #[test]
    fn a_client_writes_only_its_keys() {
        let put = |key: &'static str| Command::Put { key: key.into(), value: "1".into() };
        let cas = |key: &'static str| Command::Cas { key: key.into(), expected: None, value: None };
        for (command, is_allowed) in [
            (put("web/a"), true),
            (put("shared/a"), false),
            (put("we"), false),
            (cas("web/a"), true),
            (cas("shared/a"), false),
            (cas("inbox/a"), false),
            (Command::Delete { key: "web/".into() }, true),
            (Command::Propose { data: "web/a".into() }, false),
        ] {
            assert_eq!(web().command(&command.encode()).is_ok(), is_allowed, "{command:?}");
        }
    }

    #[test]
    fn mvcc_request_needs_permission_for_all_its_keys() {
        let put = |key: &'static str, prev_kv| PutRequest {
            key: key.into(),
            prev_kv,
            ..PutRequest::default()
        };
        let delete = |end: &'static str| {
            Request::DeleteRange(DeleteRangeRequest {
                key: "web/".into(),
                range_end: end.into(),
                prev_kv: false,
            })
        };
        let get = |key: &'static str| {
            Op::RequestRange(RangeRequest { key: key.into(), ..RangeRequest::default() })
        };
        let txn = |compared: &'static str, otherwise| TxnRequest {
            compare: vec![Compare { key: compared.into(), ..Compare::default() }],
            success: Vec::new(),
            failure: vec![RequestOp { request: Some(otherwise) }],
        };
        for (request, is_allowed) in [
            (Request::Put(put("inbox/a", false)), true),
            (Request::Put(put("inbox/a", true)), false),
            (Request::Put(put("shared/a", false)), false),
            (delete("web0"), true),
            (delete("web1"), false),
            (delete("\0"), false),
            (Request::Txn(txn("shared/a", get("web/a"))), true),
            (Request::Txn(txn("inbox/a", get("web/a"))), false),
            (Request::Txn(txn("web/a", get("secret"))), false),
            (Request::Txn(txn("web/a", Op::RequestPut(put("shared/a", false)))), false),
            (Request::Txn(txn("web/a", Op::RequestTxn(txn("web/a", get("secret"))))), false),
            (Request::Compact(CompactionRequest::default()), false),
            (Request::Grant(LeaseGrantRequest { ttl: 1, id: 1 }), true),
            (Request::Renew(LeaseKeepAliveRequest { id: 1 }), true),
            (Request::Revoke(Revoke::new(1)), true),
            (Request::Revoke(Revoke::expiry(1, 1)), false),
        ] {
            assert_eq!(web().command(&request.encode()).is_ok(), is_allowed, "{request:?}");
            assert!(client(&[""], &[]).command(&request.encode()).is_err(), "{request:?}");
        }
        let whole = Request::Put(put("web/a", false)).encode();
        assert_eq!(web().command(&whole.slice(..whole.len() - 1)), Err(UNDECODABLE));
        for tag in 23..=u8::MAX {
            assert_eq!(web().command(&[&[tag], &whole[1..]].concat().into()), Err(UNDECODABLE));
        }
    }

    /// A leader running a newer version might be able to decode such a command.
    #[test]
    fn undecodable_request_is_denied() {
        let put = Command::Put { key: "web/a".into(), value: "1".into() }.encode();
        for keys in [web(), client(&[""], &[""])] {
            for bytes in [Bytes::new(), "?".into(), put.slice(..put.len() - 1)] {
                assert_eq!(keys.command(&bytes), Err(UNDECODABLE));
                assert_eq!(keys.query(&bytes), Err(UNDECODABLE));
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
        for (query, is_allowed) in [
            (Query::Get { key: "shared/a".into() }, true),
            (Query::Get { key: "secret".into() }, false),
            (range("web/", "web0"), true),
            (range("web/a", "web/b"), true),
            (range("web/", "web1"), false),
            (range("web/", ""), false),
            (range("", "web/b"), false),
        ] {
            assert_eq!(web().query(&query.encode()).is_ok(), is_allowed, "{query:?}");
        }
    }

    #[test]
    fn only_different_permissions_have_different_checksums() {
        let checksum = |read: &[&str], write: &[&str]| {
            let owned =
                |prefixes: &[&str]| prefixes.iter().map(|&prefix| prefix.to_owned()).collect();
            let read = owned(read);
            let write = owned(write);
            access_checksum(Some(
                &[("web".to_owned(), ClientRights::Limited { read, write })].into(),
            ))
        };
        assert_eq!(checksum(&["a", "b"], &[]), checksum(&["b", "a"], &[]));
        assert_ne!(checksum(&["a", "b"], &[]), checksum(&["a"], &["b"]));
        assert_eq!(access_checksum(None), raft_api::status_warnings::UNRESTRICTED_CHECKSUM);
        assert_ne!(access_checksum(None), access_checksum(Some(&AccessRules::new())));
    }

    /// Commands for custom state machines have no keys.
    #[test]
    fn other_state_machines_have_a_single_prefix() {
        let command = Bytes::from_static(b"any");
        for (prefix, is_allowed) in [("", true), ("web/", false)] {
            let keys = KeyAccess { has_keys: false, ..client(&[prefix], &[prefix]) };
            assert_eq!(keys.command(&command).is_ok(), is_allowed);
            assert_eq!(keys.query(&command).is_ok(), is_allowed);
        }
    }
}
