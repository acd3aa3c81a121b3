//! The busiest clients, across all nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::mem::take;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb::ClientUsage;
use raft_console::numbers::{as_float, binary_size, grouped, rounded};
use raft_console::table::table;
use raft_output::printable;
use raft_sdk::internal::NodeStatus;
use raft_sdk::{Client, Fault};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::expiring::ExpiringCertificates;
use super::old_ca::OldCaUsers;

/// The time between the two samples that give the rates.
const INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(super) struct Clients {
    /// `None` if no node has listed its clients.
    busiest: Option<Vec<Row>>,
    /// The nodes that have not.
    missing: Vec<(String, Fault)>,
    /// `None` unless a CA rotation is in progress.
    old_ca: Option<OldCaUsers>,
    expiring: ExpiringCertificates,
}

#[derive(Debug, Default, Serialize)]
struct Row {
    name: String,
    address: String,
    /// The port of the open connection that has sent most of its requests to a node.
    port: Option<u16>,
    connections: u64,
    requests_per_s: u64,
    bytes_per_s: u64,
    requests: u64,
    received_bytes: u64,
    sent_bytes: u64,
    watches: u64,
    leases: u64,
    /// The requests to the node that `port` is from.
    #[serde(skip)]
    requests_at_port: u64,
}

impl Clients {
    pub(super) async fn sample(client: &Client, nodes: &[NodeStatus], limit: usize) -> Self {
        let sample_twice = async |NodeStatus { addr: node, status, .. }: &NodeStatus| {
            status.as_ref().map_err(Fault::clone)?;
            let before = client.client_usage(node).await?;
            let since = Instant::now();
            sleep(INTERVAL).await;
            Ok((before, client.client_usage(node).await?, since.elapsed()))
        };
        let mut rows: BTreeMap<(String, String), Row> = BTreeMap::new();
        let mut missing = Vec::new();
        let mut reports = Vec::new();
        for (node, samples) in nodes.iter().zip(join_all(nodes.iter().map(sample_twice)).await) {
            match samples {
                Ok((before, mut after, elapsed)) => {
                    add_node(&mut rows, &before.clients, take(&mut after.clients), elapsed);
                    reports.push((node, after));
                }
                Err(fault) => missing.push((node.addr.clone(), fault)),
            }
        }
        let mut rows: Vec<Row> = rows.into_values().filter(|row| row.requests > 0).collect();
        rows.sort_by_key(|row| Reverse((row.requests_per_s, row.requests)));
        rows.truncate(limit);
        let old_ca = OldCaUsers::find(&reports, missing.is_empty());
        let expiring =
            ExpiringCertificates::find(reports.iter().flat_map(|(_, report)| &report.certificates));
        Self { busiest: (missing.len() < nodes.len()).then_some(rows), missing, old_ca, expiring }
    }

    pub(super) fn text(&self) -> String {
        let header = [
            "CLIENT",
            "ADDRESS",
            "REQ/S",
            "BYTES/S",
            "REQUESTS",
            "BYTES IN",
            "BYTES OUT",
            "WATCHES",
            "LEASES",
        ];
        let cells = |row: &Row| {
            let socket =
                row.address.parse().ok().zip(row.port).map(|(ip, port)| SocketAddr::new(ip, port));
            [
                if row.name.is_empty() { "-".to_owned() } else { printable(row.name.as_bytes()) },
                socket
                    .map_or_else(|| printable(row.address.as_bytes()), |socket| socket.to_string()),
                grouped(row.requests_per_s),
                binary_size(row.bytes_per_s),
                grouped(row.requests),
                binary_size(row.received_bytes),
                binary_size(row.sent_bytes),
                grouped(row.watches),
                grouped(row.leases),
            ]
        };
        let busiest = self.busiest.as_ref().map(|rows| table(header, rows.iter().map(cells)));
        let old_ca = self.old_ca.as_ref().map(OldCaUsers::text);
        let parts = [busiest, self.expiring.text(), old_ca];
        parts.into_iter().flatten().flat_map(|part| ["\n".to_owned(), part]).collect()
    }

    pub(super) fn json(&self) -> Value {
        let missing: Vec<&String> = self.missing.iter().map(|(node, _)| node).collect();
        json!({
            "clients": self.busiest,
            "nodes_without_clients": missing,
            "expiring_certificates": self.expiring,
            "old_ca": self.old_ca,
        })
    }

    /// Why clients are missing, if some are.
    pub(super) fn note(&self) -> Option<String> {
        let (_, fault) = self.missing.first()?;
        let nodes: Vec<&str> = self.missing.iter().map(|(node, _)| node.as_str()).collect();
        Some(match self.busiest {
            Some(_) => format!("note: the clients of {} are missing: {fault}", nodes.join(", ")),
            None => format!("note: the clients are not shown: {fault}"),
        })
    }
}

/// Adds the clients of a node. One that the first sample lacks has connected since.
fn add_node(
    rows: &mut BTreeMap<(String, String), Row>,
    before: &[ClientUsage],
    after: Vec<ClientUsage>,
    elapsed: Duration,
) {
    let key = |usage: &ClientUsage| (usage.name.clone(), usage.address.clone());
    let counters = |usage: &ClientUsage| (usage.requests, usage.received_bytes + usage.sent_bytes);
    let before: BTreeMap<_, _> = before.iter().map(|usage| (key(usage), counters(usage))).collect();
    let rate = |now: u64, then| rounded(as_float(now.saturating_sub(then)) / elapsed.as_secs_f64());
    for usage in after {
        let (requests, bytes) = counters(&usage);
        let (requests_before, bytes_before) = before.get(&key(&usage)).copied().unwrap_or_default();
        let row = rows.entry(key(&usage)).or_default();
        row.requests_per_s += rate(requests, requests_before);
        row.bytes_per_s += rate(bytes, bytes_before);
        row.connections += usage.connections;
        row.requests += usage.requests;
        row.received_bytes += usage.received_bytes;
        row.sent_bytes += usage.sent_bytes;
        row.watches += usage.watches;
        row.leases += usage.leases;
        if usage.port != 0 && row.requests_at_port <= usage.requests {
            row.requests_at_port = usage.requests;
            row.port = u16::try_from(usage.port).ok();
        }
        (row.name, row.address) = (usage.name, usage.address);
    }
}
