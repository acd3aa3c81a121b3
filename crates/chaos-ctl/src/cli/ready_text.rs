//! The banner that `chaos-ctl up` prints once the cluster is ready. The leader comes first.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use raft_config::ClusterSpec;
use raft_config::discovery::{self, Discovered};
use raft_console::table::table_within;

use super::status_text::leads;
use crate::NodeId;
use crate::events::{HumanMicros, counted, micros};
use crate::output::{TextWidth, quoted};
use crate::system::System;

/// The columns that a narrow terminal does not show: the peer address and the data directory.
const OPTIONAL_COLUMNS: [&str; 2] = ["peer", "data"];

/// A cluster that is ready.
pub(super) struct ReadyBanner<'a> {
    pub(super) config: &'a ClusterSpec,
    pub(super) system: &'a System,
    /// The leader and its term, which is 0 if the nodes report none.
    pub(super) leader: Option<(u64, u64)>,
    /// The startup time.
    pub(super) took: Duration,
    /// Additional details, such as the server binary.
    pub(super) details: String,
    pub(super) pids: BTreeMap<NodeId, i32>,
    /// The name that this binary was invoked with.
    pub(super) binary: String,
    /// A `raft-client` command to suggest for this cluster, and its arguments.
    pub(super) suggested_command: [&'static str; 2],
}

impl ReadyBanner<'_> {
    pub(super) fn text(&self, width: TextWidth) -> String {
        let name = &self.config.name;
        let nodes = counted(self.config.nodes.len(), "node");
        let took = HumanMicros(micros(self.took));
        let about = format!("cluster {name}, {nodes}, ready in {took}, {}\n", self.details);
        let mut lines: Vec<String> = self
            .leader
            .iter()
            .map(|(leader, term)| leads(*leader, Some(*term).filter(|term| *term > 0)))
            .collect();
        lines.push(width.fold(&about, 2));
        lines.extend(self.nodes(width));
        lines.push(format!("\n{}", self.next_commands()));
        lines.join("\n")
    }

    fn nodes(&self, width: TextWidth) -> Vec<String> {
        let pid = |id| self.pids.get(&id).map_or_else(|| "-".to_owned(), ToString::to_string);
        let layouts = self.system.layouts();
        if !layouts.is_empty() {
            let rows = self.system.main_addresses().into_iter().map(|(id, address)| {
                let data = relative_path(&layouts[&id].data);
                [format!("n{id}"), pid(NodeId(id)), address.to_string(), data]
            });
            return table_within(["node", "pid", "client", "data"], rows, width, &["data"]);
        }
        let header = ["node", "pid", "peer", "client", "http", "data"];
        let rows = self.config.nodes.iter().map(|node| {
            [
                node.id.to_string(),
                pid(node.id),
                node.peer.clone(),
                node.client.clone(),
                node.http.clone(),
                relative_path(&node.data_dir),
            ]
        });
        table_within(header, rows, width, &OPTIONAL_COLUMNS)
    }

    /// Suggested commands for this cluster. They are not wrapped, so that they can be copied.
    fn next_commands(&self) -> String {
        // Without a slash, the shell would look the binary up in `PATH`.
        let short =
            Some(relative_path(Path::new(&self.binary))).filter(|short| short.contains('/'));
        let binary = short.as_ref().unwrap_or(&self.binary);
        let client = Path::new(binary).with_file_name("raft-client");
        let client = quoted(&client.to_string_lossy());
        let binary = quoted(binary);
        let file = if is_discoverable(self.config) {
            String::new()
        } else {
            format!(" --config {}", quoted(&relative_path(&self.config.path)))
        };
        let [command, arguments] = self.suggested_command;
        format!(
            "try     {client} {command}{file}{arguments}\n\
             state   {binary} status{file}\n\
             logs    {binary} logs --follow{file}\n\
             stop    {binary} down{file}"
        )
    }
}

/// Whether commands in this directory find the cluster without an option, even from another
/// terminal.
fn is_discoverable(config: &ClusterSpec) -> bool {
    std::env::var_os("RAFT_CONFIG").is_none_or(|value| value.is_empty())
        && matches!(discovery::find(None), Ok(Discovered::One(found)) if found.path == config.path)
}

/// The path relative to the current directory, if it is below this directory.
pub(super) fn relative_path(path: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(here).unwrap_or(path).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::expect_view;

    #[test]
    fn a_ready_cluster_begins_with_its_leader() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cluster.yaml");
        let yaml = "cluster: {name: demo}\nnodes: [{id: 1}, {id: 2}, {id: 3}]\n";
        std::fs::write(&file, yaml).unwrap();
        let mut config = ClusterSpec::load(&file).unwrap();
        config.path = "/srv/demo/cluster.yaml".into();
        for node in &mut config.nodes {
            node.data_dir = format!("/srv/demo/{}", node.id).into();
        }
        let ready = ReadyBanner {
            config: &config,
            system: &System::default(),
            leader: Some((2, 4)),
            took: Duration::from_millis(480),
            details: "no data yet, target/release/raft-server".to_owned(),
            pids: [(NodeId(1), 4219), (NodeId(2), 4220)].into(),
            binary: "target/release/chaos-ctl".to_owned(),
            suggested_command: ["bench", " -c 10 -z 30s --verify"],
        };
        expect_view("up.txt", |width| ready.text(width));
    }

    #[test]
    fn suggested_commands_are_quoted() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cluster.yaml");
        std::fs::write(&file, "cluster: {name: demo}\nnodes: [{id: 1}]\n").unwrap();
        let mut config = ClusterSpec::load(&file).unwrap();
        config.path = "/My Projects/shop.yaml".into();
        let ready = ReadyBanner {
            config: &config,
            system: &System::default(),
            leader: None,
            took: Duration::ZERO,
            details: String::new(),
            pids: BTreeMap::new(),
            binary: "/My Tools/chaos-ctl".to_owned(),
            suggested_command: ["get", " k"],
        };
        let commands = ready.next_commands();
        for expected in [
            "'/My Tools/raft-client' get --config '/My Projects/shop.yaml' k\n",
            "'/My Tools/chaos-ctl' down --config '/My Projects/shop.yaml'",
        ] {
            assert!(commands.contains(expected), "{commands}");
        }
    }
}
