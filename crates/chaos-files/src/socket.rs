//! Addressing and peer credential checks for the supervisor's Unix sockets.
//!
//! Each socket has two addresses. Its path works even across network namespaces. Its abstract name
//! works on every file system, such as a virtual machine's shared folder. Neither necessarily
//! enforces permissions, so both ends check their peer.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::unistd::{Uid, geteuid};

/// The addresses of a socket. They are valid while this value exists.
#[derive(Debug)]
pub struct SocketAddresses {
    /// A short path via `/proc/self/fd`, because the kernel limits socket paths to about 100 bytes.
    pub file: PathBuf,
    /// The name in the abstract namespace, with the leading null byte that tokio expects.
    pub abstract_name: PathBuf,
    /// Keeping the directory open prevents reuse of its inode number.
    _dir: File,
}

impl SocketAddresses {
    /// The addresses of the socket with this path. Only its directory must exist.
    pub fn of(path: &Path) -> io::Result<Self> {
        let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?.display();
        let dir = File::open(path.with_file_name("."))?;
        let stat = dir.metadata()?;
        Ok(Self {
            file: format!("/proc/self/fd/{}/{name}", dir.as_raw_fd()).into(),
            abstract_name: format!("\0chaos-ctl/{}/{}/{name}", stat.dev(), stat.ino()).into(),
            _dir: dir,
        })
    }
}

/// Whether this process accepts a client that runs as this user.
pub fn accepts_client(uid: u32) -> bool {
    may_connect(uid.into(), geteuid())
}

/// Fails unless this process may use a supervisor that runs as this user.
pub fn check_supervisor(uid: u32) -> io::Result<()> {
    if may_connect(geteuid(), uid.into()) {
        return Ok(());
    }
    Err(io::Error::new(io::ErrorKind::PermissionDenied, format!("it belongs to user {uid}")))
}

/// Only the owner and root may connect, as for a file with mode 600.
fn may_connect(client: Uid, owner: Uid) -> bool {
    client == owner || client.is_root()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_owner_and_root_may_connect() {
        for (client, owner, expected) in [(7, 7, true), (0, 7, true), (8, 7, false), (7, 0, false)]
        {
            assert_eq!(may_connect(client.into(), owner.into()), expected, "{client} to {owner}");
        }
    }

    #[test]
    fn abstract_name_identifies_the_directory_and_the_socket() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("other")).unwrap();
        let name = |path| SocketAddresses::of(&dir.path().join(path)).unwrap().abstract_name;
        assert_eq!(name("a.sock"), name("other/../a.sock"));
        assert_ne!(name("a.sock"), name("other/a.sock"));
        assert_ne!(name("a.sock"), name("b.sock"));
    }
}
