//! Probes this machine's capabilities, and emulates more restricted machines.

use std::path::Path;
use std::sync::LazyLock;
use std::{env, fs, panic, thread};

use chaos_intercept::{check_disks, check_links, check_syncs};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use test_support::{has_python, skip};

use crate::node::LAUNCHER_BINARY;

/// Whether a launcher can simulate a disk. Otherwise the test is skipped.
pub(crate) fn has_disks() -> bool {
    static PROBE: LazyLock<Result<(), String>> =
        LazyLock::new(|| check_disks(Path::new(LAUNCHER_BINARY), &env::temp_dir()));
    PROBE.as_ref().map_err(skip).is_ok()
}

/// Whether a launcher can redirect connections. Otherwise the test is skipped.
fn has_links() -> bool {
    static PROBE: LazyLock<Result<(), String>> =
        LazyLock::new(|| check_links(Path::new(LAUNCHER_BINARY)));
    PROBE.as_ref().map_err(skip).is_ok()
}

pub(crate) fn has_python_and_disks() -> bool {
    has_python() && has_disks()
}

pub(crate) fn has_python_and_links() -> bool {
    has_python() && has_links()
}

/// A system call that fails, as in a container or on an older kernel.
pub(crate) struct Restriction {
    call: libc::c_long,
    /// The call fails only if its second argument has all of these bits.
    bits: u64,
    errno: i32,
}

pub(crate) const BEFORE_LINUX_5_19: Restriction = Restriction {
    call: libc::SYS_seccomp,
    bits: libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
    errno: libc::EINVAL,
};
const BEFORE_LINUX_5_9: Restriction = Restriction {
    call: libc::SYS_ioctl,
    bits: 0x4018_2103, // SECCOMP_IOCTL_NOTIF_ADDFD, whose type depends on the C library
    errno: libc::EINVAL,
};
const BEFORE_LINUX_5_0: Restriction =
    Restriction { bits: libc::SECCOMP_FILTER_FLAG_NEW_LISTENER, ..BEFORE_LINUX_5_19 };
const NO_SECCOMP: Restriction =
    Restriction { call: libc::SYS_seccomp, bits: 0, errno: libc::EPERM };
const DOCKER: Restriction =
    Restriction { call: libc::SYS_pidfd_getfd, bits: 0, errno: libc::EPERM };

impl Restriction {
    /// Runs a function on a new thread with this restriction. Its child processes inherit it.
    pub(crate) fn apply<T: Send>(&self, function: impl FnOnce() -> T + Send) -> T {
        let has_bits = SeccompCmpOp::MaskedEq(self.bits);
        let condition = SeccompCondition::new(1, SeccompCmpArgLen::Dword, has_bits, self.bits);
        let rules = [(self.call, vec![SeccompRule::new(vec![condition.unwrap()]).unwrap()])];
        let fails = SeccompAction::Errno(self.errno.cast_unsigned());
        let arch = env::consts::ARCH.try_into().unwrap();
        let filter = SeccompFilter::new(rules.into(), SeccompAction::Allow, fails, arch).unwrap();
        let restricted = || {
            seccompiler::apply_filter(&BpfProgram::try_from(filter).unwrap()).unwrap();
            function()
        };
        thread::scope(|scope| scope.spawn(restricted).join())
            .unwrap_or_else(|payload| panic::resume_unwind(payload))
    }
}

#[test]
fn disks_need_neither_pidfd_getfd_nor_linux_5_19() {
    if !has_disks() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    for restriction in [DOCKER, BEFORE_LINUX_5_19] {
        assert_eq!(
            restriction.apply(|| check_disks(Path::new(LAUNCHER_BINARY), dir.path())),
            Ok(())
        );
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 0, "the probe left files behind");
}

#[test]
fn probes_report_the_missing_capability() {
    if !has_disks() {
        return;
    }
    let links = || check_links(Path::new(LAUNCHER_BINARY)).unwrap_err();
    let syncs = || check_syncs(Path::new(LAUNCHER_BINARY), &env::temp_dir()).unwrap_err();
    let text = DOCKER.apply(links);
    assert!(text.starts_with("this machine forbids pidfd_getfd, as Docker does"), "{text}");
    for (restriction, expected) in [
        (BEFORE_LINUX_5_9, "the seccomp filter needs Linux 5.9"),
        (BEFORE_LINUX_5_0, "the seccomp filter needs Linux 5.9"),
        (NO_SECCOMP, "this machine forbids seccomp filters"),
    ] {
        for text in [restriction.apply(links), restriction.apply(syncs)] {
            assert!(text.starts_with(expected), "{text}");
        }
    }
}
