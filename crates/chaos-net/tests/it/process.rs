//! The target is a process that the test kills, suspends and restarts.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use chaos_net::Net;
use rustix::process::{Pid, Signal, kill_process};
use test_support::{until, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::support::{LINK, assert_receives, assert_silent, is_refused, listen, read_to_eof};

/// This environment variable makes the test binary act as the target, listening on the given
/// address.
const BE_TARGET: &str = "TEST_ECHO_ADDRESS";

/// Killing the process closes its connections and its port, and the link's clients see both
/// immediately. When it restarts, the link reopens. While it is suspended, connections are accepted
/// but receive no data.
#[tokio::test]
async fn a_process_is_seen_through_its_link() {
    if let Ok(address) = env::var(BE_TARGET) {
        echo(address.parse().unwrap());
        return;
    }
    let target = listen("127.0.0.1:0".parse().unwrap()).local_addr().unwrap();
    let net = Net::new(1);
    let proxy = net.add(LINK, None, target).await.unwrap();
    for round in 0..10 {
        assert!(is_refused(proxy).await);
        let process = Target::start(target);
        until("open", async || net.status(LINK).unwrap().open).await;
        let mut client = within(TcpStream::connect(proxy)).await.unwrap();
        echoes(&mut client, b"ping").await;

        process.signal(Signal::STOP);
        until("suspended", async || process.is_suspended()).await;
        client.write_all(b"ping").await.unwrap();
        assert_silent(&mut client).await;
        let mut late = within(TcpStream::connect(proxy)).await.unwrap();
        late.write_all(b"ping").await.unwrap();
        assert_silent(&mut late).await;
        if round % 2 == 0 {
            process.signal(Signal::CONT);
            assert_receives(&mut client, b"ping").await;
            assert_receives(&mut late, b"ping").await;
        }

        drop(process);
        drop(read_to_eof(&mut client).await); // Closed, or reset if the process had not read everything.
        assert!(is_refused(proxy).await, "the port must close before the connection");
        drop(read_to_eof(&mut late).await);
    }
    let counters = net.counters(LINK).unwrap();
    assert_eq!((counters.closures_mirrored, counters.errors), (10, 0));
}

async fn echoes(client: &mut TcpStream, what: &[u8]) {
    client.write_all(what).await.unwrap();
    assert_receives(client, what).await;
}

/// Runs an echo server until the parent closes its standard input.
fn echo(address: SocketAddr) {
    let listener = TcpListener::bind(address).unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            std::thread::spawn(move || {
                let mut scratch = [0; 1024];
                while let Ok(count @ 1..) = stream.read(&mut scratch) {
                    stream.write_all(&scratch[..count]).unwrap();
                }
            });
        }
    });
    std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
}

struct Target(Child);

impl Target {
    fn start(address: SocketAddr) -> Self {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["--exact", "process::a_process_is_seen_through_its_link"]);
        command.env(BE_TARGET, address.to_string()).stdin(Stdio::piped()).stdout(Stdio::null());
        Self(command.spawn().unwrap())
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
    }

    /// Signals take effect asynchronously.
    fn is_suspended(&self) -> bool {
        let task = format!("/proc/{}/task", self.0.id());
        let stats = fs::read_dir(task).unwrap().map(|entry| entry.unwrap().path().join("stat"));
        stats.into_iter().all(|path| fs::read_to_string(path).unwrap().contains(") T "))
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}
