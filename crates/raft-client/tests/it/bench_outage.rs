//! After an outage in a closed loop, `bench` shows and judges the corrected latencies.

use std::process::Output;

use serde_json::Value;

use crate::command_line::{run, stdout};
use crate::fake::{Act, Fakes};
use crate::tls::text;

/// One client sends 100 requests. The node ignores the first write, which is retried after 2 s.
fn with_outage(arguments: &[&str]) -> Output {
    let fakes = Fakes::start(1);
    fakes.script(1, [Act::Hang]);
    let addr = fakes.addr(1);
    let bench = ["--endpoints", &addr, "bench", "-c", "1", "-n", "100", "-t", "2s", "--no-files"];
    run(&[&bench[..], arguments].concat())
}

#[test]
fn latency_limits_include_an_outage() {
    let limits = ["p90<200ms", "mean<100ms", "put.mean<100ms", "get.mean<100ms", "get.max<1s"];
    let mut arguments = vec!["--json", "--mix", "put,get"];
    arguments.extend(limits.iter().flat_map(|limit| ["--expect", limit]));
    arguments.extend(["--expect", "p90<1m"]);
    let output = with_outage(&arguments);
    assert_eq!(output.status.code(), Some(6), "{}", text(&output));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let kept = report["expectations"].as_array().unwrap().iter().map(|it| it["kept"] == true);
    assert!(kept.eq([false, false, false, false, false, true]), "{report}");
    assert_eq!(report["latency_us"]["count"], 100, "the measured latencies are unchanged");
}

#[test]
fn only_a_closed_loop_shows_corrected_percentiles() {
    let closed = with_outage(&[]);
    let mut rows = stdout(&closed).lines().skip_while(|row| !row.starts_with("percentiles"));
    assert!(rows.nth(1).unwrap().starts_with("  corrected"), "{}", text(&closed));
    assert!(rows.next().unwrap().contains("coordinated omission"), "{}", text(&closed));
    let open = with_outage(&["--rate", "1000"]);
    assert!(open.status.success() && !stdout(&open).contains("corrected"), "{}", text(&open));
}
