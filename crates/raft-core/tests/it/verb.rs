//! The script commands.

/// Each variant is a command.
#[derive(goldenscript::Command)]
pub(crate) enum Verb {
    /// Creates and starts a cluster with this many voters. The first voter is n1.
    Cluster {
        voters: u64,
        #[arg(key, optional)]
        learners: Option<u64>,
        /// The number of entries that stay in the log behind a snapshot.
        #[arg(key, optional)]
        trailing: Option<u64>,
        /// The maximum total size of the trailing entries.
        #[arg(key, optional)]
        trailing_bytes: Option<u64>,
        /// The maximum number of entries in an append.
        #[arg(key, optional)]
        batch: Option<usize>,
        /// The maximum number of in-flight appends per peer.
        #[arg(key, optional)]
        inflight: Option<usize>,
        /// The maximum number of in-flight entry bytes per peer.
        #[arg(key, optional)]
        inflight_bytes: Option<usize>,
        /// The maximum number of uncommitted bytes.
        #[arg(key, optional)]
        quota: Option<usize>,
        /// The maximum number of bytes that a node delivers to its state machine in a turn.
        #[arg(key, optional)]
        apply: Option<usize>,
        /// The maximum number of committed bytes that are not applied yet.
        #[arg(key, optional)]
        lag: Option<usize>,
        /// How far the target of a leadership transfer may lag, in bytes.
        #[arg(key, optional)]
        transfer_lag: Option<usize>,
        /// Enables fast failover, and staggered campaigns after a timeout. Otherwise, the seeds
        /// determine which node campaigns first.
        #[arg(key, optional)]
        failover: Option<bool>,
        /// Creates the cluster without starting its nodes.
        #[arg(key, optional)]
        stopped: Option<bool>,
    },
    /// Populates a node's disk, and starts the node. `log=1,1,2` lists the terms of the entries.
    Node {
        id: u64,
        #[arg(key)]
        term: u64,
        #[arg(key, optional)]
        vote: Option<u64>,
        #[arg(key, optional)]
        log: Option<String>,
        /// The entry before the first entry of the log, as index@term. The disk then has a snapshot
        /// up to this entry.
        #[arg(key, optional)]
        base: Option<String>,
        /// The last entry of that snapshot, if it is not `base`.
        #[arg(key, optional)]
        covers: Option<String>,
    },
    /// Advances the node's clock to its next deadline: an election timeout or a heartbeat.
    Timeout { id: u64 },
    /// Advances the node's clock. The node notices only on its next input.
    Pause { id: u64, ms: u64 },
    /// Ticks the node.
    Tick { id: u64 },
    /// Ticks the node until its next deadline is in the future.
    Turns { id: u64 },
    /// Makes the node's state machine accept entries without reporting them as applied.
    SlowApply { id: u64 },
    /// The node's state machine reports that it has applied all entries.
    FastApply { id: u64 },
    /// Runs all nodes for a while. Timers fire on schedule, and messages arrive instantly. The
    /// output shows only role changes and request outcomes.
    Live { ms: u64 },
    /// Sends commands to a node in a single turn.
    Propose {
        id: u64,
        #[arg(many)]
        commands: Vec<String>,
    },
    /// Sends reads to a node in a single turn.
    Read {
        id: u64,
        #[arg(optional)]
        count: Option<u64>,
    },
    /// Requests a membership change: `change 1 add="4,5" learner="6" remove="2"`. The IDs in `add`
    /// become voters, even if they are currently learners.
    Change {
        id: u64,
        #[arg(key, optional)]
        add: Option<String>,
        #[arg(key, optional)]
        learner: Option<String>,
        #[arg(key, optional)]
        remove: Option<String>,
        #[arg(key, optional)]
        force: Option<bool>,
        /// The voters that the request expects in the current membership.
        #[arg(key, optional)]
        from: Option<String>,
        /// A learner that is to get a new membership entry.
        #[arg(key, optional)]
        replaced: Option<u64>,
    },
    /// Asks a node to transfer its leadership.
    Transfer {
        id: u64,
        #[arg(optional)]
        to: Option<u64>,
    },
    /// Shows whether the cluster could replace this leader if it exited.
    Succession { id: u64 },
    /// Tells the first node that its connection from the second node broke, and that a new
    /// connection was refused.
    PeerDown { id: u64, peer: u64 },
    /// Starts a non-member with an empty disk.
    Join { id: u64 },
    /// Delivers the queued messages. Their replies stay queued.
    Deliver {
        #[arg(key, optional)]
        from: Option<u64>,
        #[arg(key, optional)]
        to: Option<u64>,
    },
    /// Makes a leader delegate the commit of its durable entries to the second node.
    Delegate { id: u64, to: u64 },
    /// Delivers the queued extensions, which no other command delivers or drops.
    DeliverExtensions {
        #[arg(key, optional)]
        to: Option<u64>,
    },
    /// Delivers messages until none is left.
    Stabilize,
    /// Drops the queued messages.
    Drop {
        #[arg(key, optional)]
        from: Option<u64>,
        #[arg(key, optional)]
        to: Option<u64>,
    },
    /// Duplicates the queued messages.
    Duplicate,
    /// Reverses the order of the queued messages.
    Reverse,
    /// Starts a one-way partition that drops all messages from the first node to the second.
    Cut { from: u64, to: u64 },
    /// Partitions a node from all others, in both directions.
    Isolate { id: u64 },
    /// Heals all partitions.
    Heal,
    /// Makes the node's disk complete writes only when the script says so.
    SlowDisk { id: u64 },
    /// Completes the node's pending writes and makes its disk instantaneous again.
    FastDisk { id: u64 },
    /// Completes all of the node's pending writes, or only the first `count`.
    Persist {
        id: u64,
        #[arg(optional)]
        count: Option<usize>,
    },
    /// Reports a write as durable, regardless of the disk's state. This can duplicate a report.
    Persisted { id: u64, seq: u64 },
    /// From now on, the node's snapshot files are read and written only when the script says so.
    SlowFiles { id: u64 },
    /// Runs the node's deferred snapshot file I/O.
    Serve { id: u64 },
    /// Tells the node that its disk has failed.
    FailDisk { id: u64 },
    /// Kills the process. Its unsynced data is lost.
    Crash { id: u64 },
    /// The node starts from its disk.
    Start { id: u64 },
    /// Kills the process and replaces its disk with an empty one.
    Wipe { id: u64 },
    /// Saves a copy of the node's disk.
    Copy { id: u64 },
    /// Kills the process, and replaces its disk with the saved copy.
    Revert { id: u64 },
    /// Restarts the node in doubt, as an application does if the disk is empty or a copy.
    Doubt { id: u64 },
    /// Lets the first node win the first election without the second.
    Excuse { id: u64, absent: u64 },
    /// Makes the first node's unanimous elections wait for the second.
    Consult { id: u64, other: u64 },
    /// The node creates a snapshot of the committed state.
    Snapshot { id: u64 },
    /// Elects the node: its election timeout expires, and all messages are delivered. Prints the
    /// leader.
    Elect { id: u64 },
    /// Shows the state of all nodes.
    Status,
    /// Shows the contents of the node's disk.
    Disk { id: u64 },
    /// Shows the node's log.
    Log { id: u64 },
    /// Shows the node's active configuration.
    Members { id: u64 },
    /// Shows the queued messages.
    Wires,
    /// Shows the outcome of each request.
    Requests,
    /// Delivers a forged message. The `message` function lists the supported types.
    Inject {
        from: u64,
        to: u64,
        kind: String,
        #[arg(key)]
        term: u64,
        /// The log position in the message, as index@term.
        #[arg(key, optional)]
        at: Option<String>,
        /// The terms of the entries in the message.
        #[arg(key, optional)]
        log: Option<String>,
        #[arg(key, optional)]
        number: Option<u64>,
        /// An incarnation that a leader reports for a node, as node:incarnation.
        #[arg(key, optional)]
        met: Option<String>,
        #[arg(key, optional)]
        cluster: Option<u64>,
        #[arg(key, optional)]
        incarnation: Option<u64>,
        /// The message's `to` field, if it differs from the actual recipient.
        #[arg(key, optional)]
        named: Option<u64>,
    },
}
