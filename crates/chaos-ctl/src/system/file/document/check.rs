//! Validates a system file and reports the location of any error.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_console::yaml::Part::{Item, Key};
use raft_console::yaml::{ConfigError, Part, Source, Step};

use super::{Builtin, ClientKind, Document, FaultName, List, Operation, Templates};
use crate::system::file::variables::{self, FIXED};

const NAME_LENGTH_MAX: usize = 40;
pub(crate) const NODES_MAX: u16 = 9;
/// The number of nodes in the largest built-in scenario.
const SCENARIO_NODES_MAX: u16 = 5;
const PORTS_MAX: usize = 6;
const RATE_MAX: u64 = 10_000_000;
const VALUE_BYTES_MIN: u64 = 16;
const TIMEOUT_MAX: Duration = Duration::from_hours(1);

/// The ports that the cluster file assigns to a `raft-server` node.
pub(super) const RAFT_PORTS: [&str; 3] = ["CLIENT", "PEER", "HTTP"];

/// Variables that the shell sets itself, or that control how it finds and runs commands.
const SHELL_VARIABLES: [&str; 16] = [
    "_", "ENV", "EUID", "GROUPS", "HOME", "IFS", "LINENO", "OLDPWD", "OPTIND", "PATH", "PPID",
    "PWD", "RANDOM", "SECONDS", "SHELL", "UID",
];

/// Validates a system name, which is used in paths and command lines. The error states the naming
/// rule.
pub(crate) fn check_name(name: &str) -> Result<(), String> {
    let is_plain = name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(|symbol| symbol.is_ascii_alphanumeric() || "-_".contains(symbol));
    if is_plain && name.len() <= NAME_LENGTH_MAX {
        return Ok(());
    }
    Err(format!(
        "use up to {NAME_LENGTH_MAX} letters, digits, `-` and `_`, starting with a letter or a \
         digit"
    ))
}

impl Document {
    /// Parses and validates a file.
    pub(crate) fn read(source: &Source) -> Result<Self, ConfigError> {
        let mut document: Self = source.parse()?;
        if let ClientKind::Templates(templates) = &document.client {
            templates.check(source)?;
            document.add_server_defaults(source)?;
        }
        let empty =
            [("ports", document.ports.names.is_empty()), ("start", document.start.is_empty())];
        for (key, is_empty) in empty {
            if is_empty && source.line(&[Step::Key(key)]).is_none() {
                return Err(source.error_at(&[], format!("missing key `{key}`")));
            }
        }
        document.check_values(source)?;
        document.check_names(source)?;
        document.check_port_formulas(source)?;
        document.check_texts(source)?;
        document.check_faults(source)?;
        for (name, list) in &document.lists {
            document.check_list(source, name, list)?;
        }
        match document.client {
            ClientKind::Script(_) => document.check_operations(source)?,
            ClientKind::Builtin(_) | ClientKind::Templates(_) => document.check_builtin(source)?,
        }
        Ok(document)
    }

    fn check_values(&self, source: &Source) -> Result<(), ConfigError> {
        let error = |key, message: String| Err(source.error_at(&[Key(key)], message));
        let Self { version, name, host, .. } = self;
        if *version != 1 {
            return error(
                "version",
                format!("unknown version {version}: only version 1 is supported"),
            );
        }
        if let Err(rule) = check_name(name) {
            return error("name", format!("invalid name `{name}`: {rule}"));
        }
        if self.nodes.is_some_and(|nodes| !(1..=NODES_MAX).contains(&nodes)) {
            return error("nodes", format!("a system must have 1 to {NODES_MAX} nodes"));
        }
        if !host.is_loopback() {
            let message =
                format!("{host} is not a loopback address: all nodes run on this machine");
            return Err(source.error_at(&[Key("host")], message).with_hint("use 127.0.0.1 or ::1"));
        }
        if self.timeout.0.is_zero() || self.timeout.0 > TIMEOUT_MAX {
            return error("timeout", "the timeout must be above 0s, and at most 1h".to_owned());
        }
        if self.load.rate.is_some_and(|rate| !(1..=RATE_MAX).contains(&rate.0)) {
            return error("load", "the rate must be between 1 and 10 million".to_owned());
        }
        if self.load.value.is_some_and(|value| value.0 < VALUE_BYTES_MIN) {
            return error(
                "load",
                format!("a value needs at least {VALUE_BYTES_MIN} bytes to identify its write"),
            );
        }
        if !(1..=PORTS_MAX).contains(&self.ports.names.len()) {
            let message = format!("a node must have 1 to {PORTS_MAX} ports, as in [CLIENT, PEER]");
            return error("ports", message);
        }
        Ok(())
    }

    /// Checks that variable names are valid and unique.
    fn check_names(&self, source: &Source) -> Result<(), ConfigError> {
        let fixed = FIXED.iter().chain(&["CLUSTER_FILE"]);
        let fixed = fixed.map(|name| (*name, "a variable that chaos-ctl sets"));
        let shell = SHELL_VARIABLES.map(|name| (name, "a shell variable"));
        let mut taken: BTreeMap<String, String> = fixed
            .chain(shell)
            .map(|(name, message)| (name.to_owned(), message.to_owned()))
            .collect();
        let mut claim = |at: [Part<'_>; 2], name: &str, meaning: String| {
            if !variables::is_name(name) {
                let error = source.error_at(&at, format!("invalid variable name `{name}`"));
                return Err(error.with_hint("use letters, digits and `_`, starting with a letter"));
            }
            let Some(other) = taken.insert(name.to_owned(), meaning) else { return Ok(()) };
            let error = source.error_at(&at, format!("`{name}` is already {other}"));
            Err(error.with_hint(if SHELL_VARIABLES.contains(&name) {
                format!("choose another name; a script can change it with `export {name}=...`")
            } else {
                "choose another name".to_owned()
            }))
        };
        for (position, port) in self.ports.names.iter().enumerate() {
            let at = [Key("ports"), Item(position)];
            claim(at, port, "a port".to_owned())?;
            for id in 1..=NODES_MAX {
                claim(at, &format!("{port}_{id}"), format!("the {port} port of node {id}"))?;
            }
        }
        for name in self.settings.keys() {
            claim([Key("settings"), Key(name)], name, "a setting".to_owned())?;
        }
        for name in self.lists.keys() {
            claim([Key("lists"), Key(name)], name, "a list".to_owned())?;
        }
        Ok(())
    }

    /// Checks that all ports are valid and distinct.
    fn check_port_formulas(&self, source: &Source) -> Result<(), ConfigError> {
        let error = |name, message| source.error_at(&[Key("ports"), Key(name)], message);
        let mut owners = BTreeMap::new();
        for id in 1..=self.nodes.unwrap_or(SCENARIO_NODES_MAX) {
            // Space the free ports far apart, so that only the formulas can cause a collision.
            let free: Vec<u16> =
                (0..).map(|index| 7001 + 300 * id + 47 * index).take(PORTS_MAX).collect();
            let numbers = self.ports.numbers(id.into(), &free).map_err(|(name, message)| {
                error(name, message)
                    .with_hint("write `any`, or a formula such as 9000 + 10 * ID or CLIENT + 1")
            })?;
            for (name, number) in self.ports.names.iter().zip(numbers) {
                if let Some((other_id, other)) = owners.insert(number, (id, name)) {
                    let message = format!(
                        "{name} of node {id} is the same port as {other} of node {other_id}"
                    );
                    return Err(error(name, message)
                        .with_hint("all nodes run on this machine, so each needs its own ports"));
                }
            }
        }
        Ok(())
    }

    /// Checks that the scripts are not empty, and that a shell can read every string.
    fn check_texts(&self, source: &Source) -> Result<(), ConfigError> {
        let mut texts = vec![(vec![Key("start")], &self.start)];
        if let ClientKind::Script(script) = &self.client {
            texts.push((vec![Key("client")], script));
        }
        for (FaultName(name), fault) in &self.faults {
            let scripts = [("run", Some(&fault.run)), ("undo", fault.undo.as_ref())];
            for (key, script) in scripts {
                texts.extend(
                    script.map(|script| (vec![Key("faults"), Key(name), Key(key)], script)),
                );
            }
        }
        if let Some((at, _)) = texts.iter().find(|(_, script)| script.trim().is_empty()) {
            return Err(source.error_at(at, "the script is empty"));
        }
        if let ClientKind::Templates(Templates { append, list }) = &self.client {
            texts.extend([append, list].map(|text| (vec![Key("client")], text)));
        }
        for (name, value) in &self.settings {
            texts.push((vec![Key("settings"), Key(name)], value));
        }
        for (name, List { all, others, join }) in &self.lists {
            let parts = all.iter().chain(others).chain([join]);
            texts.extend(parts.map(|text| (vec![Key("lists"), Key(name)], text)));
        }
        match texts.iter().find(|(_, text)| text.contains('\0')) {
            Some((at, _)) => Err(source.error_at(at, "a shell cannot read a null character")),
            None => Ok(()),
        }
    }

    fn check_list(&self, source: &Source, name: &str, list: &List) -> Result<(), ConfigError> {
        let (key, text) = match (&list.all, &list.others) {
            (Some(text), None) => ("all", text),
            (None, Some(text)) => ("others", text),
            _ => {
                let message = format!("the list {name} needs either `all` or `others`");
                return Err(source.error_at(&[Key("lists"), Key(name)], message));
            }
        };
        let own = self.ports.names.iter().chain(self.settings.keys()).map(String::as_str);
        let known: Vec<&str> = FIXED.into_iter().chain(own).collect();
        let found = variables::expand(text, |name| known.contains(&name).then_some(""));
        found.map(drop).map_err(|unknown| {
            let message = format!("unknown variable `{unknown}` in a list");
            let hint = format!("a list can use {}; `$$` is a dollar sign", known.join(", "));
            source.error_at(&[Key("lists"), Key(name), Key(key)], message).with_hint(hint)
        })
    }

    fn check_operations(&self, source: &Source) -> Result<(), ConfigError> {
        use Operation::{Append, Cas, Delete, Get, Put, Status};
        let Some(operations) = &self.operations else { return Ok(()) };
        let is_set = |needed: &[Operation], optional: &[Operation]| {
            needed.iter().all(|operation| operations.contains(operation))
                && operations
                    .iter()
                    .all(|operation| needed.contains(operation) || optional.contains(operation))
        };
        if is_set(&[Put, Get], &[Cas, Delete, Status])
            || is_set(&[Put], &[Status])
            || is_set(&[Append], &[Operation::List, Status])
        {
            return Ok(());
        }
        let error = source.error_at(&[Key("operations")], "unsupported set of operations");
        Err(error.with_hint(
            "use [put, get], optionally with cas and delete, or [append, list], or only put or \
             append; any set may also include status",
        ))
    }

    fn check_builtin(&self, source: &Source) -> Result<(), ConfigError> {
        let is_raft = self.client == ClientKind::Builtin(Builtin::Raft);
        let error = |key, message: &str| Err(source.error_at(&[Key(key)], message));
        if self.operations.is_some() {
            return error("operations", "a built-in client has fixed operations: remove this key");
        }
        if is_raft && (self.ports.names != RAFT_PORTS || !self.ports.formulas.is_empty()) {
            return error("ports", "with `builtin: raft`, the ports must be [CLIENT, PEER, HTTP]");
        }
        if !self.ports.names.iter().any(|port| port == "CLIENT") {
            return error("ports", "a built-in client requires a port named CLIENT");
        }
        // The script must `exec` the server and pass its arguments on, because faults are
        // configured through flags, and signals are sent to the script's PID.
        let has_exec = self.start.split_whitespace().any(|word| word == "exec");
        if is_raft && !(has_exec && self.start.contains("\"$@\"")) {
            let message = "with `builtin: raft`, the script must `exec` the server with \"$@\"";
            return error("start", message);
        }
        Ok(())
    }
}
