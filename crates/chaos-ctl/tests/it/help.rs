//! Help output in wide and narrow terminals. `-h` must fit on one screen, and preformatted lines
//! must not be rewrapped.

use std::path::Path;
use std::process::Command;

use test_support::{Cluster, built, output, text};

/// The headings below the options.
const HEADINGS: [&str; 4] = ["Example:", "Examples:", "Exit codes:", "Step by step:"];

/// The help page of a command, which may have several words. `option` is `-h` or `--help`.
fn page(binary: &Path, command: &str, option: &str, width: usize) -> String {
    let mut shown = Command::new(binary);
    shown.args(command.split_whitespace()).arg(option).env("COLUMNS", width.to_string());
    let output = output(&mut shown);
    assert!(output.status.success(), "{output:?}");
    text(&output.stdout)
}

/// A command and all its visible subcommands, each with its `--help` at 100 columns. The empty
/// command is the binary itself.
fn commands(binary: &Path, command: &str) -> Vec<(String, String)> {
    let page = page(binary, command, "--help", 100);
    // Subcommands are listed between the usage and the first argument or option.
    let listed = page.lines().skip_while(|line| !line.starts_with("Usage:"));
    let listed = listed.take_while(|line| !["Arguments:", "Options:"].contains(line));
    // The second line of a description is indented further.
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = names.filter(|name| !["", "help"].contains(name));
    let below = names.flat_map(|name| commands(binary, &format!("{command} {name}")));
    [(command.to_owned(), page.clone())].into_iter().chain(below).collect()
}

/// Tables and examples are not wrapped, so they must fit into 80 columns.
fn assert_preformatted_help_fits(binary: &Path, commands: &[(String, String)]) {
    let preformatted = |page: &str| {
        let below = page.lines().skip_while(|line| !HEADINGS.contains(line));
        below.filter(|line| line.starts_with(' ')).map(str::to_owned).collect::<Vec<_>>()
    };
    for (command, wide) in commands {
        if wide.lines().any(|line| HEADINGS.contains(&line)) {
            let narrow = page(binary, command, "--help", 80);
            assert_eq!(preformatted(&narrow), preformatted(wide), "{command}");
        }
    }
}

fn assert_help_fits(binary: &str, commands_min: usize) {
    let path = built(binary);
    let commands = commands(&path, "");
    assert!(commands_min <= commands.len(), "{commands:?}");
    assert_preformatted_help_fits(&path, &commands);
    let pages = commands.iter().map(|(command, _)| page(&path, command, "-h", 80));
    let fits = |page: &String| {
        page.lines().count() <= 24 && page.lines().all(|line| line.chars().count() <= 80)
    };
    let large: Vec<String> = pages.filter(|page| !fits(page)).collect();
    assert!(large.is_empty(), "larger than 80 x 24:\n\n{}", large.join("\n"));
}

#[test]
fn server_help_fits_a_screen() {
    assert_help_fits("raft-server", 9);
}

#[test]
fn client_help_fits_a_screen() {
    assert_help_fits("raft-client", 22);
}

#[test]
fn chaos_ctl_help_fits_a_screen() {
    assert_help_fits("chaos-ctl", 30);
}

#[test]
fn simulator_examples_fit_80_columns() {
    let path = built("raft-sim");
    assert_preformatted_help_fits(&path, &commands(&path, ""));
}

/// Each pair is a spelling and its older alias. Both must behave identically, and the help must
/// show only the first.
#[test]
fn old_spellings_work_and_are_hidden() {
    let cluster = Cluster::supervised();
    // These options exit with code 2, because a single-node cluster cannot tolerate a failure.
    let one = "--nodes 1 --kill-interval 1s";
    for (command, new, old, rest) in [
        ("chaos-ctl list-faults", "--json", "--output json", ""),
        ("chaos-ctl status", "--json", "-o json", ""),
        ("chaos-ctl up", "--kill-target leader", "--target leader", one),
        ("chaos-ctl up", "--json", "--log-format json", one),
        ("raft-server inspect", "--json", "-o json", "nowhere"),
        ("raft-server inspect", "--entries", "--log", "nowhere"),
        ("raft-server disk-probe", "--json", "-o json", "cluster.yaml"),
        ("raft-client upgrade", "--json", "-o json", "-f nowhere"),
        ("raft-client bench", "--json", "-o json", "-f nowhere"),
        ("raft-client bench", "--system raft", "--target raft", "-f nowhere"),
        ("raft-client bench", "--outages-from 1s", "--gaps-from 1s", "-f nowhere"),
        ("raft-client", "get-config", "member list", "-f nowhere --json"),
        ("raft-client", "get-config", "config get", "-f nowhere --json"),
        ("raft-client", "get-leader", "leader", "-f nowhere --json"),
    ] {
        let (binary, command) = command.split_once(' ').unwrap_or((command, ""));
        let path = built(binary);
        let [with_new, with_old] = [new, old].map(|spelling| {
            let line = format!("{command} {spelling} {rest}");
            let mut run = Command::new(&path);
            run.args(line.split_whitespace()).current_dir(cluster.path("."));
            output(&mut run)
        });
        assert_eq!(with_new, with_old, "{binary} {command} {old}");
        assert!(!text(&with_new.stderr).contains("Usage:"), "{with_new:?}");
        let help = page(&path, command, "--help", 100);
        let shows = |spelling: &str| {
            let name = spelling.split(' ').next();
            help.lines().any(|line| line.trim_start().split([' ', ',']).next() == name)
        };
        assert!(shows(new) && !shows(old), "{new}, not {old}:\n{help}");
    }
}
