//! The certificate of this node, and the names that it expects in the certificates of others.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use futures_util::stream::{self, Stream, StreamExt};
use raft_api::certificate_names::{client_and_cluster, of_any_node, of_node};
use raft_api::cluster::{AccessRules, ClusterSpec, TlsFiles, TlsMode};
use raft_api::reason::Reason;
use raft_api::status_warnings::{DENIED, PEER_PORT};
use raft_core::NodeId;
use raft_rpc::tls::{Credentials, TlsError, few_days_until};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tokio_stream::wrappers::WatchStream;

use super::socket::Socket;
use crate::security::access::{Access, checksum_of};
use crate::security::certificates::node::{CertificatesError, NodeCertificates, NodeFiles};

/// Opens connections, with TLS if the cluster uses it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Security(Option<Arc<NodeTls>>);

/// The TLS settings and certificates of this node.
#[derive(Debug)]
pub(crate) struct NodeTls {
    id: NodeId,
    files: TlsFiles,
    /// The file in which the rights can change.
    rights_file: Option<PathBuf>,
    certificates: RwLock<Arc<NodeCertificates>>,
    /// The clients about whose certificates the node has warned since the last reminder.
    expiring: Mutex<BTreeSet<String>>,
    /// The rights of the clients. `None` if every client has all rights.
    rules: RwLock<Option<AccessRules>>,
    /// Changes with every new set of certificates or rights.
    generation: watch::Sender<u64>,
    /// The generation in which the authorities changed last.
    authorities_since: AtomicU64,
    /// Why the node could not use the files when it read them last. Empty if it could.
    reload_error: Mutex<String>,
}

/// The interval at which a node repeats its warning about the certificate of a client.
const REMINDER: Duration = Duration::from_hours(24);

/// The maximum number of clients about which a node warns in this interval.
const EXPIRING_MAX: usize = 256;

/// The interval at which a node compares the files with the certificates in use.
const REREAD: Duration = Duration::from_secs(2);

/// After this time, a node reports that it still waits for these files.
const READ_MAX: Duration = Duration::from_secs(4);

/// The other end of an accepted connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Remote {
    pub(crate) address: Option<SocketAddr>,
    /// The names in its certificate. `None` if the connection does not use TLS.
    pub(crate) names: Option<Arc<[String]>>,
    /// The generation of the certificates with which the node checked these names.
    pub(crate) generation: u64,
}

impl Security {
    /// Reads the certificates of this node if the cluster uses TLS.
    pub(crate) fn new(config: &ClusterSpec, id: NodeId) -> Result<Self, CertificatesError> {
        let TlsMode::On(files) = &config.tls else { return Ok(Self(None)) };
        let certificates = NodeFiles::read(&files.dir, id)?.check(&files.name, id)?;
        Ok(Self(Some(Arc::new(NodeTls {
            id,
            files: files.clone(),
            rights_file: config.file_with_rights().map(Path::to_owned),
            certificates: RwLock::new(Arc::new(certificates)),
            expiring: Mutex::default(),
            rules: RwLock::new(config.access.clone()),
            generation: watch::Sender::new(0),
            authorities_since: AtomicU64::new(0),
            reload_error: Mutex::default(),
        }))))
    }

    /// The TLS settings, or `None` if the cluster does not use TLS.
    pub(crate) fn tls(&self) -> Option<&Arc<NodeTls>> {
        self.0.as_ref()
    }

    /// Returns an item whenever the certificates or the rights of the clients have changed.
    pub(crate) fn changes(&self) -> impl Stream<Item = ()> + use<> {
        let changes = self
            .0
            .as_ref()
            .map(|tls| WatchStream::from_changes(tls.generation.subscribe()).map(|_generation| ()));
        changes.map_or_else(|| stream::pending().right_stream(), StreamExt::left_stream)
    }

    /// Reads the files again and again, until the node stops.
    pub(crate) async fn follow_files(self) {
        let Some(tls) = self.0 else { return };
        let (mut warned, mut reminded) = (None, Instant::now());
        loop {
            if reminded.elapsed() > REMINDER {
                reminded = Instant::now();
                tls.expiring.lock().unwrap_or_else(PoisonError::into_inner).clear();
            }
            warned = tls.warn_of_expiry(warned.as_ref());
            sleep(REREAD).await;
            let reader = Arc::clone(&tls);
            // The files may be on a network disk that does not answer, so another thread reads them.
            let mut reading = spawn_blocking(move || reader.reread());
            let read = match timeout(READ_MAX, &mut reading).await {
                Ok(read) => read,
                Err(_late) => {
                    let file = tls.rights_file.as_ref().map(|it| format!("{} or ", it.display()));
                    let (file, dir) = (file.unwrap_or_default(), tls.files.dir.display());
                    tls.note_reload(format!("reading {file}a file in {dir} does not end"));
                    reading.await
                }
            };
            let Ok((has_changed, error)) = read else { return }; // The node is stopping.
            if has_changed {
                tracing::info!(node = %tls.id, "uses new certificates or rights of clients");
            }
            tls.note_reload(error);
        }
    }

    /// Connects to a node, and checks that its certificate belongs to `whom`, or to any node.
    pub(crate) async fn connect(&self, address: &str, whom: Option<NodeId>) -> io::Result<Socket> {
        self.secure(TcpStream::connect(address).await?, address, whom).await
    }

    /// Like [`Security::connect`], for a connection that is open already.
    pub(crate) async fn secure(
        &self,
        stream: TcpStream,
        address: &str,
        whom: Option<NodeId>,
    ) -> io::Result<Socket> {
        let Some(tls) = &self.0 else { return Socket::new(stream) };
        let cluster = &tls.files.name;
        let name = whom.map_or_else(|| of_any_node(cluster), |id| of_node(cluster, id.0));
        match tls.credentials().connect(Socket::prepared(stream)?, &name).await {
            Ok(stream) => Ok(Socket::secured(stream)),
            Err(TlsError::Plain | TlsError::Lost(_)) if tls.files.optional => {
                Socket::new(TcpStream::connect(address).await?)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Checks that a certificate belongs to a node of this cluster.
    pub(crate) fn check_node(&self, names: Option<&[String]>) -> Result<(), String> {
        let (Some(tls), Some(names)) = (&self.0, names) else { return Ok(()) };
        if names.contains(&of_any_node(&tls.files.name)) {
            return Ok(());
        }
        let names = names.join(", ");
        Err(format!("{PEER_PORT}, and the certificate is for {names}"))
    }

    /// Checks that a connection to the port for peers comes from this node. Without TLS, every
    /// process can claim to be any node.
    pub(crate) fn check_peer(&self, names: Option<&[String]>, from: NodeId) -> Result<(), String> {
        let (Some(tls), Some(names)) = (&self.0, names) else { return Ok(()) };
        if names.contains(&of_node(&tls.files.name, from.0)) {
            return Ok(());
        }
        let names = names.join(", ");
        Err(format!("{from} needs a certificate of its own, and this one is for {names}"))
    }
}

impl Security {
    /// Looks up the rights of a process with these names in its certificate. `has_keys` says whether
    /// the commands contain keys.
    pub(crate) fn access_of(
        &self,
        names: Option<&[String]>,
        members: impl FnOnce() -> BTreeSet<NodeId>,
        has_keys: bool,
    ) -> Access {
        let (Some(tls), Some(names)) = (&self.0, names) else { return Access::Full };
        let cluster = &tls.files.name;
        if names.contains(&of_any_node(cluster)) {
            if members().iter().any(|id| names.contains(&of_node(cluster, id.0))) {
                return Access::Full;
            }
            let why = format!("the certificate is for a node that is not a member of {cluster}");
            return Access::None(Reason::Certificate, why.into());
        }
        let ours = names.iter().filter_map(|name| client_and_cluster(name));
        let mut ours = ours.filter(|(_, other)| other.eq_ignore_ascii_case(cluster));
        let Some((client, _)) = ours.next() else {
            let names = names.join(", ");
            return Access::None(
                Reason::Certificate,
                format!("the certificate is for {names}, and for no client of {cluster}").into(),
            );
        };
        let rules = tls.rules.read().unwrap_or_else(PoisonError::into_inner);
        match rules.as_ref().map(|rules| rules.get(client)) {
            None => Access::Full,
            Some(Some(rights)) => Access::of(client, rights, has_keys),
            Some(None) => Access::None(
                Reason::Denied,
                format!(
                    "{DENIED}: the section `access` of the cluster file does not name {client}"
                )
                .into(),
            ),
        }
    }

    /// Whether the authorities have changed since the node checked the certificate of a connection.
    pub(crate) fn is_outdated(&self, remote: &Remote) -> bool {
        let since = |tls: &Arc<NodeTls>| tls.authorities_since.load(Ordering::Acquire);
        self.0.as_ref().is_some_and(|tls| remote.generation < since(tls))
    }
}

impl Remote {
    /// The IP address of the other end.
    pub(crate) fn ip(&self) -> Option<IpAddr> {
        self.address.map(|address| address.ip())
    }
}

impl NodeTls {
    /// The certificates in use.
    pub(crate) fn certificates(&self) -> Arc<NodeCertificates> {
        Arc::clone(&self.certificates.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Logs that a certificate in use expires soon or has expired, unless this was the last warning.
    /// Returns the file and the days of the present warning.
    fn warn_of_expiry(&self, last: Option<&(String, i64)>) -> Option<(String, i64)> {
        let certificates = self.certificates();
        let (expiry, days) = certificates.expires_soon()?;
        let warning = (expiry.file.clone(), days);
        if last != Some(&warning) {
            let (node, file) = (self.id, &expiry.file);
            if days < 0 {
                tracing::error!(%node, file, "a certificate in use has expired: renew it");
            } else {
                tracing::warn!(%node, file, days, "a certificate expires soon: renew it");
            }
        }
        Some(warning)
    }

    /// Logs once a day that the certificate of a client expires soon. Most programs do not look at
    /// their own certificate.
    pub(crate) fn note_expiry(&self, names: &[String], expires_at: Option<i64>) {
        let Some(days) = expires_at.and_then(few_days_until) else { return };
        let Some((client, _)) = names.iter().find_map(|name| client_and_cluster(name)) else {
            return;
        };
        let mut warned = self.expiring.lock().unwrap_or_else(PoisonError::into_inner);
        if warned.len() < EXPIRING_MAX && warned.insert(client.to_owned()) {
            tracing::warn!(node = %self.id, client, days, "the certificate of a client expires soon");
        }
    }

    /// Stores why the node cannot use the present files, and logs a new reason. `error` is empty if it can.
    fn note_reload(&self, error: String) {
        let mut last_error = self.reload_error.lock().unwrap_or_else(PoisonError::into_inner);
        if !error.is_empty() && *last_error != error {
            tracing::warn!(node = %self.id, error, "keeps the old certificates or rights");
        }
        *last_error = error;
    }

    /// Reads the files again. Returns whether the node uses anything new, and the problems of the
    /// files, which are usually empty. A damaged certificate does not keep the node from revoking a
    /// client, and a damaged cluster file does not keep it from using a renewed certificate.
    fn reread(&self) -> (bool, String) {
        let authorities = || self.certificates().files.authorities().to_vec();
        let before = authorities();
        let results = [self.reread_certificates(), self.reread_rights()];
        let has_changed = results.contains(&Ok(true));
        if has_changed {
            let has_other_authorities = before != authorities();
            self.generation.send_modify(|generation| {
                *generation += 1;
                if has_other_authorities {
                    self.authorities_since.store(*generation, Ordering::Release);
                }
            });
        }
        let errors: Vec<String> = results.into_iter().filter_map(Result::err).collect();
        (has_changed, errors.join("; "))
    }

    /// Uses the certificates in the files if they are new and valid as a whole.
    fn reread_certificates(&self) -> Result<bool, String> {
        let (TlsFiles { dir, name, .. }, id) = (&self.files, self.id);
        let files = NodeFiles::read(dir, id).map_err(|error| error.to_string())?;
        if files == self.certificates().files {
            return Ok(false);
        }
        let checked = files.check(name, id).map_err(|error| error.to_string())?;
        *self.certificates.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(checked);
        Ok(true)
    }

    /// Uses the rights in the cluster file if they are new and valid.
    fn reread_rights(&self) -> Result<bool, String> {
        let Some(cluster_file) = &self.rights_file else { return Ok(false) };
        // Reading a pipe would wait for ever, and so end all later reloads.
        if cluster_file.metadata().is_ok_and(|it| !it.is_file()) {
            return Err(format!("{} is no longer a regular file", cluster_file.display()));
        }
        let read = ClusterSpec::load(cluster_file).map_err(|error| error.to_string())?;
        let mut known = self.rules.write().unwrap_or_else(PoisonError::into_inner);
        if *known == read.access {
            return Ok(false);
        }
        let (file, cluster) = (cluster_file.display(), &self.files.name);
        // The file may be an incomplete or old copy, or the file of another cluster.
        if read.access.is_none() {
            return Err(format!(
                "{file} has no section `access` any more. To give every client all rights, restart the node"
            ));
        }
        if !matches!(&read.tls, TlsMode::On(files) if files.name.eq_ignore_ascii_case(cluster)) {
            return Err(format!("{file} has the rights for another cluster than {cluster}"));
        }
        known.clone_from(&read.access);
        drop(known);
        for warning in read.access_warnings() {
            tracing::warn!(node = %self.id, "{warning}");
        }
        Ok(true)
    }

    /// A number that changes with every new set of certificates or rights.
    pub(crate) fn generation(&self) -> u64 {
        *self.generation.borrow()
    }

    /// A checksum of the rights of the clients, to compare them with those of other nodes.
    pub(crate) fn rights_checksum(&self) -> u32 {
        checksum_of(self.rules.read().unwrap_or_else(PoisonError::into_inner).as_ref())
    }

    /// Why the node keeps its old certificates or rights. Empty if it uses the present files.
    pub(crate) fn reload_error(&self) -> String {
        self.reload_error.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The certificates that new connections use.
    pub(crate) fn credentials(&self) -> Credentials {
        self.certificates().credentials.clone()
    }

    /// The name of the cluster in certificates.
    pub(crate) fn cluster(&self) -> &str {
        &self.files.name
    }

    /// Whether the node also accepts connections without TLS.
    pub(crate) fn is_optional(&self) -> bool {
        self.files.optional
    }
}
