//! A Unix socket that only its owner can use, on any file system; see [`chaos_files::socket`].

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _};
use std::path::Path;

use chaos_files::socket::{SocketAddresses, accepts_client, check_supervisor};
use futures_util::future::select_all;
use tokio::net::{UnixListener, UnixStream};

/// Listens on whichever of a socket's addresses can be bound.
#[derive(Debug)]
pub(crate) struct PrivateListener {
    /// Never empty.
    listeners: Vec<UnixListener>,
}

/// Removes the socket file on drop. It is separate from the listener, whose task may outlive the
/// directory lock.
#[derive(Debug)]
pub(crate) struct SocketGuard(SocketAddresses);

impl PrivateListener {
    /// Replaces a stale socket. Any other file at the path is an error.
    pub(crate) fn bind(path: &Path) -> io::Result<(Self, SocketGuard)> {
        let addresses = SocketAddresses::of(path)?;
        check_unused(&addresses.file).map_err(|message| {
            io::Error::new(io::ErrorKind::AlreadyExists, format!("{} {message}", path.display()))
        })?;
        let bound = [bind_file(&addresses.file), UnixListener::bind(&addresses.abstract_name)];
        if let [Err(as_file), Err(as_name)] = &bound {
            return Err(io::Error::other(format!(
                "could not listen on {}: {as_file}; nor on an abstract socket: {as_name}",
                path.display()
            )));
        }
        Ok((Self { listeners: bound.into_iter().flatten().collect() }, SocketGuard(addresses)))
    }

    /// Waits for a connection and closes any from other users. This method is cancel safe.
    pub(crate) async fn accept(&self) -> io::Result<UnixStream> {
        loop {
            let accepts = self.listeners.iter().map(|listener| Box::pin(listener.accept()));
            let (accepted, ..) = select_all(accepts).await;
            let (stream, _address) = accepted?;
            if accepts_client(stream.peer_cred()?.uid()) {
                return Ok(stream);
            }
        }
    }
}

impl Drop for SocketGuard {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.0.file) {
            tracing::debug!(%error, "could not remove the socket");
        }
    }
}

/// Connects to the [`PrivateListener`] at `path`.
pub(crate) async fn connect(path: &Path) -> io::Result<UnixStream> {
    let addresses = SocketAddresses::of(path)?;
    let stream = match UnixStream::connect(&addresses.file).await {
        Ok(stream) => stream,
        Err(error) => UnixStream::connect(&addresses.abstract_name).await.or(Err(error))?,
    };
    check_supervisor(stream.peer_cred()?.uid())?;
    Ok(stream)
}

fn check_unused(path: &Path) -> Result<(), &'static str> {
    if fs::symlink_metadata(path).is_ok_and(|found| !found.file_type().is_socket()) {
        return Err("exists and is not a socket");
    }
    if std::os::unix::net::UnixStream::connect(path).is_ok() {
        return Err("is in use");
    }
    Ok(())
}

fn bind_file(path: &Path) -> io::Result<UnixListener> {
    if fs::symlink_metadata(path).is_ok() {
        fs::remove_file(path)?;
    }
    let listener = UnixListener::bind(path)?;
    // Not every file system supports socket permissions. `accept` keeps other users out regardless.
    fs::set_permissions(path, Permissions::from_mode(0o600)).ok();
    Ok(listener)
}

#[cfg(test)]
mod tests {
    use std::thread;

    use rustix::process::{Uid, geteuid};
    use rustix::thread::set_thread_uid;
    use test_support::{skip, within};
    use tokio::runtime::Handle;

    use super::*;

    async fn next_user(listener: &PrivateListener) -> u32 {
        let stream = within(listener.accept()).await.unwrap();
        stream.peer_cred().unwrap().uid()
    }

    #[tokio::test]
    async fn socket_works_without_its_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("no-file.sock");
        let (listener, _guard) = PrivateListener::bind(&path).unwrap();
        fs::remove_file(&path).unwrap();
        let _client = connect(&path).await.unwrap();
        assert_eq!(next_user(&listener).await, geteuid().as_raw());
    }

    /// With mode 777, the other user reaches the file, and with mode 600 the abstract name.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_user_is_rejected_at_both_addresses() {
        for mode in [0o777, 0o600] {
            let dir = tempfile::tempdir_in("/tmp").unwrap();
            let path = dir.path().join(format!("{mode:o}.sock"));
            let (listener, _guard) = PrivateListener::bind(&path).unwrap();
            fs::set_permissions(&dir, Permissions::from_mode(0o755)).unwrap();
            fs::set_permissions(&path, Permissions::from_mode(mode)).unwrap();

            let runtime = Handle::current();
            let as_other_user = || {
                let other = Uid::from_raw(geteuid().as_raw() + 1);
                set_thread_uid(other).map(|()| runtime.block_on(connect(&path)))
            };
            let error = match thread::scope(|scope| scope.spawn(as_other_user).join().unwrap()) {
                Ok(connected) => connected.unwrap_err(),
                Err(error) => return skip(format!("setuid failed: {error}")),
            };
            assert!(error.to_string().starts_with("it belongs to user"), "{error}");

            // The other user's connection is still first in the backlog.
            if mode == 0o600 {
                fs::remove_file(&path).unwrap();
            }
            let _own = connect(&path).await.unwrap();
            assert_eq!(next_user(&listener).await, geteuid().as_raw());
        }
    }
}
