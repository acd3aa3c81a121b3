//! The workload's clients. After the faults, each continues until it has done enough for a verdict,
//! so that a slow machine does not make a short run inconclusive.

use std::time::Duration;

use lin_check::store::{Keys, Notice, Step, Txn, Watch, lock_key};
use tokio::time::{Instant, timeout};

use super::calls::{Caller, LoadPhase};
use super::{CURRENT_REVISION, NO_LEASE, OPERATIONS_MIN};

/// The number of keys that the transactions share.
const KEYS: u64 = 4;

/// The TTL of some leases, in seconds. Members report whole seconds, so an incorrect remaining TTL
/// only shows on a longer lease.
const LONG_TTL: i64 = 4;

/// Writes, compares, deletes and reads keys in multi-key transactions. `revision` must exist.
pub(super) async fn transact(mut caller: Caller<'_>, mut revision: i64) {
    let state = caller.state;
    let all = || Keys::Prefix(state.key("data/"));
    let read = |revision| Step::Range { keys: all(), revision };
    // The first key, with the mod revision that this client saw last.
    let guard_key = state.key("data/0");
    let mut guard_revision = 0;
    let mut completed = 0;
    while !state.is_finishing() || completed < OPERATIONS_MIN {
        let first = caller.pick(0..KEYS);
        let second = (first + caller.pick(1..KEYS)) % KEYS;
        let [first, second] = [first, second].map(|number| state.key(&format!("data/{number}")));
        let put = caller.put(first.clone(), NO_LEASE);
        let other = caller.put(second.clone(), NO_LEASE);
        let txn = match caller.pick(0..12) {
            0..3 => Txn::of(vec![put, other]),
            3..6 => Txn {
                compare: vec![(guard_key.clone(), guard_revision)],
                success: vec![put, other, read(CURRENT_REVISION)],
                failure: vec![read(CURRENT_REVISION), caller.put(first, NO_LEASE)],
            },
            6 => Txn::of(vec![put, Step::Delete(Keys::One(second))]),
            7 => Txn::of(vec![put]),
            8 => Txn::of(vec![Step::Delete(all())]),
            9 => Txn::of(vec![read(revision), read(CURRENT_REVISION)]),
            _ => Txn::of(vec![read(CURRENT_REVISION)]),
        };
        if let Some(result) = caller.txn(txn).await {
            let seen = result.found.iter().flatten().rfind(|kv| kv.key == guard_key);
            if let Some(kv) = seen {
                guard_revision = kv.mod_revision;
            }
            revision = result.revision;
            completed += 1;
        }
        caller.pause(if state.is_finishing() { 5..10 } else { 40..120 }).await;
    }
}

/// Watches `keys` from revision `next`, resuming on another member about twice a second.
pub(super) async fn watch(
    mut caller: Caller<'_>,
    keys: Keys,
    mut next: i64,
    prev_kv: bool,
    requests_progress: bool,
) {
    let state = caller.state;
    let mut continues = false;
    let mut has_resumed = false;
    loop {
        let start_revision = next;
        let resumes = continues;
        let watch = Watch { keys: keys.clone(), start_revision, prev_kv, responses: Vec::new() };
        let duration = Duration::from_millis(caller.pick(200..800));
        let on_notice = |notice: &Notice| {
            if let Notice::Compacted(oldest) = *notice {
                next = next.max(oldest + 1);
                continues = false;
            } else if let Some(revision) = notice.revision().filter(|&revision| revision >= next) {
                next = revision + 1;
                continues = true;
                has_resumed |= resumes;
            }
            !state.is_past_the_end(next)
        };
        // However the watch ends, the next one resumes it.
        drop(timeout(duration, Box::pin(caller.watch(watch, requests_progress, on_notice))).await);
        if has_resumed && state.is_past_the_end(next) {
            return;
        }
        // The events missed during this sleep force the next member to replay them from its
        // history.
        caller.pause(if state.is_finishing() { 5..10 } else { 10..150 }).await;
    }
}

/// Keeps a watch open on the member at `position`, and reopens it as soon as the member is back.
pub(super) async fn watch_at(mut caller: Caller<'_>, position: usize, requests_progress: bool) {
    let state = caller.state;
    let watching = async {
        loop {
            caller.pause(20..60).await;
            caller.pin_to(position);
            watch_until_it_ends(&mut caller, requests_progress).await;
        }
    };
    tokio::select! {
        () = Box::pin(watching) => (),
        () = state.reached(LoadPhase::Finishing) => (),
    }
}

async fn watch_until_it_ends(caller: &mut Caller<'_>, requests_progress: bool) {
    let state = caller.state;
    let keys = || Keys::One(state.key("data/0"));
    let from = |start_revision| Watch {
        keys: keys(),
        start_revision,
        prev_kv: false,
        responses: Vec::new(),
    };
    // This watch has no deadline, so it waits through an outage, as etcd clients do.
    if caller.watch(from(CURRENT_REVISION), false, |_| false).await.is_err() {
        return;
    }
    let snapshots = caller.snapshots_received().await;
    // This linearizable read ensures that the member has installed every snapshot that it received
    // earlier.
    let Some(current) = caller.read(keys()).await else { return };
    let from_ns = state.now_ns();
    let keep_watching = |_: &Notice| !state.is_full();
    let result = caller.watch(from(current.revision + 1), requests_progress, keep_watching).await;
    let to_ns = state.now_ns();
    if result.is_ok() && snapshots.is_some() && snapshots == caller.snapshots_received().await {
        caller.record_continuous(from_ns, to_ns);
    }
}

/// Sends serializable reads to the member at `position`. While the member is down, the client polls
/// faster, so that it reads right after a restart.
pub(super) async fn read_at(mut caller: Caller<'_>, position: usize) {
    let mut has_read = false;
    while !caller.state.is_finishing() || !has_read {
        caller.pin_to(position);
        let has_response = caller.read_locally(Keys::Prefix(caller.state.key("data/"))).await;
        has_read |= has_response;
        caller.pause(if has_response { 100..300 } else { 10..30 }).await;
    }
}

/// Compacts at the current revision, as in etcd's maintenance guide.
pub(super) async fn compact(mut caller: Caller<'_>) {
    let state = caller.state;
    let mut has_compacted = false;
    while !state.is_finishing() || !has_compacted {
        let interval = Duration::from_millis(caller.pick(500..3000));
        _ = timeout(interval, state.reached(LoadPhase::Finishing)).await;
        caller.pause(5..10).await;
        if let Some(current) = caller.read(Keys::One(state.key("data/0"))).await {
            has_compacted |= caller.compact(current.revision).await;
        }
    }
}

/// Lets a lease expire while polling its remaining TTL. At the end of the run, revokes it instead,
/// so that the run need not wait.
async fn abandon(caller: &mut Caller<'_>, lease: i64, ttl: Duration) {
    let deadline = Instant::now() + ttl;
    while Instant::now() < deadline {
        if caller.state.is_finishing() {
            caller.revoke(lease).await;
            return;
        }
        caller.query_ttl(lease).await;
        caller.pause(100..300).await;
    }
}

/// Grants leases with two keys, renews them, and then abandons or revokes them.
pub(super) async fn hold_leases(mut caller: Caller<'_>) {
    let state = caller.state;
    let mut has_abandoned = false;
    while !state.is_finishing() || !has_abandoned {
        caller.pause(10..50).await;
        let seconds = if has_abandoned && caller.pick(0..3) == 0 { LONG_TTL } else { 1 };
        let Some((lease, ttl)) = caller.grant(seconds).await else { continue };
        let puts = ["a", "b"]
            .map(|suffix| caller.put(state.key(&format!("lease/{lease:x}{suffix}")), lease));
        let has_keys = caller.txn(Txn::of(puts.into())).await.is_some();
        let mut is_renewed = false;
        let renewals = caller.pick(if has_abandoned { 1..7 } else { 1..3 });
        for _ in 0..renewals {
            if has_abandoned && state.is_finishing() {
                break;
            }
            caller.pause(150..350).await;
            is_renewed |= caller.renew(lease).await;
        }
        if !has_abandoned {
            // This lease is never revoked, so every run includes a lease expiry.
            has_abandoned = has_keys && is_renewed && caller.query_ttl(lease).await;
        } else if caller.pick(0..3) == 0 {
            caller.revoke(lease).await;
        } else {
            abandon(&mut caller, lease, ttl).await;
        }
    }
}

/// Acquires a lock, checks that it is still held, and releases it by key deletion, lease revocation
/// or lease expiry.
pub(super) async fn contend(mut caller: Caller<'_>) {
    let name = caller.state.key("lock");
    let mut has_held = false;
    while !caller.state.is_finishing() || !has_held {
        caller.pause(10..100).await;
        let Some((lease, ttl)) = caller.grant(2).await else { continue };
        if caller.lock(&name, lease).await {
            has_held = true;
            caller.pause(100..300).await;
            caller.read(Keys::One(lock_key(&name, lease))).await;
            match caller.pick(0..12) {
                0 => {
                    abandon(&mut caller, lease, ttl).await;
                    continue;
                }
                1..6 => {
                    let release = Step::Delete(Keys::One(lock_key(&name, lease)));
                    caller.txn(Txn::of(vec![release])).await;
                }
                _ => (),
            }
        }
        caller.revoke(lease).await;
    }
}
