//! etcd-compatible metrics, as used by the alerts and dashboard in etcd's monitoring mixin.

use raft_admin::metrics::{Labels, MetricsText};
use raft_core::NodeId;
use raft_etcd::{Backend, DB_SIZE_MIN, MethodCounts, VERSION};

use super::{Instruments, read, stage_buckets};
use crate::event_loop::NodeHealth;
use crate::transport::PeerLink;

impl Instruments {
    pub(super) fn write_etcd(&self, text: &mut MetricsText, health: &NodeHealth, etcd: &Backend) {
        let node = &self.context.node;
        let status = &health.status;
        let has_leader = u8::from(health.has_leader());
        text.gauge("etcd_server_has_leader", "The same as raft_has_leader.", has_leader);
        let is_leader = u8::from(status.leader == Some(status.id));
        text.gauge("etcd_server_is_leader", "The same as raft_is_leader.", is_leader);
        text.counter(
            "etcd_server_leader_changes_seen_total",
            "The same as raft_leader_changes_total.",
            read(&node.counters.leader_changes),
        );
        text.counter(
            "etcd_server_proposals_failed_total",
            "etcd API writes that were rejected or timed out.",
            etcd.counters().failed_writes(),
        );
        let help = "The same as raft_state_quota_bytes.";
        text.gauge("etcd_server_quota_backend_bytes", help, node.budget.quota());
        let [state, ..] = node.budget.usage();
        for name in ["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"]
        {
            text.gauge(name, "The same as raft_state_bytes, but never 0.", state.max(DB_SIZE_MIN));
        }
        for (name, help, stage) in [
            ("etcd_disk_wal_fsync_duration_seconds", "WAL fsync latency.", &node.stages.fsync),
            (
                "etcd_disk_backend_commit_duration_seconds",
                "The latency of applying entries.",
                &node.stages.apply,
            ),
        ] {
            let times = stage.buckets();
            text.write_header(name, "histogram", help);
            text.histogram(name, &Labels::default(), &mut stage_buckets(&times), times.sum);
        }
        write_member(text, health);
        write_store(text, health, read(etcd.watchers()));
        self.write_network(text, health);
        write_calls(text, etcd.counters().methods().collect());
    }

    fn write_network(&self, text: &mut MetricsText, health: &NodeHealth) {
        let peers =
            health.status.membership.members().into_iter().filter(|&id| id != health.status.id);
        let link = |id: NodeId| {
            let link = health.links.iter().find(|link| link.peer == id);
            (Labels::new("To", format!("{:x}", id.0)), link)
        };
        let links: Vec<_> = peers.map(link).collect();
        let per_peer = |value: fn(&PeerLink) -> u64| {
            links.iter().map(move |(to, link)| (to.clone(), link.map_or(0, value)))
        };
        text.counters(
            "etcd_network_peer_sent_failures_total",
            "The same as raft_peer_messages_dropped_total, with the ID in hexadecimal.",
            per_peer(|link| link.dropped),
        );
        let help = "Message bytes sent to this peer.";
        text.counters("etcd_network_peer_sent_bytes_total", help, per_peer(|link| link.sent_bytes));
        let name = "etcd_network_peer_round_trip_time_seconds";
        text.write_header(name, "histogram", "Heartbeat round-trip time to this peer.");
        for (to, link) in &links {
            let times = link.map_or_default(|link| link.round_trips);
            text.histogram(name, to, &mut stage_buckets(&times), times.sum);
        }
        let [clients, peers] = self.ports.each_ref().map(|(_, limit)| &limit.traffic);
        for (name, help, bytes) in [
            ("peer_received", "Bytes received on the peer port.", &peers.received),
            ("client_grpc_received", "Bytes received on the client port.", &clients.received),
            ("client_grpc_sent", "Bytes sent on the client port.", &clients.sent),
        ] {
            text.counter(&format!("etcd_network_{name}_bytes_total"), help, read(bytes));
        }
    }
}

fn write_member(text: &mut MetricsText, health: &NodeHealth) {
    let status = &health.status;
    let minor = VERSION.rsplit_once('.').map_or(VERSION, |(minor, _)| minor);
    for (name, label, value) in [
        ("etcd_server_version", "server_version", VERSION),
        ("etcd_cluster_version", "cluster_version", minor),
        ("etcd_server_id", "server_id", &format!("{:x}", status.id.0)),
    ] {
        text.gauges(
            name,
            "As reported by the etcd API. Always 1.",
            [(Labels::new(label, value), 1)],
        );
    }
    text.gauge(
        "etcd_server_is_learner",
        "1 if the node is a learner.",
        u8::from(status.is_learner),
    );
    let help = "The same as raft_requests_waiting.";
    text.gauge("etcd_server_proposals_pending", help, health.requests_waiting);
    let help = "The same as raft_commit_index.";
    text.counter("etcd_server_proposals_committed_total", help, status.commit.0);
    let help = "The same as raft_applied_index.";
    text.counter("etcd_server_proposals_applied_total", help, status.applied.0);
}

fn write_store(text: &mut MetricsText, health: &NodeHealth, watchers: u64) {
    let store = health.store;
    for (name, help, value) in [
        ("keys_total", "The number of keys.", store.keys as u64),
        ("current_revision", "The same as raft_revision.", store.revision),
        ("compact_revision", "The revision of the last compaction.", store.compacted),
        ("watcher_total", "The same as raft_watchers.", watchers),
    ] {
        text.gauge(&format!("etcd_debugging_mvcc_{name}"), help, value);
    }
}

fn write_calls(text: &mut MetricsText, methods: Vec<MethodCounts>) {
    let labels_of = |&MethodCounts { labels: [kind, service, name], .. }: &MethodCounts| {
        Labels::new("grpc_type", kind).and("grpc_service", service).and("grpc_method", name)
    };
    for (name, called) in
        [("put", "Put"), ("delete", "DeleteRange"), ("range", "Range"), ("txn", "Txn")]
    {
        let method = methods.iter().find(|counts| {
            let [_kind, _service, method_name] = counts.labels;
            method_name == called
        });
        // The first code is always `OK`.
        let successes =
            method.and_then(|counts| counts.codes.first()).map_or(0, |&(_ok, count)| count);
        let help = format!("Successful {called} calls on this node.");
        text.counter(&format!("etcd_mvcc_{name}_total"), &help, successes);
    }
    text.counters(
        "grpc_server_started_total",
        "etcd API calls started.",
        methods.iter().map(|method| (labels_of(method), method.started)),
    );
    text.counters(
        "grpc_server_handled_total",
        "etcd API calls completed, by status code.",
        methods.iter().flat_map(|method| {
            let codes = method.codes.iter();
            codes.map(move |(code, count)| (labels_of(method).and("grpc_code", code), count))
        }),
    );
    let name = "grpc_server_handling_seconds";
    text.write_header(name, "histogram", "The latency of etcd KV calls.");
    for method in methods {
        let labels = labels_of(&method);
        if let Some((buckets, sum)) = method.times {
            text.histogram(name, &labels, &mut buckets.into_iter(), sum);
        }
    }
}
