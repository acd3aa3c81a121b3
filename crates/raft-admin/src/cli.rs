//! The server's command-line interface.

mod certs;
mod dev;
mod etcd;
mod export;
mod help;
pub(crate) mod inspect;
mod probe;
mod recover;
mod rehearse;
mod replay;
mod reset;
mod restore;
mod service_manager;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Display;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::thread;

use clap::{CommandFactory as _, FromArgMatches as _};
use nix::sys::signal::{SigSet, Signal};
use raft_config::{ClusterSpec, TlsMode};
use raft_console::command_line::{self, Heading};
use raft_console::exit::{Failure, ProgramExit};
use raft_console::pages::{Completions, ManPages};
use raft_console::signals::StopRequests;
use raft_core::NodeId;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use self::certs::Certs;
use self::export::Export;
use self::inspect::Inspect;
use self::probe::Probe;
use self::recover::Recover;
use self::rehearse::Rehearse;
use self::replay::Replay;
use self::reset::Reset;
use self::restore::Restore;
use crate::error::ServerError;
use crate::logging::{self, LogFormat, LogLevel, LogWriter};
use crate::process::fatal;
use crate::process::file_owner::adopt_file_owner;
use crate::program;
use crate::server::{NodeOptions, Server};

const HEADINGS: [Heading; 3] = [
    Heading { title: "Setup", first: "certs" },
    Heading { title: "Inspect and repair", first: "inspect" },
    Heading { title: "Documentation", first: "completions" },
];

/// Help headings for the node options.
const LOG_HEADING: &str = "Log options";
const DEBUG_HEADING: &str = "Debugging and testing options";

const AFTER_HELP: &str = "\
Examples:
  Start a single node, without a cluster file:
    raft-server --dev

  Start node 1:
    raft-server --id 1 --config cluster.yaml

  Add a node to a running cluster. Only the first start needs --join:
    raft-server --id 4 --config cluster.yaml --join
    raft-client set-config --add 4=127.0.0.1:7004

  Record a node's inputs, and replay the recording:
    raft-server --id 1 --config cluster.yaml --record recordings
    raft-server replay recordings/n1-1767225600000.raftrec --trace

  Create certificates and enable TLS:
    raft-server certs --config cluster.yaml

  Check a data directory:
    raft-server inspect data/n1

  Measure disk latency:
    raft-server disk-probe data

A minimal cluster file:
  cluster: {name: test}
  nodes:
    - {id: 1, addr: 127.0.0.1:7001}

SIGTERM and Ctrl-C shut the node down gracefully. A second signal terminates it immediately.
Exit codes: 0 stopped by a signal, 1 fatal error, 2 failed to start, 130 terminated by a second signal.";

/// Run a cluster node in the foreground
///
/// The node logs to standard error. It serves clients as soon as it has logged `ready`.
#[derive(Debug, clap::Parser)]
#[command(
    after_long_help = AFTER_HELP,
    args_conflicts_with_subcommands = true,
    max_term_width = command_line::COLUMNS_MAX
)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,

    #[command(flatten)]
    serve: Serve,
}

/// The subcommands.
#[derive(Debug, clap::Subcommand)]
enum Command {
    Certs(Certs),
    #[command(name = "disk-probe")]
    Probe(Probe),
    Rehearse(Rehearse),
    Inspect(Inspect),
    Replay(Replay),
    Recover(Recover),
    Restore(Restore),
    Reset(Reset),
    Export(Export),
    Completions(Completions),
    Man(ManPages),
}

/// Options for running a node.
#[expect(clippy::doc_markdown, reason = "comments here are help text")]
#[derive(Debug, clap::Args)]
struct Serve {
    /// Run a single node for development, without a cluster file
    ///
    /// The node listens on 127.0.0.1 only, and stores its data in .raft/dev-node. Its client port
    /// is 7101, or a free port if the default ports are in use on first start. `raft-client` finds
    /// the node when run in the same directory.
    #[arg(long, conflicts_with_all = ["id", "config", "join", "addr", "dial"])]
    dev: bool,

    /// This node's ID [env: RAFT_ID]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: Option<u64>,

    /// The cluster file [default: ./cluster.yaml or ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,

    /// Join a running cluster instead of bootstrapping a new one
    ///
    /// With a new data directory, the node waits for `raft-client set-config` to add it, or to
    /// bootstrap a cluster with `set-config --bootstrap`.
    #[arg(long)]
    join: bool,

    /// The peer address (host:port) of a joining node that is not in the cluster file. The client
    /// port is this port + 100
    #[arg(long, value_name = "ADDR", requires = "join", hide_short_help = true)]
    addr: Option<String>,

    /// The number of threads for client connections. With 0, connections run on the Raft thread
    /// [default: based on cores and memory, 0 with two cores or fewer; env:
    /// RAFT_CONNECTION_THREADS]
    #[arg(long, value_name = "N", value_parser = parse_threads, hide_short_help = true)]
    connection_threads: Option<usize>,

    /// Record all node inputs to a new file in DIR, for `raft-server replay`. This costs CPU time,
    /// and the file grows without bound, faster than the WAL. A crash loses up to the last 250 ms
    #[arg(long, value_name = "DIR", hide_short_help = true, help_heading = DEBUG_HEADING)]
    record: Option<PathBuf>,

    /// Connect to node N at this address, such as a proxy or tunnel, overriding the cluster file
    /// and the Raft log. Can be repeated
    #[arg(long, value_name = "N=HOST:PORT", value_parser = parse_dial, hide_short_help = true)]
    dial: Vec<(NodeId, String)>,

    /// Inject disk faults, for testing. Unsynced data is lost when the process exits, and the disk
    /// fails as specified in DIR/control.json. DIR/ledger.json counts the faults
    #[arg(long, value_name = "DIR", hide_short_help = true, help_heading = DEBUG_HEADING)]
    debug_faults: Option<PathBuf>,

    /// The log level [default: info; RUST_LOG can set per-module levels]
    #[arg(long, value_name = "LEVEL", hide_short_help = true, help_heading = LOG_HEADING)]
    log_level: Option<LogLevel>,

    /// The log format
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_short_help = true,
          help_heading = LOG_HEADING)]
    log_format: LogFormat,
}

/// The maximum configurable number of connection threads.
const CONNECTION_THREADS_MAX: usize = 64;

/// The hint for a user who has no cluster file yet.
const DEV_HINT: &str = "`raft-server --dev` runs a single node without a cluster file";

/// Parses the command line, runs a node or a subcommand, and returns the exit code.
pub fn main(server: &dyn Server) -> ExitCode {
    fatal::abort_on_panic();
    raft_console::static_nss::resolve_without_plugins();
    let result = etcd::run(server).unwrap_or_else(|| Cli::from_process_args(server).run(server));
    let code = result.unwrap_or_else(|Failure { code, error, hint }| {
        fatal::report_exit(fatal::Cause::Other, &error);
        report("error", error);
        if let Some(hint) = hint {
            report("hint", program::with_binary_name(&hint));
        }
        code.into()
    });
    logging::flush();
    code
}

impl Cli {
    /// The command-line definition for this state machine.
    fn definition(server: &dyn Server) -> clap::Command {
        help::adapt(Self::command(), server)
    }

    /// Parses the process arguments, or prints help or an error and exits.
    fn from_process_args(server: &dyn Server) -> Self {
        let args: Vec<_> = std::env::args_os().collect();
        let matches = command_line::matches(|| Self::definition(server), &HEADINGS, &args);
        let parsed = matches.and_then(|matches| Self::from_arg_matches(&matches));
        parsed.unwrap_or_else(|error| error.exit())
    }

    fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        match self.command {
            Some(Command::Certs(certs)) => certs.run(),
            Some(Command::Replay(replay)) => replay.run(),
            Some(Command::Inspect(inspect)) => inspect.run(server),
            Some(Command::Recover(recover)) => recover.run(server),
            Some(Command::Restore(restore)) => restore.run(server),
            Some(Command::Reset(reset)) => reset.run(),
            Some(Command::Rehearse(_) | Command::Export(_)) if !server.has_kv_store() => {
                Err(Failure::usage("this binary does not support etcd's data"))
            }
            Some(Command::Rehearse(rehearse)) => rehearse.run(server),
            Some(Command::Export(export)) => export.run(server),
            Some(Command::Probe(probe)) => probe.run(),
            Some(Command::Completions(completions)) => {
                emit(&completions.run(Self::definition(server))).map(|()| ExitCode::SUCCESS)
            }
            Some(Command::Man(pages)) => pages
                .run(Self::definition(server))
                .and_then(|page| emit(&page))
                .map(|()| ExitCode::SUCCESS),
            None => self.serve.run(server),
        }
    }
}

impl Serve {
    fn run(self, server: &dyn Server) -> Result<ExitCode, Failure> {
        let process = NodeProcess::new();
        let id = match self.id {
            _ if self.dev => NodeId(1),
            Some(id) => NodeId(id),
            None => id_from_environment()?,
        };
        process.init(self.log_level, self.log_format)?;
        let dial = dial_overrides(id, self.dial)?;
        let (config, _dev_lock) = if self.dev {
            let (config, lock) = dev::cluster()?;
            (config, Some(lock))
        } else {
            (load_config(self.config.as_deref())?, None)
        };
        etcd::warn_about_tls_variables(&config.tls);
        // An invalid node configuration is reported later, during startup.
        if let Some(node) =
            config.node(id).cloned().or_else(|| config.newcomer(id, self.addr.as_deref()).ok())
        {
            adopt_file_owner(&node.data_dir);
        }
        let options = NodeOptions {
            config,
            id,
            joins: self.join,
            join_address: self.addr,
            record: self.record,
            dial,
            debug_faults: self.debug_faults,
            connection_threads: self.connection_threads,
            etcd_flags: None,
        };
        process.serve(server, options, if self.dev { dev::failure } else { Failure::from })
    }
}

/// Process state shared by the native and etcd-compatible command lines.
struct NodeProcess {
    exit_file: io::Result<()>,
    stop: CancellationToken,
    serving: CancellationToken,
}

impl NodeProcess {
    /// Opens the termination log (`RAFT_EXIT_FILE`) first, so that any later fatal error is
    /// recorded in it.
    fn new() -> Self {
        Self {
            exit_file: fatal::open_exit_file(),
            stop: CancellationToken::new(),
            serving: CancellationToken::new(),
        }
    }

    /// Sets up signal handling and logging.
    fn init(&self, level: Option<LogLevel>, format: LogFormat) -> Result<(), Failure> {
        spawn_signal_handler(self.stop.clone(), self.serving.clone())?;
        logging::init(level, format).map_err(Failure::usage)?;
        if let Err(error) = &self.exit_file {
            tracing::warn!(%error, "cannot use RAFT_EXIT_FILE: continuing without it");
        }
        Ok(())
    }

    /// Runs the node until it stops.
    fn serve(
        self,
        server: &dyn Server,
        options: NodeOptions,
        failure: fn(ServerError) -> Failure,
    ) -> Result<ExitCode, Failure> {
        let connection_threads = match options.connection_threads {
            Some(count) => Some(count),
            None => threads_from_environment()?,
        };
        // The replica and the peer connections share one thread. Passing a message to another core
        // and back costs more than processing it.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime =
            runtime.map_err(|error| Failure::usage(format!("could not start: {error}")))?;
        if matches!(options.config.tls, TlsMode::On(_) | TlsMode::Ports(_)) {
            drop(runtime.spawn(ignore_sighup()));
        }
        drop(runtime.spawn(service_manager::report_ready(self.serving.clone())));
        let options = NodeOptions { connection_threads, ..options };
        let result = server.run(&runtime, options, self.stop, self.serving);
        runtime.shutdown_background();
        if let Err(error) = &result {
            fatal::report_exit(error.into(), error);
        }
        result.map(|()| ExitCode::SUCCESS).map_err(failure)
    }
}

/// Reads the node ID from the `RAFT_ID` environment variable.
fn id_from_environment() -> Result<NodeId, Failure> {
    let text = std::env::var_os("RAFT_ID").unwrap_or_default();
    if text.is_empty() {
        let hint = format!("set --id or RAFT_ID. {DEV_HINT}");
        return Err(Failure::usage("--id is missing").hint(hint));
    }
    let id = text.to_str().and_then(|text| text.parse().ok()).filter(|&id| id > 0);
    id.map(NodeId).ok_or_else(|| {
        Failure::usage(format!("RAFT_ID is `{}`, which is not a valid node ID", text.display()))
            .hint("a node ID is a positive integer")
    })
}

fn threads_from_environment() -> Result<Option<usize>, Failure> {
    let text = std::env::var_os("RAFT_CONNECTION_THREADS").filter(|text| !text.is_empty());
    let parse = |text: OsString| {
        let message = |reason| format!("RAFT_CONNECTION_THREADS is `{}`: {reason}", text.display());
        parse_threads(&text.to_string_lossy()).map_err(|reason| Failure::usage(message(reason)))
    };
    text.map(parse).transpose()
}

fn parse_threads(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|&count| count <= CONNECTION_THREADS_MAX);
    count.ok_or_else(|| format!("must be a number from 0 to {CONNECTION_THREADS_MAX}"))
}

/// Parses `N=HOST:PORT`.
fn parse_dial(text: &str) -> Result<(NodeId, String), String> {
    let (id, address) = text.split_once('=').ok_or("expected N=HOST:PORT")?;
    let id = id.parse().ok().filter(|&id| id > 0);
    let id = id.ok_or("expected a node ID before the `=`")?;
    raft_api::address::check(address)?;
    Ok((NodeId(id), address.to_owned()))
}

/// Validates the --dial options: each must refer to a distinct peer.
fn dial_overrides(
    me: NodeId,
    list: Vec<(NodeId, String)>,
) -> Result<BTreeMap<NodeId, String>, Failure> {
    let mut dial_overrides = BTreeMap::new();
    for (id, address) in list {
        if id == me {
            let error = format!("--dial {}={address}: a node cannot dial itself", id.0);
            return Err(Failure::usage(error).hint("remove this option"));
        }
        if let Some(previous) = dial_overrides.insert(id, address.clone()) {
            let error =
                format!("--dial has two addresses for node {}: {previous} and {address}", id.0);
            return Err(Failure::usage(error).hint("remove one of them"));
        }
    }
    Ok(dial_overrides)
}

/// Reads the cluster file at the given path or at one of the default paths.
fn load_config(explicit_path: Option<&Path>) -> Result<ClusterSpec, Failure> {
    let path = ClusterSpec::locate(explicit_path)?.ok_or_else(|| {
        Failure::usage(
            "no cluster file: this directory has no cluster.yaml or configs/cluster.yaml",
        )
        .hint(format!("specify one with --config FILE or RAFT_CONFIG. {DEV_HINT}"))
    })?;
    match ClusterSpec::substitution(explicit_path) {
        // Only a node sets up logging, and all its output must use the log format.
        Some(note) if tracing::dispatcher::has_been_set() => tracing::info!("{note}"),
        Some(note) => report("note", note),
        None => (),
    }
    let config = ClusterSpec::load(&path)?;
    config.check_data_dirs()?;
    Ok(config)
}

/// Handles SIGTERM and SIGINT on a dedicated thread, so that the process can exit even while the
/// main thread is reading a long WAL or is blocked on a slow disk.
///
/// Call this before spawning any other thread, because threads inherit the signal mask.
fn spawn_signal_handler(
    stop: CancellationToken,
    serving: CancellationToken,
) -> Result<(), Failure> {
    let signals = SigSet::from_iter([Signal::SIGTERM, Signal::SIGINT]);
    signals
        .thread_block()
        .map_err(|error| Failure::usage(format!("could not handle signals: {error}")))?;
    let thread = thread::Builder::new().name("signals".to_owned());
    let thread = thread.spawn(move || {
        let mut requests = StopRequests::default();
        while let Ok(signal) = signals.wait() {
            if requests.is_new(signal) {
                on_signal(signal, &stop, &serving);
            }
        }
    });
    thread.map(drop).map_err(|error| ServerError::Thread(error).into())
}

/// Handles a signal. The first starts a graceful shutdown, and a second exits immediately. A node
/// that is still starting has acknowledged nothing and has no pending requests, so it exits on the
/// first signal.
#[expect(clippy::exit, reason = "the main thread may be unable to return")]
fn on_signal(signal: Signal, stop: &CancellationToken, serving: &CancellationToken) {
    let code = if stop.is_cancelled() {
        tracing::warn!("{signal} again: exiting immediately");
        ProgramExit::Interrupted
    } else if serving.is_cancelled() {
        tracing::info!("{signal}: shutting down");
        service_manager::report_stopping();
        stop.cancel();
        return;
    } else {
        tracing::info!("{signal}: exiting during startup");
        ProgramExit::Done
    };
    fatal::flush_before_exit();
    std::process::exit(code.exit_code().into())
}

/// Keeps SIGHUP from terminating the process. Certificate renewal tools send it to all nodes
/// simultaneously.
async fn ignore_sighup() -> io::Result<()> {
    let mut hangups = signal(SignalKind::hangup())?;
    while hangups.recv().await.is_some() {
        tracing::info!("SIGHUP: certificates will be reloaded within a few seconds");
    }
    Ok(())
}

/// Writes the result of a command to standard output.
fn emit(text: &str) -> Result<(), Failure> {
    let mut stdout = io::stdout().lock();
    check_stdout_write(stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()))
}

/// Checks the result of a write to standard output. A broken pipe is not an error: the reader has
/// closed its end, as `head` does.
fn check_stdout_write(result: io::Result<()>) -> Result<(), Failure> {
    match result {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            let error = format!("could not write to standard output: {error}");
            Err(Failure::usage(error))
        }
        _ => Ok(()),
    }
}

/// Prints a line for the operator after any queued log lines. Errors are ignored: without stderr,
/// there is nowhere to report them.
fn report(label: &str, text: impl Display) {
    drop(LogWriter.write_all(format!("{label}: {text}\n").as_bytes()));
}

impl From<ServerError> for Failure {
    fn from(error: ServerError) -> Self {
        Self::usage(&error).maybe_hint(error.hint())
    }
}
