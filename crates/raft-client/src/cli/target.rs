//! Determines which cluster a command is for.

use std::path::{Path, PathBuf};
use std::time::Duration;

use chaos_files::foreign::ForeignCluster;
use raft_api::{NodeId, address};
use raft_config::discovery::{self, Discovered};
use raft_config::{ClusterSpec, TlsMode};
use raft_sdk::internal::Tracer;
use raft_sdk::{CertificateError, Client, ClientCertificate, Login, Options};

use super::failure::Failure;

/// Client addresses of a local cluster with the default ports.
const DEFAULT_ENDPOINTS: [&str; 3] = ["127.0.0.1:7101", "127.0.0.1:7102", "127.0.0.1:7103"];

/// The environment variable for the client certificate.
const CERT_VARIABLE: &str = "RAFT_CERT";

/// The configured nodes of the cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterTarget {
    /// Each node's ID, if it is known, and its client address.
    pub(crate) nodes: Vec<(Option<u64>, String)>,
    /// Whether the user configured no cluster, so that the client tries the default addresses.
    pub(crate) is_default: bool,
    /// Whether an endpoint is an `https://` URL.
    pub(super) requires_tls: bool,
    /// The cluster file that the user specified. The nodes may come from elsewhere.
    pub(crate) file: Option<PathBuf>,
    /// The cluster file that contains the nodes, if they come from a file.
    pub(super) source: Option<PathBuf>,
    /// The parsed content of `source`, or else of `file` if it is readable. It is cached because
    /// the path may be a pipe, which can be read only once.
    pub(super) spec: Option<ClusterSpec>,
    /// The cluster's name, if the nodes come from a cluster file.
    pub(crate) cluster: Option<String>,
    /// The event log of this cluster's chaos run, if the nodes come from a cluster file.
    pub(crate) events: Option<PathBuf>,
    /// How to reach the cluster instead, if `chaos-ctl` has created it for another system.
    pub(crate) foreign: Option<ForeignCluster>,
    /// The callback that prints requests and responses for `--trace`.
    pub(crate) tracer: Option<Tracer>,
    /// The client certificate, if the cluster uses TLS.
    pub(crate) certificate: Option<ClientCertificate>,
    /// The user credentials, if any.
    pub(crate) login: Option<Login>,
}

impl ClusterTarget {
    /// Takes the nodes from the command line, or else from the environment, from a cluster file, or
    /// from the default addresses, in this order.
    pub(crate) fn find(config: Option<&Path>, endpoints: &[String]) -> Result<Self, Failure> {
        let mut endpoints = trimmed(endpoints.iter().map(String::as_str));
        // An empty value is an error. Otherwise a script with an unset variable would use whichever
        // cluster is running here.
        if !endpoints.is_empty() && endpoints.iter().all(String::is_empty) {
            let hint = "specify client addresses, for example 127.0.0.1:7101,127.0.0.1:7102";
            return Err(Failure::usage("--endpoints contains no address".to_owned(), Some(hint)));
        }
        let file = config.map(Path::to_owned);
        let mut origin = "--endpoints";
        if endpoints.is_empty() && config.is_none() {
            origin = "RAFT_ENDPOINTS";
            let variable = std::env::var(origin).unwrap_or_default();
            endpoints = trimmed(variable.split(','));
        }
        endpoints.retain(|endpoint| !endpoint.is_empty());
        let requires_tls = endpoints.iter().any(|endpoint| endpoint.starts_with("https://"));
        let endpoints: Vec<String> =
            endpoints.iter().map(|endpoint| strip_scheme(endpoint).to_owned()).collect();
        if let Some(reason) = endpoints.iter().find_map(|endpoint| address::check(endpoint).err()) {
            let hint = "specify client addresses, for example 127.0.0.1:7101,127.0.0.1:7102";
            return Err(Failure::usage(format!("{origin}: {reason}"), Some(hint)));
        }

        let from_addrs = |addrs: Vec<String>, spec| Self {
            nodes: addrs.into_iter().map(|addr| (None, addr)).collect(),
            requires_tls,
            spec,
            file: file.clone(),
            ..Self::default()
        };
        if !endpoints.is_empty() {
            return Ok(from_addrs(endpoints, config.and_then(|file| ClusterSpec::load(file).ok())));
        }

        let config = match discovery::find(config)? {
            Discovered::One(config) => *config,
            Discovered::Nothing => {
                let addrs = DEFAULT_ENDPOINTS.map(str::to_owned).into();
                return Ok(Self { is_default: true, ..from_addrs(addrs, None) });
            }
            Discovered::Several(configs) => {
                let files: Vec<String> =
                    configs.iter().map(|config| config.path.display().to_string()).collect();
                let message = format!("{} clusters are running in this directory", files.len());
                let hint = format!("choose one with --config: {}", files.join(", "));
                return Err(Failure::usage(message, Some(&hint)));
            }
        };
        let nodes = config.nodes.iter().map(|node| (Some(node.id.0), node.client.clone()));
        // A node with `client: announced` has no address in the file. The client learns it from the
        // cluster later.
        let nodes = nodes.filter(|(_, addr)| !addr.is_empty()).collect();
        let home = discovery::home(&config);
        let foreign = ForeignCluster::read(&home);
        let foreign = foreign.map_err(|error| Failure::usage(error.to_string(), None))?;
        let events = Some(home.join("events.jsonl"));
        let cluster = Some(config.name.clone());
        Ok(Self {
            nodes,
            is_default: false,
            requires_tls,
            file,
            source: Some(config.path.clone()),
            spec: Some(config),
            cluster,
            events,
            foreign,
            tracer: None,
            certificate: None,
            login: None,
        })
    }

    /// Reloads the cluster file, unless it is a pipe. Keeps the old content on error.
    pub(super) fn reload_spec(&mut self) {
        let file = self.source.as_ref().or(self.file.as_ref()).filter(|file| file.is_file());
        self.spec = file.and_then(|file| ClusterSpec::load(file).ok()).or(self.spec.take());
    }

    /// The differences between the members and the configured nodes, with a line for each.
    /// Each member has an ID, and says whether it is a learner.
    pub(super) fn differences(&self, members: &[(u64, bool)]) -> Vec<String> {
        let roles = self.role_differences(members);
        let members: Vec<u64> = members.iter().map(|(id, _)| *id).collect();
        let configured: Vec<u64> =
            self.spec.iter().flat_map(|spec| &spec.nodes).map(|node| node.id.0).collect();
        let Some(source) = &self.source else { return Vec::new() };
        if members.is_empty() {
            return Vec::new();
        }
        let source = source.display();
        let removed = configured.iter().filter(|id| !members.contains(id));
        let joined = members.iter().filter(|id| !configured.contains(id));
        let removed =
            removed.map(|id| format!("n{id} is listed in {source} but is not a member\n"));
        removed
            .chain(joined.map(|id| format!("n{id} is a member and is not listed in {source}\n")))
            .chain(
                roles.map(|(id, role)| {
                    format!("n{id} is a {role}, but has another role in {source}\n")
                }),
            )
            .collect()
    }

    /// The members that the file gives another role, with their actual roles.
    fn role_differences(
        &self,
        members: &[(u64, bool)],
    ) -> impl Iterator<Item = (u64, &'static str)> {
        members.iter().filter_map(|&(id, is_learner)| {
            let node = self.spec.as_ref()?.node(NodeId(id))?;
            let differs = node.role.is_some() && node.is_learner() != is_learner;
            differs.then_some((id, if is_learner { "learner" } else { "voter" }))
        })
    }

    /// The path of the cluster file for messages, or `FILE` if the nodes come from elsewhere.
    pub(super) fn file_name(&self) -> String {
        self.source.as_ref().map_or_else(|| "FILE".to_owned(), |file| file.display().to_string())
    }

    pub(crate) fn client(&self, timeout: Duration) -> Client {
        let options = self.options();
        let options = Options {
            operation_timeout: timeout,
            attempt_timeout: options.attempt_timeout.min(timeout),
            tracer: self.tracer.clone(),
            ..options
        };
        Client::with_certificate(options, self.certificate.clone()).with_login(self.login.clone())
    }

    /// Reads the client certificate from the given file, or else from `admin.pem` in the cluster's
    /// certificate directory. Returns `None` if the cluster does not use TLS.
    pub(super) fn find_certificate(
        &self,
        explicit_path: Option<&Path>,
    ) -> Result<Option<ClientCertificate>, Failure> {
        let mode = self.spec.as_ref().map_or_default(|spec| spec.tls.clone());
        let env_path = std::env::var_os(CERT_VARIABLE).filter(|value| !value.is_empty());
        // With `tls.dir`, the certificate must contain a client name.
        let read = if matches!(mode, TlsMode::On(_)) {
            ClientCertificate::read
        } else {
            ClientCertificate::read_any
        };
        let has_tls = mode.client_scheme() == "https";
        let (path, is_optional) = match (explicit_path, mode) {
            (Some(path), TlsMode::On(files)) => (path.to_owned(), files.optional),
            (Some(path), _) => (path.to_owned(), false),
            (None, TlsMode::On(files)) => {
                let default_path = || files.dir.join("admin.pem");
                (env_path.map_or_else(default_path, PathBuf::from), files.optional)
            }
            // According to its file, this cluster does not use TLS.
            (None, _) if self.source.is_some() && !has_tls => return Ok(None),
            (None, _) => match env_path {
                Some(path) => (path.into(), false),
                None => return Ok(None),
            },
        };

        let certificate = read(&path).map_err(|error| {
            let hint = "specify your certificate with --cert or RAFT_CERT; `raft-server certs NAME` \
                 creates it. The file contains a certificate, its key and the CA certificate, in \
                 that order";
            let text = match error {
                CertificateError::Unreadable { .. } => error.to_string(),
                _ => format!("{}: {error}", path.display()),
            };
            Failure::usage(text, Some(hint))
        })?;
        Ok(Some(if is_optional && !self.requires_tls {
            certificate.or_without_tls()
        } else {
            certificate
        }))
    }

    pub(crate) fn options(&self) -> Options {
        let endpoints = self.nodes.iter().map(|(_, addr)| addr.clone());
        Options { cluster: self.cluster.clone(), ..Options::new(endpoints) }
    }
}

/// The credentials from the options, or else from the environment.
pub(super) fn find_login(
    user: Option<&str>,
    file: Option<&Path>,
) -> Result<Option<Login>, Failure> {
    let hint =
        "specify the user with --user, and the password with --password-file or RAFT_PASSWORD";
    Login::from_options(user, file).map_err(|error| Failure::usage(error.to_string(), Some(hint)))
}

/// The address of an endpoint, which may be a URL, as for `etcdctl`.
fn strip_scheme(endpoint: &str) -> &str {
    match endpoint.split_once("://") {
        Some(("http" | "https", address)) => address.strip_suffix('/').unwrap_or(address),
        _ => endpoint,
    }
}

/// Trims whitespace from each address.
fn trimmed<'a>(endpoints: impl Iterator<Item = &'a str>) -> Vec<String> {
    endpoints.map(|endpoint| endpoint.trim().to_owned()).collect()
}
