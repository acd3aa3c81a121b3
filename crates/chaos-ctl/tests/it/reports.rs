//! `report` and `compare` read the files of finished runs.

use std::path::Path;
use std::process::Output;

use serde_json::Value;
use test_support::{Cluster, Permit, built, chromium, output, text};

use super::browser::Browser;
use super::support::chaos_ctl_in;

/// Runs `chaos-ctl COMMAND RUN_DIR ARGS…` in `dir`. `RUN` is a placeholder for a run directory.
fn chaos(dir: &Path, args: &[&str]) -> Output {
    let run = Path::new(env!("CARGO_MANIFEST_DIR")).join("../chaos-report/tests/run");
    let args = args.iter().map(|arg| if *arg == "RUN" { run.as_os_str() } else { arg.as_ref() });
    output(chaos_ctl_in(dir, &[]).args(args))
}

#[test]
fn timeline_is_exported_as_light_and_dark_svg() {
    let dir = tempfile::tempdir().unwrap();
    let output = chaos(dir.path(), &["report", "RUN", "--svg", "timeline.svg"]);
    assert!(output.status.success(), "{output:?}");
    assert_eq!(text(&output.stdout), "timeline.svg\ntimeline-dark.svg\n");
    assert!(
        dir.path().join("timeline.svg").exists() && dir.path().join("timeline-dark.svg").exists()
    );
    let output = chaos(dir.path(), &["report", "RUN", "--svg", "missing/timeline.svg"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(!text(&output.stderr).contains("hint"), "the run itself is fine: {output:?}");
}

#[test]
fn two_runs_are_compared_in_the_terminal_and_on_a_page() {
    let dir = tempfile::tempdir().unwrap();
    let output = chaos(dir.path(), &["compare", "RUN", "RUN"]);
    assert!(output.status.success(), "{output:?}");
    let table = text(&output.stdout);
    assert!(
        table.contains("median outage") && table.ends_with("\nboth timelines: compare.html\n"),
        "{table}"
    );
    assert!(dir.path().join("compare.html").exists());

    assert!(chaos(dir.path(), &["compare", "RUN", "RUN", "--out", "page.html"]).status.success());
    assert!(dir.path().join("page.html").exists());

    // With `--json`, the page is written only on request.
    let empty = tempfile::tempdir().unwrap();
    let output = chaos(empty.path(), &["compare", "RUN", "RUN", "--json"]);
    let json: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(json["figures"][1]["before"], 50_000);
    assert_eq!(std::fs::read_dir(empty.path()).unwrap().count(), 0);

    let output = chaos(dir.path(), &["compare", "RUN", "."]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
}

#[test]
fn report_hint_names_the_missing_file() {
    let dir = tempfile::tempdir().unwrap();
    let error = || {
        let output = chaos(dir.path(), &["report", "."]);
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        text(&output.stderr)
    };
    assert!(error().contains("RUN_DIR is a directory that"), "{}", error());
    std::fs::write(dir.path().join("events.jsonl"), "").unwrap();
    assert!(error().contains("it is still in progress, or it was killed"), "{}", error());
    std::fs::write(dir.path().join("results.json"), "{").unwrap();
    assert!(error().contains("which is written when a run completes"), "{}", error());
}

/// Like an unfinished run, a benchmark directory has `events.jsonl` but no `results.json`.
#[test]
fn benchmark_is_not_mistaken_for_an_unfinished_run() {
    let dir = tempfile::tempdir().unwrap();
    for file in ["events.jsonl", "bench.json"] {
        std::fs::write(dir.path().join(file), "{}").unwrap();
    }
    let commands: [&[&str]; 4] = [
        &["report", "."],
        &["verify", "."],
        &["compare", ".", "."],
        &["compare", "RUN", "bench.json"],
    ];
    for args in commands {
        let output = chaos(dir.path(), args);
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(text(&output.stderr).contains("`raft-client bench compare RUN RUN`"), "{output:?}");
    }
}

/// Collects what each part of a report says about each fault.
const FAULTS_ON_PAGE: &str = "(() => {
    const all = selector => [...document.querySelectorAll(selector)];
    const texts = selector => all(selector).map(element => element.textContent);
    const choice = document.querySelector('#replay select');
    const replays = [...choice.options].map(option => {
        option.selected = true;
        choice.onchange();
        document.querySelector('#replay tr:last-child').click();
        return {
            text: option.text + ': ' + texts('#replay .caption'),
            has_cuts: all('#replay .cut').length > 0,
        };
    });
    return {
        names: all('.faults [data-column=What]').map(cell => cell.firstChild.textContent),
        outages: texts('.faults .gap'),
        timeline: texts('#timeline .fault title'),
        close_ups: all('#near figcaption').map(caption => [...caption.children].map(part => part.textContent).join(': ')),
        dots: texts('.outages circle title'),
        table: all('.costs tbody tr').map(row => [0, 1].map(column => row.cells[column].textContent)),
        chart: all('.outages g').map(row => [...row.querySelectorAll('text')].map(text => text.firstChild.textContent)),
        replays,
    };
})()";

/// The terminal prints a fault's line once the cluster has recovered. The report also counts any
/// outage from then until the next fault, so only this clause can differ.
fn without_later_outages(text: &str) -> String {
    let mut parts = text.split("; after the fault ended, writes stopped for ");
    let start = parts.next().unwrap_or_default().to_owned();
    // A duration ends with `s` or `ms`.
    parts.fold(start, |kept, part| kept + part.split_once('s').expect("a duration").1)
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn demo_report_names_and_times_each_fault_like_the_terminal() {
    let Some(binary) = chromium() else { return };
    let _permit = Permit::load();
    let cluster = Cluster::supervised();
    built("raft-client");
    let mut run = chaos_ctl_in(cluster.path(""), &["run", "failure-modes", "-c", "4"]);
    run.args(["--dir", "run", "--bin"]).arg(built("raft-server"));
    let terminal = text(&output(&mut run).stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    let mut browser = Browser::start(&binary, &cluster.path("browser"));
    let url = format!("file://{}", cluster.path("run/report.html").display());
    let tab = browser.open(&url, [1280, 800]);
    let page = browser.value(&tab, FAULTS_ON_PAGE);
    let list = |part: &str| page[part].as_array().unwrap();

    let captions = list("close_ups");
    assert_eq!(captions.len(), 15, "{terminal}");
    for (index, caption) in captions.iter().enumerate() {
        let (name, sentence) = caption.as_str().unwrap().split_once(": ").unwrap();
        assert_eq!(name, format!("#{} {}", index + 1, page["names"][index].as_str().unwrap()));
        let is_printed =
            without_later_outages(&terminal).contains(&without_later_outages(sentence));
        assert!(is_printed, "{sentence}: {terminal}");
        assert!(list("timeline").contains(caption), "{caption}");
        let mut lengths = page["outages"][index].as_str().unwrap().split(", then ");
        let is_in_sentence =
            |length| ["none", "unknown"].contains(&length) || sentence.contains(length);
        assert!(lengths.all(is_in_sentence), "{caption}: {}", page["outages"][index]);
    }
    assert!(list("dots").iter().all(|dot| captions.contains(dot)), "{page:#}");
    assert_eq!(page["chart"], page["table"]);
    for row in list("table") {
        let cells = format!("{} {}", row[0].as_str().unwrap(), row[1].as_str().unwrap());
        assert!(terminal.contains(&cells), "{cells}: {terminal}");
    }
    for replay in list("replays") {
        let caption = replay["text"].as_str().unwrap();
        // A busy machine may cause an election without a fault.
        assert!(captions.contains(&replay["text"]) || !caption.starts_with('#'), "{caption}");
        assert!(replay["has_cuts"] == true || !caption.contains("partitioned"), "{caption}");
    }
    assert!(browser.console.is_empty(), "{:?}", browser.console);
}
