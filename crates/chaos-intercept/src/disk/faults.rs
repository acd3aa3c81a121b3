//! Injects slow, hanging and failing syncs. The launcher reads the requested faults from
//! `control.json`, and reports its sync counters in `ledger.json` (the *ledger*).

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use chaos_files::disk::{CONTROL_FILE, Control, LEDGER_FILE, Ledger};
use parking_lot::{Condvar, Mutex, MutexGuard};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

use super::files::{FileId, replace};
use crate::caller::{Caller, Reply};

/// How long an exiting launcher waits for in-flight syncs.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// How often a delayed sync checks whether a signal has interrupted it.
const INTERRUPTION_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// A sync is large if it has more blocks than each of this many preceding syncs.
const RECENT_SYNCS: usize = 4;

/// The file changes that a sync would make durable.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnsyncedData {
    pub(super) bytes: u64,
    pub(super) blocks: u64,
}

/// A disk's injected faults and their counters.
#[derive(Debug)]
pub(super) struct SyncFaults {
    dir: PathBuf,
    state: Mutex<FaultState>,
    /// Notified when the control file changes, and when the last running sync completes.
    changed: Condvar,
    /// The content of `ledger.json`.
    written: Mutex<Option<Ledger>>,
}

#[derive(Debug)]
struct FaultState {
    control: Control,
    ledger: Ledger,
    /// For each file with a hanging sync, the bytes that the sync would make durable.
    unsynced: BTreeMap<FileId, u64>,
    /// The block counts of the most recent syncs that were not large.
    recent_blocks: VecDeque<u64>,
    rng: ChaCha8Rng,
}

impl FaultState {
    fn is_large(&mut self, blocks: u64) -> bool {
        let is_large = self.recent_blocks.len() == RECENT_SYNCS
            && self.recent_blocks.iter().all(|recent_blocks| *recent_blocks < blocks);
        if !is_large {
            self.recent_blocks.push_front(blocks);
            self.recent_blocks.truncate(RECENT_SYNCS);
        }
        is_large
    }
}

impl SyncFaults {
    /// Reads the control file and writes the first ledger.
    pub(super) fn new(dir: PathBuf) -> Self {
        let state = FaultState {
            control: Control::default(),
            ledger: Ledger::of_this_process(),
            unsynced: BTreeMap::new(),
            recent_blocks: VecDeque::new(),
            rng: ChaCha8Rng::seed_from_u64(0),
        };
        let faults = Self {
            dir,
            state: Mutex::new(state),
            changed: Condvar::new(),
            written: Mutex::default(),
        };
        faults.update();
        faults
    }

    /// Reads the control file and writes the ledger if it has changed. A missing or invalid control
    /// file is ignored.
    pub(super) fn update(&self) {
        let mut written = self.written.lock();
        let text = fs::read(self.dir.join(CONTROL_FILE)).unwrap_or_default();
        let control = serde_json::from_slice::<Control>(&text).ok();
        let mut state = self.state.lock();
        if let Some(control) = control.filter(|control| *control != state.control) {
            state.unsynced.clear();
            state.rng = ChaCha8Rng::seed_from_u64(
                control.seed.unwrap_or(0) ^ control.generation.unwrap_or(0),
            );
            state.control = control;
            self.changed.notify_all();
        }
        let ledger = Ledger {
            generation: state.control.generation.unwrap_or(0),
            unsynced_bytes: state.unsynced.values().sum(),
            ..state.ledger
        };
        drop(state);
        if *written != Some(ledger) {
            let text = serde_json::to_vec(&ledger).expect("plain data serializes to JSON");
            // On error, the next update retries.
            *written = replace(&self.dir.join(LEDGER_FILE), &text).ok().map(|()| ledger);
        }
    }

    /// Applies any injected delay, then calls `sync`, passing `true` if the sync must fail.
    /// `unsynced` measures the data that the sync would make durable.
    pub(super) fn run(
        &self,
        caller: &Caller<'_>,
        can_fail: bool,
        unsynced: impl Fn() -> BTreeMap<FileId, UnsyncedData>,
        sync: impl FnOnce(bool) -> Reply,
    ) -> Reply {
        let mut state = self.state.lock();
        if let Some([low, high]) = state.control.slow_sync_ms {
            let deadline = *caller.progress.borrow_mut().slowed_until.get_or_insert_with(|| {
                state.ledger.syncs_slowed += 1;
                let delay_ms = state.rng.random_range(low..=high.max(low));
                Instant::now() + Duration::from_millis(delay_ms)
            });
            let control = state.control.clone();
            self.delay(&mut state, &control, caller, Some(deadline));
        }

        while state.control.sync_hangs && !caller.is_interrupted() {
            let control = state.control.clone();
            let measured = MutexGuard::unlocked(&mut state, &unsynced);
            if state.control == control {
                if control.only_large
                    && !state.is_large(measured.values().map(|data| data.blocks).sum())
                {
                    break;
                }
                state.unsynced.extend(measured.into_iter().map(|(file, data)| (file, data.bytes)));
            }
            self.delay(&mut state, &control, caller, None);
        }

        let must_fail = state.control.sync_error && can_fail;
        state.ledger.syncs_running += 1;
        let reply = MutexGuard::unlocked(&mut state, || sync(must_fail));
        if !must_fail {
            state.ledger.syncs += 1;
        } else if caller.has_reply() {
            state.ledger.syncs_failed += 1;
        }
        state.ledger.syncs_running -= 1;
        if state.ledger.syncs_running == 0 {
            self.changed.notify_all();
        }
        reply
    }

    /// Waits until the faults differ from `control`, the call is interrupted, or the deadline
    /// expires.
    fn delay(
        &self,
        state: &mut MutexGuard<'_, FaultState>,
        control: &Control,
        caller: &Caller<'_>,
        deadline: Option<Instant>,
    ) {
        while state.control == *control
            && !caller.is_interrupted()
            && deadline.is_none_or(|deadline| Instant::now() < deadline)
        {
            let next_check = Instant::now() + INTERRUPTION_CHECK_INTERVAL;
            self.changed.wait_until(
                state,
                deadline.map_or(next_check, |deadline| deadline.min(next_check)),
            );
        }
    }

    /// Waits for running syncs and writes the final ledger.
    pub(super) fn finish(&self) {
        let is_running = |state: &mut FaultState| state.ledger.syncs_running > 0;
        self.changed.wait_while_for(&mut self.state.lock(), is_running, SHUTDOWN_TIMEOUT);
        self.update();
    }
}
