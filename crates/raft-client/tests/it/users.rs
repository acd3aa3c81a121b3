//! The command line with authentication enabled.

use std::fs;

use test_support::Cluster;

use crate::tls::run_until;
use crate::tls::text;

/// Starts a cluster whose root password file has this content.
pub(crate) fn with_root(content: &str) -> Cluster {
    let mut real = Cluster::new(3);
    let file = real.config();
    let auth = "auth: {root_password_file: root.txt, bcrypt_cost: 4}\n";
    fs::write(&file, fs::read_to_string(&file).unwrap() + auth).unwrap();
    fs::write(real.path("root.txt"), content).unwrap();
    real.start_all();
    run_until(&real, &["put", "a", "1"], |output| text(output).contains("--user"));
    real
}

#[test]
fn a_space_around_the_password_gets_a_warning() {
    let real = with_root("secret \r\n");
    let warning = "root.txt begins or ends with a space";
    let output =
        real.run_client(&["--user", "root", "--password-file", "root.txt", "put", "a", "2"]);
    assert!(output.status.success() && text(&output).contains(warning), "{}", text(&output));
    let log = || fs::read_to_string(real.path("n1.log")).unwrap();
    run_until(&real, &["status"], |_| log().contains(warning));
}

#[test]
fn password_comes_from_an_option_a_variable_or_a_file_and_is_never_shown() {
    let real = with_root("s3:cret\r\n");
    run_until(&real, &["status"], |output| output.status.success());
    for (script, code, expected) in [
        ("raft-client --user root:s3:cret put a 2", 0, "index"),
        ("raft-client --user root --password-file root.txt get a", 0, "2"),
        ("RAFT_USER=root RAFT_PASSWORD=s3:cret raft-client backup saved", 0, "saved"),
        (
            "RAFT_USER=root RAFT_PASSWORD_FILE=root.txt raft-client bench -c 2 -n 20 --verify",
            0,
            "20",
        ),
        ("raft-client --user root --password-file <(cat root.txt) get a", 0, "2"),
        ("raft-client status", 0, "3/3 up"),
        ("raft-client get a", 4, "--user"),
        ("raft-client backup other", 4, "--user"),
        ("raft-client --user root:s3:cret2 get a", 4, "invalid user ID or password"),
        ("raft-client --user root get a", 2, "the user has no password"),
        ("raft-client --user root --password-file /missing get a", 2, "/missing"),
        ("raft-client --user root --password-file s3:cret get a", 2, "password file not found"),
        ("raft-client --user root s3:cret get a", 2, "NAME:PASSWORD"),
        ("raft-client get a --user=root s3:cret", 2, "NAME:PASSWORD"),
        ("RAFT_USER=root:s3:cret RAFT_PASSWORD=s3:cret raft-client get --help", 0, "RAFT_USER"),
    ] {
        let output = real.bash(script).env("RAFT_CONFIG", "cluster.yaml").output().unwrap();
        let shown = text(&output);
        assert_eq!(output.status.code(), Some(code), "{script}: {shown}");
        assert!(shown.contains(expected) && !shown.contains("s3:cret"), "{script}: {shown}");
    }
}
