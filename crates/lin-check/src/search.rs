//! Searches for a linearization with the algorithm of Wing and Gong ("Testing and Verifying
//! Concurrent Objects", 1993) and the cache of Lowe ("Testing for Linearizability", 2017).
//!
//! Calls and returns form one chronological list. Any call before the first return may have taken
//! effect first. The search picks such a call, removes it and its return from the list, and
//! continues with the rest. If it reaches a return after trying all earlier calls, that operation
//! cannot be placed, and the search backtracks.
//!
//! Lowe's memoization relies on the fact that two orders of the same operations that end in the
//! same state have the same continuations, so only the first needs exploring. This implementation
//! prunes more. Pending operations may take effect at any time after their call, or never, so they
//! need not be placed. They are kept in a separate list and tried last. If two orders reach the
//! same state with the same completed operations, and the first placed only a subset of the
//! second's pending operations, the first dominates the second, which is skipped. A pending
//! operation therefore usually costs time only if it explains a response. Otherwise each would
//! double the time.
//!
//! The problem is NP-complete and the worst case exponential, so the search has a step budget.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem;

use crate::model::Model;

/// An operation, as the search sees it.
#[derive(Clone, Debug)]
pub struct Call<I, O> {
    /// The requested operation.
    pub input: I,
    /// Time of the call.
    pub called_ns: u64,
    /// The response, if any. Without one, the operation may never take effect.
    pub answer: Option<Answer<O>>,
}

/// The response to a call.
#[derive(Clone, Debug)]
pub struct Answer<O> {
    /// The response itself.
    pub output: O,
    /// Time of the return.
    pub returned_ns: u64,
}

/// The number of steps that a search may take before it gives up. A step is one placement: an
/// attempt to append a call to the linearization.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    steps: u64,
}

impl Budget {
    /// Allows at most `steps` placements. A placement takes about a microsecond and stores at most
    /// a few hundred bytes.
    pub fn steps(steps: u64) -> Budget {
        Budget { steps }
    }

    /// Spends steps. Returns `false` if fewer steps are left.
    fn spend(&mut self, steps: u64) -> bool {
        let remaining = self.steps.checked_sub(steps);
        self.steps = remaining.unwrap_or(0);
        remaining.is_some()
    }

    /// The smaller of this budget and `steps`.
    pub(crate) fn at_most(self, steps: u64) -> Budget {
        Budget { steps: self.steps.min(steps) }
    }

    /// Whether no steps are left.
    pub(crate) fn is_exhausted(self) -> bool {
        self.steps == 0
    }
}

impl Default for Budget {
    /// Allows at most a few seconds and a few hundred megabytes.
    fn default() -> Budget {
        Budget::steps(4_000_000)
    }
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// A valid linearization, as positions in the slice of calls. It may omit pending calls.
    Linearization(Vec<usize>),
    /// No linearization exists, even for the prefix of the history that ends when the `blocked`
    /// call returns.
    Nothing {
        /// The position, in the slice of calls, of the call at which the search got stuck.
        blocked: usize,
    },
    /// The budget ran out, so the result is undecided.
    GaveUp,
}

/// Searches for an order of `calls` in which each call takes effect between its call and its return
/// and gets its response. Spends the budget.
pub fn search<M: Model>(calls: &[Call<M::Input, M::Output>], budget: &mut Budget) -> Found {
    search_with_pool::<M>(calls, calls.len(), budget)
}

/// Like [`search`], but the calls in `pool_start..` are pending and interchangeable, so only the
/// earliest unplaced one is tried.
pub(crate) fn search_with_pool<M: Model>(
    calls: &[Call<M::Input, M::Output>],
    pool_start: usize,
    budget: &mut Budget,
) -> Found {
    Search::<M>::new(calls, pool_start).run(budget)
}

/// The calls placed so far, with the state needed to backtrack.
struct Search<'c, M: Model> {
    calls: &'c [Call<M::Input, M::Output>],
    lists: Lists,
    state: M::State,
    /// The sets of placed calls, with and without a response.
    completed: BitSet,
    pending: BitSet,
    placed: Vec<PlacedCall<M::State>>,
    /// Number of completed calls that are not placed yet. The search ends when it reaches zero.
    missing: usize,
    /// The first return in the list when the search last reached a return. Backtracking does not
    /// invalidate it: a pending call has no return to restore, and after a completed call the
    /// search reaches the first return again before it uses this field.
    first_return: usize,
    /// The latest return at which the search had to backtrack.
    furthest_return: usize,
    /// The cache, keyed by the hash of the state and the completed set; see
    /// [`Search::insert_if_new`].
    seen: HashMap<u64, Vec<Configuration<M::State>>>,
    /// Words that the cache compared or stored since the last step.
    cache_cost: u64,
}

/// Cache work is also charged to the budget. Otherwise a step would be unbounded in time and space.
const WORDS_PER_STEP: u64 = 32;

/// A placed call.
struct PlacedCall<S> {
    entry: usize,
    state_before: S,
}

/// A configuration that the search has explored or is exploring.
struct Configuration<S> {
    state: S,
    completed: Box<[u64]>,
    pending: BitSet,
}

impl<'c, M: Model> Search<'c, M> {
    fn new(calls: &'c [Call<M::Input, M::Output>], pool_start: usize) -> Search<'c, M> {
        let lists = Lists::new::<M>(calls, pool_start);
        Search {
            calls,
            state: M::initial(),
            completed: BitSet::default(),
            pending: BitSet::default(),
            placed: Vec::new(),
            missing: calls.iter().filter(|call| call.answer.is_some()).count(),
            first_return: 0,
            furthest_return: 0,
            seen: HashMap::new(),
            cache_cost: 0,
            lists,
        }
    }

    fn run(mut self, budget: &mut Budget) -> Found {
        // Cache the initial configuration, so that the search skips steps that lead back to it.
        self.insert_if_new();
        let mut cursor = self.lists.next(COMPLETED);
        while self.missing > 0 {
            match self.lists.entries[cursor].kind {
                Kind::Return => {
                    self.first_return = cursor;
                    cursor = self.lists.next(PENDING);
                }
                Kind::Call { .. } if self.is_open(cursor) => {
                    let cache_cost = mem::take(&mut self.cache_cost) / WORDS_PER_STEP;
                    if !budget.spend(1 + cache_cost) {
                        return Found::GaveUp;
                    }
                    let is_placed = self.place(cursor);
                    cursor = self.lists.candidate_after(if is_placed { COMPLETED } else { cursor });
                }
                Kind::Call { .. } | Kind::End if self.lists.entries[cursor].list == PENDING => {
                    cursor = self.lists.next(POOL);
                }
                Kind::Call { .. } | Kind::End => {
                    self.furthest_return = self.furthest_return.max(self.first_return);
                    match self.backtrack() {
                        Some(entry) => cursor = self.lists.candidate_after(entry),
                        None => {
                            let blocked = self.lists.entries[self.furthest_return].call;
                            return Found::Nothing { blocked };
                        }
                    }
                }
            }
        }
        let call_of = |placed: &PlacedCall<M::State>| self.lists.entries[placed.entry].call;
        Found::Linearization(self.placed.iter().map(call_of).collect())
    }

    /// Whether the call precedes the first return. Always true for completed calls, because the
    /// search visits them chronologically.
    fn is_open(&self, entry: usize) -> bool {
        let call = self.lists.entries[entry].call;
        self.calls[call].answer.is_some() || entry < self.first_return
    }

    /// Places the call next, unless its response is impossible in this state or the placement leads
    /// to a known configuration.
    fn place(&mut self, entry: usize) -> bool {
        let Entry { call, kind, .. } = self.lists.entries[entry];
        let Call { input, answer, .. } = &self.calls[call];
        let output = answer.as_ref().map(|answer| &answer.output);
        let Some(state) = M::step(&self.state, input, output) else {
            return false;
        };
        if self.is_redundant(call, &state) {
            return false;
        }
        let state_before = mem::replace(&mut self.state, state);
        self.set_of(entry).toggle(kind.bit());
        if !self.insert_if_new() {
            self.set_of(entry).toggle(kind.bit());
            self.state = state_before;
            return false;
        }
        self.missing -= usize::from(self.calls[call].answer.is_some());
        self.lists.lift(entry);
        self.placed.push(PlacedCall { entry, state_before });
        true
    }

    /// Whether the call leads to the same `state` without the pending call that was placed directly
    /// before it. The search tries that shorter order elsewhere.
    fn is_redundant(&self, call: usize, state: &M::State) -> bool {
        let Some(PlacedCall { entry, state_before }) = self.placed.last() else {
            return false;
        };
        let Call { input, answer, .. } = &self.calls[call];
        let output = answer.as_ref().map(|answer| &answer.output);
        self.calls[self.lists.entries[*entry].call].answer.is_none()
            && M::step(state_before, input, output).as_ref() == Some(state)
    }

    /// Undoes the last choice, and returns its entry.
    fn backtrack(&mut self) -> Option<usize> {
        let PlacedCall { entry, state_before } = self.placed.pop()?;
        let Entry { call, kind, .. } = self.lists.entries[entry];
        self.lists.unlift(entry);
        self.missing += usize::from(self.calls[call].answer.is_some());
        self.set_of(entry).toggle(kind.bit());
        self.state = state_before;
        Some(entry)
    }

    fn set_of(&mut self, entry: usize) -> &mut BitSet {
        let call = self.lists.entries[entry].call;
        match self.calls[call].answer {
            Some(_) => &mut self.completed,
            None => &mut self.pending,
        }
    }

    /// Stores the current configuration in the cache. Returns `false` if a cached configuration
    /// dominates it, by having the same state, the same completed calls, and a subset of its
    /// pending calls.
    fn insert_if_new(&mut self) -> bool {
        let mut hasher = DefaultHasher::new();
        self.state.hash(&mut hasher);
        let bucket = self.seen.entry(hasher.finish() ^ self.completed.hash).or_default();
        let completed = self.completed.packed();
        let words = bucket.len() * (1 + self.pending.words.len()) + completed.len();
        self.cache_cost += words as u64;
        let is_dominated = bucket.iter().any(|seen| {
            seen.state == self.state
                && seen.completed == completed
                && seen.pending.is_subset(&self.pending)
        });
        if !is_dominated {
            bucket.push(Configuration {
                state: self.state.clone(),
                completed,
                pending: self.pending.clone(),
            });
        }
        !is_dominated
    }
}

/// Head of the list of completed calls and their returns.
const COMPLETED: usize = 0;
/// Head of the list of pending calls.
const PENDING: usize = 1;
/// Head of the list of interchangeable pending calls.
const POOL: usize = 2;

/// Three circular, doubly linked lists of events. Within each list, entry indexes increase with
/// time.
struct Lists {
    entries: Vec<Entry>,
}

#[derive(Clone, Copy)]
struct Entry {
    call: usize,
    /// The head of its list.
    list: usize,
    kind: Kind,
    previous: usize,
    next: usize,
}

#[derive(Clone, Copy)]
enum Kind {
    End,
    /// `bit` is the number of the call in its set. `returns` is the entry of its return, or its
    /// own entry if it has no return.
    Call {
        bit: usize,
        returns: usize,
    },
    Return,
}

impl Kind {
    fn bit(self) -> usize {
        match self {
            Kind::Call { bit, .. } => bit,
            Kind::End | Kind::Return => unreachable!("only calls are placed"),
        }
    }
}

impl Lists {
    fn new<M: Model>(calls: &[Call<M::Input, M::Output>], pool_start: usize) -> Lists {
        // At the same instant, calls come before returns. Otherwise closed intervals that touch
        // would have a fixed order, and the search would report false violations.
        let mut events = Vec::new();
        for (call, Call { input, called_ns, answer }) in calls.iter().enumerate() {
            if let Some(answer) = answer {
                events.push((answer.returned_ns, true, call));
            } else if M::is_read(input) {
                continue;
            }
            events.push((*called_ns, false, call));
        }
        events.sort_unstable();

        let end = |list| Entry { call: 0, list, kind: Kind::End, previous: list, next: list };
        let mut lists = Lists { entries: vec![end(COMPLETED), end(PENDING), end(POOL)] };
        let mut called_at = vec![0; calls.len()];
        // The next free bit for each list. The pool shares a set with the other pending calls, so
        // its bits start after theirs.
        let mut bits =
            [0, 0, calls[..pool_start].iter().filter(|call| call.answer.is_none()).count()];
        for (_, is_return, call) in events {
            let entry = lists.entries.len();
            let list = match calls[call].answer {
                Some(_) => COMPLETED,
                None if call < pool_start => PENDING,
                None => POOL,
            };
            let kind = if is_return {
                let Kind::Call { returns, .. } = &mut lists.entries[called_at[call]].kind else {
                    unreachable!("a call comes before its return");
                };
                *returns = entry;
                Kind::Return
            } else {
                called_at[call] = entry;
                bits[list] += 1;
                Kind::Call { bit: bits[list] - 1, returns: entry }
            };
            let previous = lists.entries[list].previous;
            lists.entries.push(Entry { call, list, kind, previous, next: list });
            lists.entries[previous].next = entry;
            lists.entries[list].previous = entry;
        }
        lists
    }

    fn next(&self, entry: usize) -> usize {
        self.entries[entry].next
    }

    /// The entry to try after this one. One call represents the whole pool.
    fn candidate_after(&self, entry: usize) -> usize {
        if self.entries[entry].list == POOL { POOL } else { self.next(entry) }
    }

    /// Removes a call and its return from their list.
    fn lift(&mut self, entry: usize) {
        let returns = self.return_of(entry);
        self.unlink(entry);
        if returns != entry {
            self.unlink(returns);
        }
    }

    /// Restores the call that was removed last.
    fn unlift(&mut self, entry: usize) {
        let returns = self.return_of(entry);
        if returns != entry {
            self.relink(returns);
        }
        self.relink(entry);
    }

    fn return_of(&self, entry: usize) -> usize {
        match self.entries[entry].kind {
            Kind::Call { returns, .. } => returns,
            Kind::End | Kind::Return => unreachable!("only calls are lifted"),
        }
    }

    fn unlink(&mut self, entry: usize) {
        let Entry { previous, next, .. } = self.entries[entry];
        self.entries[previous].next = next;
        self.entries[next].previous = previous;
    }

    fn relink(&mut self, entry: usize) {
        let Entry { previous, next, .. } = self.entries[entry];
        self.entries[previous].next = entry;
        self.entries[next].previous = entry;
    }
}

/// A bitset with an incremental hash (Zobrist hashing: the XOR of a random word per member).
#[derive(Clone, Default)]
struct BitSet {
    words: Vec<u64>,
    hash: u64,
}

impl BitSet {
    fn toggle(&mut self, bit: usize) {
        let word = bit / 64;
        if self.words.len() <= word {
            self.words.resize(word + 1, 0);
        }
        self.words[word] ^= 1 << (bit % 64);
        self.hash ^= mix(bit as u64);
        while self.words.last() == Some(&0) {
            self.words.pop();
        }
    }

    fn is_subset(&self, other: &BitSet) -> bool {
        let covered = |(word, other): (&u64, &u64)| word & !other == 0;
        self.words.len() <= other.words.len() && self.words.iter().zip(&other.words).all(covered)
    }

    /// A compact, canonical encoding of the set. Calls are numbered chronologically and placed
    /// roughly in that order, so large sets start with many full words. Those are run-length
    /// encoded.
    fn packed(&self) -> Box<[u64]> {
        let full = self.words.iter().take_while(|word| **word == u64::MAX).count();
        let rest = self.words.iter().skip(full).copied();
        std::iter::once(full as u64).chain(rest).collect()
    }
}

/// Mixes a number into a word that looks random (the finalizer of `SplitMix64`: Steele, Lea and
/// Flood, 2014).
fn mix(number: u64) -> u64 {
    let mut word = number.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    word = (word ^ (word >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    word ^ (word >> 31)
}
