//! The commands of the scripts.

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
        /// The maximum number of bytes of these entries.
        #[arg(key, optional)]
        trailing_bytes: Option<u64>,
        /// The maximum number of entries in an append.
        #[arg(key, optional)]
        batch: Option<usize>,
        /// The maximum number of appends under way to a peer.
        #[arg(key, optional)]
        inflight: Option<usize>,
        /// The maximum number of bytes of entries under way to a peer.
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
        /// The maximum number of bytes that the target of a leadership transfer may lack.
        #[arg(key, optional)]
        transfer_lag: Option<usize>,
        /// Whether followers replace a leader at once when its process is gone, and take turns after a timeout.
        /// Otherwise, the seeds of the nodes decide which node campaigns first.
        #[arg(key, optional)]
        failover: Option<bool>,
        /// Creates the cluster without starting its nodes.
        #[arg(key, optional)]
        stopped: Option<bool>,
    },
    /// Writes the disk of a node and then starts it. `log=1,1,2` gives the terms of the entries.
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
    /// Moves the node's clock to its next deadline: an election timeout or a heartbeat.
    Timeout { id: u64 },
    /// Moves the node's clock. The node notices it only with its next input.
    Pause { id: u64, ms: u64 },
    /// Lets the node look at its clock.
    Tick { id: u64 },
    /// Gives the node turns for as long as it wants its next turn immediately.
    Turns { id: u64 },
    /// From now on, the node's state machine takes entries and reports nothing.
    SlowApply { id: u64 },
    /// The node's state machine reports that it has applied all entries.
    FastApply { id: u64 },
    /// Lets time pass for all nodes. They meet their deadlines, and every message arrives at once.
    /// The output shows only changes of roles and the outcomes of requests.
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
    /// Asks a node for a membership change: `change 1 add="4,5" learner="6" remove="2"`. The ids in
    /// `add` become voters, even if they are learners now.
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
    /// Creates a node with an empty disk that is not a member, and starts it.
    Join { id: u64 },
    /// Delivers the messages that wait now. Replies to them wait.
    Deliver {
        #[arg(key, optional)]
        from: Option<u64>,
        #[arg(key, optional)]
        to: Option<u64>,
    },
    /// Delivers messages until none is left.
    Stabilize,
    /// Loses the messages that wait now.
    Drop {
        #[arg(key, optional)]
        from: Option<u64>,
        #[arg(key, optional)]
        to: Option<u64>,
    },
    /// Duplicates the messages that wait now.
    Duplicate,
    /// Reverses the order of the messages that wait now.
    Reverse,
    /// From now on, loses all messages from the first node to the second node.
    Cut { from: u64, to: u64 },
    /// From now on, loses all messages from and to a node.
    Isolate { id: u64 },
    /// Ends all cuts.
    Heal,
    /// From now on, the node's disk finishes writes only when the script says so.
    SlowDisk { id: u64 },
    /// The node's disk finishes all waiting writes, and works at once again.
    FastDisk { id: u64 },
    /// The node's disk finishes all waiting writes, or only the first `count`.
    Persist {
        id: u64,
        #[arg(optional)]
        count: Option<usize>,
    },
    /// Tells the node that a write is durable, whatever its disk has done. This can repeat a
    /// report.
    Persisted { id: u64, seq: u64 },
    /// From now on, the node's snapshot files are read and written only when the script says so.
    SlowFiles { id: u64 },
    /// Does the waiting work on the node's snapshot files.
    Serve { id: u64 },
    /// Tells the node that its disk has failed.
    FailDisk { id: u64 },
    /// Ends the process. Its unsynced data is lost.
    Crash { id: u64 },
    /// The node starts from its disk.
    Start { id: u64 },
    /// Ends the process, and replaces its disk by an empty disk.
    Wipe { id: u64 },
    /// The node creates a snapshot of the committed state.
    Snapshot { id: u64 },
    /// Elects the node: its election timeout expires, and all messages are delivered. The output
    /// names the leader.
    Elect { id: u64 },
    /// Shows the state of all nodes.
    Status,
    /// Shows the contents of the node's disk.
    Disk { id: u64 },
    /// Shows the node's log.
    Log { id: u64 },
    /// Shows the node's active configuration.
    Members { id: u64 },
    /// Shows the messages that wait.
    Wires,
    /// Shows the outcome of each request.
    Requests,
    /// Delivers a message that no node of the cluster has sent. The function `message` lists the
    /// kinds.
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
        /// The recipient that the message names, if it differs from the node that receives it.
        #[arg(key, optional)]
        named: Option<u64>,
    },
}
