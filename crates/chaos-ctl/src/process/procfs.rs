//! Information about processes and sockets from `/proc`.
//!
//! Because of PID reuse, a PID alone does not identify a process. A [`ProcessIdentity`] does.

use std::fs;
use std::path::Path;

use raft_console::process_stat::ProcessStat;
use serde::{Deserialize, Serialize};

use crate::exit::Failure;

/// The error if `/proc` does not list this process or its children.
pub(crate) const NOT_MOUNTED: &str = "this system has no /proc, which chaos-ctl needs";

/// The relevant fields of `/proc/<pid>/stat`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stat {
    /// The process ID.
    pub pid: i32,
    /// The process name, truncated to 15 bytes by the kernel.
    pub name: String,
    /// The state letter: `R`, `S`, `T`, `Z`, …
    pub state: char,
    /// The process group.
    pub group: i32,
    /// When the process started, in clock ticks since boot.
    pub start_ticks: u64,
}

impl Stat {
    /// Reads the fields of this process. `None` if there is no such process.
    pub fn of(pid: i32) -> Option<Self> {
        let ProcessStat { pid, name, state, group, start_ticks, .. } = ProcessStat::of(pid)?;
        Some(Self { pid, name, state, group, start_ticks })
    }

    /// Whether the process is still running. Zombies (exited, but not yet reaped) do not count.
    pub fn is_alive(&self) -> bool {
        !matches!(self.state, 'Z' | 'X')
    }
}

/// Reads a file under `/proc`, replacing invalid UTF-8. The kernel truncates process names to 15
/// bytes, even in the middle of a character, and paths may contain arbitrary bytes.
pub fn read(path: &str) -> Option<String> {
    fs::read(path).ok().map(String::from_utf8_lossy_owned)
}

/// Uniquely identifies a process by its PID, start time and boot ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessIdentity {
    /// The process ID.
    pub pid: i32,
    /// When the process started, in clock ticks since boot.
    pub start_ticks: u64,
    /// The kernel's random boot ID.
    pub boot: String,
}

impl ProcessIdentity {
    /// The identity of the process that currently has this PID.
    pub fn of(pid: i32) -> Option<Self> {
        let stat = Stat::of(pid)?;
        Some(Self { pid, start_ticks: stat.start_ticks, boot: boot_id() })
    }

    /// The identity of this process.
    pub(crate) fn current() -> Result<Self, Failure> {
        Self::of(std::process::id().cast_signed()).ok_or_else(|| Failure::usage(NOT_MOUNTED))
    }

    /// Whether this process is still running. Another process with the same PID does not count.
    pub fn is_alive(&self) -> bool {
        Stat::of(self.pid).is_some_and(|stat| {
            stat.is_alive() && stat.start_ticks == self.start_ticks && self.boot == boot_id()
        })
    }

    /// The running members of the process group that this process created. The group may outlive
    /// the process. The kernel does not reuse the ID of a non-empty group, so if the PID now
    /// belongs to another process, the group is empty.
    ///
    /// The result is also empty for PIDs up to 1, which a corrupt state file may contain.
    /// Signalling a group ID of 0 or less would hit other groups, such as the caller's.
    pub fn group_members(&self) -> Vec<i32> {
        let is_reused = |stat: &Stat| stat.pid == self.pid && stat.start_ticks != self.start_ticks;
        if self.pid <= 1
            || self.boot != boot_id()
            || Stat::of(self.pid).is_some_and(|stat| is_reused(&stat))
        {
            return Vec::new();
        }
        let all = pids().filter_map(Stat::of);
        all.filter(|stat| stat.group == self.pid && stat.is_alive()).map(|stat| stat.pid).collect()
    }
}

/// The process listening on a local TCP port. `None` if there is none, or if it is not visible to
/// the caller.
pub fn listener_on(port: u16) -> Option<Stat> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"];
    let inode = tables.iter().find_map(|table| {
        let text = fs::read_to_string(table).ok()?;
        text.lines().find_map(|line| listening_inode(line, port)).map(str::to_owned)
    })?;
    let socket = format!("socket:[{inode}]");
    pids().find(|&pid| holds(pid, &socket)).and_then(Stat::of)
}

/// The inode of an open TCP socket with this local address, if there is one. Connections to
/// different destinations can share a local address; the result is then any one of them.
pub fn inode_of(own_end: std::net::SocketAddr) -> Option<String> {
    let std::net::SocketAddr::V4(own_end) = own_end else { return None };
    // The kernel prints the address as a single native-endian number.
    let address = u32::from_ne_bytes(own_end.ip().octets());
    let shown = format!("{address:08X}:{:04X}", own_end.port());
    // The kernel returns the table in chunks, and can skip an entry if connections close in
    // between.
    (0..TABLE_READS).find_map(|_| {
        let table = fs::read_to_string("/proc/net/tcp").ok()?;
        let inode = table.lines().find_map(|line| {
            let mut fields = line.split_whitespace().skip(1);
            let local_address = fields.next()?;
            let inode = fields.nth(7)?;
            // A closed connection has no inode, and a newer one can reuse its local address.
            (local_address == shown && inode != "0").then_some(inode)
        });
        inode.map(str::to_owned)
    })
}

/// How many times the connection table is read to find an entry.
const TABLE_READS: usize = 3;

/// Whether a process has this socket open.
pub fn holds_socket(pid: i32, inode: &str) -> bool {
    holds(pid, &format!("socket:[{inode}]"))
}

/// The number of files that a process has open.
pub fn open_files(pid: i32) -> u64 {
    let count = fs::read_dir(format!("/proc/{pid}/fd")).map_or(0, Iterator::count);
    u64::try_from(count).unwrap_or(u64::MAX)
}

/// A process's soft and hard open file limits.
pub fn file_limit(pid: i32) -> Option<(u64, u64)> {
    let limits = read(&format!("/proc/{pid}/limits"))?;
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"))?;
    let number = |text: &str| if text == "unlimited" { Some(u64::MAX) } else { text.parse().ok() };
    let mut fields = line.split_whitespace();
    Some((number(fields.next()?)?, number(fields.next()?)?))
}

/// Sets a process's open file limits and returns the previous ones. The process must belong to the
/// same user.
pub fn set_file_limit(pid: i32, (soft, hard): (u64, u64)) -> Option<(u64, u64)> {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};
    let value = |limit: u64| if limit == u64::MAX { None } else { Some(limit) };
    let new = Rlimit { current: value(soft), maximum: value(hard) };
    let old = prlimit(Pid::from_raw(pid), Resource::Nofile, new).ok()?;
    Some((old.current.unwrap_or(u64::MAX), old.maximum.unwrap_or(u64::MAX)))
}

/// Sets a process's soft open file limit and keeps the hard limit. Returns the previous limits.
pub fn limit_files(pid: i32, soft: u64) -> Option<(u64, u64)> {
    let (_, hard) = file_limit(pid)?;
    set_file_limit(pid, (soft, hard))
}

fn boot_id() -> String {
    let id = fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    id.trim().to_owned()
}

pub(super) fn pids() -> impl Iterator<Item = i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn holds(pid: i32, socket: &str) -> bool {
    let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    files.filter_map(|file| fs::read_link(file.path()).ok()).any(|link| link == Path::new(socket))
}

/// The inode in a line of `/proc/net/tcp`, if its socket is listening (state 0A) on this port.
fn listening_inode(line: &str, port: u16) -> Option<&str> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let (_, local_port) = fields.get(1)?.rsplit_once(':')?;
    let state = *fields.get(3)?;
    let inode = *fields.get(9)?;
    let listens = state == "0A" && u16::from_str_radix(local_port, 16) == Ok(port);
    listens.then_some(inode)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr, TcpListener};

    use test_support::{KillOnDrop, wait_for};
    use tokio::net::TcpSocket;

    use super::*;

    /// The kernel truncates this name after the first byte of its last character.
    #[test]
    fn a_name_truncated_mid_character_is_parsed() {
        let dir = tempfile::tempdir().unwrap();
        let program = dir.path().join("raft-server-abé");
        std::os::unix::fs::symlink("/bin/sleep", &program).unwrap();
        let child = KillOnDrop(std::process::Command::new(&program).arg("60").spawn().unwrap());
        let pid = i32::try_from(child.0.id()).unwrap();
        // `spawn` can return before the kernel has renamed the process.
        wait_for("the name", || Stat::of(pid).unwrap().name == "raft-server-ab\u{fffd}");
    }

    #[test]
    fn identity_differs_from_a_later_process_with_its_pid() {
        let me = ProcessIdentity::of(i32::try_from(std::process::id()).unwrap()).unwrap();
        assert!(me.is_alive());
        let namesake = ProcessIdentity { start_ticks: me.start_ticks + 1, ..me };
        assert!(!namesake.is_alive());
        assert_eq!(namesake.group_members(), Vec::<i32>::new());
    }

    /// Signalling group 0 would kill the test's own process group.
    #[test]
    fn a_corrupt_state_file_yields_no_group_to_kill() {
        for pid in [1, 0, -1, i32::MIN] {
            let identity = ProcessIdentity { pid, start_ticks: 1, boot: boot_id() };
            assert_eq!(identity.group_members(), Vec::<i32>::new(), "{pid}");
            assert!(!identity.is_alive() || pid == 1);
        }
    }

    #[test]
    fn a_listener_is_found_by_its_port() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let holder = listener_on(port).unwrap();
        assert_eq!(holder.pid, i32::try_from(std::process::id()).unwrap());
    }

    #[tokio::test]
    async fn a_connection_is_found_by_its_local_address() {
        // No other process uses this loopback address.
        let ip = Ipv4Addr::from_bits(0x7f80_0000 | std::process::id());
        let listeners: Vec<_> = (0..5).map(|_| TcpListener::bind((ip, 0)).unwrap()).collect();
        let me = i32::try_from(std::process::id()).unwrap();
        let mut local = SocketAddr::from((ip, 0));
        // The earlier connections stay in the table with the same local address.
        for listener in &listeners {
            let socket = TcpSocket::new_v4().unwrap();
            socket.set_reuseaddr(true).unwrap();
            socket.bind(local).unwrap();
            let stream = socket.connect(listener.local_addr().unwrap()).await.unwrap();
            local = stream.local_addr().unwrap();
            let inode = inode_of(local).unwrap();
            assert!(holds_socket(me, &inode) && !holds_socket(me, "1"));
            drop(stream);
            // Another test's child process holds a copy of the socket until its exec.
            wait_for("the socket to close", || inode_of(local).is_none());
        }
    }
}
