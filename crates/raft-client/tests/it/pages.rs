//! Built-in documentation: help, completions, man pages and exit codes.

use std::process::Output;

use assert_cmd::Command;

fn run(arguments: &[&str]) -> Output {
    Command::cargo_bin("raft-client").unwrap().args(arguments).output().unwrap()
}

fn out(arguments: &[&str]) -> String {
    let output = run(arguments);
    assert_eq!(output.status.code(), Some(0), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The commands on the main help page.
fn commands() -> Vec<String> {
    let page = out(&["--help"]);
    let listed = page.lines().take_while(|line| *line != "Options:");
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names: Vec<String> = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
    assert!(names.len() > 15, "{page}");
    names
}

#[test]
fn completions_include_every_command() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = out(&["completions", shell]);
        for command in commands() {
            assert!(script.contains(&command), "{shell} completions are missing {command}");
        }
        assert!(script.contains("--endpoints") || script.contains("endpoints"), "{shell}");
    }
}

/// If bash is installed, it accepts its completion script and completes a command with it.
#[test]
fn bash_completes_a_command() {
    let script = out(&["completions", "bash"]);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), script).unwrap();
    let test = format!(
        "source {} && COMP_WORDS=(raft-client get-l) COMP_CWORD=1 && \
         f=$(complete -p raft-client) && f=${{f##*-F }} && ${{f%% *}} raft-client get-l raft-client && echo \"${{COMPREPLY[@]}}\"",
        file.path().display()
    );
    let output = std::process::Command::new("bash").args(["-c", &test]).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert_eq!(printed.trim(), "get-leader", "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn every_command_has_a_manual_page() {
    let dir = tempfile::tempdir().unwrap();
    let pages = dir.path().join("share/man1");
    out(&["man", pages.to_str().unwrap()]);
    for command in commands() {
        let page = pages.join(format!("raft-client-{command}.1"));
        let page = std::fs::read_to_string(&page).unwrap_or_else(|why| panic!("{page:?}: {why}"));
        assert!(page.contains(".SH NAME"), "{command}");
    }
    assert!(out(&["man"]).contains("RAFT_TIMEOUT"));
    std::fs::write(dir.path().join("file"), "").unwrap();
    let nowhere = dir.path().join("file/pages");
    assert_eq!(run(&["man", nowhere.to_str().unwrap()]).status.code(), Some(2));
}

/// The help lists the same exit codes as the client's column in the manual.
#[test]
fn help_lists_the_exit_codes_of_the_manual() {
    let help = out(&["--help"]);
    let reported = help.split_once("Exit codes:\n").expect("the help lists exit codes").1;
    let is_code = |word: &&str| word.parse::<u8>().is_ok();
    let mut in_help: Vec<&str> = reported.split_whitespace().filter(is_code).collect();
    in_help.sort_unstable();
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/programs.md");
    let page = std::fs::read_to_string(page).unwrap();
    let rows = page.lines().filter_map(|line| line.strip_prefix("| ")?.split_once(" | "));
    let rows = rows.filter(|(_, meanings)| !meanings.starts_with("- |")).map(|(code, _)| code);
    let mut in_manual: Vec<&str> = rows.filter(is_code).collect();
    in_manual.sort_unstable();
    assert_eq!(in_help, in_manual);
}
