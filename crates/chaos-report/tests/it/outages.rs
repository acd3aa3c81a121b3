//! How the report shows the outage of each fault.

use serde_json::json;

use crate::support::{between, copy, report, results, set_results};

fn dots(page: &str) -> usize {
    between(page, "<svg class=\"chart outages\"", "</svg>").matches("<circle").count()
}

#[test]
fn an_outage_of_two_faults_counts_once() {
    let dir = copy();
    assert_eq!(dots(&report(dir.path())), 3, "one for each confirmed fault");
    let mut results = results(dir.path());
    results["faults"][3]["same_outage_as"] = 1.into();
    set_results(dir.path(), &results);
    let page = report(dir.path());
    assert_eq!(dots(&page), 2);
    let row = between(&page, "<tr id=\"fault-4\"", "</tr>");
    assert!(row.contains(">same outage as #2</td>"), "{row}");
    let costs = between(&page, "<table class=\"costs", "</table>");
    assert!(!costs.contains(">follower killed<"), "the outage counts for one failure mode");
}

#[test]
fn a_partial_outage_is_shown_with_its_share_everywhere() {
    let dir = copy();
    let mut results = results(dir.path());
    results["faults"][3]["partial_outage"] = json!({ "length_us": 25_000_000, "percent": 48 });
    set_results(dir.path(), &results);
    let page = report(dir.path());
    let label = ">25.00 s (48 %)<";
    for (from, to) in [
        ("<tr id=\"fault-4\"", "</tr>"),
        (">follower killed<", "</tr>"),
        ("<svg class=\"chart outages\"", "</svg>"),
    ] {
        assert!(between(&page, from, to).contains(label), "{from}");
    }
    let caption = between(&page, "<b>#4 follower killed</b>", "</figcaption>");
    assert!(caption.contains("48 % of the writes failed for 25.00 s"), "{caption}");
}

#[test]
fn cost_is_not_exact_if_the_workload_stalled() {
    let table = [
        (Some(50_000), ">50 ms or longer<", "writes stopped for 50 ms or longer"),
        (None, ">unknown<", "the cost is unknown"),
    ];
    for (gap_us, cell, close_up) in table {
        let dir = copy();
        let mut results = results(dir.path());
        let fault = &mut results["faults"][3];
        fault["workload_stalled"] = true.into();
        fault["pause_us"] = gap_us.unwrap_or(2000).into();
        fault["gap_us"] = gap_us.into();
        fault["first_gap_us"] = gap_us.into();
        set_results(dir.path(), &results);
        let page = report(dir.path());
        let row = between(&page, "<tr id=\"fault-4\"", "</tr>");
        assert!(row.contains(cell), "{row}");
        assert!(between(&page, ">follower killed<", "</tr>").contains(cell), "{cell}");
        let caption = between(&page, "<b>#4 follower killed</b>", "</figcaption>");
        assert!(caption.contains(close_up), "{caption}");
        assert!(page.contains("the workload itself stalled during 1 fault"));
    }
}

#[test]
fn both_outages_of_a_fault_are_lower_bounds_if_the_workload_stalled() {
    let dir = copy();
    let mut results = results(dir.path());
    let fault = &mut results["faults"][3];
    fault["workload_stalled"] = true.into();
    fault["first_gap_us"] = 50_000.into();
    fault["gap_us"] = 80_000.into();
    set_results(dir.path(), &results);
    let page = report(dir.path());
    let sentence =
        "n3 killed; writes stopped for 50 ms or longer, then for 80 ms or longer; n2 leads";
    for text in [
        ">50 ms or longer, then 80 ms or longer<",
        &format!("<span>{sentence}</span></figcaption>"),
        &format!("{sentence}</title></circle>"),
    ] {
        assert!(page.contains(text), "{text}");
    }
}

/// A lost quorum costs far more than a killed leader, although both are kills.
#[test]
fn chart_has_the_rows_and_medians_of_the_cost_table() {
    let dir = copy();
    let mut results = results(dir.path());
    let kill = |number: u64| {
        let lost_quorum = number % 2 == 1;
        json!({
            "number": number, "kind": "kill", "outcome": "installed", "leader_hit": true,
            "nodes": if lost_quorum { vec![1, 2] } else { vec![1] }, "lost_quorum": lost_quorum,
            "at_mono_us": 5_000_100_000 + number * 10_000,
            "gap_us": if lost_quorum { 1_090_000 } else { 30_400 } + number * 1_000,
        })
    };
    results["faults"] = (0..6).map(kill).collect();
    set_results(dir.path(), &results);
    let page = report(dir.path());
    let chart = between(&page, "<svg class=\"chart outages\"", "</svg>");
    for (name, median) in [(">leader process killed<", ">32 ms<"), (">quorum lost<", ">1.09 s<")] {
        assert!(between(&page, name, "</tr>").contains(median), "{name}");
        assert!(between(chart, name, "</g>").contains(median), "{chart}");
    }
}

#[test]
fn partitioned_leader_has_one_name_with_and_without_leader_hit() {
    for (leader_hit, leader_after) in [(false, 2), (true, 2), (true, 1)] {
        let dir = copy();
        let mut results = results(dir.path());
        let fault = &mut results["faults"][0];
        fault["kind"] = "partition".into();
        fault["leader_hit"] = leader_hit.into();
        fault["leader_after"] = leader_after.into();
        set_results(dir.path(), &results);
        assert!(report(dir.path()).contains("<b>#1 leader partitioned</b>"), "{leader_hit}");
    }
}

/// Each fault type has a labelled row, so that no two types look the same.
#[test]
fn ten_kinds_have_ten_rows() {
    let kinds = [
        "kill",
        "pause",
        "partition",
        "link",
        "power_loss",
        "clock",
        "slow_disk",
        "disk_full",
        "swizzle",
        "restart",
    ];
    let fault = |number: usize| {
        json!({
            "number": number, "kind": kinds[number % 10], "what": format!("fault {number}"),
            "at_mono_us": 5_000_100_000_u64 + number as u64 * 10_000, "outcome": "installed",
            "nodes": [1],
            "gap_us": 2_000 + number as u64 * 40_000,
        })
    };
    let dir = copy();
    let mut results = results(dir.path());
    results["faults"] = (0..60).map(fault).collect::<Vec<_>>().into();
    set_results(dir.path(), &results);
    let page = report(dir.path());
    let chart = between(&page, "<svg class=\"chart outages\"", "</svg>");
    assert_eq!(dots(&page), 60);
    for kind in kinds {
        let row = between(chart, &format!("<g data-fault=\"{kind}\">"), "</g>");
        assert!(row.contains("<tspan class=\"dim\" dx=\"5\">6</tspan>"), "{row}");
    }
    // Kill: 2, 402, 802, 1202, 1602 and 2002 ms. Of two values in the middle, the higher is the
    // median.
    assert!(chart.contains(">1.20 s</text>"), "{chart}");
}
