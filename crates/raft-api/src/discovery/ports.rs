//! Chooses the ports of a cluster on this machine. This module is internal to the project.

use std::net::{TcpListener, UdpSocket};
use std::sync::{Mutex, PoisonError};

use crate::cluster::settings::BASE_PORT;

/// The maximum number of nodes of a temporary cluster.
pub const IDS_MAX: u16 = RANGE_DISTANCE - 5;

/// The distance between the port ranges of two kinds, for example peer and client ports.
const RANGE_DISTANCE: u16 = 100;

/// The message if [`free_base`] finds nothing.
pub const NONE_FREE: &str = "no free ports from 7400 to 9800";

static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());

/// The default base port, if the ports of this many nodes are free above it. Clients find these ports
/// from every directory.
pub fn usual_base(ids: u16) -> Option<u16> {
    Some(BASE_PORT).filter(|base| reserve(*base, ids))
}

/// Finds a base port above which the ports of this many nodes are free. The search begins at a
/// place that depends on the id of this process, so that runs seldom get the ports of the run before.
pub fn free_base(ids: u16) -> Option<u16> {
    // A block has three ranges: for peer, client and HTTP ports. A cluster takes the same slot in
    // each range of one block.
    const BLOCKS: u16 = 8;
    const FIRST_BASE: u16 = 7400;
    let width = ids + 1;
    let slots = (RANGE_DISTANCE - 4) / width;
    let places = BLOCKS * slots;
    let own = std::process::id() % u32::from(places);
    let own = u16::try_from(own).expect("below a small number");
    let mut bases = (0..places).map(|n| {
        let place = (own + n) % places;
        let block = place / slots;
        let slot = place % slots;
        FIRST_BASE + block * (3 * RANGE_DISTANCE) + slot * width
    });
    bases.find(|base| reserve(*base, ids))
}

/// Ends all reservations of this process. None of its clusters may run.
pub fn release_all() {
    RESERVED.lock().unwrap_or_else(PoisonError::into_inner).clear();
}

/// Reserves the ports of this many nodes above this base, if they are free.
///
/// The port of a node that is down or joins later looks free. So this process binds the UDP ports
/// with the numbers of the peer ports. Other processes then cannot reserve them, and the nodes, which
/// use only TCP, are not affected.
fn reserve(base: u16, ids: u16) -> bool {
    let sockets = (1..=ids).map(|id| UdpSocket::bind(("127.0.0.1", base + id)));
    let Ok(sockets) = sockets.collect::<Result<Vec<_>, _>>() else { return false };
    let kinds = [0, RANGE_DISTANCE, 2 * RANGE_DISTANCE].into_iter();
    let mut ports = kinds.flat_map(|kind| (1..=ids).map(move |id| base + kind + id));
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
