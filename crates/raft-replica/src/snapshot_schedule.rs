//! Staggers snapshots across the members of a cluster.
//!
//! All members apply the same entries. If they all took a snapshot at the same index, they would
//! write out their states simultaneously, leaving no quorum of idle disks for client writes. Each
//! member therefore takes its snapshots at different, evenly spaced log indexes: its *slots*. It
//! derives them from the log and the membership, without coordination.

use raft_core::Index;

/// The number of entries from the snapshot at `last` to the next one. `rank` is this member's
/// position among the `members`. The distance is `interval` if the last snapshot was in one of this
/// member's slots. After the first start or a snapshot from the leader, it may be shorter until the
/// member reaches a slot.
pub(crate) fn distance(interval: u64, last: Index, rank: u64, members: u64) -> u64 {
    if members <= 1 {
        return interval;
    }
    let own = u128::from(interval) * u128::from(rank % members) / u128::from(members);
    // This member's slots are the indexes congruent to `own` modulo `interval`.
    let own = u64::try_from(own).expect("less than the interval");
    let Some(beyond) = last.0.checked_add(interval).and_then(|end| end.checked_sub(own)) else {
        return interval;
    };
    let to_slot = interval - beyond.checked_rem(interval).unwrap_or(0);
    if to_slot < interval / 4 {
        // The next slot is so close that a snapshot would barely shorten the log. Take it halfway
        // to the following slot instead.
        to_slot.midpoint(interval)
    } else {
        to_slot
    }
}

/// Estimates how many entries fit in `bytes`, given that `sample` entries take `sample_bytes`. The
/// result is rounded down, by at most a third, to 2 or 3 times a power of two. It therefore rarely
/// changes, and members with slightly different logs agree on it.
pub(crate) fn entries_within(bytes: u64, sample: u64, sample_bytes: u64) -> u64 {
    let entries = (u128::from(bytes) * u128::from(sample)).checked_div(sample_bytes.into());
    let entries =
        entries.and_then(|entries| u64::try_from(entries).ok()).unwrap_or(u64::MAX).max(1);
    let dropped_bits = entries.ilog2().saturating_sub(1);
    entries >> dropped_bits << dropped_bits
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The snapshot indexes of a member whose last snapshot was at `start`.
    fn slots(interval: u64, rank: u64, members: u64, start: u64) -> Vec<u64> {
        let next = |last: &u64| Some(last + distance(interval, Index(*last), rank, members));
        std::iter::successors(Some(start), next).skip(1).take(50).collect()
    }

    /// Members whose last snapshots were at the same index are evenly staggered after one or two
    /// snapshots. No distance exceeds `interval`.
    #[test]
    fn snapshots_are_staggered() {
        for members in 2..=7 {
            for start in [0, 1, 123, 999, 1000, 54_321] {
                let mut settled = Vec::new();
                for rank in 0..members {
                    let slots = slots(1000, rank, members, start);
                    let steps: Vec<u64> = slots.windows(2).map(|pair| pair[1] - pair[0]).collect();
                    assert!(slots[0] - start <= 1000 && slots[0] - start >= 250, "{slots:?}");
                    assert!(steps.iter().all(|step| (250..=1000).contains(step)), "{steps:?}");
                    assert!(steps[2..].iter().all(|&step| step == 1000), "{steps:?}");
                    settled.push(slots[10] % 1000);
                }
                settled.sort_unstable();
                let expected: Vec<u64> = (0..members).map(|rank| 1000 * rank / members).collect();
                assert_eq!(settled, expected, "{members} members from {start}");
            }
        }
    }

    /// Even the first snapshots of a new three-member cluster are staggered. A single member uses
    /// `interval` unchanged.
    #[test]
    fn a_new_cluster_starts_staggered() {
        assert_eq!([0, 1, 2].map(|rank| slots(900, rank, 3, 0)[0]), [900, 300, 600]);
        assert_eq!(slots(900, 0, 1, 0)[..2], [900, 1800]);
    }

    /// The functions also work with the smallest and the largest interval.
    #[test]
    fn distance_handles_extreme_policies() {
        assert_eq!(distance(1, Index(7), 2, 3), 1);
        assert_eq!(distance(u64::MAX, Index(7), 0, 3), u64::MAX);
        assert_eq!(entries_within(u64::MAX, 2, 1), 3 << 62);
        assert_eq!(entries_within(100, 0, 0), 3 << 62);
        assert_eq!(entries_within(100, 1, 1000), 1);
    }

    #[test]
    fn members_with_similar_logs_agree_on_the_distance() {
        let distances = [290, 300, 310].map(|size| entries_within(32 << 20, 1000, 1000 * size));
        assert_eq!(distances, [98_304; 3]);
        assert_eq!(entries_within(64 << 20, 1000, 300_000), 2 * 98_304);
    }
}
