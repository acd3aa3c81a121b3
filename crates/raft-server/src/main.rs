//! `raft-server`: one node of a cluster, with the included key-value store.

raft_server::main!(raft_server::KvStore);
