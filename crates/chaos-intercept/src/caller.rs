//! A thread that waits in an intercepted call: its arguments, its memory and its files.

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

/// The answer to a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The kernel executes the call.
    Continue,
    Return(i32),
    Fail(Errno),
}

/// A thread that waits for the answer to a call.
#[derive(Debug)]
pub(crate) struct Caller<'a> {
    listener: &'a Listener,
    call: libc::seccomp_notif,
    is_answered: Cell<bool>,
    pub(crate) progress: RefCell<Progress>,
}

impl<'a> Caller<'a> {
    pub(crate) fn new(
        listener: &'a Listener,
        call: libc::seccomp_notif,
        progress: Progress,
    ) -> Self {
        Self { listener, call, is_answered: Cell::new(false), progress: progress.into() }
    }

    /// An argument that is an address or a size.
    pub(crate) fn word(&self, place: usize) -> u64 {
        self.call.data.args[place]
    }

    /// An argument of type `int`.
    #[expect(clippy::cast_possible_truncation, reason = "the kernel ignores the upper half too")]
    pub(crate) fn int(&self, place: usize) -> i32 {
        self.word(place) as i32
    }

    /// Whether the thread still waits. If not, it was killed or interrupted, and errors in reading
    /// its state mean nothing.
    pub(crate) fn is_waiting(&self) -> bool {
        self.listener.is_waiting(self.call.id)
    }

    /// Whether the thread has received a reply.
    pub(crate) fn is_answered(&self) -> bool {
        self.is_answered.get()
    }

    /// Whether the thread has left the call without a reply, and may have survived that.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.listener.is_interruptible && !self.is_answered() && !self.is_waiting()
    }

    /// Whether the thread runs on after an interruption: it is neither killed nor stopped.
    pub(crate) fn has_moved_on(&self) -> bool {
        const HALTING: u64 = (1 << (libc::SIGKILL - 1)) | (1 << (libc::SIGSTOP - 1));
        let runs = || {
            let pending = self.status("ShdPnd").unwrap_or_default();
            u64::from_str_radix(&pending, 16).is_ok_and(|signals| signals & HALTING == 0)
                && self.status("State").is_ok_and(|state| state.starts_with(['R', 'S', 'D']))
        };
        if !self.is_interrupted() || !runs() {
            return false;
        }
        // For a moment, SIGSTOP is no longer pending, and has not stopped the thread yet.
        std::thread::park_timeout(Duration::from_millis(1));
        runs()
    }

    /// A path in the thread's directory in `/proc`.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.call.pid).into()
    }

    /// Reads the thread's memory up to the limit, or to the end of the mapping.
    pub(crate) fn memory(&self, address: u64, bytes_max: usize) -> io::Result<Vec<u8>> {
        let memory = File::open(self.path("mem"))?;
        let mut bytes = vec![0; bytes_max];
        let length = memory.read_at(&mut bytes, address).unwrap_or(0);
        bytes.truncate(length);
        Ok(bytes)
    }

    /// The value of a line of the thread's `status`.
    pub(crate) fn status(&self, key: &str) -> io::Result<String> {
        let status = fs::read(self.path("status"))?;
        let status = String::from_utf8_lossy(&status);
        let value = status.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'));
        Ok(value.ok_or(io::ErrorKind::InvalidData)?.trim().to_owned())
    }

    /// Duplicates a descriptor of the thread.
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

    /// Gives an open file to the thread, and returns the answer to its `open`.
    pub(crate) fn add_file(&self, file: BorrowedFd<'_>, open_flags: i32) -> Reply {
        let flags = (open_flags & libc::O_CLOEXEC).cast_unsigned();
        match self.listener.add_file(self.call.id, file, flags) {
            Ok(fd) => Reply::Return(fd),
            Err(error) => Reply::Fail(Errno::from_io_error(&error).unwrap_or(Errno::MFILE)),
        }
    }

    /// Sends a reply, unless the thread has one already.
    pub(crate) fn answer(&self, reply: Reply) {
        const CONTINUE: u32 = 1;
        if self.is_answered() {
            return;
        }
        let (val, error, flags) = match reply {
            Reply::Continue => (0, 0, CONTINUE),
            Reply::Return(value) => (value.into(), 0, 0),
            Reply::Fail(errno) => (0, -errno.raw_os_error(), 0),
        };
        let response = libc::seccomp_notif_resp { id: self.call.id, val, error, flags };
        // This fails only if the thread was killed or interrupted meanwhile.
        self.is_answered.set(self.listener.send(response).is_ok());
    }
}
