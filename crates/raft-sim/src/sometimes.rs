//! Coverage marks ("sometimes assertions"): events that must occur in some runs. If one never
//! occurs in a large batch, the batch has not exercised that behaviour.

use std::collections::BTreeMap;
use std::fmt;

macro_rules! sometimes {
    (
        #[doc = $about:expr]
        $visibility:vis enum $type:ident;
        $($(#[doc = $doc:expr])+ $name:ident = $text:expr,)+
    ) => {
        #[doc = $about]
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        $visibility enum $type {
            $($(#[doc = $doc])+ $name,)+
        }

        impl $type {
            /// All marks.
            $visibility const ALL: &[Self] = &[$(Self::$name,)+];

            /// A description of the event.
            $visibility fn text(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)+
                }
            }
        }
    };
}

mod store;

pub(crate) use store::StoreMark;

sometimes! {
    /// An event that must happen in some of the runs.
    pub enum Mark;

    /// A node became leader.
    Elected = "leaders elected",
    /// A cluster upgraded its format or state machine version.
    Upgraded = "format or state machine version upgrades",
    /// Two nodes campaigned in the same term.
    SplitVote = "split votes",
    /// A node switched to a different leader.
    LeaderChanged = "leader changes",
    /// A leader stepped down because it did not hear from a quorum.
    QuorumLost = "leaders that stepped down without a quorum",
    /// A follower truncated entries that conflicted with the leader's log.
    Truncated = "truncations of conflicting entries",
    /// A leader started sending a snapshot.
    SnapshotSent = "snapshots sent",
    /// A truncated log grew past its previous length.
    Regrown = "logs regrown after truncation",
    /// A follower installed a snapshot.
    SnapshotInstalled = "snapshots installed",
    /// A follower installed a snapshot in place of entries that were never committed.
    SnapshotOverConflict = "snapshots installed over a conflicting log",
    /// A follower received a chunk of a snapshot that does not go beyond its commit index.
    SnapshotOutdated = "snapshot chunks behind the commit index",
    /// A process terminated during a snapshot transfer.
    SnapshotBrokenOff = "interrupted snapshot transfers",
    /// A peer could start on a snapshot that was still being written.
    SnapshotPlanned = "snapshots offered before they were complete",
    /// A node terminated during a snapshot transfer, and later resumed it at the same offset.
    SnapshotResumed = "snapshot transfers resumed after a restart",
    /// A node started with a snapshot and later entries.
    OpenedOnSnapshot = "restarts with a snapshot",
    /// The WAL rolled over to a new segment.
    SegmentRolled = "WAL segment rollovers",
    /// A machine lost power.
    PowerLost = "power losses",
    /// A process was killed. The operating system kept the data that it had written.
    Killed = "killed processes",
    /// All nodes crashed simultaneously.
    AllDown = "simultaneous crashes of all nodes",
    /// A machine lost power during a write, fsync or rename.
    CrashedInWrite = "crashes during a write",
    /// A process exited because an fsync, write or read failed, or because its disk was full.
    DiskFailed = "processes that exited after a disk error",
    /// A process exited because an fsync failed.
    SyncFailed = "processes that exited after a failed fsync",
    /// A file was corrupted, truncated or deleted.
    Rotted = "corrupted files",
    /// A node detected a corrupt file, and refused to start.
    RotRefused = "startups aborted by a corrupt file",
    /// A machine lost power while its node was starting.
    CrashedInOpen = "crashes during startup",
    /// A power loss destroyed unsynced data or directory entries.
    UnsyncedLost = "power losses that destroyed unsynced data",
    /// A power loss tore a write.
    WriteTorn = "torn writes",
    /// WAL recovery wiped the data after the last intact frame.
    TailCut = "WAL tails wiped during recovery",
    /// A single write combined several of the core's batches (group commit).
    WritesMerged = "writes that merged several batches",
    /// A node was paused.
    Paused = "pauses",
    /// The network was partitioned in two.
    Partitioned = "partitions",
    /// A link was cut in one direction.
    CutOneWay = "links cut in one direction",
    /// A message was lost.
    MessageLost = "lost messages",
    /// A message arrived twice.
    MessageDuplicated = "duplicated messages",
    /// A message was held back.
    MessageHeldUp = "delayed messages",
    /// A message was reordered.
    MessageReordered = "reordered messages",
    /// A node received entries that it already held.
    AppendRepeated = "appends of entries that the follower already had",
    /// A candidate received a vote after its election was decided.
    VoteLate = "votes that arrived after the election",
    /// A write was acknowledged.
    WriteDone = "acknowledged writes",
    /// A read was served.
    ReadDone = "served reads",
    /// A compare-and-swap failed because the key had a different value.
    SwapRefused = "compare-and-swap mismatches",
    /// A client retried a request.
    Retried = "retried requests",
    /// A node deduplicated a retry.
    DuplicateSuppressed = "deduplicated writes",
    /// A client gave up without knowing the outcome of its write.
    OutcomeUnknown = "writes with unknown outcome",
    /// A write of unknown outcome is in the log.
    UnknownTookEffect = "writes with unknown outcome that reached the log",
    /// A session expired.
    SessionExpired = "expired sessions",
    /// A membership change was committed.
    MembershipChanged = "membership changes",
    /// A joint configuration was committed after a majority of only one half had held it for a
    /// while.
    BothHalvesNeeded = "joint configurations that waited for their second majority",
    /// A joint configuration was entered under one leader and left under another.
    JointInherited = "joint configurations completed by another leader",
    /// A leader committed its own removal.
    LeaderRemovedItself = "leaders that removed themselves",
    /// A leader committed a membership in which it is a learner.
    LeaderDemotedItself = "leaders that demoted themselves",
    /// A learner became a voter.
    LearnerPromoted = "promoted learners",
    /// A voter became a learner.
    VoterDemoted = "demoted voters",
    /// A membership was committed that has no voter in common with the membership before it.
    AllReplaced = "memberships that replaced every voter",
    /// A new, empty node received a snapshot.
    NewcomerBySnapshot = "new nodes that received a snapshot",
    /// A node was re-added with a new disk.
    ReAddedWiped = "members re-added with a new disk",
    /// A node was re-added with its old disk.
    ReAddedKept = "members re-added with their old disk",
    /// A node was notified of its removal.
    RemovedTold = "nodes notified of their removal",
    /// A follower truncated a configuration entry.
    MembershipRolledBack = "truncated membership entries",
    /// A leader rejected a membership change that was not possible at the time.
    ChangeRefused = "rejected membership changes",
    /// A leader abandoned a membership change because a new member did not catch up.
    NewcomerBehind = "membership changes abandoned because a new member was too slow",
    /// A leader rejected a membership change because it could not reach a quorum of the new
    /// membership.
    Unreachable = "membership changes rejected because the new quorum was unreachable",
    /// A member's disk was lost.
    DiskLost = "permanently lost disks",
    /// A node restarted from a backup, and detected this.
    RevertedToCopy = "restarts from a stale copy",
    /// A node restarted from a backup without noticing.
    RevertedInPlace = "disks reverted in place",
    /// A node was restored from a backup whose members have changed since.
    RestoredOldMembers = "restores across a membership change",
    /// A restore left the voters without a way to the latest writes.
    RestoreLostWrites = "restores that lose writes",
    /// The operator replaced a disk because all nodes were ready.
    ReplacedWhenReady = "disks replaced as soon as all nodes were ready",
    /// A node restarted on an up-to-date copy of its directory.
    Moved = "moved directories",
    /// A node with a corrupt file started empty.
    SetAside = "corrupt directories set aside",
    /// A leader gave a member with a replaced disk a new membership entry.
    Readmitted = "readmitted members",
    /// A node halted, after reverts that no protocol could survive.
    Halted = "halted nodes",
    /// A node was notified that its incarnation differs from the one that its peers recorded.
    StrangerTold = "nodes notified of an incarnation mismatch",
    /// A leadership transfer was acknowledged to the operator.
    TransferDone = "leadership transfers",
    /// A leadership transfer timed out.
    TransferTimedOut = "leadership transfers that timed out",
    /// A leader rejected a leadership transfer, or abandoned it for a reason other than a timeout.
    TransferRefused = "rejected leadership transfers",
    /// A node campaigned because it had not heard from its leader.
    CampaignTimeout = "elections after an election timeout",
    /// A node campaigned because the leader's process had exited.
    CampaignLost = "elections after the leader exited",
    /// A node campaigned because the leader transferred its leadership.
    CampaignTransfer = "elections for a leadership transfer",
    /// A node was falsely notified that a peer was down.
    FalseHint = "false peer-down notifications",
    /// A leader with a stalled disk transferred its leadership.
    StalledHandedOver = "leadership transfers because of a stalled disk",
    /// A leader started a transfer to a voter with a higher priority.
    MadeWay = "leadership transfers to a higher priority",
    /// The voter with the highest priority waited for more than twice the settle time.
    PenaltyServed = "leadership transfers delayed by a penalty",
    /// A voter that is not the leader served a read.
    ReadByFollower = "reads served by followers",
    /// A learner served a read.
    ReadByLearner = "reads served by learners",
    /// A leader stepped down before it could serve a read.
    ReadAborted = "reads rejected because the leader stepped down",
    /// A replica sent its state hash to a peer.
    StateReported = "state hashes sent",
    /// A replica verified that a quorum has the same state.
    StatesCompared = "successful state comparisons",
    /// After the fault phase, only a quorum was restored at first.
    MajorityHealed = "recoveries that restored only a quorum at first",
    /// A node received a message with a stale term.
    StaleTerm = "messages with a stale term",
    /// A node received a vote request from a candidate with a shorter log.
    ShorterLogPleads = "vote requests from candidates with shorter logs",
    /// A node with a known leader received a PreVote request.
    PleaDespiteLeader = "PreVote requests to nodes with a leader",
    /// A candidate heard from the leader of its term.
    CandidateMetLeader = "candidates that heard from the leader of their term",
    /// A leader learned of a later term from a reply.
    DeposedByAnswer = "leaders deposed by a reply",
    /// A read reached a leader that had not yet committed an entry of its own term.
    ReadBeforeFirstCommit = "reads before a leader's first commit",
    /// An entry was committed in a later term than its own.
    CommittedLater = "entries committed in a later term",
    /// A new leader has an entry from an earlier term that is on a quorum, but not known to be
    /// committed (Figure 8).
    HeldNotCommitted = "uncommitted entries from earlier terms on a quorum",
    /// A power loss destroyed a term or a vote that was being written.
    PromiseLost = "power losses that destroyed a term or a vote",
    /// A node started in a joint configuration.
    OpenedJoint = "restarts in a joint configuration",
    /// A node deduplicated a retry in a later term than the original write.
    DuplicateAfterChange = "writes deduplicated in a later term",
    /// A node deduplicated a retry whose original write is covered by a snapshot.
    DuplicateAfterSnapshot = "writes deduplicated after a snapshot",
    /// A write of unknown outcome is not in the log.
    UnknownWithoutEffect = "writes with unknown outcome that never reached the log",
    /// A node could not start because its disk was full.
    FullAtStart = "startups delayed by a full disk",
    /// The WAL writer blocked on a full disk.
    DiskFull = "WAL writes blocked by a full disk",
    /// The WAL writer resumed after waiting for space.
    SpaceFound = "WAL writes resumed after waiting for space",
    /// A node rejected a request because its disk was nearly full.
    RefusedWhenFull = "requests rejected because of a full disk",
    /// A node rejected a request because of the data quota or a full disk.
    OverQuota = "requests rejected in a cluster with a quota",
    /// A leader with a full disk transferred its leadership.
    FullHandedOver = "leadership transfers because of a full disk",
    /// A node had no space for a snapshot, and continued without it.
    NoSpaceForSnapshot = "snapshots delayed by a full disk",
    /// A leader was paused for longer than an election takes.
    LeaderPaused = "leaders paused for longer than an election",
    /// A paused leader resumed with pending reads.
    ReadsAfterPause = "paused leaders that resumed with pending reads",
    /// A second process was started on a copy of a node's disk.
    Copied = "processes started on a copied disk",
    /// A node ignored a message from a process on a copied disk.
    CopyIgnored = "ignored messages from a copied disk",
    /// An operator bootstrapped a new cluster from a survivor.
    FoundedAnew = "new clusters bootstrapped from a survivor",
    /// Acknowledged writes were lost with the quorum that held them.
    LostWithMajority = "acknowledged writes lost with a quorum",
    /// A node of a former cluster sent a message to the cluster that succeeded it.
    FormerHeard = "messages from nodes of a former cluster",
    /// The checker proved a history linearizable from the log indexes in its responses.
    Certified = "histories proven by certificate",
}

/// How often each coverage mark was hit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sometimes {
    marks: BTreeMap<Mark, u64>,
    store_marks: BTreeMap<StoreMark, u64>,
}

impl Sometimes {
    /// Counts an event.
    pub fn hit(&mut self, mark: Mark) {
        self.add(mark, 1);
    }

    /// Counts an event `count` times.
    pub fn add(&mut self, mark: Mark, count: u64) {
        *self.marks.entry(mark).or_default() += count;
    }

    /// Counts a transaction, watch or lease event.
    pub(crate) fn hit_store(&mut self, mark: StoreMark) {
        *self.store_marks.entry(mark).or_default() += 1;
    }

    /// How often the event happened.
    pub fn count(&self, mark: Mark) -> u64 {
        self.marks.get(&mark).copied().unwrap_or_default()
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Self) {
        for (&mark, &count) in &other.marks {
            self.add(mark, count);
        }
        for (&mark, &count) in &other.store_marks {
            *self.store_marks.entry(mark).or_default() += count;
        }
    }

    /// The events that never happened.
    pub fn missing(&self) -> Vec<Mark> {
        Mark::ALL.iter().copied().filter(|&mark| self.count(mark) == 0).collect()
    }

    /// The count and description of each event, including transaction, watch and lease events.
    pub fn rows(&self) -> impl Iterator<Item = (u64, &'static str)> {
        let store = |mark: &StoreMark| {
            (self.store_marks.get(mark).copied().unwrap_or_default(), mark.text())
        };
        let marks = Mark::ALL.iter().map(|&mark| (self.count(mark), mark.text()));
        marks.chain(StoreMark::ALL.iter().map(store))
    }

    /// The descriptions of the [`Sometimes::rows`] that never happened.
    pub fn missing_texts(&self) -> Vec<&'static str> {
        self.rows().filter(|(count, _)| *count == 0).map(|(_, text)| text).collect()
    }
}

impl fmt::Display for Sometimes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (count, text) in self.rows() {
            writeln!(f, "{count:>10}  {text}")?;
        }
        Ok(())
    }
}
