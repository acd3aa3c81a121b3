use super::*;

const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const DONE: Answer = Answer::Ok(Reply::Done);

fn status(leader: bool) -> Answer {
    Answer::Ok(Reply::Status(Status { leader, term: None, applied: None, hash: None }))
}

#[test]
fn latest_leadership_claim_has_the_highest_term() {
    let now = Instant::now();
    let mut state = ProbeState::new(IDS.into_iter(), true, now);
    let mut terms = |id: usize, leader| {
        state.record_status(IDS[id], now, status(leader));
        [0, 1].map(|id| state.report(IDS[id], now).map_or(0, |report| report.term))
    };
    assert_eq!(terms(0, true), [1, 0]);
    assert_eq!(terms(1, true), [1, 2]);
    assert_eq!(terms(0, true), [1, 2], "the partitioned leader keeps its claim");
    assert_eq!(terms(1, false), [1, 0]);
    assert_eq!(terms(0, true), [3, 0]);
}

#[test]
fn response_to_a_request_sent_before_the_exit_is_ignored() {
    let sent_at = Instant::now();
    let exited = sent_at + Duration::from_millis(1);
    let mut state = ProbeState::new(IDS.into_iter(), true, sent_at);
    state.forget(IDS[0], exited);
    state.record_status(IDS[0], sent_at, status(true));
    state.record_write(IDS[0], sent_at, DONE);
    assert!(state.report(IDS[0], exited).is_err());
    assert!(!state.is_serving(IDS[0], exited));
    state.record_write(IDS[0], exited, DONE);
    assert!(!state.is_serving(IDS[0], exited), "the client may have written to another node");
    state.record_status(IDS[0], exited, status(false));
    assert!(state.is_serving(IDS[0], exited));
    assert!(!state.is_serving(IDS[0], exited + RESPONSE_TTL));
}

/// n1 is the leader for a second, and then n2. The other nodes reject writes.
#[test]
fn cluster_is_ready_after_an_early_leader_change() {
    for rejection in [Answer::Fail(String::new()), Answer::Unknown(String::new())] {
        let started = Instant::now();
        let mut state = ProbeState::new(IDS.into_iter(), true, started);
        let response = |leads| if leads { DONE } else { rejection.clone() };
        let ready = (0..100).find(|tenths| {
            let now = started + Duration::from_millis(100) * *tenths;
            let leader = IDS[usize::from(*tenths >= 10)];
            for id in IDS {
                state.record_status(id, now, status(id == leader));
                state.record_write(id, now, response(id == leader));
            }
            state.is_ready(now)
        });
        assert_eq!((ready, state.latest_writer()), (Some(60), Some(IDS[1])), "{rejection:?}");
    }
}

/// Runs through phases, each with its length in tenths of a second and the nodes that accept
/// writes. Returns whether all nodes are serving at the end.
fn is_healthy_after(phases: &[(usize, &[u64])]) -> bool {
    let mut now = Instant::now();
    let mut state = ProbeState::new(IDS.into_iter(), false, now);
    let response = |accepts| if accepts { DONE } else { Answer::Fail(String::new()) };
    for writers in phases.iter().flat_map(|(tenths, writers)| vec![writers; *tenths]) {
        now += Duration::from_millis(100);
        for id in IDS {
            state.record_write(id, now, response(writers.contains(&id.0)));
        }
    }
    IDS.iter().all(|id| state.is_serving(*id, now))
}

#[test]
fn followers_may_reject_writes_although_each_node_was_the_leader_at_startup() {
    assert!(is_healthy_after(&[(2, &[1]), (2, &[2]), (60, &[3])]));
}

#[test]
fn followers_that_have_forwarded_writes_must_keep_doing_so() {
    assert!(!is_healthy_after(&[(20, &[1, 2, 3]), (100, &[1])]));
    assert!(!is_healthy_after(&[(60, &[1]), (20, &[1, 2, 3]), (100, &[1])]), "a slow start");
}

#[test]
fn cluster_is_ready_if_all_nodes_accept_writes_or_all_but_one_reject_them() {
    let rejection = Answer::Fail(String::new());
    let doubt = Answer::Unknown(String::new());
    let table = [
        ([DONE, DONE, DONE], Some(0)),
        ([DONE, rejection.clone(), rejection.clone()], Some(50)),
        ([DONE, DONE, rejection.clone()], None),
        ([DONE, rejection.clone(), doubt], None),
        ([rejection.clone(), rejection.clone(), rejection], None),
    ];
    for (responses, expected) in table {
        let started = Instant::now();
        let mut state = ProbeState::new(IDS.into_iter(), false, started);
        let ready = (0..100).find(|tenths| {
            let now = started + Duration::from_millis(100) * *tenths;
            for (id, response) in IDS.into_iter().zip(&responses) {
                state.record_write(id, now, response.clone());
            }
            state.is_ready(now)
        });
        assert_eq!(ready, expected, "{responses:?}");
    }
}

#[test]
fn nodes_must_reach_the_index_of_the_only_leader() {
    let now = Instant::now();
    let mut state = ProbeState::new(IDS.into_iter(), true, now);
    let mut report = |node: usize, leader, applied| {
        let status = Status { leader, applied, ..Status::default() };
        state.record_status(IDS[node], now, Answer::Ok(Reply::Status(status)));
        IDS.map(|id| state.has_caught_up(id))
    };
    report(2, false, None);
    assert_eq!(report(1, true, Some(90)), [false, true, true], "n3 is a witness");
    assert_eq!(report(0, true, Some(10)), [false, true, true], "n1 is a stale leader");
    report(0, false, Some(10));
    report(1, true, Some(200));
    assert_eq!(report(0, false, Some(89)), [false, true, true]);
    assert_eq!(report(0, false, None), [false, true, true], "n1 cannot become a witness");
    assert_eq!(report(0, false, Some(90)), [true; 3], "later writes do not move the target");
}

#[test]
fn system_whose_followers_reject_writes_is_ready_within_a_short_timeout() {
    let started = Instant::now();
    let mut state =
        ProbeState::new(IDS.into_iter(), false, started).with_timeout(Duration::from_secs(3));
    let ready = [0, 1].map(|seconds| {
        let now = started + Duration::from_secs(seconds);
        state.record_write(IDS[0], now, Answer::Ok(Reply::Done));
        for id in &IDS[1..] {
            state.record_write(*id, now, Answer::Fail("not the leader".to_owned()));
        }
        state.is_ready(now)
    });
    assert_eq!(ready, [false, true]);
}
