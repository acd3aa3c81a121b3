//! Detects the process's memory limit.

use std::fs::{File, read_to_string};
use std::io;
use std::path::{Path, PathBuf};

use rustix::io::Errno;

/// The memory that the process may use. Both numbers can change at run time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SystemMemory {
    /// The memory of the machine or the LXC container, in bytes.
    pub machine: u64,
    /// The lowest cgroup limit, in bytes.
    pub group: Option<u64>,
}

impl SystemMemory {
    /// Fails if a limit is temporarily unreadable.
    pub fn read() -> io::Result<Self> {
        let root = Path::new("/");
        Ok(Self { machine: machine_memory(root)?, group: cgroup_limit(root)? })
    }

    /// Like [`SystemMemory::read`], but ignores unreadable limits, falling back to the host's total
    /// memory. Used when there is no earlier reading to keep.
    pub fn read_or_host_total() -> Self {
        let root = Path::new("/");
        Self {
            machine: machine_memory(root).unwrap_or_else(|_| host_memory()),
            group: cgroup_limit(root).unwrap_or(None),
        }
    }

    /// The number of bytes that this process may use: its share of the machine's memory if
    /// `process_count` processes share the machine, or less if a cgroup limits it.
    pub(super) fn per_process(self, process_count: u64) -> u64 {
        (self.machine / process_count.max(1)).min(self.group.unwrap_or(u64::MAX))
    }
}

/// The memory limit of each of this many processes on this machine.
pub fn available(process_count: u64) -> u64 {
    SystemMemory::read_or_host_total().per_process(process_count)
}

/// LXC sets its limit on a cgroup that the container cannot see. LXCFS shows that limit in
/// `/proc/meminfo`, while `sysinfo` still reports the host.
fn machine_memory(root: &Path) -> io::Result<u64> {
    let file = root.join("proc/meminfo");
    match field(&read_if_readable(&file)?, "MemTotal:") {
        Some(kib @ 1..) => Ok(kib.saturating_mul(1024).min(host_memory())),
        // A failing LXCFS must not lift the limit.
        _ if File::open(&file).is_ok() => Err(io::ErrorKind::InvalidData.into()),
        _ => Ok(host_memory()),
    }
}

fn host_memory() -> u64 {
    let info = rustix::system::sysinfo();
    info.totalram.saturating_mul(info.mem_unit.max(1).into())
}

/// The lowest limit of the process's cgroups and their ancestors.
fn cgroup_limit(root: &Path) -> io::Result<Option<u64>> {
    let mount = root.join("sys/fs/cgroup");
    let mut limits = Vec::new();
    for line in read_if_readable(&root.join("proc/self/cgroup"))?.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (fields.next(), fields.next()) else { continue };
        if controllers.is_empty() {
            let cgroup = Cgroup::find(mount.clone(), path);
            limits.extend(cgroup.visible_limit("memory.max")?);
            // Above `memory.high`, the kernel throttles a process until it is useless.
            limits.extend(cgroup.visible_limit("memory.high")?);
        } else if controllers.split(',').any(|name| name == "memory") {
            let cgroup = Cgroup::find(mount.join("memory"), path);
            limits.extend(cgroup.visible_limit("memory.limit_in_bytes")?);
            // This includes hidden ancestors. cgroup v2 has no equivalent.
            let stat = read_if_readable(&cgroup.dir.join("memory.stat"))?;
            limits.extend(field(&stat, "hierarchical_memory_limit"));
        }
    }
    Ok(limits.into_iter().min())
}

/// The cgroup of this process in one hierarchy.
struct Cgroup {
    mount: PathBuf,
    dir: PathBuf,
}

impl Cgroup {
    /// Resolves a path from `/proc/self/cgroup`. A container without a cgroup namespace sees the
    /// host's path there, but mounts only its own subtree, so this takes the longest suffix that
    /// exists under `mount`.
    fn find(mount: PathBuf, path: &str) -> Self {
        let dir = path
            .match_indices('/')
            .map(|(slash, _)| mount.join(&path[slash + 1..]))
            .find(|dir| dir.try_exists().unwrap_or(true))
            .unwrap_or_else(|| mount.clone());
        Self { mount, dir }
    }

    /// The lowest value of `file` in this cgroup and its ancestors, up to the mount point.
    fn visible_limit(&self, file: &str) -> io::Result<Option<u64>> {
        let dirs = self.dir.ancestors().take_while(|dir| dir.starts_with(&self.mount));
        let values: Vec<_> =
            dirs.map(|dir| read_if_readable(&dir.join(file))).collect::<io::Result<_>>()?;
        // Without a limit, the file contains the word `max`.
        Ok(values.iter().filter_map(|value| value.trim().parse().ok()).min())
    }
}

/// The number in the line whose first word is `name`.
fn field(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| {
        let mut words = line.split_ascii_whitespace();
        if words.next()? == name { words.next()?.parse().ok() } else { None }
    })
}

/// Reads a file, treating a missing or inaccessible one as empty. Running out of file descriptors
/// or memory, or losing the connection to LXCFS, is an error, because an empty result would be
/// taken to mean that there is no limit.
fn read_if_readable(file: &Path) -> io::Result<String> {
    read_to_string(file).or_else(|error| match Errno::from_io_error(&error) {
        Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM | Errno::NOTCONN | Errno::CONNABORTED) => {
            Err(error)
        }
        _ => Ok(String::new()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What cgroup v1 shows if no limit is set.
    const V1_UNLIMITED: &str = "9223372036854771712\n";

    /// A root directory with a fake `/proc` and `/sys`.
    struct Root(tempfile::TempDir);

    impl Root {
        fn new() -> Self {
            Self(tempfile::tempdir().unwrap())
        }

        fn write(&self, file: &str, text: &str) {
            let file = self.0.path().join(file);
            std::fs::create_dir_all(file.parent().unwrap()).unwrap();
            std::fs::write(file, text).unwrap();
        }

        fn limit_in(&self, cgroups: &str) -> Option<u64> {
            self.write("proc/self/cgroup", cgroups);
            cgroup_limit(self.0.path()).unwrap()
        }

        fn memory_with(&self, meminfo: &str) -> u64 {
            self.write("proc/meminfo", meminfo);
            machine_memory(self.0.path()).unwrap()
        }
    }

    #[test]
    fn the_lowest_visible_limit_applies() {
        let root = Root::new();
        assert_eq!(root.limit_in("0::/system/raft\n"), None);
        root.write("sys/fs/cgroup/system/raft/memory.max", "max\n");
        assert_eq!(root.limit_in("0::/system/raft\n"), None);
        root.write("sys/fs/cgroup/system/memory.max", "2000\n");
        root.write("sys/fs/cgroup/memory.max", "3000\n");
        assert_eq!(root.limit_in("0::/system/raft\n"), Some(2000));
        root.write("sys/fs/cgroup/system/raft/memory.high", "1500\n");
        assert_eq!(root.limit_in("0::/system/raft\n"), Some(1500));
        assert_eq!(root.limit_in("0::/\n"), Some(3000));
        assert_eq!(root.limit_in("0::/path/of/the/host\n"), Some(3000));
        assert_eq!(root.limit_in("1:cpu:/x\n"), None);
        root.write("sys/fs/cgroup/memory/x/memory.limit_in_bytes", "1000\n");
        assert_eq!(root.limit_in("2:cpu:/x\n1:hugetlb,memory:/x\n"), Some(1000));
    }

    #[test]
    fn the_limit_of_a_hidden_v1_parent_applies() {
        let root = Root::new();
        root.write("sys/fs/cgroup/memory/memory.limit_in_bytes", V1_UNLIMITED);
        let stat = "rss 10\nhierarchical_memory_limit 2000\nhierarchical_memsw_limit 4000\n";
        root.write("sys/fs/cgroup/memory/memory.stat", stat);
        assert_eq!(root.limit_in("4:memory:/\n"), Some(2000));
        assert_eq!(root.limit_in("4:memory:/ecs/task/container\n"), Some(2000));
    }

    #[test]
    fn a_cgroup_is_found_in_a_mounted_subtree() {
        let root = Root::new();
        root.write("sys/fs/cgroup/system/raft/memory.max", "2000\n");
        root.write("sys/fs/cgroup/raft/memory.max", "10\n");
        assert_eq!(root.limit_in("0::/lxc/101/system/raft\n"), Some(2000));
        root.write("sys/fs/cgroup/memory/system/raft/memory.limit_in_bytes", "1000\n");
        assert_eq!(root.limit_in("4:memory:/lxc/101/system/raft\n"), Some(1000));
    }

    #[test]
    fn meminfo_shows_the_limit_of_an_lxc_container() {
        let meminfo = "MemTotal:         131072 kB\nMemFree:            1024 kB\n";
        assert_eq!(Root::new().memory_with(meminfo), 128 << 20);
    }

    #[test]
    fn missing_or_implausible_files_leave_the_memory_of_the_host() {
        let root = Root::new();
        assert_eq!(cgroup_limit(root.0.path()).unwrap(), None);
        assert_eq!(machine_memory(root.0.path()).unwrap(), host_memory());
        assert_eq!(root.memory_with(&format!("MemTotal: {V1_UNLIMITED}")), host_memory());
    }

    #[test]
    fn invalid_meminfo_does_not_lift_the_limit() {
        let root = Root::new();
        for meminfo in ["", "MemTotal: 0 kB", "MemTotal: many kB"] {
            root.write("proc/meminfo", meminfo);
            assert!(machine_memory(root.0.path()).is_err(), "{meminfo}");
        }
    }
}
