//! Access to the arguments, memory and files of a thread blocked in an intercepted system call.

use std::cell::{Cell, RefCell};
use std::fs::{self, File};
use std::io;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use crate::attempts::Progress;
use crate::sys::Listener;

/// The reply to an intercepted call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The kernel executes the call.
    Continue,
    Return(i32),
    Fail(Errno),
}

/// A thread blocked in an intercepted call.
#[derive(Debug)]
pub(crate) struct Caller<'a> {
    listener: &'a Listener,
    call: libc::seccomp_notif,
    has_reply: Cell<bool>,
    pub(crate) progress: RefCell<Progress>,
}

impl<'a> Caller<'a> {
    pub(crate) fn new(
        listener: &'a Listener,
        call: libc::seccomp_notif,
        progress: Progress,
    ) -> Self {
        Self { listener, call, has_reply: Cell::new(false), progress: progress.into() }
    }

    /// A pointer or size argument.
    pub(crate) fn arg(&self, index: usize) -> u64 {
        self.call.data.args[index]
    }

    /// An argument of type `int`.
    #[expect(clippy::cast_possible_truncation, reason = "the kernel ignores the upper half too")]
    pub(crate) fn int_arg(&self, index: usize) -> i32 {
        self.arg(index) as i32
    }

    /// Whether the thread is still blocked. If not, it was killed or interrupted, and errors from
    /// reading its state are meaningless.
    pub(crate) fn is_waiting(&self) -> bool {
        self.listener.is_waiting(self.call.id)
    }

    /// Whether the thread has received a reply.
    pub(crate) fn has_reply(&self) -> bool {
        self.has_reply.get()
    }

    /// Whether the thread left the call without a reply, and may still be alive.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.listener.is_interruptible && !self.has_reply() && !self.is_waiting()
    }

    /// Whether the thread kept running after an interruption, rather than being killed or stopped.
    pub(crate) fn has_resumed(&self) -> bool {
        const STOP_SIGNALS: u64 = (1 << (libc::SIGKILL - 1)) | (1 << (libc::SIGSTOP - 1));
        let is_running = || {
            let pending = self.status("ShdPnd").unwrap_or_default();
            u64::from_str_radix(&pending, 16).is_ok_and(|signals| signals & STOP_SIGNALS == 0)
                && self.status("State").is_ok_and(|state| state.starts_with(['R', 'S', 'D']))
        };
        if !self.is_interrupted() || !is_running() {
            return false;
        }
        // There is a short window in which SIGSTOP is no longer pending but has not yet stopped the
        // thread.
        std::thread::park_timeout(Duration::from_millis(1));
        is_running()
    }

    /// A path in the thread's `/proc` directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.call.pid).into()
    }

    /// Reads the thread's memory up to the limit, or to the end of the mapping.
    pub(crate) fn read_memory(&self, address: u64, bytes_max: usize) -> io::Result<Vec<u8>> {
        let memory = File::open(self.path("mem"))?;
        let mut bytes = vec![0; bytes_max];
        let length = memory.read_at(&mut bytes, address).unwrap_or(0);
        bytes.truncate(length);
        Ok(bytes)
    }

    /// The value of a field in the thread's `status` file.
    pub(crate) fn status(&self, key: &str) -> io::Result<String> {
        let status = fs::read(self.path("status"))?;
        let status = String::from_utf8_lossy(&status);
        let value = status.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'));
        Ok(value.ok_or(io::ErrorKind::InvalidData)?.trim().to_owned())
    }

    /// Duplicates one of the thread's file descriptors.
    pub(crate) fn duplicate(&self, fd: i32) -> io::Result<OwnedFd> {
        const PIDFD_THREAD: PidfdFlags = PidfdFlags::from_bits_retain(libc::O_EXCL.cast_unsigned());
        let open = |pid, flags| pidfd_open(Pid::from_raw(pid).ok_or(Errno::SRCH)?, flags);
        let owner = match open(self.call.pid.cast_signed(), PIDFD_THREAD) {
            // Before Linux 6.9, only a whole process has a pidfd.
            Err(Errno::INVAL) => {
                open(self.status("Tgid")?.parse().map_err(io::Error::other)?, PidfdFlags::empty())?
            }
            thread => thread?,
        };
        Ok(pidfd_getfd(owner, fd, PidfdGetfdFlags::empty())?)
    }

    /// Installs a file descriptor in the thread and returns the reply to its `open`.
    pub(crate) fn add_file(&self, file: BorrowedFd<'_>, open_flags: i32) -> Reply {
        let flags = (open_flags & libc::O_CLOEXEC).cast_unsigned();
        match self.listener.add_file(self.call.id, file, flags) {
            Ok(fd) => Reply::Return(fd),
            Err(error) => Reply::Fail(Errno::from_io_error(&error).unwrap_or(Errno::MFILE)),
        }
    }

    /// Sends a reply, unless the thread has already received one.
    pub(crate) fn respond(&self, reply: Reply) {
        const CONTINUE: u32 = 1;
        if self.has_reply() {
            return;
        }
        let (val, error, flags) = match reply {
            Reply::Continue => (0, 0, CONTINUE),
            Reply::Return(value) => (value.into(), 0, 0),
            Reply::Fail(errno) => (0, -errno.raw_os_error(), 0),
        };
        let response = libc::seccomp_notif_resp { id: self.call.id, val, error, flags };
        // This fails only if the thread was killed or interrupted in the meantime.
        self.has_reply.set(self.listener.send(response).is_ok());
    }
}
