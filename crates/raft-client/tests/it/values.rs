//! Users' text is neither an instruction to the client, nor to a terminal.

use test_support::Cluster;

use crate::command_line::{stderr, stdout};
use crate::library::library_client;
use crate::screen::Terminal;

/// Sets the title, rings the bell, and clears the screen with an 8-bit control character.
const HOSTILE: &str = "<\x1b]0;title\x07\u{9b}2J\x7f>";

#[tokio::test]
async fn text_is_escaped_on_a_terminal_and_exact_in_a_pipe() {
    let real = Cluster::started(1);
    let client = library_client(&real).await;
    client.kv().put(HOSTILE, HOSTILE).await.unwrap();
    let _lock = client.kv().campaign("job", HOSTILE, test_support::TIME_LIMIT).await.unwrap();
    let file = format!("@{HOSTILE}");
    let commands: [&[&str]; 14] = [
        &["get", HOSTILE],
        &["get", HOSTILE, "-o", "raw"],
        &["get", HOSTILE, "-o", "json"],
        &["get", HOSTILE, "-o", "raw", "--revision", "0"],
        &["range", "-o", "raw"],
        &["range", "-o", "json"],
        &["range", "-o", "table"],
        &["watch", HOSTILE, "--initial", "--limit", "1", "--json"],
        &["lock", "job", "--holder"],
        &["cas", HOSTILE, "a", "b"],
        &["put", "k", &file],
        &["put", "k", &file, "--json"],
        &["txn", "--then", HOSTILE],
        &["put", "k", "v", HOSTILE],
    ];
    for command in commands {
        let mut terminal = Terminal::start(&real, command, [200, 24]);
        terminal.await_text(">");
        let is_text = |ch: char| !ch.is_control() || "\r\n\t".contains(ch);
        assert!(terminal.seen.chars().all(is_text), "{command:?}: {:?}", terminal.seen);
    }

    assert_eq!(stdout(&real.run_client(&["get", HOSTILE])), HOSTILE);
    let raw = real.run_client(&["range", "-o", "raw", "--limit", "1"]);
    assert_eq!(stdout(&raw), format!("{HOSTILE}\t{HOSTILE}\n"));
    let json = real.run_client(&["get", HOSTILE, "--json"]);
    let json: serde_json::Value = serde_json::from_slice(&json.stdout).unwrap();
    assert_eq!(json["value"], HOSTILE);

    client.kv().put("k", "C:\\dir\n\tsecond line").await.unwrap();
    Terminal::start(&real, &["get", "k"], [200, 24]).await_text("C:\\dir\r\n\tsecond line\r\n");
}

#[tokio::test]
async fn arguments_after_the_separator_are_literal() {
    let real = Cluster::started(1);
    library_client(&real).await;
    std::fs::write(real.path("notes"), "a local file").unwrap();
    for (command, value) in [
        ("raft-client put -- k @notes", "@notes"),
        ("raft-client put k -- @@notes", "@@notes"),
        ("raft-client cas -- k @@notes -", "-"),
        ("raft-client cas k -- - -", "-"),
        ("raft-client put k @notes --", "a local file"),
        ("raft-client cas k @notes -- @notes", "@notes"),
        ("raft-client txn --if 'value -- k = @notes' --then 'put -- k --'", "--"),
        ("raft-client txn --if 'value k = --' --then 'put k @notes'", "a local file"),
        ("raft-client txn --then 'put -- k @notes'", "@notes"),
        ("echo 'put k @notes' | raft-client shell --", "a local file"),
        ("echo 'put -- k -' | raft-client shell", "-"),
        ("raft-client propose -- @nowhere", "-"),
        ("raft-client backup -- - && test -s ./-", "-"),
        (
            "raft-client lock j --value @notes -- sh -c 'raft-client lock j --holder | raft-client put k -'",
            "@notes",
        ),
    ] {
        let output = real.bash(command).output().unwrap();
        assert!(output.status.success(), "{command}: {}", stderr(&output));
        assert_eq!(stdout(&real.run_client(&["get", "k"])), value, "{command}");
    }
}
