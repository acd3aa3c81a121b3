//! Leader priorities.

use raft_core::NodeId;

use super::Scenario;
use crate::rng::Rng;
use crate::word::Word;

/// How long a voter must have been healthy before a leader makes way for it. The simulator states
/// this independently of the core.
pub(crate) const SETTLE_US: u64 = 3_000_000;

/// One in this many consecutive seeds has priorities.
const SEED_INTERVAL: u64 = 5;

/// The machines' priorities, in ID order. Any further machine has priority 0.
#[derive(Clone, Debug, Default)]
pub(crate) struct Priorities(pub(super) Vec<u32>);

impl Priorities {
    pub(crate) fn of(&self, id: NodeId) -> u32 {
        (1..).zip(&self.0).find(|(at, _)| *at == id.0).map_or(0, |(_, priority)| *priority)
    }

    /// Whether any machine has a priority.
    pub(crate) fn is_enabled(&self) -> bool {
        !self.0.is_empty()
    }
}

impl Scenario {
    /// Picks priorities that are often equal.
    pub(super) fn draw_priorities(&mut self) {
        if self.seed.is_multiple_of(SEED_INTERVAL) {
            let mut rng = Rng::stream(self.seed, "priorities");
            let priorities = self.ids().into_iter().map(|_| rng.pick(&[0, 0, 1, 2, 3]));
            self.priorities = Priorities(priorities.collect());
        }
    }

    /// Gives this many random initial voters different priorities above 0.
    pub(super) fn rank_members(&mut self, count: u64, rng: &mut Rng) {
        let mut priorities = Vec::new();
        for (priority, position) in (1..).zip(0..self.nodes - self.learners) {
            let priority = if position < count { priority } else { 0 };
            priorities.insert(rng.below(priorities.len() + 1), priority);
        }
        self.priorities = Priorities(priorities);
    }
}

/// A comma-separated list, or `-` for none.
impl Word for Priorities {
    fn show(&self) -> String {
        let words: Vec<_> = self.0.iter().map(Word::show).collect();
        if words.is_empty() { "-".to_owned() } else { words.join(",") }
    }

    fn read(word: &str) -> Result<Self, String> {
        if word == "-" {
            return Ok(Self::default());
        }
        word.split(',').map(u32::read).collect::<Result<_, _>>().map(Self)
    }
}
