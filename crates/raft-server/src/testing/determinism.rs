//! Differential testing for determinism: runs the same commands on copies of a state machine, and
//! compares replies and snapshots.

use std::time::Duration;

use bytes::Bytes;
use raft_replica::StateMachine;
use raft_sdk::Typed;
use raft_sdk::internal::encode_message;

use super::state::{difference, excerpt, image_bytes};

/// The delay after the first copy, so that even a clock with one-second resolution has advanced.
const PAUSE: Duration = Duration::from_secs(1);

/// This many commands are each followed by a snapshot. After that, the interval increases, because
/// the state grows.
const DENSE_SNAPSHOT_COMMANDS: usize = 100;

/// Asserts that a state machine is deterministic.
///
/// Applies the commands to two copies, at each state machine version, and compares their replies,
/// snapshots and query results. Then repeats this with a copy that is restored from its own
/// snapshot between commands. The log's clock advances by one second per command. The check takes
/// at least a second, and skips commands that `validate` rejects.
///
/// It covers only the code that these commands and queries reach, so include every variant, and put
/// a few dozen items in each collection.
///
/// # Panics
///
/// If `apply` depends on a clock, random numbers, hash map iteration order, or data that a snapshot
/// loses. The message identifies the first command after which the copies diverge.
#[track_caller]
pub fn assert_deterministic<T: Typed>(
    commands: impl IntoIterator<Item = T::Command>,
    queries: impl IntoIterator<Item = T::Query>,
) {
    let checked = |json: Result<_, _>| {
        json.unwrap_or_else(|reason| panic!("cannot encode a request: {reason}"))
    };
    let commands = commands.into_iter().map(|command| checked(encode_message(&command)));
    let queries = queries.into_iter().map(|query| checked(encode_message(&query)));
    assert_deterministic_raw::<T>(commands, queries);
}

/// Like [`assert_deterministic`], for a [`StateMachine`] over bytes.
#[track_caller]
pub fn assert_deterministic_raw<S: StateMachine + Default>(
    commands: impl IntoIterator<Item = impl AsRef<[u8]>>,
    queries: impl IntoIterator<Item = impl AsRef<[u8]>>,
) {
    let commands: Vec<Bytes> =
        commands.into_iter().map(|command| Bytes::copy_from_slice(command.as_ref())).collect();
    let queries: Vec<Vec<u8>> = queries.into_iter().map(|query| query.as_ref().to_vec()).collect();
    if let Err(fault) = check::<S>(&commands, &queries) {
        panic!("{}: {fault}", S::NAME);
    }
}

/// A copy's observed output for one command.
struct Step {
    /// The reply, or why the command was rejected.
    reply: Result<Bytes, String>,
    /// Both are empty if no snapshot was due.
    snapshot: Vec<u8>,
    query_results: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Snapshots {
    /// The copy writes each snapshot immediately.
    Written,
    /// The copy writes each snapshot after more commands, as a node does.
    WrittenLater,
    /// The copy continues from each snapshot.
    Restored,
}

impl Snapshots {
    /// The copy's label, and the diagnosis if it diverges from the first copy.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            Self::Written => (
                "second copy",
                "the state machine is not deterministic. Look for a clock, random numbers, a global variable, a HashMap \
                 or a HashSet",
            ),
            Self::WrittenLater => (
                "written later",
                "a snapshot changes with later commands. The clone or image of the state must share no mutable data",
            ),
            Self::Restored => (
                "restored copy",
                "a snapshot loses part of the state. Look for a field that is not saved, or not restored",
            ),
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "the clock itself must advance")]
fn check<S: StateMachine + Default>(commands: &[Bytes], queries: &[Vec<u8>]) -> Result<(), String> {
    let versions = 1..=S::default().version();
    let reference_runs =
        versions.clone().map(|version| run::<S>(commands, queries, version, Snapshots::Written));
    let reference_runs = reference_runs.collect::<Result<Vec<_>, _>>()?;
    let mut replies = reference_runs.iter().flatten().map(|step| &step.reply);
    if replies.clone().all(Result::is_err) {
        let reason = replies.next_back().and_then(|reply| reply.clone().err());
        return Err(format!(
            "no command was applied: {}",
            reason.as_deref().unwrap_or("none were given")
        ));
    }
    std::thread::sleep(PAUSE);
    for (version, first) in versions.zip(reference_runs) {
        for snapshots in [Snapshots::Written, Snapshots::WrittenLater, Snapshots::Restored] {
            let (name, fault) = snapshots.describe();
            let second = run::<S>(commands, queries, version, snapshots)?;
            for (index, (expected, step)) in first.iter().zip(&second).enumerate() {
                if let Some(details) = compare(expected, step, name) {
                    return Err(format!(
                        "{fault}.\n{}, {details}",
                        position(commands, index, version)
                    ));
                }
            }
        }
    }
    Ok(())
}

fn run<S: StateMachine + Default>(
    commands: &[Bytes],
    queries: &[Vec<u8>],
    version: u32,
    snapshots: Snapshots,
) -> Result<Vec<Step>, String> {
    let mut machine = S::default();
    machine.use_version(version);
    let mut steps: Vec<Step> = Vec::new();
    let mut unwritten = None;
    for (index, command) in commands.iter().enumerate() {
        let valid = machine.validate_at_version(command, version).map_err(|reason| reason.0);
        let time_ms = 1000 * index as u64;
        let reply = valid.map(|()| machine.apply_at_version(command, version, time_ms));
        let snapshot_distance = 1 + index / DENSE_SNAPSHOT_COMMANDS;
        let is_snapshot_due = index % snapshot_distance == 0 || index + 1 == commands.len();
        if !is_snapshot_due {
            steps.push(Step { reply, snapshot: Vec::new(), query_results: Vec::new() });
            continue;
        }
        if snapshots == Snapshots::Restored {
            machine = S::restore(&mut &image_bytes(&machine.image())[..]).map_err(|error| {
                let position = position(commands, index, version);
                format!("the state machine cannot read its own snapshot.\n{position}: {error}")
            })?;
            machine.use_version(version);
        } else if snapshots == Snapshots::WrittenLater
            && let Some((taken_at, image)) = unwritten.replace((index, machine.image()))
        {
            steps[taken_at].snapshot = image_bytes(&image);
        }
        let run_query =
            |query: &Vec<u8>| machine.query(query).unwrap_or_else(|reason| reason.0.into());
        let query_results = queries.iter().map(run_query).collect::<Vec<_>>().join(&b' ');
        steps.push(Step { reply, snapshot: image_bytes(&machine.image()), query_results });
    }
    Ok(steps)
}

/// Describes the difference between a step of the first copy and that of the copy with this name.
fn compare(first: &Step, second: &Step, name: &str) -> Option<String> {
    fn parts(step: &Step) -> [(&str, &[u8]); 3] {
        let reply = step.reply.as_ref().map_or_else(String::as_bytes, |reply| &reply[..]);
        [("replies", reply), ("snapshots", &step.snapshot), ("query results", &step.query_results)]
    }
    parts(first).into_iter().zip(parts(second)).find_map(|((label, first), (_, second))| {
        Some(format!("the {label} differ:{}", difference("first copy", first, name, second)?))
    })
}

fn position(commands: &[Bytes], index: usize, version: u32) -> String {
    let command = excerpt(&commands[index]);
    format!("After command {} (`{command}`) at state machine version {version}", index + 1)
}
