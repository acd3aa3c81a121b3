//! Locates a system's server binary, and assigns directories and ports to its nodes.

use std::collections::BTreeMap;
use std::path::Path;

use raft_config::ClusterSpec;

use super::{CLIENT_PORT, NodeLayout, PROGRAM, SystemFile, node_config};
use crate::NodeId;
use crate::exit::Failure;
use crate::process::binaries;

/// The number of ports that the cluster file assigns to each node.
const PORTS_PER_ID: usize = 3;

/// How many node IDs must be reserved to provide enough ports for a system.
pub(crate) fn ids_for_ports(file: &SystemFile, nodes: u16) -> u16 {
    let rounds = file.ports.names.len().div_ceil(PORTS_PER_ID);
    nodes * u16::try_from(rounds).expect("a file has few ports") * port_stride(file)
}

/// The stride between two nodes' free ports. It leaves a gap for ports such as `CLIENT + 1`.
fn port_stride(file: &SystemFile) -> u16 {
    if file.ports.formulas.is_empty() { 1 } else { 5 }
}

/// Resolves the [`PROGRAM`] setting, if any, to the binary's path.
pub(super) fn find_binary(file: &mut SystemFile, bin: Option<&Path>) -> Result<(), Failure> {
    let Some(setting) = file.settings.get_mut(PROGRAM) else {
        if bin.is_none() {
            return Ok(());
        }
        let message = format!("--bin requires a {PROGRAM} setting, but {} has none", file.name);
        return Err(Failure::usage(message));
    };
    let name = bin.unwrap_or(Path::new(setting));
    let found = if bin.is_none() && name.components().count() == 1 {
        binaries::find(name, binaries::exe_dir())
    } else {
        std::path::absolute(name).ok().filter(|path| path.is_file())
    };
    let found = found.ok_or_else(|| {
        Failure::usage(format!("binary {} not found", name.display()))
            .hint("install it, or specify its path with --bin")
    })?;
    *setting = found.display().to_string();
    Ok(())
}

pub(super) fn assign(
    file: &SystemFile,
    config: &ClusterSpec,
) -> Result<BTreeMap<u64, NodeLayout>, Failure> {
    let mut layouts = BTreeMap::new();
    for node in &config.nodes {
        let dir = node.data_dir.clone();
        let ports = node_ports(file, config, node.id)?;
        layouts.insert(node.id.0, NodeLayout { data: dir.join("data"), dir, ports });
    }
    Ok(layouts)
}

/// A node's ports, in file order. [`CLIENT_PORT`] is the client port from the cluster file. If
/// three ports are not enough, the node borrows those of a higher ID.
pub(super) fn node_ports(
    file: &SystemFile,
    config: &ClusterSpec,
    id: NodeId,
) -> Result<Vec<u16>, Failure> {
    let mut ports = Vec::new();
    for round in 0..file.ports.names.len().div_ceil(PORTS_PER_ID) {
        let slot = id.0 - 1 + (round * config.nodes.len()) as u64;
        let node = node_config(config, NodeId(1 + slot * u64::from(port_stride(file))))?;
        let port = |address: &String| address.rsplit(':').next()?.parse::<u16>().ok();
        let all = [&node.client, &node.peer, &node.http].map(port);
        ports.extend(all.map(|port| port.expect("an address ends with its port")));
    }
    ports.truncate(file.ports.names.len());
    ports.swap(0, file.ports.names.iter().position(|name| name == CLIENT_PORT).unwrap_or(0));
    let numbers = file.ports.numbers(id.0, &ports);
    numbers.map_err(|(name, message)| Failure::usage(format!("port {name}: {message}")))
}
