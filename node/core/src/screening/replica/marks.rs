//! Marks the hits that an override applies to.

use model::access::admit::Seen;
use model::base::known_bugs::{KnownBug, planted};
use model::records::lookout::Lookout;
use model::screening::overrides::{Mark, MarkTold, Override, OverrideHeader, StoredOverride, may_be_told_apart};
use model::screening::screen::{Hit, Query};
use raft::storage;
use tokio::time::Instant;

use super::hits::{Judge, Kept};
use crate::runtime::error::ApiError;
use crate::screening::query::ScreeningQuery;

impl Judge {
    /// Marks the hits that an override applies to, reading lookout and overrides from one snapshot. For a lookout shown
    /// only because it is on primary, the mark says that an override exists, which lets an innocent traveller pass, but
    /// not its reason or author.
    pub(super) fn mark(
        &self,
        kept: &dyn Kept,
        screening: &ScreeningQuery,
        query: &Query,
        until: Instant,
        hits: &mut [Hit],
    ) -> storage::Result<Result<(), ApiError>> {
        let at = screening.at;
        if !may_be_told_apart(query) {
            return Ok(Ok(()));
        }
        for hit in hits {
            let mut in_force_overrides = kept.overrides(hit.id)?;
            in_force_overrides.retain(|stored| stored.header.in_force(at) || planted(KnownBug::EndedOverrideApplies));
            if in_force_overrides.is_empty() {
                continue;
            }
            if Instant::now() >= until {
                return Ok(Err(self.too_slow()));
            }
            let Some(record) = kept.in_force(hit.id)? else { continue };
            let on_primary = record.presence(at).on_primary;
            let marked = match screening.visibility.show(record, on_primary) {
                Seen::Full(record) => self.open(record.get()),
                Seen::Primary(record) => record.minimal(|record| self.open(record)),
                Seen::Nothing => continue,
            };
            let shows_details = !hit.minimal;
            match marked
                .and_then(|opened| self.mark_of(&opened.lookout, in_force_overrides, screening, query, shows_details))
            {
                Ok(mark) => hit.overridden = mark,
                Err(error) => return Ok(Err(error)),
            }
        }
        Ok(Ok(()))
    }

    /// The first of a lookout's overrides that applies for every one of the query's alternative dates and
    /// nationalities.
    fn mark_of(
        &self,
        lookout: &Lookout,
        in_force_overrides: Vec<StoredOverride>,
        screening: &ScreeningQuery,
        query: &Query,
        shows_details: bool,
    ) -> Result<Option<Mark>, ApiError> {
        for stored in in_force_overrides {
            let opened = self.records.decrypt_override(&stored)?;
            let applies = screening.variants(query).all(|query| opened.applies(lookout, &query, screening.at));
            if applies || planted(KnownBug::OverrideOfAnybody) {
                let OverrideHeader { id, recorded, agency, .. } = stored.header;
                let Override { reason, expires, .. } = opened.content;
                let told = shows_details.then_some(MarkTold { reason, recorded_by: recorded.by, agency });
                return Ok(Some(Mark { id, expires, told }));
            }
        }
        Ok(None)
    }
}
