//! Detects whether the process was started with standard input closed.
//!
//! Before `main`, the standard library reopens a closed standard input as `/dev/null`, which makes
//! it look empty. This module checks earlier, from an `.init_array` constructor.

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
    // SAFETY: the kernel only looks up the number, and the descriptor is not retained.
    let input = unsafe { BorrowedFd::borrow_raw(0) };
    IS_CLOSED.store(fcntl_getfd(input) == Err(Errno::BADF), Ordering::Relaxed);
}

/// Whether standard input was closed at startup.
pub(super) fn is_closed() -> bool {
    IS_CLOSED.load(Ordering::Relaxed)
}
