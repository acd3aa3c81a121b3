//! The fault types, and their syntax in scenario files.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use chaos_files::fault::FaultKind;
use raft_console::units::{ByteSize, DurationRange};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::custom::Custom;
use super::target::{Target, TargetSelector};

/// A fault.
#[derive(Clone, Debug, PartialEq)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename_all = "snake_case"))]
pub(crate) enum Fault {
    /// Kills the node with SIGKILL and restarts it after the downtime.
    Kill(Kill),
    /// The node goes silent without closing its connections, and loses its unsynced data.
    PowerLoss(Kill),
    /// Stops the node with SIGTERM and restarts it immediately.
    Restart(Restart),
    /// Pauses the node with SIGSTOP and resumes it with SIGCONT.
    Pause(Pause),
    /// Partitions the network between the nodes.
    Partition(Partition),
    /// Links are slow, lossy, throttled or broken.
    Link(Links),
    /// A node's links are cut one by one, and healed in a different order.
    Swizzle(Swizzle),
    /// Adds latency to every fsync.
    SlowDisk(SlowDisk),
    /// Calls to fsync fail. The node then exits or loses power, and is restarted.
    DiskError(FileFault),
    /// Writes fail because the disk is full.
    DiskFull(FileFault),
    /// Flips a bit in a node's files.
    BitFlip(Flip),
    /// Kills the node, and restarts it without its latest data. It must rejoin by itself.
    DataLoss(DataLoss),
    /// The wall clock jumps or drifts.
    Clock(Clock),
    /// The node runs out of file descriptors.
    #[cfg_attr(test, schemars(rename = "fds"))]
    FileDescriptors(FileFault),
    /// Stops reading the node's log output, so that its pipe fills up.
    BlockLog(LogPipe),
    /// The leader transfers leadership to another node.
    Transfer(Transfer),
    /// A member is replaced, or the cluster grows or shrinks.
    Membership(Membership),
    /// Runs a fault that the system file defines.
    Custom(Custom),
}

/// See [`Fault::Kill`] and [`Fault::PowerLoss`].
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

/// See [`Fault::Restart`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: target")]
pub(crate) struct Restart {
    #[serde(default = "next")]
    pub(crate) target: TargetSelector,
}

/// See [`Fault::Pause`].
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

/// See [`Fault::Partition`].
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

/// See [`Fault::Link`].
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

/// See [`Fault::Swizzle`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: for")]
pub(crate) struct Swizzle {
    /// The total time for cutting and healing.
    #[serde(rename = "for")]
    pub(crate) duration: DurationRange,
}

/// See [`Fault::SlowDisk`].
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

/// See [`Fault::DiskError`], [`Fault::DiskFull`] and [`Fault::FileDescriptors`].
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

/// See [`Fault::BitFlip`].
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

/// See [`Fault::DataLoss`].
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

/// See [`Fault::Clock`].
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

/// See [`Fault::BlockLog`].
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

/// See [`Fault::Transfer`].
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

/// See [`Fault::Membership`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: change, target")]
pub(crate) struct Membership {
    pub(crate) change: MembershipChange,
    #[serde(default = "any")]
    pub(crate) target: TargetSelector,
}

/// The requirement of a fault, returned by [`Fault::needs`]. It must be met before the nodes start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// Proxies on the links.
    Net,
    /// Simulated disks.
    Disk,
    /// The libfaketime library.
    Clock,
    /// Log output through a pipe that the supervisor can block.
    Log,
    /// No requirement.
    None,
}

/// A percentage: `10%`, `0.5%`.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) struct Percent(pub(crate) f64);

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

impl FromStr for Percent {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.trim().strip_suffix('%').map(str::trim).map(str::parse::<f64>);
        match number {
            Some(Ok(percent)) if (0.0..=100.0).contains(&percent) => Ok(Self(percent)),
            _ => Err(format!("`{text}` is not a percentage: expected a value such as 10% or 0.5%")),
        }
    }
}

impl fmt::Display for Percent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}%", self.0)
    }
}

impl Serialize for Percent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Percent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

impl Fault {
    /// The fault type. Each custom fault is a type of its own.
    pub(crate) fn kind(&self) -> FaultKind {
        match self {
            Self::Kill(_) => FaultKind::Kill,
            Self::PowerLoss(_) => FaultKind::PowerLoss,
            Self::Restart(_) => FaultKind::Restart,
            Self::Pause(_) => FaultKind::Pause,
            Self::Partition(_) => FaultKind::Partition,
            Self::Link(_) => FaultKind::Link,
            Self::Swizzle(_) => FaultKind::Swizzle,
            Self::SlowDisk(_) => FaultKind::SlowDisk,
            Self::DiskError(_) => FaultKind::DiskError,
            Self::DiskFull(_) => FaultKind::DiskFull,
            Self::BitFlip(_) => FaultKind::BitFlip,
            Self::DataLoss(_) => FaultKind::DataLoss,
            Self::Clock(_) => FaultKind::Clock,
            Self::FileDescriptors(_) => FaultKind::FileDescriptors,
            Self::BlockLog(_) => FaultKind::BlockLog,
            Self::Transfer(_) => FaultKind::Transfer,
            Self::Membership(_) => FaultKind::Membership,
            Self::Custom(custom) => FaultKind::named(&custom.name),
        }
    }

    /// The fault's target and its duration or downtime, where applicable.
    fn parameters(&self) -> (Option<&TargetSelector>, Option<&DurationRange>) {
        match self {
            Self::Kill(spec) | Self::PowerLoss(spec) => (Some(&spec.target), Some(&spec.downtime)),
            Self::Restart(spec) => (Some(&spec.target), None),
            Self::Pause(spec) => (Some(&spec.target), Some(&spec.duration)),
            Self::Partition(spec) => (Some(&spec.target), Some(&spec.duration)),
            Self::Link(spec) => (Some(&spec.target), Some(&spec.duration)),
            Self::Swizzle(spec) => (None, Some(&spec.duration)),
            Self::SlowDisk(spec) => (Some(&spec.target), Some(&spec.duration)),
            Self::DiskError(spec) | Self::DiskFull(spec) | Self::FileDescriptors(spec) => {
                (Some(&spec.target), Some(&spec.duration))
            }
            Self::BitFlip(spec) => (Some(&spec.target), None),
            Self::DataLoss(spec) => (Some(&spec.target), Some(&spec.downtime)),
            Self::Clock(spec) => (Some(&spec.target), Some(&spec.duration)),
            Self::BlockLog(spec) => (Some(&spec.target), Some(&spec.duration)),
            Self::Transfer(spec) => (Some(&spec.target), None),
            Self::Membership(spec) => (Some(&spec.target), None),
            Self::Custom(spec) => (spec.target.as_ref(), Some(&spec.duration)),
        }
    }

    /// The mutable version of [`Fault::parameters`].
    fn parameters_mut(&mut self) -> (Option<&mut TargetSelector>, Option<&mut DurationRange>) {
        match self {
            Self::Kill(spec) | Self::PowerLoss(spec) => {
                (Some(&mut spec.target), Some(&mut spec.downtime))
            }
            Self::Restart(spec) => (Some(&mut spec.target), None),
            Self::Pause(spec) => (Some(&mut spec.target), Some(&mut spec.duration)),
            Self::Partition(spec) => (Some(&mut spec.target), Some(&mut spec.duration)),
            Self::Link(spec) => (Some(&mut spec.target), Some(&mut spec.duration)),
            Self::Swizzle(spec) => (None, Some(&mut spec.duration)),
            Self::SlowDisk(spec) => (Some(&mut spec.target), Some(&mut spec.duration)),
            Self::DiskError(spec) | Self::DiskFull(spec) | Self::FileDescriptors(spec) => {
                (Some(&mut spec.target), Some(&mut spec.duration))
            }
            Self::BitFlip(spec) => (Some(&mut spec.target), None),
            Self::DataLoss(spec) => (Some(&mut spec.target), Some(&mut spec.downtime)),
            Self::Clock(spec) => (Some(&mut spec.target), Some(&mut spec.duration)),
            Self::BlockLog(spec) => (Some(&mut spec.target), Some(&mut spec.duration)),
            Self::Transfer(spec) => (Some(&mut spec.target), None),
            Self::Membership(spec) => (Some(&mut spec.target), None),
            Self::Custom(spec) => (spec.target.as_mut(), Some(&mut spec.duration)),
        }
    }

    /// The target. `None` if the fault does not target a specific node.
    pub(crate) fn target(&self) -> Option<&TargetSelector> {
        let (target, _) = self.parameters();
        target
    }

    /// The same fault with another target.
    pub(crate) fn with_target(mut self, selector: TargetSelector) -> Self {
        if let (Some(target), _) = self.parameters_mut() {
            *target = selector;
        }
        self
    }

    /// The duration of the fault or the downtime of its node. `None` if the fault has no duration.
    pub(crate) fn duration(&self) -> Option<DurationRange> {
        let (_, duration) = self.parameters();
        duration.copied()
    }

    /// The same fault with exactly this duration.
    pub(crate) fn with_duration(mut self, time: Duration) -> Self {
        if let (_, Some(duration)) = self.parameters_mut() {
            *duration = DurationRange::exactly(time);
        }
        self
    }

    /// What must be set up before this fault can be injected.
    pub(crate) fn needs(&self) -> Requirement {
        match self {
            Self::Partition(_) | Self::Link(_) | Self::Swizzle(_) => Requirement::Net,
            Self::PowerLoss(_) | Self::SlowDisk(_) | Self::DiskError(_) | Self::DiskFull(_) => {
                Requirement::Disk
            }
            Self::Clock(_) => Requirement::Clock,
            Self::BlockLog(_) => Requirement::Log,
            Self::Kill(_)
            | Self::Restart(_)
            | Self::Pause(_)
            | Self::BitFlip(_)
            | Self::DataLoss(_)
            | Self::FileDescriptors(_)
            | Self::Transfer(_)
            | Self::Membership(_)
            | Self::Custom(_) => Requirement::None,
        }
    }

    /// Whether the targeted nodes may be unavailable while the fault is active.
    pub(crate) fn takes_down(&self) -> bool {
        match self {
            Self::Kill(_)
            | Self::PowerLoss(_)
            | Self::Restart(_)
            | Self::Pause(_)
            | Self::Partition(_)
            | Self::Swizzle(_)
            | Self::DiskError(_)
            | Self::DiskFull(_)
            | Self::DataLoss(_)
            | Self::BlockLog(_) => true,
            Self::BitFlip(flip) => !flip.running,
            Self::Custom(custom) => custom.definition.stopped || custom.definition.may_exit,
            Self::Link(_)
            | Self::SlowDisk(_)
            | Self::Clock(_)
            | Self::FileDescriptors(_)
            | Self::Transfer(_)
            | Self::Membership(_) => false,
        }
    }

    /// Whether the fault corrupts a file that the running node must repair.
    pub(crate) fn needs_repair(&self) -> bool {
        matches!(self, Self::BitFlip(flip) if flip.running)
    }

    /// Whether the fault reverts its nodes to an earlier state.
    pub(crate) fn reverts(&self) -> bool {
        matches!(self, Self::DataLoss(loss) if loss.mode != LossMode::Wipe)
    }

    /// The membership change that the fault requests, if any.
    pub(crate) fn membership_change(&self) -> Option<MembershipChange> {
        match self {
            Self::Membership(membership) => Some(membership.change),
            _ => None,
        }
    }

    /// Validates the fault's parameters.
    pub(crate) fn check(&self) -> Result<(), String> {
        if let Some(selector) = self.target() {
            selector.check()?;
        }
        match self {
            Self::Link(links)
                if links.delay.is_none()
                    && links.loss.is_none()
                    && links.rate.is_none()
                    && links.reset.is_none()
                    && links.stall.is_none()
                    && links.hold.is_none()
                    && links.lag.is_none() =>
            {
                Err("a link fault needs delay, loss, rate, reset, stall, hold or lag".to_owned())
            }
            Self::Link(links) if links.rate.is_some_and(|rate| rate.0 < 1024) => {
                Err("a rate below 1k lets nothing through; cut the link instead".to_owned())
            }
            Self::Link(links)
                if links.hold.is_some_and(|hold| hold.max() < Duration::from_millis(1)) =>
            {
                Err("a hold below 1ms has no effect".to_owned())
            }
            Self::Clock(clock) if clock.jump_s.is_none() && clock.rate_percent.is_none() => {
                Err("a clock fault needs jump_s or rate_percent".to_owned())
            }
            _ => Ok(()),
        }
    }
}
