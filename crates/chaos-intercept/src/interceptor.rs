//! The thread pool that handles seccomp user notifications.
//!
//! A call may block for a long time, as a hanging sync or a blocking `connect` does. Each call
//! therefore occupies one thread, while another waits for the next call.

use std::io;
use std::sync::Arc;
use std::sync::Once;
use std::time::Instant;

use parking_lot::Mutex;
use rustix::io::Errno;

use crate::attempts::{INTERRUPTION_WINDOW, PendingCalls};
use crate::caller::{Caller, Reply};
use crate::connect::Connections;
use crate::disk::RunningDisk;
use crate::filter::Call;
use crate::print_error;
use crate::processes::await_idle_threads;
use crate::sys::Listener;

/// A message for the node's logs. An application that needs these calls exits with an error that
/// does not mention the filter.
const NO_ASYNCHRONOUS_IO: &str = "the seccomp filter for disk faults rejects AIO and io_uring, because \
     it cannot see their operations";

/// The maximum number of concurrent calls. Additional calls queue in the kernel.
const THREADS_MAX: usize = 1024;
const IDLE_THREADS_MAX: usize = 4;

/// Handles the intercepted calls of all the launcher's descendants.
#[derive(Debug)]
pub(crate) struct Interceptor {
    listener: Listener,
    connections: Connections,
    disk: Option<Arc<RunningDisk>>,
    threads: Mutex<ThreadCounts>,
    pending: PendingCalls,
    /// When a signal last interrupted a call before the launcher received it. This cannot be
    /// prevented on any kernel. The call is restarted only if the handler has `SA_RESTART`.
    last_missed: Mutex<Option<Instant>>,
}

#[derive(Debug, Default)]
struct ThreadCounts {
    idle: usize,
    busy: usize,
}

impl Interceptor {
    /// Starts the first thread. The pool runs until the process exits.
    pub(crate) fn start(
        listener: Listener,
        connections: Connections,
        disk: Option<Arc<RunningDisk>>,
    ) -> io::Result<Arc<Self>> {
        let interceptor = Arc::new(Self {
            listener,
            connections,
            disk,
            threads: Mutex::default(),
            pending: PendingCalls::default(),
            last_missed: Mutex::default(),
        });
        interceptor.add_thread(&mut interceptor.threads.lock())?;
        Ok(interceptor)
    }

    /// Whether a signal may have interrupted a call recently enough to explain an exit.
    pub(crate) fn was_just_interrupted(&self) -> bool {
        let exit = Instant::now();
        // The thread that detects the interruption may not have run yet.
        await_idle_threads();
        self.last_missed.lock().is_some_and(|at| exit < at + INTERRUPTION_WINDOW)
            || (self.listener.is_interruptible && self.pending.has_outstanding(exit))
    }

    fn add_thread(self: &Arc<Self>, threads: &mut ThreadCounts) -> io::Result<()> {
        let this = Arc::clone(self);
        std::thread::Builder::new().spawn(move || this.serve())?;
        threads.idle += 1;
        Ok(())
    }

    fn serve(self: &Arc<Self>) {
        loop {
            let call = match self.listener.receive() {
                Ok(call) => call,
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    *self.last_missed.lock() = Some(Instant::now());
                    continue;
                }
                Err(error) => {
                    print_error(&format!("could not receive a seccomp notification: {error}"));
                    return;
                }
            };
            let mut threads = self.threads.lock();
            threads.idle -= 1;
            threads.busy += 1;
            if threads.idle == 0 && threads.busy < THREADS_MAX {
                // If spawning fails, the next call waits for a busy thread.
                self.add_thread(&mut threads).ok();
            }
            drop(threads);

            let kind = Call::from_number(call.data.nr);
            self.pending.attempt(&self.listener, call, |caller| self.on_call(kind, caller));

            let mut threads = self.threads.lock();
            threads.busy -= 1;
            if threads.idle >= IDLE_THREADS_MAX {
                return;
            }
            threads.idle += 1;
        }
    }

    fn on_call(&self, call: Option<Call>, caller: &Caller<'_>) -> Reply {
        match (call, &self.disk) {
            // A kernel without these features also returns ENOSYS and EOPNOTSUPP, so applications
            // fall back to other calls.
            (Some(Call::IoUring | Call::AioSetup), _) => {
                static PRINTED: Once = Once::new();
                PRINTED.call_once(|| print_error(NO_ASYNCHRONOUS_IO));
                Reply::Fail(Errno::NOSYS)
            }
            (Some(Call::FastOpen), _) => Reply::Fail(Errno::OPNOTSUPP),
            (Some(Call::Connect), _) => self.connections.on_connect(caller),
            (Some(Call::Disk(call)), Some(disk)) => disk.on_call(call, caller),
            (Some(Call::Disk(_)) | None, _) => {
                unreachable!("the filter does not intercept {call:?}")
            }
        }
    }
}
