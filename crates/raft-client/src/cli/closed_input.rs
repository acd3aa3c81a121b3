//! Finds out whether the program was started with a closed standard input.
//!
//! Before `main`, the standard library opens `/dev/null` in place of a closed standard input, and
//! then it looks empty. So this module looks earlier: the system calls the functions in the section
//! `.init_array` first.

use std::os::fd::BorrowedFd;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::io::{Errno, fcntl_getfd};

static IS_CLOSED: AtomicBool = AtomicBool::new(false);

#[expect(unsafe_code, reason = "only this section is run before the standard library")]
#[cfg(target_os = "linux")]
#[used]
#[unsafe(link_section = ".init_array")]
static PROBE: extern "C" fn() = probe;

#[expect(unsafe_code, reason = "the descriptor may be closed, and there is no safe way to say so")]
extern "C" fn probe() {
    // SAFETY: the system only looks the number up, and nothing keeps the descriptor.
    let input = unsafe { BorrowedFd::borrow_raw(0) };
    IS_CLOSED.store(fcntl_getfd(input) == Err(Errno::BADF), Ordering::Relaxed);
}

/// Whether standard input was closed when the program started.
pub(super) fn is_closed() -> bool {
    IS_CLOSED.load(Ordering::Relaxed)
}
