//! Clears a match, and withdraws that decision.

use model::base::error::Invalid;
use model::base::text::text;
use model::command::Changed;
use model::screening::cleared::{Cleared, KEPT_YEARS, NOTE_CHARS_MAX};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::records::entries::{Batch, Expect};
use node_core::runtime::error::ApiError;
use node_core::services::reading::require_visible;
use node_core::services::requests::request_id;
use node_core::services::requests::terms::stated;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1 as message;

use super::{CLEAR, ClearedMatchService, Match, WITHDRAW, collection, person};

const NEEDS_SECOND: &str = "The row has a birth date or number of the listed entry, so colleagues see the match as open until one clears it too.";

/// Adds the match's key to the request's audit terms, so that all events about one match can be found together.
fn with_match_key(admitted: &Admitted, found: &Match) -> Admitted {
    let mut admitted = admitted.clone();
    admitted.terms.extend(stated([("cleared_match", found.key.clone())]));
    admitted
}

/// The response always has version 1, because the entry's real version would reveal other agencies' writes to its slot.
fn answer(changed: Changed, warnings: Vec<message::Warning>) -> Released<message::ChangeResponse> {
    Released::by_outbox(&Changed { version: 1, ..changed }, warnings)
}

impl ClearedMatchService {
    pub(super) async fn clear_match(
        &self,
        admitted: &Admitted,
        request: message::ClearMatchRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id, request_bytes) = (request_id(&request.request_id)?, request.encode_to_vec());
        let by = person(admitted).ok_or(ApiError::NotAPerson)?.to_owned();
        text("note", &request.note, NOTE_CHARS_MAX, false)?;
        let found = self.read_match(admitted, request.row.unwrap_or_default())?;
        let newest = self.reader.get_visible(admitted, found.lookout).await?;
        let lookout = self.records.decrypt_lookout(newest.get())?;
        let listed = self.listed_digest(&lookout);
        if newest.get().header.version != found.version {
            let seen = self.store.version(DATASET, found.lookout, found.version).await?;
            let seen = require_visible(&admitted.visibility, seen)?;
            if self.listed_digest(&self.records.decrypt_lookout(seen.get())?) != listed {
                let reason = "has changed since the row was screened; screen it again";
                return Err(Invalid::new("lookout", reason.into()).into());
            }
        }

        let decisions = collection(admitted);
        self.entries.catch_up(decisions, admitted.left()?).await?;
        let entry = self.entries.get(decisions, &found.key).await?;
        let earlier = entry.as_ref().map(|entry| entry.json::<Cleared>()).transpose()?;
        let generation = self.generation()?;
        let cleared = Cleared { listed, by, at: admitted.at, note: request.note, also_by: None, generation };
        let cleared = cleared.replacing(earlier);
        let (mut batch, expires) = (Batch::default(), Some(admitted.at.years_later(KEPT_YEARS)));
        batch.put_json(decisions, &found.key, Expect::unchanged(entry.as_ref()), &cleared, expires)?;
        let audited = with_match_key(admitted, &found);
        let changed = self.writer.write_entries_audited(&audited, CLEAR.kind, id, &request_bytes, batch).await?;
        let mut warnings = Vec::new();
        if !cleared.applies(None, found.row.is_close_to(&lookout)) {
            warnings.push(message::Warning { field: "row".into(), text: NEEDS_SECOND.into() });
        }
        Ok(answer(changed, warnings))
    }

    pub(super) async fn withdraw_match(
        &self,
        admitted: &Admitted,
        request: message::WithdrawClearedMatchRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id, request_bytes) = (request_id(&request.request_id)?, request.encode_to_vec());
        person(admitted).ok_or(ApiError::NotAPerson)?;
        let found = self.read_match(admitted, request.row.unwrap_or_default())?;
        self.reader.get_visible(admitted, found.lookout).await?;
        let (mut batch, audited) = (Batch::default(), with_match_key(admitted, &found));
        batch.delete(collection(admitted), &found.key, Expect::Any);
        let changed = self.writer.write_entries_audited(&audited, WITHDRAW.kind, id, &request_bytes, batch).await?;
        Ok(answer(changed, Vec::new()))
    }
}
