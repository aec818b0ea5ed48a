//! Checks the audit archive for `backup verify` and `restore plan`. A backup holds only the list of its objects.

use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;

use model::base::ids::GroupId;
use model::cluster::backup::choose;
use raft::restore::Restoring;
use raft::storage::Engine;
use serde_json::{Value, json};

use super::{Archive, BackupError, Found, Result, places, refused};
use crate::audit::archive::{Findings, Objects, are_one_place, segments_after};

/// The number of manifest entries read at a time, and the maximum number of faults reported.
const PAGE: usize = 1_024;
const NAMED_MAX: u64 = 100;

#[derive(Debug, clap::Args)]
pub(super) struct ArchiveFlags {
    /// Also read every object of the audit archive at this location: the nodes' --archive
    #[arg(long, value_name = "PLACE")]
    archive: Option<PathBuf>,
    /// Also read the archive's second copy: the nodes' --archive-copy
    #[arg(long, value_name = "PLACE", requires = "archive")]
    archive_copy: Option<PathBuf>,
}

/// What the check of some audit logs found.
pub(super) struct Report {
    logs: Vec<GroupId>,
    found: Findings,
}

fn print_to_stderr(text: impl std::fmt::Display) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

impl ArchiveFlags {
    /// Opens the archive with the key of these backups. Without the flags, reports that the archive is not checked.
    pub fn open(&self, backups: &[Archive]) -> Result<Option<Objects>> {
        let Some((place, backup)) = self.archive.as_ref().zip(backups.first()) else {
            print_to_stderr("note: the audit archive is not checked; if the cluster has one, add --archive");
            return Ok(None);
        };
        let (first, second) = (places::open(place)?, self.archive_copy.as_deref().map(places::open).transpose()?);
        if second.as_ref().is_some_and(|second| are_one_place(&*first, &**second)) {
            return Err(refused("--archive-copy is the same place as --archive"));
        }
        Ok(Some(Objects::new(first, second, &backup.ring)))
    }
}

/// Restores only the audit logs of these backups, and checks their objects.
pub(super) async fn check_backups(objects: &Objects, scratch: Arc<dyn Engine>, found: &[Found]) -> Result<Report> {
    let lasts = found.iter().filter_map(|found| found.chain.last());
    let groups = std::collections::BTreeSet::from_iter(lasts.flat_map(|(_, last)| last.groups.keys().copied()));
    let mut restoring = Restoring::new(scratch)?;
    for log in groups.into_iter().filter(|group| matches!(group, GroupId::Audit(_))) {
        let chain = choose(found.iter().map(|found| &found.chain), log, None);
        let Some(found) = chain.and_then(|chain| found.iter().find(|it| std::ptr::eq(&it.chain, chain))) else {
            continue;
        };
        let open = |object| found.archive.get(&found.name, object).map_err(|error| error.to_string());
        restoring.take(log, (&found.chain, &open), None).await?;
    }
    let report = check(objects, &restoring)?;
    if report.logs.is_empty() {
        return Err(refused("the archive was not checked: add a --from with the backup of an audit log"));
    }
    Ok(report)
}

/// Reads every object that the restored audit logs list, in every place. It changes nothing.
pub(super) fn check(objects: &Objects, restoring: &Restoring) -> Result<Report> {
    let logs = Vec::from_iter(restoring.groups().filter(|group| matches!(group, GroupId::Audit(_))));
    let mut found = Findings::default();
    for log in logs.iter().copied() {
        let mut page = restoring.read(log, |state| segments_after(state.0, None, PAGE))?;
        while !page.is_empty() {
            for segment in &page {
                let (more, faults) = objects.inspect(log, segment);
                for fault in faults.iter().filter(|_| found.bad < NAMED_MAX) {
                    print_to_stderr(format!("warning: {fault}"));
                }
                found.merge(more);
            }
            page = restoring.read(log, |state| segments_after(state.0, page.last(), PAGE))?;
        }
    }
    let Findings { segments, bad, lost, .. } = found;
    print_to_stderr(format!(
        "audit archive: {segments} segments; {bad} have a missing or damaged copy, and {lost} have no intact copy"
    ));
    Ok(Report { logs, found })
}

impl Report {
    pub fn to_json(&self) -> Value {
        let Findings { segments, bad, lost, .. } = self.found;
        let logs = Vec::from_iter(self.logs.iter().map(GroupId::to_string));
        json!({"archive": {"logs": logs, "segments": segments, "bad": bad, "lost": lost}, "ok": bad == 0})
    }

    /// Fails if any location lacks an object.
    pub fn expect_whole(&self) -> Result<()> {
        damaged(self.found.bad, "have a missing or damaged copy")
    }

    /// Fails if events would be missing after a restore. The cluster repairs one location from the other automatically.
    pub fn expect_readable(&self) -> Result<()> {
        damaged(self.found.lost, "have no intact copy; the plan is valid, but their events will be unreadable")
    }
}

fn damaged(count: u64, how: &str) -> Result<()> {
    let reason = format!("{count} segments {how}");
    if count == 0 { Ok(()) } else { Err(BackupError::Damaged { place: "the audit archive".into(), reason }) }
}
