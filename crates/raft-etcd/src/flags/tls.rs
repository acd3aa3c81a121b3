//! Turns etcd's flags for TLS into the section `tls`. Each of them takes effect, or stops the start.

use raft_console::exit::Failure;
use serde_yaml::{Mapping, Value};

use super::{Flags, invalid, table};

/// The flags of a port.
struct PortFlags {
    /// The key in the section `tls`.
    section: &'static str,
    listen: &'static str,
    /// The flags with the URLs at which others reach the port.
    advertised: &'static [&'static str],
    /// The flags with the paths of files, by their keys. The first three keys are `cert`, `key` and `ca`.
    files: &'static [(&'static str, &'static str)],
    /// The flags with lists of allowed names, by their keys.
    lists: [(&'static str, &'static str); 2],
    /// The switch that requires certificates. As in etcd, an authority requires them too.
    auth: &'static str,
}

const CLIENTS: PortFlags = PortFlags {
    section: "clients",
    listen: "listen-client-urls",
    advertised: &["advertise-client-urls"],
    files: &[("cert", "cert-file"), ("key", "key-file"), ("ca", "trusted-ca-file")],
    lists: [
        ("allowed_names", "client-cert-allowed-cn"),
        ("allowed_hosts", "client-cert-allowed-hostname"),
    ],
    auth: "client-cert-auth",
};

const PEERS: PortFlags = PortFlags {
    section: "peers",
    listen: "listen-peer-urls",
    advertised: &["initial-advertise-peer-urls", "initial-cluster"],
    files: &[
        ("cert", "peer-cert-file"),
        ("key", "peer-key-file"),
        ("ca", "peer-trusted-ca-file"),
        ("client_cert", "peer-client-cert-file"),
        ("client_key", "peer-client-key-file"),
    ],
    lists: [
        ("allowed_names", "peer-cert-allowed-cn"),
        ("allowed_hosts", "peer-cert-allowed-hostname"),
    ],
    auth: "peer-client-cert-auth",
};

const SKIP_HOST: &str = "peer-skip-client-san-verification";

/// The flags for the versions, with their keys and their defaults.
const VERSIONS: [(&str, &str, &str); 2] =
    [("tls-min-version", "min_version", "TLS1.2"), ("tls-max-version", "max_version", "TLS1.3")];

/// The parts of the names of cipher suites that etcd offers, and this program never does.
const WEAK_SUITES: [&str; 3] = ["TLS_RSA_WITH_", "_CBC_", "_RC4_"];

const HTTPS: &str = "https://";

impl Flags {
    /// Returns the section `tls`, or nothing if no port uses TLS.
    pub(super) fn tls_section(&self) -> Result<String, Failure> {
        if self.urls("listen-metrics-urls").any(|url| url.starts_with(HTTPS)) {
            return Err(Failure::usage("--listen-metrics-urls: https is not supported")
                .hint("remove the URL: the URLs for clients serve /metrics and /health too, with their TLS"));
        }
        let (protocols, mut ports) = (self.protocols()?, Mapping::new());
        for port in [CLIENTS, PEERS] {
            self.check_schemes(&port)?;
            if self.has_https(port.listen) {
                let mut keys = self.port_keys(&port)?;
                keys.extend(protocols.iter().map(|(_, key, value)| ((*key).into(), value.clone())));
                ports.insert(port.section.into(), keys.into());
            }
        }
        if ports.is_empty() {
            return match protocols.first() {
                Some((flag, ..)) => Err(without_https(flag, CLIENTS.listen)),
                None => Ok(String::new()),
            };
        }
        let section = Mapping::from_iter([("tls".into(), ports.into())]);
        Ok(serde_yaml::to_string(&section).expect("all keys are texts"))
    }

    /// Checks that the URLs of a port agree with each other, and with its flags.
    fn check_schemes(&self, port: &PortFlags) -> Result<(), Failure> {
        let listen = port.listen;
        if !self.has_https(listen) {
            let mut flags = port.files.iter().chain(&port.lists).map(|(_, flag)| *flag);
            let given = flags.find(|flag| self.value(flag).is_some());
            let given = given.or(self.switch(port.auth)?.then_some(port.auth));
            if let Some(flag) = given {
                return Err(without_https(flag, listen));
            }
            return match port.advertised.iter().find(|flag| self.has_https(flag)) {
                Some(flag) => Err(Failure::usage(format!(
                    "--{flag} has an https URL, but --{listen} has none"
                ))),
                None => Ok(()),
            };
        }
        let mut all = port.advertised.iter().copied().chain([listen]);
        let has_http = |flag: &&str| self.urls(flag).any(|url| !url.starts_with(HTTPS));
        match all.find(has_http) {
            Some(flag) if port.section == PEERS.section => Err(Failure::usage(format!(
                "--{flag} has a URL without https, but the peers use TLS"
            ))
            .hint("all URLs for peers must have the same scheme")),
            Some(_) | None => Ok(()),
        }
    }

    /// The keys of a port that uses TLS.
    fn port_keys(&self, port: &PortFlags) -> Result<Mapping, Failure> {
        let is_for_peers = port.section == PEERS.section;
        let needs = |reason: &str, flag: &str| match self.value(flag) {
            Some(_) => Ok(()),
            None => Err(Failure::usage(format!("{reason} needs --{flag}"))),
        };
        let (mut keys, ca) = (Mapping::new(), port.files[2].1);
        for (_, flag) in &port.files[..if is_for_peers { 3 } else { 2 }] {
            needs(&format!("an https URL in --{}", port.listen), flag)?;
        }
        if self.switch(port.auth)? {
            needs(&format!("--{}", port.auth), ca)?;
        }
        if let [(_, cert), (_, key)] = port.files[3..]
            && (self.value(cert).is_some() || self.value(key).is_some())
        {
            needs(&format!("--{cert}"), key)?;
            needs(&format!("--{key}"), cert)?;
        }
        for &(key, flag) in port.files {
            let Some(path) = self.value(flag) else { continue };
            let absolute = std::path::absolute(path).ok();
            let absolute = absolute.and_then(|it| it.into_os_string().into_string().ok());
            keys.insert(
                key.into(),
                absolute.ok_or_else(|| invalid(flag, path, "a usable path"))?.into(),
            );
        }
        for (key, flag) in port.lists {
            let Some(names) = self.list(flag)? else { continue };
            needs(&format!("--{flag}"), ca)?;
            keys.insert(key.into(), names.into());
        }
        if is_for_peers && self.switch(SKIP_HOST)? {
            keys.insert("check_host".into(), false.into());
        }
        let plain: Vec<_> =
            self.urls(port.listen).filter_map(|url| url.strip_prefix("http://")).collect();
        let mut secured = self.urls(port.listen).filter_map(|url| url.strip_prefix(HTTPS));
        if let Some(both) = secured.find(|address| plain.contains(address)) {
            return Err(Failure::usage(format!(
                "--{} has {both} with http and with https",
                port.listen
            )));
        }
        if !plain.is_empty() {
            keys.insert("plain".into(), plain.into());
        }
        Ok(keys)
    }

    /// The flags that restrict versions or cipher suites at both ports, with their keys and values.
    fn protocols(&self) -> Result<Vec<(&'static str, &'static str, Value)>, Failure> {
        let mut keys = Vec::new();
        for (flag, key, default) in VERSIONS {
            if self.value(flag).is_some_and(|value| value != default) {
                keys.push((flag, key, self.choice(flag, &["TLS1.2", "TLS1.3"])?.into()));
            }
        }
        if keys.len() == VERSIONS.len() {
            return Err(Failure::usage("--tls-min-version is above --tls-max-version"));
        }
        if let Some(mut suites) = self.list("cipher-suites")? {
            suites.retain(|suite| !WEAK_SUITES.iter().any(|part| suite.contains(part)));
            if suites.is_empty() {
                return Err(Failure::usage(
                    "--cipher-suites has no suite that this program offers",
                )
                .hint("add a suite with ECDHE, and with AES-GCM or ChaCha20-Poly1305"));
            }
            keys.push(("cipher-suites", "cipher_suites", suites.into()));
        }
        Ok(keys)
    }

    /// The items of a flag that is given. An empty list would allow everything, so it is an error.
    fn list(&self, flag: &str) -> Result<Option<Vec<&str>>, Failure> {
        let Some(value) = self.value(flag) else { return Ok(None) };
        let items: Vec<_> = value.split(',').map(str::trim).filter(|it| !it.is_empty()).collect();
        if items.is_empty() { Err(invalid(flag, value, "a list")) } else { Ok(Some(items)) }
    }

    /// The URLs in a flag, without the names that `--initial-cluster` has before them.
    fn urls(&self, flag: &str) -> impl Iterator<Item = &str> + use<'_> {
        let items = self.value(flag).unwrap_or_default().split(',').map(str::trim);
        items.filter(|it| !it.is_empty()).map(|it| it.split_once('=').map_or(it, |(_, url)| url))
    }

    fn has_https(&self, flag: &str) -> bool {
        self.urls(flag).any(|url| url.starts_with(HTTPS))
    }

    fn switch(&self, flag: &str) -> Result<bool, Failure> {
        match self.value(flag) {
            Some("true" | "True" | "TRUE" | "t" | "T" | "1") => Ok(true),
            Some(value) if !table::is_off(flag, value) => {
                Err(invalid(flag, value, "true or false"))
            }
            Some(_) | None => Ok(false),
        }
    }

    /// Refuses the flags and variables for TLS, because `--config-file` is about to replace them.
    pub(super) fn refuse_tls_beside_file(&self) -> Result<(), Failure> {
        let asks_for_tls = |(name, value): &(&String, &String)| {
            (table::is_for_tls(name) && !table::is_off(name, value)) || value.contains(HTTPS)
        };
        let Some((name, _)) = self.values.iter().find(asks_for_tls) else { return Ok(()) };
        Err(Failure::usage(format!(
            "--{name} asks for TLS, but has no effect beside --config-file"
        ))
        .hint("move the setting into the file, and remove its flag or variable"))
    }
}

fn without_https(flag: &str, listen: &str) -> Failure {
    Failure::usage(format!("--{flag} would protect nothing: --{listen} has no https URL"))
        .hint("write https:// in the URLs, or remove the flags for TLS")
}

#[cfg(test)]
mod tests;
