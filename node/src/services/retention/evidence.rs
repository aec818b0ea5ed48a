//! What keeps an expired audit key. Events cannot be re-encrypted, so the key stays while any of them is still needed.

use model::audit::found_by::FoundBy;
use model::audit::subject::Subject;
use model::data_key::{KeySet, Month};
use model::disclosure::ledger::Way;
use model::error::Invalid;
use model::ids::RecordId;
use model::limits::PAGE_MAX;
use model::records::case::Day;
use model::storage::tables::{DATA_KEYS, LEAVES};
use raft::group::Group;

use super::Result;
use crate::gate::Admitted;
use crate::records::survey::{START, Survey};
use crate::services::Api;

const AUDIT_TERM_MONTHS: u16 = 25 * 12;

/// The events of one audit log that may be under a key.
struct Events<'a> {
    api: &'a Api,
    admitted: &'a Admitted,
    log: &'a Group,
    key: u32,
    indexes: std::ops::Range<u64>,
}

impl Events<'_> {
    /// Whether an event under the key is found by `ways` and is needed, given the records that it disclosed.
    fn any(&self, ways: &[FoundBy], is_needed: &dyn Fn(Vec<RecordId>) -> Result<bool>) -> Result<bool> {
        let mut from = self.indexes.start;
        while let Some(&index) = self.log.read(|state| state.leaves_found(ways, from, 1))?.rows.first()
            && self.indexes.contains(&index)
        {
            self.admitted.left()?;
            from = index + 1;
            let leaf = self.log.read(|state| LEAVES.get(state.0, &index))?;
            if let Some(leaf) = leaf.filter(|leaf| leaf.payload.as_ref().is_some_and(|it| it.key == self.key)) {
                let disclosure = self.api.opened(index, &leaf)?.1.and_then(|payload| payload.disclosure);
                if is_needed(disclosure.iter().flat_map(|it| &it.records).map(|it| RecordId(it.id)).collect())? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn are_needed(&self, survey: &Survey) -> Result<bool> {
        let (ring, mut after) = (survey.records.keys().ring(), START.1);
        loop {
            let page = survey.holds(None, after, PAGE_MAX)?;
            let Some((last, _)) = page.last() else { break };
            after = *last;
            for &(id, _) in page.iter().filter(|(_, row)| !row.holds.is_empty()) {
                if self.any(&[FoundBy::Changed(id), FoundBy::Token(ring.asked(&Subject::Record(id)))], &|_| Ok(true))? {
                    return Ok(true);
                }
            }
        }
        self.any(&[FoundBy::Token(ring.disclosed(&Way::All))], &|disclosed| {
            disclosed.into_iter().try_fold(false, |exists, id| Ok(exists || survey.record(id)?.is_some()))
        })
    }
}

impl Api {
    /// Refuses an audit key whose events concern a held record, or account for a disclosure of a record that still exists.
    pub(super) async fn refuse_needed_evidence(&self, admitted: &Admitted, key: u32) -> Result<()> {
        let schedule = self.current_schedule(admitted).await?;
        let stored = self.directory(admitted, |state| DATA_KEYS.get(state.0, &key)).await?;
        let bucket =
            stored.map(|it| it.bucket).filter(|it| it.set == KeySet::Audit && it.has_expired(admitted.at, &schedule));
        let Some(bucket) = bucket else { return Ok(()) };
        for log in Vec::from_iter(self.0.groups.audit()) {
            log.linearize(admitted.left()?).await?;
        }
        // The month in which it was used and one on either side, for clock skew and late islands.
        let first = Day::read("key", &format!("{}-01", Month(bucket.expires.0.saturating_sub(AUDIT_TERM_MONTHS + 1))))?;
        let (api, caller, start, end) = (self.clone(), admitted.clone(), first.start(), first.plus_months(3).start());
        let check = move |survey: &Survey| -> Result<()> {
            for log in api.0.groups.audit() {
                let indexes = log.read(|state| Ok(state.first_leaf_at(start)?..state.first_leaf_at(end)?))?;
                if (Events { api: &api, admitted: &caller, log, key, indexes }).are_needed(survey)? {
                    let reason = "protects events about a held record, or disclosures of a record that still exists";
                    return Err(Invalid::new("key", reason.into()).into());
                }
            }
            Ok(())
        };
        self.survey_retention(admitted, Day::of(admitted.at), check).await
    }
}
