//! The benchmark's full-screen view, and terminal restoration afterwards.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Instant;

use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{LocalModes, Winsize, tcgetattr, tcsetwinsize};
use test_support::{Cluster, TIME_LIMIT};

/// A pseudoterminal running the client.
pub(crate) struct Terminal {
    keyboard: File,
    /// The client's side of the terminal.
    inside: OwnedFd,
    shown: Receiver<Vec<u8>>,
    pub(crate) seen: String,
    pub(crate) child: Child,
}

impl Terminal {
    pub(crate) fn start(real: &Cluster, arguments: &[&str], [columns, rows]: [u16; 2]) -> Self {
        let outside = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
        grantpt(&outside).unwrap();
        unlockpt(&outside).unwrap();
        let name = ptsname(&outside, Vec::new()).unwrap().into_string().unwrap();
        let inside = File::options().read(true).write(true).open(name).unwrap();
        let size = Winsize { ws_row: rows, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
        tcsetwinsize(&inside, size).unwrap();
        let client = real.client(arguments);
        // In a new session, this becomes the client's controlling terminal, so that keys can send
        // signals.
        let mut command = Command::new("setsid");
        command.args(["--ctty", "--wait"]).arg(client.get_program()).args(client.get_args());
        command.current_dir(real.dir.path());
        command.envs(client.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let end = || Stdio::from(inside.try_clone().unwrap());
        command.stdin(end()).stdout(end()).stderr(end());
        let child = command.spawn().unwrap();
        let keyboard = File::from(outside);
        let mut screen = keyboard.try_clone().unwrap();
        let (sender, shown) = sync_channel(1000);
        std::thread::spawn(move || {
            let mut chunk = [0; 4096];
            while let Ok(count @ 1..) = screen.read(&mut chunk) {
                if sender.send(chunk[..count].to_vec()).is_err() {
                    break;
                }
            }
        });
        Self { keyboard, inside: inside.into(), shown, seen: String::new(), child }
    }

    /// Reads the output until it contains this text.
    pub(crate) fn await_text(&mut self, wanted: &str) {
        let deadline = Instant::now() + TIME_LIMIT;
        while !self.seen.contains(wanted) {
            let chunk = self.shown.recv_timeout(deadline.saturating_duration_since(Instant::now()));
            let chunk = chunk.unwrap_or_else(|_| panic!("no {wanted} in {}", self.seen));
            self.seen.push_str(&String::from_utf8_lossy(&chunk));
        }
    }

    pub(crate) fn press(&mut self, key: &[u8]) {
        self.keyboard.write_all(key).unwrap();
    }

    fn echoes(&self) -> bool {
        let modes = tcgetattr(&self.inside).unwrap().local_modes;
        modes.contains(LocalModes::ECHO | LocalModes::ICANON)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // Ctrl-C reaches the client itself. `kill` only terminates `setsid`, which waits for it.
        self.keyboard.write_all(b"\x03\x03").ok();
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// A key or a signal stops the run. The full report follows on the normal screen, and the terminal
/// settings are restored.
#[test]
fn key_stops_the_run_and_restores_the_terminal() {
    let real = Cluster::started(3);
    assert!(real.run_client(&["bench", "--wait", "1m", "-n", "1", "--no-files"]).status.success());
    for (key, size) in [(&b"xq"[..], [40, 10]), (b"\x03", [80, 24])] {
        let load = ["bench", "--tui", "-z", "10m", "-w", "0s", "-c", "2", "--no-files"];
        let mut terminal = Terminal::start(&real, &load, size);
        terminal.await_text("\x1b[?1049h");
        terminal.await_text("op/s");
        assert!(!terminal.echoes(), "echo is disabled");
        terminal.press(key);
        terminal.await_text("\x1b[?1049l");
        terminal.await_text("p99 latency");
        assert_eq!(terminal.child.wait().unwrap().code(), Some(130));
        assert!(terminal.echoes(), "echo is restored");
        let (_, after) = terminal.seen.split_once("\x1b[?1049l").unwrap();
        for part in ["the run was interrupted", "average latency", "successful requests"] {
            assert!(after.contains(part), "{part} in {after}");
        }
        assert!(!after.contains(" failed") && !after.contains("unknown outcome"), "{after}");
    }
}
