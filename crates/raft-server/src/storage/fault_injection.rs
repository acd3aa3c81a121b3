//! Disk fault injection. The disk loses unsynced data when the process exits, and fails on demand.
//! `docs/dev/server-fault-injection.md` describes its control and ledger files.

mod control;
mod ledger;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chaos_files::disk::{Control, Ledger};
use parking_lot::{Condvar, Mutex, MutexGuard};
use raft_config::NodeConfig;
use raft_core::NodeId;
use raft_replica::Disk;
use raft_replica::disk::{FaultInjector, SyncFate, Unsynced, VolatileDisk};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use self::control::Source;
use self::ledger::LedgerFile;
use crate::error::ServerError;

/// Injects the faults into the disk and counts them.
struct ControlledFaults {
    node: NodeId,
    data_dir: PathBuf,
    control: Mutex<Control>,
    /// Notified when the control changes.
    changed: Condvar,
    rng: Mutex<StdRng>,
    ledger: Mutex<LedgerFile>,
    /// The probability that unsynced data reaches the disk early, as the bits of an `f64`.
    writeback: AtomicU64,
}

/// The interval at which the control file is read.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Returns `real`, wrapped in a fault-injecting disk if a control directory is given.
pub(crate) fn disk(
    real: Arc<dyn Disk>,
    node: &NodeConfig,
    dir: Option<&Path>,
) -> Result<Arc<dyn Disk>, ServerError> {
    let Some(dir) = dir else { return Ok(real) };
    let to_error = |what: String| ServerError::FaultInjection { dir: dir.to_owned(), what };
    let injector =
        ControlledFaults::open(node, dir).map_err(|error| to_error(error.to_string()))?;
    let injector = Arc::new(injector);
    let mut source = Source::new(dir);
    let first = source.first().map_err(to_error)?;
    injector.apply(first);
    tracing::warn!(
        node = %node.id,
        dir = %dir.display(),
        "fault injection is enabled: unsynced data is lost when the process exits, and the disk \
         fails on demand"
    );
    let watcher = Arc::clone(&injector);
    let thread = std::thread::Builder::new().name("fault-injection".to_owned());
    thread.spawn(move || watcher.watch(&mut source)).map_err(ServerError::Thread)?;
    Ok(Arc::new(VolatileDisk::new(real, &node.data_dir, injector)))
}

impl ControlledFaults {
    fn open(node: &NodeConfig, dir: &Path) -> io::Result<Self> {
        std::fs::create_dir_all(dir)?;
        let ledger = LedgerFile::create(dir, node.id)?;
        Ok(Self {
            node: node.id,
            data_dir: node.data_dir.clone(),
            control: Mutex::new(Control::default()),
            changed: Condvar::new(),
            rng: Mutex::new(StdRng::seed_from_u64(node.id.0)),
            ledger: Mutex::new(ledger),
            writeback: AtomicU64::new(0.0_f64.to_bits()),
        })
    }

    /// Polls the control file and applies changes. Never returns.
    fn watch(&self, source: &mut Source) {
        loop {
            match source.poll() {
                Ok(None) => (),
                Ok(Some(control)) => self.apply(control),
                Err(error) => {
                    tracing::error!(node = %self.node, "{error}: the injected faults are unchanged");
                    self.record(|counts| counts.rejected += 1);
                }
            }
            self.changed.wait_for(&mut self.control.lock(), POLL_INTERVAL);
        }
    }

    /// Applies new fault settings.
    fn apply(&self, control: Control) {
        let generation = control.generation.unwrap_or(0);
        tracing::info!(node = %self.node, generation, "injected faults: {}", serde_json::json!(control));
        if let Some(seed) = control.seed {
            *self.rng.lock() = StdRng::seed_from_u64(seed);
        }
        self.writeback.store(control.writeback.to_bits(), Ordering::Relaxed);
        *self.control.lock() = control;
        self.changed.notify_all();
        self.record(|counts| counts.generation = generation);
    }

    fn record(&self, change: impl FnOnce(&mut Ledger)) {
        self.ledger.lock().record(change);
    }

    /// Delays a sync by the requested time, or until the control changes. Returns the length of the
    /// delay, if there was any.
    fn delay_sync(&self, control: &mut MutexGuard<'_, Control>) -> Option<Duration> {
        let [min, max] = control.slow_sync_ms?;
        // A power loss can kill the process during the delay.
        self.record(|counts| counts.syncs_slowed += 1);
        let pause = Duration::from_millis(self.rng.lock().random_range(min..=max));
        let started_at = std::time::Instant::now();
        let generation = control.generation;
        let is_unchanged = |control: &mut Control| control.generation == generation;
        self.changed.wait_while_for(control, is_unchanged, pause);
        Some(started_at.elapsed())
    }
}

impl FaultInjector for ControlledFaults {
    fn sync(&self) -> SyncFate {
        let mut control = self.control.lock();
        let waited = self.delay_sync(&mut control);
        self.changed.wait_while(&mut control, |control| control.sync_hangs);
        let outcome = if control.sync_error {
            SyncFate::Fails
        } else if control.sync_lies {
            SyncFate::Lies
        } else {
            SyncFate::Done
        };
        // Hold the control lock until the sync is counted, so that a ledger with a newer generation
        // always includes it.
        self.record(|counts| {
            if let Some(waited) = waited {
                counts.slowed_ms += u64::try_from(waited.as_millis()).unwrap_or(u64::MAX);
            }
            match outcome {
                SyncFate::Done => counts.syncs_running += 1,
                SyncFate::Fails => counts.syncs_failed += 1,
                SyncFate::Lies => counts.syncs_lied += 1,
            }
        });
        outcome
    }

    fn synced(&self) {
        self.record(|counts| {
            counts.syncs_running -= 1;
            counts.syncs += 1;
        });
    }

    fn has_room(&self) -> bool {
        let full = self.control.lock().full;
        if full {
            self.record(|counts| counts.refused_full += 1);
        }
        !full
    }

    fn writes_back(&self) -> bool {
        let probability = f64::from_bits(self.writeback.load(Ordering::Relaxed));
        probability > 0.0 && self.rng.lock().random_bool(probability)
    }

    fn draw(&self, bound: u64) -> u64 {
        self.rng.lock().random_range(0..bound)
    }

    fn read(&self, path: &Path, offset: u64, bytes: &mut [u8]) {
        let control = self.control.lock();
        let Some(flip) = &control.read_flip else { return };
        let at = flip.offset.checked_sub(offset).and_then(|at| usize::try_from(at).ok());
        if let Some(byte) = at.and_then(|at| bytes.get_mut(at))
            && path == self.data_dir.join(&flip.file)
        {
            *byte ^= flip.bits.get();
            self.record(|counts| counts.reads_flipped += 1);
        }
    }

    fn told(&self, unsynced: Unsynced) {
        self.record(|counts| {
            counts.unsynced_bytes = unsynced.bytes;
            counts.unsynced_names = unsynced.names;
        });
    }
}
