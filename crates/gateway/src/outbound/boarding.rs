//! Pushes changed boarding results to a carrier. An update that cannot be delivered is never set aside as a dead
//! letter: it stays pending until the carrier has it.

use std::sync::Arc;

use arrivals::Acknowledgement;
use client::v1;

use super::{Outlet, POLL_EVERY};
use crate::fault::Fault;
use crate::link::{Link, id_of};
use crate::state::Job;
use crate::wire::Wire;

const PAGE_SIZE: u32 = 200;

pub async fn run(link: &Link) -> Result<(), Fault> {
    let mut outlet = Outlet::new(link);
    while link.state.is_running() {
        let (more, missing_groups) = push(link, &mut outlet).await?;
        link.state.succeeded(Job::Outbound);
        if missing_groups.is_empty() {
            link.state.succeeded(Job::AllFlights);
        } else {
            link.state.failed(Job::AllFlights, &Fault::MissingGroups(missing_groups.join(", ")));
        }
        if !more {
            link.state.current().behind_since = None;
            link.state.pause(POLL_EVERY).await;
        }
    }
    Ok(())
}

/// Pushes while no gateway can renew the lease, which is stored in a single records group. The carrier may get an update
/// twice, under the same id and sequence number.
pub async fn run_without_lease(link: Arc<Link>) {
    while let Err(fault) = run(&link).await {
        if link.back_off(Job::Outbound, fault).await.is_err() {
            return;
        }
    }
}

/// Returns whether more are waiting, and the records groups that could not be read.
async fn push(link: &Link, outlet: &mut Outlet<'_>) -> Result<(bool, Vec<String>), Fault> {
    let _order = link.boarding_order.lock().await;
    let page = link
        .client
        .boarding_updates(v1::BoardingUpdatesRequest { interface: link.name(), page_size: PAGE_SIZE })
        .await?;
    let (mut ids, mut outcome) = (Vec::new(), Ok((page.more, page.missing_groups)));
    for update in page.updates {
        let body = match link.format {
            Wire::Enoad | Wire::Eapis => Acknowledgement::of_update(&update).to_xml(),
            Wire::Items(_) | Wire::NistItl => update.cusres,
        };
        // A carrier that only sent a booking never received a boarding result, so there is no correction to send.
        if body.is_empty() {
            ids.push(update.id);
            continue;
        }
        link.state.current().behind_since.get_or_insert(link.gateway.now());
        match outlet.send(&id_of(update.id.as_bytes()), body.as_bytes(), 1).await {
            Ok(()) => ids.push(update.id),
            Err(fault) if fault.is_rejection() => outcome = Err(fault),
            Err(fault) => {
                outcome = Err(fault);
                break;
            }
        }
    }
    if !ids.is_empty() {
        link.client.acknowledge_boarding(v1::AcknowledgeBoardingRequest { ids }).await?;
    }
    outcome
}
