//! Divides a disk between the snapshots and the WAL, so that a node never fills it by itself.
//!
//! Only a snapshot frees WAL space, and only a new entry deletes keys. A node that ran out of space
//! for either could never shrink again. At worst, its disk holds:
//!
//! | files | share |
//! |---|---|
//! | three snapshots: the newest, the next, and one that is being sent | 3 × 1/6 |
//! | the log since the newest snapshot | 1/4 |
//! | unused parts of the oldest and the newest segment, and the spare | 3 × 1/16 |
//!
//! If the WAL is on another file system, its shares are those of that one. The rest of each stays
//! unused, because two ZFS datasets or btrfs subvolumes may draw on the same space.

/// The disk space that a node may use, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DiskBudget(pub u64);

/// A node's share of its file system.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskShare {
    /// The space without any other files.
    pub size: DiskBudget,
    /// The space that other files leave: the node's own files, and the free space.
    pub available: DiskBudget,
    /// Likewise for the WAL, which may be on another file system.
    pub wal: DiskBudget,
}

const SEGMENT_BYTES_MIN: u64 = 64 << 10;

impl Default for DiskBudget {
    fn default() -> Self {
        Self::UNLIMITED
    }
}

impl DiskShare {
    pub const UNLIMITED: Self = Self::dedicated(DiskBudget::UNLIMITED);

    /// A file system without other files.
    pub const fn dedicated(size: DiskBudget) -> Self {
        Self::crowded(size, size)
    }

    /// A file system that holds both the snapshots and the WAL.
    pub const fn crowded(size: DiskBudget, available: DiskBudget) -> Self {
        Self { size, available, wal: available }
    }
}

impl DiskBudget {
    pub const UNLIMITED: Self = Self(u64::MAX);

    /// The budget of a node whose files have these sizes. Segments from a time with more space can
    /// exceed the WAL's 7/16, and a snapshot cannot use that excess.
    pub fn available(free: u64, snapshots: u64, wal: u64) -> Self {
        let for_snapshots = free.saturating_add(snapshots);
        Self(for_snapshots.saturating_add(wal.min(for_snapshots / 9 * 7)))
    }

    /// The free space with which a node whose files have these sizes has a quota for a slightly
    /// larger state.
    pub fn reserve(state: u64, snapshots: u64, wal: u64) -> u64 {
        let needed = 6 * (state + state / 16 + (1 << 20));
        needed.saturating_sub(snapshots + wal.min(needed / 16 * 7))
    }

    /// The limit for the state and its saved history together.
    pub(crate) const fn snapshot_bytes_max(self) -> u64 {
        self.0 / 6
    }

    /// The limit for the log.
    pub(crate) const fn log_bytes_max(self) -> u64 {
        self.0 / 4
    }

    /// The limit for the state, rounded down so that it prints compactly.
    pub const fn quota(self) -> u64 {
        let bytes = self.snapshot_bytes_max();
        if bytes < 1 << 20 { bytes >> 10 << 10 } else { bytes >> 20 << 20 }
    }

    /// The limit for a WAL segment. It is a power of two, so that it rarely changes.
    pub fn segment_bytes_max(self) -> u64 {
        1 << (self.0 / 16).max(SEGMENT_BYTES_MIN).ilog2()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reserve_keeps_the_quota_above_the_state() {
        const MIB: u64 = 1 << 20;
        for state in [0, 15 * MIB, 1024 * MIB] {
            for (snapshots, wal) in [(0, 0), (state, MIB), (state, 100 * state)] {
                let free = DiskBudget::reserve(state, snapshots, wal);
                assert!(state <= DiskBudget::available(free, snapshots, wal).quota());
            }
        }
    }

    #[test]
    fn a_wal_counts_only_up_to_its_share() {
        assert_eq!(DiskBudget::available(500, 400, 100), DiskBudget(1000));
        assert_eq!(DiskBudget::available(500, 400, 700), DiskBudget(1600));
        assert_eq!(DiskBudget::available(500, 400, 5000), DiskBudget(1600));
    }
}
