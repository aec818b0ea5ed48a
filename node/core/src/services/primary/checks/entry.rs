//! Checks whether each arriving traveller has what the entry rules ask for.

use std::sync::Arc;

use model::records::crossing::{Direction, Mode};
use model::screening::primary::of_document;
use model::screening::verdict::{Flag, State};

use crate::services::primary::checks::report::{Finding, Gap, Report};
use crate::services::primary::checks::{Check, Inspection, Stage};
use crate::services::stays::{Arrival, EntryAdviser, document_of, documents_of};

/// Applies the entry rules. It reads no record, and runs after the checks of documents and stays.
pub struct EntryCheck {
    pub(crate) adviser: Arc<EntryAdviser>,
}

#[tonic::async_trait]
impl Check for EntryCheck {
    async fn run(&self, inspection: &Inspection<'_>, earlier: &Report) -> Vec<(u16, Finding)> {
        let &Inspection { admitted, stage, occasion, party, .. } = inspection;
        let mode = match stage {
            _ if occasion.direction != Direction::Inbound => return Vec::new(),
            Stage::Lane { mode, .. } => Some(mode),
            Stage::Decision { request, .. } => Mode::from_code(&request.mode),
            // A recheck does not apply the entry rules: the officer at the lane was already told that they gave no
            // answer.
            Stage::Recheck => return Vec::new(),
        };
        let mut findings = Vec::with_capacity(2 * party.travellers.len());
        for ((position, input), found) in (1_u16..).zip(&party.travellers).zip(&earlier.members) {
            let (presented, standing) = (&input.presented, found.standing.as_ref());
            let mut documents = documents_of(presented, standing);
            let visa = party.visas.get(usize::from(position - 1)).and_then(Option::as_ref);
            documents.extend(visa.map(|visa| document_of(visa, None)));
            let arrival = Arrival {
                day: None,
                mode,
                nationality: input.written_nationality(),
                documents,
                papers: &found.papers,
                history: Some(&found.history),
                is_told: true,
            };
            let mut advice = match self.adviser.advise(admitted, arrival) {
                Ok(Some(advice)) => advice,
                Ok(None) => continue,
                Err(error) => {
                    tracing::debug!(code = error.code(), "cannot apply the entry rules");
                    findings.push((position, Finding::Unchecked(Gap::Flagged(Flag::EntryUnknown))));
                    continue;
                }
            };
            if earlier.flags.raised.contains(&(position, Flag::OpenOverstay)) {
                advice.review_overstay();
            }
            // If a document, visa or travel authorisation already causes a referral, the entry rules add no second
            // flag.
            let is_referred = presented.expired
                || standing.is_some_and(|it| !of_document(position, &it.state, it.holder_differs).is_empty())
                || earlier.flags.raised.iter().any(|(at, flag)| *at == position && flag.state() == State::Refer);
            let flag = advice.flag.filter(|_| !is_referred);
            findings.extend(flag.map(|flag| (position, Finding::of_flag(flag, Flag::EntryUnknown))));
            findings.extend(advice.revalidates_shown_visa.then_some((position, Finding::VisaRevalidated)));
            let paper = advice.record.as_ref().map(|it| it.header.id);
            findings.push((position, Finding::EntryLine { notice: advice.notice(position), paper }));
            findings.extend(advice.record.map(|record| (position, Finding::Shown(Box::new(record)))));
            findings.push((position, Finding::Entry(Box::new(advice.traveller))));
        }
        findings
    }
}
