//! TLS settings and client permissions. Validation fails closed: a typo must never widen access, so
//! every ambiguous value is an error.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_api::address;
use raft_api::certificate_names::{ADMIN, is_usable_client, is_usable_cluster};
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Part, Source};

use super::paths::resolve_dir;
use super::port_tls::{self, TlsPorts};
use super::raw::security::{KeyRights, Port, Rights, Tls, TlsSettings};
use super::{ClusterSpec, settings};

/// Whether the nodes and clients of a cluster use TLS.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum TlsMode {
    /// TLS is not configured, so a node can listen only on loopback.
    #[default]
    Unset,
    /// TLS is explicitly disabled.
    Off,
    /// The cluster uses TLS.
    On(TlsFiles),
    /// One or both ports use TLS with host certificates.
    Ports(Box<TlsPorts>),
}

/// The certificates of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TlsFiles {
    /// The absolute path of the certificate directory.
    pub dir: PathBuf,
    /// The cluster name used in certificates.
    pub name: String,
    /// Whether nodes and clients also accept plaintext connections.
    pub optional: bool,
    /// How long a running node keeps trusting a CA after its removal from `ca.crt`.
    pub overlap: Duration,
    /// Additional host names for every node certificate.
    pub hosts: Vec<String>,
}

/// A client's permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClientRights {
    /// Full access, including membership changes.
    All,
    /// The client may only read and write keys with the listed prefixes.
    Limited {
        /// The key prefixes that the client may read. An empty prefix matches every key.
        read: Vec<String>,
        /// The key prefixes that the client may write.
        write: Vec<String>,
    },
}

/// Permissions by client name. Unlisted clients have none.
pub type AccessRules = BTreeMap<String, ClientRights>;

impl TlsFiles {
    /// Requires TLS, using the certificates in `dir`, issued for the cluster `name`.
    pub fn new(dir: impl Into<PathBuf>, name: impl Into<String>) -> Self {
        Self {
            dir: dir.into(),
            name: name.into(),
            optional: false,
            overlap: settings::TLS_OVERLAP.default.0,
            hosts: Vec::new(),
        }
    }
}

impl ClusterSpec {
    /// The permissions that apply without an `access` section. `None` leaves clients unrestricted.
    pub fn default_access(&self) -> Option<AccessRules> {
        let is_restricted = self.tls.identifies_clients() && !self.etcd.is_from_flags;
        is_restricted.then(|| [(ADMIN.to_owned(), ClientRights::All)].into())
    }

    /// Returns one-line warnings about valid but suspicious permissions.
    pub fn access_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let Some(rules) = &self.access else { return warnings };
        if matches!(&self.tls, TlsMode::On(files) if files.optional) {
            let message = "`access` does not restrict clients without a certificate while `tls` has \
                 `optional: true`";
            warnings.push(message.to_owned());
        }
        for (client, permissions) in rules {
            let ClientRights::Limited { read, write } = permissions else { continue };
            let wildcards = read.iter().chain(write).filter(|prefix| prefix.ends_with('*'));
            warnings.extend(wildcards.collect::<BTreeSet<_>>().into_iter().map(|prefix| {
                format!(
                    "the prefix {prefix:?} of {client} only matches keys with a literal `*`, \
                     which is not a wildcard"
                )
            }));
        }
        warnings
    }
}

/// Validates both sections. Relative paths are resolved against `base`.
pub(super) fn check(
    source: &Source,
    tls: Option<Tls>,
    access: Option<BTreeMap<String, Rights>>,
    base: &Path,
    cluster: &str,
) -> Result<(TlsMode, Option<AccessRules>), ConfigError> {
    for (key, has_value, hint) in [
        ("tls", tls.is_some(), "write `tls: {dir: certs}`, or `tls: off`"),
        ("access", access.is_some(), "list the clients below it. `access: {}` denies all clients"),
    ] {
        if !has_value && source.line(&[Key(key)]).is_some() {
            return Err(source.error(&[Key(key)], format!("`{key}` has no value")).with_hint(hint));
        }
    }
    let mode = tls_mode(source, tls, base, cluster)?;
    let has_ports = matches!(mode, TlsMode::Ports(_));
    let rules = access.map(|access| access_rules(source, access, &mode)).transpose()?;
    if rules.is_some() && !mode.identifies_clients() {
        let error = source.error(&[Key("access")], "permissions require TLS to identify clients");
        return Err(error.with_hint(if has_ports {
            "`access` needs a `ca` in both `tls.clients` and `tls.peers`, and no `plain` addresses"
        } else {
            "add `tls: {dir: certs}`, and run `raft-server certs`"
        }));
    }
    Ok((mode, rules))
}

fn tls_mode(
    source: &Source,
    tls: Option<Tls>,
    base: &Path,
    cluster: &str,
) -> Result<TlsMode, ConfigError> {
    let section = match tls {
        None => return Ok(TlsMode::Unset),
        Some(Tls::Off) => return Ok(TlsMode::Off),
        Some(Tls::On(section)) => *section,
    };
    let has_key = |key| source.line(&[Key("tls"), Key(key)]).is_some();
    if section.clients.is_some()
        || section.peers.is_some()
        || has_key("clients")
        || has_key("peers")
    {
        return ports(source, section, base).map(|ports| TlsMode::Ports(ports.into()));
    }
    let Some(dir) = &section.dir else {
        let error = source.error(&[Key("tls")], "`tls` has no `dir`");
        return Err(error.with_hint("write `tls: {dir: certs}`, or `tls: off`"));
    };
    let dir = resolve_dir(source, &[Key("tls"), Key("dir")], base, dir, cluster)?;
    let overlap = settings::TLS_OVERLAP.value(source, section.overlap)?;

    let has_name = section.name.is_some();
    let name = section.name.unwrap_or_else(|| cluster.to_owned());
    if !is_usable_cluster(&name) {
        let location = if has_name { &[Key("tls"), Key("name")][..] } else { &[Key("tls")] };
        let error =
            source.error(location, format!("`{name}` cannot be part of a name in a certificate"));
        let hint = "set `name` in `tls` to letters, digits and `-`, at most 63 between dots";
        return Err(error.with_hint(hint));
    }
    let optional = section.optional.unwrap_or(settings::TLS_OPTIONAL);
    let hosts = section.hosts.unwrap_or_default();
    for host in &hosts {
        address::check_host(host.strip_prefix("*.").unwrap_or(host))
            .map_err(|reason| source.error(&[Key("tls"), Key("hosts")], reason))?;
    }
    Ok(TlsMode::On(TlsFiles { dir, name, optional, overlap: overlap.0, hosts }))
}

fn ports(source: &Source, section: TlsSettings, base: &Path) -> Result<TlsPorts, ConfigError> {
    let location = |key| [Key("tls"), Key(key)];
    let mut dir_only_keys = ["dir", "name", "optional", "overlap", "hosts"].into_iter();
    if let Some(key) = dir_only_keys.find(|&key| source.line(&location(key)).is_some()) {
        let message = format!("`{key}` cannot be combined with `clients` or `peers`");
        return Err(source.error(&location(key), message));
    }
    let is_other_port_off =
        matches!(section.clients, Some(Port::Off)) || matches!(section.peers, Some(Port::Off));
    let port = |key, section| match section {
        Some(Port::On(section)) => port_tls::check(source, key, *section, base).map(Some),
        None if source.line(&location(key)).is_some() => {
            Err(source.error(&location(key), format!("`{key}` has no value")))
        }
        Some(Port::Off) | None => Ok(None),
    };
    let clients = port("clients", section.clients)?;
    let peers = port("peers", section.peers)?;
    if clients.is_none() && peers.is_none() {
        let error = source.error(&[Key("tls")], "neither `clients` nor `peers` uses TLS");
        return Err(error.with_hint("to disable TLS on both ports, write `tls: off`"));
    }
    Ok(TlsPorts { clients, peers, is_other_port_off })
}

fn access_rules(
    source: &Source,
    access: BTreeMap<String, Rights>,
    mode: &TlsMode,
) -> Result<AccessRules, ConfigError> {
    // A common name is an arbitrary, case-sensitive string.
    let has_common_names = matches!(mode, TlsMode::Ports(_));
    let mut rules = AccessRules::new();
    for (client, permissions) in access {
        let location = [Part::Key("access"), Part::Key(&client)];
        if !has_common_names && !is_usable_client(&client) {
            let message = format!("`{client}` is not a valid client name for a certificate");
            let hint = "use 1 to 63 letters, digits, `_` or `-`";
            return Err(source.error_at(&location, message).with_hint(hint));
        }
        let permissions = match permissions {
            Rights::All => ClientRights::All,
            Rights::Limited(KeyRights { read, write }) => ClientRights::Limited {
                read: prefixes(source, &client, "read", read)?,
                write: prefixes(source, &client, "write", write)?,
            },
        };
        let name = if has_common_names { client.clone() } else { client.to_ascii_lowercase() };
        if rules.insert(name, permissions).is_some() {
            let message = format!("duplicate client `{client}`: names are case-insensitive");
            return Err(source.error_at(&location, message).with_hint("keep one of them"));
        }
    }
    Ok(rules)
}

/// Validates a client's `read` or `write` list.
fn prefixes(
    source: &Source,
    client: &str,
    list: &str,
    items: Vec<Option<String>>,
) -> Result<Vec<String>, ConfigError> {
    let mut prefixes = Vec::new();
    let mut seen = BTreeSet::new();
    for (position, item) in items.into_iter().enumerate() {
        let location =
            [Part::Key("access"), Part::Key(client), Part::Key(list), Part::Item(position)];
        // YAML has several notations for an empty string, and only the quoted one is intentional.
        let Some(prefix) = item.filter(|prefix| !prefix.is_empty() || source.is_quoted(&location))
        else {
            let hint = "remove the whole item, or put the prefix in quotes. `\"\"` means all keys";
            let message = format!("an item in `{list}` of {client} has no value");
            return Err(source.error_at(&location, message).with_hint(hint));
        };
        // Removing only one of two duplicates would not revoke the permission.
        if !seen.insert(prefix.clone()) {
            let message = format!("duplicate prefix {prefix:?} in `{list}` of {client}");
            return Err(source.error_at(&location, message).with_hint("keep one of them"));
        }
        prefixes.push(prefix);
    }
    Ok(prefixes)
}
