//! `import`: imports a list twice through the command line. The second import changes nothing.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::output::{figure, measuring, table};

/// The summary that the command line prints after an import.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Summary {
    pub read: u64,
    pub created: u64,
    pub updated: u64,
    pub unchanged: u64,
    pub removed: u64,
    pub rejected: u64,
    pub seconds: f64,
}

impl Summary {
    /// Fails unless an import into an empty source stored exactly `count` records. Those of a batch that was sent again
    /// count as unchanged.
    pub fn require_created(&self, count: u32) -> Result<(), BenchError> {
        let wrong = || BenchError::read("import", format!("{count} new entries gave {self:?}"));
        (self.created + self.unchanged == u64::from(count)).then_some(()).ok_or_else(wrong)
    }
}

/// One import.
#[derive(Debug, Serialize)]
pub struct Import {
    pub list: String,
    pub time: &'static str,
    pub summary: Summary,
}

/// Imports a list.
pub async fn import(cluster: &Cluster, format: &str, path: &Path) -> Result<Summary, BenchError> {
    let path = path.to_str().ok_or_else(|| BenchError::read(path.display().to_string(), "is no UTF-8 path"))?;
    cluster.run(&["import", "--format", format, path]).await
}

/// Imports a generated file as a source of its own, so that it adds to the cluster's other lists.
pub async fn as_source(cluster: &Cluster, source: &str, file: &Path) -> Result<Summary, BenchError> {
    cluster.run(&["import", "--format", "csv", "--source", source, &file.display().to_string()]).await
}

/// Imports a list once for each label in `times`, such as "first time".
pub async fn times(
    cluster: &Cluster,
    list: &str,
    format: &str,
    path: &Path,
    times: &[&'static str],
) -> Result<Vec<Import>, BenchError> {
    let mut imports = Vec::new();
    for time in times {
        let _window = measuring(&format!("import {time}"));
        let summary = import(cluster, format, path).await?;
        imports.push(Import { list: list.to_string(), time, summary });
    }
    Ok(imports)
}

/// Formats the results as text.
pub fn to_text(imports: &[Import]) -> String {
    let rows: Vec<_> = imports
        .iter()
        .map(|Import { list, time, summary: s }| {
            let counts = [s.read, s.created, s.updated, s.unchanged, s.removed, s.rejected].map(|n| n.to_string());
            let [read, created, updated, unchanged, removed, rejected] = counts;
            let seconds = figure(s.seconds);
            [format!("{list}, {time}"), read, created, updated, unchanged, removed, rejected, seconds]
        })
        .collect();
    let head = ["list", "read", "created", "updated", "unchanged", "removed", "rejected", "seconds"];
    table("Import through the command line", head, &rows)
}
