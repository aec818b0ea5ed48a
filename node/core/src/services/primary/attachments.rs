//! One crossing with its photographs and biometric references (F57). Access and audit are those of the crossing.

use access::Act;
use model::audit::beside::Beside;
use model::audit::event::EventPayload;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::identity::ssn;
use model::records::biometric::{BIOMETRICS_MAX, Biometric};
use model::records::image::Image;
use model::records::record::RecordKind;
use proto::v1 as message;

use crate::audit::Unreleased;
use crate::gate::Admitted;
use crate::records::{CROSSINGS, Heading};
use crate::runtime::error::ApiError;
use crate::services::images::id_of;
use crate::services::primary::crossings::crossing_message;
use crate::services::primary::{BIOMETRIC_ADD, BIOMETRIC_REMOVE, CROSSING_GET, PrimaryService};
use crate::services::reading::{also_showing, result_of};
use crate::services::requests::request_id;
use crate::services::writing::handlers::Reply;

impl PrimaryService {
    pub(super) async fn read_crossing(
        &self,
        admitted: &Admitted,
        request: message::GetCrossingRequest,
    ) -> Reply<message::GetCrossingResponse> {
        let record = self.reader.read_record(admitted, RecordKind::Crossing, &request.id, 0).await?;
        let id = record.get().header.id;
        let seen = self.crossings.seen_crossing(admitted, id, self.crossings.sees_enhanced_documents(admitted)).await?;
        let seen = seen.ok_or(ApiError::NoRecord)?;
        let carrier_data =
            Box::pin(self.manifests.carrier_data_of(admitted, &seen.crossing, seen.header.created.at)).await?;
        let beside = Beside::of(carrier_data.iter().filter_map(|entry| entry.id.parse().ok()).collect(), Vec::new());
        let body = message::GetCrossingResponse {
            crossing: Some(crossing_message(seen)),
            carrier_data,
            images: self.images.attachments::<Image>(id).await?,
            biometrics: self.images.attachments::<Biometric>(id).await?,
            audit: None,
        };
        let attached = body.images.iter().map(|it| &it.id).chain(body.biometrics.iter().map(|it| &it.id));
        let payload = also_showing(admitted, attached).payload();
        let payload = EventPayload { results: vec![result_of(&record)], beside, ..payload };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(CROSSING_GET.kind), payload)).await
    }

    pub(super) async fn record_biometric(
        &self,
        admitted: &Admitted,
        request: message::AddBiometricRequest,
    ) -> Reply<message::ChangeResponse> {
        let (change_id, crossing) = (request_id(&request.request_id)?, id_of("crossing", &request.crossing)?);
        let biometric = Biometric::read(crossing, &request.modality, &request.system, &request.reference)?;
        if ssn::guarded(&biometric.reference) != biometric.reference {
            return Err(Invalid::new("reference", "must not be a Social Security number".into()).into());
        }
        let record =
            self.reader.get_visible_as(admitted, RecordKind::Crossing, Act::Update, crossing).await?.into_inner();
        let (id, existing) =
            (RecordId::of_note(crossing, change_id), self.images.attachments::<Biometric>(crossing).await?);
        if existing.len() >= BIOMETRICS_MAX && existing.iter().all(|other| other.id != id.to_string()) {
            return Err(Invalid::new(
                "crossing",
                format!("has {BIOMETRICS_MAX} biometric references: remove one first"),
            )
            .into());
        }
        let heading = Heading::attached_to(&record.header, id, RecordKind::Biometric);
        self.record_handlers.handlers(BIOMETRIC_ADD, admitted).write(change_id, heading, None, &biometric).await
    }

    pub(super) async fn withdraw_biometric(
        &self,
        admitted: &Admitted,
        request: message::RemoveBiometricRequest,
    ) -> Reply<message::ChangeResponse> {
        let change_id = request_id(&request.request_id)?;
        let (crossing, id) = (id_of("crossing", &request.crossing)?, id_of("biometric", &request.biometric)?);
        let record =
            self.reader.get_visible_as(admitted, RecordKind::Crossing, Act::Update, crossing).await?.into_inner();
        let stored = self.store.get(CROSSINGS, id).await?;
        let stored = stored.filter(|it| it.header.kind == RecordKind::Biometric).ok_or(ApiError::NoRecord)?;
        if self.records.decrypt_as::<Biometric>(&stored)?.crossing != crossing {
            return Err(ApiError::NoRecord);
        }
        self.images.detach_from(admitted, BIOMETRIC_REMOVE, change_id, &record, stored.header).await
    }
}
