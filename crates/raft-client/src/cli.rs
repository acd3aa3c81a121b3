//! The command line: parses the arguments, runs the command, and prints its result.
//!
//! Standard output contains only data. An error is a line on standard error, sometimes followed by
//! a hint.

mod address;
mod backup;
mod bench;
mod bytes;
mod cas;
mod closed_input;
mod cluster_view;
mod del;
mod dump;
#[cfg(test)]
mod emulator;
mod failure;
mod format;
mod get;
mod get_config;
mod get_leader;
#[cfg(test)]
mod golden;
mod hash;
mod health;
mod lease;
mod load;
mod lock;
mod member;
mod memory;
mod output;
mod propose;
mod put;
mod range;
mod set_config;
mod shell;
mod stages;
mod status;
mod survey;
mod target;
mod terminal;
mod trace;
mod transfer_leader;
mod txn;
mod upgrade;
mod usage;
mod value;
mod watch;

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use raft_config::ClusterSpec;
use raft_console::command_line::{self, Heading};
use raft_console::exit::{self, ProgramExit};
use raft_console::pages;
use raft_console::units::{HumanDuration, UnitError};
use raft_output::escape_controls;
use raft_sdk::{Client, Login};
use tracing_subscriber::EnvFilter;

use bytes::{bare_value, into_bytes, quoted, shell_quoted, shortened};
use failure::Failure;
use format::{Format, RequestedFormat};
use output::{CommandOutput, emit, finish, print_message, print_stderr};
use target::ClusterTarget;
use value::{Literals, read_value};

/// Default command timeout.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);

/// Help heading for the global options.
const CLUSTER_HEADING: &str = "Cluster options";

/// The footer of `-h`.
const EXAMPLES: &str = "\
Examples:
  raft-client put greeting hello
  raft-client bench -c 10 -n 10000";

const HEADINGS: [Heading; 4] = [
    Heading { title: "Data", first: "put" },
    Heading { title: "Observe", first: "status" },
    Heading { title: "Manage", first: "get-config" },
    Heading { title: "Tools", first: "bench" },
];

/// Command-line client for `raft-server` clusters.
#[derive(Debug, Parser)]
#[command(
    name = "raft-client",
    version,
    after_help = EXAMPLES,
    after_long_help = format!("{EXAMPLES}\n\n{}", exit::help(&[ProgramExit::Crashed])),
    max_term_width = command_line::COLUMNS_MAX
)]
struct Arguments {
    /// Cluster file with the nodes' addresses.
    ///
    /// Defaults to `RAFT_CONFIG`, then ./cluster.yaml, then ./configs/cluster.yaml, and finally to
    /// the nodes at 127.0.0.1:7101 to 7103. If the only cluster that `chaos-ctl` is running in this
    /// directory is one that it generated, the client uses that cluster instead of those two files.
    #[arg(short = 'f', long, global = true, value_name = "FILE", help_heading = CLUSTER_HEADING)]
    config: Option<PathBuf>,

    /// Client addresses of one or more nodes.
    ///
    /// The other nodes are discovered from these. An address may start with `http://` or
    /// `https://`. Takes precedence over --config [env: `RAFT_ENDPOINTS`, unless --config is
    /// given].
    #[arg(
        long,
        global = true,
        value_delimiter = ',',
        value_name = "HOST:PORT,...",
        help_heading = CLUSTER_HEADING
    )]
    endpoints: Vec<String>,

    /// Client certificate, for clusters that use TLS [env: `RAFT_CERT`] [default: admin.pem in the
    /// cluster's certificate directory].
    #[arg(long, global = true, value_name = "FILE", hide_short_help = true, help_heading = CLUSTER_HEADING)]
    cert: Option<PathBuf>,

    /// User name for authentication [env: `RAFT_USER`].
    ///
    /// A password after the colon is visible to other local users. To avoid this, use
    /// --password-file, `RAFT_PASSWORD` or `RAFT_PASSWORD_FILE`.
    #[arg(long, global = true, value_name = "NAME[:PASSWORD]", hide_short_help = true, help_heading = CLUSTER_HEADING)]
    user: Option<String>,

    /// Read the password from this one-line file.
    #[arg(long, global = true, value_name = "FILE", hide_short_help = true, help_heading = CLUSTER_HEADING)]
    password_file: Option<PathBuf>,

    /// Command timeout, including retries [default: 5s, 1m for `set-config` and `--can-stop`, 30s
    /// for a batch of `load`, none for `backup`]. For `watch` and `lock`, it applies to each
    /// request. `bench` has separate timeouts.
    #[arg(
        long,
        global = true,
        value_name = "TIME",
        value_parser = parse_timeout,
        env = "RAFT_TIMEOUT",
        hide_env_values = true,
        hide_short_help = true,
        help_heading = CLUSTER_HEADING
    )]
    timeout: Option<HumanDuration>,

    /// Print every request and response to standard error. Has no effect on `bench`.
    #[arg(
        long,
        global = true,
        env = "RAFT_TRACE",
        hide_env_values = true,
        value_parser = clap::builder::FalseyValueParser::new(),
        hide_short_help = true,
        help_heading = CLUSTER_HEADING
    )]
    trace: bool,

    /// Output format, if the command supports it: text, table, json or raw [default: text]. This
    /// option can also follow the command.
    #[arg(
        short,
        long,
        short_alias = 'w',
        alias = "write-out",
        value_name = "FORMAT",
        value_enum,
        hide_possible_values = true,
        env = "RAFT_OUTPUT",
        hide_env_values = true,
        hide_short_help = true
    )]
    output: Option<Format>,

    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Set the value of a key.
    Put(put::Put),
    /// Print the value of a key, or all keys with a prefix.
    ///
    /// Exits with code 7 if the key does not exist.
    Get(get::Get),
    /// Delete a key, or all keys with a prefix.
    #[command(alias = "delete")]
    Del(del::Del),
    /// Compare and swap: set a key only if it has the expected value.
    ///
    /// Exits with code 7 if the key has a different value.
    Cas(cas::Cas),
    /// Print keys and their values at one revision, sorted by key.
    ///
    /// Key and value are separated by a tab. Backslashes, control characters and invalid UTF-8 are
    /// escaped as \\, \t, \n or \xNN.
    #[command(alias = "scan")]
    Range(range::Range),
    /// Check conditions and run several operations atomically.
    ///
    /// Prints the keys found by `get`, like `range`. Exits with code 7 if a condition does not
    /// hold.
    Txn(txn::TxnCommand),
    /// Watch a key, or all keys with a prefix, for changes.
    ///
    /// Each line contains the revision, `put` or `del`, the key and the value, separated by tabs.
    /// If a node fails, the watch resumes on another node, without gaps or duplicates.
    Watch(watch::WatchCommand),
    /// Grant, renew and revoke leases. Keys expire with their lease.
    #[command(subcommand)]
    Lease(lease::LeaseCommand),
    /// Acquire a lock and hold it while a command runs.
    ///
    /// Exits with the command's exit code, or with code 4 if the lock was lost.
    Lock(lock::LockCommand),
    /// Print keys as JSON lines, for `load`.
    ///
    /// The keys come from one revision, which can be in the past, or from a backup file.
    Dump(dump::Dump),
    /// Write the keys of a dump.
    ///
    /// Exits with code 7 if it has kept a different value.
    Load(load::Load),
    /// Append a log entry, or send a command to a custom state machine.
    ///
    /// Without --raw, the key-value store counts the entry but ignores its content. With --raw,
    /// exits with code 4 if the state machine rejects the data. Any result counts as success, even
    /// one that describes an application error.
    Propose(propose::Propose),
    /// Query a custom state machine and print the response.
    ///
    /// Exits with code 4 if the state machine rejects the query.
    Query(propose::Query),
    /// Show the status of all nodes, and any problems.
    ///
    /// Exits with code 0 if the cluster is healthy, 8 if it is degraded, 3 if no node responds.
    Status(status::StatusCommand),
    /// Show a one-word health status for each node.
    ///
    /// Uses the same exit codes as `status`.
    Health(health::HealthCommand),
    /// Show the largest prefixes and the busiest clients.
    Usage(usage::Usage),
    /// Print the leader, its client address and its term.
    #[command(alias = "leader")]
    GetLeader(get_leader::GetLeader),
    /// Compare the state hashes of all nodes at the same index.
    ///
    /// Exits with code 5 if the hashes differ, 8 if a node does not respond, and 3 if no node
    /// responds. Exit code 10 means inconclusive: the nodes were never seen at the same index, or
    /// the membership could not be read.
    Hash(hash::HashCommand),
    /// Print the cluster members and their addresses.
    GetConfig(get_config::GetConfig),
    /// Add, remove, promote or demote members.
    ///
    /// Prints a diff and waits for the change to be committed.
    SetConfig(Box<set_config::SetConfig>),
    /// List, add, remove, promote or demote members.
    #[command(subcommand)]
    Member(member::MemberCommand),
    /// Transfer leadership and wait for the new leader.
    TransferLeader(transfer_leader::TransferLeader),
    /// Upgrade the cluster to a new format version.
    Upgrade(upgrade::Upgrade),
    /// Back up all data to a file, for `raft-server restore`.
    Backup(backup::Backup),
    /// Benchmark the cluster: throughput, latency and outages.
    Bench(Box<bench::BenchArguments>),
    /// Start an interactive shell, or run a script from standard input.
    Shell(shell::ShellCommand),
    #[command(after_help = "Examples:
  raft-client completions bash > /etc/bash_completion.d/raft-client
  raft-client completions fish > ~/.config/fish/completions/raft-client.fish")]
    Completions(pages::Completions),
    Man(pages::ManPages),
}

/// State shared by all commands.
struct Context {
    target: ClusterTarget,
    client: Client,
    /// The value of `--timeout`.
    timeout: Option<Duration>,
    format: Format,
    /// Whether the command runs inside `raft-client shell`. The shell reads its commands from
    /// standard input, so values cannot come from there.
    is_shell: bool,
    literals: Literals,
    /// How to run another command against the same cluster.
    program: Arc<str>,
}

impl Arguments {
    /// This program with the options that select the cluster and the user, but with no password.
    fn program(&self) -> String {
        let path = |path: &Option<PathBuf>| path.clone().map(PathBuf::into_os_string);
        let user = self.user.as_deref().and_then(|user| user.split(':').next());
        let options = [
            ("--config", path(&self.config)),
            ("--endpoints", (!self.endpoints.is_empty()).then(|| self.endpoints.join(",").into())),
            ("--cert", path(&self.cert)),
            ("--user", user.map(Into::into)),
            ("--password-file", path(&self.password_file)),
        ];
        let option = |(name, value): (&str, Option<OsString>)| {
            Some(format!(" {name} {}", shell_quoted(&into_bytes(value?))))
        };
        let name = std::env::args_os().next().map_or("raft-client".into(), into_bytes);
        shell_quoted(&name) + &options.into_iter().filter_map(option).collect::<String>()
    }
}

pub(crate) fn main() -> ExitCode {
    if lock::watchdog::is_this_process() {
        return lock::watchdog::main();
    }
    raft_console::static_nss::resolve_without_plugins();
    let code = run_command_line();
    output::Stderr::finish();
    code
}

/// Runs the command line.
fn run_command_line() -> ExitCode {
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::from_default_env())
        .with_writer(|| output::Stderr)
        .with_ansi(std::io::stderr().is_terminal())
        // If a log line cannot be written, drop it. Otherwise the library reports this on standard
        // error, and panics if that fails too.
        .log_internal_errors(false)
        .init();

    let args: Vec<OsString> = std::env::args_os().collect();
    let parsed = command_line::matches(parser, &HEADINGS, &args).and_then(|matches| {
        let arguments = Arguments::from_arg_matches(&matches);
        Ok((
            arguments.map_err(|error| error.format(&mut parser()))?,
            format::resolve(&matches, Format::Text),
            format::requested_format(&matches),
        ))
    });
    let (arguments, format, requested_format) = match parsed {
        Ok(parsed) => parsed,
        Err(error) if error.use_stderr() && format::args_request_json(&args) => {
            return finish(Err(Failure::from_parse_error(&error)), Format::Json).into();
        }
        Err(error) => {
            if error.use_stderr() {
                print_stderr(&escape_controls(
                    Failure::parse_error_text(&error).trim_end().as_bytes(),
                ));
                return ProgramExit::Usage.into();
            }
            // There is nowhere left to report a failure to print.
            drop(error.print());
            return ExitCode::SUCCESS;
        }
    };

    match format {
        Ok(format) => finish(run(arguments, format), format).into(),
        Err(failure) => {
            let is_json = matches!(
                requested_format,
                RequestedFormat::Explicit(Format::Json)
                    | RequestedFormat::FromEnvironment(Format::Json)
            );
            finish(Err(failure), if is_json { Format::Json } else { Format::Text }).into()
        }
    }
}

/// Builds the command-line parser.
fn parser() -> clap::Command {
    format::with_output(without_empty_variables(Arguments::command())).arg(format::json_flag())
}

/// Treats empty environment variables as if they were not set.
fn without_empty_variables(command: clap::Command) -> clap::Command {
    let is_empty = |arg: &clap::Arg| {
        let value = arg.get_env().and_then(std::env::var_os);
        value.is_some_and(|value| value.is_empty())
    };
    let unset = |arg: clap::Arg| if is_empty(&arg) { arg.env(None) } else { arg };
    command.mut_args(unset).mut_subcommands(without_empty_variables)
}

fn run(arguments: Arguments, format: Format) -> Result<CommandOutput, Failure> {
    // A single thread is faster: waking a second thread costs more time than it saves.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::internal(format!("could not start the runtime: {error}")))?;
    let done = runtime.block_on(dispatch(arguments, format));
    // A pending DNS lookup must not delay the exit.
    runtime.shutdown_timeout(Duration::ZERO);
    done
}

async fn dispatch(arguments: Arguments, format: Format) -> Result<CommandOutput, Failure> {
    let program = arguments.program().into();
    let Arguments { config, endpoints, cert, user, password_file, timeout, trace, command, .. } =
        arguments;
    if let Command::Bench(bench) = &command
        && bench.uses_external_clients()
    {
        let has_credentials = cert.is_some() || user.is_some() || password_file.is_some();
        if config.is_some() || !endpoints.is_empty() || has_credentials {
            let error =
                "--client cannot be used with --config, --endpoints, --cert or --user".to_owned();
            return Err(Failure::usage(error, Some("put the node's address in the command")));
        }
        return Box::pin(bench.run(&ClusterTarget::default(), format)).await;
    }

    if let Command::Dump(dump) = &command
        && let Some(path) = &dump.backup
    {
        return dump.print_backup(path);
    }

    let config = match &command {
        Command::SetConfig(command) => config.or_else(|| command.reconciled_file().map(Into::into)),
        _ => config,
    };
    let connect = || {
        let mut target = ClusterTarget::find(config.as_deref(), &endpoints)?;
        target.certificate = match &command {
            Command::Bench(bench) if bench.targets_etcd() => {
                ClusterTarget::default().find_certificate(cert.as_deref())?
            }
            _ => target.find_certificate(cert.as_deref())?,
        };
        if target.requires_tls && target.certificate.is_none() {
            let hint = "specify your certificate with --cert or RAFT_CERT";
            return Err(Failure::usage("an https:// endpoint requires TLS".to_owned(), Some(hint)));
        }
        target.login = target::find_login(user.as_deref(), password_file.as_deref())?;
        target.tracer = trace.then(|| trace::tracer(format));
        Ok(target)
    };
    let timeout = timeout.map(|timeout| timeout.0);
    let target = match (connect(), &command) {
        // `health --can-stop --allow-shutdown` runs as a pre-stop hook. The node shuts down as soon
        // as the hook exits, whatever the exit code, so retry instead of failing.
        (Err(failure), Command::Health(health)) => {
            let hook =
                health.stop_request()?.filter(|request| request.allows_shutdown).ok_or(failure)?;
            return hook.run(format, timeout, connect).await;
        }
        (target, _) => target?,
    };
    command.check_target(&target)?;
    if let Some(note) = target.source.as_ref().and(ClusterSpec::substitution(config.as_deref())) {
        print_message(format, "note", &format!("note: {note}"));
    }
    if let Some(warning) = target.login.as_ref().and_then(Login::warning) {
        print_message(format, "warning", &format!("warning: {warning}"));
    }

    let client = target.client(timeout.unwrap_or(DEFAULT_TIMEOUT));
    let literals = Literals::of(&std::env::args_os().collect::<Vec<_>>());
    let context = Context { target, client, timeout, format, is_shell: false, literals, program };
    let outcome = command.run(&context).await;
    for addr in context.client.removed_endpoints() {
        print_message(format, "note", &format!("note: {addr} is not a member of the cluster"));
    }
    if context.target.is_default { outcome.map_err(Failure::with_no_cluster_hint) } else { outcome }
}

impl Command {
    fn check_target(&self, target: &ClusterTarget) -> Result<(), Failure> {
        let needs_our_server =
            !matches!(self, Self::Bench(_) | Self::Completions(_) | Self::Man(_));
        let Some(foreign) = target.foreign.as_ref().filter(|_| needs_our_server) else {
            return Ok(());
        };
        let message = format!("this cluster runs {}, so only `bench` works", foreign.system);
        let hint = "use `chaos-ctl status`, or choose another cluster with --config";
        Err(Failure::usage(message, Some(hint)))
    }

    async fn run(self, context: &Context) -> Result<CommandOutput, Failure> {
        let is_write = self.is_write();
        context.client.set_needs_store(self.needs_store());
        let done = self.execute(context).await?;
        // `cas` changes nothing if the comparison fails.
        let has_written = is_write && done.code != ProgramExit::NotFound;
        let may_have_changed = done.may_have_changed || has_written;
        Ok(CommandOutput { may_have_changed, ..done })
    }

    async fn execute(self, context: &Context) -> Result<CommandOutput, Failure> {
        match self {
            Self::GetLeader(command) => command.run(context).await,
            Self::GetConfig(command) => command.run(context).await,
            Self::SetConfig(command) => Box::pin(command.run(context)).await,
            Self::TransferLeader(command) => command.run(context).await,
            Self::Upgrade(command) => command.run(context).await,
            Self::Backup(command) => Box::pin(command.run(context)).await,
            Self::Propose(command) => command.run(context).await,
            Self::Query(command) => command.run(context).await,
            Self::Put(command) => command.run(context).await,
            Self::Get(command) => command.run(context).await,
            Self::Del(command) => command.run(context).await,
            Self::Cas(command) => command.run(context).await,
            Self::Range(command) => command.run(context).await,
            Self::Dump(command) => Box::pin(command.run(context)).await,
            Self::Load(command) => Box::pin(command.run(context)).await,
            Self::Usage(command) => Box::pin(command.run(context)).await,
            Self::Txn(command) => command.run(context).await,
            Self::Watch(command) => Box::pin(command.run(context)).await,
            Self::Lease(command) => command.run(context).await,
            Self::Lock(command) => Box::pin(command.run(context)).await,
            Self::Status(command) => command.run(context).await,
            Self::Member(command) => Box::pin(command.run(context)).await,
            Self::Health(command) => command.run(context).await,
            Self::Hash(command) => command.run(context).await,
            Self::Shell(command) => Box::pin(command.run(context)).await,
            Self::Completions(command) => Ok(CommandOutput::from_data(command.run(parser()))),
            Self::Man(command) => Ok(CommandOutput::from_data(command.run(parser())?)),
            Self::Bench(command) => Box::pin(command.run(&context.target, context.format)).await,
        }
    }
}

impl Command {
    /// Whether the command sends key-value requests. `bench` uses a separate client.
    fn needs_store(&self) -> bool {
        matches!(
            self,
            Self::Put(_)
                | Self::Get(_)
                | Self::Del(_)
                | Self::Cas(_)
                | Self::Range(_)
                | Self::Txn(_)
                | Self::Watch(_)
                | Self::Lease(_)
                | Self::Lock(_)
                | Self::Dump(_)
                | Self::Load(_)
                | Self::Usage(_)
                | Self::Propose(propose::Propose { raw: false, .. })
        )
    }

    /// Whether the command changes data, members or the leader.
    fn is_write(&self) -> bool {
        match self {
            Self::TransferLeader(_)
            | Self::Upgrade(_)
            | Self::Propose(_)
            | Self::Put(_)
            | Self::Del(_)
            | Self::Cas(_)
            | Self::Txn(_)
            | Self::Shell(_) => true,
            Self::Bench(command) => command.runs_workload(),
            Self::Lease(command) => command.is_write(),
            Self::Load(command) => !command.dry_run,
            Self::SetConfig(command) => command.change_options.is_write(),
            Self::Member(command) => command.is_write(),
            Self::GetLeader(_)
            | Self::GetConfig(_)
            | Self::Get(_)
            | Self::Query(_)
            | Self::Range(_)
            | Self::Watch(_)
            | Self::Lock(_)
            | Self::Status(_)
            | Self::Health(_)
            | Self::Hash(_)
            | Self::Dump(_)
            | Self::Usage(_)
            | Self::Backup(_)
            | Self::Completions(_)
            | Self::Man(_) => false,
        }
    }
}

/// Bounds for duration options. No request can succeed in less time, and anything longer is almost
/// certainly a typo.
const TIMEOUT_MIN: Duration = Duration::from_millis(1);
const TIMEOUT_MAX: Duration = Duration::from_hours(24 * 365);

/// Parses a timeout.
fn parse_timeout(text: &str) -> Result<HumanDuration, String> {
    let timeout: HumanDuration = text.parse().map_err(|error: UnitError| error.to_string())?;
    if timeout.0 < TIMEOUT_MIN {
        Err("the minimum is 1ms".to_owned())
    } else if TIMEOUT_MAX < timeout.0 {
        Err("the maximum is one year".to_owned())
    } else {
        Ok(timeout)
    }
}
