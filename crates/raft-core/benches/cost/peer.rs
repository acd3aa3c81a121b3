//! Runs raft-rs in a child process.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use crate::work::Cell;

/// How a batch is proposed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mode {
    /// Each command separately, with `RawNode::propose`.
    Propose,
    /// All commands in a single message that the benchmark builds.
    Step,
}

/// The binary from `benches/raft-rs`. It is idle between requests, and exits when stdin is closed.
pub(crate) struct Peer {
    process: Child,
    requests: Option<ChildStdin>,
    responses: BufReader<ChildStdout>,
}

impl Peer {
    /// Builds the binary as raft-rs users would: with cargo's default release profile.
    pub(crate) fn start() -> Result<Self, String> {
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR")).join("benches/raft-rs/Cargo.toml");
        let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("raft-rs");
        let built = Command::new(env!("CARGO"))
            .args(["build", "--release", "--locked", "--quiet", "--manifest-path"])
            .arg(&manifest)
            .arg("--target-dir")
            .arg(&target)
            .status()
            .map_err(|error| format!("cannot run cargo: {error}"))?;
        if !built.success() {
            return Err(format!(
                "cannot build {}: {built}\nhint: `cargo bench -p raft-core -- ours 64 10 300000` \
                 measures this crate alone",
                manifest.display(),
            ));
        }
        let binary = target.join("release/raft-rs-cost");
        let mut process = Command::new(&binary)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| format!("cannot run {}: {error}", binary.display()))?;
        let responses = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let requests = process.stdin.take();
        Ok(Self { process, requests, responses })
    }

    /// Runs a cell and returns the nanoseconds per command.
    pub(crate) fn run(&mut self, mode: Mode, cell: Cell) -> Result<f64, String> {
        let failed = |error: String| format!("raft-rs failed on {cell:?}: {error}");
        let Cell { payload, batch, entries } = cell;
        let requests = self.requests.as_mut().expect("stdin stays open until drop");
        let mode = match mode {
            Mode::Propose => "propose",
            Mode::Step => "step",
        };
        writeln!(requests, "{mode} {payload} {batch} {entries}")
            .map_err(|error| failed(error.to_string()))?;
        let mut response = String::new();
        self.responses.read_line(&mut response).map_err(|error| failed(error.to_string()))?;
        response.trim().parse().map_err(|error| failed(format!("{response:?}: {error}")))
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        // The process exits when stdin is closed.
        drop(self.requests.take());
        self.process.wait().expect("nothing else reaps the child");
    }
}
