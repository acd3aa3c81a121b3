//! The processes, links and clients of the fake cluster.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use chaos_net::{Counters, Cut, Link, NetError};
use chaos_protocol::{Answer, ClientError, Request};
use futures_util::future::BoxFuture;
use nix::sys::signal::Signal;
use tokio::time::{Instant, sleep_until};

use super::fake_cluster::{Defect, FakeCluster, Node, OnDamage};
use crate::NodeId;
use crate::faults::proxies::{LinkState, Proxies};
use crate::process::node_process::Exit;
use crate::process::procfs::ProcessIdentity;
use crate::process::spawner::Spawner;
use crate::supervisor::Supervised;
use crate::system::scripted::probes::{Connector, NodeClient};

/// The content of each node's data file.
const DATA: &str = "bench-000000ab-0003-1 and enough text to keep the key out of the last write";

/// A node without a process.
#[derive(Debug)]
pub(super) struct FakeNode {
    id: NodeId,
    cluster: FakeCluster,
    log: PathBuf,
    data_file: PathBuf,
    /// When the node notices that its data file is damaged.
    exits_at: Option<Instant>,
    /// Set until the supervisor has seen the exit.
    identity: Option<ProcessIdentity>,
    is_frozen: bool,
    ending: Option<Signal>,
    status: Option<ExitStatus>,
}

impl FakeNode {
    pub(super) fn new(id: NodeId, cluster: FakeCluster, log: PathBuf, data_dir: &Path) -> Self {
        let data_file = data_dir.join("keys");
        std::fs::write(&data_file, DATA).unwrap();
        Self {
            id,
            cluster,
            log,
            data_file,
            exits_at: None,
            identity: None,
            is_frozen: false,
            ending: None,
            status: None,
        }
    }

    /// The time until the starting node exits because of its data file, if it does.
    fn check_data(&self) -> Option<Duration> {
        if std::fs::read(&self.data_file).unwrap() == DATA.as_bytes() {
            return None;
        }
        match self.cluster.model().behavior.on_damage {
            OnDamage::Ignores => None,
            OnDamage::Exits(after) => Some(after),
            OnDamage::Breaks => std::fs::write(&self.data_file, "").map(|()| Duration::ZERO).ok(),
        }
    }

    fn update(&self, change: impl FnOnce(&mut Node)) {
        change(self.cluster.model().nodes.get_mut(&self.id.0).unwrap());
    }

    fn terminate(&mut self, wait_status: i32) {
        self.status.get_or_insert(ExitStatus::from_raw(wait_status));
        self.update(|node| node.is_running = false);
    }
}

impl Supervised for FakeNode {
    fn start<'a>(&'a mut self, _: &'a Spawner) -> BoxFuture<'a, io::Result<()>> {
        // No real process has this boot ID, so none is mistaken for the node.
        self.identity =
            Some(ProcessIdentity { pid: i32::MAX, start_ticks: 0, boot: "fake".into() });
        self.update(|node| {
            node.is_running = true;
            node.is_paused = false;
            node.starts += 1;
        });
        if !self.data_file.exists() {
            std::fs::create_dir_all(self.data_file.parent().unwrap()).unwrap();
            std::fs::write(&self.data_file, DATA).unwrap();
            self.update(|node| node.wiped_at.push(Instant::now()));
        }
        self.exits_at = self.check_data().map(|after| Instant::now() + after);
        let mut model = self.cluster.model();
        if model.nodes[&self.id.0].starts > 1 {
            model.restarted_at.get_or_insert_with(Instant::now);
        }
        if model.shows(self.id.0, Defect::Panics) {
            std::fs::write(&self.log, "starting\npanic: no such entry\n").unwrap();
        }
        let crashes = model.shows(self.id.0, Defect::Crashes) || model.nodes[&self.id.0].is_broken;
        drop(model);
        if crashes {
            self.terminate(1 << 8);
        }
        Box::pin(ready(Ok(())))
    }

    fn signal(&mut self, signal: Signal) {
        let ignores_sigterm = self.cluster.model().behavior.defect == Some(Defect::IgnoresSigterm);
        match signal {
            Signal::SIGSTOP => self.update(|node| node.is_paused = true),
            Signal::SIGCONT => self.update(|node| node.is_paused = false),
            Signal::SIGTERM if ignores_sigterm => self.ending = Some(signal),
            _ => {
                self.ending = Some(signal);
                self.terminate(if signal == Signal::SIGTERM { 0 } else { signal as i32 });
            }
        }
    }

    fn freeze(&mut self) {
        self.signal(Signal::SIGSTOP);
        self.is_frozen = true;
    }

    fn kill_frozen(&mut self) {
        self.is_frozen = false;
        self.signal(Signal::SIGKILL);
    }

    fn exit(&mut self) -> BoxFuture<'_, io::Result<Exit>> {
        Box::pin(async {
            if let Some(exits_at) = self.exits_at.filter(|_| self.status.is_none()) {
                sleep_until(exits_at).await;
                self.terminate(1 << 8);
            }
            // Otherwise only the methods above terminate a node, and they cannot run meanwhile.
            let Some(status) = self.status.take() else { return pending().await };
            Ok(Exit {
                id: self.id,
                identity: self.identity.take().unwrap(),
                status,
                ending: self.ending.take(),
                uptime: Duration::from_mins(1),
                ends_by_signal: false,
                tail: Vec::new(),
            })
        })
    }

    fn identity(&self) -> Option<&ProcessIdentity> {
        self.identity.as_ref().filter(|_| !self.is_frozen)
    }

    fn is_frozen(&self) -> bool {
        self.is_frozen
    }

    fn is_suspended(&self) -> bool {
        self.is_running() && self.cluster.model().nodes[&self.id.0].is_paused
    }

    fn is_launcher(&self) -> bool {
        true
    }

    fn log(&self) -> &Path {
        &self.log
    }

    fn tail(&self) -> Vec<String> {
        Vec::new()
    }

    fn block_log(&self, _blocked: bool) -> Option<u64> {
        None
    }
}

impl Proxies for FakeCluster {
    fn apply(&self, state_of: &dyn Fn(Link) -> LinkState) -> BoxFuture<'_, Result<(), NetError>> {
        let mut model = self.model();
        let mut links = chaos_net::partition::all(&model.nodes.keys().copied().collect());
        links.retain(|link| state_of(*link).shape.cut != Cut::None);
        model.cuts = links;
        model.link_changes += 1;
        Box::pin(ready(Ok(())))
    }

    /// Every link fault leaves evidence.
    fn counters(&self, _link: Link) -> Option<Counters> {
        Some(Counters { bytes_held_total: self.model().link_changes, ..Counters::default() })
    }

    fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(ready(()))
    }
}

impl Connector for FakeCluster {
    fn clients(&self) -> BTreeMap<NodeId, Box<dyn NodeClient>> {
        let client = |id| Box::new(FakeClient { id, cluster: self.clone() }) as _;
        self.model().nodes.keys().map(|id| (NodeId(*id), client(*id))).collect()
    }
}

struct FakeClient {
    id: u64,
    cluster: FakeCluster,
}

impl NodeClient for FakeClient {
    fn ask<'a>(&'a mut self, request: &'a Request) -> BoxFuture<'a, Result<Answer, ClientError>> {
        Box::pin(ready(Ok(self.cluster.model().respond(self.id, request))))
    }
}
