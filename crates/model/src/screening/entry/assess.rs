//! Tries every entry rule on a traveller, and combines the results into one answer.

use super::attempt::{Attempt, Obstacle};
use super::{
    Assessment, Basis, Citation, Departure, EntryRules, Gap, Grant, Judgement, Lack, Outcome, PaperKind, Traveller,
};
use crate::identity::country;
use crate::records::case::i94::AdmitUntil;
use crate::screening::stays::Terms;

/// Which answer is given if no rule lets the traveller in. The greatest wins, and among equals the earliest rule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    NoRule,
    NoDocument,
    NoVisa,
    NoAuthorisation,
    Unusable,
    NoData,
    Unknown,
    /// An obstacle that is certain, whatever else is unknown.
    Certain,
}

fn weight(lack: &Lack) -> Weight {
    match lack {
        Lack::Rule => Weight::NoRule,
        Lack::Document(_) => Weight::NoDocument,
        Lack::Paper(PaperKind::Visa) => Weight::NoVisa,
        Lack::Paper(PaperKind::Authorisation) => Weight::NoAuthorisation,
        Lack::Unusable(_, _, fault) if !fault.is_adverse() => Weight::Unusable,
        Lack::Unusable(..) | Lack::Expired(_) | Lack::Reported(_) | Lack::Validity(..) | Lack::Days => Weight::Certain,
        Lack::Review(..) | Lack::Overstay => Weight::Certain,
    }
}

/// The answer to give if no rule permits entry.
enum Otherwise {
    Lacks(Lack),
    Unknown(Gap),
    NoData(PaperKind, Box<Grant>),
}

/// What all rules together say.
struct Findings<'a> {
    /// One for each class, in order of preference.
    grants: Vec<Grant>,
    otherwise: Otherwise,
    rule: Option<&'a Citation>,
}

/// An enhanced licence or tribal card is issued only to nationals, and states no nationality.
fn nationality(traveller: &Traveller) -> Option<&'static str> {
    let implied = || traveller.documents.iter().find(|it| it.kind.is_enhanced())?.issuer.as_deref();
    traveller.nationality.as_deref().or_else(implied).and_then(country::nationality_of)
}

fn try_rules<'a>(
    table: &'a EntryRules,
    terms: &'a Terms,
    traveller: &'a Traveller,
    chosen: Option<&'a str>,
) -> Findings<'a> {
    let none = |otherwise| Findings { grants: Vec::new(), otherwise, rule: None };
    let Some(nationality) = nationality(traveller) else { return none(Otherwise::Unknown(Gap::Nationality)) };
    if traveller.documents.is_empty() {
        return none(Otherwise::Unknown(Gap::Document));
    }
    let (mut findings, mut greatest) = (none(Otherwise::Lacks(Lack::Rule)), Weight::NoRule);
    // Set if an earlier rule might have applied, but the traveller's previous stays could not be read.
    let mut doubt = None;
    for rule in &table.rules {
        let attempt = Attempt { table, rule, terms, traveller, nationality, chosen };
        let (rule_weight, otherwise, citation) = match attempt.run() {
            Ok(grants) => {
                let mut unchecked = None;
                for grant in grants {
                    if let Basis::NoData(kind) = grant.basis {
                        unchecked = unchecked.or(Some(Otherwise::NoData(kind, Box::new(grant))));
                    } else if findings.grants.iter().all(|it| it.class != grant.class) {
                        findings.grants.push(Grant { unchecked: grant.unchecked.or(doubt), ..grant });
                    }
                }
                let Some(unchecked) = unchecked else { continue };
                (Weight::NoData, unchecked, None)
            }
            Err(Obstacle::Inapplicable) => continue,
            Err(Obstacle::Lacks(lack, citation)) => (weight(&lack), Otherwise::Lacks(lack), citation),
            // A readmission rule only adds a way to enter. If it cannot be checked, the other rules' answers still
            // stand.
            Err(Obstacle::Unknown(Gap::Stays)) if rule.readmission.is_some() => {
                doubt = Some(Gap::Stays);
                continue;
            }
            Err(Obstacle::Unknown(gap)) => (Weight::Unknown, Otherwise::Unknown(gap), None),
        };
        if rule_weight > greatest {
            greatest = rule_weight;
            (findings.otherwise, findings.rule) = (otherwise, citation.or(Some(&rule.citation)));
        }
    }
    findings
}

/// Whether an arriving traveller may enter, in which classes and until when.
pub fn assess(rules: &EntryRules, terms: &Terms, traveller: &Traveller) -> Assessment {
    let Findings { grants, otherwise, rule } = try_rules(rules, terms, traveller, None);
    let (mut grants, day) = (grants.into_iter(), traveller.day);
    if let Some(proposed) = grants.next() {
        let rule = Some(proposed.rule.clone());
        return Assessment { day, outcome: Outcome::MayEnter { proposed, others: grants.collect() }, rule };
    }
    let outcome = match otherwise {
        Otherwise::Lacks(lack) => Outcome::Missing(lack),
        Otherwise::Unknown(gap) => Outcome::Unknown(gap),
        Otherwise::NoData(kind, _) => Outcome::NoData(kind),
    };
    Assessment { day, outcome, rule: rule.cloned() }
}

/// Judges an admission by the same rules and facts as [`assess`]. Without `until`, the class's usual term is judged,
/// since an I-94 would get it. The nationality, the document and the term are checked even if papers cannot be.
pub fn judge(
    rules: &EntryRules,
    terms: &Terms,
    traveller: &Traveller,
    class: &str,
    until: Option<AdmitUntil>,
) -> Judgement {
    let class = class.trim().to_ascii_uppercase();
    let Findings { grants, otherwise, rule } = try_rules(rules, terms, traveller, Some(&class));
    let grant = match (grants.into_iter().next(), otherwise) {
        (Some(grant), _) => grant,
        (None, Otherwise::NoData(_, grant)) => *grant,
        (None, Otherwise::Unknown(gap)) => return Judgement::Unknown(gap),
        (None, Otherwise::Lacks(lack)) => return Judgement::Departs(Departure::Lacks(lack), rule.cloned()),
    };
    let until = until.or_else(|| terms.of(&class).usual_term(traveller.day));
    if let Some(departure) = until.and_then(|until| grant.exceeded_by(until)) {
        return Judgement::Departs(departure, Some(grant.rule));
    }
    if let Basis::NoData(kind) = grant.basis { Judgement::NoData(kind) } else { Judgement::Agrees(grant) }
}

/// The grant by which [`judge`] measures a term in a class.
pub(super) fn grant_in(rules: &EntryRules, terms: &Terms, traveller: &Traveller, class: &str) -> Option<Grant> {
    let class = class.trim().to_ascii_uppercase();
    let Findings { grants, otherwise, .. } = try_rules(rules, terms, traveller, Some(&class));
    match (grants.into_iter().next(), otherwise) {
        (None, Otherwise::NoData(_, grant)) => Some(*grant),
        (grant, _) => grant,
    }
}

impl Grant {
    pub(super) fn exceeded_by(&self, chosen: AdmitUntil) -> Option<Departure> {
        let AdmitUntil::Day(day) = chosen else { return (self.until != Some(chosen)).then_some(Departure::NoEnd) };
        match (self.covered_until, self.until) {
            (Some(last), _) if last < day => Some(Departure::OutlastsPassport(last)),
            (_, Some(AdmitUntil::Day(last))) if last < day => Some(Departure::TooLong(last)),
            _ => None,
        }
    }
}
