//! Measures the round trip of a small message over loopback, between two threads and between two
//! processes.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::{AsFd as _, OwnedFd};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

use super::{LatencyStats, ProbeError, StopFlag};

/// The approximate wire size of a small request.
pub(crate) const MESSAGE_BYTES: usize = 200;

/// The socket read and write timeout.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The CPU affinity of the two processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Placement {
    /// The scheduler picks the CPUs, as it does for servers and clients.
    Unpinned,
    /// Both processes are pinned to the same CPU, which avoids cross-CPU wakeups.
    SameCpu,
    /// The processes are pinned to different CPUs.
    SeparateCpus,
}

/// The echo process. It exits when the connection closes, and is killed and reaped on drop.
struct EchoProcess(Child);

/// Measures round trips between two threads of this process.
pub(crate) fn measure_thread_round_trips(
    count: u64,
    stop: &StopFlag,
) -> Result<LatencyStats, ProbeError> {
    let (local, remote) = socket_pair().map_err(ProbeError::Loopback)?;
    std::thread::scope(|scope| {
        let echo_thread = scope.spawn(move || echo(remote));
        let stats = measure_round_trips(local, count, stop);
        echo_thread.join().expect("a panic aborts the process").map_err(ProbeError::Loopback)?;
        stats
    })
}

/// Measures round trips to a child process, which runs this binary with `arguments`.
///
/// The arguments must make the child call [`echo_on_stdin`]. It inherits a connected socket, so
/// neither process has to wait for a connection. Returns `None` if there are too few CPUs for the
/// placement.
pub(crate) fn measure_process_round_trips(
    arguments: &[&str],
    placement: Placement,
    count: u64,
    stop: &StopFlag,
) -> Result<Option<LatencyStats>, ProbeError> {
    let Some((local_cpus, remote_cpus)) = cpu_sets(placement).map_err(ProbeError::Loopback)? else {
        return Ok(None);
    };
    let (local, remote) = socket_pair().map_err(ProbeError::Loopback)?;
    let start = |binary| {
        let mut command = Command::new(binary);
        command.args(arguments).stdin(OwnedFd::from(remote)).stdout(Stdio::null()).spawn()
    };
    let peer = std::env::current_exe().and_then(start).map_err(ProbeError::Loopback)?;
    let peer = EchoProcess(peer);
    let pid = i32::try_from(peer.0.id()).expect("a PID fits in an i32");
    let pin = |pid, set: &CpuSet| {
        sched_setaffinity(Pid::from_raw(pid), set)
            .map_err(|error| ProbeError::Loopback(error.into()))
    };
    pin(pid, &remote_cpus)?;
    // Use a separate thread to leave the caller's CPU affinity unchanged.
    std::thread::scope(|scope| {
        let measurement = scope.spawn(|| {
            pin(0, &local_cpus)?;
            measure_round_trips(local, count, stop)
        });
        measurement.join().expect("a panic aborts the process").map(Some)
    })
}

/// Selects the CPUs for this process and for the child.
fn cpu_sets(placement: Placement) -> io::Result<Option<(CpuSet, CpuSet)>> {
    let allowed = sched_getaffinity(Pid::from_raw(0))?;
    let is_allowed = |cpu: &usize| allowed.is_set(*cpu).unwrap_or(false);
    let mut cpus = (0..CpuSet::count()).filter(is_allowed);
    let first = cpus.next();
    let second = cpus.next();
    let single_cpu = |cpu: usize| {
        let mut set = CpuSet::new();
        set.set(cpu).map(|()| set)
    };
    Ok(match (placement, first, second) {
        (Placement::Unpinned, ..) => Some((allowed, allowed)),
        (Placement::SameCpu, Some(cpu), _) => Some((single_cpu(cpu)?, single_cpu(cpu)?)),
        (Placement::SeparateCpus, Some(local_cpus), Some(remote_cpus)) => {
            Some((single_cpu(local_cpus)?, single_cpu(remote_cpus)?))
        }
        (Placement::SameCpu | Placement::SeparateCpus, ..) => None,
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

fn socket_pair() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let local = TcpStream::connect(listener.local_addr()?)?;
    let (remote, _) = listener.accept()?;
    for end in [&local, &remote] {
        end.set_nodelay(true)?;
        end.set_read_timeout(Some(TIMEOUT))?;
        end.set_write_timeout(Some(TIMEOUT))?;
    }
    Ok((local, remote))
}

/// Echoes messages until the peer closes the connection.
fn echo(mut remote: TcpStream) -> io::Result<()> {
    let mut message = [0; MESSAGE_BYTES];
    loop {
        match remote.read_exact(&mut message) {
            Ok(()) => remote.write_all(&message)?,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            Err(error) => return Err(error),
        }
    }
}

/// Measures `count` round trips and closes the connection.
fn measure_round_trips(
    mut local: TcpStream,
    count: u64,
    stop: &StopFlag,
) -> Result<LatencyStats, ProbeError> {
    let mut message = [7; MESSAGE_BYTES];
    // The first round trip is not measured, because the other end may not have started yet.
    round_trip(&mut local, &mut message)?;
    let mut samples = Vec::new();
    let run_started_at = Instant::now();
    for _ in 0..count {
        stop.check()?;
        let started_at = Instant::now();
        round_trip(&mut local, &mut message)?;
        samples.push(started_at.elapsed());
    }
    Ok(LatencyStats::from_samples(samples, run_started_at.elapsed()))
}

fn round_trip(local: &mut TcpStream, message: &mut [u8; MESSAGE_BYTES]) -> Result<(), ProbeError> {
    let result = local.write_all(message).and_then(|()| local.read_exact(message));
    result.map_err(ProbeError::Loopback)
}
