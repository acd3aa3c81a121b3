//! Handles the intercepted `open` calls: finds the file that a call truncates, and opens files with
//! `O_SYNC` or `O_DSYNC` on behalf of the node.
//!
//! Writes with these flags are durable without a sync call, so the launcher must identify the file.
//! If it passed the call through to the kernel, it would not see the result, and the node could
//! rename the file immediately.

use std::ffi::{CStr, OsStr};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::unistd::geteuid;
use rustix::fs::{Mode, OFlags, ResolveFlags, openat, openat2};
use rustix::io::Errno;

use super::files::{Handle, fd_path};
use crate::attempts::OpenedFile;
use crate::caller::{Caller, Reply};
use crate::filter::DiskCall;

/// Errors that depend only on the request, so the node would get them too.
const REQUEST_ERRORS: [Errno; 8] = [
    Errno::NOENT,
    Errno::EXIST,
    Errno::ACCESS,
    Errno::NOTDIR,
    Errno::ISDIR,
    Errno::INVAL,
    Errno::OPNOTSUPP,
    Errno::NAMETOOLONG,
];

/// Process-relative paths, and their equivalents under `/proc/PID`.
const SELF_PATHS: [(&str, &str); 5] = [
    ("/proc/self", "."),
    ("/proc/thread-self", "."),
    ("/dev/fd", "fd"),
    ("/dev/stdout", "fd/1"),
    ("/dev/stderr", "fd/2"),
];

/// The result of an intercepted `open`.
pub(super) enum OpenOutcome {
    /// A regular file opened for synchronous writes, and the `open` flags.
    File(OpenedFile, i32),
    /// The launcher did not open a file. The caller receives this reply.
    NotOpened(Reply),
}

/// The arguments of `open`, `openat` or `openat2`, or their equivalents for `creat` and `truncate`.
struct OpenRequest {
    dir: i32,
    path_address: u64,
    flags: i32,
    mode: u32,
    /// Only `openat2` has these flags.
    resolve: Option<ResolveFlags>,
}

impl OpenRequest {
    /// Reads the call's arguments. Returns `None` if the kernel will reject them.
    fn read(call: DiskCall, caller: &Caller<'_>) -> io::Result<Option<Self>> {
        let from_args = |dir, first: usize| Self {
            dir,
            path_address: caller.arg(first),
            flags: caller.int_arg(first + 1),
            mode: caller.int_arg(first + 2).cast_unsigned(),
            resolve: None,
        };
        Ok(match call {
            DiskCall::Openat => Some(from_args(caller.int_arg(0), 1)),
            DiskCall::Openat2 => {
                // `struct open_how` has three words: flags, mode and resolve.
                let how = caller.read_memory(caller.arg(2), 24)?;
                let (words, _rest) = how.as_chunks();
                let word = |index: usize| Some(u64::from_ne_bytes(*words.get(index)?));
                let parse = || {
                    Some(Self {
                        flags: word(0)?.try_into().ok()?,
                        mode: word(1)?.try_into().ok()?,
                        resolve: Some(ResolveFlags::from_bits_retain(word(2)?)),
                        ..from_args(caller.int_arg(0), 1)
                    })
                };
                parse()
            }
            #[cfg(target_arch = "x86_64")]
            DiskCall::Open => Some(from_args(libc::AT_FDCWD, 0)),
            _ => {
                Some(Self { flags: libc::O_WRONLY | libc::O_TRUNC, ..from_args(libc::AT_FDCWD, 0) })
            }
        })
    }

    /// Reads the path from the caller's memory. Returns `None` if the kernel will reject it.
    fn path(&self, caller: &Caller<'_>) -> io::Result<Option<PathBuf>> {
        let bytes = caller.read_memory(self.path_address, libc::PATH_MAX as usize)?;
        let path = CStr::from_bytes_until_nul(&bytes).ok();
        Ok(path.map(|path| OsStr::from_bytes(path.to_bytes()).into()))
    }

    fn writes_synchronously(&self) -> bool {
        self.flags & (libc::O_DSYNC | libc::O_PATH) == libc::O_DSYNC
            && self.flags & libc::O_ACCMODE != libc::O_RDONLY
    }
}

/// The existing file that this call truncates, if any.
pub(super) fn truncated_file(call: DiskCall, caller: &Caller<'_>) -> io::Result<Option<Handle>> {
    let truncates =
        |request: &OpenRequest| request.flags & (libc::O_TRUNC | libc::O_EXCL) == libc::O_TRUNC;
    let Some(request) = OpenRequest::read(call, caller)?.filter(truncates) else { return Ok(None) };
    let Some(path) = request.path(caller)? else { return Ok(None) };
    let path = self_path(caller, &path).unwrap_or_else(|| match path.strip_prefix("/") {
        Ok(below_root) => caller.path("root").join(below_root),
        Err(_) if request.dir == libc::AT_FDCWD => caller.path("cwd").join(&path),
        Err(_) => caller.path(&format!("fd/{}", request.dir)).join(&path),
    });
    Ok(Handle::open(&path).ok())
}

/// Opens a file on the caller's behalf if the call requests synchronous writes. Fails if the
/// launcher cannot emulate the call exactly.
pub(super) fn open(call: DiskCall, caller: &Caller<'_>) -> io::Result<OpenOutcome> {
    const UNCHANGED: OpenOutcome = OpenOutcome::NotOpened(Reply::Continue);
    let request = OpenRequest::read(call, caller)?;
    let Some(request) = request.filter(OpenRequest::writes_synchronously) else {
        return Ok(UNCHANGED);
    };
    let Some(path) = &request.path(caller)? else { return Ok(UNCHANGED) };
    if !has_same_root(caller)? {
        return Err(io::Error::other("a process with a different root directory uses O_SYNC"));
    }
    // The flags of `openat2` can make even an absolute path depend on the directory.
    let is_openat2 = request.resolve.is_some();
    let starts_at_root = path.is_absolute() && !is_openat2;
    let ignores_dir = request.dir == libc::AT_FDCWD || starts_at_root;
    let dir = if ignores_dir { "cwd".to_owned() } else { format!("fd/{}", request.dir) };
    let dir = rustix::fs::open(caller.path(&dir), OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;

    // Only a translated path may follow the magic links in `/proc`. In any other path, they would
    // resolve to the launcher's files instead of the caller's.
    let self_path = self_path(caller, path);
    let links =
        if self_path.is_some() { ResolveFlags::empty() } else { ResolveFlags::NO_MAGICLINKS };
    let path = self_path.as_deref().unwrap_or(path);
    let flags = OFlags::from_bits_retain(request.flags.cast_unsigned()) | OFlags::CLOEXEC;
    let lookup_flags = OFlags::PATH | (flags & (OFlags::NOFOLLOW | OFlags::CLOEXEC));
    let resolve = request.resolve.unwrap_or(ResolveFlags::empty());
    match openat2(&dir, path, lookup_flags, Mode::empty(), resolve | links) {
        // The kernel opens devices and pipes itself.
        Ok(found) if !flags.contains(OFlags::TMPFILE) => {
            let found = Handle::new(found)?;
            if !found.is_file() {
                return Ok(UNCHANGED);
            }
            if let Some(file) = take_opened_file(caller, &found, request.flags) {
                return Ok(OpenOutcome::File(file, request.flags));
            }
        }
        Err(Errno::LOOP) => return Err(Errno::LOOP.into()),
        Ok(_) | Err(_) => (),
    }

    if !caller.status("Uid")?.split_whitespace().all(|uid| uid == geteuid().to_string()) {
        return Err(io::Error::other("a process running as another user uses O_SYNC"));
    }
    let umask = u32::from_str_radix(&caller.status("Umask")?, 8).map_err(io::Error::other)?;
    let mode = Mode::from_bits_retain(request.mode & 0o7777 & !umask);
    if !caller.is_waiting() {
        return Ok(UNCHANGED);
    }
    let opened = match request.resolve {
        Some(resolve) => openat2(&dir, path, flags, mode, resolve),
        None => openat(&dir, path, flags, mode),
    };
    match opened {
        Ok(file) => Ok(OpenOutcome::File(OpenedFile::InLauncher(file), request.flags)),
        Err(errno) if REQUEST_ERRORS.contains(&errno) => {
            Ok(OpenOutcome::NotOpened(Reply::Fail(errno)))
        }
        Err(errno) => Err(errno.into()),
    }
}

/// Takes the descriptor left by an interrupted attempt to open this file, if any. It must be
/// reused, because opening the file again would fail with `O_EXCL`.
fn take_opened_file(caller: &Caller<'_>, wanted: &Handle, wanted_flags: i32) -> Option<OpenedFile> {
    let (file, _flags) = caller.progress.borrow_mut().opened.take_if(|(file, flags)| {
        let link = match file {
            OpenedFile::InLauncher(fd) => fd_path(fd),
            OpenedFile::InCaller(fd) => caller.path(&format!("fd/{fd}")),
        };
        *flags == wanted_flags && Handle::open(&link).is_ok_and(|file| file.id() == wanted.id())
    })?;
    Some(file)
}

fn has_same_root(caller: &Caller<'_>) -> io::Result<bool> {
    Ok(fs::read_link(caller.path("root"))? == Path::new("/")
        && fs::read_link(caller.path("ns/mnt"))? == fs::read_link("/proc/self/ns/mnt")?)
}

/// Translates a path under one of [`SELF_PATHS`] for use by the launcher.
fn self_path(caller: &Caller<'_>, path: &Path) -> Option<PathBuf> {
    SELF_PATHS.iter().find_map(|(prefix, proc_entry)| {
        let mut translated = caller.path(proc_entry);
        translated.extend(path.strip_prefix(prefix).ok()?);
        Some(translated)
    })
}
