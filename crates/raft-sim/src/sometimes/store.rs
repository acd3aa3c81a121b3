//! The events that must happen in some of the runs with revisions.

sometimes! {
    /// An event of transactions, watches or leases. The public [`super::Mark`] cannot get variants.
    pub(crate) enum StoreMark;

    /// A store that had keys got version 2 of its rules.
    UpgradedWithKeys = "stores with keys that got revisions",
    /// A node dropped changes that were not compacted.
    HistoryDropped = "turns in which a node dropped history",
    /// A snapshot lacked changes that were not compacted.
    HistoryCut = "loaded snapshots with a part of the history",
    /// A command was refused because it read a revision before the shared window.
    BeyondWindow = "commands that read beyond the shared window",
    /// A new cluster continued with higher revisions than its former cluster.
    RevisionsSkipped = "new clusters that skipped revisions",
    /// The comparisons of a transaction did not hold.
    ComparisonFalse = "transactions with a false comparison",
    /// A transaction read keys at an old revision.
    ReadOld = "reads at old revisions",
    /// A transaction failed after it had deleted keys.
    TxnRolledBack = "undone transactions",
    /// A client compacted the history.
    Compacted = "compactions",
    /// A watch continued at another process, and received events there.
    WatchResumed = "resumed watches",
    /// A node cancelled a watch because it lacked the history.
    WatchCompacted = "watches cancelled as compacted",
    /// A watch received events after its node had loaded a snapshot.
    WatchAcrossSnapshot = "watches that continued across a received snapshot",
    /// A response contained several revisions.
    WatchCaughtUp = "responses to watchers that were behind",
    /// A response came in several fragments.
    WatchFragmented = "fragments of responses",
    /// A watcher was told of its progress.
    WatchProgress = "progress notifications",
    /// A client renewed its lease.
    LeaseRenewed = "renewed leases",
    /// A leader ended a lease.
    LeaseExpired = "expired leases",
    /// The store refused an expiry because the lease had a newer serial number.
    ExpiryRefused = "expiries refused after a renewal",
    /// A client got a lock after it had waited.
    LockPassed = "locks that passed to a waiting client",
    /// A client got a lock that its holder had abandoned.
    LockPassedAfterExpiry = "locks that passed on after an expiry",
    /// The store denied the write of a user after a revocation.
    WriteDenied = "writes denied after a revocation",
}
