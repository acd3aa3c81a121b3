//! The `backup` command.

mod folder;
mod pipe;
mod room;
mod unfinished;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::join_all;
use raft_console::exit::ProgramExit;
use raft_sdk::{BackupStream, Fault};
use serde_json::json;
use tokio::time::timeout;

use self::pipe::BackupPipe;
use self::room::SharedDisk;
use self::unfinished::UnfinishedFile;
use super::format::{Format, line};
use super::{CommandOutput, Context, Failure, print_stderr};

const DETAILS: &str = "\
The backup contains every write that was acknowledged before the command. It is taken from a follower, to keep \
load off the leader. The file contains all cluster data, and only its owner can read it.

If no node reaches a quorum within 30 s, or half of --timeout, the command saves the most recent state that a node has. \
It then warns that the backup may lack the latest writes, and --keep deletes nothing.

On a node's own disk, a backup leaves the space that the node needs. With --keep, it deletes older backups to make room, \
but never the newest. If that is not enough, the command fails.

`raft-server inspect FILE` verifies a backup, and `raft-server restore FILE` creates a new cluster from it.

The file is renamed into place once it is complete, verified and durable. An interrupted command may leave a file \
ending in `.unfinished`. The next backup to the same path replaces it.

With `-`, only the backup is written to standard output, and the report goes to standard error. If the transfer \
is cut short, the command fails, and `raft-server restore` rejects the truncated output. A named pipe works the same way.

Without --timeout, the command does not time out as long as data keeps arriving.";

/// Timeout for finding a node that can take the backup.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of transfer attempts if the sending node fails.
const TRANSFERS_MAX: usize = 3;

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Backup {
    /// A new file, an existing directory, or `-` for standard output. In a directory, the file is
    /// named after the cluster and the current time.
    #[arg(value_name = "FILE|DIR|-")]
    path: PathBuf,

    /// Retain only this cluster's N newest backups in the directory.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    keep: Option<u64>,
}

/// Tells all nodes, so that their metric outlives any one of them. If none hears of it, the alert
/// for an old backup fires.
async fn confirm(context: &Context) {
    let client = &context.client;
    let nodes = client.status_all().await;
    let responding = nodes.iter().filter(|node| node.status.is_ok());
    join_all(responding.map(|node| client.confirm_backup(&node.addr))).await;
}

/// A complete backup.
struct BackupReport {
    path: PathBuf,
    node: u64,
    index: u64,
    bytes: u64,
    deleted: Vec<PathBuf>,
    /// Whether the backup may lack acknowledged writes.
    is_stale: bool,
    /// Whether the backup was written to standard output.
    is_on_stdout: bool,
}

/// Why a transfer failed.
enum TransferError {
    /// The node failed, so another node may succeed.
    Node(Fault),
    /// The file cannot be written.
    File(PathBuf, io::Error),
}

impl Backup {
    pub(crate) async fn run(mut self, context: &Context) -> Result<CommandOutput, Failure> {
        if context.literals.has_last() && self.path.as_os_str() == "-" {
            self.path = "./-".into();
        }
        let is_pipe = BackupPipe::is_pipe_path(&self.path);
        let is_dir = !is_pipe && self.path.is_dir();
        if !is_dir && self.keep.is_some() {
            let message = format!("{} is not a directory", self.path.display());
            let hint = "--keep requires an existing directory: create it first";
            return Err(Failure::usage(message, Some(hint)));
        }
        if !is_dir && !is_pipe {
            self.check_file()?;
        }

        let transfer = async {
            if is_pipe {
                self.write_pipe(context).await
            } else {
                self.write_file(context, is_dir).await
            }
        };
        let report = match context.timeout {
            None => transfer.await,
            Some(duration) => timeout(duration, transfer).await.unwrap_or_else(|_elapsed| {
                let message = "timed out: no backup was created".to_owned();
                let hint = "increase or omit --timeout. `raft-client status` shows the nodes, and \
                     whether a disk is full";
                Err(Failure::new(ProgramExit::TimedOut, message, Some(hint)))
            }),
        }?;

        confirm(context).await;
        if report.is_stale {
            print_stderr(
                "warning: no node could reach a quorum, so the backup may lack the latest writes",
            );
        }
        let output = report.render(context.format);
        if report.is_on_stdout {
            print_stderr(String::from_utf8_lossy(&output).trim_end());
            return Ok(CommandOutput::default());
        }
        Ok(CommandOutput::from_data(output))
    }

    /// Fails early on errors that would otherwise only surface after the transfer.
    fn check_file(&self) -> Result<(), Failure> {
        let path = self.path.display();
        if self.path.symlink_metadata().is_ok() {
            return Err(already_exists_failure(&self.path));
        }
        let parent = self.path.parent().filter(|parent| !parent.as_os_str().is_empty());
        match parent {
            Some(parent) if !parent.is_dir() => {
                let message = format!("{} is not a directory", parent.display());
                Err(Failure::usage(message, Some("create the directory first")))
            }
            _ if self.path.file_name().is_none() || path.to_string().ends_with('/') => {
                let message = format!("{path} does not exist");
                Err(Failure::usage(message, Some("create the directory first")))
            }
            _ => Ok(()),
        }
    }

    async fn write_pipe(&self, context: &Context) -> Result<BackupReport, Failure> {
        let mut pipe = BackupPipe::open(&self.path).await?;
        if pipe.is_stdout && context.is_shell {
            let message = "in the shell, standard output is shared by all commands".to_owned();
            return Err(Failure::usage(message, Some("specify a file")));
        }
        let mut transfers = 0;
        loop {
            transfers += 1;
            let (stream, is_stale) = start(context).await?;
            let node = stream.node();
            let index = stream.index();
            let bytes = stream.bytes();
            match pipe.receive(stream).await {
                Ok(()) => {
                    let BackupPipe { name, is_stdout: is_on_stdout, .. } = pipe;
                    let path =
                        if context.format == Format::Json { self.path.clone() } else { name };
                    let deleted = Vec::new();
                    return Ok(BackupReport {
                        path,
                        node,
                        index,
                        bytes,
                        deleted,
                        is_stale,
                        is_on_stdout,
                    });
                }
                Err(TransferError::Node(_)) if transfers < TRANSFERS_MAX && !pipe.has_written => (),
                Err(fault) => return Err(fault.into_failure(node)),
            }
        }
    }

    async fn write_file(&self, context: &Context, is_dir: bool) -> Result<BackupReport, Failure> {
        let parent = self.path.parent().filter(|parent| !parent.as_os_str().is_empty());
        let dir = if is_dir { &self.path } else { parent.unwrap_or(Path::new(".")) };
        let mut shared_disk = SharedDisk::find(&context.client, dir).await;
        let mut deleted = Vec::new();
        let mut transfers = 0;
        loop {
            transfers += 1;
            let (stream, is_stale) = start(context).await?;
            let node = stream.node();
            let index = stream.index();
            let bytes = stream.bytes();
            // Clusters with the same name may share a directory, so file names include the first
            // half of the random cluster ID.
            let cluster = format!("{}-{:08x}", stream.cluster(), stream.cluster_id() >> 32);
            let keep = self.keep.filter(|_| !is_stale);
            if let Some(disk) = &mut shared_disk {
                let expendable = keep.and_then(|_| folder::superseded(dir, &cluster).ok());
                deleted.extend(disk.make_room(bytes, expendable.unwrap_or_default())?);
            }
            let target = if is_dir {
                self.path.join(folder::unfinished_name(&cluster))
            } else {
                self.path.clone()
            };
            let file = match receive(stream, &target).await {
                Ok(file) => file,
                Err(TransferError::Node(_)) if transfers < TRANSFERS_MAX => continue,
                Err(fault) => return Err(fault.into_failure(node)),
            };

            let path = if is_dir {
                folder::publish(file, &self.path, &cluster)
            } else {
                file.publish(&self.path).map(|()| self.path.clone())
            };
            let path = path.map_err(|error| write_failure(&self.path, &error))?;
            if let Some(keep) = keep {
                let old = folder::delete_old(&path, &cluster, keep);
                deleted.extend(old.map_err(|error| deletion_failure(&path, &error))?);
            }
            return Ok(BackupReport {
                path,
                node,
                index,
                bytes,
                deleted,
                is_stale,
                is_on_stdout: false,
            });
        }
    }
}

impl TransferError {
    fn into_failure(self, node: u64) -> Failure {
        match self {
            Self::Node(fault) => {
                let message = format!("n{node} did not send the whole backup: {fault}");
                let hint = "check the nodes with `raft-client status`, then retry";
                Failure::new(ProgramExit::Refused, message, Some(hint))
            }
            Self::File(path, error) => write_failure(&path, &error),
        }
    }
}

/// Starts a transfer, and returns whether the backup may lack acknowledged writes.
async fn start(context: &Context) -> Result<(BackupStream, bool), Failure> {
    let limit = context.timeout.map_or(START_TIMEOUT, |timeout| START_TIMEOUT.min(timeout / 2));
    match context.client.backup(limit).await {
        Ok(stream) => Ok((stream, false)),
        Err(error) => Ok((context.client.stale_backup(START_TIMEOUT).await.ok_or(error)?, true)),
    }
}

/// Writes backup chunks as they arrive. Returns once the file is verified and durable.
async fn receive(mut stream: BackupStream, target: &Path) -> Result<UnfinishedFile, TransferError> {
    let file_error = |error| TransferError::File(target.to_owned(), error);
    let mut file = UnfinishedFile::create(target).map_err(file_error)?;
    while let Some(chunk) = stream.next().await.map_err(TransferError::Node)? {
        file = file.write(chunk).await.map_err(file_error)?;
    }
    file.sync().await.map_err(file_error)
}

fn already_exists_failure(path: &Path) -> Failure {
    let hint = "specify a new file, or a directory to have each backup named automatically";
    Failure::usage(format!("{} already exists", path.display()), Some(hint))
}

fn write_failure(path: &Path, error: &io::Error) -> Failure {
    if error.kind() == io::ErrorKind::AlreadyExists {
        return already_exists_failure(path);
    }
    Failure::internal(format!("could not write the backup to {}: {error}", path.display()))
}

/// The backup is complete, but an older backup could not be deleted.
fn deletion_failure(path: &Path, error: &io::Error) -> Failure {
    let path = path.display();
    Failure::internal(format!(
        "{path} is complete, but an old backup could not be deleted: {error}"
    ))
}

impl BackupReport {
    fn render(&self, format: Format) -> Vec<u8> {
        let Self { path, node, index, bytes, deleted, is_stale, .. } = self;
        if format == Format::Json {
            return line(&json!({
                "schema": "raft-backup/1",
                "file": path,
                "bytes": bytes,
                "index": index,
                "node": node,
                "deleted": deleted,
                "may_lack_writes": is_stale,
            }));
        }
        let deleted = deleted.iter().map(|old| format!("deleted {}\n", old.display()));
        let text = format!(
            "{} contains all writes up to entry {index} ({bytes} bytes, from n{node})\n",
            path.display()
        );
        (text + &deleted.collect::<String>()).into()
    }
}
