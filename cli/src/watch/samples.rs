//! A node's metrics, parsed from the Prometheus text format. Names omit the `portcullis_` prefix.

use std::collections::{BTreeMap, BTreeSet};

use prometheus_parse::{Labels, Value};

#[derive(Debug, Clone)]
struct Sample {
    labels: Labels,
    value: f64,
}

/// Samples by metric name.
#[derive(Debug, Clone, Default)]
pub struct Samples(BTreeMap<String, Vec<Sample>>);

impl Samples {
    /// Skips invalid lines. Label values must not contain `,`, `=`, `}` or escapes; a node's labels are plain codes.
    pub fn parse(text: &str) -> Self {
        // Without the TYPE comments, every series is untyped and histogram buckets stay separate series.
        let lines = text.lines().filter(|line| !line.starts_with('#')).map(|line| Ok(line.to_string()));
        let parsed = prometheus_parse::Scrape::parse(lines).map(|scrape| scrape.samples).unwrap_or_default();
        let mut samples = Self::default();
        for sample in parsed {
            if let (Some(name), Value::Untyped(value)) = (sample.metric.strip_prefix("portcullis_"), sample.value) {
                samples.0.entry(name.to_string()).or_default().push(Sample { labels: sample.labels, value });
            }
        }
        samples
    }

    fn matching(&self, name: &str, labels: &[(&str, &str)]) -> impl Iterator<Item = &Sample> {
        let has = |sample: &&Sample| labels.iter().all(|(name, value)| sample.labels.get(name) == Some(*value));
        self.0.get(name).into_iter().flatten().filter(has)
    }

    /// The sum of the samples with this name and these labels; None if there are none.
    pub fn get(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        self.matching(name, labels).map(|sample| sample.value).reduce(|sum, value| sum + value)
    }

    /// As `get`, but 0 if there are none.
    pub fn sum(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        self.get(name, labels).unwrap_or(0.0)
    }

    /// The values of a label among the non-zero samples with this name.
    pub fn values(&self, name: &str, label: &str) -> BTreeSet<String> {
        self.matching(name, &[])
            .filter(|sample| sample.value != 0.0)
            .filter_map(|sample| sample.labels.get(label).map(str::to_string))
            .collect()
    }
}
