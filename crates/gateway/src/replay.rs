//! Gives each dead letter that an operator has marked one more attempt.

use client::v1;
use model::access::interface::Direction;

use crate::fault::Fault;
use crate::inbound::Intake;
use crate::link::{Link, id_of, one_line};
use crate::outbound::Outlet;
use crate::outbound::feed::Delivery;
use crate::state::Job;

pub async fn run(link: &Link, epoch: u64) -> Result<(), Fault> {
    let (state, mut outlet) = (&link.state, Outlet::new(link));
    let mut is_due = state.current().faults.contains_key(&Job::Replay);
    while state.is_running() && (is_due || state.stop.run_until_cancelled(state.replays.notified()).await.is_some()) {
        let letters = link.client.replays(v1::ReplaysRequest { interface: link.name(), epoch }).await?.letters;
        is_due = !letters.is_empty();
        for letter in letters {
            let id = letter.id.clone();
            let error = attempt(link, &mut outlet, letter).await.unwrap_or_else(|fault| Some(fault.to_string()));
            let error = one_line(&error.unwrap_or_default());
            link.client.settle_replay(v1::SettleReplayRequest { interface: link.name(), epoch, id, error }).await?;
        }
        state.succeeded(Job::Replay);
    }
    Ok(())
}

/// Replays one dead letter. Returns the reason if it must be kept. Items that are refused again become new dead
/// letters.
async fn attempt(link: &Link, outlet: &mut Outlet<'_>, letter: v1::DeadLetter) -> Result<Option<String>, Fault> {
    if letter.direction == Direction::Outbound.code() {
        return Delivery::new(link, &letter.items).resume(outlet).await.map(|()| None);
    }
    let _order = link.boarding_order.lock().await;
    let intake = Intake::new(link, &link.client);
    let receipt = match letter.items.is_empty() {
        true => intake.message(letter.payload.into()).await?,
        false => intake.items(letter.items, Vec::new()).await?,
    };
    if let Some(answer) = receipt.answer {
        outlet.send(&id_of(answer.as_bytes()), answer.as_bytes(), 1).await?;
    }
    Ok(receipt.not_kept)
}
