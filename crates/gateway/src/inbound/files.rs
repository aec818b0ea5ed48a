//! Processes a partner's files from a drop folder, oldest first.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::time::Duration;

use super::{process, report_kept, too_large};
use crate::fault::Fault;
use crate::folder::{Entry, Folder, Watched};
use crate::link::Link;
use crate::outbound::Outlet;
use crate::state::Job;
use crate::wire::Carriage;

const SCAN_EVERY: Duration = Duration::from_millis(350);
/// Less often, because each scan is several requests to the partner's server.
const SCAN_SFTP_EVERY: Duration = Duration::from_secs(2);
const SWEEP_EVERY_MS: u64 = 5_000;

pub async fn run(link: &Link) -> Result<(), Fault> {
    let (folder, mut outlet) = (link.folder().await?, Outlet::new(link));
    let (mut watched, mut reported, mut swept_at) = (Watched::default(), BTreeSet::new(), 0);
    while link.state.is_running() {
        let (waiting, now) = (folder.waiting().await?, link.gateway.now());
        reported.retain(|entry| waiting.contains(entry));
        for entry in watched.settled(waiting, now) {
            // Either the partner has removed the file, or the SFTP library has garbled its name.
            let is_missing = !folder.claim(&entry, link.gateway.stamp()).await?;
            let name = entry.name.to_string_lossy().into_owned();
            if is_missing && name.contains(char::REPLACEMENT_CHARACTER) && reported.insert(entry) {
                report_kept(link, &format!("as in/{name}"), "its name is not UTF-8; rename it").await?;
            }
        }
        if now.abs_diff(swept_at) >= SWEEP_EVERY_MS {
            folder.sweep(now).await?;
            swept_at = now;
        }
        for entry in folder.claimed().await? {
            if link.state.is_running() {
                process_file(link, &folder, &mut outlet, &entry).await?;
                link.state.succeeded(Job::Inbound);
            }
        }
        link.state.succeeded(Job::Inbound);
        link.state.pause(if link.transport == Carriage::Sftp { SCAN_SFTP_EVERY } else { SCAN_EVERY }).await;
    }
    Ok(())
}

async fn process_file(link: &Link, folder: &Folder, outlet: &mut Outlet<'_>, entry: &Entry) -> Result<(), Fault> {
    let Some(reason) = submit(link, folder, outlet, entry).await? else {
        return Ok(folder.finish(entry, link.gateway.stamp()).await?);
    };
    report_kept(link, &format!("as rejected/{}", entry.name.display()), &reason).await?;
    Ok(folder.reject(entry).await?)
}

/// Submits a file to the cluster. Returns a reason if the cluster could not store it, so that it goes to `rejected`.
async fn submit(link: &Link, folder: &Folder, outlet: &mut Outlet<'_>, entry: &Entry) -> Result<Option<String>, Fault> {
    if !entry.is_file {
        return Ok(Some("it is not a regular file".into()));
    }
    if entry.bytes > link.format.bytes_max() as u64 {
        return Ok(Some(too_large(link)));
    }
    // A partner's server sets the pace of a read, so the shared budget must not be held during one. An interface reads
    // one file at a time, which bounds what is held outside the budget.
    let reserve = || link.gateway.memory.acquire_many(entry.bytes as u32);
    let early = if link.transport == Carriage::Sftp { None } else { Some(reserve().await) };
    match folder.read(entry).await {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(Some(error.to_string())),
        body => {
            let body = body?;
            let _memory = match early {
                Some(memory) => memory,
                None => reserve().await,
            };
            process(link, outlet, body.into()).await
        }
    }
}
