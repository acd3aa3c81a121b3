//! Finds the files that a node's processes have open or memory-mapped.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::unistd::getpid;

use super::files::{FileId, Handle, Tree};
use crate::caller::Caller;
use crate::processes;

/// The file ranges that an `msync` covers. `data` is the data directory.
pub(super) fn synced_ranges(
    caller: &Caller<'_>,
    data: &Path,
) -> io::Result<Vec<(Handle, Range<u64>)>> {
    let start = caller.arg(0);
    let end = start.saturating_add(caller.arg(1));
    let maps = fs::read(caller.path("maps"))?;
    let mut files = Vec::new();
    for mapping in SharedMapping::all(&maps).filter(|map| start < map.end && map.start < end) {
        let offset = |address: u64| address - mapping.start + mapping.offset;
        let range = offset(start.max(mapping.start))..offset(end.min(mapping.end));
        let is_mapped = |file: &Handle| file.id().inode == mapping.inode;
        let open = |path: PathBuf| Handle::open(&path).ok().filter(is_mapped);
        if let Some(file) = open(mapping.path.to_owned()) {
            files.push((file, range));
            continue;
        }
        // This name was unlinked, but the file may have another link, now or later. The launcher's
        // own descriptors include the tracked files.
        let named: Vec<_> = Tree::read(data)?.paths().map(|(path, _)| path).collect();
        let opened = descriptors(&caller.path("fd")).chain(descriptors(Path::new("/proc/self/fd")));
        match named.into_iter().chain(opened).find_map(open) {
            Some(file) => files.push((file, range)),
            None if mapping.path.as_os_str().as_bytes().ends_with(b" (deleted)") => (),
            None => {
                let path = mapping.path.display();
                return Err(io::Error::other(format!("mapped file not found: {path}")));
            }
        }
    }
    Ok(files)
}

/// The files that the node's processes have open.
pub(super) fn open_files() -> BTreeSet<FileId> {
    let links = process_dirs().flat_map(|dir| descriptors(&dir.join("fd")));
    links.filter_map(|link| Some(Handle::open(&link).ok()?.id())).collect()
}

/// The subset of `files` that the node can write without `O_SYNC` or `O_DSYNC`, through a
/// descriptor or a mapping.
pub(super) fn with_unsynced_writers(files: &BTreeSet<FileId>) -> BTreeSet<FileId> {
    let mut found = BTreeSet::new();
    for dir in process_dirs() {
        found.extend(descriptors(&dir.join("fd")).filter_map(|link| {
            let id =
                Handle::open(&link).ok().map(|file| file.id()).filter(|id| files.contains(id))?;
            let info = fs::read_to_string(dir.join("fdinfo").join(link.file_name()?)).ok()?;
            let field = |name| Some(info.lines().find_map(|line| line.strip_prefix(name))?.trim());
            let flags = i32::from_str_radix(field("flags:")?, 8).ok()?;
            // The node may have since reused the descriptor for another file. Kernels before Linux
            // 5.14 do not report the inode.
            let is_same = field("ino:").is_none_or(|inode| inode.parse() == Ok(id.inode));
            let is_buffered =
                flags & libc::O_ACCMODE != libc::O_RDONLY && flags & libc::O_DSYNC == 0;
            (is_same && is_buffered).then_some(id)
        }));
        let maps = fs::read(dir.join("maps")).unwrap_or_default();
        for mapping in SharedMapping::all(&maps).filter(|mapping| mapping.is_writable) {
            let mapped = Handle::open(mapping.path).ok().map(|file| file.id());
            found.extend(mapped.filter(|id| files.contains(id)));
        }
    }
    found
}

/// The `/proc` directories of the node's processes.
fn process_dirs() -> impl Iterator<Item = PathBuf> {
    processes::descendants(getpid())
        .into_iter()
        .map(|process| format!("/proc/{}", process.pid).into())
}

/// The links in a `/proc/PID/fd` directory.
fn descriptors(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// A shared, file-backed mapping from `/proc/PID/maps`.
struct SharedMapping<'a> {
    start: u64,
    end: u64,
    /// The offset of `start` in the file.
    offset: u64,
    is_writable: bool,
    inode: u64,
    path: &'a Path,
}

impl<'a> SharedMapping<'a> {
    fn all(maps: &'a [u8]) -> impl Iterator<Item = Self> {
        maps.split(|byte| *byte == b'\n').filter_map(Self::parse)
    }

    fn parse(line: &'a [u8]) -> Option<Self> {
        let mut fields = line.splitn(6, |byte| *byte == b' ');
        let range = fields.next()?;
        let permissions = fields.next()?;
        if !permissions.ends_with(b"s") {
            return None;
        }
        let (start, end) = str::from_utf8(range).ok()?.split_once('-')?;
        let mapping = Self {
            start: u64::from_str_radix(start, 16).ok()?,
            end: u64::from_str_radix(end, 16).ok()?,
            offset: u64::from_str_radix(str::from_utf8(fields.next()?).ok()?, 16).ok()?,
            is_writable: permissions.contains(&b'w'),
            inode: str::from_utf8(fields.nth(1)?).ok()?.parse().ok()?,
            path: Path::new(OsStr::from_bytes(fields.next()?.trim_ascii_start())),
        };
        mapping.path.is_absolute().then_some(mapping)
    }
}
