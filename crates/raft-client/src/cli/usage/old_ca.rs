//! The nodes and clients that removing the old CA would cut off.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use humantime::format_duration;
use raft_api::pb::{CertificateUsage, GetClientUsageResponse};
use raft_console::numbers::grouped;
use raft_console::table::table;
use raft_output::printable;
use raft_sdk::internal::NodeStatus;
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(super) struct OldCaUsers {
    /// The addresses of the nodes whose own certificate is from an old CA.
    nodes: Vec<String>,
    clients: Vec<Row>,
    /// Whether all nodes have responded.
    complete: bool,
}

/// A certificate name and an IP address, across all nodes.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Row {
    name: String,
    address: String,
    connections: u64,
    connected_ms_ago: u64,
}

impl OldCaUsers {
    /// Returns `None` unless a node trusts several CAs.
    pub(super) fn find(
        reports: &[(&NodeStatus, GetClientUsageResponse)],
        is_complete: bool,
    ) -> Option<Self> {
        // A node that lacks the new CA learns nothing of it, so any node can mark a CA as old.
        let old: BTreeSet<u64> = reports.iter().flat_map(|(_, report)| old_cas(report)).collect();
        if old.is_empty() {
            return None;
        }
        let is_old =
            |report: &GetClientUsageResponse| report.own_ca.is_some_and(|ca| old.contains(&ca));
        let nodes = reports.iter().filter(|(_, report)| is_old(report));
        let nodes: BTreeSet<String> = nodes.map(|(node, _)| node.addr.clone()).collect();
        let certificates = reports.iter().flat_map(|(_, report)| &report.certificates);
        let clients = clients_of(&old, certificates);
        Some(Self { nodes: Vec::from_iter(nodes), clients, complete: is_complete })
    }

    pub(super) fn text(&self) -> String {
        if self.nodes.is_empty() && self.clients.is_empty() {
            let verdict = if self.complete {
                "nobody uses the old CA"
            } else {
                "the nodes that did not respond, or their clients, may still use the old CA"
            };
            return format!("{verdict}\n");
        }
        let none = || "-".to_owned();
        let nodes =
            self.nodes.iter().map(|node| ["(node)".to_owned(), node.clone(), none(), none()]);
        let clients = self.clients.iter().map(|row| {
            [
                if row.name.is_empty() { none() } else { printable(row.name.as_bytes()) },
                printable(row.address.as_bytes()),
                grouped(row.connections),
                ago(row.connected_ms_ago),
            ]
        });
        table(["USES THE OLD CA", "ADDRESS", "CONNECTIONS", "LAST CONNECTED"], clients.chain(nodes))
    }
}

/// Omits the seconds after a minute.
fn ago(millis: u64) -> String {
    let seconds = millis / 1000;
    let shown = if seconds < 60 { seconds } else { seconds - seconds % 60 };
    format!("{} ago", format_duration(Duration::from_secs(shown)))
}

/// A renewed CA certificate may have the same key as its predecessor, and is then the same CA.
fn old_cas(report: &GetClientUsageResponse) -> impl Iterator<Item = u64> {
    report.trusted_cas.iter().copied().filter(|ca| Some(ca) != report.trusted_cas.first())
}

/// The clients that are connected with an old certificate, or have used one most recently.
fn clients_of<'a>(
    old: &BTreeSet<u64>,
    certificates: impl Iterator<Item = &'a CertificateUsage>,
) -> Vec<Row> {
    let mut by_client: BTreeMap<_, Vec<&CertificateUsage>> = BTreeMap::new();
    for usage in certificates {
        by_client.entry((&usage.name, &usage.address)).or_default().push(usage);
    }
    let latest = |all: &[&CertificateUsage]| all.iter().map(|usage| usage.connected_ms_ago).min();
    let mut rows = Vec::new();
    for ((name, address), all) in by_client {
        let (stale, renewed): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|usage| old.contains(&usage.ca));
        let Some(connected_ms_ago) = latest(&stale) else { continue };
        let connections = stale.iter().map(|usage| usage.connections).sum();
        let is_replaced = latest(&renewed).is_some_and(|ms_ago| ms_ago < connected_ms_ago);
        if connections > 0 || !is_replaced {
            let name = name.clone();
            rows.push(Row { name, address: address.clone(), connections, connected_ms_ago });
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: u64 = 1;
    const NEW: u64 = 2;

    /// Whether a client is listed, given the CA, connections and age that each node reports.
    fn is_listed(reports: &[(u64, u64, u64)]) -> bool {
        let usage = |&(ca, connections, connected_ms_ago): &(u64, u64, u64)| CertificateUsage {
            ca,
            connections,
            connected_ms_ago,
            ..CertificateUsage::default()
        };
        let certificates: Vec<_> = reports.iter().map(usage).collect();
        !clients_of(&[OLD].into(), certificates.iter()).is_empty()
    }

    #[test]
    fn a_client_is_listed_until_a_new_certificate_replaces_the_old_one() {
        assert!(!is_listed(&[(NEW, 1, 10)]));
        assert!(is_listed(&[(OLD, 0, 90)]), "a nightly job has no connection");
        assert!(!is_listed(&[(OLD, 0, 90), (NEW, 0, 10)]), "it may reconnect to another node");
        assert!(is_listed(&[(OLD, 1, 90), (NEW, 1, 10)]), "the old process still runs");
        assert!(is_listed(&[(OLD, 0, 10), (NEW, 1, 90)]), "another process has the old file");
    }
}
