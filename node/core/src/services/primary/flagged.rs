//! A port's corrections and decisions against the advice, for its supervisors. They are found by review marks in their
//! audit events, so offline and deferred decisions are found too.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::audit::event::{EventPayload, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::review::{Objection, ReviewMark};
use model::base::error::Invalid;
use model::base::limits::LIST_LOOKED_AT_MAX;
use proto::v1 as message;

use crate::audit::Unreleased;
use crate::gate::Admitted;
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::primary::FLAGGED;
use crate::services::primary::dispose::Dispositions;
use crate::services::primary::queries::{bytes_of, positions_of};
use crate::services::reading::audit_reference;
use crate::services::requests::page_size;
use crate::services::shards::log_reads::Order;
use crate::services::shards::logs::MergedLeaf;
use crate::services::writing::handlers::Reply;

/// How far back the list goes.
const PERIOD_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

impl Dispositions {
    pub(super) async fn list_flagged(
        &self,
        admitted: &Admitted,
        request: message::FlaggedCrossingsRequest,
    ) -> Reply<message::FlaggedCrossingsResponse> {
        // The advice can stem from a restricted lookout, so it is shown only to callers who would get it at this port's
        // lanes.
        for function in [Function::CaseApprove, Function::PrimaryQuery] {
            self.gate.with_function(admitted, function).ok_or_else(|| admitted.also_needs(function))?;
        }
        if !self.supervises(admitted) {
            return Err(ApiError::only_for("accounts of the category supervisor"));
        }
        let (size, caller, logs) =
            (page_size(request.page_size)?, &admitted.caller, self.shards.current_logs(admitted).await?);
        let mut ranges = logs.within(Some(admitted.at.before(PERIOD_MS)), None).await?;
        if !request.page_token.is_empty() {
            let before = self.records.decrypt_page_token(&request.page_token).and_then(|bytes| positions_of(&bytes));
            let before = before.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?;
            ranges = ranges.into_iter().zip(before).map(|(all, before)| all.start..all.end.min(before)).collect();
        }
        self.store.catch_up(None, admitted.left()?).await?;
        let token = self.records.keys().ring().position(&ReviewMark::list(caller.agency.as_str(), &caller.port));
        let ways = [FoundBy::Token(token)];
        let mut reading = logs.read(&ways, ranges, Order::NewestFirst);
        let (mut crossings, mut results, mut seen, mut looked_at) = (Vec::new(), Vec::new(), BTreeSet::new(), 0);
        let next = loop {
            let positions = reading.places();
            let Some(MergedLeaf { index, stored, .. }) = reading.next().await? else { break None };
            if crossings.len() >= size || looked_at >= LIST_LOOKED_AT_MAX {
                break Some(positions);
            }
            looked_at += 1;
            let (leaf, payload) = self.reader.decrypt_event(index, &stored)?;
            let took_place = matches!(leaf.header.verdict(), Some(Verdict::Changed | Verdict::Begun));
            let marks = Vec::from_iter(payload.iter().filter(|_| took_place).flat_map(ReviewMark::with_objections));
            for (mark, objection) in marks {
                // A decision can have several events.
                if seen.insert((mark.crossing, mark.version))
                    && let Some(row) = self.flagged_crossing(admitted, &mark, objection).await?
                    && (row.without_reason || !request.without_reason)
                {
                    results.push(audit_reference(mark.crossing, mark.version));
                    crossings.push(row);
                }
            }
        };
        let next_page_token =
            next.map(|next| self.records.encrypt_page_token(&bytes_of(&next))).transpose()?.unwrap_or_default();
        let body =
            message::FlaggedCrossingsResponse { crossings, next_page_token, behind: logs.lagging_names(), audit: None };
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(FLAGGED.kind), payload)).await
    }

    /// None if the crossing is hidden, purged or not delivered yet.
    async fn flagged_crossing(
        &self,
        admitted: &Admitted,
        mark: &ReviewMark,
        objection: Option<Objection>,
    ) -> Result<Option<message::FlaggedCrossing>, ApiError> {
        let wanted = [None, Some(mark.version)].map(|version| (CROSSINGS, mark.crossing, version));
        let mut records = self.store.get_many(&wanted).await?.into_iter();
        let Some((newest, marked)) = records.next().flatten().zip(records.next().flatten()) else { return Ok(None) };
        let Some(version) = self.crossing_version(admitted, marked, false).await? else { return Ok(None) };
        Ok(Some(message::FlaggedCrossing {
            advice: mark.advice.map(|it| it.code()).or(objection.map(|it| it.code())).unwrap_or_default().into(),
            without_reason: version.reason.is_empty()
                && version.crossing.as_ref().is_some_and(|it| it.comment.is_empty()),
            corrected_since: newest.header.version > mark.version,
            version: Some(version),
        }))
    }
}
