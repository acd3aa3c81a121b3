//! A stub for builds without the `fault-injection` feature.

use std::path::Path;
use std::sync::Arc;

use raft_config::NodeConfig;
use raft_replica::Disk;

use crate::error::ServerError;

/// Returns `real`, or an error if faults are requested.
pub(crate) fn disk(
    real: Arc<dyn Disk>,
    _: &NodeConfig,
    dir: Option<&Path>,
) -> Result<Arc<dyn Disk>, ServerError> {
    let Some(dir) = dir else { return Ok(real) };
    let what = "this binary was built without fault injection".to_owned();
    Err(ServerError::FaultInjection { dir: dir.to_owned(), what })
}
