//! The trial of a lookout: screens the same past travellers before and after a change, and lists the differences.

use std::collections::BTreeSet;

use model::access::admit::Hidden;
use model::access::function::Function;
use model::base::error::Invalid;
use model::base::ids::{Purpose, SourceList};
use model::base::limits::{LOOK_BACK_DAYS, LOOK_BACK_DAYS_MAX};
use model::base::time::UnixMillis;
use model::records::lookout::Lookout;
use model::records::record::{RecordHeader, RecordKind, StoredRecord};
use model::screening::overrides::approval::Opened;
use model::screening::primary::Cause;
use node_core::gate::{Admitted, PRIMARY};
use node_core::records::DATASET;
use node_core::runtime::error::ApiError;
use node_core::services::writing::handlers::Reply;
use proto::convert::{lookout_from, unmask_lookout};
use proto::v1 as message;

use super::answer::{Gaps, Page, Shown};
use super::lane::{OnPrimary, Outcome, refers, result_of};
use super::visit::{Visit, with_repeats};
use super::{DAY_MS, candidates, check_audited, trial_call};
use crate::inquiries::InquiryService;
use crate::lookouts::LookoutService;

/// What a change does to one traveller. Rows of a higher value come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Effect {
    Unchanged,
    Changed,
    Stopped,
    Released,
}

impl Effect {
    fn of(before: &BTreeSet<Cause>, after: &BTreeSet<Cause>) -> Self {
        match (refers(before), refers(after)) {
            (true, false) => Self::Released,
            (false, true) => Self::Stopped,
            _ if before == after => Self::Unchanged,
            _ => Self::Changed,
        }
    }

    fn code(self) -> &'static str {
        match self {
            Self::Unchanged => "unchanged",
            Self::Changed => "changed",
            Self::Stopped => "stopped",
            Self::Released => "released",
        }
    }
}

/// A traveller's match before and after the change; at least one is set.
struct Compared {
    before: Option<Outcome>,
    after: Option<Outcome>,
}

impl Compared {
    fn effect(&self) -> Effect {
        let causes = |outcome: &Option<Outcome>| outcome.as_ref().map(|it| it.causes.clone()).unwrap_or_default();
        Effect::of(&causes(&self.before), &causes(&self.after))
    }

    fn row(self, traveller: message::LookoutTraveller) -> message::LookoutTrialRow {
        let effect = self.effect().code().to_string();
        let [before, after] = [&self.before, &self.after].map(|it| result_of(&it.as_ref()?.causes));
        let (score, sentence) =
            self.after.or(self.before).map(|it| (it.score.fraction(), it.sentence)).unwrap_or_default();
        message::LookoutTrialRow { traveller: Some(traveller), effect, before, after, score, sentence }
    }
}

/// What lanes show of a lookout before and after a change. None: lanes do not show it at all.
struct Change {
    baseline: &'static str,
    before: Option<Lookout>,
    after: Option<Lookout>,
    stored: Option<RecordHeader>,
    overrides: Vec<Opened>,
}

impl Change {
    fn adding(lookout: Lookout) -> Self {
        Self { baseline: "nothing", before: None, after: Some(lookout), stored: None, overrides: Vec::new() }
    }

    /// The visits that either version matches, under today's policies and overrides.
    fn screen(
        &self,
        inquiries: &InquiryService,
        reader: &Admitted,
        visits: Vec<Visit>,
    ) -> Result<Vec<(Visit, Compared)>, ApiError> {
        let (rules, tables) = (inquiries.searcher.rules(Purpose::new(PRIMARY)?)?, &*inquiries.tables);
        let list: Option<&SourceList> = self.stored.as_ref().and_then(|it| it.source.as_ref()).map(|it| &it.list);
        let before = self.before.as_ref().map(|it| OnPrimary::new(it, list, &self.overrides, tables));
        let after = self.after.as_ref().map(|it| OnPrimary::new(it, list, &self.overrides, tables));
        let mut matched = Vec::new();
        for visit in visits {
            reader.left()?;
            let query = visit.input.screening_query(reader.at, &rules, &reader.visibility, tables).with_possible();
            let [before, after] = [&before, &after].map(|version| version.as_ref()?.screen(&query));
            if before.is_some() || after.is_some() {
                matched.push((visit, Compared { before, after }));
            }
        }
        Ok(matched)
    }

    async fn run(
        self,
        inquiries: InquiryService,
        reader: Admitted,
        from: UnixMillis,
        page: Page,
    ) -> Result<(message::LookoutTrialResponse, Shown), ApiError> {
        let (mut gaps, mut shown) = (Gaps::default(), Shown::default());
        let versions = Vec::from_iter(self.before.iter().chain(&self.after));
        let id = self.stored.as_ref().map(|header| header.id);
        let visits = candidates::visits(&inquiries, &reader, id, versions.as_slice(), from, &mut gaps).await?;
        let mut body = message::LookoutTrialResponse {
            baseline: self.baseline.to_string(),
            version: self.stored.as_ref().map_or(0, |header| header.version),
            since: from.rfc3339_seconds(),
            unchecked: gaps.0,
            ..Default::default()
        };
        let mut rows = Vec::new();
        for (visit, compared, is_repeated) in with_repeats(self.screen(&inquiries, &reader, visits)?) {
            let effect = compared.effect();
            let count = match effect {
                _ if is_repeated => continue,
                Effect::Unchanged => &mut body.unchanged,
                Effect::Changed => &mut body.changed,
                Effect::Stopped => &mut body.stopped,
                Effect::Released => &mut body.released,
            };
            *count += 1;
            if effect != Effect::Unchanged {
                rows.push((visit.position(effect as u8), (visit, compared)));
            }
        }
        let (rows, next_page_token) = page.cut(&inquiries.records, rows)?;
        for (visit, compared) in rows {
            let crossings = inquiries.history.crossings_of_encounter(&reader, visit.encounter).await?;
            body.rows.push(compared.row(visit.show(&crossings, &mut shown)));
        }
        body.next_page_token = next_page_token;
        Ok((body, shown))
    }
}

fn content_of(lookout: message::Lookout) -> Result<Lookout, Invalid> {
    lookout_from(lookout).map_err(|error| error.within("lookout"))
}

impl LookoutService {
    pub(super) async fn run_trial(
        &self,
        admitted: &Admitted,
        request: message::LookoutTrialRequest,
    ) -> Reply<message::LookoutTrialResponse> {
        let (call, page) = (trial_call(&request), Page::read(&self.records, request.page_size, &request.page_token)?);
        let days = match request.days {
            0 => LOOK_BACK_DAYS,
            days @ ..=LOOK_BACK_DAYS_MAX => days,
            days => {
                return Err(Invalid::new("days", format!("is {days}, at most {LOOK_BACK_DAYS_MAX} are allowed")).into());
            }
        };
        check_audited(request.lookout.as_ref())?;
        let change = match (request.id.as_str(), request.lookout) {
            ("", None) => return Err(Invalid::new("id", "is missing: give a lookout's ID or content".into()).into()),
            ("", Some(lookout)) => {
                self.also_with(admitted, Function::LookoutCreate)?;
                Change::adding(content_of(lookout)?)
            }
            (id, unsaved) => Box::pin(self.change_of_stored(admitted, id, unsaved)).await?,
        };
        // Counts that lack a records group would mislead, so the call fails without one.
        self.shards.current(admitted).await?;
        let (id, from) = (change.stored.as_ref().map(|it| it.id), admitted.at.before(u64::from(days) * DAY_MS));
        let run = move |inquiries: InquiryService, reader: Admitted| change.run(inquiries, reader, from, page);
        let (body, shown) = self.inquiries.run_in_background(admitted, run).await?;
        self.requests.release(admitted, shown.answer(call, admitted, id, body)).await
    }

    async fn change_of_stored(
        &self,
        admitted: &Admitted,
        id: &str,
        unsaved: Option<message::Lookout>,
    ) -> Result<Change, ApiError> {
        let viewer = self.also_with(admitted, Function::RecordView)?;
        let record = self.reader.read_record(&viewer, RecordKind::Lookout, id, 0).await?.into_inner();
        // Disclosures are accounted for by the call's own visibility, so that must admit the lookout too.
        let record = admitted.visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)?.into_inner();
        let in_force = self.records.decrypt_lookout(&record)?;
        let mut change = match unsaved {
            Some(mut unsaved) => {
                self.also_with(admitted, Function::LookoutUpdate)?;
                unmask_lookout(&mut unsaved, &in_force);
                Change { baseline: "in-force", before: Some(in_force), ..Change::adding(content_of(unsaved)?) }
            }
            None => self.change_on_approval(admitted, &record, in_force).await?,
        };
        if !record.header.life.presence(admitted.at).on_primary {
            (change.baseline, change.before) = ("nothing", None);
        }
        for stored in self.store.overrides(DATASET, record.header.id).await? {
            if stored.header.in_force(admitted.at) {
                change.overrides.push(self.records.decrypt_override(&stored)?);
            }
        }
        change.stored = Some(record.header);
        Ok(change)
    }

    /// The change that an approver decides on. If there is a pending edit, which only the owning agency sees, it is
    /// that edit including the additions already in force. Otherwise it is the addition of the whole lookout.
    async fn change_on_approval(
        &self,
        admitted: &Admitted,
        record: &StoredRecord,
        in_force: Lookout,
    ) -> Result<Change, ApiError> {
        let edit = if record.header.owner == admitted.caller.agency { self.pending_edit(record).await? } else { None };
        let Some(edit) = edit else { return Ok(Change::adding(in_force)) };
        let approved = match edit.approved {
            Some(version) => self.store.version(DATASET, edit.id, version).await?,
            None => None,
        };
        let before = match approved {
            Some(approved) => self.records.decrypt_lookout(&approved)?,
            None => in_force,
        };
        let mut change = Change::adding(self.records.open_proposal(&edit)?.lookout);
        (change.baseline, change.before) = ("approved", Some(before));
        if edit.proposal.off_primary {
            change.after = None;
        }
        Ok(change)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_effect_depends_on_the_referral_and_the_officers_instructions() {
        let effect = |before: &[Cause], after: &[Cause]| {
            Effect::of(&before.iter().copied().collect(), &after.iter().copied().collect())
        };
        assert_eq!(effect(&[], &[Cause::Lookout]), Effect::Stopped);
        assert_eq!(effect(&[Cause::Overridden], &[Cause::Lookout]), Effect::Stopped);
        assert_eq!(effect(&[Cause::ArmedAndDangerous], &[Cause::Information]), Effect::Released);
        assert_eq!(effect(&[Cause::ArmedAndDangerous], &[Cause::PossiblyArmed]), Effect::Released);
        assert_eq!(effect(&[Cause::ArmedAndDangerous], &[Cause::Lookout]), Effect::Changed);
        assert_eq!(effect(&[Cause::Lookout], &[Cause::Information, Cause::DocumentStolen]), Effect::Changed);
        assert_eq!(effect(&[], &[Cause::Information]), Effect::Changed);
        assert_eq!(effect(&[Cause::Lookout], &[Cause::Lookout]), Effect::Unchanged);
    }
}
