//! Finds the matches that are hidden from the caller, for the audit log only (F60). It runs after the hits are found,
//! on the same snapshot and with the same scoring. It never changes or fails an answer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::access::admit::Hidden;
use model::access::grants::visible;
use model::audit::denied::DeniedRecord;
use model::base::ids::RecordId;
use model::base::limits::DENIED_MAX;
use model::records::record::StoredRecord;
use model::screening::screen::Score;
use raft::storage;
use search::{Best, Candidate, IndexError, Lead, Leads, Sought, Views};
use tokio::time::Instant;

use super::hits::{Judged, Judging, Source};
use crate::screening::query::ScreeningQuery;

/// The longest that this delays an answer. Records not scored by then are not audited.
pub(super) const SEARCH_MAX: Duration = Duration::from_millis(50);

/// The records that would be hits if the caller saw them: the best `DENIED_MAX`, and perhaps others. `views` has one
/// element for each source, or is empty; `leads` has one for each search, and gains the hidden leads of level 4.
pub(super) fn denied<'a>(
    screening: &ScreeningQuery,
    sources: &[Source<'_>],
    views: &'a [Views],
    leads: &mut [Leads<'a>],
    until: Instant,
) -> storage::Result<Vec<DeniedRecord>> {
    let (mut denied, mut best, mut seen) = (Vec::new(), Best::new(DENIED_MAX), BTreeSet::new());
    let has_time_left = || Instant::now() < until;
    for (mut judging, leads) in Judging::all(screening, &sources[0].judge.tables).into_iter().zip(leads) {
        match leads.add_hidden(views, &judging.search.prepared, screening.visibility.sought(), &has_time_left) {
            Ok(()) | Err(IndexError::GivenUp) => {}
            Err(error) => tracing::error!(%error, "cannot search the level 4 index for the audit log"),
        }
        // The index offers all of an owner's level 1 lookouts to a caller who was granted one of its lists.
        let may_be_hidden = |lead: &&Lead| match screening.visibility.sought() {
            Sought::Of(grants) => grants.has_lists() && !visible(grants, leads.labels(lead)),
            Sought::All => false,
        };
        let offered = Vec::from_iter(leads.shown.iter().filter(may_be_hidden).copied());
        for (group, source) in sources.iter().enumerate() {
            let hidden = leads
                .hidden
                .iter()
                .chain(&offered)
                .filter(|lead| lead.group == group && source.queued.binary_search(&lead.id).is_err());
            let hidden: BTreeMap<RecordId, Lead> = hidden.map(|lead| (lead.id, *lead)).collect();
            let found: Vec<Candidate> = hidden.values().copied().map(Candidate::from).collect();
            for candidate in source.candidates(judging.search, found)? {
                if !best.may_take(candidate) || !has_time_left() {
                    break;
                }
                if let Some(lead) = hidden.get(&candidate.id)
                    && leads
                        .score(*lead, &mut judging.scorer, screening.calibration())
                        .is_none_or(|it| !best.may_take(it.into()))
                {
                    continue;
                }
                let withheld =
                    source.kept.in_force(candidate.id)?.and_then(|record| screening.visibility.withhold(record));
                let Some(withheld) = withheld else { continue };
                // Skip a record that cannot be decrypted. That error may fail only the answer of a caller who can see
                // the record.
                let judged =
                    withheld.for_the_audit(|record| source.judge.judge(&mut judging, record, None, source.queued));
                if let Ok(Some(Judged { hit, .. })) = judged
                    && seen.insert(hit.id)
                {
                    best.take(hit.id, hit.score);
                    denied.push(DeniedRecord::new(hit.id, hit.version, hit.score, withheld.denial()));
                }
            }
        }
    }
    Ok(denied)
}

/// The audit entry for a record outside the index, if it is hidden from the caller and has a score.
pub fn denied_record(
    screening: &ScreeningQuery,
    record: Hidden<StoredRecord>,
    score: impl FnOnce(&StoredRecord) -> Option<Score>,
) -> Option<DeniedRecord> {
    let withheld = screening.visibility.withhold(record)?;
    let (id, version, score) =
        withheld.for_the_audit(|record| Some((record.header.id, record.header.version, score(record)?)))?;
    Some(DeniedRecord::new(id, version, score, withheld.denial()))
}
