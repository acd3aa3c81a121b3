//! Lowers the priority of threads whose work can wait.

/// The increase of the thread's nice value. With 10, the thread gets about a tenth of the processor
/// time of other threads while they compete for it, and all of it otherwise. A larger value would
/// be too much: a thread that waits for the processor while it holds a lock of the allocator delays
/// all threads that need this lock.
const NICER: i32 = 10;

/// Lowers the priority of the calling thread below that of the replica and the log's writer. Without
/// privileges, the thread cannot raise it again, and its child threads inherit it. So no client may
/// ever wait for this thread.
pub(crate) fn lower_priority() {
    // On Linux, each thread has its own nice value.
    if let Err(error) = rustix::process::nice(NICER) {
        tracing::debug!(%error, "could not lower the priority of a background thread");
    }
}
