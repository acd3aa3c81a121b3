//! However a run ends, it leaves no server or client process behind.

use std::fs;

use nix::sys::signal::Signal;
use test_support::{Permit, processes_in, signal, wait_for};

use super::{Lab, RUN};
use crate::support::CHAOS_CTL;

/// Sends a signal to `chaos-ctl` while one of two nodes is paused, and checks the exit code. Each
/// node has two background processes, and one of them has left its process group. Each client has
/// such a process, too.
fn signal_during_a_pause(by: Signal, code: Option<i32>) {
    let Some(lab) = Lab::new(&[
        ("start: exec", "start: sleep 300 & setsid sleep 300 & exec"),
        ("client: exec", "client: setsid tail -f /dev/null >/dev/null & exec"),
    ]) else {
        return;
    };
    lab.scenario(2, "pause: {target: n2, for: 5m}");
    let _permit = Permit::brief_load();
    let mut child = lab.command(CHAOS_CTL, &RUN).spawn().unwrap();
    wait_for("the pause", || {
        let events = fs::read_to_string(lab.cluster.path("run/events.jsonl")).ok()?;
        events.contains("\"kind\":\"pause\"").then_some(())
    });
    let running = processes_in(lab.cluster.dir.path());
    signal(&child, by);
    let status = wait_for("chaos-ctl to exit", || child.try_wait().unwrap());
    let sleeping = running.iter().filter(|(_, command)| command.starts_with("sleep\0"));
    assert_eq!(sleeping.count(), 4, "{running:?}");
    wait_for("all processes to exit", || processes_in(lab.cluster.dir.path()).is_empty());
    assert_eq!(status.code(), code);
}

#[test]
fn no_process_is_left_after_sigint() {
    signal_during_a_pause(Signal::SIGINT, Some(130));
}

#[test]
fn no_process_is_left_after_sigkill() {
    signal_during_a_pause(Signal::SIGKILL, None);
}
