//! Determines the memory that this process may use, and the memory that it uses.

use std::fs::{File, read_to_string};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use rustix::io::Errno;

/// The memory that the process may use. Both numbers can change while it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Available {
    /// The number of bytes of the machine's memory.
    pub(super) machine: u64,
    /// The limit of the control groups.
    pub(super) group: Option<u64>,
}

impl Available {
    /// Fails if the process lacks the descriptors or the memory to read the limit.
    pub(super) fn read() -> io::Result<Self> {
        let groups = read_if_readable(Path::new("/proc/self/cgroup"))?;
        let group = limit_of_groups(Path::new("/sys/fs/cgroup"), &groups)?;
        Ok(Self { machine: machine(), group })
    }

    /// Like [`Available::read`], for a caller that knows no earlier limit.
    pub(super) fn read_or_machine() -> Self {
        Self::read().unwrap_or_else(|_| Self { machine: machine(), group: None })
    }

    /// The number of bytes that this process may use: its part of the machine's memory if `sharers`
    /// processes share the machine, or less if a control group limits it.
    pub(super) fn for_one_of(self, sharers: u64) -> u64 {
        (self.machine / sharers.max(1)).min(self.group.unwrap_or(u64::MAX))
    }
}

/// See [`Available::for_one_of`].
pub(crate) fn available(sharers: u64) -> u64 {
    Available::read_or_machine().for_one_of(sharers)
}

fn machine() -> u64 {
    let info = rustix::system::sysinfo();
    info.totalram.saturating_mul(info.mem_unit.max(1).into())
}

/// A missing or forbidden file counts as empty. A temporary lack of descriptors or memory is an
/// error, because an empty result would lift the limit.
fn read_if_readable(file: &Path) -> io::Result<String> {
    read_to_string(file).or_else(|error| match Errno::from_io_error(&error) {
        Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM) => Err(error),
        _ => Ok(String::new()),
    })
}

/// The number of bytes of memory that this process occupies, or 0 if it is unknown.
pub(crate) fn resident() -> u64 {
    let [resident, _shared] = resident_and_shared();
    resident
}

/// The part of [`resident`] that the kernel cannot take back, because no file contains it.
pub(super) fn allocated() -> u64 {
    let [resident, shared] = resident_and_shared();
    resident.saturating_sub(shared)
}

fn resident_and_shared() -> [u64; 2] {
    /// The file stays open, because a node reads it hundreds of times a second.
    static FILE: LazyLock<Option<File>> = LazyLock::new(|| File::open("/proc/self/statm").ok());
    let mut buffer = [0; 128];
    let len = FILE.as_ref().and_then(|file| file.read_at(&mut buffer, 0).ok());
    let line = str::from_utf8(&buffer[..len.unwrap_or(0)]).unwrap_or_default();
    let mut numbers = line.split_ascii_whitespace().skip(1).map(|it| it.parse().unwrap_or(0_u64));
    [(); 2].map(|()| numbers.next().unwrap_or(0).saturating_mul(rustix::param::page_size() as u64))
}

/// The lowest limit of the process's control groups and of all groups above them. `groups` is the
/// content of `/proc/self/cgroup`. In a container, the paths there may be those of the host, and
/// only the root of the mounted hierarchy exists.
fn limit_of_groups(root: &Path, groups: &str) -> io::Result<Option<u64>> {
    let limits = groups.lines().flat_map(|line| {
        let mut fields = line.splitn(3, ':').skip(1);
        let controllers = fields.next().unwrap_or_default();
        let (top, files): (_, &[&str]) = match controllers {
            // Above `memory.high`, the kernel slows a process down until it is useless.
            "" => (root.to_owned(), &["memory.max", "memory.high"]),
            _ if controllers.split(',').any(|name| name == "memory") => {
                (root.join("memory"), &["memory.limit_in_bytes"])
            }
            _ => return Vec::new(),
        };
        let path = fields.next().unwrap_or_default().trim_start_matches('/');
        let group = top.join(path);
        let above = group.ancestors().take_while(|group| group.starts_with(&top));
        above.flat_map(|group| files.iter().map(|file| group.join(file))).collect::<Vec<PathBuf>>()
    });
    let texts: Vec<_> = limits.map(|file| read_if_readable(&file)).collect::<io::Result<_>>()?;
    // A group without a limit contains the word `max`.
    Ok(texts.iter().filter_map(|text| text.trim().parse().ok()).min())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lowest limit on the way to the root applies, in both versions of control groups.
    #[test]
    fn the_lowest_limit_of_the_groups_applies() {
        let root = tempfile::tempdir().unwrap();
        let limit = |groups| limit_of_groups(root.path(), groups).unwrap();
        let write = |file: &str, text: &str| {
            let file = root.path().join(file);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, text).unwrap();
        };
        assert_eq!(limit("0::/system/raft\n"), None);
        write("system/raft/memory.max", "max\n");
        assert_eq!(limit("0::/system/raft\n"), None);
        write("system/memory.max", "2000\n");
        write("memory.max", "3000\n");
        assert_eq!(limit("0::/system/raft\n"), Some(2000));
        write("system/raft/memory.high", "1500\n");
        assert_eq!(limit("0::/system/raft\n"), Some(1500));
        assert_eq!(limit("0::/path/of/the/host\n"), Some(3000));
        assert_eq!(limit("1:cpu:/x\n"), None);
        write("memory/x/memory.limit_in_bytes", "1000\n");
        assert_eq!(limit("2:cpu:/x\n1:hugetlb,memory:/x\n"), Some(1000));
    }

    #[test]
    fn resident_memory_is_below_available_memory() {
        let used = resident();
        assert!(1 << 20 < used && used < available(1), "{used} of {}", available(1));
    }
}
