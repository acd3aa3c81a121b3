//! Nodes whose log lines cannot be written, because no process reads them or the disk is full.

use std::fs::File;
use std::io::{PipeReader, PipeWriter, Write as _, pipe};
use std::process::Stdio;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::Signal;
use test_support::{Cluster, server};

/// Starts a node with this stderr, writes and reads, and stops it cleanly. Does this twice.
async fn serves_with(stderr: impl Fn() -> Stdio) {
    let mut cluster = Cluster::new(1);
    for key in ["first", "second"] {
        cluster.run_with_stderr(1, server(&cluster.config(), 1), stderr());
        cluster.put(key, b"value").await;
        assert_eq!(cluster.get("first").await.as_deref(), Some(&b"value"[..]));
        cluster.signal(1, Signal::SIGTERM);
        let ended = cluster.ended(1).await;
        assert!(ended.success(), "{ended}");
    }
}

/// The logs go to a full disk.
#[tokio::test]
async fn log_output_on_a_full_disk_does_no_harm() {
    serves_with(|| File::options().write(true).open("/dev/full").unwrap().into()).await;
}

/// The log collector has exited.
#[tokio::test]
async fn log_output_without_a_reader_does_no_harm() {
    serves_with(|| {
        let (reader, writer) = pipe().unwrap();
        drop(reader);
        writer.into()
    })
    .await;
}

/// Creates a full pipe, as if the log collector had stopped reading.
fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = pipe().unwrap();
    fcntl(&writer, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).unwrap();
    while writer.write(b"\n").is_ok() {}
    fcntl(&writer, FcntlArg::F_SETFL(OFlag::empty())).unwrap();
    (reader, writer)
}

/// The log collector hangs. Nothing is logged, but the node works normally.
#[tokio::test]
async fn blocked_log_output_does_not_delay_the_node() {
    let (_reader, writer) = full_pipe();
    serves_with(|| writer.try_clone().unwrap().into()).await;
}

/// A process that cannot start exits nevertheless.
#[tokio::test]
async fn blocked_log_output_does_not_prevent_the_exit() {
    let (_reader, writer) = full_pipe();
    let mut cluster = Cluster::new(1);
    let _taken = std::net::TcpListener::bind(cluster.client_address(1)).unwrap();
    cluster.run_with_stderr(1, server(&cluster.config(), 1), writer.into());
    assert_eq!(cluster.ended(1).await.code(), Some(2));
}
