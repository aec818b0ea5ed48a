//! Applies the entry rules for a lane, a query or a manifest (decision 152).

use std::sync::Arc;

use model::access::reference::entry_rules::PaperData;
use model::access::screening_profile;
use model::base::ids::GroupId;
use model::identity::number::normalise_number;
use model::identity::ssn;
use model::records::case::Day;
use model::records::crossing::Mode;
use model::records::record::StoredRecord;
use model::screening::entry::{
    self, Assessment, Basis, Coverage, Document, EntryRules, Gap, Lack, Limit, Notice, Outcome, PaperKind, PaperStatus,
    Support, Traveller, assess,
};
use model::screening::stays::Allowance;
use model::screening::verdict::Flag;
use model::storage::tables::PAPER_DATA;
use search::presented::Presented;

use super::facts::{History, KnownPaper, documents_of};
use super::{Classes, StayReader};
use crate::gate::Admitted;
use crate::records::paper_data;
use crate::runtime::decoded::Decoded;
use crate::runtime::error::ApiError;
use crate::services::documents::Papers;

/// In place of the number of a record that the caller may not read.
const WITHHELD: &str = "(number withheld)";

/// What is known about an arriving traveller.
pub struct Arrival<'a> {
    /// None for today at the caller's port.
    pub day: Option<Day>,
    pub mode: Option<Mode>,
    pub nationality: Option<&'a str>,
    pub documents: Vec<Document>,
    pub papers: &'a Papers,
    /// The traveller's earlier stays and entries. Only a lane reads them; otherwise None.
    pub history: Option<&'a History>,
    /// Whether the caller is shown the result, as a line of the verdict. If not, the class of a visa that is hidden
    /// from the caller is used too.
    pub is_told: bool,
}

/// The result of the entry rules, in a form that the caller may be shown.
pub struct EntryAdvice {
    pub assessment: Assessment,
    /// The facts, by which a decision is judged. They include hidden papers, so they must not be shown.
    pub traveller: Traveller,
    /// What it adds to the verdict.
    pub flag: Option<Flag>,
    /// The visa or authorisation that the verdict's line names.
    pub record: Option<StoredRecord>,
    pub support: Support,
    /// Whether the visa that was shown has run out, but a rule accepts it for this return (automatic revalidation).
    pub(crate) revalidates_shown_visa: bool,
}

impl EntryAdvice {
    /// Replaces a permission for a traveller with an open overstay, which has its own flag.
    pub(crate) fn review_overstay(&mut self) {
        if matches!(self.assessment.outcome, Outcome::MayEnter { .. }) {
            (self.assessment.outcome, self.assessment.rule) = (Outcome::Missing(Lack::Overstay), None);
            (self.record, self.support, self.revalidates_shown_visa) = (None, Support::UnnamedRecord, false);
        }
    }

    /// The line for a traveller's verdict.
    pub fn notice(&self, position: u16) -> Notice {
        Notice::new(position, &self.assessment, self.support)
    }
}

/// Answers whether travellers may enter.
pub struct EntryAdviser {
    stays: Arc<StayReader>,
    data: Decoded<PaperData>,
}

impl EntryAdviser {
    pub(crate) fn new(stays: Arc<StayReader>) -> Self {
        Self { stays, data: Decoded::default() }
    }

    /// Whether the installation stores visas and authorisations, according to this node's copy of the directory.
    fn data(&self) -> Result<PaperData, ApiError> {
        let directory = self.stays.groups.get(GroupId::Directory)?;
        Ok(*self.data.read(directory, &PAPER_DATA.key(&()), paper_data::marks)?)
    }

    /// None if the rules are off, or if the caller only screens lists.
    fn rules_for(&self, admitted: &Admitted) -> Result<Option<Arc<EntryRules>>, ApiError> {
        if screening_profile::applies_at(admitted.caller.port.as_str()) {
            return Ok(None);
        }
        self.stays.case_reader.entry_rules.get(&self.stays.groups)
    }

    /// Whether the installation has visa or authorisation data. True if that cannot be read.
    pub fn has_data(&self) -> bool {
        !self.data().is_ok_and(PaperData::is_empty)
    }

    /// Whether the answer for a traveller depends on their papers.
    pub(crate) fn needs_papers(&self, admitted: &Admitted, presented: &Presented) -> bool {
        let nationality = presented.entry_nationality();
        if nationality.is_none() || presented.documents.is_empty() {
            return false;
        }
        let (Ok(Some(rules)), Ok(terms)) = (self.rules_for(admitted), self.stays.terms()) else { return false };
        let (nationality, documents) = (nationality.map(String::from), documents_of(presented, None));
        let traveller = Traveller { nationality, documents, ..Traveller::on(Day::of(admitted.at)) };
        matches!(assess(&rules, &terms, &traveller).outcome, Outcome::Unknown(_))
    }

    /// None if no rules apply, or no document was given.
    pub fn advise(&self, admitted: &Admitted, arrival: Arrival<'_>) -> Result<Option<EntryAdvice>, ApiError> {
        let Arrival { day, mode, nationality, documents, papers, history, is_told } = arrival;
        if documents.is_empty() {
            return Ok(None);
        }
        let Some(rules) = self.rules_for(admitted)? else { return Ok(None) };
        let (data, classes) = (self.data()?, self.stays.classes()?);
        let terms = &*classes.terms;
        let day = match day {
            Some(day) => day,
            None => self.stays.case_reader.port_zones()?.day(&admitted.caller.port, admitted.at),
        };
        let known = known_papers(papers, history, is_told);
        let of_kind = |kind: PaperKind| {
            let coverage = match data.has(kind) {
                _ if papers.has_gap => Coverage::Unread,
                true => Coverage::Complete,
                false => Coverage::NoData,
            };
            let found = known.iter().filter(|it| it.kind == kind).map(|it| it.paper.clone()).collect();
            entry::Papers { found, coverage }
        };
        let traveller = Traveller {
            day,
            nationality: nationality.map(String::from),
            mode,
            arriving_from: None,
            documents,
            visas: of_kind(PaperKind::Visa),
            authorisations: of_kind(PaperKind::Authorisation),
            stay: history.and_then(|it| it.stay.clone()),
            stays_unread: history.is_none_or(|it| it.has_gap),
            allowances: allowances(&classes, day, history),
        };
        let mut assessment = assess(&rules, terms, &traveller);
        let shown = history.and_then(|it| it.visa.clone()).filter(|it| it.paper.status == PaperStatus::Revoked);
        let barring = shown.or_else(|| papers.barring(admitted.at).and_then(KnownPaper::found));
        let named = match &barring {
            // A barring paper, such as a revoked visa, refers its holder even if a rule would admit them without that
            // paper.
            Some(barring) if matches!(assessment.outcome, Outcome::MayEnter { .. }) => {
                assessment.outcome = Outcome::Missing(Lack::Review(barring.kind, barring.paper.status));
                assessment.rule = None;
                Some(barring)
            }
            _ => name_paper(&mut assessment, &known),
        };
        let mut tells_of_stays = false;
        if let Outcome::MayEnter { proposed, .. } = &mut assessment.outcome {
            tells_of_stays = matches!(proposed.limit, Some(Limit::EarlierStay | Limit::DaysLeft));
            if history.is_none() && (named.is_some_and(|it| it.is_uncounted) || terms.limit(&proposed.class).is_some())
            {
                proposed.unchecked = Some(Gap::Stays);
            }
        }
        // A hidden visa has its class removed, so the outcome is "unconfirmed". The line then reveals that the visa
        // exists, without naming it.
        let tells_of_hidden =
            matches!(assessment.outcome, Outcome::Unknown(Gap::Unconfirmed(_))) && known.iter().any(|it| it.is_hidden);
        let support = match named {
            _ if tells_of_stays || tells_of_hidden || named.is_some_and(|it| it.is_hidden) => Support::UnnamedRecord,
            Some(_) => Support::Record,
            None => Support::Nothing,
        };
        let flag = match assessment.outcome {
            // The traveller may have a passport beside the card that was read. An installation without any data only
            // says so in the line; an admission still needs a reason.
            Outcome::Missing(Lack::Document(_)) if data.is_empty() => None,
            Outcome::Missing(_) => Some(Flag::EntryMissing),
            Outcome::Unknown(_) => (!data.is_empty() || papers.has_reports).then_some(Flag::EntryUnknown),
            Outcome::MayEnter { .. } | Outcome::NoData(_) => None,
        };
        let record = named.and_then(|it| it.record.clone());
        let is_revalidated = matches!(&assessment.outcome,
            Outcome::MayEnter { proposed, .. } if matches!(proposed.basis, Basis::Revalidated(_)));
        let shown_id = history.and_then(|it| Some(it.visa.as_ref()?.record.as_ref()?.header.id));
        let revalidates_shown_visa = is_revalidated && record.as_ref().is_some_and(|it| Some(it.header.id) == shown_id);
        Ok(Some(EntryAdvice { assessment, traveller, flag, record, support, revalidates_shown_visa }))
    }
}

/// The papers that were found, and the visa that was shown.
fn known_papers(papers: &Papers, history: Option<&History>, is_told: bool) -> Vec<KnownPaper> {
    let mut all = Vec::from_iter(papers.found.iter().filter_map(KnownPaper::found));
    if let Some(shown) = history.and_then(|it| it.visa.as_ref()) {
        let number = normalise_number(&shown.paper.number);
        all.retain(|it| it.paper.status.is_adverse() || normalise_number(&it.paper.number) != number);
        all.push(shown.clone());
    }
    let may_have_entered = history.is_some_and(|it| it.has_entries || it.has_gap);
    for known in &mut all {
        if known.is_hidden && is_told {
            known.paper.class = None;
        }
        // A visa for a limited number of entries may be used up. It stays unconfirmed until the traveller shows it,
        // because only then does the lane count its entries.
        if known.is_uncounted && may_have_entered && known.paper.status == PaperStatus::Valid {
            known.paper.status = PaperStatus::Unconfirmed;
        }
    }
    all
}

/// One allowance for each stay limit. If no stays were read, no day counts as used, and the verdict's line says that
/// they were not checked.
fn allowances(classes: &Classes, today: Day, history: Option<&History>) -> Vec<Allowance> {
    if let Some(history) = history.filter(|it| !it.allowances.is_empty()) {
        return history.allowances.clone();
    }
    let is_exact = history.is_none_or(|it| !it.has_gap);
    classes.limits.iter().map(|&limit| Allowance { limit, today, used: 0, left: limit.days, is_exact }).collect()
}

/// Withholds the numbers of hidden papers, and returns the paper that the line names.
fn name_paper<'a>(assessment: &mut Assessment, known: &'a [KnownPaper]) -> Option<&'a KnownPaper> {
    let name = |number: &mut String| {
        let paper = known.iter().filter(|it| it.paper.number == *number).max_by_key(|it| it.is_hidden);
        *number = if paper.is_some_and(|it| it.is_hidden) { WITHHELD.into() } else { ssn::guarded(number) };
        paper
    };
    let of_basis = |basis: &mut Basis| match basis {
        Basis::Paper(_, number) | Basis::Revalidated(number) | Basis::ResidenceCard(number) => name(number),
        Basis::Document(_) | Basis::NoData(_) => None,
    };
    match &mut assessment.outcome {
        Outcome::MayEnter { proposed, others } => {
            for other in others {
                of_basis(&mut other.basis);
            }
            of_basis(&mut proposed.basis)
        }
        Outcome::Missing(Lack::Unusable(_, number, _)) => name(number),
        Outcome::Missing(_) | Outcome::Unknown(_) | Outcome::NoData(_) => None,
    }
}
