//! Prepares every test binary that links this crate, so that its tests do not depend on the user's
//! environment or on the size of the machine.
//!
//! libtest has no hook for this, so the code runs as a constructor, before `main`.

#![expect(unsafe_code, reason = "a constructor that changes the environment")]

use std::env;

use nix::sys::resource::{Resource, getrlimit, setrlimit};

use crate::{cpu, watchdog};

/// Variables with which a user may have configured the binaries under test, or their connections.
const USER_SETTINGS: [&str; 9] = [
    "RAFT_",
    "MALLOC_CONF",
    "CHAOS_",
    "ETCD_",
    "ETCDCTL_",
    "RUST_LOG",
    "HTTP_PROXY",
    "HTTPS_PROXY",
    "ALL_PROXY",
];

/// The subset that configures the tests themselves.
const TEST_SETTINGS: [&str; 6] = [
    "RAFT_CONNECTION_THREADS",
    "RAFT_ETCD_SEEDS",
    "RAFT_JSON_SEEDS",
    "RAFT_MUTANT",
    "RAFT_TEST_NO_SKIP",
    watchdog::TIMEOUT_VARIABLE,
];

/// Most tests wait for processes and timeouts, so one thread per core would leave the machine idle.
const THREADS_PER_CORE: u32 = 5;

/// With a single thread, libtest runs the tests on the main thread, which the watchdog ignores.
const THREADS_MIN: usize = 2;

/// All tests in a binary share its file descriptor limit, which may be as low as 1024.
const THREADS_MAX: usize = 16;

// SAFETY: `prepare` has the signature of a constructor, and needs nothing that `main` initializes.
#[used]
#[unsafe(link_section = ".init_array")]
static PREPARE: extern "C" fn() = prepare;

extern "C" fn prepare() {
    for (name, _) in env::vars_os() {
        if is_user_setting(&name.to_string_lossy().to_uppercase()) {
            // SAFETY: The process has no other thread yet.
            unsafe { env::remove_var(name) };
        }
    }

    let threads = cpu::scaled(THREADS_PER_CORE).clamp(THREADS_MIN, THREADS_MAX);
    let defaults = [
        ("RUST_TEST_THREADS", threads),
        // By default, a node derives this number from its cores and memory.
        ("RAFT_CONNECTION_THREADS", 0),
        // For the nodes whose cluster file does not come from the harness.
        ("RAFT_TEST_SMALL_SEGMENTS", 1),
    ];
    for (name, value) in defaults {
        if env::var_os(name).is_none() {
            // SAFETY: The process has no other thread: those of the measurement have been joined.
            unsafe { env::set_var(name, value.to_string()) };
        }
    }

    // An embedded server raises this limit too. No test may depend on whether one has run before.
    let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap();
    setrlimit(Resource::RLIMIT_NOFILE, hard, hard).unwrap_or_default();

    watchdog::start();
}

fn is_user_setting(name: &str) -> bool {
    USER_SETTINGS.iter().any(|prefix| name.starts_with(prefix)) && !TEST_SETTINGS.contains(&name)
}
