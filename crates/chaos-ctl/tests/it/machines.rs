//! `chaos-ctl` reports missing host features.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::Command;

use chaos_files::progress::PROGRESS_FILE;
use chaos_intercept::{Launcher, check_syncs};
use test_support::{built, output, skip, text, works};

const CHAOS_CTL: &str = env!("CARGO_BIN_EXE_chaos-ctl");

/// Under a launcher with a seccomp filter, the kernel rejects a second listener. The faults that
/// work without one are skipped, so no scenario is left.
#[test]
fn search_warns_about_missing_host_features_and_does_not_pass() {
    let dir = tempfile::tempdir().unwrap();
    if let Err(why) = check_syncs(Path::new(CHAOS_CTL), dir.path()) {
        return skip(why);
    }
    let system = "version: 1\nname: mine\nports: [CLIENT]\nstart: exit 1\nclient: exit 1\n";
    fs::write(dir.path().join("mine.yaml"), system).unwrap();
    let launcher =
        Launcher { redirects: [(1, "127.0.0.1:1".parse().unwrap())].into(), ..Launcher::default() };
    let search = [CHAOS_CTL, "search", "--system", "mine.yaml", "--skip", "kill,pause,restart"];
    let args = launcher.args(&search.map(Into::into));
    let output = output(Command::new(CHAOS_CTL).args(args).current_dir(&dir));

    assert_eq!(output.status.code(), Some(10), "{output:?}");
    let printed = text(&output.stdout);
    let (warning, rest) = printed.split_once("searching mine").unwrap();
    assert!(warning.contains("no power losses") && warning.contains("seccomp"), "{printed}");
    assert!(rest.contains("the 0 scenarios"), "{printed}");
}

#[test]
fn up_without_proc_is_an_error() {
    let without_proc = |binary| {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c"]);
        command.args([r#"mount -t tmpfs none /proc && exec "$@""#, "sh", binary]);
        command
    };
    if !works(&mut without_proc("true")) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let output = output(without_proc(CHAOS_CTL).args(["up", "--bin", "/bin/sh"]).current_dir(&dir));
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(text(&output.stderr).starts_with("error: this system has no /proc"), "{output:?}");
}

/// Without space for its evidence, the run can no longer pass.
#[test]
#[ignore = "long: scripts/check runs it"]
fn run_ends_as_soon_as_its_disk_is_full() {
    let dir = tempfile::tempdir().unwrap();
    let on_small_disk = |script: &str| {
        let script = format!("mkdir -p small && mount -t tmpfs -o size=64m none small && {script}");
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", &script, "sh"]).current_dir(&dir);
        command
    };
    if !works(&mut on_small_disk("true")) {
        return;
    }
    let scenario = "version: 1\nname: long\nshows: an hour without faults\nduration: 1h\n";
    fs::write(dir.path().join("long.yaml"), scenario).unwrap();
    let script = format!(
        r#"{{ "$@" & }}
        while kill -0 $!; do
            test -s small/run/{PROGRESS_FILE} && cat /dev/zero >> small/fill
            sleep 0.1
        done
        wait $!"#
    );
    let run = [CHAOS_CTL, "run", "long.yaml", "--dir", "small/run", "--bin"];
    let output = output(on_small_disk(&script).args(run).arg(built("raft-server")));
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(text(&output.stdout).contains("small/run is full"), "{output:?}");
}

#[test]
fn directory_that_is_not_utf8_is_a_usage_error() {
    let dir = match tempfile::TempDir::with_prefix(OsStr::from_bytes(b"caf\xe9")) {
        Ok(dir) => dir,
        Err(error) => return skip(format!("the file system rejects the name: {error}")),
    };
    let output = output(Command::new(CHAOS_CTL).args(["up", "--bin", "/bin/sh"]).current_dir(&dir));
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(text(&output.stderr).contains("is not valid UTF-8"), "{output:?}");
}
