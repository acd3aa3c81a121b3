//! Forward-compatible enums, which are serialized as names and accept unknown ones.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Bounds on the unknown names that a process interns.
const UNKNOWN_NAMES_MAX: usize = 256;
const UNKNOWN_NAME_BYTES_MAX: usize = 256;

/// Interns an unknown name for the lifetime of the process, so that the enums can be `Copy`.
pub(crate) fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let fits = names.len() < UNKNOWN_NAMES_MAX && name.len() <= UNKNOWN_NAME_BYTES_MAX;
    if fits && !names.contains(name) {
        names.insert(name.to_owned().leak());
    }
    names.get(name).copied().unwrap_or("other")
}

/// Defines an enum with a serialized name for each variant. An extra variant, `Other`, holds names
/// written by later versions. The first variant is the default, and values are ordered by name.
macro_rules! named_enum {
    ($(#[$doc:meta])* pub enum $type:ident {
        $(#[$first_doc:meta])* $first:ident = $first_name:literal,
        $($(#[$variant_doc:meta])* $variant:ident = $name:literal,)*
    }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub enum $type {
            #[doc = concat!("Serialized as \"", $first_name, "\".")]
            $(#[$first_doc])*
            #[default]
            $first,
            $(
                #[doc = concat!("Serialized as \"", $name, "\".")]
                $(#[$variant_doc])*
                $variant,
            )*
            /// A name unknown to this version.
            Other(&'static str),
        }

        impl $type {
            /// All values known to this version.
            pub const ALL: &[Self] = &[Self::$first, $(Self::$variant),*];

            /// The serialized name.
            pub const fn name(self) -> &'static str {
                match self {
                    Self::$first => $first_name,
                    $(Self::$variant => $name,)*
                    Self::Other(name) => name,
                }
            }

            /// The value with this name.
            pub fn named(name: &str) -> Self {
                let known = Self::ALL.iter().copied().find(|value| value.name() == name);
                known.unwrap_or_else(|| Self::Other($crate::named::intern(name)))
            }
        }

        #[cfg(test)]
        impl schemars::JsonSchema for $type {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($type).into()
            }

            /// Custom faults, other systems and later versions add names.
            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                let names: Vec<&str> = Self::ALL.iter().map(|value| value.name()).collect();
                schemars::json_schema!({ "type": "string", "examples": names })
            }
        }

        impl Ord for $type {
            fn cmp(&self, other: &Self) -> std::cmp::Ordering {
                self.name().cmp(other.name())
            }
        }

        impl PartialOrd for $type {
            fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }

        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.name())
            }
        }

        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Ok(Self::named(&String::deserialize(deserializer)?))
            }
        }
    };
}
pub(crate) use named_enum;
