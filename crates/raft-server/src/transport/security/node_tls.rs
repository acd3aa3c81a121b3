//! Hot reloading of certificates and client permissions.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use raft_api::certificate_names::client_and_cluster;
use raft_config::{AccessRules, ClusterSpec, TlsMode};
use raft_core::NodeId;
use raft_rpc::tls::{TlsError, TlsStream, few_days_until};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use super::PortRole;
use super::in_use::{ActiveCertificates, Naming};
use crate::security::access::access_checksum;
use crate::security::certificates::node::{CertificatesError, NodeCertificates};
use crate::security::presented::PresentedCertificate;

/// The TLS settings and certificates of this node.
#[derive(Debug)]
pub(crate) struct NodeTls {
    id: NodeId,
    /// The cluster name from the cluster file.
    cluster: String,
    pub(super) naming: Naming,
    /// The file to reload permissions from.
    access_file: Option<PathBuf>,
    /// The permissions that apply without an `access` section.
    default_rules: Option<AccessRules>,
    certificates: RwLock<ActiveCertificates>,
    /// Clients whose expiring certificates have been logged in this reminder interval.
    expiring: Mutex<BTreeSet<String>>,
    /// The client permissions. `None` if every client has full access.
    pub(super) rules: RwLock<Option<AccessRules>>,
    /// Incremented whenever certificates or permissions change.
    pub(super) generation: watch::Sender<u64>,
    /// Signals a change of the certificates.
    pub(super) renewals: watch::Sender<()>,
    /// The generation in which the CAs or the revocation lists last changed.
    pub(super) trust_generation: watch::Sender<u64>,
    /// Why the last reload failed. Empty if it succeeded.
    reload_error: Mutex<String>,
}

/// How often the warning about an expiring client certificate is repeated.
const REMINDER_INTERVAL: Duration = Duration::from_hours(24);

/// The maximum number of clients to warn about per interval.
const EXPIRING_MAX: usize = 256;

/// How often the files are polled for changes.
const RELOAD_INTERVAL: Duration = Duration::from_secs(2);

/// A reload that takes longer than this is reported as stalled.
const RELOAD_STALL_THRESHOLD: Duration = Duration::from_secs(4);

impl NodeTls {
    /// Reads the certificates.
    pub(super) fn new(
        config: &ClusterSpec,
        naming: Naming,
        id: NodeId,
    ) -> Result<Self, CertificatesError> {
        let in_use = ActiveCertificates::default().reload(&naming, id)?.unwrap_or_default();
        in_use.check_not_revoked()?;
        Ok(Self {
            id,
            cluster: config.name.clone(),
            naming,
            access_file: config.file_with_rights().map(Path::to_owned),
            default_rules: config.default_access(),
            certificates: RwLock::new(in_use),
            expiring: Mutex::default(),
            rules: RwLock::new(config.access.clone().or_else(|| config.default_access())),
            generation: watch::Sender::new(0),
            renewals: watch::Sender::new(()),
            trust_generation: watch::Sender::new(0),
            reload_error: Mutex::default(),
        })
    }

    /// Performs the server-side handshake. Also returns the remote certificate, if the port
    /// requests one.
    pub(crate) async fn accept<T: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: T,
        role: PortRole,
    ) -> Result<(TlsStream<T>, Option<PresentedCertificate>), TlsError> {
        let in_use = self.in_use();
        let credentials = in_use.accepting(role).expect("the port uses TLS");
        let secured = credentials.accept(stream).await?;
        let mut certificate = PresentedCertificate::from_stream(&secured);
        if let Some(certificate) = &mut certificate {
            if let (PortRole::Clients, Some(own)) = (role, &in_use.clients) {
                certificate.issuer = own.trusted.issuer_of_verified(secured.remote_chain());
            }
            if let Some(port) = self.naming.port(role) {
                certificate.check_allowed(port).map_err(TlsError::Untrusted)?;
            }
            self.warn_of_client_expiry(certificate);
        }
        Ok((secured, certificate))
    }

    /// Whether a port uses TLS.
    pub(crate) fn protects(&self, role: PortRole) -> bool {
        matches!(self.naming, Naming::Cluster(_)) || self.naming.port(role).is_some()
    }

    /// Reloads the files periodically until the node stops.
    pub(super) async fn watch_files(self: Arc<Self>) {
        let mut warned = None;
        let mut reminded_at = Instant::now();
        loop {
            if reminded_at.elapsed() > REMINDER_INTERVAL {
                reminded_at = Instant::now();
                self.expiring.lock().clear();
            }
            warned = self.warn_of_expiry(warned.as_ref());
            sleep(RELOAD_INTERVAL).await;
            let reader = Arc::clone(&self);
            // Use a blocking thread, because the files may be on an unresponsive network disk.
            let mut reading = spawn_blocking(move || reader.reload());
            let read = match timeout(RELOAD_STALL_THRESHOLD, &mut reading).await {
                Ok(read) => read,
                Err(_elapsed) => {
                    let file =
                        self.access_file.as_ref().map(|path| format!("{} or ", path.display()));
                    let location = match &self.naming {
                        Naming::Cluster(files) => format!("a file in {}", files.dir.display()),
                        Naming::Hosts(_) => "a certificate file".to_owned(),
                    };
                    let file = file.unwrap_or_default();
                    self.set_reload_error(format!("reading {file}{location} has stalled"));
                    reading.await
                }
            };
            let Ok((has_changed, error)) = read else { return }; // The node is stopping.
            if has_changed {
                tracing::info!(node = %self.id, "reloaded certificates or client permissions");
            }
            self.set_reload_error(error);
        }
    }

    pub(super) fn in_use(&self) -> ActiveCertificates {
        self.certificates.read().clone()
    }

    /// The active certificates of the client port, if it uses TLS.
    pub(crate) fn client_port_certificates(&self) -> Option<Arc<NodeCertificates>> {
        self.in_use().clients
    }

    /// The active certificates that expire first.
    pub(crate) fn certificates(&self) -> Arc<NodeCertificates> {
        let in_use = self.in_use();
        let first = in_use.all().min_by_key(|set| (set.own.at.min(set.ca.at), set.own.at));
        Arc::clone(first.expect("at least one port uses TLS"))
    }

    /// Checks that peers and clients can still open connections.
    pub(crate) fn check_valid(&self) -> Result<(), String> {
        if self.in_use().check_not_revoked().is_err() {
            return Err("the node's certificate has been revoked".to_owned());
        }
        self.certificates().check_valid(time::OffsetDateTime::now_utc())
    }

    /// Logs an expiring or expired certificate, unless that would repeat `last`. Returns the file
    /// name and the days remaining.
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

    /// Warns once a day about an expiring client certificate, because most applications do not
    /// check their own.
    fn warn_of_client_expiry(&self, certificate: &PresentedCertificate) {
        let Some(days) = certificate.expires_at.and_then(few_days_until) else { return };
        let client = match self.naming {
            Naming::Cluster(_) => {
                certificate.names.iter().find_map(|name| Some(client_and_cluster(name)?.0))
            }
            Naming::Hosts(_) => certificate.common_name.as_deref(),
        };
        let Some(client) = client else { return };
        let mut warned = self.expiring.lock();
        if warned.len() < EXPIRING_MAX && warned.insert(client.to_owned()) {
            tracing::warn!(node = %self.id, client, days, "a client certificate expires soon");
        }
    }

    /// Records the reload error and logs it if it is new. `error` is empty on success.
    fn set_reload_error(&self, error: String) {
        let mut last_error = self.reload_error.lock();
        if !error.is_empty() && *last_error != error {
            tracing::warn!(node = %self.id, error, "reload failed: keeping the old certificates or permissions");
        }
        *last_error = error;
    }

    /// Reloads the files. Returns whether anything changed, and any errors.
    ///
    /// A corrupt certificate does not prevent revoking a client, and a corrupt cluster file does
    /// not prevent loading a renewed certificate.
    fn reload(&self) -> (bool, String) {
        let before = self.in_use();
        let results = [self.reload_certificates(), self.reload_permissions()];
        let has_changed = results.contains(&Ok(true));
        if has_changed {
            let has_trust_changed = before.trust() != self.in_use().trust();
            self.generation.send_modify(|generation| {
                *generation += 1;
                if has_trust_changed {
                    self.trust_generation.send_replace(*generation);
                }
            });
        }
        if results[0] == Ok(true) {
            self.renewals.send_replace(());
        }
        let revoked = self.in_use().check_not_revoked().map_err(|error| error.to_string());
        let errors: Vec<String> =
            results.into_iter().filter_map(Result::err).chain(revoked.err()).collect();
        (has_changed, errors.join("; "))
    }

    /// Activates the certificates on disk if they have changed and are valid as a set.
    fn reload_certificates(&self) -> Result<bool, String> {
        let read = self.in_use().reload(&self.naming, self.id);
        let Some(new) = read.map_err(|error| error.to_string())? else { return Ok(false) };
        *self.certificates.write() = new;
        Ok(true)
    }

    /// Activates the permissions in the cluster file if they have changed and are valid.
    fn reload_permissions(&self) -> Result<bool, String> {
        let Some(cluster_file) = &self.access_file else { return Ok(false) };
        // Reading a pipe would block forever, and prevent all later reloads.
        if cluster_file.metadata().is_ok_and(|metadata| !metadata.is_file()) {
            return Err(format!("{} is no longer a regular file", cluster_file.display()));
        }
        let read = ClusterSpec::load(cluster_file).map_err(|error| error.to_string())?;
        let rules = read.access.as_ref().or(self.default_rules.as_ref());
        let mut known = self.rules.write();
        if known.as_ref() == rules {
            return Ok(false);
        }
        let file = cluster_file.display();
        // The file may be an old copy, or the file of another cluster.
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
                    "{file} has permissions for different TLS settings: restart the node"
                ));
            }
        };
        if !is_same {
            return Err(format!("{file} has permissions for a cluster other than {cluster}"));
        }
        *known = rules.cloned();
        drop(known);
        for warning in read.access_warnings() {
            tracing::warn!(node = %self.id, "{warning}");
        }
        Ok(true)
    }

    /// A counter that increases whenever certificates or permissions change.
    pub(crate) fn generation(&self) -> u64 {
        *self.generation.borrow()
    }

    /// Whether the CAs or the revocation lists have changed after this generation.
    pub(crate) fn has_trust_changed_since(&self, generation: u64) -> bool {
        generation < *self.trust_generation.borrow()
    }

    /// A checksum of the client permissions and revocations, for comparison across nodes.
    pub(crate) fn rights_checksum(&self) -> u32 {
        let certificates = self.client_port_certificates();
        let revoked = certificates.iter().flat_map(|own| own.revoked.serial_numbers());
        revoked.fold(access_checksum(self.rules.read().as_ref()), crc32c::crc32c_append)
    }

    /// Why the last reload failed. Empty if it succeeded.
    pub(crate) fn reload_error(&self) -> String {
        self.reload_error.lock().clone()
    }

    /// Whether the node also accepts connections without TLS.
    pub(crate) fn is_optional(&self) -> bool {
        matches!(&self.naming, Naming::Cluster(files) if files.optional)
    }
}
