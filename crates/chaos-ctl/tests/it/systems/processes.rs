//! However a run ends, no process of the system or of its clients is left.

use std::fs;

use nix::sys::signal::Signal;

use super::{CHAOS_CTL, Lab, RUN};
use crate::test_dir::{Permit, signal, wait_for};

/// Sends a signal to `chaos-ctl` while one of two nodes is paused, and returns the exit code. Each
/// node has two background processes, and one of them has left its process group. Each client has
/// such a process, too.
fn end_during_a_pause(by: Signal) -> Option<i32> {
    let lab = Lab::new(&[
        ("start: exec", "start: sleep 300 & setsid sleep 300 & exec"),
        ("client: exec", "client: setsid tail -f /dev/null >/dev/null & exec"),
    ]);
    lab.scenario(2, "pause: {target: n2, for: 5m}");
    let _permit = Permit::acquire();
    let mut child = lab.command(CHAOS_CTL, &RUN).spawn().unwrap();
    wait_for("the pause", || {
        let events = fs::read_to_string(lab.test_dir.path("run/events.jsonl")).ok()?;
        events.contains("\"kind\":\"pause\"").then_some(())
    });
    let running = lab.test_dir.processes();
    signal(&child, by);
    let status = wait_for("the end of chaos-ctl", || child.try_wait().unwrap());
    let sleeping = running.iter().filter(|(_, command)| command.starts_with("sleep\0"));
    assert_eq!(sleeping.count(), 4, "{running:?}");
    wait_for("the end of all processes", || lab.test_dir.processes().is_empty().then_some(()));
    status.code()
}

#[test]
fn no_process_is_left_after_sigint() {
    assert_eq!(end_during_a_pause(Signal::SIGINT), Some(130));
}

#[test]
fn no_process_is_left_after_sigkill() {
    assert_eq!(end_during_a_pause(Signal::SIGKILL), None);
}
