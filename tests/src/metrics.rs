//! Parses the metrics that a node exports.

use prometheus_parse::{Scrape, Value};

/// One series and its value.
#[derive(Debug)]
pub struct Sample {
    pub name: String,
    /// Sorted by name, such as `group="records-0",role="leader"`.
    pub labels: String,
    pub value: f64,
}

/// Every series in the text. Panics on an invalid line.
pub fn samples(text: &str) -> Vec<Sample> {
    // Without the TYPE comments, every series is untyped and histogram buckets stay separate series.
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let scrape = Scrape::parse(lines.clone().map(|line| Ok(line.to_string()))).expect("lines in memory");
    assert_eq!(scrape.samples.len(), lines.count(), "invalid metrics: {text}");
    let convert = |sample: prometheus_parse::Sample| match sample.value {
        Value::Untyped(value) => Sample { name: sample.metric, labels: sample.labels.to_string(), value },
        other => panic!("unexpected value: {other:?}"),
    };
    scrape.samples.into_iter().map(convert).collect()
}

/// The sum of a metric's series whose labels contain all of these substrings, or `None` if there are none.
pub fn metric(text: &str, name: &str, labels: &[&str]) -> Option<f64> {
    let matches = |sample: &Sample| sample.name == name && labels.iter().all(|label| sample.labels.contains(label));
    samples(text).into_iter().filter(matches).map(|sample| sample.value).reduce(|sum, value| sum + value)
}
