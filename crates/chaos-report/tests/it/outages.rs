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
    assert!(!page.contains(">follower killed<"), "the outage counts for one failure mode");
}

#[test]
fn cost_is_not_exact_if_the_workload_stalled() {
    let table = [
        (Some(50_000), ">50.0 ms or longer<", ">50 ms or longer<"),
        (None, ">unknown<", ">unknown<"),
    ];
    for (gap_us, cell, summary) in table {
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
        assert!(between(&page, ">follower killed<", "</tr>").contains(summary), "{summary}");
        let close_up = if gap_us.is_some() { "50.0 ms or longer" } else { "an unknown time" };
        assert!(page.contains(&format!("{close_up} without an acknowledged write")), "{close_up}");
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
    for text in [
        ">50.0 ms or longer, later 80.0 ms or longer<",
        ">50.0 ms or longer without an acknowledged write, and later 80.0 ms or longer<",
        ": 80.0 ms or longer</title></circle>",
    ] {
        assert!(page.contains(text), "{text}");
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
        let name = format!(">{}<tspan class=\"dim\" dx=\"5\">6</tspan>", kind.replace('_', " "));
        assert!(chart.contains(&name), "{name}");
    }
    // Kill: 2, 402, 802, 1202, 1602 and 2002 ms. Of two values in the middle, the higher is the
    // median.
    assert!(chart.contains(">1.20 s</text>"), "{chart}");
}
