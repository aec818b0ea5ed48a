//! Checks each admission at a lane against the visa, the remaining days of the allowed stay and the entry rules. An
//! admission that goes against them, or that follows the verdict COMPARE, needs a reason and is flagged for a
//! supervisor.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use model::audit::event::Term;
use model::audit::review::{Objection, ReviewMark};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::cluster::island::LaneDecision;
use model::records::admission::{is_entry, is_parole};
use model::records::case::i94::{AdmitUntil, I94};
use model::records::case::{Case, Details};
use model::screening::against_advice::is_against;
use model::screening::entry::{Choice, Departure, Limit, Ruling, Traveller, rule_on};
use model::screening::verdict::State;
use proto::v1 as message;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::cases::stays::{NEEDS_AN_END, warning};
use crate::services::primary::advised::{Advised, EntryFacts};
use crate::services::primary::dispose::{Dispositions, Incomplete, Submitted};
use crate::services::primary::lane::field_of;
use crate::services::requests::fields::given;
use crate::services::stays::{Entry, Note};

const AFTER_COMPARE: &str = "the verdict is COMPARE";

/// A decision's I-94s, by their crossings.
fn i94s_of(cases: &mut [(RecordId, Case)]) -> BTreeMap<RecordId, &mut I94> {
    let mut i94s = BTreeMap::new();
    for (_, case) in cases {
        if let Details::I94(i94) = &mut case.details
            && let Some(crossing) = i94.crossing
        {
            i94s.insert(crossing, i94);
        }
    }
    i94s
}

/// Gives an I-94 the term of a ruling, and returns what the officer is told.
fn apply(Ruling { term, departure }: Ruling, i94: Option<&mut I94>) -> Vec<Note> {
    let mut notes = Vec::new();
    if let Some(((until, limit), i94)) = term.zip(i94)
        && i94.until.replace(until) != Some(until)
    {
        let why = match limit {
            Limit::Passport => "the passport covers no more",
            Limit::EarlierStay => "it is the rest of the earlier stay",
            Limit::DaysLeft => "no more days are left",
        };
        let text = format!("the term is {until}, because {why}");
        notes.push(Note { warning: warning("admit_until", text), needs_reason: false });
    }
    if let Some(departure) = departure {
        let field = if matches!(departure, Departure::Lacks(_)) { "class_of_admission" } else { "admit_until" };
        let text = format!("it is against the entry rules. {departure}");
        notes.push(Note { warning: warning(field, text), needs_reason: true });
    }
    notes
}

impl Dispositions {
    /// The entry rules' ruling on an admission. None if the rules are off or cannot be read; unreadable rules will not
    /// have told the officer at the lane that the traveller may enter.
    fn ruling(&self, entry: Entry<'_>, facts: &EntryFacts, until: Option<AdmitUntil>) -> Option<Ruling> {
        let Entry { crossing, has_own_term, .. } = entry;
        if is_parole(crossing) {
            return None;
        }
        let (known, class) = (facts.traveller.as_deref()?, crossing.class_of_admission.as_deref()?);
        let (rules, terms) = (self.case_reader.entry_rules.get(&self.groups).ok()??, self.stays.terms().ok()?);
        let day = self.case_reader.port_zones().ok()?.day(&crossing.port, entry.at);
        // The decision may name another mode than the inspection did, and a correction may follow a later stay.
        let mut traveller = Traveller { day, mode: Some(crossing.mode), ..known.clone() };
        traveller.stay = traveller.stay.filter(|stay| stay.arrived <= day);
        Some(rule_on(&rules, &terms, &traveller, Choice { class, until, has_own_term }))
    }

    /// Fits an I-94's term to the entry rules, and compares it with the passport.
    pub(super) fn apply_rules(&self, entry: Entry<'_>, facts: &EntryFacts, mut i94: Option<&mut I94>) -> Vec<Note> {
        let ruling = self.ruling(entry, facts, i94.as_ref().and_then(|it| it.until));
        let mut notes = ruling.map(|ruling| apply(ruling, i94.as_deref_mut())).unwrap_or_default();
        if let (Some(AdmitUntil::Day(last)), Some(expires)) = (i94.and_then(|it| it.until), facts.passport_expires)
            && expires < last
        {
            let text = format!("the stay outlasts the passport, which expires on {expires}");
            notes.push(Note { warning: warning("admit_until", text), needs_reason: false });
        }
        notes
    }

    /// Sets each I-94's visa and length of stay, and returns the audit terms that flag the decision for review.
    pub(super) async fn check_admissions(
        &self,
        admitted: &Admitted,
        Submitted { request, incomplete, .. }: Submitted<'_>,
        LaneDecision { crossings, cases, .. }: &mut LaneDecision,
        advised: &[Advised],
        warnings: &mut Vec<message::Warning>,
    ) -> Result<Vec<Term>, ApiError> {
        let has_own_term = Vec::from_iter(request.travellers.iter().map(|it| given(&it.admit_until).is_some()));
        let checked = {
            let (mut i94s, mut checks) = (i94s_of(cases), Vec::new());
            for (index, (id, crossing)) in crossings.iter().enumerate() {
                let entry = Entry { id: *id, crossing, at: admitted.at, has_own_term: has_own_term[index] };
                checks.push(self.stays.check_entry(admitted, entry, i94s.remove(id)));
            }
            join_all(checks).await
        };
        let (mut i94s, mut marks) = (i94s_of(cases), Vec::new());
        for (index, notes) in checked.into_iter().enumerate() {
            let (mut notes, (id, crossing)) = (notes?, &crossings[index]);
            let Some(Advised { state, entry }) = advised.get(index).filter(|_| is_entry(crossing)) else { continue };
            let (field, mut i94) = (field_of(index), i94s.remove(id));
            let admission = Entry { id: *id, crossing, at: admitted.at, has_own_term: has_own_term[index] };
            // A fault of the visa or of the days left is refused for every caller, as in earlier releases.
            let may_refuse = admitted.requires_reasons || notes.iter().any(|it| it.needs_reason);
            notes.extend(self.apply_rules(admission, entry, i94.as_deref_mut()));
            if incomplete == Incomplete::Refuse && i94.is_some_and(|it| it.until.is_none()) {
                return Err(Invalid::new(format!("{field}.admit_until"), NEEDS_AN_END.into()).into());
            }
            let fault = notes.iter().find(|it| it.needs_reason).map(|it| it.warning.text.clone());
            let mut objection = fault.map(|text| (Objection::EntryRules, text));
            if objection.is_none() && *state == State::Compare && !self.awaits_sign_off(admitted, crossing).await? {
                objection = Some((Objection::Compare, AFTER_COMPARE.into()));
            }
            let may_learn = self.may_learn_advice(admitted);
            for Note { warning: finding, .. } in notes.into_iter().filter(|_| may_learn) {
                warnings.push(warning(&format!("{field}.{}", finding.field), finding.text));
            }
            let Some((objection, text)) = objection else { continue };
            // A decision against the advice is flagged already.
            if !is_against(state.advice(), &crossing.disposition) {
                marks.push(ReviewMark::new(crossing.port.clone(), (*id, 1), None).term_with(objection));
            }
            if crossing.comment.is_some() || !may_learn {
                continue;
            }
            let field = format!("{field}.comment");
            if incomplete == Incomplete::Refuse && may_refuse {
                return Err(Invalid::new(field, format!("give a reason for this admission: {text}")).into());
            }
            if objection == Objection::Compare {
                warnings.push(warning(&field, "admitted after COMPARE, without a reason"));
            }
        }
        Ok(marks)
    }
}

#[cfg(test)]
mod tests {
    use model::access::reference::entry_rules::EntryTable;
    use model::records::case::Day;
    use model::records::crossing::Mode;
    use model::records::travel_document::TravelDocumentKind;
    use model::screening::entry::{Coverage, Document, EarlierStay, Lack, Paper, PaperKind, PaperStatus, Papers};
    use model::screening::stays::Terms;

    use super::*;

    fn day(text: &str) -> Day {
        Day::read("", text).expect("a day")
    }

    fn until(text: &str) -> AdmitUntil {
        AdmitUntil::Day(day(text))
    }

    /// A visitor who arrives by land on 4 January 2027, at an installation with no data on visas or travel
    /// authorisations.
    fn visitor(nationality: &str, expires: &str) -> Traveller {
        let (kind, issuer) = (TravelDocumentKind::Passport, Some(nationality.to_string()));
        let passport = Document { kind, number: "P1".into(), issuer, expires: Some(day(expires)), is_reported: false };
        let no_data = Papers { found: Vec::new(), coverage: Coverage::NoData };
        Traveller {
            nationality: Some(nationality.into()),
            mode: Some(Mode::Land),
            documents: vec![passport],
            visas: no_data.clone(),
            authorisations: no_data,
            stays_unread: false,
            ..Traveller::on(day("2027-01-04"))
        }
    }

    fn ruled(known: &Traveller, class: &str, chosen_term: Option<AdmitUntil>) -> Ruling {
        let rules = EntryTable { is_on: true, ..EntryTable::default() }.in_force().expect("valid").expect("on");
        let terms = Terms::new([]);
        let until = chosen_term.or(terms.of(class).usual_term(known.day));
        let choice = Choice { class, until, has_own_term: chosen_term.is_some() };
        rule_on(&rules, &terms, known, choice)
    }

    #[test]
    fn a_readmission_keeps_its_date_and_a_new_period_departs_from_the_rules() {
        let (shown, last) = (visitor("FRA", "2035-01-01"), until("2027-01-08"));
        let (number, status) = ("E1".to_string(), PaperStatus::Valid);
        let paper = Paper { number, issuer: None, status, class: None, from: None, until: None, passport: None };
        let (arrived, departed) = (day("2026-10-11"), Some(day("2027-01-03")));
        let known = Traveller {
            visas: Papers { found: Vec::new(), coverage: Coverage::Complete },
            authorisations: Papers { found: vec![paper], coverage: Coverage::Complete },
            stay: Some(EarlierStay { class: "WT".into(), arrived, until: Some(last), departed, left_for: None }),
            ..shown.clone()
        };
        assert_eq!(ruled(&known, "WT", None), Ruling { term: Some((last, Limit::EarlierStay)), departure: None });
        let without_papers = Traveller { stay: known.stay.clone(), ..shown.clone() };
        assert_eq!(ruled(&without_papers, "WT", None).term, Some((last, Limit::EarlierStay)));
        let later = ruled(&known, "WT", Some(until("2027-04-03")));
        assert_eq!(later, Ruling { term: None, departure: Some(Departure::TooLong(day("2027-01-08"))) });
        assert_eq!(ruled(&known, "B2", None).departure, Some(Departure::Lacks(Lack::Paper(PaperKind::Visa))));
    }

    #[test]
    fn a_waiver_national_needs_a_visa_for_b2_where_only_visas_are_on_record() {
        let visas = Papers { found: Vec::new(), coverage: Coverage::Complete };
        let french = Traveller { visas, ..visitor("FRA", "2035-01-01") };
        assert_eq!(ruled(&french, "B2", None).departure, Some(Departure::Lacks(Lack::Paper(PaperKind::Visa))));
        assert_eq!(ruled(&french, "WT", None), Ruling { term: None, departure: None });
    }

    #[test]
    fn nationality_and_passport_count_without_any_papers() {
        let (french, iranian) = (visitor("FRA", "2027-01-25"), visitor("IRN", "2035-01-01"));
        let term = Some((until("2027-01-25"), Limit::Passport));
        assert_eq!(ruled(&french, "WT", None), Ruling { term, departure: None });
        let longer = ruled(&french, "WT", Some(until("2027-01-26")));
        assert_eq!(longer.departure, Some(Departure::OutlastsPassport(day("2027-01-25"))));
        assert_eq!(ruled(&iranian, "B2", None), Ruling { term: None, departure: None });
        assert!(matches!(ruled(&iranian, "WT", None).departure, Some(Departure::Lacks(_))));
    }
}
