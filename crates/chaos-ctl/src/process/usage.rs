//! The resources that process trees use, according to `/proc`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use raft_console::process_stat::{ProcessStat, ticks};

use super::procfs::read;

/// The resource usage of one process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProcessUsage {
    pid: i32,
    /// This includes the children that the process has reaped.
    pub(crate) cpu_time: Duration,
    pub(crate) resident_bytes: u64,
}

impl ProcessUsage {
    fn new(stat: &ProcessStat) -> Self {
        Self {
            pid: stat.pid,
            cpu_time: stat.cpu_time + stat.children_cpu_time,
            resident_bytes: stat.resident_pages * rustix::param::page_size() as u64,
        }
    }

    /// The inodes of the sockets that the process has open.
    pub(crate) fn sockets(&self) -> impl Iterator<Item = u64> + use<> {
        let links = fs::read_dir(format!("/proc/{}/fd", self.pid)).into_iter().flatten().flatten();
        links.filter_map(|link| {
            let target = fs::read_link(link.path()).ok()?;
            target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
        })
    }

    /// The regular files that the process has open for writing.
    pub(crate) fn writable_files(&self) -> impl Iterator<Item = PathBuf> + use<> {
        let links = fs::read_dir(format!("/proc/{}/fd", self.pid)).into_iter().flatten().flatten();
        links.filter_map(|link| {
            let path = fs::read_link(link.path()).ok().filter(|path| path.is_absolute())?;
            // The permissions of the link show the access mode.
            let is_writable = link.metadata().ok()?.permissions().mode() & 0o200 != 0;
            (is_writable && path.is_file()).then_some(path)
        })
    }
}

/// A snapshot of all processes, grouped by parent.
#[derive(Debug)]
pub(crate) struct ProcessTable(BTreeMap<i32, Vec<ProcessUsage>>);

impl ProcessTable {
    pub(crate) fn read() -> Self {
        let mut children = BTreeMap::<i32, Vec<ProcessUsage>>::new();
        for process in ProcessStat::all() {
            children.entry(process.parent).or_default().push(ProcessUsage::new(&process));
        }
        Self(children)
    }

    /// Whether any visible process has a file under `dir` open for writing.
    pub(crate) fn has_writer_in(&self, dir: &Path) -> bool {
        let dir = dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
        let mut files = self.0.values().flatten().flat_map(ProcessUsage::writable_files);
        files.any(|file| file.starts_with(&dir))
    }

    /// A process, followed by all its descendants.
    pub(crate) fn tree(&self, root: i32) -> Vec<ProcessUsage> {
        let root = self.0.values().flatten().find(|process| process.pid == root);
        let mut tree = Vec::from_iter(root.copied());
        let mut visited = 0;
        while let Some(&ProcessUsage { pid, .. }) = tree.get(visited) {
            tree.extend(self.0.get(&pid).into_iter().flatten());
            visited += 1;
        }
        tree
    }
}

/// The idle time of all CPUs since boot, including I/O wait.
pub(crate) fn idle_time() -> Option<Duration> {
    let stat = read("/proc/stat")?;
    let fields = stat.split_whitespace().skip(4).take(2).map(|field| field.parse::<u64>().ok());
    fields.sum::<Option<u64>>().map(ticks)
}

/// How much memory a process tree that uses `used_bytes` can have in total, on this machine and in
/// this container.
pub(crate) fn memory_budget(used_bytes: u64) -> Option<u64> {
    let meminfo = read("/proc/meminfo")?;
    let (_, available) = meminfo.split_once("MemAvailable:")?;
    let available_kib: u64 = available.split_whitespace().next()?.parse().ok()?;
    let files = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
    let limits = files.into_iter().filter_map(|file| read(file)?.trim().parse().ok());
    limits.chain([(available_kib << 10) + used_bytes]).min()
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_tree_includes_children_and_only_the_files_that_they_can_write() {
        let dir = tempfile::tempdir().unwrap();
        let [input, output] =
            ["in", "out"].map(|name| dir.path().canonicalize().unwrap().join(name));
        fs::write(&input, "").unwrap();
        let mut command = Command::new("sleep");
        command.arg("60").stdin(File::open(&input).unwrap()).stdout(File::create(&output).unwrap());
        let mut child = command.spawn().unwrap();
        let tree = ProcessTable::read().tree(std::process::id().cast_signed());
        let sleeper = tree.iter().filter(|process| process.pid == child.id().cast_signed());
        let files: Vec<PathBuf> = sleeper.flat_map(ProcessUsage::writable_files).collect();
        child.kill().unwrap();
        child.wait().unwrap();

        assert!(files.contains(&output) && !files.contains(&input), "{files:?}");
        assert!(tree[0].resident_bytes > 0 && memory_budget(0) > Some(0) && idle_time().is_some());
    }
}
