//! Prepares a cluster for fault injection before its nodes start: link proxies, simulated disks,
//! and adjustable wall clocks.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::Context as _;
use chaos_files::disk::Ledger;
use chaos_intercept::Disk;
use chaos_net::Net;
use raft_config::ClusterSpec;

use super::machine::MachineLimits;
use super::network::Network;
use super::proxies::{Proxies, RedirectedNet};
use super::simulated_disks::SimulatedDisks;
use crate::NodeId;
use crate::exit::Failure;
use crate::plan::{Fault, Requirement, Scenario};
use crate::process::shell::{LauncherShell, Shell};
use crate::supervisor::cluster::ExtraLaunchOptions;
use crate::system::adapter::Injection;
use crate::system::exe_path;
use crate::system::{System, node_config};

pub(super) const NO_FAKETIME: &str =
    "libfaketime is not installed (Debian: apt-get install libfaketime)";

/// The fault injection mechanisms available in a run.
#[derive(Debug, Default)]
pub(crate) struct Capabilities {
    /// The link proxies, one set per peer port.
    pub(crate) nets: Vec<Box<dyn Proxies>>,
    /// Whether each node runs under a launcher, a wrapper process that intercepts its connections
    /// and fsyncs. Such a node may send in either direction over a connection, and may leave some
    /// links unused.
    pub(super) is_intercepted: bool,
    /// The faults that the proxies apply.
    pub(super) network: Network,
    /// The simulated disks, if the nodes have them.
    pub(crate) disks: Option<SimulatedDisks>,
    /// The directory that holds the clock offset files, if the clocks are adjustable.
    pub(crate) clocks: Option<PathBuf>,
    /// Runs the scripts of custom faults, if the system has any.
    pub(crate) shell: Option<Box<dyn Shell>>,
    /// Why certain fault types are unavailable.
    pub(crate) missing: BTreeMap<&'static str, String>,
    /// The faults that this machine cannot inject.
    pub(super) machine: MachineLimits,
    /// The additional arguments and environment of each node.
    pub(crate) extra: BTreeMap<NodeId, ExtraLaunchOptions>,
    /// The system under test.
    pub(crate) system: System,
}

impl Capabilities {
    /// Prepares a scenario's faults for node IDs 1 to `ids`. Files are written to `dir`.
    pub(crate) async fn prepare(
        scenario: &Scenario,
        config: &ClusterSpec,
        ids: u16,
        seed: u64,
        dir: &Path,
        system: System,
        machine: MachineLimits,
    ) -> Result<Self, Failure> {
        let mut capabilities = Self { machine, system, ..Self::default() };
        if !capabilities.system.file.faults.is_empty() {
            let shell = LauncherShell::new(exe_path()?).context("could not start a thread")?;
            capabilities.shell = Some(Box::new(shell));
        }
        let ids: BTreeSet<u64> = (1..=u64::from(ids)).collect();
        if capabilities.system.adapter().injection() == Injection::Launcher {
            let needs = |requirement| scenario.requires(requirement);
            let names = [scenario.strict_names, scenario.strict_renames];
            capabilities.add_interception(needs, names, &ids, seed, dir).await?;
            return Ok(capabilities);
        }
        if scenario.requires(Requirement::Net) {
            capabilities.add_net(config, &ids, seed).await?;
        }
        if scenario.requires(Requirement::Disk) {
            capabilities.add_disks(&dir.join("disks"), &ids, seed)?;
        }
        if scenario.requires(Requirement::Clock) {
            capabilities.add_clocks(&dir.join("clocks"), &ids)?;
        }
        if scenario.requires(Requirement::Log) {
            for id in ids {
                let extra = capabilities.extra(id);
                extra.piped = true;
                // More log output fills the pipe sooner.
                extra.env.push(("RUST_LOG".to_owned(), "debug".to_owned()));
            }
        }
        Ok(capabilities)
    }

    /// Prepares the faults that a user may inject manually: proxies on all links, and simulated
    /// disks.
    pub(crate) async fn for_commands(
        config: &ClusterSpec,
        system: System,
        seed: u64,
        dir: &Path,
    ) -> Result<Self, Failure> {
        let machine = MachineLimits::probe(&system.file, dir)?;
        let mut capabilities = Self { machine, system, ..Self::default() };
        let ids = config.nodes.iter().map(|node| node.id.0).collect();
        if capabilities.system.adapter().injection() == Injection::Launcher {
            capabilities.add_interception(|_all| true, [false; 2], &ids, seed, dir).await?;
        } else {
            capabilities.add_net(config, &ids, seed).await?;
            capabilities.add_disks(&dir.join("disks"), &ids, seed)?;
        }
        Ok(capabilities)
    }

    /// A cluster whose nodes can only be stopped and paused.
    pub(crate) fn without_faults(system: System) -> Self {
        Self { system, ..Self::default() }
    }

    /// Makes the data of a started cluster durable, so that a power loss drops only later writes.
    pub(crate) fn settle_disks(&self) -> Result<(), Failure> {
        let Some(disks) = &self.disks else { return Ok(()) };
        self.system.check_data_location()?;
        disks.keep_all()
    }

    /// Records a file that the nodes wrote after `since`, and that is out of reach of disk faults.
    pub(crate) fn record_writes_outside_disks(&mut self, since: SystemTime) {
        if self.disks.is_some()
            && let Some(reason) = self.system.write_outside_data(since)
        {
            self.missing.insert("other files", reason);
        }
    }

    /// Why this run cannot inject a fault, and whether the run therefore cannot pass. `None` if it
    /// can inject the fault.
    pub(super) fn skip_reason(&self, fault: &Fault) -> Option<(&str, bool)> {
        if let Some(reason) = self.system.file.adapter().unsupported_reason(fault) {
            return Some((reason, false));
        }
        // libfaketime is optional: a scenario that depends on clock faults lists them in `needs`.
        if let Some(reason) = self.machine.unsupported_reason(fault) {
            return Some((reason, fault.needs() != Requirement::Clock));
        }
        match fault.needs() {
            Requirement::Net if self.nets.is_empty() => Some(("no proxies", false)),
            Requirement::Disk if self.disks.is_none() => Some(("no simulated disks", false)),
            _ => None,
        }
    }

    /// The disk counters of those nodes that have published them.
    pub(crate) fn ledgers(&self, nodes: &BTreeSet<NodeId>) -> BTreeMap<NodeId, Ledger> {
        let Some(disks) = &self.disks else { return BTreeMap::new() };
        nodes.iter().filter_map(|id| Some((*id, disks.ledger(*id)?))).collect()
    }

    fn extra(&mut self, id: u64) -> &mut ExtraLaunchOptions {
        self.extra.entry(NodeId(id)).or_default()
    }

    async fn add_net(
        &mut self,
        config: &ClusterSpec,
        ids: &BTreeSet<u64>,
        seed: u64,
    ) -> Result<(), Failure> {
        let net = Net::new(seed);
        let mut targets = BTreeMap::new();
        for &id in ids {
            targets.insert(id, parse_address(&node_config(config, NodeId(id))?.peer)?);
        }
        for link in chaos_net::partition::all(ids) {
            let target = targets[&link.to];
            let added = net.add(link, None, target).await;
            let address = added
                .map_err(|error| Failure::usage(format!("could not start a proxy: {error}")))?;
            let dial = format!("{}={address}", link.to);
            self.extra(link.from).args.extend([OsString::from("--dial"), dial.into()]);
        }
        self.nets.push(Box::new(net));
        Ok(())
    }

    /// Prepares link and disk faults for nodes without built-in fault injection. The launchers
    /// redirect connections to the proxies, and copy the data that the nodes fsync.
    async fn add_interception(
        &mut self,
        needs: impl Fn(Requirement) -> bool,
        [strict_names, strict_renames]: [bool; 2],
        ids: &BTreeSet<u64>,
        seed: u64,
        dir: &Path,
    ) -> Result<(), Failure> {
        self.is_intercepted = true;
        let needs_net = needs(Requirement::Net) && self.machine.links.is_none();
        let needs_disk = needs(Requirement::Disk) && self.machine.syncs.is_none();
        let proxied_ports = if needs_net { self.system.file.ports.names.len() } else { 0 };
        for port in 0..proxied_ports {
            self.add_redirects(port, ids, seed, dir.join("refusals")).await?;
        }
        for &id in ids.iter().filter(|_| needs_net) {
            let direct = dir.join("refusals").join(format!("direct-n{id}"));
            std::fs::create_dir_all(&direct).map_err(|error| {
                Failure::usage(format!("could not create {}: {error}", direct.display()))
            })?;
            self.extra(id).launcher.direct = Some(direct);
        }
        if needs_disk {
            let mut disks = SimulatedDisks::prepare(&dir.join("disks"), ids, seed)?;
            for (id, layout) in self.system.layouts().clone() {
                let is_strict = self.system.file.strict_names || strict_names;
                let disk = Disk {
                    data: layout.data,
                    dir: disks.control_dir(NodeId(id)),
                    strict_names: is_strict || strict_renames,
                    keeps_new_files: !is_strict,
                };
                disks.intercept(NodeId(id), disk.clone());
                self.extra(id).launcher.disk = Some(disk);
            }
            self.disks = Some(disks);
        }
        Ok(())
    }

    /// Starts proxies for the port at this index in the system file.
    async fn add_redirects(
        &mut self,
        port: usize,
        ids: &BTreeSet<u64>,
        seed: u64,
        refusals: PathBuf,
    ) -> Result<(), Failure> {
        std::fs::create_dir_all(&refusals).map_err(|error| {
            Failure::usage(format!("could not create {}: {error}", refusals.display()))
        })?;
        let net = Net::without_idle_connections(seed.wrapping_add(port as u64));
        let targets = self.system.addresses(port);
        let mut addresses = BTreeMap::new();
        for link in chaos_net::partition::all(ids) {
            let target = targets[&link.to];
            let added = net.add(link, Some(SocketAddr::new(target.ip(), 0)), target).await;
            let proxy = added
                .map_err(|error| Failure::usage(format!("could not start a proxy: {error}")))?;
            addresses.insert(link, proxy);
            let launcher = &mut self.extra(link.from).launcher;
            launcher.redirects.insert(target.port(), proxy);
            launcher.refusals = Some(refusals.clone());
        }
        self.nets.push(Box::new(RedirectedNet { net, addresses, refusals }));
        Ok(())
    }

    fn add_disks(&mut self, dir: &Path, ids: &BTreeSet<u64>, seed: u64) -> Result<(), Failure> {
        let disks = SimulatedDisks::prepare(dir, ids, seed)?;
        for &id in ids {
            let control_dir = disks.control_dir(NodeId(id)).into_os_string();
            self.extra(id).args.extend([OsString::from("--debug-faults"), control_dir]);
        }
        self.disks = Some(disks);
        Ok(())
    }

    fn add_clocks(&mut self, dir: &Path, ids: &BTreeSet<u64>) -> Result<(), Failure> {
        let Some(library) = faketime() else {
            self.missing.insert("clock", NO_FAKETIME.to_owned());
            return Ok(());
        };
        let failed = |error: std::io::Error| {
            Failure::usage(format!("could not write to {}: {error}", dir.display()))
        };
        std::fs::create_dir_all(dir).map_err(failed)?;
        for &id in ids {
            let file = dir.join(format!("n{id}"));
            std::fs::write(&file, "+0\n").map_err(failed)?;
            let file = std::path::absolute(file).map_err(failed)?;
            let env = [
                ("LD_PRELOAD", library.display().to_string()),
                ("FAKETIME_TIMESTAMP_FILE", file.display().to_string()),
                ("FAKETIME_NO_CACHE", "1".to_owned()),
                ("DONT_FAKE_MONOTONIC", "1".to_owned()),
            ];
            let env = env.map(|(name, value)| (name.to_owned(), value));
            self.extra(id).env.extend(env);
        }
        self.clocks = Some(dir.to_owned());
        Ok(())
    }
}

fn parse_address(address: &str) -> Result<SocketAddr, Failure> {
    address.parse().map_err(|_no_address| {
        Failure::usage(format!("a link to {address} requires a numeric address"))
    })
}

/// The path of libfaketime, if it is installed.
pub(crate) fn faketime() -> Option<PathBuf> {
    let multiarch = format!("/usr/lib/{}-linux-gnu/faketime", std::env::consts::ARCH);
    let dirs =
        [multiarch.as_str(), "/usr/lib/faketime", "/usr/lib64/faketime", "/usr/local/lib/faketime"];
    let mut files = dirs.iter().map(|dir| Path::new(dir).join("libfaketimeMT.so.1"));
    files.find(|file| file.is_file())
}
