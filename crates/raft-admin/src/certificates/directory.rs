//! Staged updates to the certificate directory.
//!
//! All changes are staged before any is applied. An error in any file therefore leaves the
//! directory untouched, and a single check protects the private keys from every change.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, fchown};
use std::path::{Path, PathBuf};

use raft_rpc::tls::pem::Blocks;
use rustix::fs::{XattrFlags, fsetxattr, getxattr};

use super::crl::Revocations;
use super::key::Key;
use super::stored::StoredCertificate;
use super::{CA_KEY, IssueError};

/// The directory and its staged changes, locked against concurrent `raft-server certs` runs.
pub(super) struct Directory {
    path: PathBuf,
    _lock: File,
    /// The staged file names and contents.
    staged: Vec<(String, String)>,
}

impl Directory {
    pub(super) fn open(path: &Path) -> Result<Self, IssueError> {
        let lock =
            fs::create_dir_all(path).and_then(|()| File::open(path)).map_err(file_error(path))?;
        lock.lock().map_err(file_error(path))?;
        let mut directory = Self { path: path.to_owned(), _lock: lock, staged: Vec::new() };
        for owner in directory.stems_with_suffix(".key")? {
            if let Some(certificate) = directory.prepared_certificate(&owner) {
                directory.stage(&format!("{owner}.crt"), certificate);
            }
        }
        Ok(directory)
    }

    /// Returns the staged certificate for a key, if an earlier run was interrupted between
    /// replacing the key and the certificate.
    fn prepared_certificate(&self, owner: &str) -> Option<String> {
        let target = resolve_target(&self.path(&format!("{owner}.crt"))).ok()?;
        let prepared = read(&Replacement::temp_path(&target)).ok()??;
        let key = Key::read(&self.read(&format!("{owner}.key")).ok()??).ok()?;
        let matches_key = key.belongs_to(StoredCertificate::all(&prepared).ok()?.first()?);
        if matches_key { String::from_utf8(prepared).ok() } else { None }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// The names of existing and staged files with this suffix, which is stripped.
    pub(super) fn stems_with_suffix(&self, suffix: &str) -> Result<BTreeSet<String>, IssueError> {
        let mut names: Vec<String> = self.staged.iter().map(|(name, _)| name.clone()).collect();
        for entry in fs::read_dir(&self.path).map_err(file_error(&self.path))? {
            names.extend(entry.map_err(file_error(&self.path))?.file_name().into_string());
        }
        let owners = names.iter().filter_map(|name| name.strip_suffix(suffix));
        Ok(owners.filter(|name| !name.starts_with('.')).map(str::to_owned).collect())
    }

    /// Reads a file, including staged changes. Returns `None` if it does not exist.
    pub(super) fn read(&self, name: &str) -> Result<Option<Vec<u8>>, IssueError> {
        match self.staged.iter().find(|(staged, _)| staged == name) {
            Some((_, content)) => Ok(Some(content.clone().into_bytes())),
            None => read(&self.path(name)),
        }
    }

    /// The certificates in a file. The result is empty only if the file is missing.
    pub(super) fn certificates(&self, name: &str) -> Result<Vec<StoredCertificate>, IssueError> {
        let Some(content) = self.read(name)? else { return Ok(Vec::new()) };
        let corrupt = |reason| IssueError::Corrupt { path: self.path(name), reason };
        match StoredCertificate::all(&content).map_err(corrupt)? {
            none if none.is_empty() => Err(corrupt("the file contains no certificate".to_owned())),
            found => Ok(found),
        }
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.staged.is_empty()
    }

    pub(super) fn stage(&mut self, name: &str, content: String) {
        self.staged.retain(|(staged, _)| staged != name);
        self.staged.push((name.to_owned(), content));
    }

    /// Writes the staged files and returns their paths. Only private keys that match a certificate
    /// in `own` may be replaced.
    pub(super) fn commit(self, own: &[StoredCertificate]) -> Result<Vec<PathBuf>, IssueError> {
        let paths: Vec<PathBuf> = self.staged.iter().map(|(name, _)| self.path(name)).collect();
        for path in &paths {
            let is_replaceable = |content: &[u8]| {
                has_only_keys_of(content, own) || Revocations::read(content).is_ok()
            };
            if read(path)?.is_some_and(|content| !is_replaceable(&content)) {
                return Err(IssueError::ForeignKey { path: path.clone() });
            }
        }

        let mut replacements: Vec<Replacement> = Vec::new();
        let ca = self.path(CA_KEY).canonicalize().ok();
        for (path, (name, content)) in paths.iter().zip(&self.staged) {
            let target = resolve_target(path).map_err(file_error(path))?;
            let is_ca_key = name != CA_KEY && ca.as_ref() == Some(&target);
            if is_ca_key || replacements.iter().any(|other| other.target == target) {
                return Err(file_error(path)(io::Error::other(
                    "another path resolves to the same file",
                )));
            }
            replacements.push(Replacement::prepare(target, content).map_err(file_error(path))?);
        }

        // If a key is replaced and its certificate is not, the next call needs the prepared one.
        for replacement in &mut replacements {
            replacement.is_kept = true;
        }
        for replacement in &replacements {
            replacement.finish().map_err(file_error(&replacement.target))?;
        }
        Ok(paths)
    }
}

fn file_error(path: &Path) -> impl Fn(io::Error) -> IssueError {
    move |error| IssueError::File { path: path.to_owned(), error }
}

/// Resolves the file to overwrite. A symlink is followed rather than replaced, because it may point
/// to a more secure disk.
fn resolve_target(path: &Path) -> io::Result<PathBuf> {
    if path.is_symlink() || path.exists() { path.canonicalize() } else { Ok(path.to_owned()) }
}

fn read(path: &Path) -> Result<Option<Vec<u8>>, IssueError> {
    // Reading a pipe would block forever.
    if path.metadata().is_ok_and(|metadata| !metadata.is_file()) {
        return Err(file_error(path)(io::Error::other("not a regular file")));
    }
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(file_error(path)),
    }
}

/// Whether every private key in a file matches one of these certificates. An unparsable file could
/// contain any key.
pub(super) fn has_only_keys_of(content: &[u8], own: &[StoredCertificate]) -> bool {
    let Ok(Blocks { certificates, keys }) = Blocks::read(content) else { return false };
    let is_own = |key| {
        Key::from_der(key)
            .is_ok_and(|key| own.iter().any(|certificate| key.belongs_to(certificate)))
    };
    !(certificates.is_empty() && keys.is_empty()) && keys.iter().all(is_own)
}

/// A fully written temporary file next to the file that it replaces.
struct Replacement {
    new: PathBuf,
    target: PathBuf,
    /// Whether to keep the temporary file on error.
    is_kept: bool,
}

impl Replacement {
    /// The temporary path for `target`.
    fn temp_path(target: &Path) -> PathBuf {
        let name = target.file_name().unwrap_or_default().to_string_lossy();
        target.with_file_name(format!(".{name}.new"))
    }

    /// Writes the temporary file with the target's owner and mode. If the target does not exist, a
    /// private key is readable only by its owner.
    fn prepare(target: PathBuf, content: &str) -> io::Result<Self> {
        let replacement = Self { new: Self::temp_path(&target), target, is_kept: false };
        let Self { new, target, .. } = &replacement;
        match fs::remove_file(new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => (),
        }
        let mode = if content.contains("PRIVATE KEY") { 0o600 } else { 0o644 };
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(new)?;
        if target.exists() {
            copy_permissions(target, &file).map_err(|error| {
                io::Error::new(error.kind(), format!("cannot preserve its owner and mode: {error}"))
            })?;
        }
        file.write_all(content.as_bytes())?;
        file.sync_all()?;
        Ok(replacement)
    }

    /// Atomically replaces the target.
    fn finish(&self) -> io::Result<()> {
        fs::rename(&self.new, &self.target)?;
        File::open(self.target.parent().unwrap_or(Path::new("/")))?.sync_all()
    }
}

impl Drop for Replacement {
    fn drop(&mut self) {
        if !self.is_kept {
            drop(fs::remove_file(&self.new));
        }
    }
}

/// Copies a file's owner, group, mode and ACL.
fn copy_permissions(from: &Path, to: &File) -> io::Result<()> {
    const ACL: &str = "system.posix_acl_access";
    let old = from.metadata()?;
    let new = to.metadata()?;
    if (old.uid(), old.gid()) != (new.uid(), new.gid()) {
        fchown(to, Some(old.uid()), Some(old.gid()))?;
    }
    let mut list = vec![0; 64 << 10];
    // Most files have no ACL, and some file systems do not support them.
    if let Ok(length) = getxattr(from, ACL, &mut list[..]) {
        fsetxattr(to, ACL, &list[..length], XattrFlags::empty())?;
    }
    to.set_permissions(old.permissions())
}
