//! Client templates for a server built on this project's library, and the defaults that they imply.

use raft_console::yaml::Part::Key;
use raft_console::yaml::{ConfigError, Source};

use super::check::RAFT_PORTS;
use super::{Document, List};
use crate::system::file::variables::expand;

/// The variable for the value in a command.
const VALUE: &str = "VALUE";

/// The default start script. Frequent snapshots and few trailing entries force nodes to restore
/// snapshots.
const START: &str = r#"cat > cluster.yaml <<END
version: 1
nodes: [$NODES]
raft: {snapshot: {entries: 200, trailing: 20}}
storage: {dir: "../n{id}/data", segment: 2MiB}
END
exec "$PROGRAM" --id "$ID" --config cluster.yaml
"#;

/// The payloads that chaos-ctl sends to a server built on this project's library. `$$` is a dollar
/// sign.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub(crate) struct Templates {
    /// The command that records the value `$VALUE`. It must always succeed.
    pub(crate) append: String,
    /// The query that returns a JSON array of all recorded values, oldest first.
    pub(crate) list: String,
}

impl Templates {
    /// The command for a value. The error is a reference to an unknown variable.
    pub(crate) fn command(&self, value: &str) -> Result<String, &str> {
        expand(&self.append, |name| (name == VALUE).then_some(value))
    }

    /// The query. The error is a reference to a variable.
    pub(crate) fn query(&self) -> Result<String, &str> {
        expand(&self.list, |_| None)
    }

    pub(super) fn check(&self, source: &Source) -> Result<(), ConfigError> {
        let error = |key, message: String| source.error_at(&[Key("client"), Key(key)], message);
        for (key, text) in [("append", self.command("")), ("list", self.query())] {
            text.map_err(|name| {
                error(key, format!("unknown variable `{name}` in `{key}`"))
                    .with_hint("the only variable is $VALUE in `append`; `$$` is a dollar sign")
            })?;
        }
        if self.command("a") == self.command("b") {
            return Err(error("append", "the command does not contain $VALUE".to_owned())
                .with_hint("the command must record this value, and `list` must return it"));
        }
        Ok(())
    }
}

impl Document {
    /// Adds the default ports and start script for this project's server, unless the file overrides
    /// them.
    pub(super) fn add_server_defaults(&mut self, source: &Source) -> Result<(), ConfigError> {
        if self.ports.names.is_empty() {
            self.ports.names = RAFT_PORTS.map(str::to_owned).into();
        }
        if !self.start.is_empty() {
            return Ok(());
        }
        if self.ports.names != RAFT_PORTS {
            let message = "without `start`, the ports must be [CLIENT, PEER, HTTP]";
            return Err(source.error_at(&[Key("ports")], message));
        }
        let host = if self.host.is_ipv6() { "[$HOST]" } else { "$HOST" };
        let node = format!(
            "{{id: $ID, peer: '{host}:$PEER', client: '{host}:$CLIENT', http: '{host}:$HTTP'}}"
        );
        let nodes = List { all: Some(node), others: None, join: ", ".to_owned() };
        self.lists.entry("NODES".to_owned()).or_insert(nodes);
        self.settings.entry("PROGRAM".to_owned()).or_insert_with(|| self.name.clone());
        START.clone_into(&mut self.start);
        Ok(())
    }
}
