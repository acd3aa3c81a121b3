//! Finds and loads a system file (the YAML definition of a system under test), and applies
//! command-line overrides.

mod document;
mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_console::exit::Failure;
use raft_console::yaml::{ConfigError, Source};
use regex::bytes::Regex;

pub(crate) use self::document::{
    Builtin, ClientKind, NODES_MAX, Operation, Promise, Templates, check_name,
};
use self::document::{Document, List, LoadLimits, Ports};
pub(crate) use self::variables::NodeLayout;
use crate::plan::FaultDefinition;

/// The name and the file of each built-in system.
pub(crate) const BUILTIN: &[(&str, &str)] = &[
    ("raft", include_str!("../../../../configs/systems/raft.yaml")),
    ("etcd", include_str!("../../../../configs/systems/etcd.yaml")),
];

/// A validated system file. The default is this project's server.
#[derive(Clone, Debug)]
pub(crate) struct SystemFile {
    /// Safe to use as a path component. May equal the name of a built-in system.
    pub(crate) name: String,
    /// The absolute path of the file, or `None` for a built-in system.
    pub(crate) path: Option<PathBuf>,
    /// The file that was read: `path`, or a copy of it.
    pub(crate) source: Option<PathBuf>,
    /// The number of nodes, or `None` if the scenario decides.
    pub(crate) nodes: Option<u16>,
    /// The loopback address that the nodes listen on.
    pub(crate) host: IpAddr,
    /// How long the cluster may take to start, to fail over and to recover.
    pub(crate) timeout: Duration,
    /// A description of the system's own timeouts.
    pub(crate) timing: Option<String>,
    pub(crate) ports: Ports,
    /// The settings, including command-line overrides.
    pub(crate) settings: BTreeMap<String, String>,
    /// The script that runs a node.
    pub(crate) start: String,
    /// How `chaos-ctl` talks to the nodes.
    pub(crate) client: ClientKind,
    /// The operations that the client supports.
    pub(crate) operations: BTreeSet<Operation>,
    /// The guarantees whose violation fails a run.
    pub(crate) promises: BTreeSet<Promise>,
    /// Whether a power loss also undoes unsynced directory changes.
    pub(crate) strict_names: bool,
    /// Matches the log lines that fail a run.
    pub(crate) panic: Option<Regex>,
    /// The custom faults, by name.
    pub(crate) faults: BTreeMap<String, FaultDefinition>,
    pub(crate) load: LoadLimits,
    pub(crate) lists: BTreeMap<String, List>,
}

impl Default for SystemFile {
    fn default() -> Self {
        Self::load("raft", &[]).expect("a test loads the built-in systems")
    }
}

impl SystemFile {
    /// Loads a built-in system or a file, and applies the overrides in `set`.
    pub(crate) fn load(name_or_path: &str, set: &[(String, String)]) -> Result<Self, Failure> {
        let path = Path::new(name_or_path);
        let mut system = match BUILTIN.iter().find(|(name, _)| *name == name_or_path) {
            // The faults of the example file would need more programs than the server.
            Some((_, text)) => Self { faults: BTreeMap::new(), ..Self::parse(path, text)? },
            None => {
                let source = Source::read(path).map_err(|error| unreadable(name_or_path, error))?;
                // The client is next to the file itself, not next to a symbolic link to it.
                let absolute = path.canonicalize().or_else(|_| std::path::absolute(path));
                let absolute =
                    absolute.map_err(|error| Failure::usage(format!("{name_or_path}: {error}")))?;
                Self::from_document(Document::read(&source)?, Some(absolute))
            }
        };
        for (name, value) in set {
            system.set(name, value)?;
        }
        Ok(system)
    }

    /// Like [`Self::load`], but reads a copy of the file at `path`.
    pub(crate) fn load_copy(
        copy: &Path,
        path: PathBuf,
        set: &[(String, String)],
    ) -> Result<Self, Failure> {
        let mut system = Self::from_document(Document::read(&Source::read(copy)?)?, Some(path));
        system.source = Some(copy.to_owned());
        set.iter().try_for_each(|(name, value)| system.set(name, value))?;
        Ok(system)
    }

    /// Parses a system from a string. Errors contain `label` instead of a path.
    pub(crate) fn parse(label: &Path, text: &str) -> Result<Self, ConfigError> {
        Ok(Self::from_document(Document::read(&Source::of_bytes(label, text.as_bytes())?)?, None))
    }

    fn from_document(document: Document, path: Option<PathBuf>) -> Self {
        use Operation::{Append, Cas, Get, Put, Status};
        let Document { name, nodes, host, ports, settings, lists, start, client, .. } = document;
        let operations = document.operations.unwrap_or_else(|| match client {
            ClientKind::Script(_) => [Put, Get].into(),
            ClientKind::Builtin(_) => [Put, Get, Cas, Status].into(),
            ClientKind::Templates(_) => [Append, Operation::List, Status].into(),
        });
        let promises =
            document.promises.unwrap_or([Promise::Durable, Promise::Linearizable].into());
        Self {
            name,
            source: path.clone(),
            path,
            nodes,
            host,
            timeout: document.timeout.0,
            timing: document.timing.map(|text| text.trim().replace(char::is_control, " ")),
            ports,
            settings,
            start,
            client,
            operations,
            promises,
            strict_names: document.strict_names,
            panic: document.panic,
            faults: document.faults.into_iter().map(|(name, fault)| (name.0, fault)).collect(),
            load: document.load,
            lists,
        }
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), Failure> {
        if let Some(setting) = self.settings.get_mut(name) {
            value.clone_into(setting);
            return Ok(());
        }
        let known: Vec<&str> = self.settings.keys().map(String::as_str).collect();
        let hint = if known.is_empty() {
            "it has no settings; declare them under `settings` in the system file".to_owned()
        } else {
            format!("its settings are {}", known.join(", "))
        };
        Err(Failure::usage(format!("the system {} has no setting `{name}`", self.name)).hint(hint))
    }
}

fn unreadable(name: &str, error: ConfigError) -> Failure {
    if !error.is_not_found() || Path::new(name).is_symlink() {
        return error.into();
    }
    let near = ["", "configs/systems/"]
        .into_iter()
        .flat_map(|dir| [format!("{dir}{name}"), format!("{dir}{name}.yaml")])
        .find(|path| Path::new(path).is_file());
    let names: Vec<&str> = BUILTIN.iter().map(|(name, _)| *name).collect();
    let hint = match near {
        Some(path) => format!("did you mean `{path}`?"),
        None => format!(
            "the built-in systems are {}; `chaos-ctl init --system` writes a file for another one",
            names.join(" and ")
        ),
    };
    Failure::usage(format!("`{name}` is neither a built-in system nor a file")).hint(hint)
}

#[cfg(test)]
mod tests;
