//! Coverage marks for runs with revisions, and for later additions to the protocol.

sometimes! {
    /// A store or protocol event. The public [`super::Mark`] cannot gain variants.
    pub(crate) enum StoreMark;

    /// A non-empty store was upgraded to state machine version 2.
    UpgradedWithKeys = "non-empty stores upgraded to revisions",
    /// A node dropped uncompacted history.
    HistoryDropped = "turns in which a node dropped history",
    /// A peer waited for a new snapshot, because the leader had evicted its next entry.
    EvictedEntryNeeded = "turns in which a peer needed an evicted entry",
    /// A follower committed an entry before its leader did.
    CommittedByFollower = "turns in which a follower committed first",
    /// A running node replaced its corrupt files.
    Repaired = "completed repairs of corrupt files",
    /// A snapshot omitted uncompacted history.
    HistoryCut = "snapshots loaded with partial history",
    /// A command was rejected because it read a revision older than the history window that every
    /// node must retain.
    BeyondWindow = "commands that read beyond the shared window",
    /// A new cluster continued with higher revisions than its former cluster.
    RevisionsSkipped = "new clusters that skipped revisions",
    /// A transaction's comparisons failed.
    ComparisonFalse = "transactions with a failed comparison",
    /// A transaction read keys at an old revision.
    ReadOld = "reads at old revisions",
    /// A transaction failed after it had deleted keys.
    TxnRolledBack = "rolled-back transactions",
    /// A client compacted the history.
    Compacted = "compactions",
    /// A watch resumed on another process, and received events there.
    WatchResumed = "resumed watches",
    /// A node cancelled a watch because it no longer had the history.
    WatchCompacted = "watches cancelled as compacted",
    /// A watch received events after its node had loaded a snapshot.
    WatchAcrossSnapshot = "watches that continued across a received snapshot",
    /// A response contained several revisions.
    WatchCaughtUp = "responses to lagging watchers",
    /// A response was fragmented.
    WatchFragmented = "response fragments",
    /// A watcher received a progress notification.
    WatchProgress = "progress notifications",
    /// A client renewed its lease.
    LeaseRenewed = "renewed leases",
    /// A leader expired a lease.
    LeaseExpired = "expired leases",
    /// The store rejected an expiry because the lease had a newer serial number.
    ExpiryRejected = "expiries rejected after a renewal",
    /// A client acquired a lock after waiting.
    LockPassed = "locks that passed to a waiting client",
    /// A client acquired an abandoned lock.
    LockPassedAfterExpiry = "locks handed over after lease expiry",
    /// The store denied a user's write after a revocation.
    WriteDenied = "writes denied after a revocation",
}
