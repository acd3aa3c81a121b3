//! A minimal CA that issues, renews and rotates a cluster's certificates.
//!
//! `ca.crt` is the bundle of trusted CAs, newest first. `ca.key` holds the newest CA and its key.
//! Each node has two files, such as `n1.crt` and `n1.key`. Each client has a single file, such as
//! `admin.pem`, which includes the CA bundle. `ca.crl` lists the revoked certificates, and
//! `ca.issued` remembers those that can still be revoked.
//!
//! A CA created by this module cross-signs its successor. The cross-certificate is stored in
//! `ca.key` and included in the chains that the successor issues, so processes with the old files
//! accept them.
//!
//! The directory may also contain files from other tools. A private key is considered ours only if
//! its certificate has a subject that this module generates: `n1 of prod`, `admin of prod`, or
//! `authority of prod 0123abcd`. No other key is ever replaced.

pub mod bundle;
mod client_files;
pub mod crl;
mod directory;
mod error;
mod key;
pub mod node;
pub mod ports;
pub mod presented;
mod revoke;
mod stored;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::PathBuf;

use raft_api::certificate_names::{ADMIN, client_and_cluster, of_any_node, of_client, of_node};
use raft_core::NodeId;
use raft_rpc::tls::Credentials;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use time::{Duration, OffsetDateTime};

use self::crl::Revocations;
use self::directory::Directory;
use self::error::IssueError;
use self::key::Key;
use self::node::NodeFiles;
use self::stored::StoredCertificate;

/// A certificate that expires within this time is renewed.
const RENEWAL_WINDOW: Duration = Duration::days(90);

const CA_VALIDITY: Duration = Duration::days(3652);
const LEAF_VALIDITY: Duration = Duration::days(730);

/// The tolerated clock skew between machines.
const CLOCK_SKEW_MAX: Duration = Duration::hours(1);

/// The certificates that a cluster needs.
#[derive(Debug)]
pub(crate) struct CertificatePlan {
    /// The certificate directory.
    pub(crate) dir: PathBuf,
    /// The cluster name used in certificates.
    pub(crate) cluster: String,
    /// The nodes and their host names, which only third-party TLS clients need. Certificates of
    /// unlisted nodes are not renewed, because those nodes may have been removed.
    pub(crate) nodes: Vec<(NodeId, BTreeSet<String>)>,
    /// Additional clients. `admin` always has a certificate, and existing ones are renewed.
    pub(crate) clients: BTreeSet<String>,
    /// The clients and nodes whose certificates are to be revoked.
    pub(crate) revoke: BTreeSet<String>,
}

/// The renewal or CA rotation step to perform.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// Uses the newest CA to issue every certificate that is missing, expiring or from another CA.
    Renew,
    /// Revokes the certificates in [`CertificatePlan::revoke`], and replaces only those.
    Revoke,
    /// Adds a new trusted CA, which starts issuing certificates on the next call.
    AddCa,
    /// Stops trusting CAs that are no longer in use.
    RemoveOldCas,
}

/// The result of a change.
#[derive(Debug, Default)]
pub(crate) struct IssueReport {
    /// The files that were written.
    pub(crate) written: Vec<PathBuf>,
    /// Whether the directory has a CRL.
    pub(crate) has_crl: bool,
    /// The number of certificates that were revoked.
    pub(crate) revoked: usize,
    /// Whether a new CA was added to existing ones, and has yet to issue certificates.
    pub(crate) has_pending_ca: bool,
    /// The number of trusted CAs.
    pub(crate) ca_count: usize,
    /// Nodes that have a certificate, but are not in the plan.
    pub(crate) unlisted: Vec<NodeId>,
    /// `.pem` files that do not belong to the client of the same name.
    pub(crate) ignored: Vec<String>,
}

const CA: &str = "ca.crt";
const CA_KEY: &str = "ca.key";
const CRL: &str = "ca.crl";

/// The trusted CAs and the certificate directory.
struct Issuer<'a> {
    plan: &'a CertificatePlan,
    dir: Directory,
    now: OffsetDateTime,
    /// Ordered newest first.
    ca_certs: Vec<StoredCertificate>,
    /// The clients that need a certificate, and those that have one.
    clients: BTreeSet<String>,
    /// The pre-existing node and client certificates.
    issued: Vec<IssuedCertificate>,
    /// The certificates that this command created earlier. It may replace their keys.
    own: Vec<StoredCertificate>,
    revoked: Revocations,
    report: IssueReport,
}

/// An existing node or client certificate.
struct IssuedCertificate {
    file: String,
    node: Option<NodeId>,
    certificate: StoredCertificate,
    /// The other certificates in the file.
    rest: Vec<StoredCertificate>,
}

/// Creates or renews the certificates.
pub(crate) fn issue(plan: &CertificatePlan, change: Change) -> Result<IssueReport, IssueError> {
    let mut issuer = Issuer::open(plan)?;
    let is_first = issuer.ca_certs.is_empty();
    let is_new = issuer.add_ca_to_bundle()?;
    let old = issuer.ca_certs.first().filter(|ca| ca.expires < issuer.now + RENEWAL_WINDOW);
    match change {
        Change::Revoke => {
            issuer.revoke()?;
            issuer.renew()?;
        }
        // A new CA would cut the holders of these certificates off from their cluster.
        _ if is_first && !is_new && !issuer.issued.is_empty() && change != Change::AddCa => {
            return Err(IssueError::NoKey { path: issuer.dir.path(CA_KEY) });
        }
        _ if is_first => {
            if !is_new {
                issuer.add_ca()?;
            }
            issuer.renew()?;
        }
        _ if is_new => issuer.report.has_pending_ca = true,
        Change::Renew if old.is_none() => issuer.renew()?,
        // Only the operator can decide to rotate an external CA.
        Change::Renew if old.is_some_and(|old| !issuer.own.contains(old)) => {
            return Err(IssueError::ExpiringCa { path: issuer.dir.path(CA) });
        }
        Change::Renew | Change::AddCa => {
            issuer.add_ca()?;
            issuer.report.has_pending_ca = true;
        }
        Change::RemoveOldCas => issuer.remove_old_cas()?,
    }
    issuer.update_clients()?;
    issuer.record_issued()?;
    issuer.report.has_crl = issuer.dir.read(CRL)?.is_some();
    let Issuer { dir, own, ca_certs, report, .. } = issuer;
    let mut written = dir.commit(&own)?;
    // The operator does nothing with this file.
    written.retain(|path| !path.ends_with(revoke::ISSUED));
    Ok(IssueReport { written, ca_count: ca_certs.len(), ..report })
}

impl<'a> Issuer<'a> {
    /// Reads the certificates in the directory.
    fn open(plan: &'a CertificatePlan) -> Result<Self, IssueError> {
        let dir = Directory::open(&plan.dir)?;
        let ca_certs = dir.certificates(CA)?;
        let revoked = revoke::read_crl(&dir, &ca_certs)?;
        let mut clients = plan.clients.clone();
        clients.insert(ADMIN.to_owned());
        let mut issuer = Self {
            plan,
            dir,
            now: OffsetDateTime::now_utc(),
            ca_certs,
            clients,
            issued: Vec::new(),
            own: Vec::new(),
            revoked,
            report: IssueReport::default(),
        };
        let key_file_certs = issuer.dir.certificates(CA_KEY).unwrap_or_default();
        let ca_certs = issuer.ca_certs.iter().cloned().chain(key_file_certs);
        issuer.own = ca_certs.filter(|ca| issuer.is_own_ca(ca)).collect();

        for name in issuer.dir.stems_with_suffix(".crt")? {
            let id = name.strip_prefix('n').and_then(|id| id.parse().ok()).map(NodeId);
            let Some(id) = id.filter(|id| id.to_string() == name) else { continue };
            issuer.load_issued(&name, Some(id))?;
            if plan.nodes.iter().all(|(listed, _)| *listed != id) {
                issuer.report.unlisted.push(id);
            }
        }

        for name in issuer.dir.stems_with_suffix(".pem")? {
            let file = format!("{name}.pem");
            let is_client = |san: &String| {
                client_and_cluster(san)
                    .is_some_and(|(client, _)| client.eq_ignore_ascii_case(&name))
            };
            let found = issuer.dir.certificates(&file).unwrap_or_default();
            let has_name = found.first().is_some_and(|first| first.names.iter().any(is_client));
            if has_name || issuer.clients.contains(&name) {
                issuer.load_issued(&name, None)?;
                issuer.clients.insert(name);
            } else {
                issuer.report.ignored.push(file);
            }
        }
        Ok(issuer)
    }

    /// Reads a node or client certificate. It must belong to this cluster, because renewal replaces
    /// it.
    fn load_issued(&mut self, name: &str, node: Option<NodeId>) -> Result<(), IssueError> {
        let file = format!("{name}.{}", if node.is_some() { "crt" } else { "pem" });
        let mut found = self.dir.certificates(&file)?.into_iter();
        let Some(certificate) = found.next() else { return Ok(()) };
        let cluster = &self.plan.cluster;
        let is_ours = |name: &String| {
            *name == of_any_node(cluster)
                || client_and_cluster(name)
                    .is_some_and(|(_, name_cluster)| name_cluster.eq_ignore_ascii_case(cluster))
        };
        if !certificate.names.iter().any(is_ours) {
            return Err(IssueError::OtherCluster {
                path: self.dir.path(&file),
                cluster: cluster.clone(),
            });
        }
        if certificate.common_name.eq_ignore_ascii_case(&self.common_name(name)) {
            self.own.push(certificate.clone());
        }
        self.issued.push(IssuedCertificate { file, node, certificate, rest: found.collect() });
        Ok(())
    }

    /// The subject common name for a node, client or CA certificate.
    fn common_name(&self, owner: &str) -> String {
        format!("{owner} of {}", self.plan.cluster)
    }

    fn is_own_ca(&self, ca: &StoredCertificate) -> bool {
        ca.common_name.rsplit_once(' ').is_some_and(|(common_name, number)| {
            let is_number = number.len() == 8 && u32::from_str_radix(number, 16).is_ok();
            is_number && common_name.eq_ignore_ascii_case(&self.common_name("authority"))
        })
    }

    fn add_ca(&mut self) -> Result<(), IssueError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        // The random number distinguishes CAs of the same cluster.
        let number: u32 = rand::random();
        let mut params = CertificateParams::new([])?;
        params.distinguished_name =
            distinguished_name(&format!("{} {number:08x}", self.common_name("authority")));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(1));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.not_before = self.now - CLOCK_SKEW_MAX;
        params.not_after = self.now + CA_VALIDITY;
        let mut pem = params.self_signed(&key)?.pem();
        // The old CA cross-signs the new one, unless it is external or its key is lost.
        if self.ca_certs.first().is_some_and(|old| self.own.contains(old))
            && let Ok(old) = self.signing_ca()
        {
            params.use_authority_key_identifier_extension = true;
            pem += &params.signed_by(&key, &old)?.pem();
        }
        self.dir.stage(CA_KEY, format!("{}{pem}", key.serialize_pem()));
        self.add_ca_to_bundle().map(drop)
    }

    /// Adds the CA in `ca.key` to `ca.crt`, and returns whether it did. This also recovers from a
    /// crash between writing the two files.
    fn add_ca_to_bundle(&mut self) -> Result<bool, IssueError> {
        // A key file created by another tool contains no certificate.
        let key_file_certs = self.dir.certificates(CA_KEY).unwrap_or_default();
        let Some(newest) = key_file_certs.into_iter().next() else { return Ok(false) };
        if self.ca_certs.iter().any(|ca| ca.public_key == newest.public_key) {
            return Ok(false);
        }
        // Either file may come from another cluster, whose CA must not become trusted.
        if !self.ca_certs.is_empty() {
            if self.issued.iter().any(|issued| newest.has_issued(&issued.certificate)) {
                return Err(IssueError::WrongCaBundle { path: self.dir.path(CA) });
            }
            if !self.is_own_ca(&newest) {
                return Ok(false);
            }
        }
        self.ca_certs.insert(0, newest);
        self.dir.stage(CA, self.roots());
        Ok(true)
    }

    /// The CA that issues new certificates. Panics if there is none.
    fn newest_ca(&self) -> &StoredCertificate {
        &self.ca_certs[0]
    }

    /// The CA bundle in PEM format.
    fn roots(&self) -> String {
        self.ca_certs.iter().map(StoredCertificate::pem).collect()
    }

    fn renew(&mut self) -> Result<(), IssueError> {
        let CertificatePlan { cluster, nodes, .. } = self.plan;
        // Report a corrupt key now, rather than when the certificates expire.
        if self.dir.read(CA_KEY)?.is_some() {
            self.signing_ca()?;
        }
        for (id, hosts) in nodes {
            let file = format!("{id}.crt");
            let key_file = format!("{id}.key");
            let mut names = BTreeSet::from([of_node(cluster, id.0), of_any_node(cluster)]);
            names.extend(hosts.iter().cloned());
            if self.is_up_to_date(&file, &key_file, &names)? {
                continue;
            }
            // Stagger expiry so that a quorum's certificates never expire on the same day.
            let weeks = i64::try_from(id.0 % 52).expect("the value is below 52");
            let expires = self.now + LEAF_VALIDITY - Duration::weeks(weeks);
            let (certificate, key) = self.issue_leaf(&id.to_string(), Some(*id), names, expires)?;
            self.dir.stage(&key_file, key);
            self.dir.stage(&file, certificate);
        }
        for client in &self.clients {
            let file = format!("{client}.pem");
            let names = BTreeSet::from([of_client(cluster, client)]);
            if !self.is_up_to_date(&file, &file, &names)? {
                let (certificate, key) =
                    self.issue_leaf(client, None, names, self.now + LEAF_VALIDITY)?;
                self.dir.stage(&file, format!("{certificate}{key}{}", self.roots()));
            }
        }
        Ok(())
    }

    /// Whether a certificate has these names, was issued by the newest CA, is not due for renewal
    /// or revoked, and matches its key.
    fn is_up_to_date(
        &self,
        file: &str,
        key: &str,
        names: &BTreeSet<String>,
    ) -> Result<bool, IssueError> {
        let issued = self.issued.iter().find(|issued| issued.file == file);
        // No other file may hold up a revocation.
        if !self.plan.revoke.is_empty() {
            return Ok(!issued.is_some_and(|it| self.must_replace_revoked(&it.certificate)));
        }
        let chain = self.dir.read(file)?;
        let key = self.dir.read(key)?;
        let Some(IssuedCertificate { node, certificate, rest, .. }) = issued else {
            return Ok(false);
        };
        let Some(chain) = chain else { return Ok(false) };
        let Some(key) = key else { return Ok(false) };

        let path = certificate.path_to(&self.ca_certs[..1], rest);
        // A node works without host names, so an externally issued certificate may omit them.
        let may_lack_names = node.is_some() && !self.own.contains(certificate);
        Ok(path.is_some_and(|path| self.now + RENEWAL_WINDOW < path.chain)
            && !self.revoked.contains(&certificate.serial)
            && (may_lack_names || certificate.names.is_superset(names))
            && self.validation_error(*node, chain, key).is_none())
    }

    /// Returns why a node or client certificate is currently unusable with this key, if it is.
    fn validation_error(
        &self,
        node: Option<NodeId>,
        chain: Vec<u8>,
        key: Vec<u8>,
    ) -> Option<String> {
        let roots = self.roots().into_bytes();
        let Some(id) = node else {
            return match Credentials::from_pem(&chain, &key, &roots) {
                Ok(credentials) => credentials.flaw().map(str::to_owned),
                Err(error) => Some(error.to_string()),
            };
        };
        let paths = [format!("{id}.crt"), format!("{id}.key"), CA.to_owned()].map(PathBuf::from);
        let files = NodeFiles { paths, contents: [chain, key, roots], crl: None };
        files.check(&self.plan.cluster, id).err().map(|error| error.to_string())
    }

    /// The newest CA and its key.
    fn signing_ca(&self) -> Result<rcgen::Issuer<'static, Key>, IssueError> {
        let path = self.dir.path(CA_KEY);
        let newest = self.newest_ca();
        let Some(pem) = self.dir.read(CA_KEY)? else { return Err(IssueError::NoKey { path }) };
        match Key::read(&pem) {
            Ok(key) if key.belongs_to(newest) => {
                Ok(rcgen::Issuer::from_ca_cert_der(&newest.der[..].into(), key)?)
            }
            Ok(_) => Err(IssueError::WrongKey { path }),
            Err(reason) => Err(IssueError::UnusableKey { path, reason }),
        }
    }

    /// Issues a node or client certificate, and returns it with its key.
    fn issue_leaf(
        &self,
        owner: &str,
        node: Option<NodeId>,
        names: BTreeSet<String>,
        expires: OffsetDateTime,
    ) -> Result<(String, String), IssueError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::new(Vec::from_iter(names))?;
        params.distinguished_name = distinguished_name(&self.common_name(owner));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        if node.is_some() {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        params.use_authority_key_identifier_extension = true;
        params.not_before = self.now - CLOCK_SKEW_MAX;
        params.not_after = expires.min(self.newest_ca().expires);

        let certificate = params.signed_by(&key, &self.signing_ca()?)?.pem();
        let key = key.serialize_pem();
        let signed = StoredCertificate::all(certificate.as_bytes()).unwrap_or_default();
        let problem = if signed.iter().all(|leaf| self.newest_ca().has_issued(leaf)) {
            self.validation_error(node, certificate.clone().into(), key.clone().into())
        } else {
            Some("this command cannot copy a subject that repeats an attribute, such as DC".into())
        };
        match problem {
            None => Ok((certificate + &self.cross_certificate(), key)),
            Some(reason) => Err(IssueError::UnusableCa { path: self.dir.path(CA), reason }),
        }
    }

    /// The newest CA's certificate, cross-signed by an older CA. Empty unless the older CA is still
    /// trusted.
    fn cross_certificate(&self) -> String {
        let key_file_certs = self.dir.certificates(CA_KEY).unwrap_or_default();
        let is_cross_certificate = |certificate: &&StoredCertificate| {
            certificate.public_key == self.newest_ca().public_key
                && self.ca_certs[1..].iter().any(|old| old.has_issued(certificate))
        };
        key_file_certs
            .iter()
            .skip(1)
            .filter(is_cross_certificate)
            .map(StoredCertificate::pem)
            .collect()
    }

    /// Stops trusting all but the newest CA, unless a certificate still depends on an old one.
    fn remove_old_cas(&mut self) -> Result<(), IssueError> {
        let old = self.ca_certs.split_off(1);
        for IssuedCertificate { file, node, certificate, rest } in &self.issued {
            let chains_to = |ca_certs| certificate.path_to(ca_certs, rest).is_some();
            if chains_to(&old) && !chains_to(&self.ca_certs) {
                let unlisted = node.filter(|id| self.report.unlisted.contains(id));
                return Err(IssueError::InUse { path: self.dir.path(file), unlisted });
            }
        }
        if !old.is_empty() {
            self.dir.stage(CA, self.roots());
        }
        Ok(())
    }
}

fn distinguished_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}
