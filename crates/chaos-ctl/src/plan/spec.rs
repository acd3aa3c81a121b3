//! The table of fault types, and their parameters in scenario files.

use std::time::Duration;

use raft_console::units::{ByteSize, DurationRange};
use serde::{Deserialize, Deserializer, Serialize};

pub(crate) use super::custom::Custom;
use super::percent::Percent;
use super::target::{Target, TargetSelector};

/// Passes the table of fault types to a macro. A row has the key in scenario files, the variant of
/// [`Fault`](super::Fault), the parameters with their fields for the target and the duration, and
/// the properties that differ from [`FaultType::DEFAULT`](super::fault::FaultType::DEFAULT).
macro_rules! with_fault_types {
    ($define:ident) => {
        $define! {
            /// Kills the node with SIGKILL and restarts it after the downtime.
            kill: Kill(Kill { target: target, duration: downtime }) {
                summary: "the node is killed and restarted later",
                command: "kill",
                takes_down: true,
            }
            /// The node goes silent without closing its connections, and loses its unsynced data.
            power_loss: PowerLoss(Kill { target: target, duration: downtime }) {
                summary: "silence, and the loss of unsynced data",
                command: "power-loss",
                needs: Requirement::Disk,
                takes_down: true,
            }
            /// Stops the node with SIGTERM and restarts it immediately.
            restart: Restart(Restart { target: target }) {
                summary: "the node is restarted gracefully",
                command: "restart",
                takes_down: true,
            }
            /// Pauses the node with SIGSTOP and resumes it with SIGCONT.
            pause: Pause(Pause { target: target, duration: duration }) {
                summary: "the node is paused for some time",
                command: "pause",
                takes_down: true,
            }
            /// Partitions the network between the nodes.
            partition: Partition(Partition { target: target, duration: duration }) {
                summary: "some nodes cannot reach other nodes",
                command: "partition",
                needs: Requirement::Net,
                takes_down: true,
            }
            /// Links are slow, lossy, throttled or broken.
            link: Link(Links { target: target, duration: duration }) {
                summary: "links are slow, lossy or broken",
                command: "link",
                needs: Requirement::Net,
            }
            /// A node's links are cut one by one, and healed in a different order.
            swizzle: Swizzle(Swizzle { duration: duration }) {
                summary: "links are cut and healed one by one",
                needs: Requirement::Net,
                takes_down: true,
            }
            /// Adds latency to every fsync.
            slow_disk: SlowDisk(SlowDisk { target: target, duration: duration }) {
                summary: "every fsync takes longer",
                command: "disk --slow-fsync",
                needs: Requirement::Disk,
            }
            /// Calls to fsync fail. The node then exits or loses power, and is restarted.
            disk_error: DiskError(FileFault { target: target, duration: duration }) {
                summary: "the next fsync fails",
                command: "disk --io-error",
                needs: Requirement::Disk,
                takes_down: true,
            }
            /// Writes fail because the disk is full.
            disk_full: DiskFull(FileFault { target: target, duration: duration }) {
                summary: "writes fail because the disk is full",
                command: "disk --full",
                needs: Requirement::Disk,
                takes_down: true,
                raft_only: Some("only raft-server can simulate a full disk"),
            }
            /// Flips a bit in a node's files.
            bit_flip: BitFlip(Flip { target: target }) {
                summary: "a bit flips in a node's files",
                takes_down: true,
            }
            /// Kills the node, and restarts it without its latest data. It must rejoin by itself.
            data_loss: DataLoss(DataLoss { target: target, duration: downtime }) {
                summary: "a node's files are wiped or reverted",
                takes_down: true,
                raft_only: Some("only raft-server promises to rejoin without its data"),
            }
            /// The wall clock jumps or drifts.
            clock: Clock(Clock { target: target, duration: duration }) {
                summary: "the wall clock jumps or drifts",
                needs: Requirement::Clock,
                raft_only: Some("a clock change can be confirmed only for raft-server"),
            }
            /// The node runs out of file descriptors.
            #[cfg_attr(test, schemars(rename = "fds"))]
            fds: FileDescriptors(FileFault { target: target, duration: duration }) {
                summary: "the node cannot open more files",
            }
            /// Stops reading the node's log output, so that its pipe fills up.
            block_log: BlockLog(LogPipe { target: target, duration: duration }) {
                summary: "the node's log output is not read",
                needs: Requirement::Log,
                takes_down: true,
                raft_only: Some("only raft-server can be made to log enough to fill a pipe"),
            }
            /// The leader transfers leadership to another node.
            transfer: Transfer(Transfer { target: target }) {
                summary: "leadership moves to another node",
                raft_only: Some("the client does not support leadership transfer"),
            }
            /// A member is replaced, or the cluster grows or shrinks.
            membership: Membership(Membership { target: target }) {
                summary: "a member is replaced, added or removed",
                raft_only: Some("the client does not support membership changes"),
            }
            /// Runs a fault that the system file defines.
            custom: Custom(Custom { target: target, duration: duration }) {
                summary: "a script from the system file runs",
            }
        }
    };
}
pub(super) use with_fault_types;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, downtime")]
pub(crate) struct Kill {
    #[serde(default = "any")]
    pub(crate) target: TargetSelector,
    /// The time from the kill to the restart.
    #[serde(default = "downtime")]
    pub(crate) downtime: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target")]
pub(crate) struct Restart {
    #[serde(default = "next")]
    pub(crate) target: TargetSelector,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, for")]
pub(crate) struct Pause {
    #[serde(default = "leader")]
    pub(crate) target: TargetSelector,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Shape {
    /// The target is cut off from all other nodes.
    Isolate,
    /// The cluster is split in two. The leader may be on either side.
    Halves,
    /// Every node reaches a different majority.
    Ring,
    /// The cluster is split in two, but one node can reach both sides.
    Bridge,
    /// The target sends messages, but receives none.
    OneWayIn,
    /// The target receives messages, but its own are lost.
    OneWayOut,
}

/// How a cut link behaves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Mode {
    /// Traffic stalls, and connections stay open.
    #[default]
    Hang,
    /// Connections are reset and refused.
    Refuse,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: shape, target, mode, for")]
pub(crate) struct Partition {
    /// The partition shape, or a list of shapes to choose from at random.
    #[serde(default = "isolate", deserialize_with = "one_or_many")]
    #[cfg_attr(test, schemars(with = "super::schema::OneOrMany"))]
    pub(crate) shape: Vec<Shape>,
    /// The node, for shapes that target a single node.
    #[serde(default = "leader")]
    pub(crate) target: TargetSelector,
    #[serde(default)]
    pub(crate) mode: Mode,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

/// The links that a fault affects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LinksOf {
    /// All links.
    #[default]
    All,
    /// All links to and from the target.
    Target,
    /// Both directions between two nodes.
    Pair,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(
    deny_unknown_fields,
    expecting = "a mapping: links, target, delay, loss, rate, reset, stall, hold, lag, for"
)]
#[expect(clippy::struct_field_names, reason = "matches the key in scenario files")]
pub(crate) struct Links {
    #[serde(default)]
    pub(crate) links: LinksOf,
    #[serde(default = "leader")]
    pub(crate) target: TargetSelector,
    /// The delay range for each chunk of data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) delay: Option<DurationRange>,
    /// The fraction of chunks that are lost. TCP retransmits them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) loss: Option<Percent>,
    /// The bandwidth limit, in bytes per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rate: Option<ByteSize>,
    /// The probability that a connection is reset within a second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reset: Option<Percent>,
    /// The link occasionally stalls for this long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) stall: Option<DurationRange>,
    /// One direction of a single connection occasionally stalls for this long, while the others are
    /// unaffected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hold: Option<DurationRange>,
    /// One node at a time, usually a leader or a candidate, is cut off for this long just after it
    /// has sent requests. Only the replies reach it, and they arrive late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lag: Option<DurationRange>,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: for")]
pub(crate) struct Swizzle {
    /// The total time for cutting and healing.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, sync, for")]
pub(crate) struct SlowDisk {
    #[serde(default = "leader")]
    pub(crate) target: TargetSelector,
    /// The range of extra latency for each fsync.
    pub(crate) sync: DurationRange,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, for")]
pub(crate) struct FileFault {
    #[serde(default = "any")]
    pub(crate) target: TargetSelector,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

/// The file of `raft-server` in which a bit flips.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DataFile {
    /// The newest WAL segment.
    #[default]
    Wal,
    /// The newest snapshot.
    Snapshot,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, file, running")]
pub(crate) struct Flip {
    #[serde(default = "follower")]
    pub(crate) target: TargetSelector,
    #[serde(default)]
    pub(crate) file: DataFile,
    /// Whether `raft-server` keeps running, and must repair the file. Otherwise it is killed first,
    /// must detect the corruption at startup, and must rejoin by itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) running: bool,
}

/// What happens to the data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LossMode {
    /// All files are removed.
    #[default]
    Wipe,
    /// An earlier copy replaces the files. The node can tell that they are a copy.
    RevertToCopy,
    /// The files return to an earlier state, as with a VM snapshot. The node cannot tell.
    RevertInPlace,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, mode, downtime")]
pub(crate) struct DataLoss {
    #[serde(default = "any")]
    pub(crate) target: TargetSelector,
    #[serde(default)]
    pub(crate) mode: LossMode,
    /// The time from the kill to the restart.
    #[serde(default = "downtime")]
    pub(crate) downtime: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, jump_s, rate_percent, for")]
pub(crate) struct Clock {
    #[serde(default = "leader")]
    pub(crate) target: TargetSelector,
    /// The wall clock jump in seconds. Negative values set the clock back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) jump_s: Option<i64>,
    /// The clock rate in percent. 100 is normal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rate_percent: Option<u32>,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target, for")]
pub(crate) struct LogPipe {
    #[serde(default = "leader")]
    pub(crate) target: TargetSelector,
    /// How long the fault lasts.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target")]
pub(crate) struct Transfer {
    /// The new leader.
    #[serde(default = "follower")]
    pub(crate) target: TargetSelector,
}

/// The type of membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MembershipChange {
    /// A new node replaces the target.
    Replace,
    /// Two nodes are added.
    Grow,
    /// Two nodes are removed.
    Shrink,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: change, target")]
pub(crate) struct Membership {
    pub(crate) change: MembershipChange,
    #[serde(default = "any")]
    pub(crate) target: TargetSelector,
}

fn any() -> TargetSelector {
    Target::Any.into()
}

fn leader() -> TargetSelector {
    Target::Leader.into()
}

fn follower() -> TargetSelector {
    Target::Follower.into()
}

fn next() -> TargetSelector {
    Target::Next.into()
}

fn isolate() -> Vec<Shape> {
    vec![Shape::Isolate]
}

fn downtime() -> DurationRange {
    let ms = Duration::from_millis;
    DurationRange::new(ms(500), ms(1000)).expect("the minimum is below the maximum")
}

fn one_or_many<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Shape>, D::Error> {
    #[derive(Deserialize)]
    #[serde(
        untagged,
        expecting = "expected a shape: isolate, halves, ring, bridge, one-way-in or one-way-out, or a \
                     list of them"
    )]
    enum RawShapes {
        One(Shape),
        Many(Vec<Shape>),
    }
    let shapes = match RawShapes::deserialize(deserializer)? {
        RawShapes::One(shape) => vec![shape],
        RawShapes::Many(shapes) => shapes,
    };
    if shapes.is_empty() {
        return Err(serde::de::Error::custom("the list of shapes is empty"));
    }
    Ok(shapes)
}
