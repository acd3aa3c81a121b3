//! Client and state machine names, which are recorded since format version 4.

use std::assert_matches;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{Instant, NodeId};
use raft_replica::{
    Disk, FORMAT_VERSION_MAX, Invalid, Outcome, Owner, Refused, StateMachine, force_new_cluster,
    inspect, open, restore_backup,
};

use crate::backup::new_cluster;
use crate::machine::{Lines, SingleNode, once, options};
use crate::mem_disk::MemDisk;
use crate::support::root;

/// Another state machine, which can read the snapshots of [`Lines`] if `READS` is true.
#[derive(Default)]
struct Bank<const READS: bool>(Lines);

impl<const READS: bool> StateMachine for Bank<READS> {
    type Image = Lines;

    const NAME: &'static str = "bank";

    fn apply(&mut self, _: &Bytes) -> Bytes {
        panic!("the command belongs to another state machine");
    }

    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid> {
        self.0.query(query)
    }

    fn image(&self) -> Lines {
        self.0.image()
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        if READS { Lines::restore(source).map(Self) } else { Err(io::Error::other("no accounts")) }
    }

    fn len(&self) -> u64 {
        self.0.len()
    }
}

fn client(name: &'static str) -> Owner {
    Owner::named(name.into())
}

/// The problems that an inspection for the state machine `S` finds.
fn problems<S: StateMachine + Default>(disk: &Arc<dyn Disk>) -> Vec<String> {
    let mut inspection = inspect(disk, root()).unwrap();
    inspection.check_state::<S>(disk, root());
    inspection.problems.iter().map(ToString::to_string).collect()
}

/// The cluster started at the latest format version or was upgraded to it. The name is in the log,
/// in a snapshot, or in both.
#[test]
fn no_binary_uses_the_data_of_another_state_machine() {
    let refusal = "the data belongs to the state machine `unnamed`, but this binary runs `bank`";
    for (format_version, before, after) in
        [(4, 1, 0), (4, 40, 0), (1, 1, 0), (3, 13, 0), (3, 1, 10), (2, 1, 40)]
    {
        let memory = MemDisk::new();
        let mut node =
            SingleNode::open_at(&memory, root(), options(), format_version).unwrap().lead();
        (0..before).for_each(|_| node.write("line"));
        node.upgrade(FORMAT_VERSION_MAX);
        (0..after).for_each(|_| node.write("line"));
        drop(node);
        let disk: Arc<dyn Disk> = Arc::new(memory.clone());
        let empty = Bank::<true>::default;
        let into = (&disk, Path::new("/new"));
        let opened = open(&disk, root(), options(), empty, Instant::default());
        let recovered = force_new_cluster((&disk, root()), into, new_cluster(), empty);
        let mut errors =
            vec![opened.err().unwrap().to_string(), recovered.unwrap_err().to_string()];
        errors.extend(problems::<Bank<true>>(&disk));
        assert_eq!(problems::<Lines>(&disk), [""; 0]);

        let mut node = SingleNode::open(&memory, root()).unwrap().lead();
        assert_eq!(node.replica.machine().len(), before + after, "nothing is lost");
        node.back_up();
        let backup = inspect(&disk, root()).unwrap().snapshots.pop().unwrap().path;
        let restored =
            restore_backup::<Bank<true>>((&*disk, &backup), into, (NodeId(1), new_cluster()));
        errors.push(restored.unwrap_err().to_string());
        assert!(
            errors.len() == 4 && errors.iter().all(|error| error.ends_with(refusal)),
            "{errors:#?}"
        );
    }
}

/// Before format version 4 the data has no name, so only `restore` can reject it.
#[test]
fn an_inspection_reads_the_snapshot() {
    let memory = MemDisk::new();
    let mut node = SingleNode::open_at(&memory, root(), options(), 3).unwrap().lead();
    (0..20).for_each(|_| node.write("line"));
    drop(node);
    let disk: Arc<dyn Disk> = Arc::new(memory);
    assert_eq!(problems::<Bank<true>>(&disk), [""; 0]);
    let found = problems::<Bank<false>>(&disk);
    assert_matches!(&*found, [one] if one.ends_with("cannot read its state: no accounts"),
        "{found:?}");
}

/// The owner survives a restart from the log or a snapshot. A session from before the upgrade is
/// claimed by its next writer.
#[test]
fn a_session_stays_with_its_client() {
    for format_version in 1..=FORMAT_VERSION_MAX {
        let disk = MemDisk::new();
        let mut node =
            SingleNode::open_at(&disk, root(), options(), format_version).unwrap().lead();
        node.client = client("admin");
        let old = node.open_session();
        node.request(once(old, 1, "before"));
        node.upgrade(FORMAT_VERSION_MAX);
        node.request(once(old, 2, "after"));
        let unused = node.open_session();
        for lines in [0, 30] {
            (0..lines).for_each(|_| node.write("line"));
            drop(node);
            node = SingleNode::open(&disk, root()).unwrap().lead();
            node.client = client("web");
            for (session, sequence) in [(old, 1), (old, 3), (unused, 1)] {
                let outcome = node.request(once(session, sequence, "stolen"));
                assert_eq!(
                    outcome,
                    Outcome::Refused(Refused::SessionUnknown),
                    "format version {format_version}"
                );
            }
        }
        node.client = client("admin");
        for (session, sequence, is_repeated) in
            [(old, 1, true), (old, 3, false), (unused, 1, false)]
        {
            let outcome = node.request(once(session, sequence, "own"));
            assert_matches!(outcome, Outcome::Applied { duplicate, .. } if duplicate == is_repeated);
        }
    }
}
