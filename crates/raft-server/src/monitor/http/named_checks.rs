//! The checks of `/livez` and `/readyz` under etcd's names. A request can select, exclude and list them.

use hyper::StatusCode;
use tokio::time::Instant;

use super::{ANSWER_MAX, HealthService, HttpAnswer, PLAIN};

#[derive(Clone, Copy, Debug)]
pub(super) enum Check {
    /// The main thread is not stuck.
    Live,
    /// The node has started, and answers.
    Answers,
    Ready,
    /// Like [`Check::Answers`], and the node is no learner. A learner can be ready, so only
    /// `/readyz/non_learner` runs this check.
    Voter,
}

/// The page and the name of each check. For `data_corruption`, an answer is enough, because a node
/// exits when it finds damaged data.
const CHECKS: [(&str, &str, Check); 5] = [
    ("/livez", "serializable_read", Check::Live),
    ("/readyz", "data_corruption", Check::Answers),
    ("/readyz", "serializable_read", Check::Answers),
    ("/readyz", "linearizable_read", Check::Ready),
    ("/readyz", "non_learner", Check::Voter),
];

/// The checks that a path asks for, with their names.
pub(super) fn of(path: &str) -> Vec<(&'static str, Check)> {
    let is_asked = |&(page, name, check): &(&str, &str, Check)| match path.strip_prefix(page) {
        Some("") => !matches!(check, Check::Voter),
        rest => rest.and_then(|rest| rest.strip_prefix('/')) == Some(name),
    };
    CHECKS.into_iter().filter(is_asked).map(|(_, name, check)| (name, check)).collect()
}

impl HealthService {
    /// Answers with the first reason for a failure, or with a line for each check if the query has `verbose`.
    pub(super) async fn run_checks(
        &self,
        mut checks: Vec<(&str, Check)>,
        query: &str,
    ) -> HttpAnswer {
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
                Err(why) => format!("[-]{name} failed: {why}"),
            }));
        }
        lines.push(failure.map_or("ok", String::as_str).to_owned());
        let status =
            if failure.is_some() { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::OK };
        (status, PLAIN, lines.join("\n") + "\n")
    }

    async fn run_check(&self, check: Check) -> Result<(), String> {
        let health = || self.query_until(Instant::now() + ANSWER_MAX);
        match check {
            Check::Live => self.check_live(),
            Check::Answers => health().await.map(drop),
            Check::Ready => self.check_ready().await,
            Check::Voter if health().await?.status.is_learner => {
                Err("the node is a learner".to_owned())
            }
            Check::Voter => Ok(()),
        }
    }
}
