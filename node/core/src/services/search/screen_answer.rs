//! The answer to one query, from what was looked up. It reads nothing, so the answer can be rebuilt from its audit
//! event.

use model::audit::event::{GROUND, Term, UNCHECKED};
use model::screening::primary::{Cause, Ground, of_document, of_hits};
use model::screening::screen::Hit;
use model::screening::verdict::{Findings, Flag, State};
use proto::convert::warnings_to;
use proto::v1 as message;
use search::presented::Presented;

use crate::services::documents::is_reported;
use crate::services::gap_texts::{NOT_FOR_SYSTEMS, PARTIAL, UNKNOWN_STATUS};
use crate::services::search::bands::{Bands, More};
use crate::services::search::messages::check_message;
use crate::services::verdict::{Flags, Instructions};

/// The line that reports a partner's hit to a client that reads only `hits` and `unchecked`.
const PARTNER_HIT: &str = "partners: there is a hit to review";
/// The same for a revoked visa or travel authorisation.
const REVOKED_PAPER: &str = "papers: there is a revocation or denial to review";

/// Everything besides the hits that an answer follows from.
pub struct Screened<'a> {
    pub presented: &'a Presented,
    /// What the matching policy found, if the caller gave a threshold. The verdict then follows this, not the hits.
    pub by_policy: Option<Vec<Ground>>,
    /// The document's status, set only if it is a reason to refer.
    pub standing: Option<message::DocumentStanding>,
    pub is_status_unknown: bool,
    pub flags: Flags,
    pub instructions: Instructions,
    pub partial: bool,
    pub policy_version: u64,
}

/// Whether an event says that the document's status could not be read.
pub(crate) fn lacked_document_status(terms: &[Term]) -> bool {
    terms.iter().any(|term| term.field == UNCHECKED && term.value == UNKNOWN_STATUS)
}

/// The grounds for referral that are recorded in an audit event's terms.
pub(crate) fn grounds_of(terms: &[Term]) -> Vec<Ground> {
    terms.iter().filter(|term| term.field == GROUND).filter_map(|term| term.value.parse().ok()).collect()
}

/// Converts a screening request into the equivalent request to partners.
pub(crate) fn for_partners(request: message::ScreenRequest) -> message::AskPartnersRequest {
    let message::ScreenRequest { name, birth_date, nationality, document, mrz, plate, registration, .. } = request;
    let has_person = [&name, &document, &mrz].iter().any(|it| !it.trim().is_empty());
    let person =
        has_person.then(|| message::Traveller { name, birth_date, nationality, document, mrz, ..Default::default() });
    message::AskPartnersRequest { travellers: Vec::from_iter(person), plate, registration, ..Default::default() }
}

impl Screened<'_> {
    /// What its audit event needs besides the query, the hits and the document.
    pub fn terms(&self) -> Vec<Term> {
        let unknown = self.is_status_unknown.then(|| Term { field: UNCHECKED.into(), value: UNKNOWN_STATUS.into() });
        let grounds = self.by_policy.iter().flatten().map(|it| Term { field: GROUND.into(), value: it.to_string() });
        grounds.chain(unknown).chain(self.flags.to_terms()).collect()
    }

    pub fn findings(&self, hits: &[Hit]) -> Findings {
        let of_standing = self.standing.iter().flat_map(|it| of_document(1, &it.state, it.holder_differs));
        let of_lookouts = self.by_policy.clone().unwrap_or_else(|| of_hits(1, hits));
        let causes = of_lookouts.into_iter().chain(of_standing).map(|ground| ground.cause);
        let mut gaps = Vec::from_iter(self.partial.then(|| PARTIAL.to_string()));
        gaps.extend(self.presented.checklist.unchecked().map(|part| part.to_string()));
        gaps.extend(self.is_status_unknown.then(|| format!("document: {UNKNOWN_STATUS}")));
        let mut findings =
            Findings::new(causes.chain(self.presented.expired.then_some(Cause::DocumentExpired)), gaps, true);
        findings.instructions = self.instructions.of(hits);
        findings
    }

    /// The answer, in the form that the digest in its audit event covers.
    pub fn answer(&self, hits: Vec<Hit>, more: More) -> message::ScreenResponse {
        let verdict = self.flags.verdict(&self.findings(&hits), |_| true);
        let mut unchecked = Vec::from_iter(self.presented.checklist.unchecked().map(|part| part.to_string()));
        // Do not list partners as unchecked for a calling system: it cannot ask them, and clients already released
        // treat `unchecked` as an error in their input.
        if !self.flags.partner_gaps.iter().any(|gap| gap == NOT_FOR_SYSTEMS) {
            unchecked.extend_from_slice(&self.flags.partner_gaps);
        }
        let referring = self.flags.raised.iter().map(|(_, flag)| *flag).filter(|flag| flag.state() == State::Refer);
        let (of_partners, of_papers): (Vec<Flag>, Vec<Flag>) = referring.partition(|flag| flag.is_from_partner());
        unchecked.extend((!of_partners.is_empty()).then(|| PARTNER_HIT.into()));
        unchecked.extend((!of_papers.is_empty()).then(|| REVOKED_PAPER.into()));
        let Bands { hits, possible, more_hits, more_possible } = Bands::of(hits, more);
        message::ScreenResponse {
            hits,
            more_hits,
            possible,
            more_possible,
            as_of: None,
            audit: None,
            partial: self.partial,
            unchecked,
            document_state: self.standing.iter().filter(|it| is_reported(it)).map(|it| it.state.as_str()).collect(),
            document_checks: self.presented.document_checks.iter().cloned().map(check_message).collect(),
            warnings: warnings_to(self.presented.warnings.clone()),
            policy_version: self.policy_version,
            advice: verdict.advice.clone(),
            verdict: Some(verdict),
        }
    }
}
