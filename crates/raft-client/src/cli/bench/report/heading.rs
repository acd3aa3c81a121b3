//! The first lines of every report: the workload and the cluster.

use std::fmt::{self, Write as _};

use chaos_files::load_report::{Cluster, Load, LoadReport};
use raft_console::numbers::{counted, grouped, rounded};

pub(super) fn write(out: &mut String, summary: &LoadReport) -> fmt::Result {
    writeln!(out, "{}{}", clients(&summary.load), connections(summary))?;
    writeln!(out, "{}", cluster(summary))
}

fn clients(load: &Load) -> String {
    let plural = if load.rate_per_s.map(rounded) == Some(1) { "" } else { "s" };
    let requests = match load.mix.as_str() {
        "put" => format!("write{plural}"),
        "get" => format!("read{plural}"),
        "append" => format!("append{plural}"),
        mix => format!("request{plural} ({mix})"),
    };
    let clients = counted(load.concurrency, "client");
    let mut text = match (load.rate_per_s, load.concurrency) {
        (None, 1) => format!("1 client sends {requests} as fast as it can"),
        (None, _) => format!("{clients} send {requests}, each as fast as it can"),
        (Some(rate), 1) => {
            format!("1 client sends {} {requests} per second", grouped(rounded(rate)))
        }
        (Some(rate), _) => {
            format!("{} {requests} per second from up to {clients}", grouped(rounded(rate)))
        }
    };
    if load.arrivals.as_deref() == Some("poisson") {
        text += ", at random times";
    }
    if load.pipeline > 1 {
        text = format!("{text}, with {} requests in flight per client", load.pipeline);
    }
    text
}

fn connections(summary: &LoadReport) -> String {
    match summary.connections_used {
        None | Some(0) => String::new(),
        Some(1) if summary.load.concurrency > 1 => ", over 1 shared connection".to_owned(),
        Some(count) => format!(", over {}", counted(count, "connection")),
    }
}

fn cluster(summary: &LoadReport) -> String {
    let Cluster { name, nodes, up, leader, .. } = &summary.cluster;
    if summary.load.has_clients() && name == Cluster::OF_CLIENTS {
        return format!("at the start, {up} of {nodes} --client commands returned `ok`");
    }
    let mut text = format!("cluster `{name}` has {}", counted(*nodes, "node"));
    // For etcd, only the members in `--endpoints` are queried.
    if up < nodes && summary.load.has_clients() {
        text = format!("{text}, {up} serving");
    } else if up < nodes && summary.load.system != "etcd" {
        text = format!("{text}, {up} reachable");
    }
    if *leader != 0 {
        text = format!("{text}; at the start, node n{leader} was the leader");
    }
    text
}

/// The workload settings that only the full report shows.
pub(super) fn write_details(out: &mut String, load: &Load) -> fmt::Result {
    let Load { key_bytes, value_bytes_min, value_bytes_max, key_choice, seed, .. } = load;
    let sizes = if value_bytes_min == value_bytes_max {
        format!("{value_bytes_min}")
    } else {
        format!("{value_bytes_min}-{value_bytes_max}")
    };
    let keys = if load.writes_once() {
        "a new key for each write".to_owned()
    } else if load.has_clients() && load.mix == "append" {
        "one list".to_owned()
    } else {
        format!("{} of at least {key_bytes} B, {key_choice}", counted(load.keys, "key"))
    };
    writeln!(out, "{keys}; values of {sizes} B; seed {seed}")?;
    if !load.has_clients() && (load.consistency != "linearizable" || load.read_from != "leader") {
        writeln!(out, "{} reads, from {}", load.consistency, load.read_from)?;
    }
    Ok(())
}
