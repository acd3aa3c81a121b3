//! The certificate of this node, and the names that it expects in the certificates of others.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::stream::{self, Stream, StreamExt};
use raft_api::certificate_names::{client_and_cluster, of_any_node, of_node};
use raft_api::cluster::{AccessRules, ClusterConfig, TlsFiles, TlsMode};
use raft_api::trouble::{DENIED, PEER_PORT};
use raft_core::NodeId;
use raft_rpc::tls::{Credentials, CredentialsError, TlsError};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tokio_stream::wrappers::WatchStream;

use super::socket::Socket;
use crate::certificates::expires_at;
use crate::service::access::{Access, checksum_of};

/// Opens connections, with TLS if the cluster uses it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Security(Option<Arc<NodeTls>>);

/// The TLS settings and certificates of this node.
#[derive(Debug)]
pub(crate) struct NodeTls {
    id: NodeId,
    files: TlsFiles,
    current: RwLock<Credentials>,
    /// The content of the files with the certificates.
    content: Mutex<Content>,
    /// The rights of the clients. `None` if every client has all rights.
    rules: RwLock<Option<AccessRules>>,
    /// Changes with every new set of certificates or rights.
    generation: watch::Sender<u64>,
    /// The generation in which the authorities changed last.
    authorities_since: AtomicU64,
    /// Why the node could not use the files when it read them last. Empty if it could.
    reload_error: Mutex<String>,
}

/// The content of the files: the certificate, the key and the authorities.
type Content = [Vec<u8>; 3];

/// A node warns if a certificate expires within this number of days, and repeats the warning at this
/// interval.
const DAYS_LEFT_MIN: i64 = 30;
const REMINDER: Duration = Duration::from_hours(24);

/// The interval at which a node compares the files with the certificates in use.
const REREAD: Duration = Duration::from_secs(2);

/// The other end of an accepted connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Remote {
    pub(crate) address: Option<SocketAddr>,
    /// The names in its certificate. `None` if the connection does not use TLS.
    pub(crate) names: Option<Arc<[String]>>,
    /// The generation of the certificates with which the node checked these names.
    pub(crate) generation: u64,
}

/// Why the certificates of a node cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CertificatesError {
    #[error("cannot read {}: {error}", path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{}: {error}", path.display())]
    Invalid { path: PathBuf, error: CredentialsError },
    #[error("{}: other nodes would refuse this certificate: {why}", path.display())]
    Untrusted { path: PathBuf, why: String },
    #[error("{}: the certificate is for {found}, and not for {wanted}", path.display())]
    OtherNode { path: PathBuf, found: String, wanted: String },
}

impl Security {
    /// Reads the certificates of this node if the cluster uses TLS.
    pub(crate) fn new(
        (mode, rules): (TlsMode, Option<AccessRules>),
        id: NodeId,
    ) -> Result<Self, CertificatesError> {
        let TlsMode::On(files) = mode else { return Ok(Self(None)) };
        let (credentials, content) = read(&files, id)?;
        Ok(Self(Some(Arc::new(NodeTls {
            id,
            files,
            current: RwLock::new(credentials),
            content: Mutex::new(content),
            rules: RwLock::new(rules),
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
    pub(crate) async fn follow_files(self, cluster_file: PathBuf) {
        let Some(tls) = self.0 else { return };
        let mut warned: Option<Instant> = None;
        loop {
            if warned.is_none_or(|warned| REMINDER < warned.elapsed())
                && let Some(days) = tls.expires_soon()
            {
                warned = Some(Instant::now());
                tracing::warn!(node = %tls.id, days, "a certificate expires soon: run `raft-server certs`");
            }
            sleep(REREAD).await;
            let (reader, file) = (Arc::clone(&tls), cluster_file.clone());
            let id = tls.id;
            // The files may be on a network disk that does not answer, so another thread reads them.
            let read = spawn_blocking(move || reader.reread(&file)).await;
            let Ok((has_changed, error)) = read else { return }; // The node is stopping.
            if has_changed {
                tracing::info!(node = %id, "uses new certificates or rights of clients");
            }
            let mut last_error = tls.reload_error.lock().unwrap_or_else(PoisonError::into_inner);
            if !error.is_empty() && *last_error != error {
                tracing::warn!(node = %id, error, "keeps the old certificates or rights");
            }
            *last_error = error;
        }
    }

    /// Connects to a node, and checks that its certificate belongs to `whom`, or to any node.
    pub(crate) async fn connect(&self, address: &str, whom: Option<NodeId>) -> io::Result<Socket> {
        let stream = TcpStream::connect(address).await?;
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
            return Access::None(why.into());
        }
        let ours = names.iter().filter_map(|name| client_and_cluster(name));
        let mut ours = ours.filter(|(_, other)| other.eq_ignore_ascii_case(cluster));
        let Some((client, _)) = ours.next() else {
            let names = names.join(", ");
            return Access::None(
                format!("the certificate is for {names}, and for no client of {cluster}").into(),
            );
        };
        let rules = tls.rules.read().unwrap_or_else(PoisonError::into_inner);
        match rules.as_ref().map(|rules| rules.get(client)) {
            None => Access::Full,
            Some(Some(rights)) => Access::of(client, rights, has_keys),
            Some(None) => Access::None(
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
    /// The number of days until the certificate of this node or of an authority expires, if they are
    /// few.
    pub(crate) fn expires_soon(&self) -> Option<i64> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let expires = self.expiry().into_iter().flatten().min()?;
        Some((expires - i64::try_from(now).ok()?) / (24 * 60 * 60))
            .filter(|&days| days < DAYS_LEFT_MIN)
    }

    /// The Unix times at which the certificate of this node and the first authority expire.
    pub(crate) fn expiry(&self) -> [Option<i64>; 2] {
        let content = self.content.lock().unwrap_or_else(PoisonError::into_inner);
        [&content[0], &content[2]].map(|pem| expires_at(pem))
    }

    /// Reads the files again. Returns whether the node uses anything new, and the problems of the
    /// files, which are usually empty. A damaged certificate does not keep the node from revoking a
    /// client, and a damaged cluster file does not keep it from using a renewed certificate.
    fn reread(&self, cluster_file: &Path) -> (bool, String) {
        let authorities = || self.content.lock().unwrap_or_else(PoisonError::into_inner)[2].clone();
        let before = authorities();
        let results = [self.reread_certificates(), self.reread_rights(cluster_file)];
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
        let (credentials, content) =
            read(&self.files, self.id).map_err(|error| error.to_string())?;
        let mut known = self.content.lock().unwrap_or_else(PoisonError::into_inner);
        if *known == content {
            return Ok(false);
        }
        *known = content;
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = credentials;
        Ok(true)
    }

    /// Uses the rights in the cluster file if they are new and valid.
    fn reread_rights(&self, cluster_file: &Path) -> Result<bool, String> {
        let read = ClusterConfig::load(cluster_file).and_then(|config| config.protection());
        let read = read.map_err(|error| error.to_string())?;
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
        for warning in read.warnings() {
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
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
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

/// Reads the certificate and the key of a node: `n1.crt` and `n1.key`, or else `tls.crt` and
/// `tls.key`, which all nodes can share. `ca.crt` contains the authorities.
fn read(files: &TlsFiles, id: NodeId) -> Result<(Credentials, Content), CertificatesError> {
    let own = files.dir.join(format!("{id}.crt"));
    let shared = files.dir.join("tls.crt");
    let path = if !own.exists() && shared.exists() { shared } else { own };
    let (key, roots) = (path.with_extension("key"), files.dir.join("ca.crt"));
    let content = |path: &Path| {
        fs::read(path)
            .map_err(|error| CertificatesError::Unreadable { path: path.to_owned(), error })
    };
    let content = [content(&path)?, content(&key)?, content(&roots)?];
    let read = Credentials::from_pem(&content[0], &content[1], &content[2]);
    let credentials = read.map_err(|error| {
        let path = match error {
            CredentialsError::Authorities(_) => roots,
            CredentialsError::Key(_) | CredentialsError::Mismatch => key,
            _ => path.clone(),
        };
        CertificatesError::Invalid { path, error }
    })?;
    let wanted = of_node(&files.name, id.0);
    if !credentials.names().contains(&wanted) {
        let found = credentials.names().join(", ");
        return Err(CertificatesError::OtherNode { path, found, wanted });
    }
    if let Some(why) = credentials.flaw() {
        return Err(CertificatesError::Untrusted { path, why: why.to_owned() });
    }
    Ok((credentials, content))
}
