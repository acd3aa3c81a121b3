//! Session tests. The byte limits are 1024 times lower here than in production.

use std::assert_matches;

use super::*;
use raft_core::{Index, Term};

/// The session that [`opened`] opens, and the index of the entry that opens it.
const SESSION_ID: u64 = 7;
const OPENED_AT: u64 = 1;

const TTL_MS: u64 = 5_000;

static ANONYMOUS: Owner = Owner::ANONYMOUS;
static ANYONE: &Owner = &ANONYMOUS;

fn client(name: &'static str) -> Owner {
    Owner::named(name.into())
}

fn at(index: u64) -> LogId {
    LogId::new(Term(1), Index(index))
}

fn header(sequence: u64, first_outstanding: u64) -> SessionHeader {
    SessionHeader { id: SESSION_ID, sequence, first_outstanding }
}

fn opened() -> Sessions {
    let mut sessions = Sessions::default();
    sessions.advance(1_000);
    sessions.open(ANYONE, SESSION_ID, OPENED_AT, TTL_MS);
    sessions
}

#[test]
fn a_retry_gets_the_first_response() {
    let mut sessions = opened();
    assert_eq!(sessions.check_duplicate(ANYONE, &header(1, 1), 1), DedupResult::New);
    sessions.cache_response(&header(1, 1), at(8), Bytes::from_static(b"one"));
    let repeat = DedupResult::Duplicate(at(8), Bytes::from_static(b"one"));
    assert_eq!(sessions.check_duplicate(ANYONE, &header(1, 1), 1), repeat);
    assert_eq!(sessions.check_duplicate(ANYONE, &header(2, 1), 1), DedupResult::New);
}

/// A response is cached for exactly as long as the client may retry, even if requests arrive out of
/// order.
#[test]
fn answers_are_kept_until_the_client_has_them() {
    let mut sessions = opened();
    for sequence in [3, 1, 2] {
        assert_eq!(sessions.check_duplicate(ANYONE, &header(sequence, 1), 1), DedupResult::New);
        sessions.cache_response(&header(sequence, 1), at(10 + sequence), Bytes::new());
    }
    assert_eq!(sessions.check_duplicate(ANYONE, &header(4, 3), 1), DedupResult::New);
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(2, 1), 1),
        DedupResult::Refused(Refused::SessionStale)
    );
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(3, 3), 1),
        DedupResult::Duplicate(at(13), Bytes::new())
    );
}

#[test]
fn an_expired_session_is_an_error_not_a_new_one() {
    let mut sessions = opened();
    sessions.advance(6_000);
    assert_eq!(sessions.check_duplicate(ANYONE, &header(1, 1), 1), DedupResult::New);
    sessions.advance(12_001);
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(2, 1), 1),
        DedupResult::Refused(Refused::SessionUnknown)
    );
}

#[test]
fn log_time_never_goes_back() {
    let mut sessions = opened();
    sessions.advance(4_000);
    sessions.advance(500);
    assert_eq!(sessions.clock_ms(), 4_000);
}

#[test]
fn the_table_survives_a_snapshot() {
    for format_version in 1..=crate::FORMAT_VERSION_MAX {
        let is_limited = format_version > 1;
        let mut sessions = opened();
        if is_limited {
            sessions.enable_result_limits();
        }
        let owner = client(if format_version >= FORMAT_WITH_NAMES { "web" } else { "" });
        sessions.check_duplicate(&owner, &header(1, 1), 8);
        sessions.cache_response(&header(1, 1), at(8), Bytes::from_static(b"one"));
        sessions.cache_response(&header(2, 1), at(9), Bytes::new());
        sessions.cache_response(&header(3, 1), at(10), large(900));
        sessions.cache_response(&header(4, 1), at(11), large(900));
        let dropped = sessions.table.open[&SESSION_ID].responses.get(4).unwrap().result.is_none();
        assert_eq!(dropped, is_limited);
        let mut out = Vec::new();
        sessions.table().write_to(&mut out, format_version).unwrap();
        assert_eq!(Sessions::read_from(&mut out.as_slice(), format_version).unwrap(), sessions);
        for end in 0..out.len() {
            assert!(
                Sessions::read_from(&mut &out[..end], format_version).is_err(),
                "truncated at {end}"
            );
        }
    }
}

fn large(bytes: usize) -> Bytes {
    vec![7; bytes].into()
}

/// Many clients each leave a large result and never come back. The newest results stay cached.
/// Retrying any other write neither reapplies it nor returns a wrong result.
#[test]
fn results_have_a_limit_in_bytes_for_all_sessions_together() {
    let mut sessions = Sessions::default();
    sessions.enable_result_limits();
    for id in 1..=200 {
        sessions.open(ANYONE, id, id, TTL_MS);
        let header = SessionHeader { id, sequence: 1, first_outstanding: 1 };
        assert_eq!(sessions.check_duplicate(ANYONE, &header, id), DedupResult::New);
        sessions.cache_response(&header, at(id), large(1 << 10));
    }
    let kept = |sessions: &mut Sessions, id| {
        let header = SessionHeader { id, sequence: 1, first_outstanding: 1 };
        match sessions.check_duplicate(ANYONE, &header, 300) {
            DedupResult::Duplicate(_, result) => result.len() == 1 << 10,
            DedupResult::Refused(Refused::SessionStale) => false,
            other => panic!("{other:?}"),
        }
    };
    let kept: Vec<u64> = (1..=200).filter(|&id| kept(&mut sessions, id)).collect();
    // The global limit is 16 KiB: the newest 16 results.
    assert!(kept.iter().copied().eq(185..=200), "{kept:?}");
    let mut out = Vec::new();
    sessions.table().write_to(&mut out, 2).unwrap();
    assert!(out.len() < 40 << 10, "{} bytes", out.len());
}

/// There is also a per-session limit, which a single result may exceed.
#[test]
fn results_have_a_limit_in_bytes_for_a_session() {
    let mut sessions = opened();
    sessions.enable_result_limits();
    sessions.cache_response(&header(1, 1), at(8), large(4 << 10));
    sessions.cache_response(&header(2, 1), at(9), large(100));
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(1, 1), 10),
        DedupResult::Duplicate(at(8), large(4 << 10))
    );
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(2, 1), 11),
        DedupResult::Refused(Refused::SessionStale)
    );
    // The client acknowledges the first two responses, which frees capacity.
    assert_eq!(sessions.check_duplicate(ANYONE, &header(3, 3), 12), DedupResult::New);
    sessions.cache_response(&header(3, 3), at(12), large(100));
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(3, 3), 13),
        DedupResult::Duplicate(at(12), large(100))
    );
}

/// A node retries several clients' writes after a failover. Each result is 1.5 KiB (1.5 MiB in
/// production), so five fit in the session's 8 KiB.
#[test]
fn session_keeps_several_large_results_from_format_version_4_on() {
    let mut sessions = opened();
    sessions.enable_result_limits();
    sessions.raise_result_limit();
    for sequence in 1..=6 {
        sessions.cache_response(&header(sequence, 1), at(10 + sequence), large(1536));
    }
    let is_kept = |sequence| {
        matches!(
            sessions.cached_response(ANYONE, &header(sequence, 1)),
            Some(DedupResult::Duplicate(..))
        )
    };
    assert_eq!([1, 2, 3, 4, 5, 6].map(is_kept), [true, true, true, true, true, false]);
}

/// At format version 1, older binaries cache all results, and a mixed-version cluster must respond
/// consistently.
#[test]
fn the_limits_begin_with_format_version_2() {
    let mut sessions = opened();
    for sequence in 1..=20 {
        sessions.cache_response(&header(sequence, 1), at(10 + sequence), large(1 << 10));
    }
    assert_matches!(
        sessions.check_duplicate(ANYONE, &header(1, 1), 40),
        DedupResult::Duplicate(..)
    );
    sessions.enable_result_limits();
    assert_eq!(
        sessions.check_duplicate(ANYONE, &header(4, 1), 41),
        DedupResult::Refused(Refused::SessionStale)
    );
    assert_matches!(
        sessions.check_duplicate(ANYONE, &header(5, 1), 42),
        DedupResult::Duplicate(..)
    );
}

/// All sessions have the same timestamp here, so the index determines the least recently used one.
#[test]
fn the_session_idle_longest_is_evicted() {
    let mut sessions = Sessions::default();
    sessions.enable_result_limits();
    let max = u64::try_from(SESSIONS_MAX).unwrap();
    for id in 1..=max {
        sessions.open(ANYONE, id, id, TTL_MS);
    }
    let used = SessionHeader { id: 1, sequence: 1, first_outstanding: 1 };
    assert_eq!(sessions.check_duplicate(ANYONE, &used, max + 1), DedupResult::New);
    sessions.open(ANYONE, max + 1, max + 2, TTL_MS);
    assert_eq!(sessions.check_duplicate(ANYONE, &used, max + 3), DedupResult::New);
    let idle = SessionHeader { id: 2, ..used };
    assert_eq!(
        sessions.check_duplicate(ANYONE, &idle, max + 4),
        DedupResult::Refused(Refused::SessionUnknown)
    );
}

/// Another client can neither read a session's responses nor modify it.
#[test]
fn a_session_is_unknown_to_other_clients() {
    let admin = client("admin");
    let web = client("web");
    let mut sessions = Sessions::default();
    sessions.enable_result_limits();
    sessions.open(&admin, SESSION_ID, OPENED_AT, TTL_MS);
    sessions.cache_response(&header(1, 1), at(2), large(3));
    sessions.advance(4_000);
    let before = sessions.clone();
    for header in [header(1, 1), header(2, 1), header(9, 9)] {
        assert_eq!(sessions.cached_response(&web, &header), None);
        assert_eq!(
            sessions.check_duplicate(&web, &header, 3),
            DedupResult::Refused(Refused::SessionUnknown)
        );
    }
    assert_eq!(sessions, before);
    // While TLS is optional, the owner may also connect without its certificate.
    for who in [ANYONE, &admin] {
        assert_eq!(
            sessions.check_duplicate(who, &header(1, 1), 4),
            DedupResult::Duplicate(at(2), large(3))
        );
        assert_eq!(sessions.cached_response(&web, &header(1, 1)), None);
    }
}

#[test]
fn an_anonymous_session_belongs_to_the_first_client_with_a_name() {
    let mut sessions = opened();
    assert_eq!(sessions.check_duplicate(&client("admin"), &header(1, 1), 2), DedupResult::New);
    let unknown = DedupResult::Refused(Refused::SessionUnknown);
    assert_eq!(sessions.check_duplicate(&client("web"), &header(1, 1), 3), unknown);
}

/// A client that fills the table only evicts its own sessions, even if others have been idle for
/// longer. Other clients can still open sessions without losing any.
#[test]
fn the_client_with_the_most_sessions_loses_one() {
    let admin = client("admin");
    let web = client("web");
    let new = client("new");
    let mut sessions = Sessions::default();
    sessions.enable_result_limits();
    let mut ids = 1..;
    for (owner, count) in
        [(ANYONE, 1), (&admin, 2), (&web, SESSIONS_MAX + 5), (&admin, 3), (&new, 1)]
    {
        for id in ids.by_ref().take(count) {
            sessions.open(owner, id, id, TTL_MS);
        }
    }
    let count = |owner: &Owner| {
        sessions.table.open.values().filter(|session| session.owner == *owner).count()
    };
    assert_eq!([ANYONE, &admin, &new, &web].map(count), [1, 5, 1, SESSIONS_MAX - 7]);
    // The clients opened 12 sessions too many, so web has lost its sessions 4 to 15.
    assert!(
        sessions.table.open.keys().take(4).eq(&[1, 2, 3, 16]),
        "web's oldest sessions are evicted"
    );
}

#[test]
fn among_equals_a_client_evicts_its_own_session() {
    let admin = client("admin");
    let web = client("web");
    let mut sessions = Sessions::default();
    sessions.enable_result_limits();
    for (id, owner) in (1..).zip([&admin, &admin, &web, &web]) {
        sessions.open(owner, id, id, TTL_MS);
    }
    assert_eq!(
        [&admin, &web].map(|owner| sessions.table.eviction_candidate(owner)),
        [Some(1), Some(3)]
    );
}

#[test]
fn an_id_that_is_taken_is_not_given_twice() {
    let mut sessions = opened();
    let other = sessions.open(ANYONE, SESSION_ID, 2, TTL_MS);
    assert!(other != SESSION_ID && other != 0 && sessions.len() == 2);
    assert_ne!(sessions.open(ANYONE, 0, 3, TTL_MS), 0);
}

/// Short responses that are never acknowledged cannot exhaust memory either.
#[test]
fn responses_have_a_limit_for_all_sessions_together() {
    let mut sessions = Sessions::default();
    sessions.enable_result_limits();
    for id in 1..=100 {
        sessions.open(ANYONE, id, id, TTL_MS);
    }
    let writes = (1..=100).flat_map(|sequence| (1..=100).map(move |id| (id, sequence)));
    let mut taken = 0;
    for (index, (id, sequence)) in (200..).zip(writes) {
        let header = SessionHeader { id, sequence, first_outstanding: 1 };
        match sessions.check_duplicate(ANYONE, &header, index) {
            DedupResult::New => sessions.cache_response(&header, at(index), Bytes::new()),
            verdict => {
                assert_eq!(verdict, DedupResult::Refused(Refused::Overloaded));
                continue;
            }
        }
        taken += 1;
    }
    assert_eq!(taken, 100 * limits::FAIR_SHARE_RESPONSES);
    let confirmed = SessionHeader { id: 1, sequence: 200, first_outstanding: 200 };
    assert_eq!(sessions.check_duplicate(ANYONE, &confirmed, 20_000), DedupResult::New);
}

mod random {
    use proptest::prelude::*;

    use super::*;

    const RESULT_LENGTHS: [usize; 6] = [0, 9, 64, 400, 900, 5 << 10];

    #[derive(Clone, Debug)]
    enum Step {
        Advance(u64),
        Open(u64),
        /// Session, sequence, first outstanding, and a position in `RESULT_LENGTHS`.
        Write(u64, u64, u64, usize),
        Limit,
        /// The replica restarts from a snapshot.
        Restart,
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            1 => (0_u64..3_000).prop_map(Step::Advance),
            2 => (1_u64..9).prop_map(Step::Open),
            9 => (1_u64..9, 1_u64..12, 0_u64..12, 0..RESULT_LENGTHS.len())
                .prop_map(|(id, sequence, first, size)| Step::Write(id, sequence, first, size)),
            1 => Just(Step::Limit),
            1 => Just(Step::Restart),
        ]
    }

    proptest! {
        /// Replicas respond identically whether or not they restart from snapshots, and the totals
        /// match the cached responses.
        #[test]
        fn a_snapshot_changes_no_response(steps in proptest::collection::vec(step(), 0..120)) {
            let mut one = Sessions::default();
            let mut two = Sessions::default();
            for (index, step) in (1_u64..).zip(steps) {
                let names = if one.table.is_limited { ["", "a", "a", "b"] } else { [""; 4] };
                let who = &client(names[usize::try_from(index % 4).unwrap()]);
                match step {
                    Step::Advance(ms) => {
                        let clock_ms = one.clock_ms() + ms;
                        one.advance(clock_ms);
                        two.advance(clock_ms);
                    }
                    Step::Open(id) => {
                        prop_assert_eq!(one.open(who, id, index, 4_000), two.open(who, id, index, 4_000));
                    }
                    Step::Write(id, sequence, first_outstanding, size) => {
                        let header = SessionHeader { id, sequence, first_outstanding };
                        let verdict = one.check_duplicate(who, &header, index);
                        prop_assert_eq!(&verdict, &two.check_duplicate(who, &header, index));
                        if verdict == DedupResult::New {
                            let result = large(RESULT_LENGTHS[size]);
                            one.cache_response(&header, at(index), result.clone());
                            two.cache_response(&header, at(index), result);
                        }
                    }
                    Step::Limit => {
                        one.enable_result_limits();
                        two.enable_result_limits();
                    }
                    Step::Restart => {
                        let mut out = Vec::new();
                        let format_version = if two.table.is_limited { FORMAT_WITH_NAMES } else { 1 };
                        two.table().write_to(&mut out, format_version).unwrap();
                        two = Sessions::read_from(&mut out.as_slice(), format_version).unwrap();
                    }
                }
                prop_assert!(one == two);
            }
        }
    }
}
