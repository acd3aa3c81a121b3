//! Run settings that are only available from the command line.

use std::path::PathBuf;

use super::clean::WrittenKeys;
use super::plan::Plan;
use crate::load::operation::{Kind, Mix};
use crate::load::workload::Shape;

/// Internal to `raft-client`. Settings in addition to a [`Plan`].
#[derive(Clone, Debug, Default)]
pub struct Extras {
    /// Commands for `sh -c` that start clients for any system. They override the plan's system.
    pub clients: Vec<String>,
    /// The file that receives these clients' stderr.
    pub client_log: Option<PathBuf>,
    /// In a fixed-rate run, the number of workers whose client programs start up front. The others
    /// start on demand.
    pub workers_min: Option<usize>,
    /// Number of read-only workers. They are the last workers.
    pub readers: usize,
    /// Whether each put has its own key, which is read back after the run.
    pub write_once: bool,
    /// Whether some of these puts delete an earlier key instead, which must then stay absent.
    pub has_deletions: bool,
    /// Whether writes are suspended periodically while reads continue; see
    /// [`is_rest`](chaos_files::progress::is_rest). Requires a fixed rate.
    pub has_rests: bool,
    /// Tracks the keys that the run writes, for their deletion. `None` if they are kept.
    pub written: Option<WrittenKeys>,
    /// The name of a key set that runs share, and that is never deleted. `None`: the run has its
    /// own keys.
    pub key_set: Option<String>,
    /// The client's credentials.
    pub login: Option<raft_sdk::Login>,
}

impl Extras {
    /// Checks that these settings are compatible with the plan.
    pub fn check(&self, plan: &Plan) -> Result<(), String> {
        let mix = &plan.shape.mix;
        let is_only = |kind| mix.kinds().all(|other| other == kind);
        let has_clients = !self.clients.is_empty();
        let has_lists = mix.has(Kind::Append) || mix.has(Kind::Propose);
        let conflicts = [
            (
                self.clients.iter().any(|command| command.trim().is_empty()),
                "--client needs a command",
            ),
            (
                has_clients && plan.verify.is_some(),
                "--verify does not support --client: use --write-once, or --append with --history",
            ),
            (
                has_clients && has_lists && !is_only(Kind::Append),
                "--client supports either put, get and cas, or only append",
            ),
            (
                has_clients && mix.has(Kind::Cas) && !mix.has(Kind::Put),
                "with --client, cas needs put in --mix, because a cas cannot create a key",
            ),
            (self.write_once && !is_only(Kind::Put), "--write-once supports only put"),
            (self.readers > 0 && has_lists, "--readers supports only put, get and cas"),
            (
                self.readers > 0 && self.readers >= plan.concurrency,
                "--readers must be less than --concurrency",
            ),
        ];
        if let Some((_, conflict)) = conflicts.into_iter().find(|(applies, _)| *applies) {
            return Err(conflict.to_owned());
        }
        // With client programs, the history can contain appends, under the same conditions as puts.
        let mix = if has_clients { Mix::only(Kind::Put) } else { mix.clone() };
        let plan = Plan { shape: Shape { mix, ..plan.shape.clone() }, ..plan.clone() };
        plan.check().map_err(|error| error.to_string())
    }

    /// Whether the run checks each node's final list against the appends in its history.
    pub fn checks_lists(&self, plan: &Plan) -> bool {
        !self.clients.is_empty() && plan.shape.mix.has(Kind::Append) && plan.history.is_some()
    }

    /// Whether the run depends on its keys being absent at the start.
    pub(crate) fn needs_new_keys(&self, plan: &Plan) -> bool {
        let is_checked = self.write_once || plan.verify.is_some() || plan.history.is_some();
        is_checked || plan.shape.mix.has(Kind::Append)
    }

    /// The number of workers that are active from the start.
    pub(crate) fn initial_workers(&self, plan: &Plan) -> usize {
        self.workers_min.unwrap_or(usize::MAX).min(plan.workers())
    }

    /// The index of the first read-only worker.
    pub(crate) fn first_reader(&self, plan: &Plan) -> usize {
        let writers = plan.concurrency.saturating_sub(self.readers);
        writers.saturating_mul(plan.pipeline.max(1)).min(plan.workers())
    }
}
