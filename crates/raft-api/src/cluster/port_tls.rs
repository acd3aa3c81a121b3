//! `tls.clients` and `tls.peers`: certificates that name hosts, with separate files for each port.

use std::path::{Path, PathBuf};

use super::raw::security::{self as raw, Version};
use super::{TlsMode, settings};
use crate::address;
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

/// The TLS settings of the two ports. A port without settings does not use TLS. It is internal to the
/// project.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsPorts {
    pub clients: Option<PortTls>,
    pub peers: Option<PortTls>,
}

/// The TLS settings of a port. It is internal to the project.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PortTls {
    /// The files with the certificate of the server, and with its key.
    pub server: [PathBuf; 2],
    /// The same for the connections that a node opens to its peers.
    pub client: [PathBuf; 2],
    /// The authorities. Without them, nobody needs a certificate, and a node accepts that of any peer.
    pub ca: Option<PathBuf>,
    /// Unless it is empty, the other end needs one of these common names.
    pub allowed_names: Vec<String>,
    /// Unless it is empty, the other end needs a certificate for one of these hosts.
    pub allowed_hosts: Vec<String>,
    /// Whether a peer that connects needs a certificate for the host of its address.
    pub checks_host: bool,
    /// Further addresses at which the port accepts connections without TLS.
    pub plain: Vec<String>,
    pub has_tls_1_2: bool,
    pub has_tls_1_3: bool,
    /// The allowed cipher suites. Empty means all.
    pub cipher_suites: Vec<String>,
}

impl TlsMode {
    /// The scheme of the URLs for clients: `http` or `https`. It is internal to the project.
    #[doc(hidden)]
    pub fn client_scheme(&self) -> &'static str {
        self.scheme(|ports| ports.clients.is_some())
    }

    /// The scheme of the URLs for peers. It is internal to the project.
    #[doc(hidden)]
    pub fn peer_scheme(&self) -> &'static str {
        self.scheme(|ports| ports.peers.is_some())
    }

    fn scheme(&self, has_tls: fn(&TlsPorts) -> bool) -> &'static str {
        match self {
            Self::On(_) => "https",
            Self::Ports(ports) if has_tls(ports) => "https",
            Self::Ports(_) | Self::Off | Self::Unset => "http",
        }
    }

    /// The addresses at which the port for clients does not use TLS although it has a certificate. It
    /// is internal to the project.
    #[doc(hidden)]
    pub fn plain_client_addresses(&self) -> &[String] {
        let Self::Ports(ports) = self else { return &[] };
        ports.clients.as_ref().map_or(&[], |clients| &clients.plain)
    }

    /// Whether certificates identify the clients, so that rights can be enforced. It is internal to the
    /// project.
    #[doc(hidden)]
    pub fn identifies_clients(&self) -> bool {
        let is_closed = |port: &PortTls| port.ca.is_some() && port.plain.is_empty();
        match self {
            Self::On(_) => true,
            Self::Ports(ports) => {
                [&ports.clients, &ports.peers].iter().all(|it| it.as_ref().is_some_and(is_closed))
            }
            Self::Off | Self::Unset => false,
        }
    }
}

/// Checks the settings of `port`, which is `clients` or `peers`. Relative paths begin at `base`.
pub(super) fn check(
    source: &Source,
    port: &'static str,
    raw: raw::PortSettings,
    base: &Path,
) -> Result<PortTls, ConfigError> {
    let at = |key| [Key("tls"), Key(port), Key(key)];
    let error = |key, what: &str| source.error(&at(key), format!("`{key}` {what}"));
    // A key without a value is an error. If it counted as missing, it would switch a check off.
    for (key, has_value) in [
        ("ca", raw.ca.is_some()),
        ("allowed_names", raw.allowed_names.as_ref().is_some_and(|it| is_filled(it))),
        ("allowed_hosts", raw.allowed_hosts.as_ref().is_some_and(|it| is_filled(it))),
        ("cipher_suites", raw.cipher_suites.as_ref().is_some_and(|it| is_filled(it))),
        ("min_version", raw.min_version.is_some()),
    ] {
        if !has_value && source.line(&at(key)).is_some() {
            return Err(error(key, "has no value, or an empty item"));
        }
    }

    let is_for_peers = port == "peers";
    let needs_ca = is_for_peers && raw.verify.unwrap_or(settings::TLS_VERIFY);
    let has_ca = raw.ca.is_some();
    let has_client = raw.client_cert.is_some();
    let min = raw.min_version.unwrap_or(Version::Tls12);
    let max = raw.max_version.unwrap_or(Version::Tls13);
    for (key, is_wrong, what) in [
        ("ca", needs_ca && !has_ca, "is missing: a node cannot check its peers without it"),
        ("verify", raw.verify == Some(false) && has_ca, "is false, so `ca` would have no effect"),
        ("verify", raw.verify.is_some() && !is_for_peers, "is only for peers"),
        ("allowed_names", raw.allowed_names.is_some() && !has_ca, "needs `ca`"),
        ("allowed_hosts", raw.allowed_hosts.is_some() && !has_ca, "needs `ca`"),
        ("client_cert", has_client && !is_for_peers, "is only for peers"),
        ("check_host", raw.check_host.is_some() && !is_for_peers, "is only for peers"),
        ("plain", raw.plain.is_some() && is_for_peers, "is only for clients"),
        ("client_key", has_client != raw.client_key.is_some(), "and `client_cert` belong together"),
        ("min_version", max < min, "is above `max_version`"),
    ] {
        if is_wrong {
            return Err(error(key, what));
        }
    }

    let plain = raw.plain.unwrap_or_default();
    let checked = plain.iter().try_for_each(|it| address::check_listen(it));
    checked.map_err(|what| source.error(&at("plain"), what))?;
    let path = |key, path: String| {
        if path.trim().is_empty() {
            Err(error(key, "is an empty path"))
        } else {
            Ok(base.join(path))
        }
    };
    let server = [path("cert", raw.cert)?, path("key", raw.key)?];
    let client = match raw.client_cert.zip(raw.client_key) {
        Some((cert, key)) => [path("client_cert", cert)?, path("client_key", key)?],
        None => server.clone(),
    };
    Ok(PortTls {
        server,
        client,
        ca: raw.ca.map(|ca| path("ca", ca)).transpose()?,
        allowed_names: raw.allowed_names.unwrap_or_default(),
        allowed_hosts: raw.allowed_hosts.unwrap_or_default(),
        checks_host: raw.check_host.unwrap_or(settings::TLS_CHECK_HOST),
        plain,
        has_tls_1_2: min == Version::Tls12,
        has_tls_1_3: max == Version::Tls13,
        cipher_suites: raw.cipher_suites.unwrap_or_default(),
    })
}

fn is_filled(list: &[String]) -> bool {
    !list.is_empty() && list.iter().all(|item| !item.is_empty())
}
