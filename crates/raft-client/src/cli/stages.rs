//! `status --stages`: a breakdown of write latency by stage.
//!
//! The histograms are cumulative since startup, so the client samples them twice and shows the
//! difference.

use std::time::Duration;

use futures_util::future::join_all;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::Deserializer;
use raft_api::pb::{Role, Stage, StatusResponse};
use raft_console::numbers::tenths_of_micros;
use raft_console::table::table;
use raft_sdk::Client;
use raft_sdk::internal::NodeStatus;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::format::{Format, line};
use super::status::role;
use super::survey::{Survey, name};
use super::{CommandOutput, Context, Failure};

/// Number of empty requests. Their median is the round-trip time.
const PINGS: usize = 200;

/// The stages of a write on the leader, in order.
const LEADER_STAGES: [&str; 4] = ["queue", "commit", "apply", "reply"];

/// Stages within `commit`: the leader writes to disk in parallel with the followers.
const DISK_STAGES: [&str; 3] = ["wal wait", "wal write", "fsync"];
const FOLLOW: &str = "follow";

/// A node's per-stage latency histograms for the measurement window.
struct NodeStages {
    node: NodeStatus,
    id: Option<u64>,
    stages: Vec<(String, Histogram<u64>)>,
}

/// The stages of a write on the leader, with their medians in nanoseconds.
struct StageMedians {
    leader: u64,
    /// The round-trip time of an empty request.
    round_trip: u64,
    stages: Vec<(&'static str, u64)>,
}

pub(super) async fn run(context: &Context, window: Duration) -> Result<CommandOutput, Failure> {
    let mut survey = Survey::prepare(context).await;
    let addrs = survey.addrs();
    let client = &context.client;
    let poll = async || join_all(addrs.iter().map(|addr| client.status_with_stages(addr))).await;
    survey.earlier = poll().await;
    sleep(window).await;
    survey.nodes = poll().await;
    let pairs = survey.nodes.iter().zip(&survey.earlier);
    let mut samples: Vec<NodeStages> = pairs
        .map(|(now, before)| NodeStages {
            node: now.clone(),
            id: survey.id(now),
            stages: stage_deltas(before.status.as_ref().ok(), now.status.as_ref().ok()),
        })
        .collect();
    samples.sort_by_key(|node| node.id.unwrap_or(u64::MAX));
    survey.sort();
    let medians = medians(client, &samples).await;
    let data = match context.format {
        Format::Json => line(&json(&samples, medians.as_ref(), window)),
        Format::Table | Format::Raw => rows(&samples).into_bytes(),
        Format::Text => text(&samples, medians.as_ref()).into_bytes(),
    };
    Ok(CommandOutput { code: survey.verdict().health.code(), ..CommandOutput::from_data(data) })
}

/// Subtracts a node's earlier histograms from its current ones. If the node restarted in between,
/// returns the current ones unchanged.
fn stage_deltas(
    before: Option<&StatusResponse>,
    now: Option<&StatusResponse>,
) -> Vec<(String, Histogram<u64>)> {
    let Some(now) = now else { return Vec::new() };
    let before = before.filter(|before| before.pid == now.pid && before.uptime_ms <= now.uptime_ms);
    let earlier = |name: &str| {
        before?.stages.iter().find(|stage| stage.name == name).and_then(decode_histogram)
    };
    let stages = now.stages.iter().filter_map(|stage| {
        let now = decode_histogram(stage)?;
        let mut delta = now.clone();
        let is_valid = earlier(&stage.name).is_none_or(|earlier| delta.subtract(&earlier).is_ok());
        Some((stage.name.clone(), if is_valid { delta } else { now }))
    });
    stages.collect()
}

/// `None` if the histogram cannot be read.
fn decode_histogram(stage: &Stage) -> Option<Histogram<u64>> {
    Deserializer::new().deserialize(&mut stage.histogram.as_ref()).ok()
}

impl NodeStages {
    fn median(&self, stage: &str) -> Option<u64> {
        let (_, histogram) = self.stages.iter().find(|(name, _)| name == stage)?;
        (!histogram.is_empty()).then(|| histogram.value_at_quantile(0.5))
    }

    fn is_leader(&self) -> bool {
        self.node.status.as_ref().is_ok_and(|report| report.role() == Role::Leader)
    }

    fn term(&self) -> u64 {
        self.node.status.as_ref().map_or(0, |report| report.term)
    }
}

/// The stage medians, if there is a leader and it handled writes during the window.
async fn medians(client: &Client, samples: &[NodeStages]) -> Option<StageMedians> {
    let leader = samples.iter().filter(|node| node.is_leader()).max_by_key(|node| node.term())?;
    let stages = LEADER_STAGES.iter().map(|stage| Some((*stage, leader.median(stage)?)));
    let stages = stages.collect::<Option<Vec<_>>>()?;
    let mut round_trips = Vec::with_capacity(PINGS);
    for _ in 0..PINGS {
        round_trips.push(client.knock(&leader.node.addr).await.ok()?);
    }
    round_trips.sort_unstable();
    let round_trip = u64::try_from(round_trips[PINGS / 2].as_nanos()).unwrap_or(u64::MAX);
    Some(StageMedians { leader: leader.id?, round_trip, stages })
}

impl StageMedians {
    fn sum(&self) -> u64 {
        self.stages
            .iter()
            .map(|(_, nanos)| nanos)
            .fold(self.round_trip, |sum, nanos| sum.saturating_add(*nanos))
    }
}

fn text(samples: &[NodeStages], medians: Option<&StageMedians>) -> String {
    let rows = rows(samples);
    let Some(medians) = medians else {
        return format!("{rows}no leader executed a write during the measurement\n");
    };
    let (leading, following): (Vec<&NodeStages>, Vec<&NodeStages>) =
        samples.iter().partition(|node| node.id == Some(medians.leader));
    let stages: Vec<String> = medians
        .stages
        .iter()
        .map(|(stage, nanos)| format!(" + {stage} {}", tenths_of_micros(*nanos)))
        .collect();
    let disk: u64 = DISK_STAGES.iter().filter_map(|stage| leading.first()?.median(stage)).sum();
    let followers: Vec<String> = following
        .iter()
        .filter_map(|node| {
            Some(format!("{} {}", name(node.id), tenths_of_micros(node.median(FOLLOW)?)))
        })
        .collect();
    format!(
        "{rows}median write stages on {} in \u{b5}s: network and client {}{} = {}\n\
         commit includes, in parallel: {} on the leader {}; {FOLLOW} {}, and the network time\n",
        name(Some(medians.leader)),
        tenths_of_micros(medians.round_trip),
        stages.concat(),
        tenths_of_micros(medians.sum()),
        DISK_STAGES.join(" + "),
        tenths_of_micros(disk),
        if followers.is_empty() { "not measured".to_owned() } else { followers.join(", ") },
    )
}

/// A row for each stage that a node measured.
fn rows(samples: &[NodeStages]) -> String {
    let rows = samples.iter().flat_map(|sample| {
        let role_label = match &sample.node.status {
            Ok(report) => role(report).to_owned(),
            Err(fault) => format!("DOWN: {fault}"),
        };
        let node = [name(sample.id), role_label];
        let measured = sample.stages.iter().filter(|(_, histogram)| !histogram.is_empty());
        let mut rows: Vec<[String; 7]> = measured
            .map(|(stage, histogram)| {
                let [node, role_label] = node.clone();
                let at = |quantile| tenths_of_micros(histogram.value_at_quantile(quantile));
                let max = tenths_of_micros(histogram.max());
                [
                    node,
                    role_label,
                    stage.clone(),
                    histogram.len().to_string(),
                    at(0.5),
                    at(0.99),
                    max,
                ]
            })
            .collect();
        if rows.is_empty() {
            let [node, role_label] = node;
            let dash = || "-".to_owned();
            rows.push([node, role_label, dash(), dash(), dash(), dash(), dash()]);
        }
        rows
    });
    table(["NODE", "ROLE", "STAGE", "COUNT", "P50 \u{b5}s", "P99 \u{b5}s", "MAX \u{b5}s"], rows)
}

fn json(samples: &[NodeStages], medians: Option<&StageMedians>, window: Duration) -> Value {
    let nodes = samples.iter().map(|sample| {
        let report = sample.node.status.as_ref().ok();
        let fault = sample.node.status.as_ref().err();
        let stages = sample.stages.iter().map(|(stage, histogram)| {
            let at = |quantile| (!histogram.is_empty()).then(|| histogram.value_at_quantile(quantile));
            json!({
                "name": stage,
                "count": histogram.len(),
                "p50_ns": at(0.5),
                "p99_ns": at(0.99),
                "max_ns": at(1.0),
            })
        });
        json!({
            "id": sample.id,
            "addr": sample.node.addr,
            "error": fault.map(|fault| json!({ "kind": fault.kind.name(), "message": fault.to_string() })),
            "role": report.map(|report| role(report).to_ascii_lowercase()),
            "stages": stages.collect::<Vec<_>>(),
        })
    });
    let stage = |(name, nanos): &(&str, u64)| json!({ "name": name, "p50_ns": nanos });
    json!({
        "schema": "raft-stages/1",
        "window_ms": u64::try_from(window.as_millis()).unwrap_or(u64::MAX),
        "nodes": nodes.collect::<Vec<_>>(),
        "write": medians.map(|medians| json!({
            "leader": medians.leader,
            "wire_and_client_ns": medians.round_trip,
            "stages": medians.stages.iter().map(stage).collect::<Vec<_>>(),
            "sum_ns": medians.sum(),
        })),
    })
}
