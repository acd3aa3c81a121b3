//! The system file format. The field comments become the descriptions in the published schema.

mod check;
mod faults;
mod ports;
#[cfg(test)]
mod schema;
mod templates;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use chaos_files::check::CheckId;
use raft_console::units::{ByteSize, Count, HumanDuration};
use regex::bytes::{Regex, RegexBuilder};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

pub(crate) use self::check::{NODES_MAX, check_name};
use self::faults::FaultName;
pub(crate) use self::ports::Ports;
pub(crate) use self::templates::Templates;
use crate::plan::FaultDefinition;

/// How chaos-ctl starts the nodes of a system, and how it talks to them.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(title = "System"))]
#[cfg_attr(test, schemars(extend("anyOf" = [
    {"required": ["ports", "start"]},
    {"patternProperties": {"^client$": {"type": "object", "required": ["append"]}}},
])))]
#[serde(deny_unknown_fields, expecting = "a mapping with version, name, ports, start and client")]
pub(crate) struct Document {
    /// The format version: 1.
    #[cfg_attr(test, schemars(range(min = 1, max = 1)))]
    version: u32,
    /// A name consisting of letters, digits, `-` and `_`.
    pub(crate) name: String,
    /// The number of nodes, from 1 to 9. Default: the scenario's node count.
    #[cfg_attr(test, schemars(range(min = 1, max = 9)))]
    pub(crate) nodes: Option<u16>,
    /// The loopback address that the nodes listen on, available as HOST. Default: `127.0.0.1`.
    #[serde(default = "localhost")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub(crate) host: IpAddr,
    /// How long the cluster may take to start, to fail over, to recover from a fault, and to serve
    /// a final read. A node must also exit within this time when a restart sends it SIGTERM.
    /// Default: `1m`.
    #[serde(default = "minute")]
    pub(crate) timeout: HumanDuration,
    /// A description of the system's own timeouts, such as `election timeout 1-2s`. Runs and
    /// comparisons print it, because it determines the cost of a failover.
    pub(crate) timing: Option<String>,
    /// The names of a node's TCP ports, at most six. With a list, chaos-ctl chooses the numbers. A
    /// mapping derives or pins them: `{CLIENT: any, PEER: CLIENT + 1}`, or
    /// `{CLIENT: 9000 + 10 * ID}`. Default: CLIENT, PEER and HTTP, but only for a server built on
    /// this project's library.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "schema::Ports"))]
    pub(crate) ports: Ports,
    /// Variables that `--set NAME=VALUE` can override. PROGRAM is the server binary, which `--bin`
    /// sets.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, schema::Scalar>"))]
    pub(crate) settings: BTreeMap<String, String>,
    /// Variables that expand a template once per node.
    #[serde(default)]
    pub(crate) lists: BTreeMap<String, List>,
    /// A script that runs one node in the foreground. It is optional only for a server built on
    /// this project's library. Default: runs PROGRAM or, if that is not set, the binary called
    /// `name`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) start: String,
    /// A script that responds to requests with JSON lines. It receives one node's variables. A
    /// server built on this project's library needs only the `append` and `list` templates.
    #[cfg_attr(test, schemars(with = "schema::Client"))]
    pub(crate) client: ClientKind,
    /// The operations that the client supports: put and get, optionally with cas and delete, or
    /// append and list. A write-only client has only put or only append. You may add status to any
    /// set. Default: `[put, get]`.
    pub(crate) operations: Option<BTreeSet<Operation>>,
    /// The guarantees that decide the verdict. `durable` means that no acknowledged write is lost.
    /// A violation of an unlisted guarantee is reported, but the run can still pass. `integrity`
    /// means that the others hold even if a file is damaged, and makes a search flip bits. Default:
    /// `[durable, linearizable]`.
    pub(crate) promises: Option<BTreeSet<Promise>>,
    /// Whether a power loss also undoes the creation, renaming and removal of files whose directory
    /// was not synced. Default: `false`.
    #[serde(default)]
    pub(crate) strict_names: bool,
    /// A regular expression. A run fails if a line in a node's log matches it, unless a fault
    /// allows the node to exit. Default: logs are not searched.
    #[serde(default, deserialize_with = "pattern")]
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub(crate) panic: Option<Regex>,
    /// The system's own faults, by name. Their scripts receive the same variables as `start`.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, FaultDefinition>"))]
    pub(crate) faults: BTreeMap<FaultName, FaultDefinition>,
    /// Workload limits for all scenarios.
    #[serde(default)]
    pub(crate) load: LoadLimits,
}

/// Workload limits for all scenarios.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping such as {rate: 100, value: 64}")]
pub(crate) struct LoadLimits {
    /// The maximum number of operations per second. Default: 400 with a client script, and for etcd
    /// under disk faults.
    pub(crate) rate: Option<Count>,
    /// The maximum value size, at least 16 bytes. Default: the scenario's value size, usually 128
    /// bytes.
    pub(crate) value: Option<ByteSize>,
}

fn localhost() -> IpAddr {
    Ipv4Addr::LOCALHOST.into()
}

fn pattern<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Regex>, D::Error> {
    struct PatternVisitor;

    impl Visitor<'_> for PatternVisitor {
        type Value = Option<Regex>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a regular expression")
        }

        fn visit_unit<E: serde::de::Error>(self) -> Result<Self::Value, E> {
            Ok(None)
        }

        fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Self::Value, E> {
            // A YAML block ends with a newline.
            let text = text.trim_end_matches('\n');
            if text.contains('\n') {
                return Err(E::custom("the pattern spans several lines; separate them with `|`"));
            }
            match RegexBuilder::new(text).unicode(false).build() {
                Ok(pattern) if pattern.is_match(b"") => {
                    Err(E::custom("the pattern matches even an empty line"))
                }
                Ok(pattern) => Ok(Some(pattern)),
                Err(error) => {
                    // The lines before the last one repeat the pattern.
                    let error = error.to_string();
                    let reason = error.rsplit("\nerror: ").next().unwrap_or_default();
                    Err(E::custom(format!("invalid regular expression: {reason}")))
                }
            }
        }
    }

    deserializer.deserialize_any(PatternVisitor)
}

fn minute() -> HumanDuration {
    HumanDuration(Duration::from_mins(1))
}

/// A template that is expanded for `all` nodes, or for the `others`. It can refer to the settings,
/// and to each node's ID, DIR, DATA, HERE, HOST and ports.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(extend("oneOf" = [{"required": ["all"]}, {"required": ["others"]}])))]
#[serde(deny_unknown_fields, expecting = "a mapping such as {all: \"$HOST:$PEER\"}")]
pub(crate) struct List {
    /// The template for each node.
    pub(crate) all: Option<String>,
    /// The template for each of the other nodes. Variables such as `$ID` refer to that other node.
    pub(crate) others: Option<String>,
    /// The separator between nodes. Default: a comma.
    #[serde(default = "comma")]
    pub(crate) join: String,
}

fn comma() -> String {
    ",".to_owned()
}

/// How `chaos-ctl` talks to a system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ClientKind {
    /// A script for `sh -eu` that speaks the client protocol.
    Script(String),
    /// A built-in client. It connects to the `CLIENT` port.
    Builtin(Builtin),
    /// Templates, with which chaos-ctl itself acts as the script. It connects to the `CLIENT` port.
    Templates(Templates),
}

impl ClientKind {
    /// Whether the client is user-supplied, so that its responses may be wrong.
    pub(crate) fn is_from_user(&self) -> bool {
        !matches!(self, Self::Builtin(_))
    }
}

/// A built-in client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Builtin {
    /// The client for this project's server.
    Raft,
    /// The etcd API client.
    Etcd,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientKeys {
    builtin: Option<Builtin>,
    append: Option<String>,
    list: Option<String>,
}

// An untagged enum would lose the position and the cause of an error.
impl<'de> Deserialize<'de> for ClientKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ClientVisitor)
    }
}

struct ClientVisitor;

impl<'de> Visitor<'de> for ClientVisitor {
    type Value = ClientKind;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a script, or a mapping with `builtin`, or with `append` and `list`")
    }

    fn visit_str<E: serde::de::Error>(self, script: &str) -> Result<ClientKind, E> {
        Ok(ClientKind::Script(script.to_owned()))
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<ClientKind, A::Error> {
        let keys = ClientKeys::deserialize(MapAccessDeserializer::new(map))?;
        match (keys.builtin, keys.append, keys.list) {
            (Some(builtin), None, None) => Ok(ClientKind::Builtin(builtin)),
            (None, Some(append), Some(list)) => {
                Ok(ClientKind::Templates(Templates { append, list }))
            }
            _ => {
                Err(A::Error::custom("a client must have either `builtin`, or `append` and `list`"))
            }
        }
    }
}

/// An operation in the client protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Operation {
    /// Writes the value of a key.
    Put,
    /// Reads the value of a key.
    Get,
    /// Writes the value of a key if the key has the expected value.
    Cas,
    /// Removes a key.
    Delete,
    /// Appends a value to the replicated list.
    Append,
    /// Reads the values that the node has applied, in order.
    List,
    /// Reports whether the node is the leader.
    Status,
}

impl Operation {
    /// The name in a system file, and in the client protocol.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Get => "get",
            Self::Cas => "cas",
            Self::Delete => "delete",
            Self::Append => "append",
            Self::List => "list",
            Self::Status => "status",
        }
    }
}

/// A guarantee that a system makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Promise {
    /// No acknowledged write is lost.
    Durable,
    /// Each operation takes effect atomically between its invocation and its response.
    Linearizable,
    /// The other guarantees hold even if a bit flips in a node's files.
    Integrity,
}

impl Promise {
    /// The check that fails if a system breaks the promise.
    pub(crate) fn check(self) -> CheckId {
        match self {
            Self::Durable | Self::Integrity => CheckId::NoWriteLost,
            Self::Linearizable => CheckId::Linearizable,
        }
    }
}
