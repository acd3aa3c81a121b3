//! Validates the faults that a system file defines.

use std::fmt;

use chaos_files::fault::FaultKind;
use raft_console::yaml::Part::Key;
use raft_console::yaml::{ConfigError, Source};
use serde::de::Visitor;
use serde::{Deserialize, Deserializer};

use super::{Document, check_name};
use crate::plan::{BUILTINS, FaultDefinition, Target};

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
        let target = fault.parse_target().map_err(|message| ("target", message))?;
        let hits_majority = matches!(target, Target::All | Target::Majority);
        let (key, message) = if fault.may_exit && fault.undo.is_none() {
            ("may_exit", "`may_exit` needs an `undo` script that lets the node start again")
        } else if fault.destroys_data && !fault.stopped {
            ("destroys_data", "a running node can hide the loss of its data: add `stopped: true`")
        } else if fault.destroys_data && self.nodes.is_some_and(|nodes| nodes < 3) {
            ("destroys_data", "a system needs three nodes to survive the loss of a node's data")
        } else if fault.destroys_data && hits_majority {
            ("target", "a fault that destroys data must spare a majority of the nodes")
        } else {
            return Ok(());
        };
        Err((key, message.to_owned()))
    }
}

/// A fault's name, which is also that of its scenario and of its type.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FaultName(pub(crate) String);

impl FaultName {
    fn check(name: &str) -> Result<(), String> {
        check_name(name)?;
        let faults = FaultKind::ALL.iter().map(|kind| kind.name());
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
