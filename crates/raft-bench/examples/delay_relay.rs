//! A local TCP proxy that adds latency, for cross-region benchmarks.
//!
//! Each `FROM:TO` argument forwards one port on 127.0.0.1 to another. Each line on stdin sets the
//! round-trip time in milliseconds, and is echoed as confirmation. The process exits when stdin
//! closes.
//!
//! The links of `chaos-net` do not suit a benchmark. They keep at most 256 KiB in flight, and their
//! timers count whole milliseconds. Here each direction has its own threads, which sleep for the
//! exact time.

use std::error::Error;
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

/// One direction of a connection keeps at most 32 MiB in flight. With a round trip of 130 ms, this
/// allows about 500 MiB/s.
const CHUNK_BYTES_MAX: usize = 32 << 10;
const CHUNKS_MAX: usize = 1024;

/// The delay of each direction.
static DELAY_US: AtomicU64 = AtomicU64::new(0);

/// The bytes from one read, and their delivery time.
struct Chunk {
    bytes: Vec<u8>,
    due: Instant,
}

/// Reads until either side closes the stream.
fn receive(mut sender: &TcpStream, in_flight: &SyncSender<Chunk>) {
    let mut buffer = vec![0; CHUNK_BYTES_MAX];
    while let Ok(count @ 1..) = sender.read(&mut buffer) {
        let due = Instant::now() + Duration::from_micros(DELAY_US.load(Ordering::Relaxed));
        if in_flight.send(Chunk { bytes: buffer[..count].to_vec(), due }).is_err() {
            return;
        }
    }
}

/// Writes each chunk when it is due, then propagates EOF.
#[expect(clippy::disallowed_methods, reason = "the delay is the purpose of this program")]
fn deliver(in_flight: Receiver<Chunk>, mut receiver: &TcpStream) -> io::Result<()> {
    for chunk in in_flight {
        thread::sleep(chunk.due.saturating_duration_since(Instant::now()));
        receiver.write_all(&chunk.bytes)?;
    }
    receiver.shutdown(Shutdown::Write)
}

/// Forwards one direction of a connection.
fn forward(sender: &TcpStream, receiver: &TcpStream) {
    let (tx, rx) = sync_channel(CHUNKS_MAX);
    thread::scope(|threads| {
        threads.spawn(move || receive(sender, &tx));
        if deliver(rx, receiver).is_err() {
            // Unblocks the other thread's read. This fails if the sender is gone too.
            drop(sender.shutdown(Shutdown::Both));
        }
    });
}

/// Relays a connection until both directions are closed.
fn relay(client: &TcpStream, port: u16) -> io::Result<()> {
    let target = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    client.set_nodelay(true)?;
    target.set_nodelay(true)?;
    thread::scope(|threads| {
        threads.spawn(|| forward(client, &target));
        forward(&target, client);
    });
    Ok(())
}

/// If the target is down, its client sees a closed connection.
fn accept(listener: &TcpListener, port: u16) {
    for client in listener.incoming().flatten() {
        thread::spawn(move || relay(&client, port));
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    for route in std::env::args().skip(1) {
        let (from, to) = route.split_once(':').ok_or("expected two ports, as in 2001:2380")?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, from.parse()?))?;
        let port = to.parse()?;
        thread::spawn(move || accept(&listener, port));
    }
    for line in io::stdin().lines() {
        let round_trip_ms: u32 = line?.parse()?;
        DELAY_US.store(u64::from(round_trip_ms) * 1000 / 2, Ordering::Relaxed);
        writeln!(io::stdout(), "{round_trip_ms}")?;
    }
    Ok(())
}
