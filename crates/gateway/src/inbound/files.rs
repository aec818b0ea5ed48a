//! Processes a partner's files from a drop folder, oldest first.

use std::io::ErrorKind;
use std::time::Duration;

use super::{MESSAGE_BYTES_MAX, TOO_LARGE, process, report_kept};
use crate::fault::Fault;
use crate::folder::{Entry, Watched};
use crate::link::Link;
use crate::outbound::Outlet;
use crate::state::Job;

const SCAN_EVERY: Duration = Duration::from_millis(350);
const SWEEP_EVERY_MS: u64 = 5_000;

pub async fn run(link: &Link) -> Result<(), Fault> {
    let (mut watched, mut swept_at) = (Watched::default(), 0);
    while link.state.is_running() {
        let (waiting, now) = (link.in_folder(|folder| folder.waiting()).await?, link.gateway.now());
        for entry in watched.settled(waiting, now) {
            let stamp = link.gateway.stamp();
            link.in_folder(move |folder| folder.claim(&entry, stamp)).await?;
        }
        if now.abs_diff(swept_at) >= SWEEP_EVERY_MS {
            link.in_folder(move |folder| folder.sweep(now)).await?;
            swept_at = now;
        }
        for entry in link.in_folder(|folder| folder.claimed()).await? {
            if link.state.is_running() {
                process_file(link, entry).await?;
                link.state.succeeded(Job::Inbound);
            }
        }
        link.state.succeeded(Job::Inbound);
        link.state.pause(SCAN_EVERY).await;
    }
    Ok(())
}

async fn process_file(link: &Link, entry: Entry) -> Result<(), Fault> {
    let Some(reason) = submit(link, entry.clone()).await? else {
        let stamp = link.gateway.stamp();
        return link.in_folder(move |folder| folder.finish(&entry, stamp)).await;
    };
    report_kept(link, &format!("as rejected/{}", entry.name.display()), &reason).await?;
    link.in_folder(move |folder| folder.reject(&entry)).await
}

/// Submits a file to the cluster. Returns a reason if the cluster could not store it, so that it goes to `rejected`.
async fn submit(link: &Link, entry: Entry) -> Result<Option<String>, Fault> {
    if !entry.is_file {
        return Ok(Some("it is not a regular file".into()));
    }
    if entry.bytes > MESSAGE_BYTES_MAX as u64 {
        return Ok(Some(TOO_LARGE.into()));
    }
    let _memory = link.gateway.memory.acquire_many(entry.bytes as u32).await;
    match link.in_folder(move |folder| folder.read(&entry)).await {
        Err(Fault::Folder(error)) if error.kind() == ErrorKind::PermissionDenied => Ok(Some(error.to_string())),
        body => process(link, &mut Outlet::new(link), body?.into()).await,
    }
}
