//! Chooses the ports of a cluster on this machine. This module is internal to the project.

use std::net::TcpListener;

/// The maximum number of nodes of a temporary cluster.
pub const IDS_MAX: u16 = KIND - 5;

/// The distance between the port ranges of two kinds, for example peer and client ports.
const KIND: u16 = 100;

/// The message if [`free_base`] finds nothing.
pub const NONE_FREE: &str = "no free ports from 7400 to 9800";

/// The default base port, if the ports of this many nodes are free above it. Clients find these ports
/// from every directory.
pub fn usual_base(ids: u16) -> Option<u16> {
    Some(7000).filter(|base| are_free(*base, ids))
}

/// Finds a base port above which the ports of this many nodes are free. The search begins at a
/// place that depends on the id of this process, so that two runs that start together do not race
/// for the same ports.
pub fn free_base(ids: u16) -> Option<u16> {
    const BLOCKS: u16 = 8;
    let width = ids + 1;
    let slots = (KIND - 4) / width;
    let places = BLOCKS * slots;
    let own = std::process::id() % u32::from(places);
    let own = u16::try_from(own).expect("below a small number");
    let mut bases = (0..places).map(|n| {
        let place = (own + n) % places;
        7400 + place / slots * (3 * KIND) + place % slots * width
    });
    bases.find(|base| are_free(*base, ids))
}

/// Whether the ports of this many nodes are free above this base.
fn are_free(base: u16, ids: u16) -> bool {
    let kinds = [0, KIND, 2 * KIND].into_iter();
    let mut ports = kinds.flat_map(|kind| (1..=ids).map(move |id| base + kind + id));
    ports.all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
}
