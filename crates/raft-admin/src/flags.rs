//! etcd's flags, its `ETCD_` variables and its configuration file.
//!
//! The member converts these settings to a cluster file in the data directory. This way, all
//! settings are validated in one place, and every tool that reads a cluster file works with such a
//! member.

mod auth;
mod cluster_file;
mod corruption_checks;
mod data_dir;
mod help;
mod joining;
mod moves;
mod recovery;
mod rehearsal;
mod settings;
mod sources;
mod table;
#[cfg(test)]
mod tests;
mod tls;
mod urls;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use raft_console::exit::Failure;

pub use self::cluster_file::StoredMember;
pub use self::data_dir::keep_etcd_out;
pub use self::joining::FirstStart;
pub(crate) use self::recovery::Takeover;
pub(crate) use self::rehearsal::Rehearsal;
use self::table::Handling;

/// The environment variables of a process.
pub(crate) type Environment = BTreeMap<OsString, OsString>;

const CLUSTER_STATE: &str = "initial-cluster-state";

const LOG_LEVELS: [&str; 7] = ["info", "debug", "warn", "error", "dpanic", "panic", "fatal"];

/// The action requested on the command line.
#[derive(Debug)]
pub(crate) enum Invocation {
    /// Print this text and exit.
    Print(String),
    /// Run a member.
    Start(Flags),
}

/// The settings of a member.
#[derive(Debug, Default)]
pub struct Flags {
    /// The effective flag values, by name without the leading dashes. A boolean flag that is set to
    /// false is omitted.
    values: BTreeMap<String, String>,
    /// Ignored flags and variables.
    ignored: Vec<String>,
    /// A warning for each ignored setting that the operator may be relying on.
    warnings: Vec<String>,
    /// Whether `etcdutl snapshot restore` has written the data directory.
    is_restored: bool,
}

/// Whether the process should parse etcd's flags.
///
/// `arguments` starts with the binary name. `ETCD_` variables alone select this mode only if the
/// process could not start otherwise, because Kubernetes injects variables such as `ETCD_PORT`.
pub(crate) fn is_selected(arguments: &[OsString], environment: &Environment) -> bool {
    let Some((binary, arguments)) = arguments.split_first() else { return false };
    if Path::new(binary).file_name().is_some_and(|name| name == "etcd") {
        return true;
    }
    // Each argument's flag name, or `None` if it is not a flag.
    let names: Vec<_> =
        arguments.iter().map(|arg| sources::split(arg.to_str()?).map(|(name, _)| name)).collect();
    match names.first() {
        None => {
            environment.get(&OsString::from("RAFT_ID")).is_none_or(|id| id.is_empty())
                && sources::variables(environment).any(|(_, name, _)| table::find(&name).is_some())
        }
        // The first argument is a raft-server subcommand.
        Some(None) => false,
        Some(Some(_)) => {
            let mut names = names.iter().flatten();
            let has_native_flag =
                names.clone().any(|name| ["id", "dev", "config", "f"].contains(name));
            let is_etcd_only = |name: &&str| {
                !["log-level", "log-format"].contains(name) && table::find(name).is_some()
            };
            !has_native_flag && names.any(is_etcd_only)
        }
    }
}

/// The names of the `ETCD_` variables that configure TLS.
pub(crate) fn tls_variables(environment: &Environment) -> Vec<&str> {
    let variables = sources::variables(environment).filter(|(_, name, value)| {
        table::is_tls_flag(table::canonical(name))
            && !table::is_disabled(name, &value.to_string_lossy())
    });
    variables.map(|(variable, ..)| variable).collect()
}

/// Parses the arguments after the binary name, the environment and the configuration file.
pub(crate) fn parse(
    arguments: &[OsString],
    environment: &Environment,
) -> Result<Invocation, Failure> {
    let from_command_line = sources::command_line(arguments)?;
    let is_set = |name: &str| from_command_line.contains_key(name);
    if is_set("help") || is_set("h") {
        return Ok(Invocation::Print(help::text()));
    }
    if is_set("version") {
        let etcd = raft_etcd::VERSION;
        let version = env!("CARGO_PKG_VERSION");
        let text = format!("etcd Version: {etcd}\nThis program is raft-server {version}\n");
        return Ok(Invocation::Print(text));
    }

    let (flags, errors) = read_sources(from_command_line, environment)?;
    combine_errors(errors).map_or(Ok(Invocation::Start(flags)), Err)
}

/// Returns the settings, and the errors that did not prevent reading them.
fn read_sources(
    from_command_line: sources::SettingsByName,
    environment: &Environment,
) -> Result<(Flags, Vec<Failure>), Failure> {
    let mut flags = Flags::default();
    let mut settings = sources::environment(environment, &mut flags.ignored)?;
    let must_join = from_command_line
        .get(CLUSTER_STATE)
        .is_some_and(|state| state.value.eq_ignore_ascii_case("existing"));
    for (name, flag) in from_command_line {
        let conflicts = |variable: &&sources::Setting| variable.value != flag.value;
        if let Some(variable) = settings.get(&name).filter(conflicts)
            && table::is_security_relevant(&name)
        {
            let error = format!("{} conflicts with {}", flag.label, variable.label);
            return Err(Failure::usage(error).hint("remove the flag or the variable"));
        }
        settings.insert(name, flag);
    }

    let mut errors = flags.add(settings);
    if let Some(path) = flags.values.remove("config-file") {
        errors = flags.replace_with_file(Path::new(&path), must_join)?;
    }

    errors.extend(flags.check());
    flags.ignored.extend(flags.ignored_gates());
    flags.warn_about_tls();
    flags.warn_about_auth();
    Ok((flags, errors))
}

/// Combines all errors into one, so that the operator can fix all settings in one pass.
fn combine_errors(mut errors: Vec<Failure>) -> Option<Failure> {
    if errors.len() < 2 {
        return errors.pop();
    }
    let lines = errors.iter().map(|Failure { error, hint, .. }| match hint {
        Some(hint) => format!("\n  {error}: {hint}"),
        None => format!("\n  {error}"),
    });
    Some(Failure::usage(format!(
        "{} settings prevent startup:{}",
        errors.len(),
        lines.collect::<String>()
    )))
}

impl Flags {
    /// The directory that holds the node's WAL and snapshots.
    pub(crate) fn node_dir(&self) -> PathBuf {
        self.data_dir().join(data_dir::NODE_DIR)
    }

    /// The value of `--log-level`.
    pub(crate) fn log_level(&self) -> Option<&str> {
        self.value("log-level").and_then(|_| self.choice("log-level", &LOG_LEVELS).ok())
    }

    /// Whether the log format is JSON.
    pub(crate) fn logs_json(&self) -> bool {
        self.value("log-format").is_some_and(|format| format.eq_ignore_ascii_case("json"))
    }

    /// The flags and variables that have no effect.
    pub(crate) fn ignored(&self) -> &[String] {
        &self.ignored
    }

    /// The warnings to log.
    pub(crate) fn warnings(&self) -> &[String] {
        &self.warnings
    }

    fn warn(&mut self, label: &str, reason: &str) {
        self.warnings.push(format!("{label} has no effect: {reason}"));
    }

    /// As in etcd, the file overrides all other sources, with one exception. A service guards its
    /// data with `--initial-cluster-state existing` and its own `--data-dir`, so a member that
    /// `must_join` keeps both.
    fn replace_with_file(&mut self, path: &Path, must_join: bool) -> Result<Vec<Failure>, Failure> {
        let mut overridden = std::mem::take(&mut self.values);
        let errors = self.add(sources::file(path)?);
        self.ignored.extend(self.values.remove_entry("config-file").map(|(key, _)| key));
        if must_join {
            // Older versions used the file's directory, so it may already hold this member's data.
            let has_data = data_dir::is_node_dir(&self.node_dir());
            for name in [CLUSTER_STATE].into_iter().chain((!has_data).then_some("data-dir")) {
                if let Some(value) = overridden.remove(name)
                    && self
                        .values
                        .insert(name.to_owned(), value.clone())
                        .is_some_and(|old| old != value)
                {
                    self.ignored.push(format!("`{name}` in {}", path.display()));
                }
            }
        }
        for (name, value) in overridden {
            if table::is_tls_flag(&name) || urls::split_list(&value).any(urls::is_secure) {
                self.warn(&format!("--{name}"), "--config-file overrides all flags and variables");
            } else {
                self.ignored.push(format!("--{name} (because of --config-file)"));
            }
        }
        Ok(errors)
    }

    /// Adds the settings from one source and returns any errors.
    fn add(&mut self, settings: sources::SettingsByName) -> Vec<Failure> {
        let mut errors = Vec::new();
        for (name, sources::Setting { label, value }) in settings {
            // Only a configuration file can have an unknown key here. etcd ignores it too.
            let Some(flag) = table::find(&name) else {
                self.warn(&label, "etcd has no such setting");
                continue;
            };
            if table::takes_duration(&name)
                && !value.is_empty()
                && let Err(error) = settings::parse_flag_duration(&name, &value)
            {
                errors.push(error);
                continue;
            }
            match flag.handling {
                _ if value.is_empty() => (),
                Handling::Ignored => self.ignored.push(label),
                _ if table::is_disabled(&name, &value) => (),
                _ if flag.is_switch && table::parse_bool(&value).is_none() => {
                    errors.push(invalid_value(&name, &value, "true or false"));
                }
                Handling::Used => drop(self.values.insert(name, value)),
                Handling::Unimplemented(reason) => {
                    self.warn(&label, reason);
                    self.values.insert(name, value);
                }
                Handling::Rejected(hint) => {
                    errors.push(Failure::usage(format!("{label} is not supported")).hint(hint));
                }
            }
        }
        errors
    }

    /// Finds the errors that do not depend on the other members.
    fn check(&self) -> Vec<Failure> {
        let choices = [
            self.choice("log-level", &LOG_LEVELS).err(),
            self.choice("log-format", &["console", "json"]).err(),
            self.expects_cluster().err(),
            self.leader_priority().err(),
            self.reject_discovery().err(),
            self.auth_section().err(),
            self.check_corruption_flags().err(),
        ];
        let settings = self.settings().into_iter().filter_map(Result::err);
        let others = self.url_errors().into_iter().chain(self.tls_errors());
        choices.into_iter().flatten().chain(settings).chain(others).collect()
    }

    fn value(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// The member name.
    pub(crate) fn name(&self) -> &str {
        self.value("name").unwrap_or("default")
    }

    fn data_dir(&self) -> PathBuf {
        self.value("data-dir").map_or_else(|| format!("{}.etcd", self.name()).into(), PathBuf::from)
    }

    /// Returns a flag's value, which must be one of `values`. The first is the default.
    fn choice(&self, name: &str, values: &[&'static str]) -> Result<&'static str, Failure> {
        let value = self.value(name).unwrap_or(values[0]);
        let candidate =
            values.iter().copied().find(|candidate| candidate.eq_ignore_ascii_case(value));
        candidate
            .ok_or_else(|| invalid_value(name, value, &format!("one of {}", values.join(", "))))
    }
}

fn invalid_value(name: &str, value: &str, expected: &str) -> Failure {
    Failure::usage(format!("--{name}: `{}` is not {expected}", value.escape_debug()))
}
