//! Safe wrappers for system calls that no library covers. All of the crate's `unsafe` code is here.

#![expect(unsafe_code, reason = "nix, rustix and seccompiler do not wrap seccomp notifications")]

use std::fs::File;
use std::os::fd::{AsFd as _, AsRawFd as _, BorrowedFd, FromRawFd as _, OwnedFd, RawFd};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::{io, mem, ptr};

use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal};
use seccompiler::sock_filter;

/// Receives and replies to intercepted calls; see `seccomp_unotify(2)`.
#[derive(Debug)]
pub(crate) struct Listener {
    fd: OwnedFd,
    /// Whether any signal interrupts a call that the listener has received, as before Linux 5.19.
    /// Otherwise only a fatal signal does.
    pub(crate) is_interruptible: bool,
}

impl Listener {
    /// Installs a filter for the calling thread and its future children. Fails with EINVAL before
    /// Linux 5.9.
    pub(crate) fn install(filter: &[sock_filter]) -> io::Result<Self> {
        prctl::set_no_new_privs()?;
        let is_unknown = |error: &io::Error| error.raw_os_error() == Some(libc::EINVAL);
        let listener = match Self::open(filter, libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV) {
            Ok(fd) => Self { fd, is_interruptible: false },
            Err(error) if is_unknown(&error) => {
                Self { fd: Self::open(filter, 0)?, is_interruptible: true }
            }
            Err(error) => return Err(error),
        };
        // Probe for the newest ioctl that the launcher needs. No call is pending, so a kernel that
        // supports it returns ENOENT.
        match listener.add_file(0, listener.fd.as_fd(), 0) {
            Err(error) if is_unknown(&error) => Err(error),
            _ => Ok(listener),
        }
    }

    fn open(filter: &[sock_filter], flags: libc::c_ulong) -> io::Result<OwnedFd> {
        let len = u16::try_from(filter.len()).map_err(io::Error::other)?;
        let program = libc::sock_fprog { len, filter: filter.as_ptr().cast_mut().cast() };
        let mode = libc::c_ulong::from(libc::SECCOMP_SET_MODE_FILTER);
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | flags;
        // SAFETY: `program` points to `len` instructions in the kernel's layout. The kernel only
        // reads them, and only during the call.
        let fd = unsafe { libc::syscall(libc::SYS_seccomp, mode, flags, &raw const program) };
        let fd = check_errno(RawFd::try_from(fd).unwrap_or(-1))?;
        // SAFETY: the call returned a new descriptor, which has no other owner.
        Ok(unsafe { OwnedFd::from_raw_fd(fd) })
    }

    /// Waits for the next call.
    pub(crate) fn receive(&self) -> io::Result<libc::seccomp_notif> {
        // SAFETY: the structure consists of integers, and the kernel requires it to be zero.
        let mut call: libc::seccomp_notif = unsafe { mem::zeroed() };
        // SAFETY: this request takes a `seccomp_notif`.
        unsafe { self.ioctl(libc::SECCOMP_IOCTL_NOTIF_RECV, &mut call) }?;
        Ok(call)
    }

    /// Whether the calling thread is still waiting for the reply.
    pub(crate) fn is_waiting(&self, mut id: u64) -> bool {
        // SAFETY: this request takes a `u64`.
        unsafe { self.ioctl(libc::SECCOMP_IOCTL_NOTIF_ID_VALID, &mut id) }.is_ok()
    }

    /// Replies to a call.
    pub(crate) fn send(&self, mut response: libc::seccomp_notif_resp) -> io::Result<()> {
        // SAFETY: this request takes a `seccomp_notif_resp`.
        unsafe { self.ioctl(libc::SECCOMP_IOCTL_NOTIF_SEND, &mut response) }.map(drop)
    }

    /// Installs a file descriptor in the intercepted process and returns its number there.
    pub(crate) fn add_file(&self, id: u64, file: BorrowedFd<'_>, flags: u32) -> io::Result<RawFd> {
        let srcfd = file.as_raw_fd().cast_unsigned();
        let mut add =
            libc::seccomp_notif_addfd { id, flags: 0, srcfd, newfd: 0, newfd_flags: flags };
        // SAFETY: this request takes a `seccomp_notif_addfd`.
        unsafe { self.ioctl(libc::SECCOMP_IOCTL_NOTIF_ADDFD, &mut add) }
    }

    /// # Safety
    ///
    /// `T` must be the type that the request reads or writes.
    unsafe fn ioctl<T>(&self, request: libc::Ioctl, argument: &mut T) -> io::Result<i32> {
        loop {
            // SAFETY: the descriptor is open, and the caller vouches for the type.
            match check_errno(unsafe {
                libc::ioctl(self.fd.as_raw_fd(), request, ptr::from_mut(argument))
            }) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => (),
                result => return result,
            }
        }
    }
}

fn check_errno(result: i32) -> io::Result<i32> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}

/// Whether this file range has dirty pages that have not reached the disk yet. Always false before
/// Linux 6.5, and on file systems that do not report it.
pub(crate) fn is_dirty(file: &File, offset: u64, length: u64) -> bool {
    const CACHESTAT: libc::c_long = 451;
    let range = [offset, length];
    let mut pages = [0_u64; 5];
    // SAFETY: both arrays have the layout of the kernel's structures, which it uses only during the
    // call.
    let result =
        unsafe { libc::syscall(CACHESTAT, file.as_raw_fd(), &raw const range, &raw mut pages, 0) };
    let [_cached, dirty, in_writeback, _evicted, _recently_evicted] = pages;
    result == 0 && dirty + in_writeback > 0
}

/// Makes a command start with no signals blocked, and die with the thread that spawns it.
pub(crate) fn prepare_child(command: &mut Command) {
    let hook = || {
        prctl::set_pdeathsig(Signal::SIGKILL)?;
        Ok(SigSet::empty().thread_set_mask()?)
    };
    // SAFETY: the hook runs between fork and exec. It makes two system calls, and neither allocates
    // nor takes a lock.
    unsafe { command.pre_exec(hook) };
}

/// Restores a signal's default action.
pub(crate) fn reset_signal(number: i32) {
    // SAFETY: the default action runs no code of this process.
    unsafe { libc::signal(number, libc::SIG_DFL) };
}

/// Sends a signal to the calling thread, and unblocks only this signal. It may be a real-time
/// signal.
pub(crate) fn raise_unblocked(number: i32) {
    let mut mask = *SigSet::all().as_ref();
    // SAFETY: `mask` is an initialized set, and the calls keep no pointer to it.
    unsafe {
        libc::sigdelset(&raw mut mask, number);
        libc::pthread_sigmask(libc::SIG_SETMASK, &raw const mask, ptr::null_mut());
        libc::raise(number);
    }
}
