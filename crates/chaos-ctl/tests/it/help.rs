//! Help output in wide and narrow terminals. `-h` must fit on one screen, and preformatted lines
//! must not be rewrapped.

use std::path::Path;
use std::process::Command;

use test_support::{built, output, text};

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
