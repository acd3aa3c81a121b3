//! The command line of a node, for any state machine.

mod certs;
mod dev;
mod etcd;
mod help;
mod inspect;
mod probe;
mod recover;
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
use raft_api::cluster::{ClusterSpec, TlsMode};
use raft_console::command_line::{self, Heading};
use raft_console::exit::{Failure, ProgramExit};
use raft_console::pages::{Completions, ManPages};
use raft_console::signals::StopRequests;
use raft_core::NodeId;
use raft_replica::StateMachine;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use self::certs::Certs;
use self::inspect::Inspect;
use self::probe::Probe;
use self::recover::Recover;
use self::replay::Replay;
use self::reset::Reset;
use self::restore::Restore;
use crate::error::ServerError;
use crate::logging::{self, Lines, LogFormat, LogLevel};
use crate::process::fatal;
use crate::process::file_owner::follow_owner_of;
use crate::program;
use crate::service::Services;
use crate::start::{self, ServerBuilder};

const HEADINGS: [Heading; 3] = [
    Heading { title: "Set up", first: "certs" },
    Heading { title: "Examine and repair", first: "inspect" },
    Heading { title: "Documentation", first: "completions" },
];

/// The headings of a node's options.
const LOG: &str = "Log options";
const DIAGNOSIS: &str = "Options for repairs and tests";

const AFTER_HELP: &str = "\
Examples:
  Start a single node, without a cluster file:
    raft-server --dev

  Start node 1:
    raft-server --id 1 --config cluster.yaml

  Add a node to a running cluster. Later starts need no --join:
    raft-server --id 4 --config cluster.yaml --join
    raft-client set-config --add 4=127.0.0.1:7004

  Record a node, and replay the recording:
    raft-server --id 1 --config cluster.yaml --record recordings
    raft-server replay recordings/n1-1767225600000.raftrec --trace

  Create certificates, and use TLS:
    raft-server certs --config cluster.yaml

  Check a data directory:
    raft-server inspect data/n1

  Measure the disk:
    raft-server disk-probe data

The smallest cluster file:
  cluster: {name: test}
  nodes:
    - {id: 1, addr: 127.0.0.1:7001}

SIGTERM and Ctrl-C stop the node cleanly. A second signal ends it at once.
Exit code: 0 stopped by a signal, 1 stopped because of an error, 2 not started, 130 ended by a second signal.";

/// Run one node of a cluster, in the foreground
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

/// The other commands of the program.
#[derive(Debug, clap::Subcommand)]
enum Command {
    Certs(Certs),
    #[command(name = "disk-probe")]
    Probe(Probe),
    Inspect(Inspect),
    Replay(Replay),
    Recover(Recover),
    Restore(Restore),
    Reset(Reset),
    Completions(Completions),
    Man(ManPages),
}

/// The options of a node.
#[expect(clippy::doc_markdown, reason = "comments here are help texts")]
#[derive(Debug, clap::Args)]
struct Serve {
    /// Run a single node without a cluster file, to try it out
    ///
    /// The node listens on 127.0.0.1 only, and keeps its data in .raft/dev-node. Its port for clients is 7101,
    /// or a free port if the usual ports are in use at its first start. `raft-client` finds the node
    /// from the same directory.
    #[arg(long, conflicts_with_all = ["id", "config", "join", "addr", "dial", "distrust"])]
    dev: bool,

    /// The id of this node [env: RAFT_ID]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: Option<u64>,

    /// The cluster file [default: ./cluster.yaml or ./configs/cluster.yaml; env: RAFT_CONFIG]
    #[arg(short = 'f', long, value_name = "FILE")]
    config: Option<PathBuf>,

    /// Join a running cluster instead of forming a new one
    ///
    /// If the data directory is new, the node waits until `raft-client set-config` adds it, or founds
    /// a cluster with --found.
    #[arg(long)]
    join: bool,

    /// The address of a joining node that is not in the cluster file, as host:port. Other nodes connect to
    /// it. The port for clients is this port + 100
    #[arg(long, value_name = "ADDR", requires = "join", hide_short_help = true)]
    addr: Option<String>,

    /// The number of threads for the connections of clients. With 0, they share the thread for Raft
    /// [default: by the cores and the memory, and 0 with two cores; env: RAFT_CONNECTION_THREADS]
    #[arg(long, value_name = "N", value_parser = parse_threads, hide_short_help = true)]
    connection_threads: Option<usize>,

    /// Record all inputs of the node in a new file in DIR, for `raft-server replay`. This costs processor
    /// time, and the file grows faster than the log, without a limit. After a crash, up to a quarter of a
    /// second is missing at its end
    #[arg(long, value_name = "DIR", hide_short_help = true, help_heading = DIAGNOSIS)]
    record: Option<PathBuf>,

    /// Do not compare the state of this node with the state of node N. Use it if nodes stop because their
    /// state differs from that of N, and the state of N is the wrong one. Can be repeated
    #[arg(long, value_name = "N", hide_short_help = true, help_heading = DIAGNOSIS)]
    distrust: Vec<u64>,

    /// Connect to node N at this address, for example through a proxy or a tunnel, and ignore its address in
    /// the cluster file and in the log. Can be repeated for other nodes
    #[arg(long, value_name = "N=HOST:PORT", value_parser = parse_dial, hide_short_help = true)]
    dial: Vec<(NodeId, String)>,

    /// Inject disk faults, for tests. The node loses its unsynced data when the process ends, and its disk
    /// fails as DIR/control.json requests. DIR/ledger.json counts the faults
    #[arg(long, value_name = "DIR", hide_short_help = true, help_heading = DIAGNOSIS)]
    debug_faults: Option<PathBuf>,

    /// The lowest level to log [default: info; RUST_LOG can set a level for each module]
    #[arg(long, value_name = "LEVEL", hide_short_help = true, help_heading = LOG)]
    log_level: Option<LogLevel>,

    /// The format of the log
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_short_help = true,
          help_heading = LOG)]
    log_format: LogFormat,
}

/// The highest number of threads for connections that a user may set.
const CONNECTION_THREADS_MAX: usize = 64;

/// The hint for a user who has no cluster file yet.
const DEV: &str = "`raft-server --dev` runs a single node without a cluster file";

/// The complete program around a state machine. It reads the command line, runs a node until it
/// exits, or runs one of the other commands of `raft-server`, and returns the exit code. A panic
/// ends the process.
///
/// Most programs use the macro [`main!`](crate::main!) instead. This function leaves the allocator and its settings
/// to the caller, and the program reports the name and the version of `raft-server`.
pub fn main<S: StateMachine + Default>() -> ExitCode {
    fatal::abort_on_panic();
    raft_console::static_nss::resolve_without_plugins();
    let done = etcd::run::<S>().unwrap_or_else(|| Cli::of_process::<S>().run::<S>());
    let code = done.unwrap_or_else(|Failure { code, error, hint }| {
        fatal::report_exit(fatal::Cause::Other, &error);
        report("error", error);
        if let Some(hint) = hint {
            report("hint", program::named(&hint));
        }
        code.into()
    });
    logging::flush();
    code
}

impl Cli {
    /// The command line of the program with this state machine.
    fn described<S: StateMachine>() -> clap::Command {
        help::adapt(Self::command(), Services::of::<S>())
    }

    /// Parses the arguments of this process, or prints a help page or an error and exits.
    fn of_process<S: StateMachine>() -> Self {
        let words: Vec<_> = std::env::args_os().collect();
        let matches = command_line::matches(Self::described::<S>, &HEADINGS, &words);
        let parsed = matches.and_then(|matches| Self::from_arg_matches(&matches));
        parsed.unwrap_or_else(|error| error.exit())
    }

    fn run<S: StateMachine + Default>(self) -> Result<ExitCode, Failure> {
        match self.command {
            Some(Command::Certs(certs)) => certs.run(),
            Some(Command::Replay(replay)) => replay.run(),
            Some(Command::Inspect(inspect)) => inspect.run::<S>(),
            Some(Command::Recover(recover)) => recover.run::<S>(),
            Some(Command::Restore(restore)) => restore.run::<S>(),
            Some(Command::Reset(reset)) => reset.run(),
            Some(Command::Probe(probe)) => probe.run(),
            Some(Command::Completions(completions)) => {
                emit(&completions.run(Self::described::<S>())).map(|()| ExitCode::SUCCESS)
            }
            Some(Command::Man(pages)) => pages
                .run(Self::described::<S>())
                .and_then(|page| emit(&page))
                .map(|()| ExitCode::SUCCESS),
            None => self.serve.run::<S>(),
        }
    }
}

impl Serve {
    fn run<S: StateMachine + Default>(self) -> Result<ExitCode, Failure> {
        let process = NodeProcess::new();
        let id = match self.id {
            _ if self.dev => NodeId(1),
            Some(id) => NodeId(id),
            None => id_from_environment()?,
        };
        process.begin(self.log_level, self.log_format)?;
        let dial = dial_overrides(id, self.dial)?;
        let (config, _dev_lock) = if self.dev {
            let (config, lock) = dev::cluster()?;
            (config, Some(lock))
        } else {
            (load_config(self.config.as_deref())?, None)
        };
        etcd::warn_of_tls_variables(&config.tls);
        // If the node has no valid configuration, the start reports that later.
        if let Some(node) =
            config.node(id).cloned().or_else(|| config.newcomer(id, self.addr.as_deref()).ok())
        {
            follow_owner_of(&node.data_dir);
        }
        let options = ServerBuilder {
            joins: self.join,
            join_address: self.addr,
            record: self.record,
            distrust: self.distrust.into_iter().map(NodeId).collect(),
            dial,
            debug_faults: self.debug_faults,
            connection_threads: self.connection_threads,
            ..ServerBuilder::new(config, id)
        };
        process.serve::<S>(options, if self.dev { dev::failure } else { Failure::from })
    }
}

/// The parts of a node's process that do not depend on the kind of its command line.
struct NodeProcess {
    exit_file: io::Result<()>,
    stop: CancellationToken,
    serving: CancellationToken,
}

impl NodeProcess {
    /// Opens the exit file first, so that it gets every later error.
    fn new() -> Self {
        Self {
            exit_file: fatal::open_exit_file(),
            stop: CancellationToken::new(),
            serving: CancellationToken::new(),
        }
    }

    /// Begins to handle signals and to log.
    fn begin(&self, level: Option<LogLevel>, format: LogFormat) -> Result<(), Failure> {
        listen_to_signals(self.stop.clone(), self.serving.clone())?;
        logging::init(level, format).map_err(Failure::usage)?;
        if let Err(error) = &self.exit_file {
            tracing::warn!(%error, "cannot use the file of RAFT_EXIT_FILE: continuing without it");
        }
        Ok(())
    }

    /// Runs the node until it stops.
    fn serve<S: StateMachine + Default>(
        self,
        options: ServerBuilder,
        failure: fn(ServerError) -> Failure,
    ) -> Result<ExitCode, Failure> {
        let connection_threads = match options.connection_threads {
            Some(count) => Some(count),
            None => threads_from_environment()?,
        };
        // One thread runs both the connections to peers and the replica. Passing a message to
        // another core and back costs more than all the work for it.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime =
            runtime.map_err(|error| Failure::usage(format!("could not start: {error}")))?;
        if matches!(options.config.tls, TlsMode::On(_) | TlsMode::Ports(_)) {
            drop(runtime.spawn(survive_hangups()));
        }
        drop(runtime.spawn(service_manager::report_ready(self.serving.clone())));
        let options = ServerBuilder { owns_process: true, connection_threads, ..options };
        let ended = runtime.block_on(start::run::<S>(options, self.stop, self.serving));
        runtime.shutdown_background();
        if let Err(error) = &ended {
            fatal::report_exit(error.into(), error);
        }
        ended.map(|()| ExitCode::SUCCESS).map_err(failure)
    }
}

/// Returns the node's id from the environment variable `RAFT_ID`.
fn id_from_environment() -> Result<NodeId, Failure> {
    let text = std::env::var_os("RAFT_ID").unwrap_or_default();
    if text.is_empty() {
        let hint = format!("set --id or RAFT_ID. {DEV}");
        return Err(Failure::usage("--id is missing").hint(hint));
    }
    let id = text.to_str().and_then(|text| text.parse().ok()).filter(|&id| id > 0);
    id.map(NodeId).ok_or_else(|| {
        Failure::usage(format!("RAFT_ID is `{}`, which is not the id of a node", text.display()))
            .hint("an id is a whole number, from 1 on")
    })
}

fn threads_from_environment() -> Result<Option<usize>, Failure> {
    let text = std::env::var_os("RAFT_CONNECTION_THREADS").filter(|text| !text.is_empty());
    let parse = |text: OsString| {
        let wrong = |why| format!("RAFT_CONNECTION_THREADS is `{}`: {why}", text.display());
        parse_threads(&text.to_string_lossy()).map_err(|why| Failure::usage(wrong(why)))
    };
    text.map(parse).transpose()
}

fn parse_threads(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|&count| count <= CONNECTION_THREADS_MAX);
    count.ok_or_else(|| format!("it must be a number from 0 to {CONNECTION_THREADS_MAX}"))
}

/// Parses `N=HOST:PORT`.
fn parse_dial(text: &str) -> Result<(NodeId, String), String> {
    let (id, address) = text.split_once('=').ok_or("the format is N=HOST:PORT")?;
    let id = id.parse().ok().filter(|&id| id > 0);
    let id = id.ok_or("the id of a node must come before the `=`")?;
    raft_api::address::check(address)?;
    Ok((NodeId(id), address.to_owned()))
}

/// Checks the --dial options: each must name another node, and each node at most once.
fn dial_overrides(
    me: NodeId,
    list: Vec<(NodeId, String)>,
) -> Result<BTreeMap<NodeId, String>, Failure> {
    let mut dial_overrides = BTreeMap::new();
    for (id, address) in list {
        if id == me {
            let error = format!("--dial {}={address}: this is the node itself", id.0);
            return Err(Failure::usage(error).hint("remove this option"));
        }
        if let Some(before) = dial_overrides.insert(id, address.clone()) {
            let error =
                format!("--dial has two addresses for node {}: {before} and {address}", id.0);
            return Err(Failure::usage(error).hint("remove one of them"));
        }
    }
    Ok(dial_overrides)
}

/// Reads the cluster file at the given path or at one of the default paths.
fn load_config(named: Option<&Path>) -> Result<ClusterSpec, Failure> {
    let path = ClusterSpec::locate(named)?.ok_or_else(|| {
        Failure::usage(
            "no cluster file: this directory has no cluster.yaml or configs/cluster.yaml",
        )
        .hint(format!("name one with --config FILE or RAFT_CONFIG. {DEV}"))
    })?;
    match ClusterSpec::substitution(named) {
        // Only a node has a log, and all its lines must have the log's format.
        Some(note) if tracing::dispatcher::has_been_set() => tracing::info!("{note}"),
        Some(note) => report("note", note),
        None => (),
    }
    let config = ClusterSpec::load(&path)?;
    config.check_data_dirs()?;
    Ok(config)
}

/// Lets a thread of its own receive SIGTERM and SIGINT. The main thread may be reading a long log
/// or waiting for a slow disk, and the process must exit nevertheless. Call this function before
/// any other thread starts, because each thread inherits the mask of blocked signals from the
/// thread that starts it.
fn listen_to_signals(stop: CancellationToken, serving: CancellationToken) -> Result<(), Failure> {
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

/// Handles a signal. The first one stops a serving node cleanly, and a second one ends the process
/// at once. A node that does not serve yet has acknowledged nothing and has no open requests, so
/// the first signal ends it at once.
#[expect(clippy::exit, reason = "the main thread may be unable to return")]
fn on_signal(signal: Signal, stop: &CancellationToken, serving: &CancellationToken) {
    let code = if stop.is_cancelled() {
        tracing::warn!("{signal} again: exiting at once");
        ProgramExit::Interrupted
    } else if serving.is_cancelled() {
        tracing::info!("{signal}: stopping");
        service_manager::report_stopping();
        stop.cancel();
        return;
    } else {
        tracing::info!("{signal}: exiting during the start");
        ProgramExit::Done
    };
    fatal::flush_before_exit();
    std::process::exit(code.exit_code().into())
}

/// Keeps SIGHUP from ending the process. Tools that renew certificates send it to all nodes at once.
async fn survive_hangups() -> io::Result<()> {
    let mut hangups = signal(SignalKind::hangup())?;
    while hangups.recv().await.is_some() {
        tracing::info!("SIGHUP: the node reads its certificates again within a few seconds");
    }
    Ok(())
}

/// Writes the result of a command to standard output.
fn emit(text: &str) -> Result<(), Failure> {
    let mut stdout = io::stdout().lock();
    written(stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()))
}

/// Judges the result of a write to standard output. A reader that has closed it is no error: it has
/// read enough.
fn written(result: io::Result<()>) -> Result<(), Failure> {
    match result {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            let error = format!("could not write to standard output: {error}");
            Err(Failure::usage(error))
        }
        _ => Ok(()),
    }
}

/// Writes a line for the operator after the lines of the log. An error is ignored: without stderr
/// there is no place to report it.
fn report(what: &str, text: impl Display) {
    drop(Lines.write_all(format!("{what}: {text}\n").as_bytes()));
}

impl From<ServerError> for Failure {
    fn from(error: ServerError) -> Self {
        Self::usage(&error).maybe_hint(error.hint())
    }
}
