//! Tests for snapshot flow control.

use alloc::vec::Vec;

use super::*;
use crate::types::{ClusterId, Incarnation, NodeId};

const CHUNK: u64 = 80;

struct Transfer {
    flow: ChunkFlow,
    config: Config,
    now: Instant,
}

impl Transfer {
    /// A transfer with at most 16 chunks in flight.
    fn new() -> Self {
        let defaults = Config::new(ClusterId(1), NodeId(1), Incarnation(1));
        let config = Config { inflight_bytes_max: 16 * 80, ..defaults };
        Self { flow: ChunkFlow::default(), config, now: Instant(0) }
    }

    /// Sends as many chunks as the window allows, and returns their end offsets.
    fn send(&mut self) -> Vec<u64> {
        let mut ends = Vec::new();
        while let Some(offset) = self.flow.start_read(u64::MAX, &self.config) {
            assert!(self.flow.on_read(offset, offset + CHUNK, self.departure()));
            ends.push(offset + CHUNK);
        }
        ends
    }

    fn departure(&self) -> Departure {
        Departure { at: self.now, round: 0 }
    }

    fn acknowledge(&mut self, confirmed: u64) {
        self.flow.on_response(confirmed, self.now, &self.config);
    }

    /// Returns the number of chunks in each of these round trips.
    fn run(&mut self, round_trips_ms: &[u64]) -> Vec<usize> {
        let round_trip = |&ms: &u64| {
            let ends = self.send();
            self.now = self.now.after(Duration::from_millis(ms));
            for &end in &ends {
                self.acknowledge(end);
            }
            ends.len()
        };
        round_trips_ms.iter().map(round_trip).collect()
    }
}

#[test]
fn window_doubles_up_to_its_limit() {
    assert_eq!(Transfer::new().run(&[100; 7]), [1, 2, 4, 8, 16, 16, 16]);
}

#[test]
fn window_shrinks_while_chunks_take_an_election_timeout() {
    assert_eq!(Transfer::new().run(&[100, 100, 100, 400, 400, 100, 100]), [1, 2, 4, 8, 1, 1, 2]);
}

/// A probe does not cause delayed chunks to be retransmitted.
#[test]
fn late_chunks_are_not_sent_twice() {
    let mut transfer = Transfer::new();
    transfer.run(&[100]);
    assert_eq!(transfer.send(), [2 * CHUNK, 3 * CHUNK]);
    transfer.flow.on_probe(transfer.departure());
    transfer.acknowledge(2 * CHUNK);
    transfer.acknowledge(3 * CHUNK);
    transfer.acknowledge(3 * CHUNK); // The response to the probe.
    transfer.acknowledge(CHUNK); // A reordered response.
    assert_eq!(transfer.send(), [4 * CHUNK, 5 * CHUNK]);
}

/// The peer restarted after the first of two chunks, and its response was lost.
#[test]
fn no_chunk_follows_a_lost_chunk() {
    let mut transfer = Transfer::new();
    transfer.run(&[100]);
    assert_eq!(transfer.send(), [2 * CHUNK, 3 * CHUNK]);
    transfer.flow.on_probe(transfer.departure());
    transfer.acknowledge(2 * CHUNK);
    assert_eq!(transfer.send(), []);
    transfer.flow.on_probe(transfer.departure());
    transfer.acknowledge(2 * CHUNK);
    assert_eq!(transfer.send(), [3 * CHUNK]);
}

/// A peer with a slow disk acknowledges every chunk after the next heartbeat. The leader probes
/// only for the first chunk.
#[test]
fn leader_measures_chunk_latency_despite_a_probe() {
    let mut transfer = Transfer::new();
    let later = |now: Instant| now.after(Duration::from_millis(200));
    transfer.send();
    transfer.now = later(transfer.now);
    assert!(transfer.flow.is_overdue(1, transfer.now, &transfer.config));
    transfer.flow.on_probe(transfer.departure());
    transfer.acknowledge(CHUNK);
    transfer.send();
    assert!(!transfer.flow.is_overdue(1, later(transfer.now), &transfer.config));
}

/// After a loss, the leader retransmits from the first missing byte, and the window grows slowly.
#[test]
fn lost_chunks_are_sent_again() {
    let mut transfer = Transfer::new();
    transfer.run(&[100]);
    assert_eq!(transfer.send(), [2 * CHUNK, 3 * CHUNK]);
    transfer.flow.on_probe(transfer.departure());
    transfer.acknowledge(CHUNK);
    assert_eq!(transfer.run(&[100; 9]), [1, 1, 1, 1, 1, 1, 1, 1, 2]);
    assert_eq!(transfer.flow.confirmed(), 11 * CHUNK);
}

/// The response to an earlier probe makes the first chunk look lost.
#[test]
fn resending_the_first_chunk_does_not_end_slow_start() {
    let mut transfer = Transfer::new();
    assert_eq!(transfer.send(), [CHUNK]);
    transfer.flow.on_probe(transfer.departure());
    transfer.acknowledge(0);
    assert_eq!(transfer.run(&[100; 4]), [1, 2, 4, 8]);
}
