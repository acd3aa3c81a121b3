//! The certificates and the rights that a node uses, which follow their files while it runs.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use raft_api::certificate_names::client_and_cluster;
use raft_api::cluster::{AccessRules, ClusterSpec, TlsMode};
use raft_core::NodeId;
use raft_rpc::tls::{TlsError, TlsStream, few_days_until};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use super::PortRole;
use super::in_use::{InUse, Naming};
use crate::security::access::checksum_of;
use crate::security::certificates::node::{CertificatesError, NodeCertificates};
use crate::security::presented::PresentedCertificate;

/// The TLS settings and certificates of this node.
#[derive(Debug)]
pub(crate) struct NodeTls {
    id: NodeId,
    /// The name of the cluster in its file.
    cluster: String,
    pub(super) naming: Naming,
    /// The file in which the rights can change.
    rights_file: Option<PathBuf>,
    /// Whether the node has started with a file for the password of root.
    has_root_password: bool,
    certificates: RwLock<InUse>,
    /// The clients about whose certificates the node has warned since the last reminder.
    expiring: Mutex<BTreeSet<String>>,
    /// The rights of the clients. `None` if every client has all rights.
    pub(super) rules: RwLock<Option<AccessRules>>,
    /// Changes with every new set of certificates or rights.
    pub(super) generation: watch::Sender<u64>,
    /// The generation in which the authorities changed last.
    pub(super) authorities_since: AtomicU64,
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

impl NodeTls {
    /// Reads the certificates.
    pub(super) fn new(
        config: &ClusterSpec,
        naming: Naming,
        id: NodeId,
    ) -> Result<Self, CertificatesError> {
        let in_use = InUse::default().read_again(&naming, id)?.unwrap_or_default();
        Ok(Self {
            id,
            cluster: config.name.clone(),
            naming,
            rights_file: config.file_with_rights().map(Path::to_owned),
            has_root_password: config.auth.root_password_file.is_some(),
            certificates: RwLock::new(in_use),
            expiring: Mutex::default(),
            rules: RwLock::new(config.access.clone()),
            generation: watch::Sender::new(0),
            authorities_since: AtomicU64::new(0),
            reload_error: Mutex::default(),
        })
    }

    /// Performs the handshake of a connection to a port. Also returns the certificate of the other end, if
    /// the port asks for one.
    pub(crate) async fn accept<T: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: T,
        role: PortRole,
    ) -> Result<(TlsStream<T>, Option<PresentedCertificate>), TlsError> {
        let credentials = self.in_use().accepting(role).expect("the port uses TLS");
        let secured = credentials.accept(stream).await?;
        let certificate = PresentedCertificate::of(&secured);
        if let Some(certificate) = &certificate {
            if let Some(port) = self.naming.port(role) {
                certificate.check_allowed(port).map_err(TlsError::Untrusted)?;
            }
            self.note_expiry(certificate, secured.remote_expires_at());
        }
        Ok((secured, certificate))
    }

    /// Whether a port uses TLS.
    pub(crate) fn protects(&self, role: PortRole) -> bool {
        matches!(self.naming, Naming::Cluster(_)) || self.naming.port(role).is_some()
    }

    /// Reads the files again and again, until the node stops.
    pub(super) async fn follow_files(self: Arc<Self>) {
        let mut warned = None;
        let mut reminded = Instant::now();
        loop {
            if reminded.elapsed() > REMINDER {
                reminded = Instant::now();
                self.expiring.lock().clear();
            }
            warned = self.warn_of_expiry(warned.as_ref());
            sleep(REREAD).await;
            let reader = Arc::clone(&self);
            // The files may be on a network disk that does not answer, so another thread reads them.
            let mut reading = spawn_blocking(move || reader.reread());
            let read = match timeout(READ_MAX, &mut reading).await {
                Ok(read) => read,
                Err(_late) => {
                    let file = self.rights_file.as_ref().map(|it| format!("{} or ", it.display()));
                    let place = match &self.naming {
                        Naming::Cluster(files) => format!("in {}", files.dir.display()),
                        Naming::Hosts(_) => "of a certificate".to_owned(),
                    };
                    let file = file.unwrap_or_default();
                    self.note_reload(format!("reading {file}a file {place} does not end"));
                    reading.await
                }
            };
            let Ok((has_changed, error)) = read else { return }; // The node is stopping.
            if has_changed {
                tracing::info!(node = %self.id, "uses new certificates or rights of clients");
            }
            self.note_reload(error);
        }
    }

    pub(super) fn in_use(&self) -> InUse {
        self.certificates.read().clone()
    }

    /// Of the certificates in use, those that expire first.
    pub(crate) fn certificates(&self) -> Arc<NodeCertificates> {
        let in_use = self.in_use();
        let first = in_use.all().min_by_key(|it| (it.own.at.min(it.authority.at), it.own.at));
        Arc::clone(first.expect("at least one port uses TLS"))
    }

    /// Logs that a certificate in use expires soon or has expired, unless this was the last warning.
    /// Returns the file and the days of the present warning.
    fn warn_of_expiry(&self, last: Option<&(String, i64)>) -> Option<(String, i64)> {
        let certificates = self.certificates();
        let (expiry, days) = certificates.expires_soon()?;
        let warning = (expiry.file.clone(), days);
        if last != Some(&warning) {
            let node = self.id;
            let file = &expiry.file;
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
    fn note_expiry(&self, certificate: &PresentedCertificate, expires_at: Option<i64>) {
        let Some(days) = expires_at.and_then(few_days_until) else { return };
        let client = match self.naming {
            Naming::Cluster(_) => {
                certificate.names.iter().find_map(|it| Some(client_and_cluster(it)?.0))
            }
            Naming::Hosts(_) => certificate.common_name.as_deref(),
        };
        let Some(client) = client else { return };
        let mut warned = self.expiring.lock();
        if warned.len() < EXPIRING_MAX && warned.insert(client.to_owned()) {
            tracing::warn!(node = %self.id, client, days, "the certificate of a client expires soon");
        }
    }

    /// Stores why the node cannot use the present files, and logs a new reason. `error` is empty if it can.
    fn note_reload(&self, error: String) {
        let mut last_error = self.reload_error.lock();
        if !error.is_empty() && *last_error != error {
            tracing::warn!(node = %self.id, error, "keeps the old certificates or rights");
        }
        *last_error = error;
    }

    /// Reads the files again. Returns whether the node uses anything new, and the problems of the
    /// files, which are usually empty. A damaged certificate does not keep the node from revoking a
    /// client, and a damaged cluster file does not keep it from using a renewed certificate.
    fn reread(&self) -> (bool, String) {
        let before = self.in_use();
        let results = [self.reread_certificates(), self.reread_rights()];
        let has_changed = results.contains(&Ok(true));
        if has_changed {
            let has_other_authorities = before.authorities() != self.in_use().authorities();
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
        let read = self.in_use().read_again(&self.naming, self.id);
        let Some(new) = read.map_err(|error| error.to_string())? else { return Ok(false) };
        *self.certificates.write() = new;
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
        let mut known = self.rules.write();
        if *known == read.access {
            return Ok(false);
        }
        let file = cluster_file.display();
        // The file may be an incomplete or old copy, or the file of another cluster.
        if read.access.is_none() {
            return Err(format!(
                "{file} has no section `access` any more. To give every client all rights, restart the node"
            ));
        }
        let (cluster, is_same) = match (&self.naming, &read.tls) {
            (Naming::Cluster(own), TlsMode::On(files)) => {
                (&own.name, files.name.eq_ignore_ascii_case(&own.name))
            }
            (Naming::Cluster(own), _) => (&own.name, false),
            (Naming::Hosts(own), TlsMode::Ports(ports)) if own == ports => {
                (&self.cluster, read.name == self.cluster)
            }
            // The running node may admit clients without a certificate.
            (Naming::Hosts(_), _) => {
                return Err(format!(
                    "{file} has rights for other settings of TLS: restart the node"
                ));
            }
        };
        if !is_same {
            return Err(format!("{file} has the rights for another cluster than {cluster}"));
        }
        // Without authentication, the section would shut out the clients that are to become users.
        if known.is_none() && !self.has_root_password && read.auth.root_password_file.is_some() {
            return Err(format!(
                "the section `access` in {file} belongs to the new password of root: restart the node"
            ));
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

    /// Whether the node uses a section `access`.
    pub(crate) fn has_access(&self) -> bool {
        self.rules.read().is_some()
    }

    /// A checksum of the rights of the clients, to compare them with those of other nodes.
    pub(crate) fn rights_checksum(&self) -> u32 {
        checksum_of(self.rules.read().as_ref())
    }

    /// Why the node keeps its old certificates or rights. Empty if it uses the present files.
    pub(crate) fn reload_error(&self) -> String {
        self.reload_error.lock().clone()
    }

    /// Whether the node also accepts connections without TLS.
    pub(crate) fn is_optional(&self) -> bool {
        matches!(&self.naming, Naming::Cluster(files) if files.optional)
    }
}
