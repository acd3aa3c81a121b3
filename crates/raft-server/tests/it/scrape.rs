//! Reads a node's metrics as Prometheus does.

use std::collections::{BTreeMap, BTreeSet};

use test_support::{Cluster, until};

use crate::http::get;

/// The labels of a sample.
pub(crate) type LabelSet = BTreeMap<String, String>;

/// The metrics of a node at one moment.
#[derive(Debug, Default)]
pub(crate) struct Scrape {
    pub(crate) text: String,
    /// The type of each metric.
    pub(crate) types: BTreeMap<String, String>,
    /// The value of each sample as text, by its name and labels.
    pub(crate) samples: BTreeMap<(String, LabelSet), String>,
}

impl Scrape {
    /// Waits until the node has started, and reads its metrics.
    pub(crate) async fn of(cluster: &Cluster, id: u64) -> Self {
        let page = async || get(cluster, id, "/metrics").filter(|(code, _)| *code == 200);
        let (_, text) = until("the metrics", page).await;
        Self::parse(text + "\n")
    }

    fn parse(text: String) -> Self {
        let mut scrape = Self::default();
        let mut metric = String::new();
        for line in text.lines() {
            if let Some(rest) = line.strip_prefix("# HELP ") {
                let (name, help) = rest.split_once(' ').unwrap();
                assert!(help.ends_with('.'), "{line}");
                name.clone_into(&mut metric);
            } else if let Some(rest) = line.strip_prefix("# TYPE ") {
                let (name, kind) = rest.split_once(' ').unwrap();
                assert_eq!(name, metric, "TYPE must follow HELP");
                assert_eq!(scrape.types.insert(name.to_owned(), kind.to_owned()), None, "{line}");
            } else {
                let (series, value) = line.rsplit_once(' ').unwrap();
                assert!(series.starts_with(&metric), "{line}");
                let before = scrape.samples.insert(parse_series(series), value.to_owned());
                value.parse::<f64>().unwrap();
                assert_eq!(before, None, "{line}");
            }
        }
        Self { text, ..scrape }
    }

    /// The value of a sample with these labels.
    pub(crate) fn value(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        self.sample(name, labels).parse().unwrap()
    }

    /// The value of an integer sample.
    pub(crate) fn count(&self, name: &str, labels: &[(&str, &str)]) -> u64 {
        self.sample(name, labels).parse().unwrap()
    }

    fn sample(&self, name: &str, labels: &[(&str, &str)]) -> &str {
        let own = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        &self.samples[&(name.to_owned(), labels.iter().map(own).collect())]
    }

    /// The names and labels of all samples.
    pub(crate) fn series(&self) -> BTreeSet<&(String, LabelSet)> {
        self.samples.keys().collect()
    }

    /// Whether samples with this name are monotonic.
    pub(crate) fn is_counter(&self, name: &str) -> bool {
        let part = ["_bucket", "_sum", "_count"].iter().find_map(|end| name.strip_suffix(end));
        let kind = |name: &str| self.types.get(name).map(String::as_str);
        kind(name) == Some("counter") || part.is_some_and(|name| kind(name) == Some("histogram"))
    }
}

/// The name and the labels of a series, for example `raft_connections{port="peer"}`.
pub(crate) fn parse_series(series: &str) -> (String, LabelSet) {
    let Some((name, labels)) = series.split_once('{') else {
        return (series.to_owned(), LabelSet::new());
    };
    let labels = labels.strip_suffix("\"}").unwrap().split("\",").map(|label| {
        let (name, value) = label.split_once("=\"").unwrap();
        (name.to_owned(), value.to_owned())
    });
    (name.to_owned(), labels.collect())
}
