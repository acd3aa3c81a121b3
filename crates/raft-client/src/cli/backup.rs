//! `backup`

mod folder;
mod pipe;
mod unfinished;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_console::exit::ProgramExit;
use raft_sdk::{BackupStream, ClientError, Failed, FailedKind, Fault, FaultKind};
use serde_json::json;
use tokio::time::timeout;

use self::pipe::BackupPipe;
use self::unfinished::UnfinishedFile;
use super::format::{Format, line};
use super::{Context, Done, Failure, complain};

const DETAILS: &str = "\
The backup contains every write that was acknowledged before the command. A follower makes it, so the leader has \
no additional work. The file contains all data of the cluster, and only its owner can read it.

`raft-server inspect FILE` checks a backup, and `raft-server restore FILE` makes a new cluster from it.

The file gets its name only when it is complete, verified and on the disk. If the command is interrupted, a file \
whose name ends with `.unfinished` can remain. The next backup to the same place replaces it.

With `-`, standard output gets the backup and nothing else, and the report goes to standard error. If the transfer \
breaks, the command fails, and `raft-server restore` refuses the incomplete output. A named pipe works in the same way.

Without --timeout, the command has no time limit as long as data arrives.";

/// How long the client tries to find a node that can make the backup.
const BEGIN_MAX: Duration = Duration::from_secs(30);

/// How often the transfer is started, if the node that sends the backup fails.
const TRANSFERS_MAX: usize = 3;

#[derive(Debug, clap::Args)]
#[command(after_long_help = DETAILS)]
pub(crate) struct Backup {
    /// The new file, an existing directory, or `-` for standard output. In a directory, the name of the file is
    /// made of the cluster's name and the time.
    #[arg(value_name = "FILE|DIR|-")]
    path: PathBuf,

    /// Afterwards, keep the N newest backups of this cluster in the directory, and delete the older ones.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    keep: Option<u64>,
}

/// A complete backup.
struct BackupReport {
    path: PathBuf,
    node: u64,
    index: u64,
    bytes: u64,
    deleted: Vec<PathBuf>,
    /// Whether standard output has received the backup.
    is_on_stdout: bool,
}

/// Why a transfer ended early.
enum TransferFault {
    /// The node failed, so another node may succeed.
    Node(Fault),
    /// The file cannot be written.
    File(PathBuf, io::Error),
}

impl Backup {
    pub(crate) async fn run(self, context: &Context) -> Result<Done, Failure> {
        let is_pipe = BackupPipe::is_pipe_path(&self.path);
        let is_dir = !is_pipe && self.path.is_dir();
        if !is_dir && self.keep.is_some() {
            let message = format!("{} is not a directory", self.path.display());
            let hint = "--keep deletes old backups in an existing directory";
            return Err(Failure::usage(message, Some(hint)));
        }
        if !is_dir && !is_pipe {
            self.check_file()?;
        }

        let working = async {
            if is_pipe {
                self.write_pipe(context).await
            } else {
                self.write_file(context, is_dir).await
            }
        };
        let report = match context.timeout {
            None => working.await,
            Some(within) => timeout(within, working).await.unwrap_or_else(|_elapsed| {
                let message = "the backup was not complete in time, so there is none".to_owned();
                let hint = "use a longer --timeout, or none. `raft-client status` shows the nodes, and \
                            whether a disk is full";
                Err(Failure::new(ProgramExit::TimedOut, message, Some(hint)))
            }),
        }?;

        let shown = report.shown(context.format);
        if report.is_on_stdout {
            complain(String::from_utf8_lossy(&shown).trim_end());
            return Ok(Done::default());
        }
        Ok(Done::with(shown))
    }

    /// Finds the mistakes that would otherwise be noticed only after the transfer.
    fn check_file(&self) -> Result<(), Failure> {
        let path = self.path.display();
        if self.path.symlink_metadata().is_ok() {
            return Err(exists(&self.path));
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
            let message =
                "in the shell, standard output has the results of all commands".to_owned();
            return Err(Failure::usage(message, Some("name a file")));
        }
        let mut transfers = 0;
        loop {
            transfers += 1;
            let stream = context.client.backup(BEGIN_MAX).await.map_err(request_failure)?;
            let node = stream.node();
            let index = stream.index();
            let bytes = stream.bytes();
            match pipe.receive(stream).await {
                Ok(()) => {
                    let BackupPipe { name, is_stdout: is_on_stdout, .. } = pipe;
                    let path =
                        if context.format == Format::Json { self.path.clone() } else { name };
                    let deleted = Vec::new();
                    return Ok(BackupReport { path, node, index, bytes, deleted, is_on_stdout });
                }
                Err(TransferFault::Node(_)) if transfers < TRANSFERS_MAX && !pipe.is_used => (),
                Err(fault) => return Err(fault.into_failure(node)),
            }
        }
    }

    async fn write_file(&self, context: &Context, is_dir: bool) -> Result<BackupReport, Failure> {
        let mut transfers = 0;
        loop {
            transfers += 1;
            let stream = context.client.backup(BEGIN_MAX).await.map_err(request_failure)?;
            let node = stream.node();
            let index = stream.index();
            let bytes = stream.bytes();
            // Clusters of the same name can share a directory, so the names contain the first half
            // of the cluster's random id.
            let cluster = format!("{}-{:08x}", stream.cluster(), stream.cluster_id() >> 32);
            let target = if is_dir {
                self.path.join(folder::unfinished_name(&cluster))
            } else {
                self.path.clone()
            };
            let file = match receive(stream, &target).await {
                Ok(file) => file,
                Err(TransferFault::Node(_)) if transfers < TRANSFERS_MAX => continue,
                Err(fault) => return Err(fault.into_failure(node)),
            };

            let path = if is_dir {
                folder::publish(file, &self.path, &cluster)
            } else {
                file.publish(&self.path).map(|()| self.path.clone())
            };
            let path = path.map_err(|error| write_failure(&self.path, &error))?;
            let deleted = match self.keep {
                Some(keep) => folder::delete_old(&path, &cluster, keep)
                    .map_err(|error| deletion_failure(&path, &error))?,
                None => Vec::new(),
            };
            return Ok(BackupReport { path, node, index, bytes, deleted, is_on_stdout: false });
        }
    }
}

impl TransferFault {
    fn into_failure(self, node: u64) -> Failure {
        match self {
            Self::Node(fault) => {
                let message = format!("n{node} did not send the whole backup: {fault}");
                let hint = "`raft-client status` shows the nodes. Then repeat the command";
                Failure::new(ProgramExit::Refused, message, Some(hint))
            }
            Self::File(path, error) => write_failure(&path, &error),
        }
    }
}

/// Writes the parts of a backup as they arrive. Returns when the file is verified and durable.
async fn receive(mut stream: BackupStream, target: &Path) -> Result<UnfinishedFile, TransferFault> {
    let file_fault = |error| TransferFault::File(target.to_owned(), error);
    let mut file = UnfinishedFile::create(target).map_err(file_fault)?;
    while let Some(part) = stream.next().await.map_err(TransferFault::Node)? {
        file = file.write(part).await.map_err(file_fault)?;
    }
    file.sync().await.map_err(file_fault)
}

fn request_failure(error: ClientError) -> Failure {
    let is_old = |(_, fault): (&str, &Fault)| fault.kind == FaultKind::OtherService;
    match &error {
        ClientError::Failed(Failed { kind: FailedKind::Rejected, reasons, .. })
            if reasons.iter().all(is_old) =>
        {
            let message = "the nodes run an older program, which cannot make backups".to_owned();
            let hint = "restart every node with the new program first, one after the other";
            Failure::new(ProgramExit::Refused, message, Some(hint))
        }
        _ => error.into(),
    }
}

fn exists(path: &Path) -> Failure {
    let hint = "name a new file, or a directory: there, each backup gets its own name";
    Failure::usage(format!("{} exists already", path.display()), Some(hint))
}

fn write_failure(path: &Path, error: &io::Error) -> Failure {
    if error.kind() == io::ErrorKind::AlreadyExists {
        return exists(path);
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
    fn shown(&self, format: Format) -> Vec<u8> {
        let Self { path, node, index, bytes, deleted, .. } = self;
        if format == Format::Json {
            return line(&json!({
                "schema": "raft-backup/1",
                "file": path,
                "bytes": bytes,
                "index": index,
                "node": node,
                "deleted": deleted,
            }));
        }
        let deleted = deleted.iter().map(|old| format!("deleted {}\n", old.display()));
        let text = format!(
            "{} has all writes up to entry {index} ({bytes} bytes, from n{node})\n",
            path.display()
        );
        (text + &deleted.collect::<String>()).into()
    }
}
