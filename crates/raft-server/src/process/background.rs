//! Lowers the priority of background threads.

/// The nice increment. At 10, the thread receives about a tenth of the CPU time of competing
/// threads, and all of it otherwise. A larger value risks priority inversion: a thread that is
/// descheduled while holding an allocator lock delays every thread that needs it.
const NICE_INCREMENT: i32 = 10;

/// Lowers the calling thread's priority below that of the replica and the WAL writer. This is
/// irreversible without privileges, and child threads inherit it, so clients must never wait for
/// this thread.
pub(crate) fn lower_priority() {
    // On Linux, each thread has its own nice value.
    if let Err(error) = rustix::process::nice(NICE_INCREMENT) {
        tracing::debug!(%error, "could not lower the priority of a background thread");
    }
}
