//! Cooperative execution of commands whose cost depends on the store size, to avoid long stalls.
//!
//! Such a command runs in batches on a copy-on-write clone of the store. Meanwhile, readers and
//! snapshots see the previous state, and the node can send heartbeats. On completion, the clone
//! replaces the store.

use std::collections::VecDeque;

use bytes::Bytes;

use super::execution::Execution;
use super::leases::Leases;
use super::range::ReadBudget;
use super::version::Entry;
use super::{Store, VERSION_WITH_REVISIONS};
use crate::key::Key;
use crate::request::{Outline, Request, Response, StoreError};
use crate::tree::Tree;

/// The cost per batch and per deleted key, in [`ReadBudget`] steps.
const BATCH_STEPS: u64 = 128;
const DELETION_STEPS: u64 = 16;

/// Building and encoding this many bytes of a response costs a step.
const STEP_BYTES: u64 = 32;

/// The number of [`Maps`] that one call frees.
const FREED_MAX: usize = 16;

/// The long command in progress, and the garbage left by earlier ones.
#[derive(Debug, Default)]
pub struct LongCommands {
    running: Option<Box<LongCommand>>,
    garbage: VecDeque<Maps>,
}

#[derive(Debug)]
struct LongCommand {
    command: Bytes,
    store: Store,
    progress: Progress,
    /// The intermediate versions of the maps, one per batch of a deletion. Each shares all data
    /// with the next, except for one batch of keys. Dropping them in order therefore frees the
    /// deleted keys incrementally too.
    maps: Vec<Maps>,
}

type Maps = (Tree<Key, Entry>, Leases);

#[derive(Debug)]
enum Progress {
    Running(Execution),
    Finished(Result<Response, StoreError>),
}

impl LongCommands {
    /// Runs the next batch of a long command, which deletes at most `keys_max` keys. Returns its
    /// cost in [`ReadBudget`] steps, or 0 if no expensive work remains. The store must not change
    /// until the caller passes the same bytes to [`LongCommands::finish`], or moves on to another
    /// command.
    #[inline]
    pub fn prepare(&mut self, store: &Store, command: &Bytes, keys_max: usize) -> u64 {
        match &mut self.running {
            Some(running) if running.is_for(command) => running.run_batch(keys_max),
            _ if store.version >= VERSION_WITH_REVISIONS
                && Outline::of(store.strip_identity(command)).may_take_long =>
            {
                self.running = LongCommand::start(store, command);
                self.running.as_ref().map_or(0, |running| BATCH_STEPS + running.steps())
            }
            _ => 0,
        }
    }

    /// Applies a fully prepared command and returns its result. Any other command leaves the store
    /// unchanged. Must be called for every command.
    #[inline]
    pub fn finish(&mut self, store: &mut Store, command: &Bytes) -> Option<Bytes> {
        let running = self.running.take().filter(|running| running.is_for(command))?;
        let LongCommand { store: mut changed, progress: Progress::Finished(result), maps, .. } =
            *running
        else {
            return None;
        };
        if result.is_ok() {
            changed.history.limits = store.history.limits;
            changed.history.copy_retention_from(&store.history);
            changed.finish_command(store.history.bytes().min(changed.history.bytes()));
            *store = changed;
            self.garbage.extend(maps);
        }
        Some(Response::encode(&result))
    }

    /// Discards the command in progress, and frees all garbage from earlier commands.
    pub fn abandon(&mut self) {
        *self = Self::default();
    }

    /// Frees some of the keys that long commands have deleted.
    pub fn free_some(&mut self) {
        self.garbage.drain(..FREED_MAX.min(self.garbage.len()));
    }

    /// The memory used by the store's history, plus what the running command has added to its
    /// clone.
    pub fn history_bytes(&self, store: &Store) -> u64 {
        let running = self.running.as_ref().map_or(0, |running| running.store.history_bytes());
        running.max(store.history_bytes())
    }
}

impl LongCommand {
    fn start(store: &Store, command: &Bytes) -> Option<Box<Self>> {
        let payload = command.slice_ref(store.strip_identity(command));
        let request = Request::decode(&payload).ok()?;
        if store.needs_authorization(command) {
            store.authorize(command).ok()?;
        }
        let progress = match Execution::start(store, request) {
            Ok(execution) => Progress::Running(execution),
            Err(error) => Progress::Finished(Err(error)),
        };
        let command = command.clone();
        let store = store.clone();
        Some(Box::new(Self { command, store, progress, maps: Vec::new() }))
    }

    /// Compares addresses, which takes constant time. No other command can have this address while
    /// `self` keeps the buffer alive.
    fn is_for(&self, command: &Bytes) -> bool {
        std::ptr::eq(&raw const *self.command, &raw const **command)
    }

    /// The cost of all reads so far. A command that has failed may have used its whole budget.
    fn steps(&self) -> u64 {
        match &self.progress {
            Progress::Running(execution) => read_cost(execution.budget),
            Progress::Finished(Err(StoreError::ReadsTooMuch)) => ReadBudget::COMMAND.steps,
            Progress::Finished(_) => 0,
        }
    }

    fn run_batch(&mut self, keys_max: usize) -> u64 {
        let keys_before = self.store.len();
        let steps_before = self.steps();
        let Progress::Running(execution) = &mut self.progress else { return 0 };
        let outcome = execution.run_batch(&mut self.store, None, keys_max).transpose();
        let deleted = keys_before.saturating_sub(self.store.len());
        let steps = self.steps();
        match outcome {
            Some(result) => self.progress = Progress::Finished(result),
            None if deleted > 0 => {
                self.maps.push((self.store.pairs.clone(), self.store.leases.clone()));
            }
            None => (),
        }
        BATCH_STEPS + steps.max(self.steps()) - steps_before + DELETION_STEPS * deleted as u64
    }
}

fn read_cost(remaining: ReadBudget) -> u64 {
    let all = ReadBudget::COMMAND;
    all.steps - remaining.steps + (all.bytes - remaining.bytes) / STEP_BYTES
}
