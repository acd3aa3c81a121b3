//! Kills the nodes of a third-party system, and flips a bit in the files of each. The supervisor
//! restarts them, and `flipped_bits.rs` handles their exits.

use std::time::Duration;

use super::kill::Kill;
use crate::faults::bit_flip::opaque_files::flip_in;
use crate::faults::cluster::Cluster;
use crate::faults::flipped_bits::file_error;
use crate::faults::lifecycle::{Injected, Request};
use crate::record::Evidence;
use crate::supervisor::ExpectedExit;

pub(super) async fn inject(request: Request<'_>, cluster: &mut Cluster<'_>) -> Injected {
    request.record.title = format!("bit flipped in {}", request.targets());
    let Request { record, view, random_bits, .. } = request;
    cluster.kill(record, Some(Duration::ZERO), view).await?;
    let damage = cluster.aftermath.flipped.next_damage();

    let mut positions = Vec::new();
    for id in record.nodes.clone() {
        let dir = cluster.system().layouts()[&id.0].data.clone();
        let flip = move || {
            let bit = flip_in(&dir, damage, random_bits.wrapping_add(id.0))?;
            Ok(bit.map(|bit| (bit.describe(&dir), bit)))
        };
        let flipped = tokio::task::spawn_blocking(flip).await.map_err(anyhow::Error::from)?;
        let Some((position, bit)) = flipped.map_err(|error| file_error(id, &error))? else {
            record.mark_incomplete(format!("{id} had no data in $DATA"));
            continue;
        };
        positions.push(position);
        cluster.aftermath.flipped.add(id, bit);
        let exit = ExpectedExit::new(Duration::MAX, |_any_exit| true);
        cluster.expected_exits(id).insert(record.kind, exit);
    }
    record.count(Evidence::Observed("bits flipped"), positions.len() as u64);
    if !positions.is_empty() {
        record.title = format!("{} ({})", record.title, positions.join("; "));
    }
    cluster.announce(record);
    Ok(Some(Box::new(Kill::default())))
}
