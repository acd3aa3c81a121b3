//! Reads each node's list after an append workload, for the history.
//!
//! A node may return a stale list, so a missing value is only proven lost if the list contains a
//! later value. The run therefore appends a final sentinel value, and waits until every list
//! contains it.

use chaos_protocol::Request;
use futures_util::future::join_all;
use tokio::time::{Instant, sleep};

use super::RunState;
use crate::check::final_reads::ATTEMPTS_MIN;
use crate::check::history::HistoryRecord;
use crate::check::worker::Worker;
use crate::load::operation::Operation;
use crate::target::scripts::{RETRY_BACKOFF, Scripts, values};

impl RunState {
    /// Appends the sentinel and reads each node's list. The history records these operations under
    /// fresh logical process IDs, starting at `first_process`.
    pub(super) async fn read_lists(&self, scripts: &Scripts, first_process: usize) {
        let sentinel = self.append_sentinel(scripts, first_process).await;
        scripts.abandon_requests().await;
        let read = |position| {
            self.read_list(scripts, position, first_process + 1 + position, sentinel.as_deref())
        };
        self.stop_read_back.run_until_cancelled(join_all((0..scripts.nodes).map(read))).await;
    }

    /// Appends new values round-robin across the nodes and returns the first acknowledged one.
    async fn append_sentinel(&self, scripts: &Scripts, process: usize) -> Option<String> {
        let mut worker = Worker::new(process);
        let deadline = Instant::now() + self.wait;
        loop {
            for client in 0..scripts.nodes {
                let task = worker.next(&self.workload);
                let called = Instant::now();
                let timeout = self.wait / ATTEMPTS_MIN;
                let result = self
                    .target
                    .request(client, &task.operation, timeout, &self.stop_read_back)
                    .await;
                let span = self.span(called, Instant::now());
                let node = Some(scripts.node_of(client));
                self.record(&HistoryRecord { worker: process, task: &task, span, node }, &result);
                if result.is_ok()
                    && let Operation::Append { data, .. } = &task.operation
                {
                    return Some(String::from_utf8_lossy(data).into_owned());
                }
            }
            if self.should_stop(scripts, deadline) {
                return None;
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Polls a node until its list contains `sentinel`. Records its last list, or else its last
    /// error.
    async fn read_list(
        &self,
        scripts: &Scripts,
        client: usize,
        process: usize,
        sentinel: Option<&str>,
    ) {
        let deadline = Instant::now() + self.wait;
        let poll = async || {
            let called = Instant::now();
            let result = scripts.send(client, &Request::List, self.wait).await.map(values);
            (self.span(called, Instant::now()), result)
        };
        let is_complete = |list: &Vec<String>| {
            sentinel.is_none_or(|sentinel| list.iter().any(|value| value == sentinel))
        };
        let (mut span, mut result) = poll().await;
        while !result.as_ref().is_ok_and(is_complete) && !self.should_stop(scripts, deadline) {
            sleep(RETRY_BACKOFF).await;
            let (next_span, next_result) = poll().await;
            if next_result.is_ok() || result.is_err() {
                span = next_span;
                result = next_result;
            }
        }
        if let Ok(list) = &mut result {
            list.retain(|value| !scripts.earlier_values.contains(value));
        }
        if let Some(history_writer) = &self.history_writer {
            history_writer.add_list(process, scripts.node_of(client), span, result);
        }
    }

    fn should_stop(&self, scripts: &Scripts, deadline: Instant) -> bool {
        deadline <= Instant::now()
            || self.stop_read_back.is_cancelled()
            || scripts.has_protocol_violation()
    }
}
