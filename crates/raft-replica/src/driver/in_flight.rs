//! Accounts for the requests that the replica is processing, and samples the commit latency.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_core::{Instant, Token};

use super::Operation;
use crate::{Answer, Outcome};

/// The requests that have reached the replica and have no response yet.
#[derive(Debug, Default)]
pub(super) struct InFlight {
    count: usize,
    /// The size of each large write.
    large: BTreeMap<Token, usize>,
    /// The sum of those sizes.
    large_bytes: usize,
    /// The write used to sample commit latency, and when it was submitted. It has overlapped no
    /// other large write.
    sampled: Option<(Token, Instant)>,
}

impl InFlight {
    /// Records a request or a batch.
    pub(super) fn add(&mut self, now: Instant, token: Token, operation: &Operation) {
        self.count += operation.count();
        let large_bytes = operation.large_bytes();
        let is_large = large_bytes != 0;
        // A large write cancels the current sample. A write starts a new one only if no other large
        // write is in flight.
        if matches!(operation, Operation::Propose(_)) && (is_large || self.sampled.is_none()) {
            self.sampled = self.large.is_empty().then_some((token, now));
        }
        if is_large {
            self.large.insert(token, large_bytes);
            self.large_bytes += large_bytes;
        }
    }

    /// Records a response. Returns the commit latency if the request was the sampled write.
    #[inline]
    pub(super) fn complete(&mut self, now: Instant, response: &Answer) -> Option<Duration> {
        self.count -= 1;
        if !self.large.is_empty() {
            self.large_bytes -= self.large.remove(&response.token).unwrap_or_default();
        }
        let (_, since) = self.sampled.take_if(|(token, _)| *token == response.token)?;
        (!matches!(response.outcome, Outcome::Refused(_))).then(|| now.since(since))
    }

    /// The total size of the large writes.
    pub(super) fn large_bytes(&self) -> usize {
        self.large_bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_core::LogId;

    use super::*;
    use crate::driver::ClientRequest;

    /// Submits writes of these sizes and completes them in order. Returns which ones were sampled.
    fn sampled(sizes: &[usize]) -> Vec<bool> {
        let mut in_flight = InFlight::default();
        let writes: Vec<_> =
            (1..).zip(sizes).map(|(token, &len)| ClientRequest::write(token, len)).collect();
        for write in &writes {
            in_flight.add(Instant(0), write.token, &write.operation);
        }
        let complete = |write: &ClientRequest| {
            let outcome =
                Outcome::Applied { id: LogId::ZERO, result: Bytes::new(), duplicate: false };
            in_flight.complete(Instant(1), &Answer { token: write.token, outcome }).is_some()
        };
        writes.iter().map(complete).collect()
    }

    #[test]
    fn commit_time_includes_no_other_large_write() {
        const LARGE: usize = 10_000;
        assert_eq!(sampled(&[1, 1]), [true, false]);
        assert_eq!(sampled(&[1, LARGE, 1]), [false, true, false]);
        assert_eq!(sampled(&[LARGE, LARGE, 1]), [false; 3]);
    }
}
