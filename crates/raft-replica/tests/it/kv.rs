//! The key-value store in a replica: versioning, memory and stored data.

mod golden;
mod long_commands;
mod machine_version;
mod memory;

use bytes::Bytes;
use raft_kv::Store;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{LeaseGrantRequest, PutRequest, RequestOp, TxnRequest};
use raft_kv::request::{Request, Response};
use raft_replica::{FORMAT_VERSION_MAX, KvStore, Options, Outcome, RequestKind};

use crate::machine::{SingleNode, options};
use crate::mem_disk::MemDisk;
use crate::support::root;

type KvNode = SingleNode<KvStore>;

impl KvNode {
    fn store(&self) -> &Store {
        self.replica.machine().store()
    }

    /// Applies a request that must succeed.
    fn run(&mut self, request: &Request) {
        let outcome = self.request(command(request));
        let Outcome::Applied { result, .. } = outcome else { panic!("{outcome:?}") };
        Response::decode(&result).unwrap().unwrap();
    }
}

/// Starts a node that only takes snapshots for backups. A new cluster starts at format version
/// `format_version`.
fn start_at(disk: &MemDisk, format_version: u32) -> KvNode {
    let options = Options {
        segment_bytes: 1 << 20,
        snapshot_entries: 1 << 20,
        snapshot_bytes: 1 << 30,
        ..options()
    };
    SingleNode::open_as(disk, root(), options, format_version).unwrap()
}

fn new_leader() -> KvNode {
    start_at(&MemDisk::new(), FORMAT_VERSION_MAX).lead()
}

fn command(request: &Request) -> RequestKind {
    RequestKind::Command { session: None, command: request.encode() }
}

fn put_request(key: &str, len: usize, lease: i64) -> PutRequest {
    let key = Bytes::from(key.to_owned());
    let value = vec![b'x'; len].into();
    PutRequest { key, value, lease, ..PutRequest::default() }
}

fn put(key: &str, len: usize) -> Request {
    Request::Put(put_request(key, len, 0))
}

fn grant(id: i64) -> Request {
    Request::Grant(LeaseGrantRequest { ttl: 10, id })
}

/// A transaction that writes this many short keys with a prefix.
fn txn(prefix: usize, count: usize, lease: i64) -> Request {
    let put = |number| Op::RequestPut(put_request(&format!("{prefix}/{number}"), 0, lease));
    let success = (0..count).map(|number| RequestOp { request: Some(put(number)) }).collect();
    Request::Txn(TxnRequest { success, ..TxnRequest::default() })
}
