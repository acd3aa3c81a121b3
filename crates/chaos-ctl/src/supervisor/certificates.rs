//! Creates the certificates of a cluster before its start.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::Context as _;
use raft_api::cluster::ClusterSpec;

use super::cluster::server_program;
use crate::exit::Failure;

/// Creates the missing certificates of a cluster, and changes its file so that it uses TLS. `ids` is
/// the highest node id, because nodes may join that are not in the file.
pub(crate) fn secure(
    config: &ClusterSpec,
    bin: Option<&Path>,
    ids: u16,
) -> Result<ClusterSpec, Failure> {
    let mut command = Command::new(server_program(bin, config)?);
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
