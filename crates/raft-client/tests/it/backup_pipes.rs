//! Streaming backups to standard output and pipes.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::fs::{CWD, Mode, mkfifoat};
use rustix::pty::{OpenptFlags, openpt};
use test_support::{Cluster, built, free_ports, text};

use crate::backup::{chunks, file_names, new_file};
use crate::fake::Fakes;

fn backup(fakes: &Fakes, dir: &Path, destination: &str) -> Command {
    let mut client = Command::new(assert_cmd::cargo::cargo_bin!("raft-client"));
    client.args(["--endpoints", &fakes.addr(1), "backup", destination]).current_dir(dir);
    client
}

fn complete() -> Vec<raft_api::pb::BackupResponse> {
    chunks(b"the data", Some(crc32c::crc32c(b"the data")))
}

#[test]
fn a_stream_gets_the_backup_and_nothing_else() {
    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    fakes.world().backups.extend([complete(), complete(), complete(), complete()]);
    for destination in ["-", "/dev/stdout"] {
        let output = backup(&fakes, dir.path(), destination).output().unwrap();
        assert_eq!((output.status.code(), &*text(&output.stdout)), (Some(0), "the data"));
        assert!(
            text(&output.stderr).starts_with("standard output contains all writes"),
            "{output:?}"
        );
    }
    assert_eq!(file_names(dir.path()), [] as [&str; 0]);

    let file = dir.path().join("file");
    let fifo = dir.path().join("fifo");
    let redirected = File::create(&file).unwrap();
    let output = backup(&fakes, dir.path(), "/dev/stdout").stdout(redirected).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(fs::read_to_string(file).unwrap(), "the data");

    mkfifoat(CWD, &fifo, Mode::RWXU).unwrap();
    let reader = std::thread::spawn(move || fs::read_to_string(fifo).unwrap());
    let output = backup(&fakes, dir.path(), "fifo").output().unwrap();
    assert!(text(&output.stdout).starts_with("fifo contains all writes"), "{output:?}");
    assert_eq!(reader.join().unwrap(), "the data");
}

/// The client retries only if it has written nothing yet, and never writes the end of a backup that
/// it could not verify.
#[test]
fn a_broken_transfer_leaves_an_incomplete_stream() {
    let fakes = Fakes::start(1);
    let dir = tempfile::tempdir().unwrap();
    let mut two_chunks = chunks(b"the ", None);
    two_chunks.push(raft_api::pb::BackupResponse { data: "data".into(), ..Default::default() });
    fakes.world().backups.extend([chunks(b"the data", None), two_chunks, complete()]);
    let output = backup(&fakes, dir.path(), "-").output().unwrap();
    assert_eq!((output.status.code(), &*text(&output.stdout)), (Some(4), "the "));

    let (reader, writer) = std::io::pipe().unwrap();
    // A process forked by another test can briefly hold a copy of the reader.
    drop(reader);
    while std::io::Write::write(&mut &writer, b"x").is_ok() {}
    let output = backup(&fakes, dir.path(), "-").stdout(writer).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");

    let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    let output = backup(&fakes, dir.path(), "-").stdout(terminal).output().unwrap();
    assert!(text(&output.stderr).starts_with("error: standard output is a terminal"), "{output:?}");
    assert_eq!(output.status.code(), Some(2));
}

/// `restore` and `inspect` can read from a pipe, and accept only a complete backup.
#[test]
fn only_a_complete_backup_is_restored_from_a_pipe() {
    let real = Cluster::started(3);
    assert!(
        real.run_client(&["--timeout", "1m", "put", "k", &"v".repeat(100_000)]).status.success()
    );
    let complete = real.run_client(&["backup", "-"]).stdout;
    let (ports, _reservations) = free_ports(3);
    new_file(&real, &ports);
    let server = |arguments: &[&str], input: &[u8]| {
        let mut server = assert_cmd::Command::new(built("raft-server"));
        server.current_dir(&real.dir).args(arguments).env("TMPDIR", real.dir.path());
        server.write_stdin(input).output().unwrap()
    };
    let restore = |from| ["restore", from, "--id", "4", "--config", "new.yaml"];
    let mut flipped = complete.clone();
    flipped[50_000] ^= 1;
    let twice = [&complete[..], &complete[..]].concat();
    for broken in [&[], &complete[..20], &complete[..complete.len() - 1], &flipped[..], &twice[..]]
    {
        assert!(!server(&["inspect", "-"], broken).status.success());
        let output = server(&restore("-"), broken);
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(text(&output.stderr).contains("standard input"), "{output:?}");
    }
    let mut endless = Command::new(built("raft-server"));
    let endless = endless.args(["inspect", "/dev/zero"]).stdin(Stdio::null()).output().unwrap();
    assert!(text(&endless.stderr).contains("/dev/zero is not a backup"), "{endless:?}");

    assert!(server(&["inspect", "-"], &complete).status.success());
    let output = server(&restore("/dev/stdin"), &complete);
    assert!(text(&output.stdout).contains("1 item,"), "{output:?}");
    for dir in [real.dir.path().to_owned(), real.path("next/n4")] {
        assert!(
            file_names(&dir).iter().all(|name| !name.starts_with("backup-")),
            "{:?}",
            file_names(&dir)
        );
    }
}
