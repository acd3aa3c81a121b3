//! Runs the project's binaries against a cluster.

use std::process::{Command, Output, Stdio};

use super::Cluster;
use crate::{TIME_LIMIT, built, output};

impl Cluster {
    /// The command `raft-client -f cluster.yaml ARGS…`.
    pub fn client(&self, args: &[&str]) -> Command {
        let mut client = Command::new(built("raft-client"));
        client.current_dir(&self.dir).args(["-f", "cluster.yaml"]).args(args).stdin(Stdio::null());
        client.env("RAFT_TIMEOUT", client_timeout());
        client
    }

    /// Runs [`Cluster::client`] to completion.
    #[track_caller]
    pub fn run_client(&self, args: &[&str]) -> Output {
        output(&mut self.client(args))
    }

    /// Runs a subcommand of `raft-server` in the cluster's directory.
    #[track_caller]
    pub fn run_server(&self, args: &[&str]) -> Output {
        output(Command::new(built("raft-server")).current_dir(&self.dir).args(args))
    }

    /// The command `chaos-ctl COMMAND --config cluster.yaml ARGS…`, with piped output.
    pub fn chaos_ctl(&self, args: &[&str]) -> Command {
        // If the tests run under `nohup`, SIGHUP is ignored. The command must not inherit this.
        let mut command = Command::new("env");
        command.arg("--default-signal=HUP").arg(built("chaos-ctl"));
        command.arg(args[0]).arg("--config").arg(self.config()).args(&args[1..]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs [`Cluster::chaos_ctl`] to completion.
    #[track_caller]
    pub fn run_chaos_ctl(&self, args: &[&str]) -> Output {
        output(&mut self.chaos_ctl(args))
    }

    /// A shell in the cluster's directory, with `raft-client` in its `PATH`.
    pub fn bash(&self, script: &str) -> Command {
        let client = built("raft-client");
        let binaries = client.parent().unwrap().display();
        let path = format!("{binaries}:{}", std::env::var("PATH").unwrap());
        let mut bash = Command::new("bash");
        bash.current_dir(&self.dir).args(["-c", script]).env_clear().env("PATH", path);
        bash.env("RAFT_TIMEOUT", client_timeout()).stdin(Stdio::null());
        bash
    }
}

/// On a busy machine, cluster startup may take longer than the client's default timeout.
fn client_timeout() -> String {
    format!("{}s", TIME_LIMIT.as_secs())
}
