//! Visitors that find information which the YAML parser does not report: the position of a value,
//! duplicate keys, and values that end with a character that only looks like a space.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};

use super::Part;
use super::common_mistakes::{is_space, lookalike_name};

/// A problem that the parser would accept, although it is certainly a mistake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Lint {
    pub(super) message: String,
    pub(super) hint: &'static str,
}

/// Returns an error at the first problem and stores the problem.
#[derive(Clone, Copy)]
pub(super) struct Linter<'a>(pub(super) &'a RefCell<Option<Lint>>);

/// Reads a key that must differ from all previous keys of its mapping.
struct UniqueKey<'a> {
    linter: Linter<'a>,
    seen: &'a mut BTreeSet<String>,
}

/// Locates the value at `path` by deliberately failing there, so that the parser's error carries
/// its position.
pub(super) struct PositionFinder<'a> {
    pub(super) path: &'a [Part<'a>],
    pub(super) found: &'a Cell<bool>,
}

/// Implements the scalar methods. All share one body, except `visit_str`.
macro_rules! visit_scalars {
    ($self:ident, $E:ident => $body:expr, $text:ident => $of_text:expr) => {
        fn visit_bool<$E: serde::de::Error>($self, _: bool) -> Result<(), $E> {
            $body
        }

        fn visit_i64<$E: serde::de::Error>($self, _: i64) -> Result<(), $E> {
            $body
        }

        fn visit_u64<$E: serde::de::Error>($self, _: u64) -> Result<(), $E> {
            $body
        }

        fn visit_i128<$E: serde::de::Error>($self, _: i128) -> Result<(), $E> {
            $body
        }

        fn visit_u128<$E: serde::de::Error>($self, _: u128) -> Result<(), $E> {
            $body
        }

        fn visit_f64<$E: serde::de::Error>($self, _: f64) -> Result<(), $E> {
            $body
        }

        fn visit_str<$E: serde::de::Error>($self, $text: &str) -> Result<(), $E> {
            $of_text
        }

        fn visit_unit<$E: serde::de::Error>($self) -> Result<(), $E> {
            $body
        }
    };
}

impl Linter<'_> {
    fn report<E: serde::de::Error>(self, message: String, hint: &'static str) -> Result<(), E> {
        let error = E::custom(&message);
        self.0.replace(Some(Lint { message, hint }));
        Err(error)
    }

    /// Checks that a string does not start or end with a space lookalike.
    fn check_ends<E: serde::de::Error>(self, text: &str) -> Result<(), E> {
        let inner = text.trim_matches(is_space);
        let (before, after) = text.split_once(inner).unwrap_or_default();
        match before.chars().chain(after.chars()).find_map(lookalike_name) {
            Some(name) => {
                let message =
                    format!("`{inner}` has {name} next to it, which becomes part of the text");
                self.report(message, "remove it")
            }
            None => Ok(()),
        }
    }
}

impl<'de> DeserializeSeed<'de> for Linter<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Linter<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("plain YAML without tags")
    }

    visit_scalars!(self, E => Ok(()), text => self.check_ends(text));

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut seen = BTreeSet::new();
        while map.next_key_seed(UniqueKey { linter: self, seen: &mut seen })?.is_some() {
            map.next_value_seed(self)?;
        }
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for UniqueKey<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for UniqueKey<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: serde::de::Error>(self, key: &str) -> Result<(), E> {
        if key == "<<" {
            let message = "merge keys (`<<`) are not supported".to_owned();
            let hint = "write out the merged keys; `key: *name` reuses a whole value";
            return self.linter.report(message, hint);
        }
        self.linter.check_ends(key)?;
        if self.seen.insert(key.to_owned()) {
            return Ok(());
        }
        self.linter.report(format!("duplicate key `{key}`"), "keep one of them")
    }
}

impl PositionFinder<'_> {
    fn stop_if_found<E: serde::de::Error>(&self) -> Result<(), E> {
        if self.path.is_empty() {
            self.found.set(true);
            Err(E::custom("arrived"))
        } else {
            Ok(()) // The path leads through a scalar, which contains no values.
        }
    }
}

impl<'de> DeserializeSeed<'de> for PositionFinder<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for PositionFinder<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("plain YAML without tags")
    }

    visit_scalars!(self, E => self.stop_if_found(), _text => self.stop_if_found());

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        self.stop_if_found()?;
        let mut position = 0;
        loop {
            let has_more = match self.path {
                [Part::Item(target), path @ ..] if *target == position => {
                    items.next_element_seed(PositionFinder { path, ..self })?.is_some()
                }
                _ => items.next_element::<IgnoredAny>()?.is_some(),
            };
            if !has_more {
                return Ok(());
            }
            position += 1;
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        self.stop_if_found()?;
        while let Some(key) = map.next_key::<String>()? {
            match self.path {
                [Part::Key(target), path @ ..] if *target == key => {
                    map.next_value_seed(PositionFinder { path, ..self })?;
                }
                _ => {
                    map.next_value::<IgnoredAny>()?;
                }
            }
        }
        Ok(())
    }
}
