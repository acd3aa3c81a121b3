//! Handles system call restarts by carrying state across the attempts of an interrupted call.
//!
//! Before Linux 5.19, a signal interrupts a call even while the launcher is handling it, and the
//! reply is lost. If the kernel restarts the call, or the application retries it after EINTR, it
//! arrives as a new call. Calls with the same thread and syscall number are therefore serialized,
//! and a call whose reply was lost passes its [`Progress`] to the next one. That may still be an
//! unrelated call, so a reply is reused only for the same socket or file.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::caller::{Caller, Reply};
use crate::sys::Listener;

/// A node exit within this time of an interrupted call may have been caused by it.
pub(crate) const INTERRUPTION_WINDOW: Duration = Duration::from_secs(1);

/// The work done by earlier attempts of a call.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// When the injected sync delay expires.
    pub(crate) slowed_until: Option<Instant>,
    /// The number of attempts interrupted while the launcher was reading the file.
    pub(crate) interrupted_copies: u32,
    /// The inode of the socket that the launcher has connected, and the result.
    pub(crate) connected: Option<(u64, Reply)>,
    /// The file opened by the launcher, and the `open` flags.
    pub(crate) opened: Option<(OpenedFile, i32)>,
    interrupted_at: Option<Instant>,
}

/// A file that the launcher has opened for a caller.
#[derive(Debug)]
pub(crate) enum OpenedFile {
    InLauncher(OwnedFd),
    /// The descriptor is installed in the caller, which has not received its number yet.
    InCaller(i32),
}

/// Calls awaiting a reply, keyed by thread and syscall number.
#[derive(Debug, Default)]
pub(crate) struct PendingCalls(Mutex<BTreeMap<(u32, i32), Arc<PendingCall>>>);

#[derive(Debug, Default)]
struct PendingCall {
    /// The ID of the latest attempt. The kernel assigns increasing IDs.
    latest: AtomicU64,
    /// Locked during an attempt.
    progress: Mutex<Progress>,
}

impl PendingCalls {
    /// Waits for earlier attempts of the call, then runs the handler and sends its reply.
    pub(crate) fn attempt(
        &self,
        listener: &Listener,
        call: libc::seccomp_notif,
        handler: impl FnOnce(&Caller<'_>) -> Reply,
    ) {
        let pending = Arc::clone(self.0.lock().entry((call.pid, call.data.nr)).or_default());
        pending.latest.fetch_max(call.id, Ordering::Relaxed);
        let mut progress = pending.progress.lock();
        // Without this shortcut, frequent signals would queue attempts faster than they complete.
        let is_superseded = call.id < pending.latest.load(Ordering::Relaxed);
        if !is_superseded {
            let caller = Caller::new(listener, call, std::mem::take(&mut progress));
            caller.respond(handler(&caller));
            if caller.is_interrupted() {
                let interrupted_at = Some(Instant::now());
                *progress = Progress { interrupted_at, ..caller.progress.take() };
            }
        }
        drop(progress);
        drop(pending);
        self.remove_finished();
    }

    /// Whether a call is in progress, or was interrupted shortly before `time` and not retried.
    pub(crate) fn has_outstanding(&self, time: Instant) -> bool {
        self.0.lock().values().any(|pending| match pending.progress.try_lock() {
            Some(progress) => {
                progress.interrupted_at.is_some_and(|at| time < at + INTERRUPTION_WINDOW)
            }
            None => true,
        })
    }

    fn remove_finished(&self) {
        self.0.lock().retain(|(thread, _), pending| {
            let Some(idle) = Arc::get_mut(pending) else { return true };
            // A stopped thread may restart its call arbitrarily late.
            idle.progress.get_mut().interrupted_at.is_some_and(|at| {
                at.elapsed() < INTERRUPTION_WINDOW || Path::new(&format!("/proc/{thread}")).exists()
            })
        });
    }
}
