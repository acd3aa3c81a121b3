//! Asks the nodes for their status. The systems under test are `raft-server` and etcd, and the
//! modules above see no difference between them.

pub(crate) mod status;
