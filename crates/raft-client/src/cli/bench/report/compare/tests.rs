//! Tests of the comparison.

use chaos_files::statistics::NOISE;

use super::super::example;
use super::*;

type Change = fn(&mut Value);

fn run(change: impl FnOnce(&mut Value)) -> LoadReport {
    let mut json = serde_json::to_value(example::summary()).unwrap();
    change(&mut json);
    serde_json::from_value(json).unwrap()
}

/// A run without any problems.
fn whole(change: impl FnOnce(&mut Value)) -> LoadReport {
    run(|json| {
        json["interrupted"] = false.into();
        json["verify"]["lost"] = 0.into();
        change(json);
    })
}

#[test]
fn change_must_exceed_noise_and_variation() {
    let steady = json!({"put p50": [0.98, 1.02], "put p90": [0.8, 1.2], "put p99": [0.9, 1.0]});
    let before = whole(|json| json["variation"] = steady.clone());
    let after = whole(|json| {
        json["variation"] = steady.clone();
        json["ops_per_s"] = 980.0.into();
        json["ops"][0]["latency_us"]["p50"] = 9_000.into();
        json["ops"][0]["latency_us"]["p90"] = 20_000.into();
        json["ops"][0]["latency_us"]["p99"] = 3_000.into();
        json["load"]["seed"] = 8.into();
    });
    let comparison = Comparison::of(&before, &after, 0.03).unwrap();
    assert_eq!(comparison.ending(), Ending::Worse);
    let text = comparison.text();
    let rows: Vec<&str> = text.lines().collect();
    let expected = [
        "                              before       after    change",
        "requests per second              970         980     +1.1%  within noise",
        "time in write outages          4.3 %       4.3 %     +0.0%",
        "write outages (longest)       361 ms      361 ms     +0.0%",
        "time in read outages               0           0     +0.0%",
        "read outages (longest)             0           0     +0.0%",
        "failed                             0           0     +0.0%",
        "unknown                      0.009 %     0.009 %     +0.0%",
        "dropped                            0           0     +0.0%",
        "lost or wrong                      0           0     +0.0%",
        "put p50                      8.47 ms     9.00 ms     +6.3%  WORSE",
        "put p90                      15.7 ms     20.0 ms    +27.4%  may be noise",
        "put p99                      34.4 ms     3.00 ms    -91.3%  may be noise",
    ];
    assert_eq!(rows[..13], expected);
    assert!(!text.contains("get p99.9"), "2000 values are too few: {text}");
    assert_eq!(Comparison::of(&before, &before, 0.0).unwrap().ending(), Ending::NoWorse);
    let json = serde_json::to_value(&comparison).unwrap();
    assert_eq!(json["is_worse"], true);
    assert_eq!(json["rows"][1]["name"], "writes away");
    assert_eq!(
        json["rows"][9],
        json!({"name": "put p50", "unit": "us", "before": 8470.0, "after": 9000.0,
            "change": 9000.0 / 8470.0 - 1.0, "verdict": "worse"})
    );
}

/// These runs are too short to show their variation, like most runs of 10 000 operations.
#[test]
fn equal_runs_pass_and_half_the_rate_is_worse() {
    let table: [(Change, Ending); 6] = [
        (|json| json["ops_per_s"] = 819.0.into(), Ending::NoWorse),
        (|json| json["ops"][0]["latency_us"]["p99"] = 100_000.into(), Ending::NoWorse),
        (|json| json["reads"]["total_us"] = 126_000.into(), Ending::NoWorse),
        (|json| json["reads"]["total_us"] = 500_000.into(), Ending::Inconclusive),
        (|json| json["ops_per_s"] = 600.0.into(), Ending::Inconclusive),
        (|json| json["ops_per_s"] = 484.75.into(), Ending::Worse),
    ];
    for (change, ending) in table {
        let comparison = Comparison::of(&whole(|_| ()), &whole(change), NOISE).unwrap();
        assert_eq!(comparison.ending(), ending, "{}", comparison.text());
    }
}

/// In the second run, 4 % of the requests take 1.5 s. The median and the rate stay the same.
#[test]
fn a_much_worse_tail_or_average_does_not_pass() {
    for count in [20, 2_000, 50_000] {
        let with = |metric: &str, us: u64| {
            whole(|json| {
                json["ops"][0]["latency_us"]["count"] = count.into();
                json["ops"][0]["latency_us"][metric] = us.into();
            })
        };
        for (metric, values) in [("p99", [77_000, 1_503_000]), ("mean", [63_000, 114_000])] {
            let [before, after] = values.map(|us| with(metric, us));
            let worse = Comparison::of(&before, &after, NOISE).unwrap();
            assert_ne!(worse.ending(), Ending::NoWorse, "{count}: {}", worse.text());
            assert_eq!(Comparison::of(&after, &before, NOISE).unwrap().ending(), Ending::NoWorse);
        }
    }
}

/// The second run is as fast as the first, but has outages or operations that never completed.
#[test]
fn outages_failures_and_lost_data_are_worse() {
    let changes: [(&str, Change); 4] = [
        ("time in read outages", |json| json["reads"]["total_us"] = 2_000_000.into()),
        ("write outages (longest)", |json| json["writes"]["longest_us"] = 5_000_000.into()),
        ("failed", |json| json["failed"] = 5.into()),
        ("dropped", |json| json["dropped"] = 900.into()),
    ];
    for (name, change) in changes {
        let comparison = Comparison::of(&whole(|_| ()), &whole(change), 0.03).unwrap();
        assert_eq!(comparison.ending(), Ending::Worse, "{name}");
        let text = comparison.text();
        let row = text.lines().find(|line| line.starts_with(name)).unwrap();
        assert!(row.ends_with("WORSE") && !row.contains("+0.0%"), "{row}");
    }
    let shorter = whole(|json| json["forgotten"] = json!(["its log was at 4, after 10"]));
    let lossy = whole(|json| json["verify"]["lost"] = 1.into());
    for after in [&shorter, &lossy] {
        let comparison = Comparison::of(&whole(|_| ()), after, 0.03).unwrap();
        assert_eq!(comparison.ending(), Ending::Unsafe);
    }
    let comparison = Comparison::of(&lossy, &whole(|_| ()), 0.03).unwrap();
    assert_eq!(comparison.ending(), Ending::NoWorse);
}

/// The result of 300 operations depends on chance.
#[test]
fn few_operations_are_inconclusive() {
    let few = |rate: f64| {
        whole(|json| {
            json["ops_per_s"] = rate.into();
            json["ops"][0]["latency_us"]["count"] = 200.into();
            json["ops"][1]["latency_us"]["count"] = 100.into();
        })
    };
    let compared = |after: &LoadReport| Comparison::of(&few(100.0), after, 0.03).unwrap();
    let slower = compared(&few(40.0));
    let text = slower.text();
    let row = "requests per second              100          40    -60.0%  may be noise\n";
    assert!(text.contains(row) && !text.contains("WORSE"), "{text}");
    assert!(text.ends_with("may be worse; compare longer runs (-z 30s)\n"), "{text}");
    assert_eq!(slower.ending(), Ending::Inconclusive);
    assert_eq!(serde_json::to_value(&slower).unwrap()["rows"][0]["verdict"], "unclear");
    assert_eq!(compared(&few(250.0)).ending(), Ending::NoWorse);
    let lost = whole(|json| json["failed"] = 5.into());
    assert_eq!(compared(&lost).ending(), Ending::Worse, "a failure is not noise");
}

/// An interrupted run, or a run without measurements, is never reported as "no worse".
#[test]
fn invalid_run_is_inconclusive() {
    let changes: [(&str, Change); 4] = [
        ("was interrupted", |json| json["interrupted"] = true.into()),
        (ENDED_EARLY, |json| {
            json["gave_up"] = true.into();
        }),
        ("measured nothing", |json| json["ops_per_s"] = 0.0.into()),
        ("could not be verified: no", |json| json["verify"] = json!({"error": "no"})),
    ];
    for (reason, change) in changes {
        for (name, before, after) in
            [("first", whole(change), whole(|_| ())), ("second", whole(|_| ()), whole(change))]
        {
            let comparison = Comparison::of(&before, &after, 0.03).unwrap();
            assert_eq!(comparison.ending(), Ending::Inconclusive, "{reason}");
            let last = format!("INCONCLUSIVE: the {name} run {reason}\n");
            assert!(comparison.text().ends_with(&last), "{}", comparison.text());
        }
    }
}

#[test]
fn a_run_of_an_older_version_used_one_of_its_four_connections() {
    let older = run(|json| json["connections_used"] = Value::Null);
    let new = |connections: u64| run(|json| json["load"]["connections"] = connections.into());
    Comparison::of(&older, &new(1), NOISE).unwrap();
    let error = Comparison::of(&older, &new(4), NOISE).unwrap_err().to_string();
    assert!(error.ends_with("connections 1 and 4"), "{error}");
}

#[test]
fn runs_with_a_rate_may_have_different_numbers_of_workers() {
    let with = |workers: u64| {
        run(|json| {
            json["load"]["rate_per_s"] = 200.0.into();
            json["load"]["concurrency"] = workers.into();
        })
    };
    Comparison::of(&with(10), &with(1000), NOISE).unwrap();
}

#[test]
fn a_busy_machine_is_not_blamed_on_the_cluster() {
    let on_busy_machine = |rate: f64| {
        let after = whole(|json| {
            json["busy_percent"] = 60.into();
            json["ops_per_s"] = rate.into();
        });
        Comparison::of(&whole(|_| ()), &after, NOISE).unwrap().ending()
    };
    assert_eq!([970.0, 300.0].map(on_busy_machine), [Ending::NoWorse, Ending::Inconclusive]);
}

#[test]
fn a_comparison_repeats_the_warnings_of_a_saved_run() {
    let before = whole(|json| json["warnings"] = json!(["9 of 9 gets found no key"]));
    let text = Comparison::of(&before, &whole(|_| ()), NOISE).unwrap().text();
    assert!(text.contains("\nnote: in the first run, 9 of 9 gets found no key\n"), "{text}");
}

/// Only nine latencies of the example are above p99.9.
#[test]
fn a_few_very_slow_requests_do_not_pass() {
    let after = whole(|json| {
        let latency = &mut json["ops"][0]["latency_us"];
        latency["p99_9"] = (latency["p99_9"].as_u64().unwrap() * 25).into();
    });
    let comparison = Comparison::of(&whole(|_| ()), &after, NOISE).unwrap();
    assert_eq!(comparison.ending(), Ending::Inconclusive, "{}", comparison.text());
}

#[test]
fn a_higher_rate_with_faults_is_noise_and_gets_no_cause() {
    let baseline = |rate: f64| {
        whole(|json| {
            json["events"] = json!([]);
            json["failovers"] = json!([]);
            json["ops_per_s"] = rate.into();
        })
    };
    let text = |rate| Comparison::of(&baseline(rate), &whole(|_| ()), NOISE).unwrap().text();
    assert!(text(800.0).contains("%  within noise\ntime in write"), "{}", text(800.0));
    assert!(!text(800.0).contains("with faults"), "{}", text(800.0));
    assert!(text(960.0).contains("\nlongest failover                   0      361 ms       new\n"));
}

#[test]
fn an_election_after_a_lost_quorum_is_not_compared_as_a_failover() {
    let lost = whole(|json| {
        let failover = json["failovers"][0].clone();
        json["quorum_losses"] =
            json!([{"at_us": failover["at_us"], "length_us": failover["outage_us"]}]);
    });
    let text = Comparison::of(&lost, &lost, NOISE).unwrap().text();
    assert!(text.contains("\nquorum losses ") && !text.contains("failover"), "{text}");
}

/// The second run is twenty times as long, and has twenty times as much trouble.
#[test]
fn a_longer_run_is_not_worse_for_its_length() {
    let lasting = |times: u64| {
        whole(|json| {
            json["elapsed_us"] = (times * 3_000_000).into();
            json["writes"]["total_us"] = (times * 1_000_000).into();
            json["ok"] = (times * 10_000).into();
            json["failed"] = (times * 5).into();
            json["unknown"] = times.into();
        })
    };
    let comparison = Comparison::of(&lasting(1), &lasting(20), NOISE).unwrap();
    assert_eq!(comparison.ending(), Ending::NoWorse, "{}", comparison.text());
    let row = &serde_json::to_value(&comparison).unwrap()["rows"][1];
    assert_eq!([&row["before"], &row["after"]], [1e6, 20e6], "the JSON still has the totals");
    assert_eq!(row["verdict"], "same");
}

/// A one-second run cannot resolve a share below its outage threshold, so a long run's outages are
/// neither better nor a pass.
#[test]
fn a_short_baseline_cannot_clear_the_outages_of_a_long_run() {
    let short = whole(|json| {
        json["elapsed_us"] = 1_000_000.into();
        json["writes"]["total_us"] = 0.into();
    });
    let long = whole(|json| json["elapsed_us"] = 150_000_000.into());
    let comparison = Comparison::of(&short, &long, NOISE).unwrap();
    assert_eq!(serde_json::to_value(&comparison).unwrap()["rows"][1]["verdict"], "unclear");
    assert_eq!(comparison.ending(), Ending::Inconclusive, "{}", comparison.text());
}

#[test]
fn etcd_is_comparable_with_this_store() {
    let etcd = whole(|json| json["load"]["system"] = "etcd".into());
    let text = Comparison::of(&etcd, &whole(|_| ()), NOISE).unwrap().text();
    assert!(text.trim_start().starts_with("etcd        raft    change\n"), "{text}");
}

#[test]
fn unlike_runs_are_not_compared() {
    let other = run(|json| {
        json["load"]["concurrency"] = 100.into();
        json["cluster"]["nodes"] = 5.into();
    });
    let error = Comparison::of(&run(|_| ()), &other, 0.03).unwrap_err().to_string();
    assert_eq!(
        error,
        "the runs cannot be compared, because these values differ: concurrency 10 and 100, nodes 3 and 5"
    );
}

/// The measured latencies are equal. The outage alone would be too short for a verdict.
#[test]
fn corrected_latencies_decide_after_an_outage() {
    let with_outage = |length_us: u64| {
        whole(|json| {
            json["writes"]["outages"] = u64::from(length_us > 0).into();
            json["writes"]["total_us"] = length_us.into();
            json["writes"]["longest_us"] = length_us.into();
            json["ops"][0]["corrected_us"]["p90"] = 90_000.into();
        })
    };
    let fault_free = with_outage(0);
    let compare = |after: &LoadReport| Comparison::of(&fault_free, after, NOISE).unwrap();
    let comparison = compare(&with_outage(800_000));
    let worse = comparison.rows.iter().filter(|row| row.trend == Trend::Worse);
    assert!(worse.map(|row| &row.name).eq(["put p90 corrected"]), "{}", comparison.text());
    assert_eq!(comparison.ending(), Ending::Worse);
    assert_eq!(compare(&with_outage(110_000)).ending(), Ending::Inconclusive);
    assert!(!compare(&fault_free).text().contains("corrected"));
}
