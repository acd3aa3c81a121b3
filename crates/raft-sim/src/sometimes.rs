//! "Sometimes assertions": events that must happen in some of the runs. If an event never happens
//! in a large batch of runs, these runs have not tested the behaviour that they should test.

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
    /// A cluster began to use a higher level, or newer rules of its state machine.
    Upgraded = "upgrades of the level or the state machine",
    /// Two nodes campaigned in the same term.
    SplitVote = "split votes",
    /// A node that followed a leader now follows a different leader.
    LeaderChanged = "leader changes",
    /// A leader stepped down because it did not hear from a majority.
    QuorumLost = "leaders that stepped down without a quorum",
    /// A follower truncated entries that conflicted with the leader's log.
    Truncated = "truncated entries that conflicted",
    /// A leader began to send a snapshot.
    SnapshotSent = "snapshots sent",
    /// A log became longer than it was before it was truncated.
    Regrown = "logs longer than before their truncation",
    /// A follower installed a snapshot.
    SnapshotInstalled = "snapshots installed",
    /// A follower installed a snapshot in place of entries that were never committed.
    SnapshotOverConflict = "snapshots installed over a conflicting log",
    /// A follower received a chunk of a snapshot that does not go beyond its commit index.
    SnapshotOutdated = "snapshot chunks behind the commit index",
    /// A process ended in the middle of a snapshot transfer.
    SnapshotBrokenOff = "interrupted snapshot transfers",
    /// A node ended in the middle of a snapshot transfer, and later resumed the transfer at the
    /// same position.
    SnapshotResumed = "snapshot transfers resumed after a restart",
    /// A node started with a snapshot and later entries.
    OpenedOnSnapshot = "restarts with a snapshot",
    /// A log began a new segment.
    SegmentRolled = "new log segments",
    /// A machine lost power.
    PowerLost = "power losses",
    /// A process was killed. The operating system kept the data that it had written.
    Killed = "killed processes",
    /// All nodes ended at the same instant.
    AllDown = "crashes of all nodes at once",
    /// A machine lost power in the middle of a write, a sync or a rename.
    CrashedInWrite = "crashes during a write",
    /// A process ended because a sync, a write or a read had failed, or because its disk was full.
    DiskFailed = "processes that exited after a disk error",
    /// A process ended because a sync had failed.
    SyncFailed = "processes that exited after a failed sync",
    /// A bit flipped on a stopped node's disk.
    Rotted = "flipped bits on disks",
    /// A node noticed a flipped bit on its disk, and refused to start.
    RotRefused = "starts refused because of a flipped bit",
    /// A machine lost power while its node was starting.
    CrashedInOpen = "crashes during a start",
    /// A power loss destroyed unsynced bytes or names.
    UnsyncedLost = "power losses that destroyed unsynced data",
    /// A power loss tore a write.
    WriteTorn = "torn writes",
    /// The recovery of a log wiped the data after its last intact frame.
    TailCut = "log ends wiped by the recovery",
    /// A single write contained several persists of the core.
    WritesMerged = "writes that merged several batches",
    /// A node was paused.
    Paused = "pauses",
    /// A partition divided the network into two parts.
    Partitioned = "partitions",
    /// A link was cut in one direction.
    CutOneWay = "links cut in one direction",
    /// A message was lost.
    MessageLost = "lost messages",
    /// A message arrived twice.
    MessageDuplicated = "duplicated messages",
    /// A message had to wait.
    MessageHeldUp = "delayed messages",
    /// A message was overtaken.
    MessageReordered = "reordered messages",
    /// A node received entries that it already held.
    AppendRepeated = "appends of entries that the follower already had",
    /// A candidate received a vote after its election was decided.
    VoteLate = "votes after the end of the election",
    /// A write was acknowledged.
    WriteDone = "acknowledged writes",
    /// A read was answered.
    ReadDone = "answered reads",
    /// A compare-and-swap was refused because the key had another value.
    SwapRefused = "compare-and-swaps that found another value",
    /// A client repeated a request.
    Retried = "repeated requests",
    /// A node recognised a repeated request.
    DuplicateSuppressed = "repeated writes recognised",
    /// A client gave up without knowing the outcome of its write.
    OutcomeUnknown = "writes with unknown outcome",
    /// A write of unknown outcome is in the log.
    UnknownTookEffect = "writes with unknown outcome that reached the log",
    /// A session expired.
    SessionExpired = "expired sessions",
    /// A membership was committed that differs from the membership before it.
    MembershipChanged = "membership changes",
    /// A joint configuration was committed after a majority of only one half had held it for a
    /// while.
    BothHalvesNeeded = "joint configurations that waited for their second majority",
    /// A joint configuration was left under a different leader than the leader that began it.
    JointInherited = "joint configurations ended by another leader",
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
    /// An id became a member again, with a new disk.
    ReAddedWiped = "members added again with a new disk",
    /// An id became a member again, with its old disk.
    ReAddedKept = "members added again with their old disk",
    /// A node was told that it is no longer a member.
    RemovedTold = "removed nodes that were told of their removal",
    /// A follower truncated entries with a configuration among them.
    MembershipRolledBack = "truncated membership entries",
    /// A leader refused a membership change because it was not possible at that time.
    ChangeRefused = "refused membership changes",
    /// A leader gave up a membership change because a new member did not catch up.
    NewcomerBehind = "membership changes abandoned because a new member was too slow",
    /// A leader refused a membership change because it could not reach a quorum of the new
    /// membership.
    Unreachable = "membership changes refused because a new quorum was unreachable",
    /// A member's disk was lost.
    DiskLost = "disks lost for good",
    /// A node was told that its disk is not the disk that the other nodes know.
    StrangerTold = "nodes with a new disk that were told so",
    /// An operator was told that a leadership transfer is done.
    TransferDone = "leadership transfers",
    /// A leadership transfer timed out.
    TransferTimedOut = "leadership transfers that timed out",
    /// A leader refused to transfer its leadership, or gave up for another reason than a timeout.
    TransferRefused = "refused leadership transfers",
    /// A node campaigned because it had not heard its leader.
    CampaignTimeout = "elections after an election timeout",
    /// A node campaigned because the leader's process was gone.
    CampaignLost = "elections because the leader's process had ended",
    /// A node campaigned because the leader transferred its leadership.
    CampaignTransfer = "elections for a leadership transfer",
    /// A node was told that a process had ended, although it had not.
    FalseHint = "false reports that a process had ended",
    /// A leader with a stalled disk transferred its leadership.
    StalledHandedOver = "leadership transfers because of a stalled disk",
    /// A voter that is not the leader served a read.
    ReadByFollower = "reads answered by followers",
    /// A learner served a read.
    ReadByLearner = "reads answered by learners",
    /// A leader stepped down before it could answer a read.
    ReadAborted = "reads refused because the leader stepped down",
    /// A replica compared its state with the leader's state, and both were equal.
    StatesCompared = "comparisons of equal states",
    /// At the end of the faults, only a majority of the nodes was restored at first.
    MajorityHealed = "recoveries of only a majority at first",
    /// A node received a message of an earlier term.
    StaleTerm = "messages of an earlier term",
    /// A node received a vote request from a candidate with a shorter log.
    ShorterLogPleads = "vote requests from candidates with shorter logs",
    /// A node that follows a leader received a pre-vote request.
    PleaDespiteLeader = "pre-vote requests to nodes that follow a leader",
    /// A candidate heard the leader of its term.
    CandidateMetLeader = "candidates that heard the leader of their term",
    /// A leader learned of a later term from a reply.
    DeposedByAnswer = "leaders deposed by a reply",
    /// A read reached a leader that had not yet committed an entry of its own term.
    ReadBeforeFirstCommit = "reads before a leader's first commit",
    /// An entry was committed in a later term than its own.
    CommittedLater = "entries committed in a later term",
    /// A new leader holds an entry of an earlier term that a majority holds, and no node knows
    /// whether it is committed (Figure 8).
    HeldNotCommitted = "uncommitted entries of earlier terms on a majority",
    /// A power loss destroyed a term or a vote that was being written.
    PromiseLost = "power losses that destroyed a term or a vote",
    /// A node started in a joint configuration.
    OpenedJoint = "restarts in a joint configuration",
    /// A node recognised a repeated write in a later term than the term of the original write.
    DuplicateAfterChange = "repeated writes recognised in a later term",
    /// A node recognised a repeated write whose original is covered by a snapshot.
    DuplicateAfterSnapshot = "repeated writes recognised after a snapshot",
    /// A write of unknown outcome is not in the log.
    UnknownWithoutEffect = "writes with unknown outcome that never reached the log",
    /// A node could not start because its disk was full.
    FullAtStart = "starts delayed by a full disk",
    /// The log's writer waited because its disk was full.
    DiskFull = "logs that waited for free space",
    /// A log that had waited for space continued.
    SpaceFound = "logs that continued after waiting for space",
    /// A node refused a client because its disk was nearly full.
    RefusedWhenFull = "requests refused because of a full disk",
    /// A node refused a client because of the quota for the data or because of a full disk.
    OverQuota = "requests refused in a cluster with a quota",
    /// A leader with a full disk transferred its leadership.
    FullHandedOver = "leadership transfers because of a full disk",
    /// A node had no space for a snapshot, and continued without it.
    NoSpaceForSnapshot = "snapshots delayed by a full disk",
    /// A leader was paused for longer than an election takes.
    LeaderPaused = "leaders paused for longer than an election",
    /// Reads were waiting for a leader when its pause ended.
    ReadsAfterPause = "paused leaders that resumed with waiting reads",
    /// A second process was started on a copy of a node's disk.
    Copied = "processes started on a copied disk",
    /// A node ignored a message from a process on a copied disk.
    CopyIgnored = "ignored messages from a copied disk",
    /// An operator founded a new cluster from a survivor.
    FoundedAnew = "new clusters founded from a survivor",
    /// Acknowledged writes were lost with the majority that held them.
    LostWithMajority = "acknowledged writes lost with a majority",
    /// A node of a former cluster sent a message to the cluster that succeeded it.
    FormerHeard = "messages from nodes of a former cluster",
    /// The checker proved a history with the log indexes of its answers.
    Certified = "histories proven by certificate",
}

/// How often each mark was reached.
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

    /// Counts an event of transactions, watches or leases.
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

    /// The count and the description of each event, also of those of transactions, watches and leases.
    /// Internal.
    #[doc(hidden)]
    pub fn rows(&self) -> impl Iterator<Item = (u64, &'static str)> {
        let store = |mark: &StoreMark| {
            (self.store_marks.get(mark).copied().unwrap_or_default(), mark.text())
        };
        let marks = Mark::ALL.iter().map(|&mark| (self.count(mark), mark.text()));
        marks.chain(StoreMark::ALL.iter().map(store))
    }

    /// The descriptions of the [`Sometimes::rows`] that never happened. Internal.
    #[doc(hidden)]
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
