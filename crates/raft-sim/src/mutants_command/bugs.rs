//! Loads the mutant definitions from `mutants/`.

use std::path::Path;
use std::{fmt, io};

use serde::Deserialize;

use super::copy::source_text;

/// A plausible, deliberate bug.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Mutant {
    pub(super) name: String,
    /// The tests that must find the mutant.
    pub(super) found_by: Vec<Finder>,
    pub(super) places: Vec<SourceChange>,
}

/// A source code edit.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SourceChange {
    /// The path of the file in the source tree.
    pub(super) file: String,
    /// Text that occurs exactly once in the file, ignoring whitespace.
    pub(super) find: String,
    pub(super) replace: String,
}

/// A test that finds mutants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Finder {
    /// Seeded simulations of whole clusters.
    Simulation,
    /// `raft-sim explore` with these arguments.
    Explore(String),
    /// A script in `crates/raft-core/tests/scripts`.
    Script(String),
    /// A crate and the name of a test: a unit test in a `tests` module, or an integration test.
    Test(String, String),
}

impl TryFrom<String> for Finder {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let (kind, rest) = text.split_once(' ').unwrap_or((&text, ""));
        match (kind, rest.split_once(' ')) {
            ("simulation", None) if rest.is_empty() => Ok(Self::Simulation),
            ("explore", _) => Ok(Self::Explore(rest.to_owned())),
            ("script", None) if !rest.is_empty() => Ok(Self::Script(rest.to_owned())),
            ("test", Some((package, name))) => Ok(Self::Test(package.to_owned(), name.to_owned())),
            _ => Err(format!(
                "invalid test `{text}`: expected `simulation`, `explore`, `script` or `test`"
            )),
        }
    }
}

impl fmt::Display for Finder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Simulation => write!(f, "simulation"),
            Self::Explore(arguments) => write!(f, "explore {arguments}"),
            Self::Script(name) => write!(f, "script {name}"),
            Self::Test(package, name) => write!(f, "test {package} {name}"),
        }
    }
}

/// The definition files, in the order in which their mutants run.
pub(super) const FILES: [&str; 17] = [
    "elections",
    "replication",
    "clients",
    "reads",
    "delegation",
    "members",
    "lost_state",
    "disk_space",
    "storage",
    "revisions",
    "users",
    "driver",
    "memory",
    "eviction",
    "repairs",
    "priorities",
    "serving",
];

/// All mutants.
pub(super) fn all() -> io::Result<Vec<Mutant>> {
    let files: Vec<Vec<Mutant>> = FILES.into_iter().map(read).collect::<io::Result<_>>()?;
    Ok(files.into_iter().flatten().collect())
}

/// Support code shared by several mutants.
pub(super) fn additions() -> io::Result<Vec<SourceChange>> {
    read("additions")
}

fn read<T: serde::de::DeserializeOwned>(name: &str) -> io::Result<Vec<T>> {
    let name = format!("crates/raft-sim/mutants/{name}.yaml");
    let text = source_text(Path::new(&name))?;
    serde_yaml::from_str(&text).map_err(|error| io::Error::other(format!("{name}: {error}")))
}
