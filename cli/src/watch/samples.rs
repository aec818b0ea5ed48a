//! The metrics of a node, read from the text that Prometheus reads. Names are without their `portcullis_`.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone)]
struct Sample {
    labels: BTreeMap<String, String>,
    value: f64,
}

/// By name.
#[derive(Debug, Clone, Default)]
pub struct Samples(BTreeMap<String, Vec<Sample>>);

impl Samples {
    /// Passes over what it does not understand. A node's labels are codes, with no commas or quotes in them.
    pub fn parse(text: &str) -> Self {
        let sample = |line: &str| {
            let (series, value) = line.strip_prefix("portcullis_")?.rsplit_once(' ')?;
            let (name, labels) = series.trim_end_matches('}').split_once('{').unwrap_or((series, ""));
            let labels = labels.split(',').filter_map(|label| label.split_once('='));
            let labels = labels.map(|(name, value)| (name.to_string(), value.trim_matches('"').to_string())).collect();
            Some((name.to_string(), Sample { labels, value: value.parse().ok()? }))
        };
        let mut samples = Self::default();
        text.lines().filter_map(sample).for_each(|(name, sample)| samples.0.entry(name).or_default().push(sample));
        samples
    }

    fn matching(&self, name: &str, labels: &[(&str, &str)]) -> impl Iterator<Item = &Sample> {
        let has = |sample: &&Sample| {
            labels.iter().all(|(name, value)| sample.labels.get(*name).is_some_and(|own| own == value))
        };
        self.0.get(name).into_iter().flatten().filter(has)
    }

    /// The sum of those of a name that have these labels; None where there is none.
    pub fn get(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        self.matching(name, labels).map(|sample| sample.value).reduce(|sum, value| sum + value)
    }

    /// The same, with 0 for none.
    pub fn sum(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        self.get(name, labels).unwrap_or(0.0)
    }

    /// The values that a label has among those of a name that are not 0.
    pub fn values(&self, name: &str, label: &str) -> BTreeSet<String> {
        self.matching(name, &[])
            .filter(|sample| sample.value != 0.0)
            .filter_map(|sample| sample.labels.get(label).cloned())
            .collect()
    }
}
