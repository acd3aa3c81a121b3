//! Tests outage attribution, and that live and final results agree.

use super::*;
use crate::progress::BenchProgress;

const MS: u64 = 1000;

/// A start and an end in milliseconds.
type Span = (u64, u64);

fn window(&(from, to): &Span) -> Window {
    Window { from_us: from * MS, to_us: to * MS }
}

/// Pauses below 20 ms are normal for this workload.
fn pauses(plain: &[Span], failovers: &[Span]) -> Pauses {
    let mut all: Vec<Window> = plain.iter().chain(failovers).map(window).collect();
    all.sort_unstable();
    let failovers = failovers.iter().map(window).collect();
    Pauses { all, failovers, stalls: Vec::new(), outage_min_us: 20 * MS }
}

fn on_follower(from_ms: u64, to_ms: u64) -> FaultSpan {
    FaultSpan {
        at_us: from_ms * MS,
        until_us: Some(to_ms * MS),
        hit_leader: false,
        elected_us: None,
        took_effect: true,
    }
}

fn on_leader(from_ms: u64, to_ms: u64) -> FaultSpan {
    FaultSpan { hit_leader: true, ..on_follower(from_ms, to_ms) }
}

/// The length in milliseconds, or 0.
fn ms(pause: Option<Window>) -> u64 {
    pause.map_or(0, Window::length_us) / MS
}

/// The final effect shown by the live views, if the workload reports every 100 ms.
fn live_effect(pauses: &Pauses, fault: FaultSpan) -> WriteEffect {
    let mut live = LivePauses::default();
    for mono_us in (1..50).map(|tick| tick * 100 * MS) {
        let interval = mono_us - 100 * MS + 1..=mono_us;
        let mut ended = pauses.all.iter().copied().filter(|gap| interval.contains(&gap.to_us));
        let current = pauses.all.iter().find(|gap| (gap.from_us..gap.to_us).contains(&mono_us));
        let gap = longest(ended.clone());
        live.record(&BenchProgress {
            mono_us,
            gap_us: gap.map_or(0, Window::length_us),
            gap_end_us: gap.map_or(0, |gap| gap.to_us),
            waiting_us: current.map_or(0, |pause| mono_us - pause.from_us),
            failover: ended.find(|gap| pauses.failovers.contains(gap)),
            outage_min_us: Some(pauses.outage_min_us),
            ..BenchProgress::default()
        });
        if fault.at_us < mono_us && live.effect(fault, false).is_final() {
            return live.effect(fault, false);
        }
    }
    WriteEffect::Pending
}

/// Each row has the lengths of the first outage, of the longest outage, and of the longest pause.
#[test]
fn cost_of_one_fault() {
    let follower = on_follower(1000, 2000);
    let leader = on_leader(1000, 2000);
    let quota = [(100, 130), (200, 230), (300, 330), (1000, 1012), (1500, 1535)];
    let table = [
        ("no pause", leader, pauses(&[], &[]), [0, 0, 0]),
        ("before the fault", leader, pauses(&[(900, 1000)], &[]), [0, 0, 0]),
        ("usual", follower, pauses(&[(1001, 1013)], &[]), [0, 0, 12]),
        ("unusual", follower, pauses(&[(1001, 1041)], &[]), [40, 40, 40]),
        ("outlasts the fault", follower, pauses(&[(999, 2999)], &[]), [2000, 2000, 2000]),
        ("late", follower, pauses(&[(1600, 1640)], &[]), [0, 40, 40]),
        ("short, without the leader", leader, pauses(&[(1001, 1013)], &[]), [12, 12, 12]),
        ("short and late", leader, pauses(&[(1900, 1912)], &[]), [0, 0, 12]),
        ("short failover", follower, pauses(&[], &[(1001, 1009)]), [8, 8, 8]),
        ("usual after a failover", leader, pauses(&[(1020, 1035)], &[(999, 1007)]), [8, 8, 15]),
        ("long after a failover", leader, pauses(&[(1060, 1229)], &[(999, 1054)]), [55, 169, 169]),
        ("recurring", leader, pauses(&quota, &[]), [12, 12, 35]),
        (
            "recurring and early",
            follower,
            pauses(&[&quota[..3], &[(1000, 1035)]].concat(), &[]),
            [0, 0, 35],
        ),
        ("only twice before", leader, pauses(&quota[1..], &[]), [12, 35, 35]),
    ];
    for (case, fault, pauses, expected) in table {
        let cost = pauses.attribute(&[fault])[0];
        assert_eq!([cost.first, cost.outage, cost.pause].map(ms), expected, "{case}");
        let effect = WriteEffect::of(cost.first.map(Window::length_us), false);
        assert_eq!(live_effect(&pauses, fault), effect, "{case}");
    }
}

#[test]
fn live_effect_equals_final_cost_at_any_time_of_the_fault() {
    for at in (1000..1100).step_by(7) {
        for (delay, length) in [0, 3, 150, 299, 302]
            .into_iter()
            .flat_map(|delay| [3, 19, 20, 99, 250, 1700].map(|length| (delay, length)))
        {
            let pause = [(at + delay - 1, at + delay - 1 + length)];
            for pauses in [pauses(&pause, &[]), pauses(&[], &pause)] {
                for fault in [on_follower(at, 4000), on_leader(at, 4000)] {
                    let first_us = pauses.attribute(&[fault])[0].first.map(Window::length_us);
                    let live = live_effect(&pauses, fault);
                    assert_eq!(live, WriteEffect::of(first_us, false), "{pauses:?} {fault:?}");
                }
            }
        }
    }
}

/// A benchmark excludes its own stall from a pause, so the pause seems to begin long after the
/// fault.
#[test]
fn stalled_benchmark_does_not_hide_an_outage() {
    let progress = |ms, waiting_ms| BenchProgress {
        mono_us: ms * MS,
        waiting_us: waiting_ms * MS,
        outage_min_us: Some(20 * MS),
        ..BenchProgress::default()
    };
    for fault in [on_leader(1000, 9000), on_follower(1000, 9000)] {
        let mut live = LivePauses::default();
        live.record(&progress(1200, 200));
        assert_eq!(live.effect(fault, false), WriteEffect::StillStopped(200 * MS));

        live.record(&BenchProgress { stalled_us: 1700 * MS, ..progress(3000, 300) });
        assert_eq!(live.effect(fault, false), WriteEffect::StillStopped(300 * MS));

        // The stall still counts when it is older than the retained pauses.
        live.record(&progress(8500, 5800));
        assert_eq!(live.effect(fault, false), WriteEffect::StillStopped(5800 * MS));

        live.record(&BenchProgress {
            gap_us: 5850 * MS,
            gap_end_us: 8550 * MS,
            ..progress(8600, 0)
        });
        assert_eq!(live.effect(fault, false), WriteEffect::Stalled(Some(5850 * MS)));
    }
}

/// The live views show only the outage that began with the fault.
#[test]
fn stall_after_the_first_outage_leaves_its_live_effect_exact() {
    let mut live = LivePauses::default();
    let progress = |ms| BenchProgress { mono_us: ms * MS, ..BenchProgress::default() };
    live.record(&BenchProgress { failover: Some(window(&(1000, 1050))), ..progress(1100) });
    live.record(&BenchProgress { stalled_us: 500 * MS, ..progress(2000) });
    assert_eq!(live.effect(on_leader(1000, 9000), false), WriteEffect::Stopped(50 * MS));
}

/// The cluster may have failed and recovered while the benchmark was not running.
#[test]
fn stalled_benchmark_does_not_rule_out_an_outage() {
    for fault in [on_leader(1000, 9000), on_follower(1000, 9000)] {
        let mut live = LivePauses::default();
        let progress = |ms| BenchProgress { mono_us: ms * MS, ..BenchProgress::default() };
        live.record(&progress(900));
        live.record(&BenchProgress { stalled_us: 2000 * MS, ..progress(2950) });
        assert_eq!(live.effect(fault, false), WriteEffect::Pending);

        live.record(&progress(3400));
        assert_eq!(
            live.effect(fault, false).to_string(),
            "the workload itself stalled, so the cost is unknown"
        );
    }
}

#[test]
fn only_a_stall_between_a_fault_and_the_end_of_a_pause_connects_them() {
    let table = [((1100, 2800), 600), ((0, 2700), 600), ((0, 2500), 0), ((3600, 9000), 0)];
    for (stall, expected) in table {
        let pauses = Pauses { stalls: vec![window(&stall)], ..pauses(&[(2900, 3500)], &[]) };
        assert_eq!(
            ms(pauses.attribute(&[on_follower(1000, 9000)])[0].first),
            expected,
            "{stall:?}"
        );
    }
}

#[test]
fn late_failover_belongs_to_the_fault_that_hit_the_leader() {
    let pauses = pauses(&[], &[(2900, 3500)]);
    assert_eq!(ms(pauses.attribute(&[on_leader(1000, 9000)])[0].first), 600);
}

#[test]
fn outage_of_two_faults_counts_for_the_first() {
    let faults = [on_follower(1000, 4000), on_leader(1500, 4000), on_leader(5000, 6000)];
    let costs = pauses(&[(1100, 1945), (5000, 5040), (6100, 6200)], &[]).attribute(&faults);
    let outages: Vec<_> = costs.iter().map(|cost| (ms(cost.outage), cost.same_outage_as)).collect();
    assert_eq!(outages, [(845, None), (845, Some(0)), (40, None)]);
    let later: Vec<_> =
        costs.iter().map(|cost| (ms(cost.later_outage), cost.later_pause_us)).collect();
    assert_eq!(later, [(0, None), (0, Some(SHORT_PAUSE_US)), (100, Some(100 * MS))]);
}

#[test]
fn outage_belongs_to_the_fault_that_began_with_it() {
    let mut faults = [on_follower(1000, 4000), on_leader(2000, 3000)];
    let pauses = pauses(&[(1200, 1210), (1999, 2047)], &[]);
    let outages =
        |faults: &[FaultSpan]| [0, 1].map(|index| ms(pauses.attribute(faults)[index].outage));
    assert_eq!(outages(&faults), [0, 48]);
    faults[1].took_effect = false;
    assert_eq!(outages(&faults)[0], 48);
}

/// Progress has no `outage_min_us` if it comes from the commit index.
#[test]
fn live_minimum_follows_from_the_usual_interval() {
    let effect = |interval_ms: u64, waiting_ms: u64, has_ended| {
        let mut live = LivePauses::default();
        let mut progress = BenchProgress { gap_us: interval_ms * MS, ..BenchProgress::default() };
        for gap_end_us in (0..5).rev().map(|steps| (1000 - steps * interval_ms) * MS) {
            live.record(&BenchProgress { mono_us: gap_end_us, gap_end_us, ..progress.clone() });
        }
        progress.gap_us = 0;
        progress.waiting_us = waiting_ms * MS;
        live.record(&BenchProgress { mono_us: (1000 + waiting_ms) * MS, ..progress });
        live.effect(on_follower(1000, 9000), has_ended).to_string()
    };
    assert_eq!(effect(2, 90, false), "the cost is not known yet");
    assert_eq!(effect(2, 900, false), "writes have been stopped for 900 ms");
    assert_eq!(effect(2, 900, true), "writes stopped for 900 ms or longer");
    assert_eq!(effect(50, 900, false), "the cost is not known yet");
}

#[test]
fn spread_of_none_one_and_many_values() {
    assert_eq!(Spread::of([]), None);
    let expected = Spread { count: 30, min_us: 1, median_us: 16, p90_us: 27, max_us: 30 };
    assert_eq!(Spread::of((1..=30).rev()), Some(expected));
    let one = Spread::of([7]).unwrap();
    assert_eq!([one.min_us, one.median_us, one.p90_us, one.max_us], [7; 4]);
}
