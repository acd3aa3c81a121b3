//! Decides when the members of a cluster take their snapshots: in turn.
//!
//! All members apply the same entries. If they all took a snapshot after the same entry, they would
//! write their whole states at the same time, and a client's write would find no majority with an
//! idle disk. So each member takes its snapshots at its own places in the log. The places of the
//! members are evenly distributed. Each member calculates them from the log and the membership,
//! without messages.

use raft_core::Index;

/// The number of entries from the snapshot at `last` to the next snapshot. `rank` is this member's
/// position among the `members`. The distance is `policy` if the last snapshot was at a place of
/// this member. After the first start or after a snapshot from a leader it may be shorter, until
/// the member has reached a place of its own.
pub(crate) fn distance(policy: u64, last: Index, rank: u64, members: u64) -> u64 {
    if members <= 1 {
        return policy;
    }
    let own = u128::from(policy) * u128::from(rank % members) / u128::from(members);
    // The places of this member are the indexes whose remainder modulo `policy` is `own`.
    let own = u64::try_from(own).expect("less than the policy");
    let Some(beyond) = last.0.checked_add(policy).and_then(|end| end.checked_sub(own)) else {
        return policy;
    };
    let to_place = policy - beyond.checked_rem(policy).unwrap_or(0);
    if to_place < policy / 4 {
        // The next place is so near that the snapshot would hardly shorten the log. So this
        // snapshot is taken half way to the place after it.
        to_place.midpoint(policy)
    } else {
        to_place
    }
}

/// The distance to the next snapshot in bytes of entries. Places in the log cannot be defined by
/// bytes, so this only makes the distances of the members different: each is shorter than `policy`
/// by up to three eighths.
pub(crate) fn distance_in_bytes(policy: u64, entries: u64, entries_policy: u64) -> u64 {
    let part = u128::from(policy) * u128::from(entries) / u128::from(entries_policy.max(1));
    policy.midpoint(u64::try_from(part).unwrap_or(policy).min(policy))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The places of the snapshots of a member whose last snapshot was at `start`.
    fn places(policy: u64, rank: u64, members: u64, start: u64) -> Vec<u64> {
        let next = |last: &u64| Some(last + distance(policy, Index(*last), rank, members));
        std::iter::successors(Some(start), next).skip(1).take(50).collect()
    }

    /// Members whose last snapshots were at the same place are evenly distributed after one or two
    /// snapshots. No distance is longer than `policy`.
    #[test]
    fn members_take_turns() {
        for members in 2..=7 {
            for start in [0, 1, 123, 999, 1000, 54_321] {
                let mut settled = Vec::new();
                for rank in 0..members {
                    let places = places(1000, rank, members, start);
                    let steps: Vec<u64> = places.windows(2).map(|pair| pair[1] - pair[0]).collect();
                    assert!(places[0] - start <= 1000 && places[0] - start >= 250, "{places:?}");
                    assert!(steps.iter().all(|step| (250..=1000).contains(step)), "{steps:?}");
                    assert!(steps[2..].iter().all(|&step| step == 1000), "{steps:?}");
                    settled.push(places[10] % 1000);
                }
                settled.sort_unstable();
                let expected: Vec<u64> = (0..members).map(|rank| 1000 * rank / members).collect();
                assert_eq!(settled, expected, "{members} members from {start}");
            }
        }
    }

    /// The three members of a new cluster take even their first snapshots at different places. A
    /// single member uses `policy` unchanged.
    #[test]
    fn a_new_cluster_begins_apart() {
        assert_eq!([0, 1, 2].map(|rank| places(900, rank, 3, 0)[0]), [900, 300, 600]);
        assert_eq!(places(900, 0, 1, 0)[..2], [900, 1800]);
    }

    /// The functions also work with the smallest and the largest policy.
    #[test]
    fn distance_handles_extreme_policies() {
        assert_eq!(distance(1, Index(7), 2, 3), 1);
        assert_eq!(distance(u64::MAX, Index(7), 0, 3), u64::MAX);
        assert_eq!(distance_in_bytes(u64::MAX, 1, 1), u64::MAX);
        assert_eq!(distance_in_bytes(800, 250, 1000), 500);
        assert_eq!(distance_in_bytes(800, 1000, 1000), 800);
    }
}
