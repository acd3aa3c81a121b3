//! A retried write receives the original response, even if the leader is rejecting new writes.

use raft_replica::{Outcome, Owner, Refused};

use crate::machine::{SingleNode, UNIQUE, once};
use crate::mem_disk::MemDisk;
use crate::support::root;

fn repeated(first: Outcome) -> Outcome {
    let Outcome::Applied { id, result, duplicate: false } = first else { panic!("{first:?}") };
    Outcome::Applied { id, result, duplicate: true }
}

#[test]
fn an_applied_write_is_never_rejected() {
    let full = Refused::DiskFull;
    let invalid = Refused::Invalid("the line exists".to_owned());
    let obstacles: [(_, fn(&mut SingleNode), _); 3] = [
        ("line", |node| node.replica.set_quota(5), full.clone()),
        ("line", |node| node.replica.set_short_of_space(true), full),
        (UNIQUE, |_| (), invalid),
    ];
    for (line, obstruct, why) in obstacles {
        let mut node = SingleNode::open(&MemDisk::new(), root()).unwrap().lead();
        node.client = Owner::named("admin".into());
        let session = node.open_session();
        let first = node.request(once(session, 1, line));
        obstruct(&mut node);
        assert_eq!(node.request(once(session, 1, line)), repeated(first));
        assert_eq!(node.request(once(session, 2, line)), Outcome::Refused(why.clone()));
        node.client = Owner::named("web".into());
        assert_eq!(node.request(once(session, 1, line)), Outcome::Refused(why));
        assert_eq!(node.replica.machine().0, [line]);
    }
}

/// The first attempt is in the log, but unapplied. A different command with the same sequence
/// number cannot bypass the quota.
#[test]
fn a_write_in_the_log_is_not_rejected_at_the_quota() {
    let mut node = SingleNode::open(&MemDisk::new(), root()).unwrap().lead();
    let session = node.open_session();
    node.replica.set_quota(5);
    let writes = ["line", "line", "other"].map(|line| once(session, 1, line));
    node.request_all(writes.into(), Vec::new());
    node.answers.sort_by_key(|response| response.token);
    let outcomes: Vec<_> = node.answers.iter().map(|response| response.outcome.clone()).collect();
    assert_eq!(outcomes[1..], [repeated(outcomes[0].clone()), Outcome::Refused(Refused::DiskFull)]);
    assert_eq!(node.replica.machine().0, ["line"]);
}
