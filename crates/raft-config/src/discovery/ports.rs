//! Allocates ports for a local cluster.

use std::net::{TcpListener, UdpSocket};
use std::sync::{Mutex, PoisonError};

use crate::settings::BASE_PORT;

/// The maximum number of nodes in a temporary cluster.
pub const IDS_MAX: u16 = RANGE_OFFSET - 5;

/// The offset between adjacent port ranges, such as peer and client ports.
const RANGE_OFFSET: u16 = 100;

/// The message if [`free_base`] finds nothing.
pub const NONE_FREE: &str = "no free ports from 7400 to 9800";

static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());

/// Reserves ports for `ids` nodes above the default base port, and returns that base if they are
/// free. Clients can find the default ports from any directory.
pub fn usual_base(ids: u16) -> Option<u16> {
    Some(BASE_PORT).filter(|base| reserve(*base, ids))
}

/// Finds a base port with free ports for this many nodes above it. The starting point depends on
/// the PID, so consecutive runs rarely reuse ports.
pub fn free_base(ids: u16) -> Option<u16> {
    // A block has three ranges: for peer, client and HTTP ports. A cluster takes the same slot in
    // each range of one block.
    const BLOCKS: u16 = 8;
    const FIRST_BASE: u16 = 7400;
    let width = ids + 1;
    let slots = (RANGE_OFFSET - 4) / width;
    let positions = BLOCKS * slots;
    let start = std::process::id() % u32::from(positions);
    let start = u16::try_from(start).expect("the modulus is a u16");
    let mut bases = (0..positions).map(|n| {
        let position = (start + n) % positions;
        let block = position / slots;
        let slot = position % slots;
        FIRST_BASE + block * (3 * RANGE_OFFSET) + slot * width
    });
    bases.find(|base| reserve(*base, ids))
}

/// Reserves ports for `ids` nodes above `base`. Returns `false` if any of them is taken.
///
/// The port of a node that is down or joins later looks free, so this process binds the peer port
/// numbers over UDP. That keeps other processes from reserving them, and does not affect the nodes,
/// which use only TCP.
fn reserve(base: u16, ids: u16) -> bool {
    let sockets = (1..=ids).map(|id| UdpSocket::bind(("127.0.0.1", base + id)));
    let Ok(sockets) = sockets.collect::<Result<Vec<_>, _>>() else { return false };
    let offsets = [0, RANGE_OFFSET, 2 * RANGE_OFFSET].into_iter();
    let mut ports = offsets.flat_map(|offset| (1..=ids).map(move |id| base + offset + id));
    let are_free = ports.all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok());
    if are_free {
        RESERVED.lock().unwrap_or_else(PoisonError::into_inner).extend(sockets);
    }
    are_free
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_not_given_twice_although_no_node_listens() {
        let mut ports = Vec::new();
        for ids in [8, 8, 3, 1] {
            let base = free_base(ids).unwrap();
            assert!((1..=ids).all(|id| !ports.contains(&(base + id))), "{base}: {ports:?}");
            ports.extend((1..=ids).map(|id| base + id));
        }
    }
}
