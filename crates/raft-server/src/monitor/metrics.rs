//! Prometheus metrics.
//!
//! They come from counters that the node keeps anyway. This code runs only on the [`super::http`]
//! thread, and takes no lock on the write path. The event loop's state arrives in [`NodeHealth`].
//!
//! Every metric exists from startup, except the failed gRPC call counters. Labels never contain
//! addresses, keys or client names.

mod etcd;
mod file_system;
mod process;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use raft_admin::metrics::{Labels, MetricsText};
use raft_api::pb::Diagnostics;
use raft_core::NodeId;
use raft_etcd::Backend;
use raft_replica::PeerStatus;
use raft_replica::driver::ServingState;

pub(crate) use self::file_system::{DiskSize, FileSystem};
use crate::event_loop::NodeHealth;
use crate::latency::{BUCKET_BOUNDS, BucketCounts};
use crate::program;
use crate::service::ServiceContext;
use crate::service::management::readmitting;
use crate::transport::PeerLink;
use crate::transport::connection_limit::ConnectionLimit;
use crate::transport::inbound::InboundCounters;

/// The parts of a running node that monitoring reads.
#[derive(Debug)]
pub(crate) struct Instruments {
    pub(crate) context: ServiceContext,
    pub(crate) etcd: Option<Backend>,
    pub(crate) inbound: Arc<InboundCounters>,
    /// The gRPC ports and their names.
    pub(crate) ports: [(&'static str, Arc<ConnectionLimit>); 2],
}

/// Statistics that the HTTP thread reads from the operating system.
#[derive(Debug)]
pub(crate) struct HostStats {
    start_time: f64,
    pub(crate) disk: FileSystem,
}

impl HostStats {
    pub(crate) fn new() -> Self {
        Self { start_time: process::start_time(), disk: FileSystem::default() }
    }
}

impl Instruments {
    /// Returns all metrics as text.
    pub(crate) fn metrics(
        &self,
        health: &NodeHealth,
        diagnostics: &Diagnostics,
        host: &HostStats,
        disks: &[DiskSize],
    ) -> String {
        let mut text = MetricsText::default();
        self.write_identity(&mut text);
        self.write_consensus(&mut text, health);
        write_recovery(&mut text, health, diagnostics);
        self.write_requests(&mut text, health);
        self.write_log(&mut text, health);
        self.write_peers(&mut text, health);
        self.write_state(&mut text, health);
        self.write_disk(&mut text, disks);
        self.write_connections(&mut text);
        if let Some(etcd) = &self.etcd {
            self.write_etcd(&mut text, health, etcd);
        }
        process::write(&mut text, host.start_time);
        text.0
    }

    fn write_identity(&self, text: &mut MetricsText) {
        let node = &self.context.node;
        let build = Labels::new("version", program::version());
        let build = build.and("level", node.identity.active_versions().format_version);
        let help = "The binary version and the cluster's format version. Always 1.";
        text.gauges("raft_build_info", help, [(build, 1)]);
        let identity = Labels::new("cluster", &node.config.name).and("node", node.id.0);
        let help = "The cluster name and node ID. Always 1.";
        text.gauges("raft_node_info", help, [(identity, 1)]);
    }

    fn write_consensus(&self, text: &mut MetricsText, health: &NodeHealth) {
        let status = &health.status;
        let counters = &self.context.node.counters;
        let has_leader = u8::from(health.has_leader());
        text.gauge("raft_has_leader", "1 if a leader is known.", has_leader);
        let is_leader = status.leader == Some(status.id);
        text.gauge("raft_is_leader", "1 if the node is the leader.", u8::from(is_leader));
        text.gauge("raft_is_voter", "1 if the node is a voter.", u8::from(health.is_voter()));
        let is_serving = u8::from(health.serving.state == ServingState::Serving);
        text.gauge("raft_is_serving", "1 if the node's serving state is `serving`.", is_serving);
        text.gauge("raft_term", "The current term.", status.term.0);
        text.counter(
            "raft_leader_changes_total",
            "The number of leader changes seen, at most one per term.",
            read(&counters.leader_changes),
        );
        let causes = [
            ("timeout", &counters.campaigns_timeout),
            ("leader_lost", &counters.campaigns_leader_lost),
            ("transfer", &counters.campaigns_transfer),
        ];
        text.counters(
            "raft_campaigns_total",
            "Elections started by the node, by cause.",
            causes.map(|(cause, count)| (Labels::new("cause", cause), read(count))),
        );
        for (name, help, index) in [
            ("raft_last_index", "The last log index.", status.last),
            ("raft_commit_index", "The highest index known to be committed.", status.commit),
            ("raft_applied_index", "The last applied index.", status.applied),
            ("raft_snapshot_index", "The last index covered by the snapshot.", status.snapshot),
            (
                "raft_checked_index",
                "The last index at which the node's state passed a divergence check.",
                status.checked,
            ),
        ] {
            text.gauge(name, help, index.0);
        }
    }

    fn write_requests(&self, text: &mut MetricsText, health: &NodeHealth) {
        let responses =
            self.context.handle.responses().all().map(|(kind, outcome, count)| {
                (Labels::new("kind", kind).and("end", outcome), count)
            });
        text.counters(
            "raft_requests_total",
            "Completed client requests, by type and outcome.",
            responses,
        );
        text.gauge("raft_requests_waiting", "Pending client requests.", health.requests_waiting);
        let name = "raft_stage_seconds";
        text.write_header(name, "histogram", "Write latency, by stage.");
        for (stage, times) in self.context.node.stages.buckets() {
            let stage = Labels::new("stage", stage.replace(' ', "_"));
            text.histogram(name, &stage, &mut stage_buckets(&times), times.sum);
        }
    }

    fn write_log(&self, text: &mut MetricsText, health: &NodeHealth) {
        let stats = &self.context.node.stats;
        let counters = &self.context.node.counters;
        text.counter("raft_wal_entries_total", "Entries written to the WAL.", stats.entries());
        text.counter("raft_wal_syncs_total", "WAL fsyncs.", stats.syncs());
        let slow = u8::from(health.status.disk_slow);
        let help = "1 if a current or recent WAL write exceeded an election timeout.";
        text.gauge("raft_disk_slow", help, slow);
        let help = "How long the current WAL or snapshot write has been running.";
        text.gauge("raft_disk_wait_seconds", help, health.disk_wait.as_secs_f64());
        let snapshots = [
            ("built", &counters.snapshots_built),
            ("sent", &counters.snapshots_sent),
            ("installed", &counters.snapshots_installed),
        ];
        text.counters(
            "raft_snapshots_total",
            "Snapshots that the node has built, started sending, or installed.",
            snapshots.map(|(action, count)| (Labels::new("what", action), read(count))),
        );
    }

    fn write_peers(&self, text: &mut MetricsText, health: &NodeHealth) {
        let status = &health.status;
        let members = status.membership.members();
        let peers: Vec<ObservedPeer<'_>> = members
            .into_iter()
            .filter(|&id| id != status.id)
            .map(|id| ObservedPeer {
                id,
                link: health.links.iter().find(|link| link.peer == id),
                progress: status.peers.iter().find(|peer| peer.id == id),
            })
            .collect();
        text.gauges(
            "raft_peer_connected",
            "1 if the node is connected to this peer.",
            peers.iter().map(|peer| {
                (peer.label(), u8::from(peer.link.is_some_and(|link| link.is_connected)))
            }),
        );
        text.gauges(
            "raft_peer_heard_seconds",
            "On the leader, the time since this peer last responded. Otherwise 0.",
            peers.iter().map(|peer| {
                let millis = peer.progress.map_or(0, |peer| peer.heard_ms);
                (peer.label(), Duration::from_millis(millis).as_secs_f64())
            }),
        );
        text.gauges(
            "raft_peer_behind_entries",
            "On the leader, the entries that this peer has not yet persisted. Otherwise 0.",
            peers.iter().map(|peer| {
                let lag = |peer: &PeerStatus| status.last.0.saturating_sub(peer.matched.0);
                (peer.label(), peer.progress.map_or(0, lag))
            }),
        );
        text.counters(
            "raft_peer_messages_dropped_total",
            "Messages to this peer that could not be sent.",
            peers.iter().map(|peer| (peer.label(), peer.link.map_or(0, |link| link.dropped))),
        );
        let rejected = read(&self.context.node.counters.messages_dropped)
            + self.inbound.refused()
            + self.inbound.unreadable();
        text.counter(
            "raft_messages_refused_total",
            "Rejected peer messages and connections.",
            rejected,
        );
    }

    fn write_state(&self, text: &mut MetricsText, health: &NodeHealth) {
        let budget = &self.context.node.budget;
        text.gauge("raft_keys", "The number of keys.", health.status.items);
        let [state, log, snapshot] = budget.usage();
        text.gauge("raft_data_bytes", "The total size of all keys and values.", budget.data());
        text.gauge("raft_state_bytes", "Memory used by keys and values.", state);
        text.gauge("raft_history_bytes", "Memory used by the revision history.", budget.history());
        text.gauge(
            "raft_memory_bytes",
            "Memory used by the state, the history, the log and any running snapshot.",
            state + budget.history() + log + snapshot,
        );
        text.gauge("raft_memory_budget_bytes", "The limit on raft_memory_bytes.", budget.bytes());
        text.gauge(
            "raft_state_quota_bytes",
            "The memory quota for keys and values.",
            budget.quota(),
        );
        text.gauge("raft_sessions", "The number of open sessions.", health.status.sessions);
        text.gauge(
            "raft_revision",
            "The revision of the latest key change.",
            health.store.revision,
        );
        let help = "The oldest revision that the node can read or watch.";
        text.gauge("raft_oldest_revision", help, health.store.oldest_revision);
        text.gauge("raft_leases", "The number of leases.", health.store.leases);
        let watchers = self.etcd.as_ref().map_or(0, |etcd| read(etcd.watchers()));
        text.gauge("raft_watchers", "The number of watchers on the node.", watchers);
    }

    fn write_disk(&self, text: &mut MetricsText, disks: &[DiskSize]) {
        let labels = |disk: &DiskSize| disk.mount.map_or_default(|name| Labels::new("mount", name));
        text.gauges(
            "raft_disk_free_bytes",
            "Free space on each file system of the data directory.",
            disks.iter().map(|disk| (labels(disk), disk.free)),
        );
        text.gauges(
            "raft_disk_size_bytes",
            "The size of each file system of the data directory.",
            disks.iter().map(|disk| (labels(disk), disk.total)),
        );
        text.gauge(
            "raft_disk_short",
            "1 if writes are rejected because the disk is full, 2 if even votes cannot be stored.",
            self.context.node.stats.space() as u8,
        );
        text.counter(
            "raft_storage_repairs_total",
            "Corrupt files that the node has found and started to repair.",
            read(&self.context.node.counters.storage_repairs),
        );
    }

    fn write_connections(&self, text: &mut MetricsText) {
        text.gauges(
            "raft_connections",
            "Open connections on this port.",
            self.ports.iter().map(|(port, limit)| (Labels::new("port", port), limit.open_count())),
        );
        text.counters(
            "raft_connections_refused_total",
            "Connections closed because of the connection limit, a silent remote end, or a \
                 failed TLS handshake.",
            self.ports.iter().flat_map(|(port, limit)| {
                [("full", limit.refused()), ("silent", limit.silent()), ("tls", limit.untrusted())]
                    .map(|(reason, count)| (Labels::new("port", port).and("why", reason), count))
            }),
        );
        text.counter(
            "raft_requests_denied_total",
            "Client requests rejected with permission denied.",
            raft_etcd::denials(),
        );
        text.counter(
            "raft_logins_failed_total",
            "Logins with a wrong password or an unknown user.",
            self.context.node.counters.failed_logins.count(),
        );
        text.gauge(
            "raft_last_backup_timestamp_seconds",
            "When the last complete backup was taken, or 0 if the node knows of none.",
            self.context.node.last_backup.seconds(),
        );
        let tls = self.context.node.security.tls();
        text.gauge(
            "raft_tls_files_unusable",
            "1 if reloading certificates or permissions failed, so the old ones remain in use.",
            u64::from(tls.is_some_and(|tls| !tls.reload_error().is_empty())),
        );
        text.gauge(
            "raft_rights_checksum",
            "A checksum of the node's client permissions and revocations, or 0 without TLS.",
            tls.map_or(0, |tls| u64::from(tls.rights_checksum())),
        );
        let expiry = tls.map(|tls| tls.certificates()).map(|certs| [certs.own.at, certs.ca.at]);
        // 0 means no TLS, so an earlier time must not become 0.
        let expiry = expiry
            .map_or([0; 2], |times| times.map(|at| at.unix_timestamp().max(1).unsigned_abs()));
        text.gauges(
            "raft_certificate_expiry_seconds",
            "The Unix time at which a certificate in use expires, or 0 without TLS.",
            ["node", "ca"]
                .into_iter()
                .zip(expiry)
                .map(|(owner, at)| (Labels::new("of", owner), at)),
        );
        text.gauge(
            "raft_client_certificate_expiry_seconds",
            "The Unix time at which the first certificate of a client expires, or 0 if none has one.",
            self.context.node.clients.first_expiry().map_or(0, i64::unsigned_abs),
        );
    }
}

/// Writes the metrics on lost or disputed state, and on recovering from it.
fn write_recovery(text: &mut MetricsText, health: &NodeHealth, diagnostics: &Diagnostics) {
    let status = &health.status;
    let help = "1 if the node may have lost state, and does not count towards a quorum.";
    text.gauge("raft_in_doubt", help, u8::from(status.is_in_doubt));
    let help = "1 if the node's state differs from another member's, and no quorum has decided.";
    text.gauge("raft_disputed", help, u8::from(status.is_disputed));
    let peers = status.membership.members().into_iter().filter(|&id| id != status.id);
    let is_awaited = |id: NodeId| u8::from(diagnostics.waiting_for.contains(&id.0));
    text.gauges(
        "raft_peer_awaited",
        "1 if there is no leader, and the node is not connected to this member, which it needs.",
        peers.map(|id| (Labels::new("peer", id.0), is_awaited(id))),
    );
    let help = "Former voters that are catching up as learners after losing their data.";
    text.gauge("raft_readmitting", help, readmitting(&status.membership).len());
    let help = "Members that the node has readmitted as leader.";
    text.counter("raft_readmissions_total", help, diagnostics.readmissions);
    let help = "Generations of set-aside files in the data directory.";
    text.gauge("raft_set_aside", help, diagnostics.set_aside);
}

/// This node's view of another member.
struct ObservedPeer<'a> {
    id: NodeId,
    link: Option<&'a PeerLink>,
    /// The peer's replication progress, which only the leader knows.
    progress: Option<&'a PeerStatus>,
}

impl ObservedPeer<'_> {
    fn label(&self) -> Labels {
        Labels::new("peer", self.id.0)
    }
}

fn read(counter: &AtomicU64) -> u64 {
    counter.load(Ordering::Relaxed)
}

/// Each bucket's upper bound and count.
fn stage_buckets(times: &BucketCounts) -> impl Iterator<Item = (Duration, u64)> {
    BUCKET_BOUNDS.into_iter().chain([Duration::MAX]).zip(times.counts)
}
