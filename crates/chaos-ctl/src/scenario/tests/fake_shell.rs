//! Runs the scripts of custom faults against the fake cluster. A script is a list of words.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::sleep;

use super::fake_cluster::FakeCluster;
use crate::process::shell::{Completion, Shell};

impl Shell for FakeCluster {
    fn run(&self, script: String, limit: Duration) -> BoxFuture<'static, Completion> {
        let id = script.lines().find_map(|line| line.strip_prefix("export ID=")).unwrap();
        let id: u64 = id.parse().unwrap();
        let body = script.lines().last().unwrap();
        let has = |word| body.split(' ').any(|other| other == word);

        let mut model = self.model();
        let up = model.nodes.iter().filter(|(_, node)| node.is_running);
        let up: Vec<String> = up.map(|(id, _)| id.to_string()).collect();
        model.scripts.push(format!("{body} {id}, up: {}", up.join(" ")));
        let node = model.nodes.get_mut(&id).unwrap();
        node.is_broken = has("break") || (node.is_broken && !has("repair"));
        if has("forget") {
            model.data.clear();
        }

        let duration = if has("hang") { limit } else { Duration::from_secs(2) };
        let error = (has("fail") || has("hang")).then(|| "failed".to_owned());
        Box::pin(async move {
            sleep(duration).await;
            Completion { error, output: b"its output\n".to_vec() }
        })
    }
}
