//! The metrics that the alerts of etcd's monitoring mixin use, under etcd's names.

use raft_etcd::{Backend, MethodCounts};

use super::text::{Labels, MetricsText};
use super::{Instruments, read, stage_buckets};
use crate::driver::NodeHealth;

impl Instruments {
    pub(super) fn write_etcd(&self, text: &mut MetricsText, health: &NodeHealth, etcd: &Backend) {
        let (node, status) = (&self.context.node, &health.status);
        let has_leader = u8::from(status.leader.is_some() && !health.is_ignored);
        text.gauge("etcd_server_has_leader", "The same as raft_has_leader.", has_leader);
        let leads = u8::from(status.leader == Some(status.id));
        text.gauge("etcd_server_is_leader", "The same as raft_is_leader.", leads);
        text.counter(
            "etcd_server_leader_changes_seen_total",
            "The same as raft_leader_changes_total.",
            read(&node.counters.leader_changes),
        );
        text.counter(
            "etcd_server_proposals_failed_total",
            "The writes of etcd's API that the cluster has refused, or has not answered in time.",
            etcd.counters().failed_writes(),
        );
        let help = "The same as raft_state_quota_bytes.";
        text.gauge("etcd_server_quota_backend_bytes", help, node.budget.quota);
        let [state, ..] = node.budget.parts();
        for name in ["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"]
        {
            text.gauge(name, "The same as raft_state_bytes.", state);
        }
        let (name, syncs) = ("etcd_disk_wal_fsync_duration_seconds", node.stages.fsync.buckets());
        text.begin(name, "histogram", "The time that a sync of the log takes.");
        text.histogram(name, &Labels::default(), stage_buckets(&syncs), syncs.sum);
        let peers = status.membership.members().into_iter().filter(|&id| id != status.id);
        text.counters(
            "etcd_network_peer_sent_failures_total",
            "The same as raft_peer_messages_dropped_total, with the id in hexadecimal.",
            peers.map(|id| {
                let link = health.links.iter().find(|link| link.peer == id);
                (Labels::new("To", format!("{:x}", id.0)), link.map_or(0, |link| link.dropped))
            }),
        );
        write_calls(text, etcd.counters().methods().collect());
    }
}

fn write_calls(text: &mut MetricsText, methods: Vec<MethodCounts>) {
    let labels_of = |&MethodCounts { labels: [kind, service, name], .. }: &MethodCounts| {
        Labels::new("grpc_type", kind).and("grpc_service", service).and("grpc_method", name)
    };
    text.counters(
        "grpc_server_handled_total",
        "The calls of etcd's API that have ended, by their code.",
        methods.iter().flat_map(|method| {
            let codes = method.codes.iter();
            codes.map(move |(code, count)| (labels_of(method).and("grpc_code", code), count))
        }),
    );
    let name = "grpc_server_handling_seconds";
    text.begin(name, "histogram", "The time that a call of etcd's service KV takes.");
    for method in methods {
        let labels = labels_of(&method);
        if let Some((buckets, sum)) = method.times {
            text.histogram(name, &labels, buckets, sum);
        }
    }
}
