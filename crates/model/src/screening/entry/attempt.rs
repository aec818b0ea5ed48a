//! Tries one rule for one traveller.

use super::rules::{Issuers, Need, Readmission, Rule, Validity};
use super::{
    Basis, Citation, Coverage, Document, EarlierStay, EntryRules, Fault, Gap, Grant, Lack, Limit, Paper, PaperKind,
    PaperStatus, Traveller,
};
use crate::identity::country;
use crate::records::admission::classes_in;
use crate::records::case::Day;
use crate::records::case::i94::AdmitUntil;
use crate::records::crossing::Mode;
use crate::records::travel_document::TravelDocumentKind;
use crate::screening::stays::Terms;

/// Why a rule does not admit the traveller.
pub(super) enum Obstacle<'a> {
    /// The rule is about other travellers.
    Inapplicable,
    /// The traveller lacks something. The citation is the table's row on document validity, if one decided this.
    Lacks(Lack, Option<&'a Citation>),
    Unknown(Gap),
}

type Tried<'a, T> = Result<T, Obstacle<'a>>;

fn lacks<'a>(lack: Lack) -> Obstacle<'a> {
    Obstacle::Lacks(lack, None)
}

/// Classes of admission, each with the document or paper that permits it.
type PermittedClasses = Vec<(String, Basis)>;

/// A rule that is tried for a traveller.
pub(super) struct Attempt<'a> {
    pub table: &'a EntryRules,
    pub rule: &'a Rule,
    pub terms: &'a Terms,
    pub traveller: &'a Traveller,
    pub nationality: &'a str,
    /// The only class to consider, in upper case.
    pub chosen: Option<&'a str>,
}

impl<'a> Attempt<'a> {
    /// The classes of admission in which the rule admits the traveller. An `Ok` list is never empty.
    pub fn run(&self) -> Tried<'a, Vec<Grant>> {
        let (rule, traveller) = (self.rule, self.traveller);
        let applies = rule.period.has(traveller.day)
            && rule.nationalities.has(self.nationality, traveller.day)
            && (rule.modes.is_empty() || traveller.mode.is_none_or(|mode| rule.modes.contains(&mode)))
            && self.chosen.is_none_or(|class| rule.classes.has(class))
            && rule.visa_class.as_deref().is_none_or(|class| self.may_hold_visa(class))
            && (rule.needs != Need::ResidenceCard || self.residence_card().is_some());
        if !applies {
            return Err(Obstacle::Inapplicable);
        }
        let stay = rule.readmission.as_ref().map(|it| self.resumed_stay(it)).transpose()?;
        let document = self.document()?;
        let (mut grants, mut obstacle) = (Vec::new(), None);
        for (class, basis) in self.permitted_classes(document, stay)? {
            match self.grant(class, basis, document, stay) {
                Ok(grant) => grants.push(grant),
                Err(first) => obstacle = obstacle.or(Some(first)),
            }
        }
        if grants.is_empty() {
            return Err(obstacle.unwrap_or(Obstacle::Inapplicable));
        }
        if grants.iter().all(|it| matches!(it.basis, Basis::NoData(_))) {
            return Ok(grants);
        }
        if let Some((stay, days)) = stay.zip(rule.readmission.as_ref().and_then(|it| it.absence_days)) {
            // Without a recorded departure, the absence is at most the time since the arrival.
            if stay.departed.is_none() && stay.arrived.plus(days) < traveller.day {
                return Err(Obstacle::Unknown(Gap::Absence));
            }
        }
        if traveller.mode.is_none() && !rule.modes.is_empty() {
            return Err(Obstacle::Unknown(Gap::Mode));
        }
        Ok(grants)
    }

    fn may_hold_visa(&self, class: &str) -> bool {
        let visas = &self.traveller.visas;
        let may_list =
            |visa: &Paper| visa.class.as_deref().is_none_or(|printed| classes_in(printed).any(|it| it == class));
        visas.coverage != Coverage::Complete || visas.found.iter().any(may_list)
    }

    /// The state whose national the traveller is.
    fn state(&self) -> &'a str {
        country::code_of(self.nationality).unwrap_or(self.nationality)
    }

    fn is_home(&self, issuer: &str) -> bool {
        self.table.home.has(issuer, self.traveller.day)
    }

    fn has_expired(&self, document: &Document) -> bool {
        document.expires.is_some_and(|last| last < self.traveller.day)
    }

    /// The best of several documents: one that is not reported and has not expired, and then the one that lasts longest.
    fn best(&self, documents: impl Iterator<Item = &'a Document>) -> Option<&'a Document> {
        documents.max_by_key(|it| (!it.is_reported, !self.has_expired(it), it.expires))
    }

    fn residence_card(&self) -> Option<&'a Document> {
        self.best(self.traveller.documents.iter().filter(|it| {
            it.kind == TravelDocumentKind::ResidencePermit && it.issuer.as_deref().is_some_and(|by| self.is_home(by))
        }))
    }

    /// The stay that the traveller returns to.
    fn resumed_stay(&self, readmission: &Readmission) -> Tried<'a, &'a EarlierStay> {
        let traveller = self.traveller;
        let is_near = |country: &str| readmission.from.has(country, traveller.day);
        if !traveller.arriving_from.as_deref().map_or(traveller.mode == Some(Mode::Land), is_near) {
            return Err(Obstacle::Inapplicable);
        }
        let Some(stay) = &traveller.stay else {
            return Err(if traveller.stays_unread { Obstacle::Unknown(Gap::Stays) } else { Obstacle::Inapplicable });
        };
        let is_running = stay.until.is_some_and(|until| match until {
            AdmitUntil::Day(last) => traveller.day <= last,
            AdmitUntil::DurationOfStatus(()) => true,
        });
        let is_brief =
            stay.departed.zip(readmission.absence_days).is_none_or(|(left, days)| traveller.day <= left.plus(days));
        let resumes = is_running
            && is_brief
            && self.rule.classes.has(&stay.class)
            && stay.left_for.as_deref().is_none_or(is_near);
        if resumes { Ok(stay) } else { Err(Obstacle::Inapplicable) }
    }

    /// The document on which the traveller would enter.
    fn document(&self) -> Tried<'a, &'a Document> {
        let (rule, traveller) = (self.rule, self.traveller);
        let of_kind = || traveller.documents.iter().filter(move |it| rule.documents.contains(&it.kind));
        let has_issuer = |document: &&Document| match (&rule.issuers, document.issuer.as_deref()) {
            (Issuers::Any, _) => true,
            (Issuers::Own, issuer) => issuer == Some(self.state()),
            (Issuers::Among(countries), issuer) => issuer.is_some_and(|it| countries.has(it, traveller.day)),
        };
        match self.best(of_kind().filter(has_issuer)) {
            Some(document) if document.is_reported => Err(lacks(Lack::Reported(document.kind))),
            Some(document) if self.has_expired(document) && rule.validity != Some(Validity::Waived) => {
                Err(lacks(Lack::Expired(document.kind)))
            }
            Some(document) => Ok(document),
            None if of_kind().any(|it| it.issuer.is_none()) => Err(Obstacle::Unknown(Gap::Issuer)),
            None => Err(rule.documents.first().map_or(Obstacle::Inapplicable, |kind| lacks(Lack::Document(*kind)))),
        }
    }

    /// The classes to try, in order of preference. `more` are the classes to try as well if the rule allows `any`
    /// class.
    fn classes(&self, stay: Option<&EarlierStay>, more: &[&str]) -> Vec<String> {
        let listed = &self.rule.classes;
        let mut classes: Vec<String> = match (stay, self.chosen) {
            // A traveller who resumes a stay may switch to another class that the rule names, without beginning a new
            // stay. One who returns on a revalidated (expired) visa must keep the same class.
            (Some(stay), _) => {
                let earlier_class = stay.class.to_ascii_uppercase();
                let others =
                    listed.named.iter().filter(|it| **it != earlier_class && self.rule.needs != Need::EarlierVisa);
                std::iter::once(&earlier_class).chain(others).cloned().collect()
            }
            (None, Some(chosen)) => vec![chosen.to_string()],
            (None, None) => {
                let others = more.iter().map(|it| it.to_string()).filter(|it| !listed.named.contains(it));
                listed.named.iter().cloned().chain(others).collect()
            }
        };
        classes.retain(|class| {
            listed.has(class)
                && self.chosen.is_none_or(|chosen| chosen == class.as_str())
                && self.terms.of(class).is_open_to(self.state())
        });
        classes
    }

    fn permitted_classes(&self, document: &Document, stay: Option<&EarlierStay>) -> Tried<'a, PermittedClasses> {
        let basis = match self.rule.needs {
            Need::Nothing => Basis::Document(document.kind),
            Need::ResidenceCard => match self.residence_card() {
                None => return Err(Obstacle::Inapplicable),
                Some(card) if card.is_reported => return Err(lacks(Lack::Reported(card.kind))),
                Some(card) if self.has_expired(card) => return Err(lacks(Lack::Expired(card.kind))),
                Some(card) => Basis::ResidenceCard(card.number.clone()),
            },
            Need::Authorisation => return self.on_papers(PaperKind::Authorisation, stay),
            Need::Visa | Need::EarlierVisa => return self.on_papers(PaperKind::Visa, stay),
        };
        Ok(self.classes(stay, &[]).into_iter().map(|class| (class, basis.clone())).collect())
    }

    /// The classes that one paper (a visa or travel authorisation) permits, or why it permits none.
    fn on_paper(&self, kind: PaperKind, paper: &Paper, stay: Option<&EarlierStay>) -> Result<PermittedClasses, Fault> {
        let (mut basis, needs) = (Basis::Paper(kind, paper.number.clone()), self.rule.needs);
        match paper.fault(kind, self.traveller) {
            Some(Fault::Status(PaperStatus::Expired | PaperStatus::EntriesUsed))
                if needs == Need::EarlierVisa && paper.status != PaperStatus::Unconfirmed =>
            {
                basis = Basis::Revalidated(paper.number.clone());
            }
            Some(fault) => return Err(fault),
            None => {}
        }
        let classes = if needs == Need::Visa {
            let printed = paper.class.as_deref().ok_or(Fault::Status(PaperStatus::Unconfirmed))?;
            let fitting = self.terms.classes_of_visa(printed);
            let is_listed =
                self.rule.visa_class.as_ref().is_none_or(|required| classes_in(printed).any(|it| it == *required));
            let mut classes = self.classes(stay, &fitting);
            classes.retain(|class| is_listed && fitting.contains(&class.as_str()));
            classes
        } else {
            self.classes(stay, &[])
        };
        if classes.is_empty() {
            return Err(Fault::OtherClass);
        }
        Ok(classes.into_iter().map(|class| (class, basis.clone())).collect())
    }

    fn on_papers(&self, kind: PaperKind, stay: Option<&EarlierStay>) -> Tried<'a, PermittedClasses> {
        let papers = match kind {
            PaperKind::Visa => &self.traveller.visas,
            PaperKind::Authorisation => &self.traveller.authorisations,
        };
        let mut possible = self.classes(stay, &[]);
        possible.retain(|class| kind != PaperKind::Visa || self.terms.of(class).takes_visa());
        if possible.is_empty() && (self.chosen.is_some() || stay.is_some()) {
            return Err(Obstacle::Inapplicable);
        }
        let mut home_papers =
            Vec::from_iter(papers.found.iter().filter(|it| it.issuer.as_deref().is_none_or(|by| self.is_home(by))));
        // The newest first, whatever the order in which they were found.
        home_papers
            .sort_by(|one, other| (other.from, other.until, &other.number).cmp(&(one.from, one.until, &one.number)));
        let (mut permitted, mut faults) = (PermittedClasses::new(), Vec::new());
        for paper in home_papers
            .iter()
            .filter(|it| it.status.is_adverse() || !home_papers.iter().any(|other| other.cancels(it, kind)))
        {
            match self.on_paper(kind, paper, stay) {
                Ok(classes) => permitted.extend(classes),
                Err(fault) => faults.push((*paper, fault)),
            }
        }
        let unusable = |(paper, fault): &(&Paper, Fault)| lacks(Lack::Unusable(kind, paper.number.clone(), *fault));
        let adverse = faults.iter().find(|(_, fault)| fault.is_adverse());
        // An expired or used-up visa is not revalidated if the traveller also has a revoked, denied, lost or stolen
        // one, or if the visas could not all be read, so that such a visa may have been missed.
        let is_barred =
            self.rule.needs == Need::EarlierVisa && (adverse.is_some() || papers.coverage == Coverage::Unread);
        if !permitted.is_empty() && !is_barred {
            return Ok(permitted);
        }
        if let Some(adverse) = adverse {
            return Err(unusable(adverse));
        }
        let is_unconfirmed = faults.iter().any(|(_, fault)| *fault == Fault::Status(PaperStatus::Unconfirmed));
        match papers.coverage {
            Coverage::Unread => Err(Obstacle::Unknown(Gap::Unread(kind))),
            Coverage::NoData if faults.is_empty() || is_unconfirmed => {
                // Documents are checked per class, so a rule that names no class gets an empty placeholder class.
                if possible.is_empty() {
                    possible.push(String::new());
                }
                Ok(possible.into_iter().map(|class| (class, Basis::NoData(kind))).collect())
            }
            _ if is_unconfirmed => Err(Obstacle::Unknown(Gap::Unconfirmed(kind))),
            _ => Err(faults.first().map_or(lacks(Lack::Paper(kind)), unusable)),
        }
    }

    /// The last day of a stay that the document covers; None if it sets no limit.
    fn covered_until(&self, class: &str, document: &Document) -> Tried<'a, Option<Day>> {
        let (table, day) = (self.table, self.traveller.day);
        let row = table
            .validities
            .iter()
            .filter(|_| self.rule.validity.is_none())
            .find(|it| it.period.has(day) && it.nationalities.has(self.nationality, day) && it.classes.has(class));
        let validity = self.rule.validity.or(row.map(|it| it.validity)).unwrap_or(Validity::Stay(0));
        let (Validity::Stay(months), Some(expires)) = (validity, document.expires) else { return Ok(None) };
        match expires.minus_months(months) {
            last if last < day => {
                Err(Obstacle::Lacks(Lack::Validity(document.kind, months), row.map(|it| &it.citation)))
            }
            last => Ok(Some(last)),
        }
    }

    fn grant(&self, class: String, basis: Basis, document: &Document, stay: Option<&EarlierStay>) -> Tried<'a, Grant> {
        let (class_rules, covered_until) = (self.terms.of(&class), self.covered_until(&class, document)?);
        let (mut until, mut limit) = match stay {
            Some(stay) => (stay.until, Some(Limit::EarlierStay)),
            None => (class_rules.usual_term(self.traveller.day), None),
        };
        if let Some(stay_limit) = class_rules.stay_limit() {
            let allowance = self.traveller.allowances.iter().find(|it| it.limit == stay_limit);
            match allowance {
                Some(it) if it.left == 0 => return Err(lacks(Lack::Days)),
                Some(it) if it.is_exact && it.allows(until) => {}
                Some(it) if it.is_exact => (until, limit) = (Some(it.shortened(until)), Some(Limit::DaysLeft)),
                _ if matches!(basis, Basis::NoData(_)) => {}
                _ => return Err(Obstacle::Unknown(Gap::Stays)),
            }
        }
        if let Some(last) = covered_until.filter(|last| matches!(until, Some(AdmitUntil::Day(day)) if *last < day)) {
            (until, limit) = (Some(AdmitUntil::Day(last)), Some(Limit::Passport));
        }
        let is_unchecked = document.expires.is_none() && self.rule.validity != Some(Validity::Waived);
        let (unchecked, rule) = (is_unchecked.then_some(Gap::Expiry), self.rule.citation.clone());
        let outlasts = |last: Day| matches!(until, Some(AdmitUntil::Day(day)) if last < day);
        let expires_first = document.expires.is_some_and(outlasts).then_some(document.kind);
        Ok(Grant { class, until, limit, covered_until, expires_first, basis, unchecked, rule })
    }
}
