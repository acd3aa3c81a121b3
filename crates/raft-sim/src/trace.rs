//! The event trace of a run. A hash of all lines makes runs comparable, and a ring buffer of recent
//! lines explains a failure. Optionally, every line is also written out.

use std::collections::VecDeque;
use std::fmt::{self, Write as _};
use std::io;

use crate::rng::{FNV_START, fnv};

/// The number of lines kept to explain a failure.
const RECENT_LINES_MAX: usize = 60;

/// The trace of a run.
pub struct Trace {
    hash: u64,
    events: u64,
    recent: VecDeque<String>,
    out: Option<Box<dyn io::Write>>,
}

impl Trace {
    /// A trace that is also written to `out`.
    pub fn new(out: Option<Box<dyn io::Write>>) -> Self {
        Self { hash: FNV_START, events: 0, recent: VecDeque::with_capacity(RECENT_LINES_MAX), out }
    }

    /// Adds a line for an event at `now_us`.
    pub fn note(&mut self, now_us: u64, description: fmt::Arguments<'_>) {
        let mut line = match self.recent.len() {
            RECENT_LINES_MAX => self.recent.pop_front().unwrap_or_default(),
            _ => String::new(),
        };
        line.clear();
        write!(line, "{:>4}.{:06} {description}", now_us / 1_000_000, now_us % 1_000_000)
            .expect("writing to a string cannot fail");
        self.hash = fnv(self.hash, line.as_bytes());
        self.events += 1;
        // If the reader has closed the output, the run continues without it.
        self.out.take_if(|out| writeln!(out, "{line}").is_err());
        self.recent.push_back(line);
    }

    /// The hash of all lines so far.
    pub fn hash(&self) -> u64 {
        self.hash
    }

    /// The number of lines so far.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// The most recent lines.
    pub fn recent(&self) -> Vec<String> {
        self.recent.iter().cloned().collect()
    }
}
