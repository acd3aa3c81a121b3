//! `tls.clients` and `tls.peers`: per-port TLS with host certificates.

use std::path::{Path, PathBuf};

use super::raw::security::{self as raw, Version};
use super::{TlsMode, settings};
use raft_api::address;
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

/// The TLS settings of the two ports. A port without settings does not use TLS.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsPorts {
    pub clients: Option<PortTls>,
    pub peers: Option<PortTls>,
    /// Whether the port without settings is set to `off`, rather than omitted.
    pub is_other_port_off: bool,
}

/// The TLS settings of a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PortTls {
    /// The server certificate and key files.
    pub server: [PathBuf; 2],
    /// The certificate and key files for outbound peer connections.
    pub client: [PathBuf; 2],
    /// The CA bundle. Without it, client certificates are not required, and a node accepts any
    /// peer's certificate.
    pub ca: Option<PathBuf>,
    /// The certificate revocation lists.
    pub crl: Option<PathBuf>,
    /// If non-empty, the remote certificate must have one of these common names.
    pub allowed_names: Vec<String>,
    /// If non-empty, the remote certificate must be valid for one of these hosts.
    pub allowed_hosts: Vec<String>,
    /// Whether a connecting peer's certificate must be valid for the host of its address.
    pub checks_host: bool,
    /// Additional addresses that accept plaintext connections.
    pub plain: Vec<String>,
    pub has_tls_1_2: bool,
    pub has_tls_1_3: bool,
    /// The allowed cipher suites. Empty means all.
    pub cipher_suites: Vec<String>,
}

impl TlsMode {
    /// The client URL scheme: `http` or `https`.
    pub fn client_scheme(&self) -> &'static str {
        self.scheme(|ports| ports.clients.is_some())
    }

    /// The peer URL scheme.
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

    /// The plaintext addresses of a client port that otherwise uses TLS.
    pub fn plain_client_addresses(&self) -> &[String] {
        let Self::Ports(ports) = self else { return &[] };
        ports.clients.as_ref().map_or(&[], |clients| &clients.plain)
    }

    /// Whether certificates identify clients, so that permissions can be enforced.
    pub fn identifies_clients(&self) -> bool {
        let requires_mtls = |port: &PortTls| port.ca.is_some() && port.plain.is_empty();
        match self {
            Self::On(_) => true,
            Self::Ports(ports) => [&ports.clients, &ports.peers]
                .iter()
                .all(|port| port.as_ref().is_some_and(requires_mtls)),
            Self::Off | Self::Unset => false,
        }
    }
}

/// Validates the settings of `port`, which is `clients` or `peers`. Relative paths are resolved
/// against `base`.
pub(super) fn check(
    source: &Source,
    port: &'static str,
    raw: raw::PortSettings,
    base: &Path,
) -> Result<PortTls, ConfigError> {
    let location = |key| [Key("tls"), Key(port), Key(key)];
    let error = |key, message: &str| source.error(&location(key), format!("`{key}` {message}"));
    // Reject a key without a value: treating it as absent would disable a check.
    for (key, has_value) in [
        ("ca", raw.ca.is_some()),
        ("crl", raw.crl.is_some()),
        ("allowed_names", raw.allowed_names.as_ref().is_some_and(|names| is_non_empty(names))),
        ("allowed_hosts", raw.allowed_hosts.as_ref().is_some_and(|hosts| is_non_empty(hosts))),
        ("cipher_suites", raw.cipher_suites.as_ref().is_some_and(|suites| is_non_empty(suites))),
        ("min_version", raw.min_version.is_some()),
    ] {
        if !has_value && source.line(&location(key)).is_some() {
            return Err(error(key, "has no value, or an empty item"));
        }
    }

    let is_for_peers = port == "peers";
    let needs_ca = is_for_peers && raw.verify.unwrap_or(settings::TLS_VERIFY);
    let has_ca = raw.ca.is_some();
    let has_client_cert = raw.client_cert.is_some();
    let min = raw.min_version.unwrap_or(Version::Tls12);
    let max = raw.max_version.unwrap_or(Version::Tls13);
    for (key, is_invalid, message) in [
        ("ca", needs_ca && !has_ca, "is missing: a node cannot verify its peers without it"),
        ("verify", raw.verify == Some(false) && has_ca, "is false, so `ca` would have no effect"),
        ("verify", raw.verify.is_some() && !is_for_peers, "is only for peers"),
        ("crl", raw.crl.is_some() && !has_ca, "needs `ca`"),
        ("allowed_names", raw.allowed_names.is_some() && !has_ca, "needs `ca`"),
        ("allowed_hosts", raw.allowed_hosts.is_some() && !has_ca, "needs `ca`"),
        ("client_cert", has_client_cert && !is_for_peers, "is only for peers"),
        ("check_host", raw.check_host.is_some() && !is_for_peers, "is only for peers"),
        ("plain", raw.plain.is_some() && is_for_peers, "is only for clients"),
        (
            "client_key",
            has_client_cert != raw.client_key.is_some(),
            "and `client_cert` must be set together",
        ),
        ("min_version", max < min, "is above `max_version`"),
    ] {
        if is_invalid {
            return Err(error(key, message));
        }
    }

    let plain = raw.plain.unwrap_or_default();
    let checked = plain.iter().try_for_each(|addr| address::check_listen(addr));
    checked.map_err(|message| source.error(&location("plain"), message))?;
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
        crl: raw.crl.map(|crl| path("crl", crl)).transpose()?,
        allowed_names: raw.allowed_names.unwrap_or_default(),
        allowed_hosts: raw.allowed_hosts.unwrap_or_default(),
        checks_host: raw.check_host.unwrap_or(settings::TLS_CHECK_HOST),
        plain,
        has_tls_1_2: min == Version::Tls12,
        has_tls_1_3: max == Version::Tls13,
        cipher_suites: raw.cipher_suites.unwrap_or_default(),
    })
}

fn is_non_empty(list: &[String]) -> bool {
    !list.is_empty() && list.iter().all(|item| !item.is_empty())
}
