//! Many requests with long results.

use bytes::Bytes;
use raft_core::Index;
use raft_replica::{Consistency, Outcome, RequestKind};

use crate::machine::{LONG, LONG_BYTES, SingleNode};
use crate::mem_disk::MemDisk;
use crate::support::root;

/// Large results cannot exhaust memory: each turn returns only some of them, in log order, and
/// every request gets a response.
#[test]
fn a_turn_has_a_limited_amount_of_results() {
    const EACH: usize = 30;
    let mut node = SingleNode::open(&MemDisk::new(), root()).unwrap().lead();
    let write = RequestKind::Command { session: None, command: Bytes::from_static(LONG) };
    let first = node.replica.status(node.now()).applied;
    let mut reads = vec![Consistency::Linearizable; EACH];
    reads.extend([Consistency::Stale; EACH]);
    node.request_all(vec![write; EACH], reads);

    assert!(!node.replica.has_more_results());
    assert!(node.replica.node().now() < node.replica.next_deadline(), "nothing is left to do");
    assert!(node.result_bytes_max <= 9 * LONG_BYTES, "{} bytes", node.result_bytes_max);
    let mut written = first;
    let mut read = 0;
    for response in &node.answers {
        match &response.outcome {
            Outcome::Applied { id, result, duplicate: false } => {
                assert_eq!((id.index, result.len()), (written.next(), LONG_BYTES));
                written = id.index;
            }
            Outcome::Read { applied, result } => {
                assert!(first <= *applied && result.len() == LONG_BYTES);
                read += 1;
            }
            other => panic!("{other:?}"),
        }
    }
    assert_eq!((written, read), (Index(first.0 + EACH as u64), 2 * EACH));
}
