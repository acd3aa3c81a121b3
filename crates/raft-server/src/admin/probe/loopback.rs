//! Measures the round trip of a small message over loopback, between two threads and between two
//! processes.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::{AsFd as _, OwnedFd};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sched::{CpuSet, sched_getaffinity, sched_setaffinity};
use nix::unistd::Pid;

use super::{Figures, ProbeError, Stop};

/// The approximate size of a small request on the network.
pub(crate) const MESSAGE_BYTES: usize = 200;

/// An answer that takes longer counts as a failure.
const TIME_LIMIT: Duration = Duration::from_secs(10);

/// The processors on which the two processes run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Placement {
    /// The system chooses the processors, as it does for servers and clients.
    Anywhere,
    /// Both processes run on the same processor, so no other processor has to be woken.
    Together,
    /// Each process runs on its own processor.
    Apart,
}

/// The process at the other end. It exits when the connection closes. When this value is dropped,
/// the process is killed and waited for.
struct OtherProcess(Child);

/// Measures round trips between two threads of this process.
pub(crate) fn between_threads(count: u64, stop: &Stop) -> Result<Figures, ProbeError> {
    let (near, far) = connected().map_err(ProbeError::Loopback)?;
    std::thread::scope(|scope| {
        let answering = scope.spawn(move || answer(far));
        let figures = trips(near, count, stop);
        answering.join().expect("a panic ends the process").map_err(ProbeError::Loopback)?;
        figures
    })
}

/// Measures round trips between this process and a second process, which runs this program with
/// `arguments`. The arguments must make that process call [`answer_on_stdin`]. It inherits an open
/// connection, so neither process has to wait for a connection. Returns `None` if there are too few
/// processors for the placement.
pub(crate) fn between_processes(
    arguments: &[&str],
    placement: Placement,
    count: u64,
    stop: &Stop,
) -> Result<Option<Figures>, ProbeError> {
    let Some((here, there)) = cpu_sets(placement).map_err(ProbeError::Loopback)? else {
        return Ok(None);
    };
    let (near, far) = connected().map_err(ProbeError::Loopback)?;
    let start = |program| {
        let mut command = Command::new(program);
        command.args(arguments).stdin(OwnedFd::from(far)).stdout(Stdio::null()).spawn()
    };
    let peer = std::env::current_exe().and_then(start).map_err(ProbeError::Loopback)?;
    let peer = OtherProcess(peer);
    let pid = i32::try_from(peer.0.id()).expect("the system's ids are small");
    let pin = |pid, set: &CpuSet| {
        sched_setaffinity(Pid::from_raw(pid), set)
            .map_err(|error| ProbeError::Loopback(error.into()))
    };
    pin(pid, &there)?;
    // The measurement runs in a thread of its own, so that the calling thread keeps its processors.
    std::thread::scope(|scope| {
        let measuring = scope.spawn(|| {
            pin(0, &here)?;
            trips(near, count, stop)
        });
        measuring.join().expect("a panic ends the process").map(Some)
    })
}

/// Selects the processors for this process and for the second process.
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

/// The work of the second process: it answers on the connection that is its standard input, until
/// the connection closes.
pub(crate) fn answer_on_stdin() -> io::Result<()> {
    answer(TcpStream::from(io::stdin().as_fd().try_clone_to_owned()?))
}

impl Drop for OtherProcess {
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
        end.set_read_timeout(Some(TIME_LIMIT))?;
        end.set_write_timeout(Some(TIME_LIMIT))?;
    }
    Ok((near, far))
}

/// Returns each message to the sender, until the other end closes the connection.
fn answer(mut far: TcpStream) -> io::Result<()> {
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
fn trips(mut near: TcpStream, count: u64, stop: &Stop) -> Result<Figures, ProbeError> {
    let mut message = [7; MESSAGE_BYTES];
    // The first round trip is not measured, because the other end may not have started yet.
    round_trip(&mut near, &mut message)?;
    let mut took = Vec::new();
    let whole = Instant::now();
    for _ in 0..count {
        stop.check()?;
        let began = Instant::now();
        round_trip(&mut near, &mut message)?;
        took.push(began.elapsed());
    }
    Ok(Figures::of(took, whole.elapsed()))
}

fn round_trip(near: &mut TcpStream, message: &mut [u8; MESSAGE_BYTES]) -> Result<(), ProbeError> {
    let sent = near.write_all(message).and_then(|()| near.read_exact(message));
    sent.map_err(ProbeError::Loopback)
}
