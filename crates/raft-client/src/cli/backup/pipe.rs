//! Writes a backup to standard output, a pipe or a device.

use std::fs::{File, Metadata};
use std::io::{self, IsTerminal as _, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raft_sdk::BackupStream;
use rustix::process::geteuid;
use tokio::task::spawn_blocking;

use super::{Failure, TransferError, write_failure};

const ROOT_UID: u32 = 0;

/// An output that cannot be rewound.
pub(super) struct BackupPipe {
    file: Arc<File>,
    /// The name of the output in messages.
    pub(super) name: PathBuf,
    pub(super) is_stdout: bool,
    /// Whether any backup data has been written.
    pub(super) has_written: bool,
}

impl BackupPipe {
    /// Whether the path refers to standard output, a named pipe or a character device.
    pub(super) fn is_pipe_path(path: &Path) -> bool {
        let is_stream = |metadata: Metadata| {
            metadata.file_type().is_fifo() || metadata.file_type().is_char_device()
        };
        is_stdout(path) || path.metadata().is_ok_and(is_stream)
    }

    /// Opens the output. For a named pipe, waits until it has a reader.
    pub(super) async fn open(path: &Path) -> Result<Self, Failure> {
        let is_stdout = is_stdout(path);
        let name = if is_stdout { "standard output".into() } else { path.to_owned() };
        let target = name.clone();
        let open =
            move || if is_stdout { stdout() } else { File::options().write(true).open(target) };
        let opened = blocking(open).await.and_then(|file| Ok((file.metadata()?.uid(), file)));
        let (owner, file) = opened.map_err(|error| write_failure(&name, &error))?;
        if file.is_terminal() {
            let message = format!("{} is a terminal, and a backup is binary", name.display());
            return Err(Failure::usage(message, Some("redirect the output, or specify a file")));
        }
        // In a shared directory, another user could steal the data by creating a pipe with the name
        // of the next backup.
        if !is_stdout && ![ROOT_UID, geteuid().as_raw()].contains(&owner) {
            let message = format!("{} belongs to another user", name.display());
            let hint = "to give all data to this user, redirect the output of `backup -` there";
            return Err(Failure::usage(message, Some(hint)));
        }
        Ok(Self { file: Arc::new(file), name, is_stdout, has_written: false })
    }

    /// Writes backup chunks as they arrive. The last chunk is held back until the backup is
    /// verified, so a failed transfer always leaves output that is shorter than its header
    /// declares.
    pub(super) async fn receive(&mut self, mut stream: BackupStream) -> Result<(), TransferError> {
        let mut last_chunk = Bytes::new();
        while let Some(chunk) = stream.next().await.map_err(TransferError::Node)? {
            if !chunk.is_empty() {
                self.write(std::mem::replace(&mut last_chunk, chunk)).await?;
            }
        }
        self.write(last_chunk).await?;
        // Standard output may be a file.
        self.run_blocking(|file| if file.metadata()?.is_file() { file.sync_all() } else { Ok(()) })
            .await
    }

    async fn write(&mut self, data: Bytes) -> Result<(), TransferError> {
        self.has_written |= !data.is_empty();
        self.run_blocking(move |mut file| file.write_all(&data)).await
    }

    async fn run_blocking(
        &self,
        work: impl FnOnce(&File) -> io::Result<()> + Send + 'static,
    ) -> Result<(), TransferError> {
        let file = Arc::clone(&self.file);
        let done = blocking(move || work(&file)).await;
        done.map_err(|error| TransferError::File(self.name.clone(), error))
    }
}

/// Runs `work` on a blocking thread, so that a slow reader cannot delay responses to the node's
/// keepalive pings.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}

/// Unbuffered standard output.
fn stdout() -> io::Result<File> {
    Ok(io::stdout().as_fd().try_clone_to_owned()?.into())
}

/// Whether the path is `-`, or a link to standard output such as `/dev/stdout`.
fn is_stdout(path: &Path) -> bool {
    let file = |metadata: Metadata| (metadata.dev(), metadata.ino());
    let is_same =
        |target| stdout().and_then(|out| out.metadata()).is_ok_and(|out| file(out) == target);
    path.as_os_str() == "-" || (path.is_symlink() && path.metadata().map(file).is_ok_and(is_same))
}
