//! Reads the kernel's memory accounting, and calls the allocators. The rules are in
//! [`raft_replica::driver`].

pub(crate) mod budget;
pub(crate) mod gauge;
#[cfg(feature = "mimalloc")]
mod purge;
mod release;
mod scavenger;
pub(crate) mod usage;

/// With its default settings, the system allocator returns memory by itself.
#[cfg(not(feature = "mimalloc"))]
mod purge {
    pub(super) fn is_needed() -> bool {
        false
    }

    pub(super) fn own_segments() -> impl Future<Output = ()> {
        std::future::ready(())
    }

    pub(super) fn unowned_segments() {}

    pub(super) fn large_blocks() {}
}
