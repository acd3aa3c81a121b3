//! The keys `tls` and `access`. Each accepts a word or a mapping.

use std::fmt;

use serde::Deserialize;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, Error, MapAccess, Unexpected, Visitor};

#[cfg(test)]
use crate::cluster::settings::{self, default_is};
use raft_console::units::HumanDuration;

/// `off`, or the settings for TLS.
#[derive(Debug)]
pub(in crate::cluster) enum Tls {
    Off,
    On(Box<TlsSettings>),
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping with `dir`, or with `clients` and `peers`")]
pub(in crate::cluster) struct TlsSettings {
    /// The directory with the certificates of `raft-server certs`.
    pub(in crate::cluster) dir: Option<String>,
    /// The name of the cluster in its certificates. Set it if `cluster.name` cannot be part of a DNS name. Default:
    /// `cluster.name`.
    pub(in crate::cluster) name: Option<String>,
    /// Whether nodes and clients also accept connections without TLS, while a running cluster
    /// changes to TLS.
    #[cfg_attr(test, schemars(transform = default_is(settings::TLS_OPTIONAL)))]
    pub(in crate::cluster) optional: Option<bool>,
    /// How long a running node still trusts an authority that has left `ca.crt`. Set it if machines
    /// can miss a step of a replacement of the authority.
    #[cfg_attr(test, schemars(transform = &settings::TLS_OVERLAP))]
    pub(in crate::cluster) overlap: Option<HumanDuration>,
    /// Further host names that `raft-server certs` writes into the certificates of all nodes, such as that of a load
    /// balancer, or `*.DOMAIN`.
    pub(in crate::cluster) hosts: Option<Vec<String>>,
    /// Instead of `dir`: TLS at the port for clients, with certificates that name hosts.
    pub(in crate::cluster) clients: Option<PortSettings>,
    /// Instead of `dir`: TLS at the port for peers, with certificates that name hosts.
    pub(in crate::cluster) peers: Option<PortSettings>,
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping with `cert`, `key` and other settings")]
pub(in crate::cluster) struct PortSettings {
    /// The file with the node's certificate.
    pub(in crate::cluster) cert: String,
    /// The file with the node's private key.
    pub(in crate::cluster) key: String,
    /// The file with the authorities. With it, the other end needs a certificate. Peers require it.
    pub(in crate::cluster) ca: Option<String>,
    /// Only for peers: the certificate with which the node connects. Default: `cert`.
    pub(in crate::cluster) client_cert: Option<String>,
    /// The private key for `client_cert`.
    pub(in crate::cluster) client_key: Option<String>,
    /// The other end needs one of these common names.
    pub(in crate::cluster) allowed_names: Option<Vec<String>>,
    /// The other end needs a certificate for one of these hosts.
    pub(in crate::cluster) allowed_hosts: Option<Vec<String>>,
    /// Only for peers: whether a peer that connects needs a certificate for the host of its
    /// address.
    #[cfg_attr(test, schemars(transform = default_is(settings::TLS_CHECK_HOST)))]
    pub(in crate::cluster) check_host: Option<bool>,
    /// Only for peers: with false, they need no `ca`. Their connections are encrypted, but anyone
    /// can be a peer.
    #[cfg_attr(test, schemars(transform = default_is(settings::TLS_VERIFY)))]
    pub(in crate::cluster) verify: Option<bool>,
    /// Only for clients: addresses at which the node listens without TLS, as `host:port`.
    pub(in crate::cluster) plain: Option<Vec<String>>,
    /// The oldest allowed version. Default: `TLS1.2`.
    pub(in crate::cluster) min_version: Option<Version>,
    /// The newest allowed version. Default: `TLS1.3`.
    pub(in crate::cluster) max_version: Option<Version>,
    /// The allowed cipher suites, by their names at IANA. A list without a suite of TLS 1.3 restricts only TLS 1.2.
    /// Default: all.
    pub(in crate::cluster) cipher_suites: Option<Vec<String>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cluster) enum Version {
    #[serde(rename = "TLS1.2")]
    Tls12,
    #[serde(rename = "TLS1.3")]
    Tls13,
}

/// `all`, or the keys that a client may read and write.
#[derive(Debug)]
pub(in crate::cluster) enum Rights {
    All,
    Limited(KeyRights),
}

#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, expecting = "a mapping: read, write")]
pub(in crate::cluster) struct KeyRights {
    /// The client may read keys with these prefixes. `""` is the prefix of every key.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(in crate::cluster) read: Vec<Option<String>>,
    /// The client may write keys with these prefixes.
    #[serde(default)]
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(in crate::cluster) write: Vec<Option<String>>,
}

/// Accepts a word or a mapping.
struct WordOr<M, T> {
    word: &'static str,
    /// An example of a mapping.
    mapping: &'static str,
    /// Returns the value for a mapping, or for the word.
    value: fn(Option<M>) -> T,
}

impl<'de, M: Deserialize<'de>, T> Visitor<'de> for WordOr<M, T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}`, or a mapping such as {}", self.word, self.mapping)
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<T, E> {
        // Many people write `false` for `off`, and older YAML parsers treat them as the same.
        if !value && self.word == "off" {
            return Ok((self.value)(None));
        }
        Err(E::invalid_type(Unexpected::Bool(value), &self))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        if text == self.word {
            return Ok((self.value)(None));
        }
        Err(E::invalid_value(Unexpected::Str(text), &self))
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<T, A::Error> {
        M::deserialize(MapAccessDeserializer::new(map)).map(|mapping| (self.value)(Some(mapping)))
    }
}

impl<'de> Deserialize<'de> for Tls {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value =
            |settings: Option<TlsSettings>| settings.map_or(Self::Off, |it| Self::On(it.into()));
        deserializer.deserialize_any(WordOr { word: "off", mapping: "{dir: certs}", value })
    }
}

impl<'de> Deserialize<'de> for Rights {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = |rights: Option<KeyRights>| rights.map_or(Self::All, Self::Limited);
        deserializer.deserialize_any(WordOr { word: "all", mapping: "{read: [web/]}", value })
    }
}

#[cfg(test)]
mod schema {
    use std::borrow::Cow;

    use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

    use super::{KeyRights, Rights, Tls, TlsSettings};

    macro_rules! word_or {
        ($type:ty, $word:literal, $mapping:ty) => {
            impl JsonSchema for $type {
                fn schema_name() -> Cow<'static, str> {
                    stringify!($type).into()
                }

                fn json_schema(generator: &mut SchemaGenerator) -> Schema {
                    let mapping = generator.subschema_for::<$mapping>();
                    json_schema!({ "anyOf": [{ "const": $word }, mapping] })
                }
            }
        };
    }

    word_or!(Tls, "off", TlsSettings);
    word_or!(Rights, "all", KeyRights);
}
