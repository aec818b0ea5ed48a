//! Queues a comparison for a partner, and waits for its answer.

use std::time::Duration;

use model::access::interface::Declaration;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::RequestId;
use model::records::record::{RecordKind, RecordState};
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Expect, is_full};
use node_core::runtime::error::ApiError;
use node_core::services::partners::consult::term;
use node_core::services::partners::directory::is_system;
use node_core::services::partners::link::state_of;
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::faces::LIVE_BYTES_MAX;
use proto::v1 as message;
use tokio::time::Instant;

use crate::faces::stored::{ANSWER_KEY, Photographs, Task, Unavailable, answer_of, photographs, tasks, terms_of};
use crate::faces::{COMPARE, FaceService, check_encounter, id_of};

/// The size limit that lets a chip's photograph fit one command together with a live photograph.
const CHIP_BYTES_MAX: usize = 512 * 1_024;
/// Added to a partner's deadline for the round trip to the gateway.
const RELAY_MS: u64 = 3_000;
/// The part of a call's time that is reserved for auditing the result.
const RESERVE: Duration = Duration::from_secs(1);

fn choose(mut partners: Vec<Declaration>, name: &str) -> Result<Option<Declaration>, Invalid> {
    partners.retain(|it| name.is_empty() || it.name == name);
    match partners.len() {
        0 if !name.is_empty() => Err(Invalid::new("partner", "is not an enabled interface that compares faces".into())),
        0 | 1 => Ok(partners.pop()),
        _ => {
            let names = Vec::from_iter(partners.into_iter().map(|it| it.name)).join(", ");
            Err(Invalid::new("partner", format!("is empty: name one of {names}")))
        }
    }
}

fn face_image(picture: portrait::Picture) -> message::FaceImage {
    message::FaceImage { media_type: picture.media_type.into(), content: picture.content }
}

impl FaceService {
    pub(super) async fn compare_faces(
        &self,
        admitted: &Admitted,
        request: message::CompareFacesRequest,
    ) -> Reply<message::FaceComparison> {
        let call_id = request_id(&request.request_id)?;
        check_encounter(&request.encounter)?;
        if is_system(admitted) {
            return Err(ApiError::NotAPerson);
        }
        // Release the admission permit while waiting, because inspections need the same permits.
        let _parked = admitted.park();
        let sent = Box::pin(self.photographs_to_compare(admitted, &request)).await?;
        // Catch up with the directory, so that nothing is sent to a partner that has just been disabled.
        self.links.catch_up_interfaces(admitted).await?;
        let partner = choose(self.face_partners()?, &request.partner)?;
        let answer = match &partner {
            Some(partner) => Box::pin(self.ask_face_partner(admitted, partner, call_id, &request, sent)).await?,
            None => Unavailable::NoPartner.answer(),
        };
        let (partner, mut payload) = (partner.map(|it| it.name).unwrap_or_default(), admitted.payload());
        payload.terms.extend(terms_of(&answer));
        let message::FaceAnswer { result, score, system, status, detail } = answer;
        let body = message::FaceComparison { result, score, system, partner, status, detail, audit: None };
        let event = admitted.event(EventKind::FederatedRelay);
        self.requests.release(admitted, Unreleased::new(body, None, event, payload)).await
    }

    async fn photographs_to_compare(
        &self,
        admitted: &Admitted,
        request: &message::CompareFacesRequest,
    ) -> Result<Photographs, ApiError> {
        if request.dg2.is_empty() == (request.record.is_empty() && request.image.is_empty()) {
            return Err(Invalid::new("dg2", "give either this, or a record and an image".into()).into());
        }
        let decoder = &self.images.decoder;
        let live = Some(face_image(decoder.viewable(admitted, "live", &request.live, LIVE_BYTES_MAX).await?));
        if request.dg2.is_empty() {
            self.check_stored_photograph(admitted, &request.record, &request.image).await?;
            return Ok(Photographs { live, chip: None });
        }
        let faces = portrait::faces(&request.dg2).map_err(|error| Invalid::new("dg2", error.to_string()))?;
        let first = faces.first().copied().unwrap_or_default();
        let chip = decoder.viewable(admitted, "dg2", first, CHIP_BYTES_MAX).await?;
        Ok(Photographs { live, chip: Some(face_image(chip)) })
    }

    /// Checks that a stored photograph can be compared. The comparison's result tells the officer about the photograph,
    /// so this is authorised and audited as viewing it.
    async fn check_stored_photograph(&self, admitted: &Admitted, record: &str, image: &str) -> Result<(), ApiError> {
        id_of("image", image)?;
        let view = self.images.view(admitted, record).await?;
        if !matches!(view.kind(), RecordKind::TravelDocument | RecordKind::Lookout | RecordKind::Crossing) {
            return Err(Invalid::new("record", "must be a travel document, lookout or crossing".into()).into());
        }
        if self.images.show(view, image).await?.0.state != RecordState::Active.to_string() {
            return Err(Invalid::new("image", "has been detached".into()).into());
        }
        Ok(())
    }

    async fn ask_face_partner(
        &self,
        admitted: &Admitted,
        partner: &Declaration,
        call_id: RequestId,
        request: &message::CompareFacesRequest,
        sent: Photographs,
    ) -> Result<message::FaceAnswer, ApiError> {
        let (name, key, caller) = (&partner.name, call_id.to_string(), &admitted.caller);
        if self.links.interface_agreement(partner, admitted.at)?.is_none() {
            return Ok(Unavailable::AgreementEnded.answer());
        }
        self.entries.catch_up(state_of(name), admitted.left()?).await?;
        if !self.links.stored_lease(name).await?.0.is_held(admitted.at) {
            return Ok(Unavailable::NoGateway.answer());
        }
        let task = Task {
            user: caller.user.to_string(),
            agency: caller.agency.to_string(),
            port: caller.port.to_string(),
            record: request.record.clone(),
            image: request.image.clone(),
        };
        let within_ms = partner.query.map_or(0, |query| u64::from(query.deadline_ms)) + RELAY_MS;
        let (mut batch, due) = (Batch::default(), Some(self.gate.now().after(within_ms)));
        batch.put(tasks(name), &key, Expect::Absent, task.encode_to_vec(), due);
        batch.put(photographs(name), &key, Expect::Absent, sent.encode_to_vec(), due);
        let (mut audited, request_bytes) = (admitted.renewed(admitted.left()?), request.encode_to_vec());
        audited.terms.push(term("sent_to", format!("{name} of {}", partner.partner)));
        match self.writer.write_entries_audited(&audited, COMPARE.kind, call_id, &request_bytes, batch).await {
            Ok(_) => {}
            Err(error) if is_full(&error) => return Ok(Unavailable::Busy.answer()),
            Err(error) => return Err(error),
        }
        let within = Duration::from_millis(within_ms).min(admitted.left()?.saturating_sub(RESERVE));
        self.await_face_answer(name, &key, Instant::now() + within).await
    }

    async fn await_face_answer(
        &self,
        partner: &str,
        task: &str,
        end: Instant,
    ) -> Result<message::FaceAnswer, ApiError> {
        let folder = answer_of(partner, task);
        loop {
            let version = self.entries.usage(folder).await?.version;
            if let Some(entry) = self.entries.get(folder, ANSWER_KEY).await? {
                return entry.message();
            }
            let changed = self.entries.changed(folder, version, end.saturating_duration_since(Instant::now()));
            if self.stopping.run_until_cancelled(changed).await != Some(true) {
                return Ok(Unavailable::Timeout.answer());
            }
        }
    }
}
