//! `raft-server --dev`: a single-node cluster that needs no configuration.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::Path;

use raft_config::ClusterSpec;
use raft_config::discovery::{self, MADE_BY_DEV, ports};

use super::Failure;
use crate::error::ServerError;

/// The directory with the cluster file and the data. Clients in the same working directory look for
/// running clusters in `.raft`.
const DIR: &str = ".raft/dev-node";

/// Returns the working directory's cluster and its directory lock, and makes the cluster
/// discoverable while this process is running. The cluster file is written on first start and then
/// reused, because the Raft log records the addresses.
pub(super) fn cluster() -> Result<(ClusterSpec, File), Failure> {
    let lock = fs::create_dir_all(DIR).and_then(|()| File::open(DIR));
    let lock = lock.map_err(|error| write_error(&error))?;
    lock.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => already_running_error(),
        TryLockError::Error(error) => write_error(&error),
    })?;
    let file = Path::new(DIR).join("cluster.yaml");
    if !fs::read(&file).is_ok_and(|text| text.starts_with(MADE_BY_DEV.as_bytes())) {
        create(&file)?;
    }
    let config = ClusterSpec::load(&file)?;
    // `chaos-ctl up` can run the same cluster file.
    if discovery::is_run(&config) {
        return Err(already_running_error());
    }
    discovery::record_run(&config).map_err(|error| write_error(&error))?;
    if let Ok(Some(unused)) = ClusterSpec::locate(None) {
        tracing::info!("--dev does not use the cluster file {}", unused.display());
    }
    tracing::info!("--dev: single node, reachable from this machine only. Data persists in {DIR}");
    Ok((config, lock))
}

fn already_running_error() -> Failure {
    let hint = "`raft-client status` shows it. For a second node, use another directory";
    let error = "a --dev node is already running in this directory".to_owned();
    Failure::usage(error).hint(hint)
}

fn create(file: &Path) -> Result<(), Failure> {
    if fs::read_dir(DIR).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(Failure::usage(format!("{DIR} is not empty, and was not created by --dev"))
            .hint("start the node in another directory"));
    }
    let base = ports::usual_base(1).or_else(|| ports::free_base(1));
    let base = base.ok_or_else(|| Failure::usage(ports::NONE_FREE))?;
    let yaml = format!(
        "{MADE_BY_DEV}.\n\
         cluster: {{name: dev-node, host: 127.0.0.1, base_port: {base}}}\n\
         nodes: [{{id: 1}}]\n\
         storage: {{dir: 'n{{id}}'}}\n\
         runner: {{logs: {{dir: logs}}}}\n"
    );
    raft_console::files::write_whole(file, yaml.as_bytes()).map_err(|error| write_error(&error))
}

fn write_error(error: &io::Error) -> Failure {
    Failure::usage(format!("could not write to {DIR}: {error}"))
        .hint("start the node in a writable directory")
}

/// Converts a startup error. The user did not choose the ports, so the hint explains how to change
/// them.
pub(super) fn failure(error: ServerError) -> Failure {
    match &error {
        ServerError::Listen { error: cause, .. } if cause.kind() == io::ErrorKind::AddrInUse => {
            let hint = format!(
                "the node reuses the ports from its first start. Stop the process using this \
                 port, or delete {DIR} and its data to get free ports"
            );
            Failure::usage(error).hint(hint)
        }
        _ => error.into(),
    }
}
