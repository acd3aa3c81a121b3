//! The interface between the supervisor and a node's process.

use std::fmt::Debug;
use std::io;
use std::path::Path;

use futures_util::future::BoxFuture;
use nix::sys::signal::Signal;

use crate::process::exit_report::ExitReport;
use crate::process::node_process::{Exit, Process};
use crate::process::procfs::{ProcessIdentity, Stat};
use crate::process::spawner::Spawner;

/// A node that the supervisor starts, signals and waits for. [`Process`] documents the methods.
/// Tests substitute nodes that run on a paused clock.
pub(crate) trait Supervised: Debug + Send + Sync {
    fn start<'a>(&'a mut self, spawner: &'a Spawner) -> BoxFuture<'a, io::Result<()>>;

    fn signal(&mut self, signal: Signal);

    fn freeze(&mut self);

    fn kill_frozen(&mut self);

    fn exit(&mut self) -> BoxFuture<'_, io::Result<Exit>>;

    fn identity(&self) -> Option<&ProcessIdentity>;

    fn is_running(&self) -> bool {
        self.identity().is_some()
    }

    fn is_frozen(&self) -> bool;

    /// Whether the kernel reports the running process as stopped.
    fn is_suspended(&self) -> bool;

    fn is_launcher(&self) -> bool;

    fn log(&self) -> &Path;

    fn tail(&self) -> Vec<String>;

    fn block_log(&self, blocked: bool) -> Option<u64>;

    /// The file in which the node reports why it exited.
    fn exit_report(&self) -> ExitReport {
        ExitReport::for_log(self.log())
    }
}

impl Supervised for Process {
    fn start<'a>(&'a mut self, spawner: &'a Spawner) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(self.start(spawner))
    }

    fn signal(&mut self, signal: Signal) {
        self.signal(signal);
    }

    fn freeze(&mut self) {
        self.freeze();
    }

    fn kill_frozen(&mut self) {
        self.kill_frozen();
    }

    fn exit(&mut self) -> BoxFuture<'_, io::Result<Exit>> {
        Box::pin(self.exit())
    }

    fn identity(&self) -> Option<&ProcessIdentity> {
        self.identity()
    }

    fn is_frozen(&self) -> bool {
        self.is_frozen()
    }

    fn is_suspended(&self) -> bool {
        let stat = self.identity().and_then(|identity| Stat::of(identity.pid));
        stat.is_some_and(|stat| stat.state == 'T')
    }

    fn is_launcher(&self) -> bool {
        self.is_launcher()
    }

    fn log(&self) -> &Path {
        self.log()
    }

    fn tail(&self) -> Vec<String> {
        self.tail()
    }

    fn block_log(&self, blocked: bool) -> Option<u64> {
        self.block_log(blocked)
    }
}
