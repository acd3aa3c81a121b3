//! Selects the cluster that a command acts on: one from a file, a copy with a port offset, or a
//! temporary one.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use raft_config::discovery::{self, Discovered, MADE, ports};
use raft_config::{ClusterSpec, TlsMode};
use serde_yaml::{Mapping, Value};

use crate::exit::{Failure, ProgramExit};
use crate::output;
use crate::process::run_dir::RunDir;
use crate::process::scratch_cluster::{ScratchCluster, check_dir};
use crate::system::{SystemFile, ids_for_ports};
use crate::verdict::results::write;

/// Options that select a cluster.
#[derive(Clone, Debug, Default, Args)]
pub(super) struct ClusterArgs {
    /// The cluster file
    ///
    /// [default: `RAFT_CONFIG`, ./cluster.yaml or ./configs/cluster.yaml; if that cluster is not
    /// running, falls back to the cluster created by `up` in this directory]
    #[arg(short = 'f', long, value_name = "FILE")]
    pub(super) config: Option<PathBuf>,
    #[command(flatten)]
    pub(super) offset: Offset,
}

/// Selects a second cluster from the same file.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(super) struct Offset {
    /// Use a second cluster from the same file, with separate data and all ports shifted by N
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..),
          hide_short_help = true)]
    pub(super) port_offset: Option<u16>,
}

impl ClusterArgs {
    /// Loads an existing cluster.
    pub(super) fn load(&self) -> Result<ClusterSpec, Failure> {
        if let Some(offset) = self.offset.port_offset {
            let config = self.load_file()?;
            let file = offset_dir(&config, offset).join("cluster.yaml");
            if !file.is_file() {
                let message = format!("cluster {} was never started on these ports", config.name);
                return Err(Failure::new(ProgramExit::NotReady, message)
                    .hint(format!("`chaos-ctl up --port-offset {offset}` starts it")));
            }
            return Ok(ClusterSpec::load(&file)?);
        }
        self.announce_substitution();
        match discovery::find(self.config.as_deref())? {
            Discovered::One(config) => Ok(*config),
            Discovered::Nothing => load_stopped()?.ok_or_else(missing_file_error),
            Discovered::Several(clusters) => {
                let files: Vec<String> =
                    clusters.iter().map(|config| config.path.display().to_string()).collect();
                let message = format!("{} clusters are running in this directory", files.len());
                let hint = format!("choose one with --config: {}", files.join(", "));
                Err(Failure::usage(message).hint(hint))
            }
        }
    }

    /// Loads a cluster in order to start it. Rejects data and log paths that rely on shell
    /// expansion, such as `~/raft`.
    pub(super) fn load_to_start(&self) -> Result<ClusterSpec, Failure> {
        let config = self.load_file()?;
        config.check_data_dirs()?;
        config.check_logs_dir()?;
        match self.offset.port_offset {
            Some(offset) => with_port_offset(&config, offset),
            None => Ok(config),
        }
    }

    /// Loads a cluster that need not have been started. Writes no files.
    pub(super) fn preview(&self) -> Result<ClusterSpec, Failure> {
        let Some(offset) = self.offset.port_offset else { return self.load() };
        let config = self.load_file()?;
        let mut copy = ClusterSpec::of_text(&config.path, &shifted_yaml(&config, offset)?)?;
        copy.runner.logs_dir = offset_dir(&config, offset).join("logs");
        Ok(copy)
    }

    /// Whether no cluster file was specified or found in the default locations.
    pub(super) fn has_no_file(&self) -> Result<bool, Failure> {
        let located = ClusterSpec::locate(self.config.as_deref())?;
        Ok(located.is_none() && self.offset.port_offset.is_none())
    }

    fn announce_substitution(&self) {
        if let Some(note) = ClusterSpec::substitution(self.config.as_deref()) {
            output::print_stderr(&format!("note: {note}"));
        }
    }

    fn load_file(&self) -> Result<ClusterSpec, Failure> {
        self.announce_substitution();
        let path = ClusterSpec::locate(self.config.as_deref())?;
        Ok(ClusterSpec::load(&path.ok_or_else(missing_file_error)?)?)
    }
}

fn missing_file_error() -> Failure {
    Failure::usage("cluster.yaml not found here or in configs/").hint(
        "specify the file with -f FILE or RAFT_CONFIG; `chaos-ctl init` prints one, and \
         `chaos-ctl up` works without one",
    )
}

/// Parses the name of a new cluster, which is used in paths.
pub(super) fn cluster_name(text: &str) -> Result<String, String> {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    if (1..=64).contains(&text.len()) && text.bytes().all(plain) && !text.starts_with(['.', '-']) {
        return Ok(text.to_owned());
    }
    let rule = "use 1 to 64 letters, digits, `_`, `.` or `-`, and do not start with `.` or `-`";
    Err(rule.to_owned())
}

/// The default name of a generated cluster.
const DEFAULT_NAME: &str = "local";

/// The cluster name for `up --slow`.
pub(super) const SLOW_NAME: &str = "slow-motion";

/// The cluster that `up` created here under this name, running or not.
fn load_generated(name: &str) -> Result<Option<ClusterSpec>, Failure> {
    let file = Path::new(".raft").join(name).join("cluster.yaml");
    if !discovery::is_made(&file) {
        return Ok(None);
    }
    Ok(Some(ClusterSpec::load(&file)?))
}

/// The default cluster that `up` has created here, or else the only one.
fn load_stopped() -> Result<Option<ClusterSpec>, Failure> {
    let dirs = std::fs::read_dir(".raft").into_iter().flatten().flatten();
    let dirs = dirs.filter(|dir| discovery::is_made(&dir.path().join("cluster.yaml")));
    let names: Vec<String> = dirs.filter_map(|dir| dir.file_name().into_string().ok()).collect();
    load_generated(if let [only] = &names[..] { only } else { DEFAULT_NAME })
}

/// Creates a cluster in `.raft/NAME` for a user without a cluster file, or reuses the existing one.
///
/// A new cluster has three nodes by default. It uses the default ports if they are free and neither
/// `nodes` nor `name` is given, and other free ports otherwise. `extra_yaml` is appended to its
/// file.
pub(super) fn create_cluster(
    system: &SystemFile,
    nodes: Option<u16>,
    name: Option<&str>,
    fresh: bool,
    extra_yaml: &str,
) -> Result<ClusterSpec, Failure> {
    let is_default = nodes.is_none() && name.is_none();
    let name = name.unwrap_or(DEFAULT_NAME);
    let dir = std::path::absolute(Path::new(".raft").join(name))
        .context("the current directory does not exist")?;
    if let Some(existing) = load_generated(name)? {
        check_system(&existing, system)?;
        if nodes.is_none_or(|nodes| existing.nodes.len() == usize::from(nodes)) {
            return Ok(existing);
        }
        if !fresh {
            let message =
                format!("{} contains a cluster of {} nodes", dir.display(), existing.nodes.len());
            let other = if name == SLOW_NAME { "" } else { "; --name creates another cluster" };
            let hint = format!("--fresh replaces it and removes its data{other}");
            return Err(Failure::usage(message).hint(hint));
        }
    }
    let nodes = nodes.unwrap_or(3);
    let settings =
        format!("storage: {{dir: 'n{{id}}'}}\nrunner: {{logs: {{dir: logs}}}}\n{extra_yaml}");
    let cluster = ScratchCluster {
        dir: &dir,
        header: MADE,
        hint: "choose another directory in .raft with --name",
        name,
        nodes,
        ids: nodes.max(ids_for_ports(system, nodes)),
        base_port: if is_default { ports::usual_base(nodes) } else { None },
        settings: &settings,
    };
    cluster.write()
}

/// Rejects a cluster whose data directories belong to another system, which would not understand
/// them, or whose data `--fresh` would then remove.
pub(super) fn check_system(config: &ClusterSpec, system: &SystemFile) -> Result<(), Failure> {
    let wanted = system.has_opaque_files().then_some(&system.name);
    let found = RunDir::for_cluster(config).foreign()?.map(|foreign| foreign.system);
    let has_data = config.nodes.iter().any(|node| node.data_dir.exists());
    if found.as_ref() == wanted || !has_data {
        return Ok(());
    }
    let found = found.as_deref().unwrap_or("raft-server");
    let message = format!("cluster {} has the data of {found}", config.name);
    Err(Failure::usage(message)
        .hint("pass that system with --system, or create another cluster with --name"))
}

fn offset_dir(config: &ClusterSpec, offset: u16) -> PathBuf {
    let run_dir = RunDir::for_cluster(config);
    let mut name = run_dir.dir().file_name().unwrap_or_default().to_owned();
    name.push(format!("-p{offset}"));
    run_dir.dir().with_file_name(name)
}

/// Creates a copy of the cluster on higher ports. Its cluster file is written to the run directory,
/// where every command finds it.
fn with_port_offset(config: &ClusterSpec, offset: u16) -> Result<ClusterSpec, Failure> {
    let yaml = shifted_yaml(config, offset)?;
    let dir = offset_dir(config, offset);
    check_dir(&dir, MADE, "choose another offset")?;
    let file = dir.join("cluster.yaml");
    // A supervisor may be using this directory. Its lock protects its cluster file.
    let _lock = RunDir::at(&dir).lock()?;
    let from = config.path.display();
    let text = format!("{MADE} --port-offset {offset}, and again each time, from {from}.\n{yaml}");
    write(&file, &text)?;
    Ok(ClusterSpec::load(&file)?)
}

/// The cluster file of the copy with this port offset.
fn shifted_yaml(config: &ClusterSpec, offset: u16) -> Result<String, Failure> {
    let mut yaml: Value = config.source().parse()?;
    move_ports(&mut yaml, config, offset).map_err(Failure::usage)?;
    Ok(serde_yaml::to_string(&yaml).map_err(anyhow::Error::from)?)
}

fn move_ports(yaml: &mut Value, config: &ClusterSpec, offset: u16) -> Result<(), String> {
    for address in config.nodes.iter().flat_map(|node| [&node.peer, &node.client, &node.http]) {
        shifted(address, offset)?;
    }
    let root = yaml.as_mapping_mut().ok_or("the file is not a mapping")?;
    let cluster = section(root, "cluster");
    cluster.insert("name".into(), format!("{}-p{offset}", config.name).into());
    let base = cluster
        .get("base_port")
        .and_then(Value::as_u64)
        .unwrap_or(raft_config::settings::BASE_PORT.into());
    cluster.insert("base_port".into(), (base + u64::from(offset)).into());
    if let TlsMode::On(files) = &config.tls {
        // The certificates contain the original name, and stay where they are.
        let tls = section(root, "tls");
        tls.insert("dir".into(), files.dir.display().to_string().into());
        tls.insert("name".into(), files.name.as_str().into());
    }
    section(root, "storage").insert("dir".into(), "n{id}".into());
    let runner = section(root, "runner");
    runner.insert("logs".into(), Mapping::from_iter([("dir".into(), "logs".into())]).into());
    // The new file is in another directory, which would break a relative server path.
    if let Some(bin) = config.runner.bin.as_ref().filter(|bin| bin.components().count() > 1) {
        runner.insert("bin".into(), bin.display().to_string().into());
    }
    let nodes = root.get_mut("nodes").and_then(Value::as_sequence_mut);
    for node in nodes.into_iter().flatten() {
        for key in ["addr", "peer", "client", "http"] {
            if let Some(Value::String(address)) = node.get_mut(key) {
                *address = shifted(address, offset)?;
            }
        }
    }
    Ok(())
}

/// Adds `offset` to the port. A value without a port, such as `off`, is unchanged.
fn shifted(address: &str, offset: u16) -> Result<String, String> {
    let Some((host, port)) = address.rsplit_once(':') else { return Ok(address.to_owned()) };
    let port = port.parse::<u16>().ok().and_then(|port| port.checked_add(offset));
    let port = port.ok_or_else(|| format!("--port-offset {offset} is too large for {address}"))?;
    Ok(format!("{host}:{port}"))
}

/// The mapping with this name. It is created if it is missing or empty.
fn section<'a>(root: &'a mut Mapping, name: &str) -> &'a mut Mapping {
    let entry = root.entry(name.into()).or_insert(Value::Null);
    if !entry.is_mapping() {
        *entry = Mapping::new().into();
    }
    entry.as_mapping_mut().expect("the entry was just set to a mapping")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn offset_moves_ports_and_data() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cluster.yaml");
        let yaml = "cluster: {name: demo, base_port: 7300}\nnodes:\n  - {id: 1}\n  - {id: 2, \
                    addr: '127.0.0.1:7500'}\n  - {id: 3, peer: '127.0.0.1:7001', client: \
                    '127.0.0.1:7101', http: '127.0.0.1:7201'}\nraft: {heartbeat: 40ms}\nrunner:\n";
        fs::write(&file, yaml).unwrap();
        let first = ClusterSpec::load(&file).unwrap();
        let second = with_port_offset(&first, 50).unwrap();
        assert_eq!(second.name, "demo-p50");
        for (one, other) in first.nodes.iter().zip(&second.nodes) {
            let pairs =
                [(&one.peer, &other.peer), (&one.client, &other.client), (&one.http, &other.http)];
            for (one, other) in pairs {
                let port = |text: &str| text.rsplit_once(':').unwrap().1.parse::<u16>().unwrap();
                assert_eq!(port(one) + 50, port(other));
            }
            assert_ne!(one.data_dir, other.data_dir);
            assert!(other.data_dir.starts_with(RunDir::for_cluster(&second).dir()));
        }
        assert_eq!(first.raft, second.raft);
        assert_ne!(RunDir::for_cluster(&first).dir(), RunDir::for_cluster(&second).dir());
        // With the second offset, only a default port is out of range.
        for offset in [60_000, 58_000] {
            assert!(with_port_offset(&first, offset).is_err());
            assert!(!offset_dir(&first, offset).exists());
        }
    }
}
