//! Gives tally tokens, by which reports count crossings, to the crossings that an earlier release stored. Each group's
//! leader checks each of its slots once.

use std::time::Duration;

use model::base::ids::{RecordId, SlotId, Token};
use model::cluster::feature::Feature;
use model::command::tally::TallyCrossings;
use model::command::{Command, Outcome};
use model::records::crossing::Crossing;
use model::records::record::{RecordHeader, RecordKind, RecordState};
use model::records::report::tally::token_of;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::routing::Share;
use tokio_util::sync::CancellationToken;

use super::{CROSSINGS, Records};
use crate::runtime::error::ApiError;

const INTERVAL: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_secs(10);
const DEADLINE: Duration = Duration::from_secs(5);
/// Records per page. The task pauses between pages to leave the node free for lanes.
const PAGE: usize = 128;
const PAUSE: Duration = Duration::from_millis(5);

/// Whether a record is a crossing that reports count.
pub fn is_counted(header: &RecordHeader) -> bool {
    header.kind == RecordKind::Crossing && header.state == RecordState::Active
}

impl Records {
    /// Runs until the node stops.
    pub async fn keep_tallied(self, groups: Groups, stopping: CancellationToken) {
        let work = async {
            loop {
                groups.pause(INTERVAL).await;
                let Ok(routing) = groups.routing() else { continue };
                for share in routing.shares() {
                    if let Err(error) = self.tally_group(share).await {
                        tracing::info!(group = %share.id(), %error, "indexing crossings for reports will be retried");
                        tokio::time::sleep(RETRY).await;
                    }
                }
            }
        };
        let _: Option<()> = stopping.run_until_cancelled(work).await;
    }

    async fn tally_group(&self, share: &Share) -> Result<(), ApiError> {
        if !share.group().leads() {
            return Ok(());
        }
        let (level, slots) = share.read(|state| Ok((state.level()?, state.untallied(share.slots())?)))?;
        // Below this level, an older node can still write a crossing without a token.
        if !level.has(Feature::Reports) || slots.is_empty() {
            return Ok(());
        }
        let (mut command, mut read) = (TallyCrossings::default(), 0);
        for slot in slots.iter() {
            let mut after = None;
            loop {
                read += self.missing_tokens(share, slot, &mut after, &mut command.tokens)?;
                if after.is_none() {
                    command.completes = command.completes.iter().chain([slot]).collect();
                }
                if read >= PAGE {
                    read = 0;
                    propose(share, std::mem::take(&mut command)).await?;
                    tokio::time::sleep(PAUSE).await;
                }
                if after.is_none() {
                    break;
                }
            }
        }
        propose(share, command).await
    }

    /// Reads a page and returns its length. `after` becomes None at the end of the slot.
    fn missing_tokens(
        &self,
        share: &Share,
        slot: SlotId,
        after: &mut Option<RecordId>,
        tokens: &mut Vec<(RecordId, Token)>,
    ) -> Result<usize, ApiError> {
        let page = share.read(|state| state.slot_records(CROSSINGS, slot, *after, PAGE))?;
        *after = page.rows.last().filter(|_| page.cut).map(|last| last.header.id);
        for record in page.rows.iter().filter(|it| is_counted(&it.header) && token_of(&it.header).is_none()) {
            let crossing: Crossing = self.decrypt_as(record)?;
            tokens.push((record.header.id, self.keys().ring().tally(&crossing, &record.header.owner)));
        }
        Ok(page.rows.len())
    }
}

async fn propose(share: &Share, command: TallyCrossings) -> Result<(), ApiError> {
    if command == TallyCrossings::default() {
        return Ok(());
    }
    match share.group().propose(&of_the_cluster(Command::TallyCrossings(command)), DEADLINE).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
