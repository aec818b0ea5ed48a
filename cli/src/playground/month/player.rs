//! Performs each step of the sample month as the user it is assigned to, and remembers the records that later steps
//! need.

use std::collections::BTreeMap;

use cli_base::error::CliError;
use client::v1::case_step::Step;
use client::{Acknowledged, Client, v1};
use generator::border::sample::{Journey, Petition, Referred, SampleMonth, Task, Timed};
use model::base::limits::IMPORT_BATCH_MAX;

use super::inspection::Inspection;
use super::messages;
use super::staff::Staff;

const SOURCE: &str = "daily-upload";
/// The officer's comment on a hit that is not part of the script, such as a chance similarity of names.
const COMPARED: &str = "Compared with the lookout: a different person";

pub(super) struct Player<'a> {
    month: &'a SampleMonth,
    staff: Staff,
    /// The ids of the lookouts, by their index in the month.
    lookouts: BTreeMap<usize, String>,
    inspections: BTreeMap<usize, Inspection<'a>>,
    uploaded: u64,
}

fn out_of_order() -> CliError {
    CliError::Failed("its record was not created".into())
}

impl<'a> Player<'a> {
    pub(super) fn new(month: &'a SampleMonth, staff: Staff) -> Self {
        Self { month, staff, lookouts: BTreeMap::new(), inspections: BTreeMap::new(), uploaded: 0 }
    }

    pub(super) async fn play(&mut self, step: &Timed) -> Result<(), CliError> {
        let (month, client) = (self.month, self.staff.client(step.by).await?);
        match &step.task {
            Task::EnterLookout(index) => {
                let lookout = Some(messages::lookout(&month.lookouts[*index]));
                let created = client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() }).await?;
                self.lookouts.insert(*index, created.id);
            }
            Task::ApproveLookout(index) => {
                let id = self.lookouts.get(index).ok_or_else(out_of_order)?.clone();
                let approval = v1::AdvanceLookoutRequest { id, step: "approve".into(), ..Default::default() };
                client.advance_lookout(approval).await?;
            }
            Task::EnterDocument(held) => {
                let document = Some(messages::document(held, step.at));
                client.create_document(v1::CreateDocumentRequest { document, ..Default::default() }).await?;
            }
            Task::SubmitManifest(flight) => {
                let manifest = Some(messages::manifest(flight));
                client.submit_manifest(v1::SubmitManifestRequest { manifest, ..Default::default() }).await?;
            }
            Task::Upload(journeys) => self.upload(&client, journeys).await?,
            Task::Pass(journey) => pass(&client, journey).await?,
            Task::Refer(index) => {
                let referred = &month.referrals[*index];
                let lookout = referred.lookout.and_then(|index| self.lookouts.get(&index)).cloned();
                let cases = refer(&client, referred).await?;
                self.inspections.insert(*index, Inspection::new(referred, lookout, cases)?);
            }
            Task::Take(index) => self.inspection(*index)?.take(&client).await?,
            Task::Conclude(index) => self.inspection(*index)?.conclude(&client).await?,
            Task::SignOff(index) => self.inspection(*index)?.sign_off(&client).await?,
            Task::ReviewPapers(index) => self.inspection(*index)?.review_papers(&client).await?,
            Task::OpenRedress(petition) => open_redress(&client, petition).await?,
        }
        Ok(())
    }

    fn inspection(&mut self, index: usize) -> Result<&mut Inspection<'a>, CliError> {
        self.inspections.get_mut(&index).ok_or_else(out_of_order)
    }

    async fn upload(&mut self, client: &Client, journeys: &[Journey]) -> Result<(), CliError> {
        let mut session = client.begin_load(SOURCE, &format!("{:032x}", self.uploaded + 1)).await?;
        let mut entries = Vec::new();
        for crossing in journeys.iter().flat_map(messages::past_crossings) {
            self.uploaded += 1;
            let (row, crossing) = (self.uploaded, Some(crossing));
            entries.push(v1::LoadEntry { row, source_ref: row.to_string(), subject: None, crossing });
        }
        for batch in entries.chunks(IMPORT_BATCH_MAX) {
            session.send(batch.to_vec()).await?.map_or(Ok(()), all_accepted)?;
        }
        while let Some(batch) = session.acknowledged().await? {
            all_accepted(batch)?;
        }
        session.finish().await?;
        Ok(())
    }
}

fn all_accepted(batch: Acknowledged<v1::LoadEntry>) -> Result<(), CliError> {
    match batch.progress.rejected.first() {
        Some(it) => Err(CliError::Failed(format!("row {}: {}: {}", it.row, it.field, it.reason))),
        None => Ok(()),
    }
}

/// Inspects a party, and returns the answer with a decision that clears every traveller.
async fn inspect(client: &Client, journey: &Journey) -> Result<(v1::InspectResponse, v1::DisposeRequest), CliError> {
    let inspect_request = messages::inspect_request(journey);
    let answer = client.inspect(inspect_request.clone()).await?;
    let travellers = journey.people.iter().map(|person| messages::passing(journey, person)).collect();
    let decision = v1::DisposeRequest { travellers, ..client::as_advised(inspect_request, &answer) };
    Ok((answer, decision))
}

async fn pass(client: &Client, journey: &Journey) -> Result<(), CliError> {
    let (answer, mut decision) = inspect(client, journey).await?;
    for (decided, _) in decision.travellers.iter_mut().zip(&answer.travellers).filter(|(_, result)| result.refer) {
        decided.comment = COMPARED.into();
    }
    client.dispose(decision).await?;
    Ok(())
}

async fn refer(client: &Client, referred: &Referred) -> Result<Vec<v1::OpenedCase>, CliError> {
    let (answer, mut decision) = inspect(client, &referred.journey).await?;
    let referral = if answer.referral.is_empty() { referred.story.referral } else { answer.referral.as_str() };
    for decided in &mut decision.travellers {
        *decided = v1::Disposition {
            traveller: decided.traveller.take(),
            disposition: "referred".into(),
            referral: referral.into(),
            comment: referred.story.comment.into(),
            ..Default::default()
        };
    }
    Ok(client.dispose(decision).await?.cases)
}

async fn open_redress(client: &Client, petition: &Petition) -> Result<(), CliError> {
    let opened = client.open_redress(messages::redress(petition)).await?;
    if let Some((outcome, explanation)) = petition.decision {
        let decision =
            v1::RedressDecision { outcome: outcome.into(), explanation: explanation.into(), ..Default::default() };
        client.change_redress(messages::change(&opened, Step::Decide(decision))).await?;
    }
    Ok(())
}
