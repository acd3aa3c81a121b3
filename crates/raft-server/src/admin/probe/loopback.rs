//! Measures the round trip of a small message over loopback, between two threads and between two
//! processes.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::{AsFd as _, OwnedFd};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

use super::{LatencyStats, ProbeError, Stop};

/// The approximate wire size of a small request.
pub(crate) const MESSAGE_BYTES: usize = 200;

/// The socket read and write timeout.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The CPU affinity of the two processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Placement {
    /// The scheduler picks the CPUs, as it does for servers and clients.
    Anywhere,
    /// Both processes are pinned to the same CPU, which avoids cross-CPU wakeups.
    Together,
    /// The processes are pinned to different CPUs.
    Apart,
}

/// The echo process. It exits when the connection closes, and is killed and reaped on drop.
struct EchoProcess(Child);

/// Measures round trips between two threads of this process.
pub(crate) fn between_threads(count: u64, stop: &Stop) -> Result<LatencyStats, ProbeError> {
    let (near, far) = connected().map_err(ProbeError::Loopback)?;
    std::thread::scope(|scope| {
        let echoing = scope.spawn(move || echo(far));
        let stats = trips(near, count, stop);
        echoing.join().expect("a panic aborts the process").map_err(ProbeError::Loopback)?;
        stats
    })
}

/// Measures round trips to a child process, which runs this binary with `arguments`.
///
/// The arguments must make the child call [`echo_on_stdin`]. It inherits a connected socket, so
/// neither process has to wait for a connection. Returns `None` if there are too few CPUs for the
/// placement.
pub(crate) fn between_processes(
    arguments: &[&str],
    placement: Placement,
    count: u64,
    stop: &Stop,
) -> Result<Option<LatencyStats>, ProbeError> {
    let Some((here, there)) = cpu_sets(placement).map_err(ProbeError::Loopback)? else {
        return Ok(None);
    };
    let (near, far) = connected().map_err(ProbeError::Loopback)?;
    let start = |binary| {
        let mut command = Command::new(binary);
        command.args(arguments).stdin(OwnedFd::from(far)).stdout(Stdio::null()).spawn()
    };
    let peer = std::env::current_exe().and_then(start).map_err(ProbeError::Loopback)?;
    let peer = EchoProcess(peer);
    let pid = i32::try_from(peer.0.id()).expect("a PID fits in an i32");
    let pin = |pid, set: &CpuSet| {
        sched_setaffinity(Pid::from_raw(pid), set)
            .map_err(|error| ProbeError::Loopback(error.into()))
    };
    pin(pid, &there)?;
    // Use a separate thread to leave the caller's CPU affinity unchanged.
    std::thread::scope(|scope| {
        let measuring = scope.spawn(|| {
            pin(0, &here)?;
            trips(near, count, stop)
        });
        measuring.join().expect("a panic aborts the process").map(Some)
    })
}

/// Selects the CPUs for this process and for the child.
fn cpu_sets(placement: Placement) -> io::Result<Option<(CpuSet, CpuSet)>> {
    let allowed = sched_getaffinity(Pid::from_raw(0))?;
    let is_allowed = |cpu: &usize| allowed.is_set(*cpu).unwrap_or(false);
    let mut cpus = (0..CpuSet::count()).filter(is_allowed);
    let first = cpus.next();
    let second = cpus.next();
    let only = |cpu: usize| {
        let mut set = CpuSet::new();
        set.set(cpu).map(|()| set)
    };
    Ok(match (placement, first, second) {
        (Placement::Anywhere, ..) => Some((allowed, allowed)),
        (Placement::Together, Some(cpu), _) => Some((only(cpu)?, only(cpu)?)),
        (Placement::Apart, Some(here), Some(there)) => Some((only(here)?, only(there)?)),
        (Placement::Together | Placement::Apart, ..) => None,
    })
}

/// The child's entry point. Echoes messages on the socket passed as standard input until it closes.
pub(crate) fn echo_on_stdin() -> io::Result<()> {
    echo(TcpStream::from(io::stdin().as_fd().try_clone_to_owned()?))
}

impl Drop for EchoProcess {
    fn drop(&mut self) {
        // Errors are ignored: the process may have exited already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn connected() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let near = TcpStream::connect(listener.local_addr()?)?;
    let (far, _) = listener.accept()?;
    for end in [&near, &far] {
        end.set_nodelay(true)?;
        end.set_read_timeout(Some(TIMEOUT))?;
        end.set_write_timeout(Some(TIMEOUT))?;
    }
    Ok((near, far))
}

/// Echoes messages until the peer closes the connection.
fn echo(mut far: TcpStream) -> io::Result<()> {
    let mut message = [0; MESSAGE_BYTES];
    loop {
        match far.read_exact(&mut message) {
            Ok(()) => far.write_all(&message)?,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}

/// Measures `count` round trips and closes the connection.
fn trips(mut near: TcpStream, count: u64, stop: &Stop) -> Result<LatencyStats, ProbeError> {
    let mut message = [7; MESSAGE_BYTES];
    // The first round trip is not measured, because the other end may not have started yet.
    round_trip(&mut near, &mut message)?;
    let mut samples = Vec::new();
    let total = Instant::now();
    for _ in 0..count {
        stop.check()?;
        let started = Instant::now();
        round_trip(&mut near, &mut message)?;
        samples.push(started.elapsed());
    }
    Ok(LatencyStats::from_samples(samples, total.elapsed()))
}

fn round_trip(near: &mut TcpStream, message: &mut [u8; MESSAGE_BYTES]) -> Result<(), ProbeError> {
    let sent = near.write_all(message).and_then(|()| near.read_exact(message));
    sent.map_err(ProbeError::Loopback)
}
