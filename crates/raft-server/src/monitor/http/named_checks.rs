//! The `/livez` and `/readyz` checks, under etcd's names. A request can select, exclude or list
//! them.

use hyper::StatusCode;
use tokio::time::Instant;

use super::{HealthService, HttpResponse, PLAIN, QUERY_TIMEOUT};

#[derive(Clone, Copy, Debug)]
pub(super) enum Check {
    /// The main thread is not stuck.
    Live,
    /// The node has started and is responsive.
    Responsive,
    Ready,
    /// Like [`Check::Responsive`], and the node is not a learner. A learner can be ready, so only
    /// `/readyz/non_learner` runs this check.
    Voter,
}

/// The endpoint and name of each check. Any response passes `data_corruption`, because a node exits
/// when it detects corruption.
const CHECKS: [(&str, &str, Check); 5] = [
    ("/livez", "serializable_read", Check::Live),
    ("/readyz", "data_corruption", Check::Responsive),
    ("/readyz", "serializable_read", Check::Responsive),
    ("/readyz", "linearizable_read", Check::Ready),
    ("/readyz", "non_learner", Check::Voter),
];

/// The checks selected by a path, with their names.
pub(super) fn for_path(path: &str) -> Vec<(&'static str, Check)> {
    let is_selected = |&(page, name, check): &(&str, &str, Check)| match path.strip_prefix(page) {
        Some("") => !matches!(check, Check::Voter),
        rest => rest.and_then(|rest| rest.strip_prefix('/')) == Some(name),
    };
    CHECKS.into_iter().filter(is_selected).map(|(_, name, check)| (name, check)).collect()
}

impl HealthService {
    /// Responds with the first failure, or with one line per check if the query has `verbose`.
    pub(super) async fn run_checks(
        &self,
        mut checks: Vec<(&str, Check)>,
        query: &str,
    ) -> HttpResponse {
        let pairs = || query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        checks.retain(|(name, _)| !pairs().any(|pair| pair == ("exclude", name)));
        let results =
            futures_util::future::join_all(checks.iter().map(|(_, check)| self.run_check(*check)))
                .await;
        let failure = results.iter().find_map(|result| result.as_ref().err());
        let mut lines = Vec::new();
        if pairs().any(|(key, _)| key == "verbose") {
            lines.extend(checks.iter().zip(&results).map(|((name, _), result)| match result {
                Ok(()) => format!("[+]{name} ok"),
                Err(reason) => format!("[-]{name} failed: {reason}"),
            }));
        }
        lines.push(failure.map_or("ok", String::as_str).to_owned());
        let status =
            if failure.is_some() { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::OK };
        (status, PLAIN, lines.join("\n") + "\n")
    }

    async fn run_check(&self, check: Check) -> Result<(), String> {
        let health = || self.query_until(Instant::now() + QUERY_TIMEOUT);
        match check {
            Check::Live => self.check_live(),
            Check::Responsive => health().await.map(drop),
            Check::Ready => self.check_ready().await,
            Check::Voter if health().await?.status.is_learner => {
                Err("the node is a learner".to_owned())
            }
            Check::Voter => Ok(()),
        }
    }
}
