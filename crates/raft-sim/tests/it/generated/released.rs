//! Uses the public items of all releases as an outside program would. It only has to compile.
//!
//! `scripts/release/public-items CHECKOUT` adds the items of a release. Nothing else changes this file. An
//! error here means that programs written for a release no longer compile.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(
    deprecated, elided_lifetimes_in_paths, let_underscore_drop, unused, unused_lifetimes,
    unused_qualifications, clippy::all, clippy::pedantic, clippy::let_underscore_must_use,
    clippy::rc_buffer, clippy::rc_mutex, clippy::rest_pat_in_fully_bound_structs,
    reason = "generated code that never runs"
)]

use std::mem::ManuallyDrop;

const fn any<T>() -> T { panic!() }

use raft_sim::Fault as _;
use raft_sim::scenario::Fault as _;
const _: () = { fn check(it: &raft_sim::Fault) { use raft_sim::Fault::{Power as _, Fuse as _, SyncError as _, Kill as _, AllDown as _, Pause as _, Partition as _, Cut as _, Loss as _, Reorder as _, SlowDisk as _, Drift as _, Stall as _, FalseHint as _, DiskLost as _, WriteError as _, ReadError as _, Full as _, Rot as _, Clog as _, Swizzle as _, Copy as _, MajorityLost as _}; match it {
    raft_sim::Fault::Power => { }
    raft_sim::Fault::Fuse => { }
    raft_sim::Fault::SyncError => { }
    raft_sim::Fault::Kill => { }
    raft_sim::Fault::AllDown => { }
    raft_sim::Fault::Pause => { }
    raft_sim::Fault::Partition => { }
    raft_sim::Fault::Cut => { }
    raft_sim::Fault::Loss => { }
    raft_sim::Fault::Reorder => { }
    raft_sim::Fault::SlowDisk => { }
    raft_sim::Fault::Drift => { }
    raft_sim::Fault::Stall => { }
    raft_sim::Fault::FalseHint => { }
    raft_sim::Fault::DiskLost => { }
    raft_sim::Fault::WriteError => { }
    raft_sim::Fault::ReadError => { }
    raft_sim::Fault::Full => { }
    raft_sim::Fault::Rot => { }
    raft_sim::Fault::Clog => { }
    raft_sim::Fault::Swizzle => { }
    raft_sim::Fault::Copy => { }
    raft_sim::Fault::MajorityLost => { }
} } };
const _: () = { fn check(it: &raft_sim::scenario::Fault) { use raft_sim::scenario::Fault::{Power as _, Fuse as _, SyncError as _, Kill as _, AllDown as _, Pause as _, Partition as _, Cut as _, Loss as _, Reorder as _, SlowDisk as _, Drift as _, Stall as _, FalseHint as _, DiskLost as _, WriteError as _, ReadError as _, Full as _, Rot as _, Clog as _, Swizzle as _, Copy as _, MajorityLost as _}; match it {
    raft_sim::scenario::Fault::Power => { }
    raft_sim::scenario::Fault::Fuse => { }
    raft_sim::scenario::Fault::SyncError => { }
    raft_sim::scenario::Fault::Kill => { }
    raft_sim::scenario::Fault::AllDown => { }
    raft_sim::scenario::Fault::Pause => { }
    raft_sim::scenario::Fault::Partition => { }
    raft_sim::scenario::Fault::Cut => { }
    raft_sim::scenario::Fault::Loss => { }
    raft_sim::scenario::Fault::Reorder => { }
    raft_sim::scenario::Fault::SlowDisk => { }
    raft_sim::scenario::Fault::Drift => { }
    raft_sim::scenario::Fault::Stall => { }
    raft_sim::scenario::Fault::FalseHint => { }
    raft_sim::scenario::Fault::DiskLost => { }
    raft_sim::scenario::Fault::WriteError => { }
    raft_sim::scenario::Fault::ReadError => { }
    raft_sim::scenario::Fault::Full => { }
    raft_sim::scenario::Fault::Rot => { }
    raft_sim::scenario::Fault::Clog => { }
    raft_sim::scenario::Fault::Swizzle => { }
    raft_sim::scenario::Fault::Copy => { }
    raft_sim::scenario::Fault::MajorityLost => { }
} } };
const _: () = { fn check(it: raft_sim::scenario::Fault) { let _: raft_sim::Fault = it; } };
const _: () = { fn check(a0: raft_sim::Fault) { let _: bool = <raft_sim::Fault>::is_constant(a0); } };
const _: () = { fn check(a0: raft_sim::Fault) { let _: bool = <raft_sim::Fault>::is_singular(a0); } };
const _: () = { fn check(it: raft_sim::Fault) -> impl raft_sim::word::Word + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Mark as _;
use raft_sim::sometimes::Mark as _;
const _: () = { fn check(it: &raft_sim::Mark) { use raft_sim::Mark::{Elected as _, Upgraded as _, SplitVote as _, LeaderChanged as _, QuorumLost as _, Truncated as _, SnapshotSent as _, Regrown as _, SnapshotInstalled as _, SnapshotOverConflict as _, SnapshotOutdated as _, SnapshotBrokenOff as _, SnapshotResumed as _, OpenedOnSnapshot as _, SegmentRolled as _, PowerLost as _, Killed as _, AllDown as _, CrashedInWrite as _, DiskFailed as _, SyncFailed as _, Rotted as _, RotRefused as _, CrashedInOpen as _, UnsyncedLost as _, WriteTorn as _, TailCut as _, WritesMerged as _, Paused as _, Partitioned as _, CutOneWay as _, MessageLost as _, MessageDuplicated as _, MessageHeldUp as _, MessageReordered as _, AppendRepeated as _, VoteLate as _, WriteDone as _, ReadDone as _, SwapRefused as _, Retried as _, DuplicateSuppressed as _, OutcomeUnknown as _, UnknownTookEffect as _, SessionExpired as _, MembershipChanged as _, BothHalvesNeeded as _, JointInherited as _, LeaderRemovedItself as _, LeaderDemotedItself as _, LearnerPromoted as _, VoterDemoted as _, AllReplaced as _, NewcomerBySnapshot as _, ReAddedWiped as _, ReAddedKept as _, RemovedTold as _, MembershipRolledBack as _, ChangeRefused as _, NewcomerBehind as _, Unreachable as _, DiskLost as _, StrangerTold as _, TransferDone as _, TransferTimedOut as _, TransferRefused as _, CampaignTimeout as _, CampaignLost as _, CampaignTransfer as _, FalseHint as _, StalledHandedOver as _, ReadByFollower as _, ReadByLearner as _, ReadAborted as _, StatesCompared as _, MajorityHealed as _, StaleTerm as _, ShorterLogPleads as _, PleaDespiteLeader as _, CandidateMetLeader as _, DeposedByAnswer as _, ReadBeforeFirstCommit as _, CommittedLater as _, HeldNotCommitted as _, PromiseLost as _, OpenedJoint as _, DuplicateAfterChange as _, DuplicateAfterSnapshot as _, UnknownWithoutEffect as _, FullAtStart as _, DiskFull as _, SpaceFound as _, RefusedWhenFull as _, OverQuota as _, FullHandedOver as _, NoSpaceForSnapshot as _, LeaderPaused as _, ReadsAfterPause as _, Copied as _, CopyIgnored as _, FoundedAnew as _, LostWithMajority as _, FormerHeard as _, Certified as _}; match it {
    raft_sim::Mark::Elected => { }
    raft_sim::Mark::Upgraded => { }
    raft_sim::Mark::SplitVote => { }
    raft_sim::Mark::LeaderChanged => { }
    raft_sim::Mark::QuorumLost => { }
    raft_sim::Mark::Truncated => { }
    raft_sim::Mark::SnapshotSent => { }
    raft_sim::Mark::Regrown => { }
    raft_sim::Mark::SnapshotInstalled => { }
    raft_sim::Mark::SnapshotOverConflict => { }
    raft_sim::Mark::SnapshotOutdated => { }
    raft_sim::Mark::SnapshotBrokenOff => { }
    raft_sim::Mark::SnapshotResumed => { }
    raft_sim::Mark::OpenedOnSnapshot => { }
    raft_sim::Mark::SegmentRolled => { }
    raft_sim::Mark::PowerLost => { }
    raft_sim::Mark::Killed => { }
    raft_sim::Mark::AllDown => { }
    raft_sim::Mark::CrashedInWrite => { }
    raft_sim::Mark::DiskFailed => { }
    raft_sim::Mark::SyncFailed => { }
    raft_sim::Mark::Rotted => { }
    raft_sim::Mark::RotRefused => { }
    raft_sim::Mark::CrashedInOpen => { }
    raft_sim::Mark::UnsyncedLost => { }
    raft_sim::Mark::WriteTorn => { }
    raft_sim::Mark::TailCut => { }
    raft_sim::Mark::WritesMerged => { }
    raft_sim::Mark::Paused => { }
    raft_sim::Mark::Partitioned => { }
    raft_sim::Mark::CutOneWay => { }
    raft_sim::Mark::MessageLost => { }
    raft_sim::Mark::MessageDuplicated => { }
    raft_sim::Mark::MessageHeldUp => { }
    raft_sim::Mark::MessageReordered => { }
    raft_sim::Mark::AppendRepeated => { }
    raft_sim::Mark::VoteLate => { }
    raft_sim::Mark::WriteDone => { }
    raft_sim::Mark::ReadDone => { }
    raft_sim::Mark::SwapRefused => { }
    raft_sim::Mark::Retried => { }
    raft_sim::Mark::DuplicateSuppressed => { }
    raft_sim::Mark::OutcomeUnknown => { }
    raft_sim::Mark::UnknownTookEffect => { }
    raft_sim::Mark::SessionExpired => { }
    raft_sim::Mark::MembershipChanged => { }
    raft_sim::Mark::BothHalvesNeeded => { }
    raft_sim::Mark::JointInherited => { }
    raft_sim::Mark::LeaderRemovedItself => { }
    raft_sim::Mark::LeaderDemotedItself => { }
    raft_sim::Mark::LearnerPromoted => { }
    raft_sim::Mark::VoterDemoted => { }
    raft_sim::Mark::AllReplaced => { }
    raft_sim::Mark::NewcomerBySnapshot => { }
    raft_sim::Mark::ReAddedWiped => { }
    raft_sim::Mark::ReAddedKept => { }
    raft_sim::Mark::RemovedTold => { }
    raft_sim::Mark::MembershipRolledBack => { }
    raft_sim::Mark::ChangeRefused => { }
    raft_sim::Mark::NewcomerBehind => { }
    raft_sim::Mark::Unreachable => { }
    raft_sim::Mark::DiskLost => { }
    raft_sim::Mark::StrangerTold => { }
    raft_sim::Mark::TransferDone => { }
    raft_sim::Mark::TransferTimedOut => { }
    raft_sim::Mark::TransferRefused => { }
    raft_sim::Mark::CampaignTimeout => { }
    raft_sim::Mark::CampaignLost => { }
    raft_sim::Mark::CampaignTransfer => { }
    raft_sim::Mark::FalseHint => { }
    raft_sim::Mark::StalledHandedOver => { }
    raft_sim::Mark::ReadByFollower => { }
    raft_sim::Mark::ReadByLearner => { }
    raft_sim::Mark::ReadAborted => { }
    raft_sim::Mark::StatesCompared => { }
    raft_sim::Mark::MajorityHealed => { }
    raft_sim::Mark::StaleTerm => { }
    raft_sim::Mark::ShorterLogPleads => { }
    raft_sim::Mark::PleaDespiteLeader => { }
    raft_sim::Mark::CandidateMetLeader => { }
    raft_sim::Mark::DeposedByAnswer => { }
    raft_sim::Mark::ReadBeforeFirstCommit => { }
    raft_sim::Mark::CommittedLater => { }
    raft_sim::Mark::HeldNotCommitted => { }
    raft_sim::Mark::PromiseLost => { }
    raft_sim::Mark::OpenedJoint => { }
    raft_sim::Mark::DuplicateAfterChange => { }
    raft_sim::Mark::DuplicateAfterSnapshot => { }
    raft_sim::Mark::UnknownWithoutEffect => { }
    raft_sim::Mark::FullAtStart => { }
    raft_sim::Mark::DiskFull => { }
    raft_sim::Mark::SpaceFound => { }
    raft_sim::Mark::RefusedWhenFull => { }
    raft_sim::Mark::OverQuota => { }
    raft_sim::Mark::FullHandedOver => { }
    raft_sim::Mark::NoSpaceForSnapshot => { }
    raft_sim::Mark::LeaderPaused => { }
    raft_sim::Mark::ReadsAfterPause => { }
    raft_sim::Mark::Copied => { }
    raft_sim::Mark::CopyIgnored => { }
    raft_sim::Mark::FoundedAnew => { }
    raft_sim::Mark::LostWithMajority => { }
    raft_sim::Mark::FormerHeard => { }
    raft_sim::Mark::Certified => { }
} } };
const _: () = { fn check(it: &raft_sim::sometimes::Mark) { use raft_sim::sometimes::Mark::{Elected as _, Upgraded as _, SplitVote as _, LeaderChanged as _, QuorumLost as _, Truncated as _, SnapshotSent as _, Regrown as _, SnapshotInstalled as _, SnapshotOverConflict as _, SnapshotOutdated as _, SnapshotBrokenOff as _, SnapshotResumed as _, OpenedOnSnapshot as _, SegmentRolled as _, PowerLost as _, Killed as _, AllDown as _, CrashedInWrite as _, DiskFailed as _, SyncFailed as _, Rotted as _, RotRefused as _, CrashedInOpen as _, UnsyncedLost as _, WriteTorn as _, TailCut as _, WritesMerged as _, Paused as _, Partitioned as _, CutOneWay as _, MessageLost as _, MessageDuplicated as _, MessageHeldUp as _, MessageReordered as _, AppendRepeated as _, VoteLate as _, WriteDone as _, ReadDone as _, SwapRefused as _, Retried as _, DuplicateSuppressed as _, OutcomeUnknown as _, UnknownTookEffect as _, SessionExpired as _, MembershipChanged as _, BothHalvesNeeded as _, JointInherited as _, LeaderRemovedItself as _, LeaderDemotedItself as _, LearnerPromoted as _, VoterDemoted as _, AllReplaced as _, NewcomerBySnapshot as _, ReAddedWiped as _, ReAddedKept as _, RemovedTold as _, MembershipRolledBack as _, ChangeRefused as _, NewcomerBehind as _, Unreachable as _, DiskLost as _, StrangerTold as _, TransferDone as _, TransferTimedOut as _, TransferRefused as _, CampaignTimeout as _, CampaignLost as _, CampaignTransfer as _, FalseHint as _, StalledHandedOver as _, ReadByFollower as _, ReadByLearner as _, ReadAborted as _, StatesCompared as _, MajorityHealed as _, StaleTerm as _, ShorterLogPleads as _, PleaDespiteLeader as _, CandidateMetLeader as _, DeposedByAnswer as _, ReadBeforeFirstCommit as _, CommittedLater as _, HeldNotCommitted as _, PromiseLost as _, OpenedJoint as _, DuplicateAfterChange as _, DuplicateAfterSnapshot as _, UnknownWithoutEffect as _, FullAtStart as _, DiskFull as _, SpaceFound as _, RefusedWhenFull as _, OverQuota as _, FullHandedOver as _, NoSpaceForSnapshot as _, LeaderPaused as _, ReadsAfterPause as _, Copied as _, CopyIgnored as _, FoundedAnew as _, LostWithMajority as _, FormerHeard as _, Certified as _}; match it {
    raft_sim::sometimes::Mark::Elected => { }
    raft_sim::sometimes::Mark::Upgraded => { }
    raft_sim::sometimes::Mark::SplitVote => { }
    raft_sim::sometimes::Mark::LeaderChanged => { }
    raft_sim::sometimes::Mark::QuorumLost => { }
    raft_sim::sometimes::Mark::Truncated => { }
    raft_sim::sometimes::Mark::SnapshotSent => { }
    raft_sim::sometimes::Mark::Regrown => { }
    raft_sim::sometimes::Mark::SnapshotInstalled => { }
    raft_sim::sometimes::Mark::SnapshotOverConflict => { }
    raft_sim::sometimes::Mark::SnapshotOutdated => { }
    raft_sim::sometimes::Mark::SnapshotBrokenOff => { }
    raft_sim::sometimes::Mark::SnapshotResumed => { }
    raft_sim::sometimes::Mark::OpenedOnSnapshot => { }
    raft_sim::sometimes::Mark::SegmentRolled => { }
    raft_sim::sometimes::Mark::PowerLost => { }
    raft_sim::sometimes::Mark::Killed => { }
    raft_sim::sometimes::Mark::AllDown => { }
    raft_sim::sometimes::Mark::CrashedInWrite => { }
    raft_sim::sometimes::Mark::DiskFailed => { }
    raft_sim::sometimes::Mark::SyncFailed => { }
    raft_sim::sometimes::Mark::Rotted => { }
    raft_sim::sometimes::Mark::RotRefused => { }
    raft_sim::sometimes::Mark::CrashedInOpen => { }
    raft_sim::sometimes::Mark::UnsyncedLost => { }
    raft_sim::sometimes::Mark::WriteTorn => { }
    raft_sim::sometimes::Mark::TailCut => { }
    raft_sim::sometimes::Mark::WritesMerged => { }
    raft_sim::sometimes::Mark::Paused => { }
    raft_sim::sometimes::Mark::Partitioned => { }
    raft_sim::sometimes::Mark::CutOneWay => { }
    raft_sim::sometimes::Mark::MessageLost => { }
    raft_sim::sometimes::Mark::MessageDuplicated => { }
    raft_sim::sometimes::Mark::MessageHeldUp => { }
    raft_sim::sometimes::Mark::MessageReordered => { }
    raft_sim::sometimes::Mark::AppendRepeated => { }
    raft_sim::sometimes::Mark::VoteLate => { }
    raft_sim::sometimes::Mark::WriteDone => { }
    raft_sim::sometimes::Mark::ReadDone => { }
    raft_sim::sometimes::Mark::SwapRefused => { }
    raft_sim::sometimes::Mark::Retried => { }
    raft_sim::sometimes::Mark::DuplicateSuppressed => { }
    raft_sim::sometimes::Mark::OutcomeUnknown => { }
    raft_sim::sometimes::Mark::UnknownTookEffect => { }
    raft_sim::sometimes::Mark::SessionExpired => { }
    raft_sim::sometimes::Mark::MembershipChanged => { }
    raft_sim::sometimes::Mark::BothHalvesNeeded => { }
    raft_sim::sometimes::Mark::JointInherited => { }
    raft_sim::sometimes::Mark::LeaderRemovedItself => { }
    raft_sim::sometimes::Mark::LeaderDemotedItself => { }
    raft_sim::sometimes::Mark::LearnerPromoted => { }
    raft_sim::sometimes::Mark::VoterDemoted => { }
    raft_sim::sometimes::Mark::AllReplaced => { }
    raft_sim::sometimes::Mark::NewcomerBySnapshot => { }
    raft_sim::sometimes::Mark::ReAddedWiped => { }
    raft_sim::sometimes::Mark::ReAddedKept => { }
    raft_sim::sometimes::Mark::RemovedTold => { }
    raft_sim::sometimes::Mark::MembershipRolledBack => { }
    raft_sim::sometimes::Mark::ChangeRefused => { }
    raft_sim::sometimes::Mark::NewcomerBehind => { }
    raft_sim::sometimes::Mark::Unreachable => { }
    raft_sim::sometimes::Mark::DiskLost => { }
    raft_sim::sometimes::Mark::StrangerTold => { }
    raft_sim::sometimes::Mark::TransferDone => { }
    raft_sim::sometimes::Mark::TransferTimedOut => { }
    raft_sim::sometimes::Mark::TransferRefused => { }
    raft_sim::sometimes::Mark::CampaignTimeout => { }
    raft_sim::sometimes::Mark::CampaignLost => { }
    raft_sim::sometimes::Mark::CampaignTransfer => { }
    raft_sim::sometimes::Mark::FalseHint => { }
    raft_sim::sometimes::Mark::StalledHandedOver => { }
    raft_sim::sometimes::Mark::ReadByFollower => { }
    raft_sim::sometimes::Mark::ReadByLearner => { }
    raft_sim::sometimes::Mark::ReadAborted => { }
    raft_sim::sometimes::Mark::StatesCompared => { }
    raft_sim::sometimes::Mark::MajorityHealed => { }
    raft_sim::sometimes::Mark::StaleTerm => { }
    raft_sim::sometimes::Mark::ShorterLogPleads => { }
    raft_sim::sometimes::Mark::PleaDespiteLeader => { }
    raft_sim::sometimes::Mark::CandidateMetLeader => { }
    raft_sim::sometimes::Mark::DeposedByAnswer => { }
    raft_sim::sometimes::Mark::ReadBeforeFirstCommit => { }
    raft_sim::sometimes::Mark::CommittedLater => { }
    raft_sim::sometimes::Mark::HeldNotCommitted => { }
    raft_sim::sometimes::Mark::PromiseLost => { }
    raft_sim::sometimes::Mark::OpenedJoint => { }
    raft_sim::sometimes::Mark::DuplicateAfterChange => { }
    raft_sim::sometimes::Mark::DuplicateAfterSnapshot => { }
    raft_sim::sometimes::Mark::UnknownWithoutEffect => { }
    raft_sim::sometimes::Mark::FullAtStart => { }
    raft_sim::sometimes::Mark::DiskFull => { }
    raft_sim::sometimes::Mark::SpaceFound => { }
    raft_sim::sometimes::Mark::RefusedWhenFull => { }
    raft_sim::sometimes::Mark::OverQuota => { }
    raft_sim::sometimes::Mark::FullHandedOver => { }
    raft_sim::sometimes::Mark::NoSpaceForSnapshot => { }
    raft_sim::sometimes::Mark::LeaderPaused => { }
    raft_sim::sometimes::Mark::ReadsAfterPause => { }
    raft_sim::sometimes::Mark::Copied => { }
    raft_sim::sometimes::Mark::CopyIgnored => { }
    raft_sim::sometimes::Mark::FoundedAnew => { }
    raft_sim::sometimes::Mark::LostWithMajority => { }
    raft_sim::sometimes::Mark::FormerHeard => { }
    raft_sim::sometimes::Mark::Certified => { }
} } };
const _: () = { fn check(it: raft_sim::sometimes::Mark) { let _: raft_sim::Mark = it; } };
const _: () = { fn check() { let _: &[raft_sim::Mark] = <raft_sim::Mark>::ALL; } };
const _: () = { fn check(a0: raft_sim::Mark) { let _: &'static str = <raft_sim::Mark>::text(a0); } };
const _: () = { fn check(it: raft_sim::Mark) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Plan as _;
use raft_sim::plan::Plan as _;
const _: () = { fn check(it: &raft_sim::Plan) { let raft_sim::Plan { scenario: f0, acts: f1, recovery: f2 } = it; let _: *const raft_sim::Scenario = &raw const *f0; let _: *const std::vec::Vec<raft_sim::plan::Planned> = &raw const *f1; let _: *const raft_sim::plan::Recovery = &raw const *f2; } };
const _: () = { fn check(it: &raft_sim::plan::Plan) { let raft_sim::plan::Plan { scenario: f0, acts: f1, recovery: f2 } = it; let _: *const raft_sim::Scenario = &raw const *f0; let _: *const std::vec::Vec<raft_sim::plan::Planned> = &raw const *f1; let _: *const raft_sim::plan::Recovery = &raw const *f2; } };
const _: () = { fn check(it: raft_sim::plan::Plan) { let _: raft_sim::Plan = it; } };
const _: () = { fn check(a0: u64) { let _: raft_sim::Plan = <raft_sim::Plan>::draw(a0); } };
const _: () = { fn check(a0: raft_sim::Scenario) { let _: raft_sim::Plan = <raft_sim::Plan>::of(a0); } };
const _: () = { fn check(it: raft_sim::Plan) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_sim::Plan) -> impl std::clone::Clone + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Report as _;
use raft_sim::run::Report as _;
const _: () = { fn check(it: &raft_sim::Report) { let raft_sim::Report { seed: f0, hash: f1, events: f2, simulated_us: f3, sometimes: f4, violation: f5, recent: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const raft_sim::Sometimes = &raw const *f4; let _: *const std::option::Option<raft_sim::Violation> = &raw const *f5; let _: *const std::vec::Vec<std::string::String> = &raw const *f6; } };
const _: () = { fn check(it: &raft_sim::run::Report) { let raft_sim::run::Report { seed: f0, hash: f1, events: f2, simulated_us: f3, sometimes: f4, violation: f5, recent: f6 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const raft_sim::Sometimes = &raw const *f4; let _: *const std::option::Option<raft_sim::Violation> = &raw const *f5; let _: *const std::vec::Vec<std::string::String> = &raw const *f6; } };
const _: () = { fn check(it: raft_sim::run::Report) { let _: raft_sim::Report = it; } };
const _: () = { fn check(it: raft_sim::Report) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Sabotage as _;
use raft_sim::scenario::Sabotage as _;
const _: () = { fn check(it: &raft_sim::Sabotage) { use raft_sim::Sabotage::{LyingDisks as _, ForgedVotes as _, ForgedEntries as _}; match it {
    raft_sim::Sabotage::LyingDisks => { }
    raft_sim::Sabotage::ForgedVotes => { }
    raft_sim::Sabotage::ForgedEntries => { }
} } };
const _: () = { fn check(it: &raft_sim::scenario::Sabotage) { use raft_sim::scenario::Sabotage::{LyingDisks as _, ForgedVotes as _, ForgedEntries as _}; match it {
    raft_sim::scenario::Sabotage::LyingDisks => { }
    raft_sim::scenario::Sabotage::ForgedVotes => { }
    raft_sim::scenario::Sabotage::ForgedEntries => { }
} } };
const _: () = { fn check(it: raft_sim::scenario::Sabotage) { let _: raft_sim::Sabotage = it; } };
const _: () = { fn check(it: raft_sim::Sabotage) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Scenario as _;
use raft_sim::scenario::Scenario as _;
const _: () = { fn check(it: &raft_sim::Scenario) { let raft_sim::Scenario { seed: f0, faults_us: f1, faults: f2, fault_gap_us: f3, nodes: f4, learners: f5, spares: f6, habits: f7, hints_permille: f8, clients: f9, client_ops: f10, keys: f11, padding: f12, quota: f13, think_us: f14, delay_us: f15, loss_permille: f16, write_us: f17, notice_us: f18, sabotage: f19, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::collections::BTreeSet<raft_sim::Fault> = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const raft_sim::scenario::Habits = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::collections::BTreeSet<u64> = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const usize = &raw const *f12; let _: *const u64 = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const (u64, u64) = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const (u64, u64) = &raw const *f17; let _: *const (u64, u64) = &raw const *f18; let _: *const std::option::Option<raft_sim::Sabotage> = &raw const *f19; } };
const _: () = { fn check(it: &raft_sim::scenario::Scenario) { let raft_sim::scenario::Scenario { seed: f0, faults_us: f1, faults: f2, fault_gap_us: f3, nodes: f4, learners: f5, spares: f6, habits: f7, hints_permille: f8, clients: f9, client_ops: f10, keys: f11, padding: f12, quota: f13, think_us: f14, delay_us: f15, loss_permille: f16, write_us: f17, notice_us: f18, sabotage: f19, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::collections::BTreeSet<raft_sim::Fault> = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const raft_sim::scenario::Habits = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::collections::BTreeSet<u64> = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const usize = &raw const *f12; let _: *const u64 = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const (u64, u64) = &raw const *f15; let _: *const u64 = &raw const *f16; let _: *const (u64, u64) = &raw const *f17; let _: *const (u64, u64) = &raw const *f18; let _: *const std::option::Option<raft_sim::Sabotage> = &raw const *f19; } };
const _: () = { fn check(it: raft_sim::scenario::Scenario) { let _: raft_sim::Scenario = it; } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: std::vec::Vec<(&'static str, std::string::String)> = <raft_sim::Scenario>::settings(a0); } };
const _: () = { fn check(a0: u64) { let _: raft_sim::Scenario = <raft_sim::Scenario>::draw(a0); } };
const _: () = { fn check() { let _: raft_sim::Scenario = <raft_sim::Scenario>::plain(); } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: raft_sim::Fault) { let _: bool = <raft_sim::Scenario>::has(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: raft_core::ClusterId = <raft_sim::Scenario>::cluster(a0); } };
const _: () = { fn check(a0: &mut raft_sim::Scenario, a1: raft_core::ClusterId, a2: raft_core::Membership) { let _: () = <raft_sim::Scenario>::found_anew(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: std::vec::Vec<raft_core::NodeId> = <raft_sim::Scenario>::ids(a0); } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: &raft_core::Membership = <raft_sim::Scenario>::bootstrap(a0); } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: u64 = <raft_sim::Scenario>::election_us(a0); } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: raft_core::NodeId, a2: u64) { let _: raft_replica::Options = <raft_sim::Scenario>::options(a0, a1, a2); } };
const _: () = { fn check(it: raft_sim::Scenario) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Sometimes as _;
use raft_sim::sometimes::Sometimes as _;
const _: () = { fn check(it: &raft_sim::Sometimes) { let raft_sim::Sometimes { .. } = it; } };
const _: () = { fn check(it: &raft_sim::sometimes::Sometimes) { let raft_sim::sometimes::Sometimes { .. } = it; } };
const _: () = { fn check(it: raft_sim::sometimes::Sometimes) { let _: raft_sim::Sometimes = it; } };
const _: () = { fn check(a0: &mut raft_sim::Sometimes, a1: raft_sim::Mark) { let _: () = <raft_sim::Sometimes>::hit(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::Sometimes, a1: raft_sim::Mark, a2: u64) { let _: () = <raft_sim::Sometimes>::add(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sim::Sometimes, a1: raft_sim::Mark) { let _: u64 = <raft_sim::Sometimes>::count(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::Sometimes, a1: &raft_sim::Sometimes) { let _: () = <raft_sim::Sometimes>::merge(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::Sometimes) { let _: std::vec::Vec<raft_sim::Mark> = <raft_sim::Sometimes>::missing(a0); } };
const _: () = { fn check(it: raft_sim::Sometimes) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::Violation as _;
use raft_sim::explore::Violation as _;
use raft_sim::invariants::Violation as _;
const _: () = { fn check(it: &raft_sim::Violation) { let raft_sim::Violation { property: f0, what: f1 } = it; let _: *const &'static str = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: &raft_sim::explore::Violation) { let raft_sim::explore::Violation { property: f0, what: f1 } = it; let _: *const &'static str = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: raft_sim::explore::Violation) { let _: raft_sim::Violation = it; } };
const _: () = { fn check(it: &raft_sim::invariants::Violation) { let raft_sim::invariants::Violation { property: f0, what: f1 } = it; let _: *const &'static str = &raw const *f0; let _: *const std::string::String = &raw const *f1; } };
const _: () = { fn check(it: raft_sim::invariants::Violation) { let _: raft_sim::Violation = it; } };
const _: () = { fn check(a0: &'static str) { let _: _ = <raft_sim::Violation>::named(a0); } };
const _: () = { fn check(it: raft_sim::Violation) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::agenda as _;

use raft_sim::agenda::Arrival as _;
const _: () = { fn check(it: &raft_sim::agenda::Arrival) { use raft_sim::agenda::Arrival::{Message as _, Ask as _, Persisted as _, Space as _, Snapshot as _, PeerDown as _}; match it {
    raft_sim::agenda::Arrival::Message(f0) => { let _: *const raft_core::Message = &raw const *f0; }
    raft_sim::agenda::Arrival::Ask(f0, f1) => { let _: *const raft_core::Token = &raw const *f0; let _: *const raft_sim::client::Ask = &raw const *f1; }
    raft_sim::agenda::Arrival::Persisted(f0) => { let _: *const u64 = &raw const *f0; }
    raft_sim::agenda::Arrival::Space => { }
    raft_sim::agenda::Arrival::Snapshot(f0) => { let _: *const raft_replica::SnapshotDone<raft_sim::machine::SimStore> = &raw const *f0; }
    raft_sim::agenda::Arrival::PeerDown(f0) => { let _: *const raft_core::NodeId = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sim::agenda::Arrival) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::agenda::Env as _;
const _: () = { fn check(it: &raft_sim::agenda::Env) { let raft_sim::agenda::Env { now_us: f0, scenario: f1, network: f2, witness: f3, faulty: f4, .. } = it; let _: *const u64 = &raw const *f0; let _: *const raft_sim::Scenario = &raw const *f1; let _: *const raft_sim::network::Network = &raw const *f2; let _: *const raft_sim::invariants::Witness = &raw const *f3; let _: *const bool = &raw const *f4; } };
const _: () = { fn check(a0: raft_sim::Scenario, a1: raft_sim::invariants::Witness) { let _: raft_sim::agenda::Env = <raft_sim::agenda::Env>::new(a0, a1); } };
const _: () = { fn check<T>(a0: &mut raft_sim::agenda::Env, a1: raft_sim::agenda::Party, a2: impl std::ops::FnOnce(&mut raft_sim::agenda::Env) -> T) { let _: T = <raft_sim::agenda::Env>::among::<T>(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::agenda::Env, a1: raft_sim::invariants::Witness) { let _: () = <raft_sim::agenda::Env>::succeed(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::agenda::Env) { let _: bool = <raft_sim::agenda::Env>::has_former(a0); } };
const _: () = { fn check(a0: &mut raft_sim::agenda::Env, a1: u64, a2: raft_sim::agenda::Event) { let _: () = <raft_sim::agenda::Env>::after(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::agenda::Env, a1: u64, a2: raft_sim::agenda::Event) { let _: () = <raft_sim::agenda::Env>::at(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::agenda::Env, a1: u64) { let _: std::option::Option<raft_sim::agenda::Event> = <raft_sim::agenda::Env>::next(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::agenda::Env, a1: raft_sim::agenda::Sender, a2: std::vec::Vec<raft_core::Message>) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::agenda::Env>::send(a0, a1, a2); } };
const _: () = { fn check(it: raft_sim::agenda::Env) -> impl std::marker::Unpin { it } };

use raft_sim::agenda::Event as _;
const _: () = { fn check(it: &raft_sim::agenda::Event) { use raft_sim::agenda::Event::{Arrive as _, Deliver as _, Complete as _, Wake as _, Write as _, Snapshot as _, Prepare as _, LookForSpace as _, Start as _, Answer as _, Client as _, Operator as _, Act as _, Mend as _, Hasten as _, Free as _, EndCopy as _}; match it {
    raft_sim::agenda::Event::Arrive(f0, f1) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Arrival = &raw const *f1; }
    raft_sim::agenda::Event::Deliver(f0, f1, f2) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Sender = &raw const *f1; let _: *const raft_core::Message = &raw const *f2; }
    raft_sim::agenda::Event::Complete(f0, f1, f2) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; let _: *const raft_sim::agenda::Arrival = &raw const *f2; }
    raft_sim::agenda::Event::Wake(f0, f1) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; }
    raft_sim::agenda::Event::Write(f0, f1) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; }
    raft_sim::agenda::Event::Snapshot(f0, f1) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; }
    raft_sim::agenda::Event::Prepare(f0, f1) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; }
    raft_sim::agenda::Event::LookForSpace(f0, f1, f2) => { let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; let _: *const u64 = &raw const *f2; }
    raft_sim::agenda::Event::Start(f0) => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_sim::agenda::Event::Answer(f0, f1, f2) => { let _: *const raft_sim::agenda::Party = &raw const *f0; let _: *const raft_core::Token = &raw const *f1; let _: *const raft_replica::Outcome = &raw const *f2; }
    raft_sim::agenda::Event::Client(f0, f1) => { let _: *const usize = &raw const *f0; let _: *const u64 = &raw const *f1; }
    raft_sim::agenda::Event::Operator => { }
    raft_sim::agenda::Event::Act(f0) => { let _: *const usize = &raw const *f0; }
    raft_sim::agenda::Event::Mend(f0, f1) => { let _: *const u64 = &raw const *f0; let _: *const std::vec::Vec<raft_sim::network::Path> = &raw const *f1; }
    raft_sim::agenda::Event::Hasten(f0) => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_sim::agenda::Event::Free(f0) => { let _: *const raft_core::NodeId = &raw const *f0; }
    raft_sim::agenda::Event::EndCopy(f0) => { let _: *const raft_core::NodeId = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sim::agenda::Event) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::agenda::Life as _;
const _: () = { fn check(it: raft_sim::agenda::Life) { let _: u64 = it; } };

use raft_sim::agenda::Party as _;
const _: () = { fn check(it: &raft_sim::agenda::Party) { use raft_sim::agenda::Party::{Cluster as _, Former as _, Copies as _}; match it {
    raft_sim::agenda::Party::Cluster => { }
    raft_sim::agenda::Party::Former => { }
    raft_sim::agenda::Party::Copies => { }
} } };
const _: () = { fn check(it: raft_sim::agenda::Party) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::agenda::Sender as _;
const _: () = { fn check(it: &raft_sim::agenda::Sender) { let raft_sim::agenda::Sender { at: f0, life: f1 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; } };
const _: () = { fn check(it: raft_sim::agenda::Sender) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::client as _;

use raft_sim::client::Ask as _;
const _: () = { fn check(it: &raft_sim::client::Ask) { use raft_sim::client::Ask::{Write as _, Read as _, Change as _, Transfer as _, Upgrade as _}; match it {
    raft_sim::client::Ask::Write(f0) => { let _: *const raft_replica::RequestKind = &raw const *f0; }
    raft_sim::client::Ask::Read(f0) => { let _: *const bytes::Bytes = &raw const *f0; }
    raft_sim::client::Ask::Change(f0, f1, f2) => { let _: *const raft_core::Membership = &raw const *f0; let _: *const std::option::Option<raft_core::Membership> = &raw const *f1; let _: *const bool = &raw const *f2; }
    raft_sim::client::Ask::Transfer(f0) => { let _: *const std::option::Option<raft_core::NodeId> = &raw const *f0; }
    raft_sim::client::Ask::Upgrade => { }
} } };
const _: () = { fn check(it: raft_sim::client::Ask) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::client::Client as _;
const _: () = { fn check(it: &raft_sim::client::Client) { let raft_sim::client::Client { step: f0, .. } = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: u64) { let _: raft_sim::client::Client = <raft_sim::client::Client>::new(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::client::Client) { let _: bool = <raft_sim::client::Client>::is_idle(a0); } };
const _: () = { fn check(a0: &raft_sim::client::Client) { let _: std::option::Option<lin_check::OpId> = <raft_sim::client::Client>::operation(a0); } };
const _: () = { fn check(a0: &mut raft_sim::client::Client, a1: &mut raft_sim::client::Surroundings<'_>) { let _: raft_sim::client::Move = <raft_sim::client::Client>::on_timer(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::client::Client, a1: &mut raft_sim::client::Surroundings<'_>, a2: raft_replica::Outcome) { let _: raft_sim::client::Move = <raft_sim::client::Client>::on_answer(a0, a1, a2); } };
const _: () = { fn check(it: raft_sim::client::Client) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::client::Move as _;
const _: () = { fn check(it: &raft_sim::client::Move) { let raft_sim::client::Move { ask: f0, timer_us: f1 } = it; let _: *const std::option::Option<(raft_core::NodeId, raft_sim::client::Ask)> = &raw const *f0; let _: *const std::option::Option<u64> = &raw const *f1; } };
const _: () = { fn check(it: raft_sim::client::Move) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::client::Surroundings as _;
const _: () = { fn check<'a>(it: &raft_sim::client::Surroundings<'a>) { let raft_sim::client::Surroundings { now_us: f0, history: f1, sometimes: f2, commands: f3, open: f4, faulty: f5 } = it; let _: *const u64 = &raw const *f0; let _: *const &'a mut lin_check::History = &raw const *f1; let _: *const &'a mut raft_sim::Sometimes = &raw const *f2; let _: *const &'a mut std::collections::BTreeMap<bytes::Bytes, lin_check::OpId> = &raw const *f3; let _: *const bool = &raw const *f4; let _: *const bool = &raw const *f5; } };
const _: () = { fn check<'a>(it: raft_sim::client::Surroundings<'a>) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::client::text as _;
const _: () = { fn check(a0: &bytes::Bytes) { let _: std::string::String = raft_sim::client::text(a0); } };

use raft_sim::disk as _;

use raft_sim::disk::Flip as _;
const _: () = { fn check(it: &raft_sim::disk::Flip) { let raft_sim::disk::Flip { .. } = it; } };
const _: () = { fn check(it: raft_sim::disk::Flip) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::disk::Loss as _;
const _: () = { fn check(it: &raft_sim::disk::Loss) { let raft_sim::disk::Loss { lost: f0, torn: f1 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; } };
const _: () = { fn check(it: raft_sim::disk::Loss) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::disk::SimDisk as _;
const _: () = { fn check(it: &raft_sim::disk::SimDisk) { let raft_sim::disk::SimDisk { .. } = it; } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: () = <raft_sim::disk::SimDisk>::lie(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: u64) { let _: () = <raft_sim::disk::SimDisk>::light_fuse(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: bool) { let _: () = <raft_sim::disk::SimDisk>::fail_next_sync(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: u64) { let _: () = <raft_sim::disk::SimDisk>::fail_change(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: u64) { let _: () = <raft_sim::disk::SimDisk>::fail_read(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: std::option::Option<u64>) { let _: () = <raft_sim::disk::SimDisk>::limit(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: bool = <raft_sim::disk::SimDisk>::is_burnt(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: bool = <raft_sim::disk::SimDisk>::sync_has_failed(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: bool = <raft_sim::disk::SimDisk>::has_failed(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: bool = <raft_sim::disk::SimDisk>::ran_full(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: () = <raft_sim::disk::SimDisk>::calm(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: &mut raft_sim::rng::Rng) { let _: std::option::Option<raft_sim::disk::Flip> = <raft_sim::disk::SimDisk>::rot(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: &raft_sim::disk::Flip) { let _: () = <raft_sim::disk::SimDisk>::mend(a0, a1); } };
const _: () = { fn check(a0: &std::path::Path) { let _: raft_sim::disk::SimDisk = <raft_sim::disk::SimDisk>::new(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk) { let _: raft_sim::disk::SimDisk = <raft_sim::disk::SimDisk>::copy(a0); } };
const _: () = { fn check(a0: &raft_sim::disk::SimDisk, a1: &mut raft_sim::rng::Rng) { let _: raft_sim::disk::Loss = <raft_sim::disk::SimDisk>::lose_power(a0, a1); } };
const _: () = { fn check(it: raft_sim::disk::SimDisk) -> impl raft_replica::Disk + std::clone::Clone + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::explore as _;

use raft_sim::explore::Bounds as _;
const _: () = { fn check(it: &raft_sim::explore::Bounds) { let raft_sim::explore::Bounds { nodes: f0, terms: f1, entries: f2, timeouts: f3, hints: f4, crashes: f5, heartbeats: f6, reads: f7, lapses: f8, append_entries: f9, reduction: f10, broken_rule: f11, states: f12 } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const u8 = &raw const *f2; let _: *const u8 = &raw const *f3; let _: *const u8 = &raw const *f4; let _: *const u8 = &raw const *f5; let _: *const u8 = &raw const *f6; let _: *const u8 = &raw const *f7; let _: *const bool = &raw const *f8; let _: *const usize = &raw const *f9; let _: *const raft_sim::explore::Reduction = &raw const *f10; let _: *const std::option::Option<raft_sim::explore::BrokenRule> = &raw const *f11; let _: *const usize = &raw const *f12; } };
const _: () = { fn check(it: raft_sim::explore::Bounds) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::explore::BrokenRule as _;
const _: () = { fn check(it: &raft_sim::explore::BrokenRule) { use raft_sim::explore::BrokenRule::{EarlyPromises as _, LyingDisks as _, ForgottenVotes as _, DoubleVotes as _, ForgedVotes as _, OldCommits as _, LostLeaders as _}; match it {
    raft_sim::explore::BrokenRule::EarlyPromises => { }
    raft_sim::explore::BrokenRule::LyingDisks => { }
    raft_sim::explore::BrokenRule::ForgottenVotes => { }
    raft_sim::explore::BrokenRule::DoubleVotes => { }
    raft_sim::explore::BrokenRule::ForgedVotes => { }
    raft_sim::explore::BrokenRule::OldCommits => { }
    raft_sim::explore::BrokenRule::LostLeaders => { }
} } };
const _: () = { fn check(it: raft_sim::explore::BrokenRule) -> impl clap::ValueEnum + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::explore::Exploration as _;
const _: () = { fn check(it: &raft_sim::explore::Exploration) { let raft_sim::explore::Exploration { complete: f0, states: f1, steps: f2, depth: f3, views: f4, scenes: f5, node_states: f6, messages: f7, runs: f8, networks: f9, elapsed: f10, violation: f11 } = it; let _: *const bool = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const usize = &raw const *f4; let _: *const usize = &raw const *f5; let _: *const usize = &raw const *f6; let _: *const usize = &raw const *f7; let _: *const usize = &raw const *f8; let _: *const usize = &raw const *f9; let _: *const std::time::Duration = &raw const *f10; let _: *const std::option::Option<(raft_sim::Violation, std::vec::Vec<std::string::String>)> = &raw const *f11; } };
const _: () = { fn check(a0: &raft_sim::explore::Exploration) { let _: f64 = <raft_sim::explore::Exploration>::chance_missed(a0); } };
const _: () = { fn check(it: raft_sim::explore::Exploration) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::explore::LOOKING_AT as _;
const _: () = { fn check() { let _: std::sync::atomic::AtomicU32 = raft_sim::explore::LOOKING_AT; } };

use raft_sim::explore::Progress as _;
const _: () = { fn check(it: &raft_sim::explore::Progress) { let raft_sim::explore::Progress { states: f0, waiting: f1, depth: f2, elapsed: f3 } = it; let _: *const usize = &raw const *f0; let _: *const usize = &raw const *f1; let _: *const u64 = &raw const *f2; let _: *const std::time::Duration = &raw const *f3; } };
const _: () = { fn check(it: raft_sim::explore::Progress) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::explore::Reduction as _;
const _: () = { fn check(it: &raft_sim::explore::Reduction) { use raft_sim::explore::Reduction::{Nothing as _, Writes as _, All as _}; match it {
    raft_sim::explore::Reduction::Nothing => { }
    raft_sim::explore::Reduction::Writes => { }
    raft_sim::explore::Reduction::All => { }
} } };
const _: () = { fn check(it: raft_sim::explore::Reduction) -> impl clap::ValueEnum + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::explore::audit as _;
const _: () = { fn check(a0: raft_sim::explore::Bounds) { let _: std::result::Result<u64, raft_sim::Violation> = raft_sim::explore::audit(a0); } };

use raft_sim::explore::explore as _;
const _: () = { fn check(a0: raft_sim::explore::Bounds, a1: impl std::ops::FnMut(raft_sim::explore::Progress)) { let _: raft_sim::explore::Exploration = raft_sim::explore::explore(a0, a1); } };

use raft_sim::explore::way as _;
const _: () = { fn check(a0: raft_sim::explore::Bounds, a1: u32) { let _: std::vec::Vec<std::string::String> = raft_sim::explore::way(a0, a1); } };

use raft_sim::host as _;

use raft_sim::host::End as _;
const _: () = { fn check(it: &raft_sim::host::End) { use raft_sim::host::End::{Power as _, Kill as _}; match it {
    raft_sim::host::End::Power => { }
    raft_sim::host::End::Kill => { }
} } };
const _: () = { fn check(it: raft_sim::host::End) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::host::Host as _;
const _: () = { fn check(it: &raft_sim::host::Host) { let raft_sim::host::Host { id: f0, at: f1, party: f2, .. } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_core::NodeId = &raw const *f1; let _: *const raft_sim::agenda::Party = &raw const *f2; } };
const _: () = { fn check(a0: &raft_sim::host::Host, a1: &raft_sim::Scenario, a2: raft_core::NodeId) { let _: raft_sim::host::Host = <raft_sim::host::Host>::copy(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host) { let _: () = <raft_sim::host::Host>::is_left_behind(a0); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env, a2: (raft_core::ClusterId, raft_core::Incarnation)) { let _: std::result::Result<std::option::Option<(raft_core::Membership, raft_sim::invariants::Heritage)>, raft_sim::Violation> = <raft_sim::host::Host>::found_anew(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::host::Host>::write(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env, a2: u64) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::host::Host>::look_for_space(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::host::Host>::snapshot(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::host::Host>::prepare(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: raft_core::NodeId) { let _: raft_sim::host::Host = <raft_sim::host::Host>::new(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::host::Host) { let _: std::option::Option<raft_core::Incarnation> = <raft_sim::host::Host>::incarnation(a0); } };
const _: () = { fn check(a0: &raft_sim::host::Host) { let _: bool = <raft_sim::host::Host>::is_on(a0); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: bool) { let _: () = <raft_sim::host::Host>::switch(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: () = <raft_sim::host::Host>::wipe(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::host::Host) { let _: std::option::Option<&raft_replica::Replica<raft_sim::machine::SimStore>> = <raft_sim::host::Host>::replica(a0); } };
const _: () = { fn check(a0: &raft_sim::host::Host) { let _: raft_sim::agenda::Sender = <raft_sim::host::Host>::sender(a0); } };
const _: () = { fn check(a0: &raft_sim::host::Host) { let _: raft_sim::agenda::Life = <raft_sim::host::Host>::life(a0); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::host::Host>::start(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env, a2: raft_sim::host::End) { let _: () = <raft_sim::host::Host>::end(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sim::host::Host) { let _: &raft_sim::disk::SimDisk = <raft_sim::host::Host>::disk(a0); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env, a2: u64) { let _: std::result::Result<bool, raft_sim::Violation> = <raft_sim::host::Host>::rot(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &raft_sim::agenda::Env, a2: u64) { let _: bool = <raft_sim::host::Host>::pause(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: u64) { let _: () = <raft_sim::host::Host>::slow_down(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: u64) { let _: () = <raft_sim::host::Host>::stall(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host) { let _: () = <raft_sim::host::Host>::heal(a0); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env, a2: raft_sim::agenda::Arrival) { let _: () = <raft_sim::host::Host>::arrive(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::host::Host>::wake(a0, a1); } };
const _: () = { fn check(it: raft_sim::host::Host) -> impl std::marker::Send + std::marker::Unpin { it } };

use raft_sim::invariants as _;

use raft_sim::invariants::Committed as _;
const _: () = { fn check(it: &raft_sim::invariants::Committed) { let raft_sim::invariants::Committed { entry: f0, check: f1, in_term: f2 } = it; let _: *const raft_core::Entry = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_core::Term = &raw const *f2; } };
const _: () = { fn check(it: raft_sim::invariants::Committed) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::invariants::DiskModel as _;
const _: () = { fn check(it: &raft_sim::invariants::DiskModel) { let raft_sim::invariants::DiskModel { term: f0, vote: f1, peers: f2, snapshot: f3, entries: f4, perhaps: f5 } = it; let _: *const raft_core::Term = &raw const *f0; let _: *const std::option::Option<raft_core::NodeId> = &raw const *f1; let _: *const std::collections::BTreeMap<raft_core::MemberId, raft_core::Incarnation> = &raw const *f2; let _: *const std::option::Option<raft_core::LogId> = &raw const *f3; let _: *const std::collections::BTreeMap<raft_core::Index, (raft_core::Term, u64)> = &raw const *f4; let _: *const std::option::Option<std::boxed::Box<raft_sim::invariants::DiskModel>> = &raw const *f5; } };
const _: () = { fn check(a0: &mut raft_sim::invariants::DiskModel, a1: &[raft_core::Persist]) { let _: () = <raft_sim::invariants::DiskModel>::begin(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::DiskModel) { let _: () = <raft_sim::invariants::DiskModel>::finish(a0); } };
const _: () = { fn check(a0: &raft_sim::invariants::DiskModel, a1: raft_core::LogId) { let _: bool = <raft_sim::invariants::DiskModel>::holds(a0, a1); } };
const _: () = { fn check(it: raft_sim::invariants::DiskModel) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::invariants::Heritage as _;
const _: () = { fn check(it: &raft_sim::invariants::Heritage) { let raft_sim::invariants::Heritage { node: f0, entries: f1, disk: f2 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const std::vec::Vec<raft_core::Entry> = &raw const *f1; let _: *const raft_sim::invariants::DiskModel = &raw const *f2; } };
const _: () = { fn check(it: raft_sim::invariants::Heritage) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::invariants::Invariant as _;
const _: () = { struct Outside<T>(T); impl<This: raft_sim::invariants::Invariant> raft_sim::invariants::Invariant for Outside<This> {
    fn name(self: &Self) -> &'static str { any() }
} };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &This) { let _: &'static str = <This as raft_sim::invariants::Invariant>::name(a0); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: &raft_sim::invariants::Ledger, a2: &raft_sim::invariants::View<'_>) { let _: std::result::Result<(), std::string::String> = <This as raft_sim::invariants::Invariant>::on_turn(a0, a1, a2); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: &raft_sim::invariants::Ledger, a2: &raft_sim::invariants::View<'_>, a3: raft_core::LogId) { let _: std::result::Result<(), std::string::String> = <This as raft_sim::invariants::Invariant>::on_membership(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: raft_core::NodeId) { let _: () = <This as raft_sim::invariants::Invariant>::on_wipe(a0, a1); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: &raft_core::Message) { let _: std::result::Result<(), std::string::String> = <This as raft_sim::invariants::Invariant>::on_send(a0, a1); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: &mut raft_sim::invariants::Ledger, a2: &raft_sim::invariants::View<'_>, a3: &raft_replica::OpenReport) { let _: std::result::Result<(), std::string::String> = <This as raft_sim::invariants::Invariant>::on_start(a0, a1, a2, a3); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: &raft_sim::invariants::Ledger, a2: raft_core::Token) { let _: () = <This as raft_sim::invariants::Invariant>::on_read(a0, a1, a2); } };
const _: () = { fn check<This: raft_sim::invariants::Invariant>(a0: &mut This, a1: &raft_sim::invariants::Ledger, a2: &raft_replica::Answer) { let _: std::result::Result<(), std::string::String> = <This as raft_sim::invariants::Invariant>::on_answer(a0, a1, a2); } };
const _: () = { fn check(_: &dyn raft_sim::invariants::Invariant) {  } };

use raft_sim::invariants::Ledger as _;
const _: () = { fn check(it: &raft_sim::invariants::Ledger) { let raft_sim::invariants::Ledger { disks: f0, lost: f1, .. } = it; let _: *const std::collections::BTreeMap<raft_core::NodeId, raft_sim::invariants::DiskModel> = &raw const *f0; let _: *const std::collections::BTreeMap<raft_core::NodeId, (raft_core::MemberId, raft_sim::invariants::DiskModel)> = &raw const *f1; } };
const _: () = { fn check(a0: &[raft_core::NodeId], a1: &raft_core::Membership) { let _: raft_sim::invariants::Ledger = <raft_sim::invariants::Ledger>::new(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger) { let _: &[(raft_core::LogId, raft_core::Membership)] = <raft_sim::invariants::Ledger>::memberships(a0); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger) { let _: &raft_core::Membership = <raft_sim::invariants::Ledger>::membership(a0); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger) { let _: _ = <raft_sim::invariants::Ledger>::possible(a0); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger, a1: &raft_core::Membership, a2: raft_core::NodeId) { let _: bool = <raft_sim::invariants::Ledger>::is_lost(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger, a1: raft_core::NodeId) { let _: bool = <raft_sim::invariants::Ledger>::was_wiped(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Ledger, a1: raft_core::NodeId) { let _: () = <raft_sim::invariants::Ledger>::wipe(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger, a1: raft_core::Index) { let _: std::option::Option<&raft_sim::invariants::Committed> = <raft_sim::invariants::Ledger>::committed(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger, a1: raft_core::LogId) { let _: bool = <raft_sim::invariants::Ledger>::contradicts(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger) { let _: &[raft_sim::invariants::Committed] = <raft_sim::invariants::Ledger>::all_committed(a0); } };
const _: () = { fn check(a0: &raft_sim::invariants::Ledger) { let _: raft_core::Index = <raft_sim::invariants::Ledger>::commit(a0); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Ledger, a1: raft_core::NodeId) { let _: &mut raft_sim::invariants::DiskModel = <raft_sim::invariants::Ledger>::disk(a0, a1); } };
const _: () = { fn check(it: raft_sim::invariants::Ledger) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::invariants::Pending as _;
const _: () = { fn check(it: &raft_sim::invariants::Pending) { let raft_sim::invariants::Pending { .. } = it; } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Pending, a1: raft_core::Token, a2: raft_core::NodeId, a3: raft_sim::agenda::Life) { let _: () = <raft_sim::invariants::Pending>::asked(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Pending, a1: raft_core::Token, a2: raft_core::NodeId) { let _: std::result::Result<(), std::string::String> = <raft_sim::invariants::Pending>::answered(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Pending, a1: raft_core::NodeId) { let _: () = <raft_sim::invariants::Pending>::ended(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Pending, a1: raft_core::Token) { let _: bool = <raft_sim::invariants::Pending>::contains(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Pending) { let _: _ = <raft_sim::invariants::Pending>::waiting(a0); } };
const _: () = { fn check(it: raft_sim::invariants::Pending) -> impl std::default::Default + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::invariants::View as _;
const _: () = { fn check<'a>(it: &raft_sim::invariants::View<'a>) { let raft_sim::invariants::View { id: f0, life: f1, replica: f2 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const raft_sim::agenda::Life = &raw const *f1; let _: *const &'a raft_replica::Replica<raft_sim::machine::SimStore> = &raw const *f2; } };
const _: () = { fn check(a0: &raft_sim::invariants::View<'_>) { let _: &raft_core::Node = <raft_sim::invariants::View<'_>>::node(a0); } };
const _: () = { fn check<'a>(it: raft_sim::invariants::View<'a>) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::invariants::Witness as _;
const _: () = { fn check(it: &raft_sim::invariants::Witness) { let raft_sim::invariants::Witness { trace: f0, sometimes: f1, ledger: f2, pending: f3, .. } = it; let _: *const raft_sim::trace::Trace = &raw const *f0; let _: *const raft_sim::Sometimes = &raw const *f1; let _: *const raft_sim::invariants::Ledger = &raw const *f2; let _: *const raft_sim::invariants::Pending = &raw const *f3; } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: raft_sim::trace::Trace) { let _: raft_sim::invariants::Witness = <raft_sim::invariants::Witness>::new(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: raft_sim::invariants::Witness = <raft_sim::invariants::Witness>::blind(a0); } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: raft_sim::invariants::Heritage) { let _: raft_sim::invariants::Witness = <raft_sim::invariants::Witness>::heir(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: &raft_sim::invariants::View<'_>) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::invariants::Witness>::on_turn(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: &raft_sim::invariants::View<'_>) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::invariants::Witness>::on_membership(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: raft_core::NodeId) { let _: () = <raft_sim::invariants::Witness>::on_wipe(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: &raft_core::Message) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::invariants::Witness>::on_send(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: &raft_sim::invariants::View<'_>, a2: &raft_replica::OpenReport) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::invariants::Witness>::on_start(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: raft_core::Token) { let _: () = <raft_sim::invariants::Witness>::on_read(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::invariants::Witness) { let _: bool = <raft_sim::invariants::Witness>::is_blind(a0); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: raft_core::NodeId, a2: raft_core::Term) { let _: () = <raft_sim::invariants::Witness>::on_campaign(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::invariants::Witness, a1: raft_core::NodeId, a2: &raft_replica::Answer) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::invariants::Witness>::on_answer(a0, a1, a2); } };
const _: () = { fn check(it: raft_sim::invariants::Witness) -> impl std::marker::Unpin { it } };

use raft_sim::invariants::has_quorum as _;
const _: () = { fn check(a0: &raft_core::Membership, a1: impl std::ops::Fn(raft_core::NodeId) -> bool) { let _: bool = raft_sim::invariants::has_quorum(a0, a1); } };

use raft_sim::machine as _;

use raft_sim::machine::SimImage as _;
const _: () = { fn check(it: &raft_sim::machine::SimImage) { let raft_sim::machine::SimImage { .. } = it; } };
const _: () = { fn check(it: raft_sim::machine::SimImage) -> impl raft_replica::Image + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::machine::SimStore as _;
const _: () = { fn check(it: &raft_sim::machine::SimStore) { let raft_sim::machine::SimStore { .. } = it; } };
const _: () = { fn check(it: raft_sim::machine::SimStore) -> impl raft_replica::StateMachine<Image = raft_sim::machine::SimImage> { it } };
const _: () = { fn check(it: raft_sim::machine::SimStore) -> impl std::default::Default + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::message_line as _;

use raft_sim::message_line::MessageLine as _;
const _: () = { fn check<'a>(it: &raft_sim::message_line::MessageLine<'a>) { let raft_sim::message_line::MessageLine(f0) = it; let _: *const &'a raft_core::Message = &raw const *f0; } };
const _: () = { fn check<'a>(it: raft_sim::message_line::MessageLine<'a>) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(it: raft_sim::message_line::MessageLine<'_>) -> impl std::fmt::Display { it } };

use raft_sim::network as _;

use raft_sim::network::Network as _;
const _: () = { fn check(it: &raft_sim::network::Network) { let raft_sim::network::Network { .. } = it; } };
const _: () = { fn check(a0: &raft_sim::Scenario) { let _: raft_sim::network::Network = <raft_sim::network::Network>::new(a0); } };
const _: () = { fn check(a0: &mut raft_sim::network::Network, a1: u64, a2: raft_sim::network::Path, a3: &mut raft_sim::Sometimes) { let _: std::vec::Vec<u64> = <raft_sim::network::Network>::arrivals(a0, a1, a2, a3); } };
const _: () = { fn check(a0: &raft_sim::network::Network, a1: raft_core::NodeId, a2: raft_core::NodeId) { let _: bool = <raft_sim::network::Network>::is_cut(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::network::Network, a1: &[raft_sim::network::Path]) { let _: () = <raft_sim::network::Network>::cut(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::network::Network, a1: &[raft_sim::network::Path]) { let _: () = <raft_sim::network::Network>::mend(a0, a1); } };
const _: () = { fn check(a0: &raft_sim::network::Network, a1: &std::collections::BTreeSet<raft_core::NodeId>) { let _: std::vec::Vec<raft_sim::network::Path> = <raft_sim::network::Network>::crossing(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::network::Network, a1: raft_core::NodeId, a2: u64) { let _: () = <raft_sim::network::Network>::clog(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::network::Network) { let _: () = <raft_sim::network::Network>::heal(a0); } };
const _: () = { fn check(it: raft_sim::network::Network) -> impl std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::network::Path as _;
const _: () = { fn check(it: raft_sim::network::Path) { let _: (raft_core::NodeId, raft_core::NodeId) = it; } };

use raft_sim::plan as _;

use raft_sim::plan::Act as _;
const _: () = { fn check(it: &raft_sim::plan::Act) { use raft_sim::plan::Act::{Power as _, Kill as _, AllDown as _, Fuse as _, SyncError as _, WriteError as _, ReadError as _, Full as _, Rot as _, DiskLost as _, Pause as _, Partition as _, CutOff as _, Cut as _, Clog as _, Slow as _, Stall as _, Copy as _, FoundAnew as _, FalseHint as _, Wish as _, Lead as _, Upgrade as _, PutAway as _}; match it {
    raft_sim::plan::Act::Power { who: f0, down: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::Kill { who: f0, down: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::AllDown { salt: f0 } => { let _: *const raft_sim::word::Salt = &raw const *f0; }
    raft_sim::plan::Act::Fuse { who: f0, changes: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const u64 = &raw const *f1; }
    raft_sim::plan::Act::SyncError { who: f0, stays: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const bool = &raw const *f1; }
    raft_sim::plan::Act::WriteError { who: f0, after: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const u64 = &raw const *f1; }
    raft_sim::plan::Act::ReadError { who: f0, after: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const u64 = &raw const *f1; }
    raft_sim::plan::Act::Full { who: f0, room: f1, lasts: f2 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_sim::word::Span = &raw const *f2; }
    raft_sim::plan::Act::Rot { who: f0, salt: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Salt = &raw const *f1; }
    raft_sim::plan::Act::DiskLost { who: f0, down: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::Pause { who: f0, lasts: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::Partition { side: f0, lasts: f1 } => { let _: *const std::collections::BTreeSet<raft_core::NodeId> = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::CutOff { who: f0, lasts: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::Cut { from: f0, to: f1, lasts: f2 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::plan::Who = &raw const *f1; let _: *const raft_sim::word::Span = &raw const *f2; }
    raft_sim::plan::Act::Clog { who: f0, lasts: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::Slow { who: f0, times: f1, lasts: f2 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const raft_sim::word::Span = &raw const *f2; }
    raft_sim::plan::Act::Stall { who: f0, lasts: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; }
    raft_sim::plan::Act::Copy { who: f0, down: f1, lasts: f2 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Span = &raw const *f1; let _: *const raft_sim::word::Span = &raw const *f2; }
    raft_sim::plan::Act::FoundAnew { who: f0, salt: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::word::Salt = &raw const *f1; }
    raft_sim::plan::Act::FalseHint { told: f0, of: f1 } => { let _: *const raft_sim::plan::Who = &raw const *f0; let _: *const raft_sim::plan::Who = &raw const *f1; }
    raft_sim::plan::Act::Wish { kind: f0, salt: f1 } => { let _: *const raft_sim::plan::ChangeKind = &raw const *f0; let _: *const raft_sim::word::Salt = &raw const *f1; }
    raft_sim::plan::Act::Lead { salt: f0 } => { let _: *const raft_sim::word::Salt = &raw const *f0; }
    raft_sim::plan::Act::Upgrade { salt: f0 } => { let _: *const raft_sim::word::Salt = &raw const *f0; }
    raft_sim::plan::Act::PutAway { salt: f0 } => { let _: *const raft_sim::word::Salt = &raw const *f0; }
} } };
const _: () = { fn check(a0: &mut raft_sim::plan::Act) { let _: std::option::Option<&mut raft_sim::word::Span> = <raft_sim::plan::Act>::span(a0); } };
const _: () = { fn check(it: raft_sim::plan::Act) -> impl std::str::FromStr<Err = std::string::String> { it } };
const _: () = { fn check(it: raft_sim::plan::Act) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::fmt::Display + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::plan::ChangeKind as _;
const _: () = { fn check(it: &raft_sim::plan::ChangeKind) { use raft_sim::plan::ChangeKind::{AddLearner as _, AddVoter as _, Remove as _, RemoveLeader as _, Promote as _, Demote as _, Replace as _, Anything as _}; match it {
    raft_sim::plan::ChangeKind::AddLearner => { }
    raft_sim::plan::ChangeKind::AddVoter => { }
    raft_sim::plan::ChangeKind::Remove => { }
    raft_sim::plan::ChangeKind::RemoveLeader => { }
    raft_sim::plan::ChangeKind::Promote => { }
    raft_sim::plan::ChangeKind::Demote => { }
    raft_sim::plan::ChangeKind::Replace => { }
    raft_sim::plan::ChangeKind::Anything => { }
} } };
const _: () = { fn check() { let _: &[raft_sim::plan::ChangeKind] = <raft_sim::plan::ChangeKind>::ALL; } };
const _: () = { fn check(it: raft_sim::plan::ChangeKind) -> impl raft_sim::word::Word + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::plan::Planned as _;
const _: () = { fn check(it: &raft_sim::plan::Planned) { let raft_sim::plan::Planned { at: f0, act: f1 } = it; let _: *const raft_sim::word::Span = &raw const *f0; let _: *const raft_sim::plan::Act = &raw const *f1; } };
const _: () = { fn check(it: raft_sim::plan::Planned) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::plan::Recovery as _;
const _: () = { fn check(it: &raft_sim::plan::Recovery) { use raft_sim::plan::Recovery::{All as _, Majority as _}; match it {
    raft_sim::plan::Recovery::All => { }
    raft_sim::plan::Recovery::Majority { salt: f0, down: f1 } => { let _: *const raft_sim::word::Salt = &raw const *f0; let _: *const bool = &raw const *f1; }
} } };
const _: () = { fn check(it: raft_sim::plan::Recovery) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::plan::Who as _;
const _: () = { fn check(it: &raft_sim::plan::Who) { use raft_sim::plan::Who::{Leader as _, Node as _}; match it {
    raft_sim::plan::Who::Leader => { }
    raft_sim::plan::Who::Node(f0) => { let _: *const raft_core::NodeId = &raw const *f0; }
} } };
const _: () = { fn check(it: raft_sim::plan::Who) -> impl raft_sim::word::Word + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::rng as _;

use raft_sim::rng::FNV_START as _;
const _: () = { fn check() { let _: u64 = raft_sim::rng::FNV_START; } };

use raft_sim::rng::Rng as _;
const _: () = { fn check(it: &raft_sim::rng::Rng) { let raft_sim::rng::Rng { .. } = it; } };
const _: () = { fn check(a0: u64, a1: &str) { let _: raft_sim::rng::Rng = <raft_sim::rng::Rng>::stream(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::rng::Rng) { let _: u64 = <raft_sim::rng::Rng>::draw(a0); } };
const _: () = { fn check(a0: &mut raft_sim::rng::Rng, a1: u64, a2: u64) { let _: u64 = <raft_sim::rng::Rng>::between(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::rng::Rng, a1: (u64, u64)) { let _: u64 = <raft_sim::rng::Rng>::within(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::rng::Rng, a1: usize) { let _: usize = <raft_sim::rng::Rng>::below(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::rng::Rng, a1: u64) { let _: bool = <raft_sim::rng::Rng>::chance(a0, a1); } };
const _: () = { fn check<T: std::marker::Copy>(a0: &mut raft_sim::rng::Rng, a1: &[T]) { let _: T = <raft_sim::rng::Rng>::pick::<T>(a0, a1); } };
const _: () = { fn check(it: raft_sim::rng::Rng) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::rng::fnv as _;
const _: () = { fn check(a0: u64, a1: &[u8]) { let _: u64 = raft_sim::rng::fnv(a0, a1); } };

use raft_sim::run as _;

use raft_sim::run as _;
use raft_sim::run::run as _;
const _: () = { fn check(a0: raft_sim::Plan, a1: std::option::Option<std::boxed::Box<dyn std::io::Write>>) { let _: raft_sim::Report = raft_sim::run(a0, a1); } };
const _: () = { fn check(a0: raft_sim::Plan, a1: std::option::Option<std::boxed::Box<dyn std::io::Write>>) { let _: raft_sim::Report = raft_sim::run::run(a0, a1); } };

use raft_sim::scenario as _;

use raft_sim::scenario::Habits as _;
const _: () = { fn check(it: &raft_sim::scenario::Habits) { let raft_sim::scenario::Habits { changes: f0, transfers: f1, gap_us: f2 } = it; let _: *const bool = &raw const *f0; let _: *const bool = &raw const *f1; let _: *const u64 = &raw const *f2; } };
const _: () = { fn check(it: raft_sim::scenario::Habits) -> impl std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::shrink as _;

use raft_sim::shrink::kind_of as _;
const _: () = { fn check(a0: &str) { let _: &str = raft_sim::shrink::kind_of(a0); } };

use raft_sim::shrink::shrink as _;
const _: () = { fn check(a0: raft_sim::Plan, a1: u64, a2: impl std::ops::FnMut(&raft_sim::Plan) -> bool) { let _: raft_sim::Plan = raft_sim::shrink::shrink(a0, a1, a2); } };

use raft_sim::sometimes as _;

use raft_sim::trace as _;

use raft_sim::trace::Trace as _;
const _: () = { fn check(it: &raft_sim::trace::Trace) { let raft_sim::trace::Trace { .. } = it; } };
const _: () = { fn check(a0: std::option::Option<std::boxed::Box<dyn std::io::Write>>) { let _: raft_sim::trace::Trace = <raft_sim::trace::Trace>::new(a0); } };
const _: () = { fn check(a0: &mut raft_sim::trace::Trace, a1: u64, a2: std::fmt::Arguments<'_>) { let _: () = <raft_sim::trace::Trace>::note(a0, a1, a2); } };
const _: () = { fn check(a0: &raft_sim::trace::Trace) { let _: u64 = <raft_sim::trace::Trace>::hash(a0); } };
const _: () = { fn check(a0: &raft_sim::trace::Trace) { let _: u64 = <raft_sim::trace::Trace>::events(a0); } };
const _: () = { fn check(a0: &raft_sim::trace::Trace) { let _: std::vec::Vec<std::string::String> = <raft_sim::trace::Trace>::recent(a0); } };
const _: () = { fn check(it: raft_sim::trace::Trace) -> impl std::marker::Unpin { it } };

use raft_sim::word as _;

use raft_sim::word::Salt as _;
const _: () = { fn check(it: &raft_sim::word::Salt) { let raft_sim::word::Salt(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sim::word::Salt) -> impl raft_sim::word::Word + std::clone::Clone + std::cmp::Eq + std::cmp::PartialEq + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::word::Span as _;
const _: () = { fn check(it: &raft_sim::word::Span) { let raft_sim::word::Span(f0) = it; let _: *const u64 = &raw const *f0; } };
const _: () = { fn check(it: raft_sim::word::Span) -> impl raft_sim::word::Word + std::clone::Clone + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::fmt::Debug + std::marker::Copy + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };

use raft_sim::word::Word as _;
const _: () = { struct Outside<T>(T); impl<This: raft_sim::word::Word> raft_sim::word::Word for Outside<This> where Self: std::marker::Sized {
    fn show(self: &Self) -> std::string::String { any() }
    fn read(_: &str) -> std::result::Result<Self, std::string::String> { any() }
} };
const _: () = { fn check<This: raft_sim::word::Word>(a0: &This) { let _: std::string::String = <This as raft_sim::word::Word>::show(a0); } };
const _: () = { fn check<This: raft_sim::word::Word>(a0: &str) { let _: std::result::Result<This, std::string::String> = <This as raft_sim::word::Word>::read(a0); } };

use raft_sim::world as _;

use raft_sim::world::World as _;
const _: () = { fn check(it: &raft_sim::world::World) { let raft_sim::world::World { .. } = it; } };
const _: () = { fn check(a0: raft_sim::Plan, a1: raft_sim::trace::Trace) { let _: raft_sim::world::World = <raft_sim::world::World>::new(a0, a1); } };
const _: () = { fn check(a0: &mut raft_sim::world::World) { let _: std::result::Result<(), raft_sim::Violation> = <raft_sim::world::World>::run(a0); } };
const _: () = { fn check(it: raft_sim::world::World) -> impl std::marker::Unpin { it } };

// raft_sim of release fadb1e0
const _: () = { fn check(it: &raft_sim::Scenario) { let raft_sim::Scenario { seed: f0, faults_us: f1, faults: f2, fault_gap_us: f3, nodes: f4, learners: f5, spares: f6, habits: f7, hints_permille: f8, clients: f9, client_ops: f10, keys: f11, padding: f12, quota: f13, slow_machine: f14, think_us: f15, delay_us: f16, loss_permille: f17, write_us: f18, notice_us: f19, sabotage: f20, level: f21, has_names: f22, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::collections::BTreeSet<raft_sim::Fault> = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const raft_sim::scenario::Habits = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::collections::BTreeSet<u64> = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const usize = &raw const *f12; let _: *const u64 = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const (u64, u64) = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const (u64, u64) = &raw const *f18; let _: *const (u64, u64) = &raw const *f19; let _: *const std::option::Option<raft_sim::Sabotage> = &raw const *f20; let _: *const u32 = &raw const *f21; let _: *const bool = &raw const *f22; } };
const _: () = { fn check(it: &raft_sim::scenario::Scenario) { let raft_sim::scenario::Scenario { seed: f0, faults_us: f1, faults: f2, fault_gap_us: f3, nodes: f4, learners: f5, spares: f6, habits: f7, hints_permille: f8, clients: f9, client_ops: f10, keys: f11, padding: f12, quota: f13, slow_machine: f14, think_us: f15, delay_us: f16, loss_permille: f17, write_us: f18, notice_us: f19, sabotage: f20, level: f21, has_names: f22, .. } = it; let _: *const u64 = &raw const *f0; let _: *const u64 = &raw const *f1; let _: *const std::collections::BTreeSet<raft_sim::Fault> = &raw const *f2; let _: *const u64 = &raw const *f3; let _: *const u64 = &raw const *f4; let _: *const u64 = &raw const *f5; let _: *const u64 = &raw const *f6; let _: *const raft_sim::scenario::Habits = &raw const *f7; let _: *const u64 = &raw const *f8; let _: *const std::collections::BTreeSet<u64> = &raw const *f9; let _: *const u64 = &raw const *f10; let _: *const u64 = &raw const *f11; let _: *const usize = &raw const *f12; let _: *const u64 = &raw const *f13; let _: *const u64 = &raw const *f14; let _: *const u64 = &raw const *f15; let _: *const (u64, u64) = &raw const *f16; let _: *const u64 = &raw const *f17; let _: *const (u64, u64) = &raw const *f18; let _: *const (u64, u64) = &raw const *f19; let _: *const std::option::Option<raft_sim::Sabotage> = &raw const *f20; let _: *const u32 = &raw const *f21; let _: *const bool = &raw const *f22; } };
use raft_sim::invariants::Life as _;
const _: () = { fn check(it: raft_sim::invariants::Life) { let _: u64 = it; } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env, a2: (raft_core::ClusterId, raft_core::Incarnation)) { let _: std::result::Result<std::option::Option<(raft_core::Membership, raft_sim::invariants::RecoveredState)>, raft_sim::Violation> = <raft_sim::host::Host>::found_anew(a0, a1, a2); } };
const _: () = { fn check(a0: &mut raft_sim::host::Host, a1: &mut raft_sim::agenda::Env) { let _: () = <raft_sim::host::Host>::wipe_founder(a0, a1); } };
// Not covered: a use of raft_sim::host::Host that needs raft_replica::replica::founding::Reachability.
const _: () = { fn check(a0: &raft_sim::host::Host, a1: &raft_sim::agenda::Env) { let _: bool = <raft_sim::host::Host>::is_paused(a0, a1); } };
use raft_sim::invariants::RecoveredState as _;
const _: () = { fn check(it: &raft_sim::invariants::RecoveredState) { let raft_sim::invariants::RecoveredState { node: f0, entries: f1, disk: f2 } = it; let _: *const raft_core::NodeId = &raw const *f0; let _: *const std::vec::Vec<raft_core::Entry> = &raw const *f1; let _: *const raft_sim::invariants::DiskModel = &raw const *f2; } };
const _: () = { fn check(it: raft_sim::invariants::RecoveredState) -> impl std::clone::Clone + std::fmt::Debug + std::marker::Send + std::marker::Sync + std::marker::Unpin { it } };
const _: () = { fn check(a0: &raft_sim::Scenario, a1: raft_sim::invariants::RecoveredState) { let _: raft_sim::invariants::Witness = <raft_sim::invariants::Witness>::heir(a0, a1); } };

// raft_sim of release 861a748
// Not covered: a use of raft_sim::host::Host that needs raft_replica::replica::bootstrap::Reachability.
