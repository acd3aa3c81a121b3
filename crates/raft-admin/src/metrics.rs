//! The Prometheus text exposition format. The generic methods only erase their types, so that the
//! formatting is compiled once.

use std::fmt::{Display, Write as _};
use std::time::Duration;

/// A metrics page. Each metric's samples follow its HELP and TYPE lines.
#[derive(Debug, Default)]
pub struct MetricsText(pub String);

/// A sample's label set.
#[derive(Clone, Debug, Default)]
pub struct Labels(String);

impl Labels {
    pub fn new(name: &str, value: impl Display) -> Self {
        Self::default().and(name, value)
    }

    #[must_use]
    pub fn and(self, name: &str, value: impl Display) -> Self {
        self.append(name, &value)
    }

    fn append(self, name: &str, value: &dyn Display) -> Self {
        let value = value.to_string();
        let value = value.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n");
        let comma = if self.0.is_empty() { "" } else { "," };
        Self(format!(r#"{}{comma}{name}="{value}""#, self.0))
    }
}

impl MetricsText {
    /// Adds an unlabelled gauge.
    pub fn gauge(&mut self, name: &str, help: &str, value: impl Display) {
        self.write_header(name, "gauge", help);
        self.sample(name, Labels::default(), &value);
    }

    /// Adds an unlabelled counter.
    pub fn counter(&mut self, name: &str, help: &str, value: impl Display) {
        self.write_header(name, "counter", help);
        self.sample(name, Labels::default(), &value);
    }

    pub fn gauges<V: Display>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (Labels, V)>,
    ) {
        self.write_header(name, "gauge", help);
        self.samples(name, samples);
    }

    pub fn counters<V: Display>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (Labels, V)>,
    ) {
        self.write_header(name, "counter", help);
        self.samples(name, samples);
    }

    /// Starts a metric of this type.
    pub fn write_header(&mut self, name: &str, kind: &str, help: &str) {
        self.line(format_args!("# HELP {name} {help}"));
        self.line(format_args!("# TYPE {name} {kind}"));
    }

    /// Adds samples to the current metric.
    pub fn samples<V: Display>(
        &mut self,
        name: &str,
        samples: impl IntoIterator<Item = (Labels, V)>,
    ) {
        for (labels, value) in samples {
            self.sample(name, labels, &value);
        }
    }

    fn sample(&mut self, name: &str, Labels(labels): Labels, value: &dyn Display) {
        let labels = if labels.is_empty() { labels } else { format!("{{{labels}}}") };
        self.line(format_args!("{name}{labels} {value}"));
    }

    /// Adds histogram samples to the current metric. `buckets` holds upper bounds and
    /// non-cumulative counts. The last bound is [`Duration::MAX`].
    pub fn histogram(
        &mut self,
        name: &str,
        labels: &Labels,
        buckets: &mut dyn Iterator<Item = (Duration, u64)>,
        sum: Duration,
    ) {
        let mut count = 0;
        let buckets = buckets.map(|(limit, more)| {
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
