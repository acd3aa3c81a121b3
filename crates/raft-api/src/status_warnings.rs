//! Operator warnings derived from a node's status.

use crate::pb::{DiskSpace, ServingState, StatusResponse};

/// The advice for a node that other machines can reach without TLS.
pub const USE_TLS: &str = "docs/guides/tls.md shows how to enable TLS";

/// The advice for a node that has TLS, but that other machines can reach without a certificate.
pub const REQUIRE_TLS: &str = "once all nodes and clients have certificates, require them: remove `optional: true`, or set a \
     trusted CA for every client and peer address. Then do a rolling restart";

/// The permissions checksum of a node with TLS but no `access` section.
pub const UNRESTRICTED_CHECKSUM: u32 = 0x147e_9acc;

/// `GetIdentity` response metadata: the file that `certificate_days_left` refers to.
pub const EXPIRING_FILE: &str = "raft-expiring-file";

/// `GetIdentity` response metadata: the name of the node's state machine.
pub const STATE_MACHINE: &str = "raft-state-machine-bin";

/// `GetIdentity` response metadata: `ADDRESS=IP:PORT` for each member that has connected to the
/// node and whose client address has a host name.
pub const DETOURS: &str = "raft-detours";

/// `GetIdentity` response metadata: present if the node serves
/// [`QUERY_STREAM`](crate::pb::QUERY_STREAM).
pub const HAS_QUERY_STREAM: &str = "raft-has-query-stream";

/// `GetMemory` response metadata: the history size in bytes.
pub const HISTORY_BYTES: &str = "raft-history-bytes";

/// If a member's disk is full, describes the impact and the fix.
pub fn full_disk(status: &StatusResponse) -> Option<String> {
    let effect = match status.disk_space() {
        DiskSpace::Enough => return None,
        DiskSpace::Short => "is rejecting client writes",
        DiskSpace::Out => "cannot store anything",
    };
    let StatusResponse { node_id, data_dir, .. } = status;
    let warning = format!(
        "n{node_id} {effect}: its disk is full; free some space in {data_dir}, and it will resume"
    );
    (!status.removed).then_some(warning)
}

/// Describes a member that is turning its clients away, or serves them old data. The other states
/// have more specific warnings.
pub fn not_serving(status: &StatusResponse) -> Option<String> {
    let StatusResponse { node_id, shedding_reason: reason, .. } = status;
    match status.state() {
        ServingState::Removed => None,
        _ if !reason.is_empty() => {
            Some(format!("n{node_id} is turning clients away to the other nodes, because {reason}"))
        }
        ServingState::Lagging => Some(format!(
            "n{node_id} is lagging behind the leader: its serializable reads and watches are late"
        )),
        _ => None,
    }
}

impl ServingState {
    /// The name that users see. `None` if the node is too old to report its state.
    pub fn name(self) -> Option<&'static str> {
        Some(match self {
            Self::Unspecified => return None,
            Self::Serving => "serving",
            Self::Starting => "starting",
            Self::Joining => "joining",
            Self::Lagging => "lagging",
            Self::CutOff => "cut off",
            Self::Disputed => "disputed",
            Self::DiskFull => "disk full",
            Self::DiskStalled => "disk stalled",
            Self::Removed => "removed",
            Self::Stopping => "stopping",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_disk_is_reported_for_members() {
        let warning = |space: DiskSpace, removed| {
            let data_dir = "/data/n2".to_owned();
            let disk_space = space.into();
            let status =
                StatusResponse { node_id: 2, data_dir, disk_space, removed, ..Default::default() };
            full_disk(&status)
        };
        let rest = "its disk is full; free some space in /data/n2, and it will resume";
        let short = format!("n2 is rejecting client writes: {rest}");
        assert_eq!(warning(DiskSpace::Short, false), Some(short));
        assert_eq!(
            warning(DiskSpace::Out, false),
            Some(format!("n2 cannot store anything: {rest}"))
        );
        assert_eq!(warning(DiskSpace::Enough, false), None);
        assert_eq!(warning(DiskSpace::Out, true), None);
    }
}
