//! The Prometheus text exposition format.

use std::fmt::{Display, Write as _};
use std::time::Duration;

/// A metrics page. Each metric's samples follow its HELP and TYPE lines.
#[derive(Debug, Default)]
pub(super) struct MetricsText(pub(super) String);

/// A sample's label set.
#[derive(Clone, Debug, Default)]
pub(super) struct Labels(String);

impl Labels {
    pub(super) fn new(name: &str, value: impl Display) -> Self {
        let value = value.to_string();
        let value = value.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n");
        Self(format!(r#"{name}="{value}""#))
    }

    pub(super) fn and(self, name: &str, value: impl Display) -> Self {
        let comma = if self.0.is_empty() { "" } else { "," };
        Self(format!("{}{comma}{}", self.0, Self::new(name, value).0))
    }
}

impl MetricsText {
    /// Adds an unlabelled gauge.
    pub(super) fn gauge(&mut self, name: &str, help: &str, value: impl Display) {
        self.write_header(name, "gauge", help);
        self.line(format_args!("{name} {value}"));
    }

    /// Adds an unlabelled counter.
    pub(super) fn counter(&mut self, name: &str, help: &str, value: impl Display) {
        self.write_header(name, "counter", help);
        self.line(format_args!("{name} {value}"));
    }

    pub(super) fn gauges<V: Display>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (Labels, V)>,
    ) {
        self.write_header(name, "gauge", help);
        self.samples(name, samples);
    }

    pub(super) fn counters<V: Display>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (Labels, V)>,
    ) {
        self.write_header(name, "counter", help);
        self.samples(name, samples);
    }

    /// Starts a metric of this type.
    pub(super) fn write_header(&mut self, name: &str, kind: &str, help: &str) {
        self.line(format_args!("# HELP {name} {help}"));
        self.line(format_args!("# TYPE {name} {kind}"));
    }

    /// Adds samples to the current metric.
    pub(super) fn samples<V: Display>(
        &mut self,
        name: &str,
        samples: impl IntoIterator<Item = (Labels, V)>,
    ) {
        for (Labels(labels), value) in samples {
            let labels = if labels.is_empty() { labels } else { format!("{{{labels}}}") };
            self.line(format_args!("{name}{labels} {value}"));
        }
    }

    /// Adds histogram samples to the current metric. `buckets` holds upper bounds and
    /// non-cumulative counts. The last bound is [`Duration::MAX`].
    pub(super) fn histogram(
        &mut self,
        name: &str,
        labels: &Labels,
        buckets: impl IntoIterator<Item = (Duration, u64)>,
        sum: Duration,
    ) {
        let mut count = 0;
        let buckets = buckets.into_iter().map(|(limit, more)| {
            count += more;
            let limit = if limit == Duration::MAX {
                "+Inf".to_owned()
            } else {
                limit.as_secs_f64().to_string()
            };
            (labels.clone().and("le", limit), count)
        });
        self.samples(&format!("{name}_bucket"), buckets);
        self.samples(&format!("{name}_sum"), [(labels.clone(), sum.as_secs_f64())]);
        self.samples(&format!("{name}_count"), [(labels.clone(), count)]);
    }

    fn line(&mut self, line: impl Display) {
        writeln!(self.0, "{line}").expect("writing to a String cannot fail");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_may_contain_any_text() {
        let mut text = MetricsText::default();
        let labels = Labels::new("cluster", "a \"b\" \\ c\nd").and("node", 1);
        text.gauges("x_info", "A test.", [(labels, 0.5)]);
        let expected = r#"# HELP x_info A test.
# TYPE x_info gauge
x_info{cluster="a \"b\" \\ c\nd",node="1"} 0.5
"#;
        assert_eq!(text.0, expected);
    }
}
