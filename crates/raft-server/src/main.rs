//! `raft-server`: a cluster node running the built-in key-value store.

raft_server::main!(raft_server::KvStore);
