//! Converts etcd's TLS flags to the `tls` section. Startup fails if the member would be less secure
//! than etcd with the same flags.

use std::path::PathBuf;

use raft_console::exit::Failure;
use serde_yaml::{Mapping, Value};

use super::urls::{LISTEN_CLIENTS, LISTEN_METRICS, LISTEN_PEERS, is_secure};
use super::{Flags, invalid_value};
use raft_etcd::split_url;

/// The TLS flags for one port.
struct PortFlags {
    /// The key in the `tls` section.
    section: &'static str,
    listen: &'static [&'static str],
    /// The flags that advertise the port's URLs.
    advertised: &'static [&'static str],
    /// The flags that take a file path, as pairs of YAML key and flag name.
    files: &'static [(&'static str, &'static str)],
    /// The allowlist flags, as pairs of YAML key and flag name.
    lists: [(&'static str, &'static str); 2],
    /// The switch that requires client certificates (mTLS). As in etcd, setting a CA implies it.
    auth: &'static str,
    /// The switch for a self-signed certificate. Ignored if `cert` or `key` is set.
    auto_tls: &'static str,
}

const CLIENTS: PortFlags = PortFlags {
    section: "clients",
    listen: &LISTEN_CLIENTS,
    advertised: &["advertise-client-urls"],
    files: &[
        ("cert", "cert-file"),
        ("key", "key-file"),
        ("ca", "trusted-ca-file"),
        ("crl", "client-crl-file"),
    ],
    lists: [
        ("allowed_names", "client-cert-allowed-cn"),
        ("allowed_hosts", "client-cert-allowed-hostname"),
    ],
    auth: "client-cert-auth",
    auto_tls: "auto-tls",
};

const PEERS: PortFlags = PortFlags {
    section: "peers",
    listen: &[LISTEN_PEERS],
    advertised: &["initial-advertise-peer-urls", "initial-cluster"],
    files: &[
        ("cert", "peer-cert-file"),
        ("key", "peer-key-file"),
        ("ca", "peer-trusted-ca-file"),
        ("crl", "peer-crl-file"),
        ("client_cert", "peer-client-cert-file"),
        ("client_key", "peer-client-key-file"),
    ],
    lists: [
        ("allowed_names", "peer-cert-allowed-cn"),
        ("allowed_hosts", "peer-cert-allowed-hostname"),
    ],
    auth: "peer-client-cert-auth",
    auto_tls: "peer-auto-tls",
};

const SKIP_SAN_VERIFICATION: &str = "peer-skip-client-san-verification";

/// The TLS version flags, with their keys and defaults.
const VERSIONS: [(&str, &str, &str); 2] =
    [("tls-min-version", "min_version", "TLS1.2"), ("tls-max-version", "max_version", "TLS1.3")];

/// Substrings that identify the cipher suites that etcd offers but this server does not.
const WEAK_SUITES: [&str; 3] = ["TLS_RSA_WITH_", "_CBC_", "_RC4_"];

impl PortFlags {
    fn is_for_peers(&self) -> bool {
        self.section == PEERS.section
    }

    /// The listen flag shown in messages.
    fn main_listen_flag(&self) -> &'static str {
        self.listen[0]
    }

    /// Returns the flag that corresponds to a YAML key. Panics if the key is not in `files`.
    fn file_flag(&self, key: &str) -> &'static str {
        let file = self.files.iter().find(|(other, _)| *other == key);
        let (_, flag) = file.expect("the port has this file");
        flag
    }

    /// The flags that are ignored when the port uses a self-signed certificate.
    fn certificate_flags(&self) -> impl Iterator<Item = &'static str> {
        let flags = self.files.iter().chain(&self.lists).map(|(_, flag)| *flag);
        flags.chain([self.auth])
    }
}

impl Flags {
    /// Returns the `tls` section, or an empty string if no port uses TLS.
    pub(super) fn tls_section(&self) -> Result<String, Failure> {
        let mut ports = Mapping::new();
        for port in self.secure_ports() {
            let mut keys = self.port_keys(&port)?;
            keys.extend(self.protocols()?);
            ports.insert(port.section.into(), keys.into());
        }
        if ports.is_empty() {
            return Ok(String::new());
        }
        let section = Mapping::from_iter([("tls".into(), ports.into())]);
        Ok(serde_yaml::to_string(&section).expect("all keys are strings"))
    }

    pub(super) fn tls_errors(&self) -> Vec<Failure> {
        let ports = self.secure_ports().filter_map(|port| self.port_keys(&port).err());
        let mut errors: Vec<_> = ports.collect();
        if self.secure_ports().next().is_some() {
            errors.extend(self.protocols().err());
        }
        // etcd would use TLS for its connections to these URLs.
        let advertised = PEERS.advertised.iter().find(|flag| self.urls(flag).any(is_secure));
        if let Some(flag) = advertised
            && !self.is_secure(&PEERS)
        {
            let error = format!("--{flag} has an https URL, but --{LISTEN_PEERS} has none");
            errors.push(Failure::usage(error));
        }
        errors
    }

    /// Warns about flags that provide no protection (as in etcd), and about URLs that the member
    /// does not serve.
    pub(super) fn warn_about_tls(&mut self) {
        let mut warnings = Vec::new();
        for port in [CLIENTS, PEERS] {
            let set_flags = port.certificate_flags().filter(|flag| self.value(flag).is_some());
            let reason = if !self.is_secure(&port) {
                format!("--{} has no https URL", port.main_listen_flag())
            } else if self.uses_auto_tls(&port) {
                format!("--{} overrides it", port.auto_tls)
            } else {
                continue;
            };
            warnings
                .extend(set_flags.map(|flag| format!("--{flag} provides no protection: {reason}")));
        }
        for port in self.secure_ports() {
            let secure = self.listen_list(&port, is_secure).unwrap_or_default();
            let mut plain = self.listen_list(&port, |url| !is_secure(url)).unwrap_or_default();
            plain.retain(|address| port.is_for_peers() || secure.contains(address));
            warnings.extend(
                plain.iter().map(|address| {
                    format!("{address} accepts only TLS, although it has an http URL")
                }),
            );
        }
        for url in self.urls(LISTEN_METRICS).filter(|url| is_secure(url)) {
            let reason =
                "/metrics and /health are served on the client URLs, with their TLS settings";
            warnings.push(format!("{url} in --{LISTEN_METRICS} has no effect: {reason}"));
        }
        self.warnings.extend(warnings);
    }

    /// Lists the self-signed certificates that the auto-TLS flags require. Each item is the PEM
    /// file for the certificate and its key, and the hosts that the certificate must cover.
    pub(crate) fn automatic_certificates(&self) -> Vec<(PathBuf, Vec<String>)> {
        let certificate = |port: PortFlags| {
            // Only the first flag is specific to this member: `--initial-cluster` lists all
            // members.
            let flags = port.listen.iter().chain(port.advertised.first());
            let addresses = flags.flat_map(|flag| self.urls(flag)).filter_map(split_url);
            let parts = addresses.filter_map(|(_, address)| address.rsplit_once(':'));
            let hosts = parts.map(|(host, _)| host.trim_matches(['[', ']'])).chain(["localhost"]);
            (self.auto_tls_file(&port), hosts.map(str::to_owned).collect())
        };
        self.secure_ports().filter(|port| self.uses_auto_tls(port)).map(certificate).collect()
    }

    fn auto_tls_file(&self, port: &PortFlags) -> PathBuf {
        self.data_dir().join(format!("fixtures/{}.pem", port.section))
    }

    fn uses_auto_tls(&self, port: &PortFlags) -> bool {
        let has_files = ["cert", "key"].iter().any(|key| self.value(port.file_flag(key)).is_some());
        self.value(port.auto_tls).is_some() && !has_files
    }

    fn is_secure(&self, port: &PortFlags) -> bool {
        self.secure_listen_flag(port).is_some()
    }

    /// The first listen flag with an https URL.
    fn secure_listen_flag(&self, port: &PortFlags) -> Option<&'static str> {
        port.listen.iter().copied().find(|flag| self.urls(flag).any(is_secure))
    }

    fn secure_ports(&self) -> impl Iterator<Item = PortFlags> {
        [CLIENTS, PEERS].into_iter().filter(|port| self.is_secure(port))
    }

    fn listen_list(
        &self,
        port: &PortFlags,
        predicate: fn(&str) -> bool,
    ) -> Result<Vec<String>, Failure> {
        let lists = port.listen.iter().map(|flag| self.listen_addresses(flag, predicate));
        Ok(lists.collect::<Result<Vec<_>, _>>()?.concat())
    }

    /// The YAML keys for a TLS port.
    fn port_keys(&self, port: &PortFlags) -> Result<Mapping, Failure> {
        let mut keys = Mapping::new();
        if self.uses_auto_tls(port) {
            let file = absolute("data-dir", &self.auto_tls_file(port).to_string_lossy())?;
            keys.extend([("cert".into(), file.clone()), ("key".into(), file)]);
            if port.is_for_peers() {
                keys.insert("verify".into(), false.into());
            }
        } else {
            keys = self.file_keys(port)?;
        }
        // An invalid URL is reported separately.
        let secure = self.listen_list(port, is_secure).unwrap_or_default();
        let mut plain = self.listen_list(port, |url| !is_secure(url)).unwrap_or_default();
        plain.retain(|address| !port.is_for_peers() && !secure.contains(address));
        if !plain.is_empty() {
            keys.insert("plain".into(), plain.into());
        }
        Ok(keys)
    }

    /// The YAML keys for the certificates specified by the flags.
    fn file_keys(&self, port: &PortFlags) -> Result<Mapping, Failure> {
        let require = |reason: &str, flag: &str| match self.value(flag) {
            Some(_) => Ok(()),
            None => Err(Failure::usage(format!("{reason} needs --{flag}"))),
        };
        let ca = port.file_flag("ca");
        let listen = self.secure_listen_flag(port).unwrap_or(port.main_listen_flag());
        let https = format!("an https URL in --{listen}");
        require(&https, port.file_flag("cert"))?;
        require(&https, port.file_flag("key"))?;
        if port.is_for_peers() {
            require(&https, ca)?;
        }
        for flag in [port.auth, port.file_flag("crl")] {
            if self.value(flag).is_some() {
                require(&format!("--{flag}"), ca)?;
            }
        }
        if port.is_for_peers() {
            let cert = port.file_flag("client_cert");
            let key = port.file_flag("client_key");
            if self.value(cert).is_some() || self.value(key).is_some() {
                require(&format!("--{cert}"), key)?;
                require(&format!("--{key}"), cert)?;
            }
        }

        let mut keys = Mapping::new();
        for &(key, flag) in port.files {
            let Some(path) = self.value(flag) else { continue };
            keys.insert(key.into(), absolute(flag, path)?);
        }
        for (key, flag) in port.lists {
            let Some(names) = self.list(flag)? else { continue };
            require(&format!("--{flag}"), ca)?;
            keys.insert(key.into(), names.into());
        }
        if port.is_for_peers() && self.value(SKIP_SAN_VERIFICATION).is_some() {
            keys.insert("check_host".into(), false.into());
        }
        Ok(keys)
    }

    /// The YAML keys that restrict TLS versions or cipher suites on both ports.
    fn protocols(&self) -> Result<Mapping, Failure> {
        let mut keys = Mapping::new();
        for (flag, key, default) in VERSIONS {
            if self.value(flag).is_some_and(|value| value != default) {
                keys.insert(key.into(), self.choice(flag, &["TLS1.2", "TLS1.3"])?.into());
            }
        }
        // If both differ from their defaults, the minimum is 1.3 and the maximum is 1.2.
        if keys.len() == VERSIONS.len() {
            return Err(Failure::usage("--tls-min-version is greater than --tls-max-version"));
        }
        if let Some(mut suites) = self.list("cipher-suites")? {
            suites.retain(|suite| !WEAK_SUITES.iter().any(|part| suite.contains(part)));
            if suites.is_empty() {
                return Err(Failure::usage("--cipher-suites contains no supported suite")
                    .hint("add an ECDHE suite with AES-GCM or ChaCha20-Poly1305"));
            }
            keys.insert("cipher_suites".into(), suites.into());
        }
        Ok(keys)
    }

    /// The items of a list flag, if set. An empty list would allow everything, so it is an error.
    fn list(&self, flag: &str) -> Result<Option<Vec<&str>>, Failure> {
        let Some(value) = self.value(flag) else { return Ok(None) };
        let items: Vec<_> =
            value.split(',').map(str::trim).filter(|item| !item.is_empty()).collect();
        if items.is_empty() { Err(invalid_value(flag, value, "a list")) } else { Ok(Some(items)) }
    }
}

/// Makes a flag's path absolute. In the cluster file, a relative path would resolve against the
/// file's directory instead of the working directory.
pub(super) fn absolute(flag: &str, path: &str) -> Result<Value, Failure> {
    let absolute =
        std::path::absolute(path).ok().and_then(|path| path.into_os_string().into_string().ok());
    absolute.map(Value::from).ok_or_else(|| invalid_value(flag, path, "a usable path"))
}

#[cfg(test)]
mod tests;
