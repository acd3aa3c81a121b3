//! Certificate issuance errors and their hints.

use std::io;
use std::path::PathBuf;

use raft_core::NodeId;

/// Why certificates could not be created.
#[derive(Debug, thiserror::Error)]
pub(crate) enum IssueError {
    #[error("{}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("{}: {reason}", path.display())]
    Corrupt { path: PathBuf, reason: String },
    #[error("{}: {reason}", path.display())]
    CorruptCrl { path: PathBuf, reason: String },
    #[error("{} is missing, but is required to issue certificates", path.display())]
    NoKey { path: PathBuf },
    #[error("{} does not match the first CA in ca.crt", path.display())]
    WrongKey { path: PathBuf },
    #[error("{}: {reason}", path.display())]
    UnusableKey { path: PathBuf, reason: String },
    #[error(
        "cannot overwrite {}: no certificate shows that this command created its private key",
        path.display()
    )]
    ForeignKey { path: PathBuf },
    #[error("the first CA in {} has expired or expires within 90 days", path.display())]
    ExpiringCa { path: PathBuf },
    #[error("a certificate issued by the first CA in {} would be rejected: {reason}", path.display())]
    UnusableCa { path: PathBuf, reason: String },
    #[error("{} does not contain the CA that issued the certificates in its directory", path.display())]
    WrongCaBundle { path: PathBuf },
    #[error("{} is not a certificate for cluster `{cluster}`", path.display())]
    OtherCluster { path: PathBuf, cluster: String },
    /// `unlisted` is the owner of the file, if it is a node that is not in the cluster file.
    #[error("the old CA is still trusted, because it issued {}", path.display())]
    InUse { path: PathBuf, unlisted: Option<NodeId> },
    #[error("{} has no valid certificate for `{name}`", dir.display())]
    NothingToRevoke { dir: PathBuf, name: String },
    #[error("`{name}` has a certificate from an old CA, whose key is required to revoke it")]
    RevokedByOldCa { name: String },
    #[error("could not create a certificate: {0}")]
    Library(#[from] rcgen::Error),
}

impl IssueError {
    /// A hint on how to resolve the error. Any file may contain a private key, so hints never
    /// suggest deleting one.
    pub(crate) fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Corrupt { .. } | Self::WrongCaBundle { .. } => {
                "fix this file or move it to another directory, then rerun the command"
            }
            Self::CorruptCrl { .. } => {
                "copy this file back from a node. Without it, you must revoke each name again"
            }
            Self::NoKey { .. } | Self::WrongKey { .. } => {
                "run this command on the machine that has the key, or get the certificates from \
                 their issuer. If the key is lost, rotate the CA: `raft-server certs \
                 --new-authority`"
            }
            Self::UnusableKey { .. } => "the CA key must be in PEM format, without a passphrase",
            Self::ForeignKey { .. } => {
                "nothing was changed. Renew the certificate with its issuer, or move this file to \
                 another directory and rerun the command"
            }
            Self::ExpiringCa { .. } | Self::UnusableCa { .. } => {
                "renew the CA with its issuer, or rotate it: `raft-server certs --new-authority`"
            }
            Self::OtherCluster { .. } => {
                "set `tls: {dir: DIR}` in the cluster file to use another directory, or \
                 `tls: {dir: certs, name: CLUSTER}` to keep the certificates of the other cluster"
            }
            Self::InUse { unlisted: Some(id), .. } => {
                return Some(format!(
                    "if {id} is a member, first run `raft-server certs --node {}`, and copy the new files. \
                     If it was removed, move its files to another directory",
                    id.0
                ));
            }
            Self::InUse { .. } => "first run `raft-server certs`, and copy the new files",
            Self::NothingToRevoke { .. } => {
                "name a client, or a node such as n1. If its file was moved away, put it back"
            }
            Self::RevokedByOldCa { .. } => {
                "finish the CA rotation, which invalidates all those certificates: run \
                 `raft-server certs`, and then `raft-server certs --remove-old-authority`"
            }
            Self::File { error, .. } if error.kind() == io::ErrorKind::PermissionDenied => {
                "run this command as the owner of the files, or as root"
            }
            Self::File { .. } | Self::Library(_) => return None,
        };
        Some(hint.to_owned())
    }
}
