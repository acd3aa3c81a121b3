//! Creates a cluster's certificates before it starts.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::Context as _;
use raft_config::ClusterSpec;

use super::cluster::server_binary;
use crate::exit::Failure;

/// Creates any missing certificates and enables TLS in the cluster file. `ids` is the highest node
/// ID, because nodes that are not in the file may join later.
pub(crate) fn enable_tls(
    config: &ClusterSpec,
    bin: Option<&Path>,
    ids: u16,
) -> Result<ClusterSpec, Failure> {
    let mut command = Command::new(server_binary(bin, config)?);
    command.arg("certs").arg("--config").arg(&config.path).stdin(Stdio::null());
    for id in 1..=ids {
        command.arg("--node").arg(id.to_string());
    }
    let output = command.output().context("could not run `raft-server certs`")?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr);
        let message = message.trim().trim_start_matches("error: ").replace("\nhint: ", "; ");
        return Err(Failure::usage(format!("could not create certificates: {message}")));
    }
    Ok(ClusterSpec::load(&config.path)?)
}
