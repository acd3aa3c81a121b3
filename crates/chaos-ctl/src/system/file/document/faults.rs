//! Validates the faults that a system file defines.

use std::fmt;

use raft_console::yaml::Part::Key;
use raft_console::yaml::{ConfigError, Source};
use serde::de::Visitor;
use serde::{Deserialize, Deserializer};

use super::{Document, NODES_MAX, check_name};
use crate::plan::{BUILTINS, FaultDefinition, FaultType};

/// The names of fault types are interned, and their number is limited.
const FAULTS_MAX: usize = 100;

impl Document {
    pub(super) fn check_faults(&self, source: &Source) -> Result<(), ConfigError> {
        if FAULTS_MAX < self.faults.len() {
            let message = format!("a system can have at most {FAULTS_MAX} faults");
            return Err(source.error_at(&[Key("faults")], message));
        }
        for (FaultName(name), fault) in &self.faults {
            if let Err((key, message)) = self.check_fault(fault) {
                return Err(source.error_at(&[Key("faults"), Key(name), Key(key)], message));
            }
        }
        Ok(())
    }

    /// The error names the key at fault.
    fn check_fault(&self, fault: &FaultDefinition) -> Result<(), (&'static str, String)> {
        if fault.may_exit && fault.undo.is_none() {
            let message = "`may_exit` needs an `undo` script that lets the node start again";
            return Err(("may_exit", message.to_owned()));
        }
        if fault.destroys_data && !fault.stopped {
            let message = "a running node can hide the loss of its data: add `stopped: true`";
            return Err(("destroys_data", message.to_owned()));
        }
        let nodes = self.nodes.unwrap_or(NODES_MAX);
        let checked = fault.parse_target().and_then(|target| fault.check_target(&target, nodes));
        checked.map_err(|message| ("target", message))
    }
}

/// A fault's name, which is also that of its scenario and of its type.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FaultName(pub(crate) String);

impl FaultName {
    fn check(name: &str) -> Result<(), String> {
        check_name(name)?;
        let faults = FaultType::built_in().map(|fault| fault.name);
        let mut taken = faults.chain(BUILTINS.map(|(scenario, _)| scenario));
        if taken.any(|taken| taken == name) {
            return Err("a built-in fault or scenario has this name".to_owned());
        }
        Ok(())
    }
}

// Only a visitor's error has the position of the key.
impl<'de> Deserialize<'de> for FaultName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct NameVisitor;

        impl Visitor<'_> for NameVisitor {
            type Value = FaultName;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a fault")
            }

            fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<FaultName, E> {
                FaultName::check(name)
                    .map_err(|rule| E::custom(format!("invalid fault name {name:?}: {rule}")))?;
                Ok(FaultName(name.to_owned()))
            }
        }

        deserializer.deserialize_str(NameVisitor)
    }
}
