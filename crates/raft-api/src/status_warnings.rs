//! Warnings for operators that follow from the status of a node.

use crate::pb::{DiskSpace, StatusResponse};

/// The advice for a node that other machines can reach without TLS.
pub const USE_TLS: &str = "docs/guides/tls.md shows how to switch TLS on, and `tls: off` in a \
                           cluster file confirms that it is not needed";

/// The advice for such a node if TLS is optional.
pub const REQUIRE_TLS: &str = "when all nodes and clients use TLS, remove `optional: true` from the \
                               cluster file, and restart the nodes one by one";

/// These words are in the message of a refusal for a used-up quota. Older clients depend on them.
pub const OVER_QUOTA: &str = "(`storage.quota`)";

/// Begins the refusal of a client at the port for peers. Older clients depend on these words.
pub const PEER_PORT: &str = "this port is for the nodes of the cluster";

/// Begins the refusal of a client that lacks the right. Older clients depend on these words.
pub const DENIED: &str = "access denied";

/// The checksum of the rights on a node with TLS and without a section `access`. This constant is
/// internal to the programs of this workspace.
#[doc(hidden)]
pub const UNRESTRICTED_CHECKSUM: u32 = 0x147e_9acc;

/// In the metadata of the answer to `GetIdentity`, names the file to which `certificate_days_left`
/// refers. Internal.
#[doc(hidden)]
pub const EXPIRING_FILE: &str = "raft-expiring-file";

/// In the metadata of the answer to `GetIdentity`, the name of the node's state machine. Internal.
#[doc(hidden)]
pub const STATE_MACHINE: &str = "raft-state-machine-bin";

/// In the metadata of the answer to `GetIdentity`, `ADDRESS=IP:PORT` for each member whose client address
/// has a host name, and which has connected to the node. Internal.
#[doc(hidden)]
pub const DETOURS: &str = "raft-detours";

/// In the metadata of the answer to `GetIdentity`, if the node serves [`QUERY_STREAM`](crate::pb::QUERY_STREAM). Internal.
#[doc(hidden)]
pub const HAS_QUERY_STREAM: &str = "raft-has-query-stream";

/// In the metadata of the answer to `GetMemory`, the number of bytes of the history. Internal.
#[doc(hidden)]
pub const HISTORY_BYTES: &str = "raft-history-bytes";

/// If the disk of a member is full, describes the effect and the remedy.
pub fn full_disk(status: &StatusResponse) -> Option<String> {
    let effect = match status.disk_space() {
        DiskSpace::Enough => return None,
        DiskSpace::Short => "takes no writes from clients",
        DiskSpace::Out => "stores nothing",
    };
    let StatusResponse { node_id, data_dir, .. } = status;
    let warning = format!(
        "n{node_id} {effect}: its disk is full; free some space there, at {data_dir}, and it goes on"
    );
    (!status.removed).then_some(warning)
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
        let rest = "its disk is full; free some space there, at /data/n2, and it goes on";
        let short = format!("n2 takes no writes from clients: {rest}");
        assert_eq!(warning(DiskSpace::Short, false), Some(short));
        assert_eq!(warning(DiskSpace::Out, false), Some(format!("n2 stores nothing: {rest}")));
        assert_eq!(warning(DiskSpace::Enough, false), None);
        assert_eq!(warning(DiskSpace::Out, true), None);
    }
}
