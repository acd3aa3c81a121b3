//! Creates and renews the certificates of a cluster.
//!
//! The directory contains `ca.crt` with the certificates of all trusted authorities, the newest
//! first, and `ca.key` with the newest one and its key. Each node has two files, such as `n1.crt`
//! and `n1.key`. Each client has a single file, such as `admin.pem`, which also contains the
//! authorities.

mod stored;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use raft_api::certificate_names::{client_and_cluster, of_any_node, of_client, of_node};
use raft_core::NodeId;
use raft_rpc::tls::Credentials;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use time::{Duration, OffsetDateTime};

pub(crate) use self::stored::expires_at;
use self::stored::{StoredCertificate, write};

/// A certificate that expires within this time is renewed.
const RENEWED_BEFORE: Duration = Duration::days(90);

const AUTHORITY_VALID: Duration = Duration::days(3652);
const LEAF_VALID: Duration = Duration::days(730);

/// The clocks of the machines may differ by this time.
const CLOCKS_DIFFER: Duration = Duration::hours(1);

/// The certificates that a cluster needs.
#[derive(Debug)]
pub(crate) struct Wanted {
    /// The directory with all files.
    pub(crate) dir: PathBuf,
    /// The name of the cluster in its certificates.
    pub(crate) cluster: String,
    /// The nodes and their host names, which only TLS clients of others need.
    pub(crate) nodes: Vec<(NodeId, BTreeSet<String>)>,
    /// Additional clients. `admin` always has a certificate, and existing ones are renewed.
    pub(crate) clients: BTreeSet<String>,
}

/// What happens to the authorities.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// The newest authority issues all certificates that are missing, old or from another one.
    Renew,
    /// A new authority becomes trusted. It issues certificates from the next call on.
    AddAuthority,
    /// Authorities without a certificate in use are no longer trusted.
    RemoveOldAuthorities,
}

/// The result of a change.
#[derive(Debug, Default)]
pub(crate) struct Done {
    /// The files that were written.
    pub(crate) written: Vec<PathBuf>,
    /// Whether there is a new authority that has issued no certificates yet, although others have.
    pub(crate) waits: bool,
    /// The number of trusted authorities.
    pub(crate) authorities: usize,
}

/// Why certificates could not be created.
#[derive(Debug, thiserror::Error)]
pub(crate) enum IssueError {
    #[error("{}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("{}: not a valid certificate: {why}", path.display())]
    Damaged { path: PathBuf, why: String },
    #[error("{} is missing, and only its owner can issue certificates", path.display())]
    NoKey { path: PathBuf },
    #[error("{} is not the key of the newest authority in ca.crt", path.display())]
    WrongKey { path: PathBuf },
    #[error("{} lacks the authority that issued the certificates beside it", path.display())]
    WrongAuthorities { path: PathBuf },
    #[error("{} is not a certificate of the cluster `{cluster}`", path.display())]
    OtherCluster { path: PathBuf, cluster: String },
    #[error("the old authority is still trusted, because it issued {}", path.display())]
    InUse { path: PathBuf },
    #[error("could not create a certificate: {0}")]
    Library(#[from] rcgen::Error),
}

impl IssueError {
    /// What the operator can do about the error.
    pub(crate) fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::Damaged { .. } | Self::WrongAuthorities { .. } => {
                "delete this file, and repeat the command"
            }
            Self::NoKey { .. } | Self::WrongKey { .. } => {
                "run this command on the machine that has the key. If it is lost, replace the authority: \
                 `raft-server certs --new-authority`"
            }
            Self::OtherCluster { .. } => {
                "set `tls: {dir: DIR}` in the cluster file to use another directory, or \
                 `tls: {dir: certs, name: CLUSTER}` to keep the certificates of the other cluster"
            }
            Self::InUse { .. } => "first run `raft-server certs`, and copy the new files",
            Self::File { .. } | Self::Library(_) => return None,
        })
    }
}

/// The trusted authorities and the directory.
struct Office<'a> {
    wanted: &'a Wanted,
    now: OffsetDateTime,
    /// The newest one comes first.
    authorities: Vec<StoredCertificate>,
    done: Done,
}

/// Creates or renews the certificates.
pub(crate) fn issue(wanted: &Wanted, change: Change) -> Result<Done, IssueError> {
    let dir = &wanted.dir;
    let unusable = |error| IssueError::File { path: dir.clone(), error };
    let alone = fs::create_dir_all(dir).and_then(|()| fs::File::open(dir)).map_err(unusable)?;
    alone.lock().map_err(unusable)?;
    let authorities = StoredCertificate::read_all(&dir.join(CA))?;
    let now = OffsetDateTime::now_utc();
    let mut office = Office { wanted, now, authorities, done: Done::default() };
    let issued = office.issued()?;
    let is_first = office.authorities.is_empty();
    let is_new = office.complete_authority(&issued)?;
    let expires_soon = |newest: &StoredCertificate| newest.expires < now + RENEWED_BEFORE;
    match change {
        // A new authority would cut the owners of these certificates off from their cluster.
        _ if is_first && !is_new && !issued.is_empty() && change != Change::AddAuthority => {
            return Err(IssueError::NoKey { path: office.path(CA_KEY) });
        }
        _ if is_first => {
            if !is_new {
                office.add_authority()?;
            }
            office.renew()?;
        }
        _ if is_new => office.done.waits = true,
        Change::Renew if !office.authorities.first().is_some_and(expires_soon) => office.renew()?,
        Change::Renew | Change::AddAuthority => {
            office.add_authority()?;
            office.done.waits = true;
        }
        Change::RemoveOldAuthorities => office.remove_old_authorities(&issued)?,
    }
    office.update_clients()?;
    office.done.authorities = office.authorities.len();
    Ok(office.done)
}

const CA: &str = "ca.crt";
const CA_KEY: &str = "ca.key";

impl Office<'_> {
    fn path(&self, name: &str) -> PathBuf {
        self.wanted.dir.join(name)
    }

    fn write(&mut self, path: PathBuf, content: &str) -> Result<(), IssueError> {
        write(&path, content).map_err(|error| IssueError::File { path: path.clone(), error })?;
        self.done.written.push(path);
        Ok(())
    }

    /// The name of an authority of this cluster, without its number.
    fn authority_name(&self) -> String {
        format!("authority of {} ", self.wanted.cluster)
    }

    fn add_authority(&mut self) -> Result<(), IssueError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        // The random number tells two authorities of a cluster apart.
        let number: u32 = rand::random();
        let name = format!("{}{number:08x}", self.authority_name());
        let mut params = CertificateParams::new([])?;
        params.distinguished_name = named(&name);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        (params.not_before, params.not_after) =
            (self.now - CLOCKS_DIFFER, self.now + AUTHORITY_VALID);
        let pem = params.self_signed(&key)?.pem();
        self.write(self.path(CA_KEY), &format!("{}{pem}", key.serialize_pem()))?;
        self.complete_authority(&[]).map(drop)
    }

    /// Trusts the authority whose key is in the directory. Returns false if it was trusted before. It
    /// was not if an earlier process ended between the two files. `issued` are the existing certificates.
    fn complete_authority(
        &mut self,
        issued: &[(PathBuf, StoredCertificate)],
    ) -> Result<bool, IssueError> {
        // A key that was created by another program has no certificate.
        let owned = StoredCertificate::read_all(&self.path(CA_KEY)).unwrap_or_default();
        let Some(newest) = owned.into_iter().next() else { return Ok(false) };
        if self.authorities.iter().any(|authority| authority.subject == newest.subject) {
            return Ok(false);
        }
        // One of the two files may come from another cluster, whose authority must not become trusted.
        if !self.authorities.is_empty() {
            if issued.iter().any(|(_, stored)| stored.issuer == newest.subject) {
                return Err(IssueError::WrongAuthorities { path: self.path(CA) });
            }
            let ours = self.authority_name();
            if !newest.subject.windows(ours.len()).any(|part| part == ours.as_bytes()) {
                return Ok(false);
            }
        }
        self.authorities.insert(0, newest);
        self.write_authorities().map(|()| true)
    }

    fn write_authorities(&mut self) -> Result<(), IssueError> {
        let content = self.roots();
        self.write(self.path(CA), &content)
    }

    /// The certificates of all trusted authorities.
    fn roots(&self) -> String {
        self.authorities.iter().map(|authority| &*authority.pem).collect()
    }

    fn renew(&mut self) -> Result<(), IssueError> {
        let cluster = &self.wanted.cluster;
        // The operator should learn of a damaged key now, and not when the certificates expire.
        if self.path(CA_KEY).exists() {
            let names = BTreeSet::from([of_client(cluster, "admin")]);
            let usages = [ExtendedKeyUsagePurpose::ClientAuth];
            self.leaf(("admin", names), &usages, self.now + LEAF_VALID)?;
        }
        for (id, hosts) in self.nodes()? {
            let mut names = BTreeSet::from([of_node(cluster, id.0), of_any_node(cluster)]);
            names.extend(hosts);
            let (path, key_path) =
                (self.path(&format!("{id}.crt")), self.path(&format!("{id}.key")));
            if self.is_good(&path, &names)? && self.fits(&path, &key_path) {
                continue;
            }
            // The certificates of a majority never expire on the same day.
            let weeks = i64::try_from(id.0 % 52).expect("it is small");
            let until = self.now + LEAF_VALID - Duration::weeks(weeks);
            let usages = [ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
            let (certificate, key) = self.leaf((&id.to_string(), names), &usages, until)?;
            self.write(key_path, &key)?;
            self.write(path, &certificate)?;
        }
        for client in self.clients()? {
            let path = self.path(&format!("{client}.pem"));
            let names = BTreeSet::from([of_client(cluster, &client)]);
            if self.is_good(&path, &names)? && self.fits(&path, &path) {
                continue;
            }
            let (usages, until) = ([ExtendedKeyUsagePurpose::ClientAuth], self.now + LEAF_VALID);
            let (certificate, key) = self.leaf((&client, names), &usages, until)?;
            self.write(path, &format!("{certificate}{key}{}", self.roots()))?;
        }
        Ok(())
    }

    /// The clients that need a certificate, and those that have one.
    fn clients(&self) -> Result<BTreeSet<String>, IssueError> {
        let mut clients = self.wanted.clients.clone();
        clients.insert("admin".to_owned());
        clients.extend(self.names_before(".pem")?);
        Ok(clients)
    }

    /// The nodes that need a certificate with their hosts, and those that have one.
    fn nodes(&self) -> Result<BTreeMap<NodeId, BTreeSet<String>>, IssueError> {
        let names = self.names_before(".crt")?;
        let ids = names.iter().filter_map(|name| name.strip_prefix('n')?.parse().ok());
        Ok(ids.map(|id| (NodeId(id), BTreeSet::new())).chain(self.wanted.nodes.clone()).collect())
    }

    /// The names of the files with this ending, without it.
    fn names_before(&self, ending: &str) -> Result<Vec<String>, IssueError> {
        let dir = &self.wanted.dir;
        let unreadable = |error| IssueError::File { path: dir.clone(), error };
        let mut names = Vec::new();
        for entry in fs::read_dir(dir).map_err(unreadable)? {
            let name = entry.map_err(unreadable)?.file_name();
            let name = name.to_str().and_then(|name| name.strip_suffix(ending));
            names.extend(name.filter(|name| !name.starts_with('.')).map(str::to_owned));
        }
        Ok(names)
    }

    /// The existing certificates of nodes and clients. All must belong to this cluster, because a
    /// renewal replaces them.
    fn issued(&self) -> Result<Vec<(PathBuf, StoredCertificate)>, IssueError> {
        let cluster = &self.wanted.cluster;
        let is_ours = |name: &String| {
            *name == of_any_node(cluster)
                || client_and_cluster(name).is_some_and(|(_, of)| of.eq_ignore_ascii_case(cluster))
        };
        let nodes = self.nodes()?.into_keys().map(|id| format!("{id}.crt"));
        let clients = self.clients()?.into_iter().map(|client| format!("{client}.pem"));
        let mut issued = Vec::new();
        for path in nodes.chain(clients).map(|name| self.path(&name)) {
            let Some(stored) = StoredCertificate::read_all(&path)?.into_iter().next() else {
                continue;
            };
            if !stored.names.iter().any(is_ours) {
                return Err(IssueError::OtherCluster { path, cluster: cluster.clone() });
            }
            issued.push((path, stored));
        }
        Ok(issued)
    }

    /// Whether a certificate has these names, comes from the newest authority, and is valid for long
    /// enough.
    fn is_good(&self, path: &Path, names: &BTreeSet<String>) -> Result<bool, IssueError> {
        let stored = StoredCertificate::read_all(path)?;
        Ok(stored.first().is_some_and(|stored| {
            self.now + RENEWED_BEFORE < stored.expires
                && stored.names.is_superset(names)
                && self.authorities.first().is_some_and(|newest| newest.subject == stored.issuer)
        }))
    }

    /// Whether the file `key` contains the key of the certificate, and both work.
    fn fits(&self, certificate: &Path, key: &Path) -> bool {
        let (Ok(certificate), Ok(key)) = (fs::read(certificate), fs::read(key)) else {
            return false;
        };
        self.works(&certificate, &key)
    }

    /// Whether a node would accept this certificate with this key now.
    fn works(&self, certificate: &[u8], key: &[u8]) -> bool {
        let read = Credentials::from_pem(certificate, key, self.roots().as_bytes());
        read.is_ok_and(|credentials| credentials.flaw().is_none())
    }

    /// Issues a certificate. Returns it with its key.
    fn leaf(
        &self,
        (subject, names): (&str, BTreeSet<String>),
        usages: &[ExtendedKeyUsagePurpose],
        until: OffsetDateTime,
    ) -> Result<(String, String), IssueError> {
        let key_path = self.path(CA_KEY);
        let newest = self.authorities.first().expect("there is an authority");
        let pem = match fs::read_to_string(&key_path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(IssueError::NoKey { path: key_path });
            }
            read => read.map_err(|error| IssueError::File { path: key_path, error })?,
        };
        let wrong_key = || IssueError::WrongKey { path: self.path(CA_KEY) };
        let signing_key = KeyPair::from_pem(&pem).map_err(|_damaged| wrong_key())?;
        let issuer = Issuer::from_ca_cert_pem(&newest.pem, signing_key)?;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::new(Vec::from_iter(names))?;
        params.distinguished_name = named(&format!("{subject} of {}", self.wanted.cluster));
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = usages.to_vec();
        params.use_authority_key_identifier_extension = true;
        params.not_before = self.now - CLOCKS_DIFFER;
        params.not_after = until.min(newest.expires);
        let (certificate, key) = (params.signed_by(&key, &issuer)?.pem(), key.serialize_pem());
        if self.works(certificate.as_bytes(), key.as_bytes()) {
            Ok((certificate, key))
        } else {
            Err(wrong_key())
        }
    }

    /// Stops trusting all authorities but the newest, unless a certificate still needs one of them.
    fn remove_old_authorities(
        &mut self,
        issued: &[(PathBuf, StoredCertificate)],
    ) -> Result<(), IssueError> {
        let old = self.authorities.split_off(1);
        let is_old = |issuer: &[u8]| old.iter().any(|authority| authority.subject == issuer);
        if let Some((path, _)) = issued.iter().find(|(_, stored)| is_old(&stored.issuer)) {
            return Err(IssueError::InUse { path: path.clone() });
        }
        if old.is_empty() { Ok(()) } else { self.write_authorities() }
    }

    /// Writes the trusted authorities into the files of the clients.
    fn update_clients(&mut self) -> Result<(), IssueError> {
        let roots = self.roots();
        for client in self.clients()? {
            let path = self.path(&format!("{client}.pem"));
            let Ok(content) = fs::read_to_string(&path) else { continue };
            // The key follows the certificate of the client, and the authorities follow the key.
            let Some(end) = content.find(KEY_END).map(|at| at + KEY_END.len()) else { continue };
            let wanted = format!("{}\n{roots}", &content[..end]);
            if wanted != content {
                self.write(path, &wanted)?;
            }
        }
        Ok(())
    }
}

const KEY_END: &str = "-----END PRIVATE KEY-----";

fn named(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}
