//! Tests the gate on a lagging node. `tests/it/users/decisions.txt` has the decisions of an
//! up-to-date node.

use std::assert_matches;

use raft_api::pb::Reason;
use raft_kv::auth::{ROOT, Rights, User};

use super::*;
use crate::security::access::KeyAccess;

/// The auth revision. The password of `web` was set at the previous revision.
const REVISION: u64 = 5;

const REQUIREMENTS: [Requirement; 8] = [
    Requirement::Nothing,
    Requirement::Client,
    Requirement::Transaction,
    Requirement::WatcherKeys,
    Requirement::SomeWrite,
    Requirement::Reads(KeyAccess::get),
    Requirement::Writes(KeyAccess::put),
    Requirement::FullAccess,
];

const FRESHNESS_LEVELS: [AuthFreshness; 4] = [
    AuthFreshness::Stale,
    AuthFreshness::Restarted,
    AuthFreshness::Running,
    AuthFreshness::Current,
];

fn auth(is_enabled: bool) -> Auth {
    let mut auth = Auth::at_revision(REVISION, is_enabled);
    for (name, roles) in [("root", vec![ROOT.to_owned()]), ("web", Vec::new())] {
        auth.put_user(User { name: name.to_owned(), hash: None, roles, serial: REVISION - 1 })
            .unwrap();
    }
    auth
}

fn accesses() -> [Access; 8] {
    let keys = |write: &[&str]| {
        let rights = Rights::limited(&["a"], write);
        Access::Keys(KeyAccess { client: "listed".to_owned(), rights, has_keys: true }.into())
    };
    [
        Access::Full,
        Access::Open(None),
        Access::Open(Some("web".into())),
        Access::Unlisted("web".into()),
        Access::Unlisted("guest".into()),
        keys(&[]),
        keys(&["a"]),
        Access::None(Reason::Certificate, "removed".into()),
    ]
}

fn signed(user: &str, revision: u64) -> TokenState {
    TokenState::Signed { user: user.into(), revision, hash: [0; 32] }
}

fn tokens() -> Vec<TokenState> {
    let mut tokens = vec![TokenState::Absent, TokenState::Invalid];
    for revision in REVISION - 2..=REVISION + 1 {
        tokens.extend([TokenState::Unchecked { revision }, TokenState::Unsigned { revision }]);
        tokens.extend(["root", "web", "guest"].map(|user| signed(user, revision)));
    }
    tokens
}

fn users(auth: &Auth, freshness: AuthFreshness) -> Users<'_> {
    Users {
        auth,
        freshness,
        lacks_leader: false,
        root: RootState::Settled,
        trusts_certificates: true,
    }
}

/// Every possible view of this auth state.
fn views(auth: &Auth) -> impl Iterator<Item = Users<'_>> {
    FRESHNESS_LEVELS.into_iter().flat_map(move |freshness| {
        let roots = [RootState::Awaited, RootState::Settled];
        roots.into_iter().flat_map(move |root| {
            (0..4).map(move |bits| Users {
                root,
                lacks_leader: bits & 1 != 0,
                trusts_certificates: bits & 2 != 0,
                ..users(auth, freshness)
            })
        })
    })
}

/// Checks that a rule holds for every combination.
fn assert_always(rule: impl Fn(&Access, &TokenState, &Users<'_>, &Requirement, Decision) -> bool) {
    let auths = [auth(false), auth(true)];
    let tokens = tokens();
    for users in auths.iter().flat_map(views) {
        for access in &accesses() {
            for token in &tokens {
                for requirement in REQUIREMENTS {
                    let decision = decide(access, token, &users, &requirement);
                    let holds = rule(access, token, &users, &requirement, decision.clone());
                    assert!(
                        holds,
                        "{decision:?} for {access:?} {token:?} {requirement:?} {users:?}"
                    );
                }
            }
        }
    }
}

/// The decision table of an up-to-date node therefore also bounds what any other node admits.
#[test]
fn an_older_view_only_makes_calls_wait() {
    assert_always(|access, token, users, requirement, decision| {
        let current = Users { freshness: AuthFreshness::Current, lacks_leader: false, ..*users };
        matches!(decision, Decision::CatchUp(_))
            || decision == decide(access, token, &current, requirement)
    });
}

#[test]
fn a_node_tries_to_catch_up_before_rbac_denies_a_call() {
    assert_always(|_, _, users, _, decision| {
        !matches!(decision, Decision::Deny(GateError::Rbac(_)))
            || users.freshness == AuthFreshness::Current
            || users.lacks_leader
    });
}

/// The node may have applied any auth state before it restarted, so its decision must hold for all
/// of them.
#[test]
fn a_stale_view_decides_nothing() {
    let others = [auth(false), auth(true), Auth::at_revision(REVISION + 2, true)];
    assert_always(|access, token, users, requirement, decision| {
        let is_same = |auth| {
            let other = decide(
                access,
                token,
                &Users { auth, freshness: AuthFreshness::Current, ..*users },
                requirement,
            );
            // These methods do not use the identity.
            let are_admitted = matches!(
                (&decision, &other, requirement),
                (Decision::Admit(_), Decision::Admit(_), Requirement::Nothing)
            );
            decision == other || are_admitted
        };
        users.freshness != AuthFreshness::Stale
            || matches!(decision, Decision::CatchUp(_))
            || others.iter().all(is_same)
    });
}

/// Otherwise the admission loop would not terminate.
#[test]
fn the_gate_asks_for_nothing_that_the_node_has() {
    assert_always(|_, token, users, _, decision| match decision {
        Decision::CatchUp(Missing::RootPassword) => {
            users.root == RootState::Awaited && !users.auth.is_enabled()
        }
        Decision::CatchUp(Missing::TokenSignature) => matches!(token, TokenState::Unchecked { .. }),
        Decision::CatchUp(Missing::ChangesIfPossible) => {
            users.freshness != AuthFreshness::Current && !users.lacks_leader
        }
        Decision::CatchUp(Missing::Changes) => users.freshness != AuthFreshness::Current,
        Decision::Admit(_) | Decision::Deny(_) => true,
    });
}

#[test]
fn only_listed_clients_pass_before_root_has_its_password() {
    assert_always(|_, _, users, requirement, decision| {
        let Decision::Admit(identity) = decision else { return true };
        let is_open = users.root == RootState::Awaited && !users.auth.is_enabled();
        !is_open || identity.is_listed() || matches!(requirement, Requirement::Nothing)
    });
}

#[test]
fn a_node_without_a_leader_waits_only_for_a_token_that_it_cannot_judge() {
    let auth = auth(true);
    let users = Users { lacks_leader: true, ..users(&auth, AuthFreshness::Running) };
    let decision = |token| decide(&Access::Open(None), &token, &users, &Requirement::Client);
    let invalid = Decision::Deny(GateError::Rbac(StoreError::InvalidToken));
    assert_matches!(decision(signed("web", REVISION)), Decision::Admit(_));
    assert_eq!(decision(signed("web", REVISION - 2)), invalid);
    assert_eq!(decision(TokenState::Unsigned { revision: REVISION - 1 }), invalid);
    for token in [TokenState::Unsigned { revision: REVISION }, signed("guest", REVISION + 1)] {
        assert_eq!(decision(token), Decision::CatchUp(Missing::Changes));
    }
}

#[test]
fn a_cluster_without_users_delays_only_the_first_writes_of_a_named_client() {
    let auth = Auth::at_revision(1, false);
    let waits = |access, freshness, requirement| {
        matches!(
            decide(&access, &TokenState::Absent, &users(&auth, freshness), &requirement),
            Decision::CatchUp(_)
        )
    };
    assert!(waits(Access::Full, AuthFreshness::Restarted, Requirement::SomeWrite));
    assert!(!waits(Access::Full, AuthFreshness::Restarted, Requirement::Client));
    assert!(!waits(Access::Full, AuthFreshness::Running, Requirement::SomeWrite));
    assert!(!waits(Access::Open(None), AuthFreshness::Restarted, Requirement::SomeWrite));
}
