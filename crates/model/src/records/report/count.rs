//! What each kind of record adds to a report.

use std::collections::BTreeSet;

use super::sheet::Position;
use super::{Counts, Figure, Grouping, ReportKind, Sheet};
use crate::base::time::UnixMillis;
use crate::records::case::i94::AdmitUntil;
use crate::records::case::redress::Redress;
use crate::records::case::secondary::{LANE, Secondary, SpecialOutcome};
use crate::records::case::seizure::{ItemKind, Seizure};
use crate::records::case::{Case, CaseState, Day, Details, Match, MatchVerdict, StepKind};
use crate::records::checkpoint::is_stop;
use crate::records::crossing::{Crossing, Direction};
use crate::records::disposition::Disposition;
use crate::records::record::RecordHeader;

fn referral(crossing: &Crossing) -> &str {
    crossing.referral.as_deref().unwrap_or("not-stated")
}

/// The port, day and category that select the report row for an inspection.
fn referred<'a>(header: &'a RecordHeader, case: &'a Case, category: &'a str) -> Position<'a> {
    Position { header, port: &case.port, day: Day::of(header.created.at), category }
}

fn add_outcome(counts: &mut Counts, case: &Case, inspection: &Secondary) {
    let code =
        inspection.outcome.as_ref().filter(|_| case.state == CaseState::Closed).map(|it| it.disposition.as_str());
    if let Some(special) = code.and_then(SpecialOutcome::from_code) {
        *counts.special.entry(special).or_default() += 1;
        return;
    }
    counts.add_one(match code.map(Disposition::of) {
        None => Figure::Open,
        Some(Disposition::Admitted) => Figure::Admitted,
        Some(Disposition::Departed) => Figure::Departed,
        Some(Disposition::Refused) => Figure::Refused,
        Some(Disposition::Withdrawn) => Figure::Withdrawn,
        Some(_) => Figure::OtherOutcome,
    });
}

impl Sheet {
    /// Whether crossings like this one count.
    pub fn wants(&self, crossing: &Crossing) -> bool {
        self.query.has_port(&crossing.port)
            && !is_stop(&crossing.disposition)
            && (self.query.kind == ReportKind::Traffic || crossing.is_referred())
    }

    /// Adds `number` crossings of one day. `crossing` represents them all: they share its [tally token](super::tally).
    pub fn add_crossings(&mut self, header: &RecordHeader, crossing: &Crossing, day: Day, number: u64) {
        let category = match self.query.by {
            Grouping::Mode => crossing.mode.code(),
            Grouping::Referral => referral(crossing),
            _ => crossing.disposition.as_str(),
        };
        let is_referral = crossing.is_referred();
        self.count(&Position { header, port: &crossing.port, day, category }, |counts| {
            if crossing.lane == LANE && !is_referral {
                counts.add(Figure::SecondaryOutcomes, number);
                return;
            }
            counts.add(Figure::Crossings, number);
            counts
                .add(if crossing.direction == Direction::Inbound { Figure::Inbound } else { Figure::Outbound }, number);
            counts.add(Figure::Referred, if is_referral { number } else { 0 });
        });
    }

    /// Adds an inspection of which the reader may see only the disposition.
    pub fn add_result(&mut self, header: &RecordHeader, case: &Case) {
        if let Details::Secondary(inspection) = &case.details {
            self.count(&referred(header, case, "not-shown"), |counts| {
                counts.add_one(Figure::Inspections);
                add_outcome(counts, case, inspection);
            });
        }
    }

    /// Adds a case. An I-94 must have been checked for a departure.
    pub fn add_case(&mut self, header: &RecordHeader, case: &Case, now: UnixMillis) {
        match &case.details {
            _ if case.state == CaseState::Void => {}
            Details::Secondary(it) => self.add_inspection(header, case, it, now),
            Details::Seizure(it) => self.add_seizure(header, case, it),
            Details::I94(_) => self.add_stay(header, case, self.query.today),
            Details::Redress(it) => self.add_redress(header, case, it),
            Details::Moir(_) | Details::Cmir(_) | Details::Warning(_) | Details::Check(_) => {}
        }
    }

    /// Adds one match of an inspection. `script` is that of the traveller's name.
    pub fn add_match(
        &mut self,
        (header, case): (&RecordHeader, &Case),
        it: &Match,
        lookout: &RecordHeader,
        script: &str,
    ) {
        let (id, by_lookout) = (it.lookout.to_string(), self.query.by == Grouping::Lookout);
        // Any confirmation shows that a lookout is useful, even one before sign-off, at another port, or without a hit
        // at primary.
        if it.verdict == MatchVerdict::Confirmed {
            self.confirmed.insert(id.clone());
        }
        let at = referred(header, case, if by_lookout { id.as_str() } else { script });
        if it.hit.is_none() || (it.vehicle && !by_lookout) || !self.query.covers(at.port, at.day) {
            return;
        }
        let verdict = match (case.state, it.verdict) {
            (CaseState::Closed, MatchVerdict::Confirmed) => Figure::Confirmed,
            (CaseState::Closed, MatchVerdict::Rejected) => Figure::Rejected,
            _ => Figure::Undecided,
        };
        self.table.mark(lookout);
        self.count(&at, |counts| {
            counts.add_one(Figure::Matches);
            counts.add_one(verdict);
            counts.add(Figure::Overrides, it.override_id.is_some());
        });
    }

    fn add_inspection(&mut self, header: &RecordHeader, case: &Case, it: &Secondary, now: UnixMillis) {
        let time_until = |step| case.first(&[step]).map(|stamp| stamp.at.since(header.created.at));
        let (wait, stay) = (time_until(StepKind::Take), time_until(StepKind::SignOff));
        self.count(&referred(header, case, referral(&it.crossing)), |counts| {
            counts.add_one(Figure::Inspections);
            add_outcome(counts, case, it);
            counts.add(Figure::WithFindings, !it.findings.is_empty());
            counts.add(Figure::NotTaken, wait.is_none());
            counts.waits_ms.push(wait.unwrap_or(now.since(header.created.at)));
            counts.stays_ms.extend(stay);
        });
    }

    fn add_seizure(&mut self, header: &RecordHeader, case: &Case, it: &Seizure) {
        let add = |counts: &mut Counts, only: Option<ItemKind>| {
            counts.add_one(Figure::Seizures);
            counts.add(Figure::Open, case.state.is_open());
            for item in it.items.iter().filter(|item| only.is_none_or(|kind| item.kind == kind)) {
                counts.add_one(Figure::Items);
                counts.add(Figure::Unappraised, item.value.is_none());
                counts.add(Figure::Value, item.value.unwrap_or_default().0);
            }
        };
        let by_item = self.query.by == Grouping::Item;
        for kind in it.items.iter().map(|item| by_item.then_some(item.kind)).collect::<BTreeSet<_>>() {
            let at = Position { header, port: &case.port, day: it.seized, category: kind.map_or("", ItemKind::code) };
            let Some(row) = self.row(&at) else { return };
            add(row, kind);
        }
        add(&mut self.table.total, None);
    }

    /// Adds an I-94 if it is an overstay on `today`, the date at its port. It must have been checked for a departure.
    pub fn add_stay(&mut self, header: &RecordHeader, case: &Case, today: Day) {
        let Details::I94(it) = &case.details else { return };
        let (CaseState::Overstay, Some(AdmitUntil::Day(day))) = (case.state_on(today), it.until) else { return };
        let length = match it.days_over(today) {
            ..=30 => Figure::UpTo30Days,
            31..=180 => Figure::UpTo180Days,
            181..=365 => Figure::UpTo365Days,
            _ => Figure::Over365Days,
        };
        self.count(&Position { header, port: &case.port, day, category: &it.class }, |counts| {
            counts.add_one(Figure::Overstays);
            counts.add_one(length);
        });
    }

    fn add_redress(&mut self, header: &RecordHeader, case: &Case, it: &Redress) {
        let (today, due) = (self.query.today, it.due());
        self.count(&Position { header, port: &case.port, day: it.received, category: it.request.code() }, |counts| {
            counts.add_one(Figure::Received);
            counts.add_one(if due.is_some() { Figure::Pending } else { Figure::Decided });
            counts.add(Figure::Granted, due.is_none() && it.is_granted());
            counts.add(Figure::Appeals, case.state == CaseState::Appealed);
            counts.add(Figure::Overdue, due.is_some_and(|due| due < today));
            counts.oldest_days = counts.oldest_days.max(due.map(|_| today.0.saturating_sub(it.received.0)));
        });
    }
}
