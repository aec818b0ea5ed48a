//! What partners have answered about the travellers of an encounter, for the decision and for secondary.

use std::time::Duration;

use model::base::ids::RequestId;
use proto::v1 as message;
use tokio::time::{Instant, timeout};

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::partners::consult::{Consultation, Consultations};
use crate::services::partners::follow::concerns_partners;
use crate::services::partners::status::PartnerStatus;
use crate::services::partners::stored::{SubjectDigest, folder};

/// The longest wait for partners that are asked again.
const WAIT: Duration = Duration::from_secs(2);
const RETRY_MS: u64 = 5_000;

/// Partners' answers about some travellers and their vehicle.
#[derive(Default)]
pub struct PartnerFindings {
    /// Each hit with its partner's name. `traveller` is the position among the given travellers, from 1; 0 is the
    /// vehicle.
    pub hits: Vec<(String, message::PartnerMatch)>,
    /// The partners that have not checked everybody, each with its status.
    pub unchecked: Vec<(String, PartnerStatus)>,
}

impl PartnerFindings {
    fn add_gap(&mut self, partner: &str, status: PartnerStatus) {
        if self.unchecked.iter().all(|(known, _)| known != partner) {
            self.unchecked.push((partner.into(), status));
        }
    }

    /// Adds the result of one query. `positions_of` maps a traveller's position in that query to their positions in these
    /// findings.
    fn add(&mut self, result: message::FederatedResult, positions_of: impl Fn(u32) -> Vec<u32>) {
        for message::PartnerResult { partner, status, hits, .. } in result.partners {
            for hit in hits {
                let each = positions_of(hit.traveller).into_iter();
                self.hits.extend(
                    each.map(|traveller| (partner.clone(), message::PartnerMatch { traveller, ..hit.clone() })),
                );
            }
            match PartnerStatus::of(&status) {
                PartnerStatus::Checked if result.unchecked.is_empty() => {}
                PartnerStatus::Checked => self.add_gap(&partner, PartnerStatus::Partial),
                status => self.add_gap(&partner, status),
            }
        }
    }
}

/// Who reads partners' answers.
#[derive(Clone, Copy)]
struct Callers<'a> {
    admitted: &'a Admitted,
    /// Set if partners that have not answered are asked again.
    requester: Option<&'a Admitted>,
}

impl Consultations {
    /// Reads what partners have answered about an encounter. It never fails: a partner whose answer cannot be read
    /// counts as unchecked. With `ask`, if the caller may query partners, it also sends the queries that are still
    /// unanswered, and waits briefly.
    pub(crate) async fn partner_findings(
        &self,
        admitted: &Admitted,
        encounter: RequestId,
        travellers: &[message::Traveller],
        plate: &str,
        ask: bool,
    ) -> PartnerFindings {
        let request =
            message::AskPartnersRequest { travellers: travellers.to_vec(), plate: plate.into(), ..Default::default() };
        let (mut found, names) = (PartnerFindings::default(), self.partner_names());
        if names.is_empty() || !concerns_partners(&request) {
            return found;
        }
        let gap = if admitted.on_island {
            Some(PartnerStatus::Offline)
        } else {
            let time = admitted.left().unwrap_or_default() / 2;
            let until = Instant::now() + WAIT.min(time / 2);
            let requester = self.partner_caller(admitted).ok().filter(|_| ask);
            let read = self.read_encounter(
                Callers { admitted, requester: requester.as_ref() },
                encounter,
                request,
                until,
                &mut found,
            );
            (!matches!(timeout(time, Box::pin(read)).await, Ok(Ok(())))).then_some(PartnerStatus::Failed)
        };
        gap.iter().for_each(|status| names.iter().for_each(|name| found.add_gap(name, status.clone())));
        found
    }

    async fn read_encounter(
        &self,
        callers: Callers<'_>,
        encounter: RequestId,
        request: message::AskPartnersRequest,
        until: Instant,
        found: &mut PartnerFindings,
    ) -> Result<(), ApiError> {
        let at_the_lane = Consultation::of_encounter(encounter, "", request.clone());
        self.entries.catch_up(folder(at_the_lane.id), callers.admitted.left()?).await?;
        let (party, mut rest) = (self.subject_digests(callers.admitted, &request), request);
        let mut unsent = Vec::from_iter(party.iter().map(|it| it.traveller));
        if let Some(answers) = self.find_answers(at_the_lane.id).await? {
            let sent = answers.query.digests;
            let is_new = |it: &&SubjectDigest| sent.iter().all(|other| other.digest != it.digest);
            unsent = party.iter().filter(is_new).map(|it| it.traveller).collect();
            let positions_of = |position: u32| {
                sent.iter().find(|it| it.traveller == position).map(|it| it.places(&sent, &party)).unwrap_or_default()
            };
            self.add_answers(callers, at_the_lane, until, found, positions_of).await?;
        }
        if unsent.is_empty() {
            return Ok(());
        }
        let travellers = Vec::from_iter(unsent.iter().copied().filter(|position| *position > 0));
        rest.travellers =
            travellers.iter().filter_map(|position| rest.travellers.get(*position as usize - 1).cloned()).collect();
        if !unsent.contains(&0) {
            rest.plate.clear();
        }
        let part =
            String::from_iter(party.iter().filter(|it| unsent.contains(&it.traveller)).map(|it| it.digest.as_str()));
        let positions_of = |position: u32| match position.checked_sub(1) {
            Some(at) => Vec::from_iter(travellers.get(at as usize).copied()),
            None => vec![0],
        };
        self.add_answers(callers, Consultation::of_encounter(encounter, &part, rest), until, found, positions_of).await
    }

    async fn add_answers(
        &self,
        Callers { admitted, requester }: Callers<'_>,
        wanted: Consultation,
        until: Instant,
        found: &mut PartnerFindings,
        positions_of: impl Fn(u32) -> Vec<u32>,
    ) -> Result<(), ApiError> {
        let wanted = Consultation { retry_ms: Some(RETRY_MS), ..wanted };
        if let Some(requester) = requester
            && self.consult(requester, &wanted).await.is_ok()
        {
            self.await_partners(admitted, wanted.id, until, |_| false).await?;
        }
        let result = self.find_answers(wanted.id).await?.map(|it| it.result(self.gate.now())).transpose()?;
        let result = result.unwrap_or_default();
        for name in self.partner_names().iter().filter(|name| result.partners.iter().all(|it| it.partner != **name)) {
            found.add_gap(name, PartnerStatus::NotAsked);
        }
        found.add(result, positions_of);
        Ok(())
    }
}
