//! Metamorphic tests: transforms random histories in ways that have a known effect on the verdict.

use lin_check::{
    Budget, Input, Method, Operation, Outcome, Output, Process, Verdict, certify, check, judge,
    judge_twice,
};
use proptest::prelude::*;
use proptest::sample::Index;

use super::random::{altered, execute, inputs, plans, plans_with_ranges};
use super::support::history;

fn verdict(operations: &[Operation]) -> Verdict {
    check(&history(operations), Budget::default())
}

/// Whether the history is linearizable. The budget is always enough for small histories.
fn passes(operations: &[Operation]) -> bool {
    let verdict = verdict(operations);
    assert!(!matches!(verdict, Verdict::Undecided { .. }), "{verdict}");
    verdict.is_pass()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn legal_history_passes(plans in plans()) {
        let operations = execute(&plans);
        prop_assert!(passes(&operations), "{}", verdict(&operations));
        let history = history(&operations);
        prop_assert!(certify(&history).is_ok());
        prop_assert_eq!(judge_twice(&history, Budget::default()).method, Method::Both);
    }

    #[test]
    fn a_run_with_ranges_passes_by_certificate_alone(plans in plans_with_ranges()) {
        let operations = execute(&plans);
        let history = history(&operations);
        let proof = certify(&history);
        prop_assert!(proof.is_ok(), "{:?}", proof);
        let ranges = |op: &Operation| matches!(op.outcome, Outcome::Ok(Output::Pairs { .. }));
        let verdict = check(&history, Budget::default());
        prop_assert!(!matches!(verdict, Verdict::Violation(_)), "{}", verdict);
        prop_assert_eq!(verdict.is_pass(), !operations.iter().any(ranges), "{}", verdict);
    }

    #[test]
    fn search_result_is_a_valid_certificate(operations in altered()) {
        let mut unplaced = operations.clone();
        for operation in &mut unplaced {
            operation.index = None;
        }
        let history = history(&unplaced);
        let judgement = judge(&history, Budget::default());
        prop_assert_eq!(judgement.certificate.is_some(), judgement.verdict.is_pass());
        if let Some(certificate) = judgement.certificate {
            prop_assert_eq!(certificate.verify(&history), Ok(()));
        }
    }

    #[test]
    fn a_certificate_is_never_contradicted_by_the_search(
        mut operations in altered(), moved in any::<Index>(), to in 1..25_u64,
    ) {
        let moved = moved.index(operations.len());
        operations[moved].index = operations[moved].index.map(|_| to);
        prop_assert!(certify(&history(&operations)).is_err() || passes(&operations));
    }

    #[test]
    fn wider_intervals_keep_a_legal_history_legal(
        operations in altered(), widths in proptest::collection::vec((0..100_u64, 0..50_u64), 25),
    ) {
        let mut wider = operations.clone();
        for (operation, (before_ns, after_ns)) in wider.iter_mut().zip(widths) {
            operation.called_ns = operation.called_ns.saturating_sub(before_ns);
            operation.returned_ns = operation.returned_ns.map(|at| at + after_ns);
        }
        prop_assert!(!passes(&operations) || passes(&wider));
    }

    #[test]
    fn dropping_a_response_keeps_a_legal_history_legal(
        operations in altered(), forgotten in any::<Index>(),
    ) {
        let mut fewer = operations.clone();
        let forgotten = forgotten.index(fewer.len());
        if fewer[forgotten].outcome != Outcome::Fail {
            fewer[forgotten].outcome = Outcome::Unknown;
        }
        prop_assert!(!passes(&operations) || passes(&fewer));
    }

    #[test]
    fn dropping_an_unknown_operation_keeps_an_illegal_history_illegal(operations in altered()) {
        let mut fewer = operations.clone();
        fewer.retain(|operation| operation.outcome != Outcome::Unknown);
        prop_assert!(passes(&operations) || !passes(&fewer));
    }

    #[test]
    fn an_unknown_read_or_a_failed_operation_changes_nothing(
        operations in altered(), input in inputs(), called_ns in 0..400_u64,
    ) {
        let mut more = operations.clone();
        let outcome = if input == Input::Get { Outcome::Unknown } else { Outcome::Fail };
        more.push(Operation {
            process: Process(99),
            key: String::from("x"),
            input,
            called_ns,
            returned_ns: None,
            outcome,
            index: None,
            node: None,
            term: None,
        });
        prop_assert_eq!(passes(&operations), passes(&more));
    }

    #[test]
    fn neither_the_start_nor_the_pace_of_the_clock_matters(
        operations in altered(), shift_ns in 0..1_u64 << 60, pace in 1..1000_u64,
    ) {
        let mut shifted = operations.clone();
        for operation in &mut shifted {
            operation.called_ns = operation.called_ns * pace + shift_ns;
            operation.returned_ns = operation.returned_ns.map(|at| at * pace + shift_ns);
        }
        prop_assert_eq!(verdict_shape(&operations), verdict_shape(&shifted));
    }

    #[test]
    fn neither_the_order_nor_the_names_in_the_file_matter(operations in altered()) {
        let mut renamed = operations.clone();
        renamed.reverse();
        for operation in &mut renamed {
            operation.process = Process(1000 - operation.process.0);
            operation.key.push('!');
        }
        prop_assert_eq!(passes(&operations), passes(&renamed));
    }
}

/// The verdict without its times: the operations that contradict each other.
fn verdict_shape(operations: &[Operation]) -> Option<Vec<usize>> {
    match verdict(operations) {
        Verdict::Violation(violation) => {
            Some(violation.conflict.iter().map(|(op, _)| op.0).collect())
        }
        Verdict::Linearizable | Verdict::Undecided { .. } => None,
    }
}
