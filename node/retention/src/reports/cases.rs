//! Counts the cases that the caller may see.

use model::access::function::Function;
use model::base::time::UnixMillis;
use model::records::case::i94::AdmitUntil;
use model::records::case::{Case, CaseKey, Day, Details};
use model::records::record::{RecordHeader, RecordKind};
use model::records::report::{Query, ReportKind};
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use search::script::{Role, Script, role};

use crate::reports::Run;
use crate::reports::local::{LocalPeriod, lane_of};

const RESULTS_ONLY: &str = "You may see only the disposition of some inspections, so no other figure includes them. \
    The rest needs secondary-inspect or case-approve in the owning agency.";
const NO_REDRESS: &str = "Your account lacks the function redress-case, so no request is counted.";

/// Where the cases of a report are found.
pub(super) struct Candidates {
    pub kind: RecordKind,
    pub keys: Vec<CaseKey>,
    pub created: (Option<UnixMillis>, Option<UnixMillis>),
}

impl Candidates {
    pub fn of(query: &Query, local: Option<&LocalPeriod>) -> Self {
        let Query { kind: report, port, first, last, .. } = query;
        // The creation times to search for cases that count on a day entered by an officer. That day is local, so start
        // one day early. The case may be recorded any time later, so there is no end.
        let entered = (Some(Day(first.0.saturating_sub(1)).start()), None);
        let (from, to) = local.map_or((first.start(), last.plus(1).start()), |it| (it.from, it.to));
        let (kind, created) = match report {
            ReportKind::Traffic
            | ReportKind::Referrals
            | ReportKind::Waits
            | ReportKind::Lookouts
            | ReportKind::FalseMatches => (RecordKind::Secondary, (Some(from), Some(to))),
            ReportKind::Seizures => (RecordKind::Seizure, entered),
            ReportKind::Redress => (RecordKind::Redress, entered),
            ReportKind::Overstays => (RecordKind::I94, (None, None)),
        };
        let keys = match report {
            ReportKind::Overstays => CaseKey::overdue(last.plus(1)),
            ReportKind::Lookouts => vec![CaseKey::list(kind, None, false)],
            _ => vec![CaseKey::list(kind, port.as_ref(), false)],
        };
        Self { kind, keys, created }
    }
}

impl Run {
    pub(super) async fn count_cases(&mut self) -> Result<(), ApiError> {
        let period = self.local.as_ref().map(|it| &it.period);
        let Candidates { kind, keys, created } = Candidates::of(&self.sheet.query, period);
        let (service, admitted) = (self.service.clone(), self.admitted.clone());
        let gate = &service.gate;
        if kind == RecordKind::Redress && gate.authority().is_some() && !gate.may_use(&admitted, Function::RedressCase)
        {
            self.notes.insert(NO_REDRESS.into());
            return Ok(());
        }
        if !self.can_read_dataset(kind.spec().dataset) {
            return Ok(());
        }
        // One key at a time, because a walk reads ahead under each of its keys.
        for key in keys.chunks(1) {
            let mut walk = service.case_reader.walk_cases(&admitted, key, created);
            while let Some(row) = walk.next_row().await? {
                self.in_time()?;
                if let Some(seen) = walk.open(row).await? {
                    self.count_case(seen).await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn count_case(&mut self, mut seen: SeenCase) -> Result<(), ApiError> {
        if let Details::I94(i94) = &seen.case.details {
            if !matches!(i94.until, Some(AdmitUntil::Day(day)) if self.sheet.query.covers(&seen.case.port, day)) {
                return Ok(());
            }
            seen = self.service.case_reader.with_departure(&self.admitted, seen).await?;
        }
        let (lane, now) = (lane_of(&seen).to_owned(), self.admitted.at);
        let SeenCase { header, case, result_only, .. } = seen;
        let at = header.created.at;
        if result_only {
            self.notes.insert(RESULTS_ONLY.into());
        }
        match (self.sheet.query.kind, result_only) {
            (ReportKind::Referrals, true) => self.add(at, &lane, |sheet| sheet.add_result(&header, &case)),
            (_, true) => {}
            (ReportKind::Lookouts | ReportKind::FalseMatches, false) => self.count_matches(&header, &case)?,
            (ReportKind::Overstays, false) => {
                self.sheet.add_stay(
                    &header,
                    &case,
                    self.service.case_reader.port_zones()?.day(&case.port, self.admitted.at),
                );
            }
            (_, false) => self.add(at, &lane, |sheet| sheet.add_case(&header, &case, now)),
        }
        Ok(())
    }

    fn count_matches(&mut self, header: &RecordHeader, case: &Case) -> Result<(), ApiError> {
        let Details::Secondary(inspection) = &case.details else { return Ok(()) };
        let script = script_of(inspection.crossing.name.as_deref().unwrap_or_default());
        for it in &case.matches {
            let lookout = match self.lookouts.remove(&it.lookout) {
                Some(known) => known,
                None => self.service.store.watched(it.lookout, None)?.and_then(|it| Some(self.visible(it)?.header)),
            };
            if let Some(lookout) = &lookout {
                self.sheet.add_match((header, case), it, lookout, &script);
            }
            self.lookouts.insert(it.lookout, lookout);
        }
        Ok(())
    }
}

/// The script of most of a name's letters.
fn script_of(name: &str) -> String {
    let letters = name.chars().filter(|it| it.is_alphabetic() && matches!(role(*it), Role::Letter));
    let scripts: Vec<Script> = letters.map(Script::of).collect();
    let main = scripts.iter().max_by_key(|script| scripts.iter().filter(|other| other == script).count());
    main.map_or_else(|| "no-name".into(), |script| format!("{script:?}").to_lowercase())
}
