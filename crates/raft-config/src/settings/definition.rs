//! Setting definitions, which validate values and describe themselves in the schema.

use std::fmt::Display;

use raft_console::yaml::{ConfigError, Source, Step};

/// A setting with a fixed default and with limits.
#[derive(Clone, Copy, Debug)]
pub struct Setting<T> {
    /// The key path, such as `raft.snapshot.bytes`.
    pub key: &'static str,
    pub default: T,
    pub min: T,
    pub max: T,
}

/// The limits of a setting that has no fixed default.
#[derive(Clone, Copy, Debug)]
pub struct Limits<T> {
    /// The key path, such as `storage.quota`.
    pub key: &'static str,
    pub min: T,
    pub max: T,
}

impl<T: Copy + PartialOrd + Display> Setting<T> {
    /// Returns the configured value or the default. Fails if it is out of range.
    pub(crate) fn value(&self, source: &Source, configured: Option<T>) -> Result<T, ConfigError> {
        let value = configured.unwrap_or(self.default);
        self.limits().check(source, value)?;
        Ok(value)
    }

    /// Whether a value is within the limits.
    pub fn allows(&self, value: T) -> bool {
        (self.min..=self.max).contains(&value)
    }

    fn limits(&self) -> Limits<T> {
        Limits { key: self.key, min: self.min, max: self.max }
    }
}

impl<T: Copy + PartialOrd + Display> Limits<T> {
    /// Fails if the value is out of range. The error points to the key's line.
    pub(crate) fn check(&self, source: &Source, value: T) -> Result<(), ConfigError> {
        let message = if value < self.min {
            format!("{value} is less than the minimum of {}", self.min)
        } else if self.max < value {
            format!("{value} exceeds the maximum of {}", self.max)
        } else {
            return Ok(());
        };
        let path: Vec<Step> = self.key.split('.').map(Step::Key).collect();
        Err(source.error(&path, message))
    }
}

/// Adds the limits and the default of a setting to its description in the schema.
#[cfg(test)]
pub(super) mod schema {
    use std::fmt::Display;

    use schemars::Schema;
    use schemars::transform::Transform;
    use serde_json::Value;

    use super::{Limits, Setting};

    /// The prefix of a description's last sentence, which the manual shows in a separate column.
    const DEFAULT: &str = "Default: ";

    impl<T: Copy + PartialOrd + Display + Default> Transform for &Setting<T> {
        fn transform(&mut self, schema: &mut Schema) {
            (&self.limits()).transform(schema);
            default_is(self.default).transform(schema);
        }
    }

    impl<T: PartialEq + Display + Default> Transform for &Limits<T> {
        fn transform(&mut self, schema: &mut Schema) {
            let limits = if self.min == T::default() {
                format!("Up to {}.", self.max)
            } else {
                format!("From {} to {}.", self.min, self.max)
            };
            let text = description(schema);
            *text = match text.split_once(DEFAULT) {
                Some((summary, default)) => format!("{summary}{limits} {DEFAULT}{default}"),
                None => format!("{text} {limits}"),
            };
        }
    }

    /// Describes a setting that has only a default.
    pub(crate) fn default_is(value: impl Display) -> impl Transform {
        move |schema: &mut Schema| {
            let text = description(schema);
            assert!(!text.contains(DEFAULT), "the comment repeats the default: {text}");
            *text = format!("{text} {DEFAULT}`{value}`.");
        }
    }

    /// A key's doc comment, joined into one line.
    fn description(schema: &mut Schema) -> &mut String {
        let Some(Value::String(text)) = schema.get_mut("description") else {
            panic!("a key of the cluster file has no comment");
        };
        *text = text.replace('\n', " ");
        text
    }
}
