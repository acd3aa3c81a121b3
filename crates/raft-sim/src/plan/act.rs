//! Plan actions: faults and operator commands.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use raft_core::NodeId;

use crate::host::Revert;
use crate::word::{Salt, Span, Word, named};

/// The target of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// The node that is leader at the time of the action.
    Leader,
    /// This node.
    Node(NodeId),
}

/// The types of membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// Adds a learner.
    AddLearner,
    /// Adds a voter.
    AddVoter,
    /// Removes a member.
    Remove,
    /// Removes the leader.
    RemoveLeader,
    /// Promotes a learner to voter.
    Promote,
    /// Demotes a voter to learner.
    Demote,
    /// Replaces a voter with a new one.
    Replace,
    /// Changes to an arbitrary membership.
    Anything,
}

impl ChangeKind {
    /// All variants.
    pub const ALL: &[Self] = &[
        Self::AddLearner,
        Self::AddVoter,
        Self::Remove,
        Self::RemoveLeader,
        Self::Promote,
        Self::Demote,
        Self::Replace,
        Self::Anything,
    ];
}

macro_rules! acts {
    ($($(#[doc = $doc:expr])+ $name:ident = $word:literal { $($field:ident: $type:ty,)+ },)+) => {
        /// An action in a plan.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Act {
            $($(#[doc = $doc])+ $name { $($field: $type,)+ },)+
        }

        /// Prints an action as in `power who=leader down=0.300000`.
        impl fmt::Display for Act {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$name { $($field,)+ } => {
                        f.write_str($word)?;
                        $(write!(f, " {}={}", stringify!($field), $field.show())?;)+
                        Ok(())
                    })+
                }
            }
        }

        impl FromStr for Act {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                let mut words = text.split_whitespace();
                match words.next() {
                    $(Some($word) => {
                        let act = Self::$name {
                            $($field: field(words.next(), stringify!($field))?,)+
                        };
                        match words.next() {
                            None => Ok(act),
                            Some(more) => Err(format!("unexpected `{more}`")),
                        }
                    })+
                    Some(other) => Err(format!("unknown action `{other}`")),
                    None => Err("missing action".to_owned()),
                }
            }
        }
    };
}

acts! {
    /// A machine loses power for this long.
    Power = "power" { who: Who, down: Span, },
    /// A process is killed, and restarts after this downtime.
    Kill = "kill" { who: Who, down: Span, },
    /// All processes crash simultaneously, each with a random failure mode and downtime.
    AllDown = "all-down" { salt: Salt, },
    /// After this many more disk changes, a machine loses power or its process crashes.
    Fuse = "fuse" { who: Who, changes: u64, },
    /// The next file fsync fails, and no later fsync writes its data. If `stays` is set, the data
    /// is readable until the power fails.
    SyncError = "sync-error" { who: Who, stays: bool, },
    /// A disk change fails after this many more succeed.
    WriteError = "write-error" { who: Who, after: u64, },
    /// A disk read fails after this many more succeed.
    ReadError = "read-error" { who: Who, after: u64, },
    /// A disk temporarily has only this many free bytes.
    Full = "full" { who: Who, room: u64, lasts: Span, },
    /// A file of a running or stopped node is corrupted, truncated or deleted.
    Rot = "rot" { who: Who, salt: Salt, },
    /// A disk is permanently lost, if the cluster can tolerate that. The machine continues with a
    /// new disk.
    DiskLost = "disk-lost" { who: Who, down: Span, },
    /// The operator replaces a node's disk as soon as all nodes pass their readiness probes.
    Replace = "replace" { who: Who, },
    /// A running node's disk is backed up.
    Backup = "backup" { who: Who, },
    /// A node restarts from its last backup, if the cluster can tolerate that.
    Revert = "revert" { who: Who, kind: Revert, down: Span, },
    /// A node restarts on an up-to-date copy of its directory.
    Move = "move" { who: Who, down: Span, },
    /// All nodes restart on up-to-date copies of their directories.
    MoveAll = "move-all" { down: Span, },
    /// A process is paused.
    Pause = "pause" { who: Who, lasts: Span, },
    /// These nodes are partitioned from all others.
    Partition = "partition" { side: BTreeSet<NodeId>, lasts: Span, },
    /// A node is isolated from all others, in both directions.
    CutOff = "cut-off" { who: Who, lasts: Span, },
    /// All messages from one node to the other are lost.
    Cut = "cut" { from: Who, to: Who, lasts: Span, },
    /// All messages to and from a node are held back.
    Clog = "clog" { who: Who, lasts: Span, },
    /// A disk slows down by this factor.
    Slow = "slow" { who: Who, times: u64, lasts: Span, },
    /// A disk stalls.
    Stall = "stall" { who: Who, lasts: Span, },
    /// A second process runs on a copy of a node's disk at another address, for `lasts`. The
    /// original process is stopped for `down`, or keeps running if that is 0.
    Copy = "copy" { who: Who, down: Span, lasts: Span, },
    /// The quorum is permanently lost, and the operator bootstraps a new cluster from this node's
    /// data.
    FoundAnew = "found-anew" { who: Who, salt: Salt, },
    /// A node is falsely notified that a peer is down.
    FalseHint = "false-hint" { told: Who, of: Who, },
    /// The operator requests a membership change. The details depend on the current membership.
    Wish = "wish" { kind: ChangeKind, salt: Salt, },
    /// The operator requests a leadership transfer.
    Lead = "lead" { salt: Salt, },
    /// The operator requests an upgrade to the latest state machine version.
    Upgrade = "upgrade" { salt: Salt, },
    /// The operator powers off a machine that is not a member.
    PutAway = "put-away" { salt: Salt, },
}

fn field<T: Word>(word: Option<&str>, name: &str) -> Result<T, String> {
    let value = word.and_then(|word| word.strip_prefix(name)?.strip_prefix('='));
    T::read(value.ok_or_else(|| format!("`{name}=` is missing"))?)
}

impl Act {
    /// The duration of the action, if it ends by itself.
    pub fn span(&mut self) -> Option<&mut Span> {
        match self {
            Self::Power { down: span, .. }
            | Self::Kill { down: span, .. }
            | Self::DiskLost { down: span, .. }
            | Self::Revert { down: span, .. }
            | Self::Move { down: span, .. }
            | Self::MoveAll { down: span }
            | Self::Full { lasts: span, .. }
            | Self::Pause { lasts: span, .. }
            | Self::Partition { lasts: span, .. }
            | Self::CutOff { lasts: span, .. }
            | Self::Cut { lasts: span, .. }
            | Self::Clog { lasts: span, .. }
            | Self::Slow { lasts: span, .. }
            | Self::Copy { lasts: span, .. }
            | Self::Stall { lasts: span, .. } => Some(span),
            Self::AllDown { .. }
            | Self::Fuse { .. }
            | Self::SyncError { .. }
            | Self::WriteError { .. }
            | Self::ReadError { .. }
            | Self::Rot { .. }
            | Self::Replace { .. }
            | Self::Backup { .. }
            | Self::FoundAnew { .. }
            | Self::FalseHint { .. }
            | Self::Wish { .. }
            | Self::Lead { .. }
            | Self::Upgrade { .. }
            | Self::PutAway { .. } => None,
        }
    }
}

impl Word for Who {
    fn show(&self) -> String {
        match self {
            Self::Leader => "leader".to_owned(),
            Self::Node(id) => id.show(),
        }
    }

    fn read(word: &str) -> Result<Self, String> {
        if word == "leader" { Ok(Self::Leader) } else { NodeId::read(word).map(Self::Node) }
    }
}

impl Word for Revert {
    fn show(&self) -> String {
        format!("{self:?}")
    }

    fn read(word: &str) -> Result<Self, String> {
        named(&[Self::Copy, Self::InPlace], word)
    }
}

impl Word for ChangeKind {
    fn show(&self) -> String {
        format!("{self:?}")
    }

    fn read(word: &str) -> Result<Self, String> {
        named(Self::ALL, word)
    }
}
