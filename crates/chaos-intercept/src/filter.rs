//! The seccomp-BPF filter that selects which system calls the launcher intercepts.

use std::collections::BTreeMap;

use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule, TargetArch, sock_filter,
};

use crate::Launcher;
use crate::sys::Listener;

/// The types of intercepted system calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Call {
    /// Creates an `io_uring`, whose operations bypass seccomp.
    IoUring,
    /// Creates an AIO context, which can sync without an intercepted call.
    AioSetup,
    Connect,
    /// A send that connects using TCP Fast Open.
    FastOpen,
    Disk(DiskCall),
}

/// System calls that make data durable or truncate a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskCall {
    Fsync,
    Msync,
    Sync,
    Syncfs,
    #[cfg(target_arch = "x86_64")]
    Open,
    #[cfg(target_arch = "x86_64")]
    Creat,
    Truncate,
    Ftruncate,
    Openat,
    Openat2,
    /// The launcher cannot tell which data the named interface makes durable.
    Unsupported(&'static str),
}

/// A syscall number, its type, and optionally an argument index with flags. If flags are given, the
/// call is intercepted only when that argument has one of them set.
type Rule = (libc::c_long, Call, Option<(u8, &'static [i32])>);

/// `O_SYNC` includes the `O_DSYNC` bit.
const SYNCHRONOUS: &[i32] = &[libc::O_DSYNC];
const OPEN_FLAGS: &[i32] = &[libc::O_DSYNC, libc::O_TRUNC];

const RULES: &[Rule] = &[
    (libc::SYS_io_uring_setup, Call::IoUring, None),
    (libc::SYS_connect, Call::Connect, None),
    (libc::SYS_sendto, Call::FastOpen, Some((3, &[libc::MSG_FASTOPEN]))),
    (libc::SYS_sendmsg, Call::FastOpen, Some((2, &[libc::MSG_FASTOPEN]))),
    (libc::SYS_sendmmsg, Call::FastOpen, Some((3, &[libc::MSG_FASTOPEN]))),
    (libc::SYS_fsync, Call::Disk(DiskCall::Fsync), None),
    (libc::SYS_fdatasync, Call::Disk(DiskCall::Fsync), None),
    (libc::SYS_msync, Call::Disk(DiskCall::Msync), Some((2, &[libc::MS_SYNC]))),
    (libc::SYS_sync, Call::Disk(DiskCall::Sync), None),
    (libc::SYS_syncfs, Call::Disk(DiskCall::Syncfs), None),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, Call::Disk(DiskCall::Open), Some((1, OPEN_FLAGS))),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_creat, Call::Disk(DiskCall::Creat), None),
    (libc::SYS_truncate, Call::Disk(DiskCall::Truncate), None),
    (libc::SYS_ftruncate, Call::Disk(DiskCall::Ftruncate), None),
    (libc::SYS_openat, Call::Disk(DiskCall::Openat), Some((2, OPEN_FLAGS))),
    // The flags of this call are in memory, which a filter cannot read.
    (libc::SYS_openat2, Call::Disk(DiskCall::Openat2), None),
    (libc::SYS_io_setup, Call::AioSetup, None),
    (
        libc::SYS_pwritev2,
        Call::Disk(DiskCall::Unsupported("pwritev2 with RWF_SYNC or RWF_DSYNC")),
        Some((5, &[libc::RWF_SYNC, libc::RWF_DSYNC])),
    ),
    (
        libc::SYS_open_by_handle_at,
        Call::Disk(DiskCall::Unsupported("open_by_handle_at with O_SYNC")),
        Some((2, SYNCHRONOUS)),
    ),
];

impl Call {
    /// Classifies a syscall number.
    pub(crate) fn from_number(number: i32) -> Option<Self> {
        let wanted = libc::c_long::from(number);
        RULES.iter().find(|(number, ..)| *number == wanted).map(|(_, call, _)| *call)
    }

    fn is_needed_by(self, launcher: &Launcher) -> bool {
        match self {
            Self::IoUring => true,
            Self::Connect | Self::FastOpen => !launcher.redirects.is_empty(),
            Self::AioSetup | Self::Disk(_) => launcher.disk.is_some(),
        }
    }
}

/// Installs the filter for the calling thread and its future children.
pub(crate) fn install(launcher: &Launcher) -> Result<Listener, String> {
    let arch = match std::env::consts::ARCH {
        "x86_64" => TargetArch::x86_64,
        "aarch64" => TargetArch::aarch64,
        other => {
            return Err(format!("the seccomp filter supports x86_64 and aarch64, not {other}"));
        }
    };
    let program = compile(launcher, arch).expect("the rules are valid");
    Listener::install(&program).map_err(|error| match error.raw_os_error() {
        Some(libc::EINVAL) => "the seccomp filter needs Linux 5.9 or later".to_owned(),
        Some(libc::EBUSY) => {
            "the kernel allows only one seccomp listener, and this process already has one, as on \
             WSL 2 with mirrored networking"
                .to_owned()
        }
        _ => format!("this machine forbids seccomp filters: {error}"),
    })
}

/// Compiles the rules to BPF. The filter kills any process that makes a system call for another
/// architecture, such as 32-bit x86.
fn compile(launcher: &Launcher, arch: TargetArch) -> Result<BpfProgram, BackendError> {
    let mut calls = BTreeMap::new();
    for (number, _, flags) in RULES.iter().filter(|(_, call, _)| call.is_needed_by(launcher)) {
        let (argument, flags) = flags.unwrap_or_default();
        let rules = flags.iter().map(|flag| {
            let flag = u64::from(flag.cast_unsigned());
            let is_set = SeccompCmpOp::MaskedEq(flag);
            let condition = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, is_set, flag)?;
            SeccompRule::new(vec![condition])
        });
        #[cfg(target_pointer_width = "32")]
        let number = &i64::from(*number);
        calls.insert(*number, rules.collect::<Result<_, _>>()?);
    }
    // seccompiler does not support the notify action. `Trace` is a placeholder that the loop below
    // replaces.
    let filter = SeccompFilter::new(calls, SeccompAction::Allow, SeccompAction::Trace(0), arch)?;
    let mut program = REJECT_X32.to_vec();
    program.extend(BpfProgram::try_from(filter)?);
    for instruction in &mut program {
        if instruction.code == RETURN && instruction.k == libc::SECCOMP_RET_TRACE {
            instruction.k = libc::SECCOMP_RET_USER_NOTIF;
        }
    }
    Ok(program)
}

const LOAD_WORD: u16 = 0x20;
const JUMP_IF_AT_LEAST: u16 = 0x35;
const RETURN: u16 = 0x06;

/// The x32 ABI reports the x86-64 architecture but uses higher syscall numbers, so the rules would
/// miss its calls.
const REJECT_X32: [sock_filter; 3] = [
    sock_filter { code: LOAD_WORD, jt: 0, jf: 0, k: 0 },
    sock_filter { code: JUMP_IF_AT_LEAST, jt: 0, jf: 1, k: 0x4000_0000 },
    sock_filter { code: RETURN, jt: 0, jf: 0, k: libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32 },
];
