//! One crossing with its photographs and biometric references (F57). Access and audit are those of the crossing.

use access::Act;
use model::access::function::Function;
use model::audit::beside::Beside;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::identity::ssn;
use model::records::biometric::{BIOMETRICS_MAX, Biometric};
use model::records::image::Image;
use model::records::record::RecordKind;
use proto::v1 as message;

use super::crossings::crossing_message;
use crate::audit::Unreleased;
use crate::gate::{Admitted, Need};
use crate::records::{CROSSINGS, Heading};
use crate::runtime::error::ApiError;
use crate::services::handlers::Reply;
use crate::services::images::id_of;
use crate::services::reading::result_of;
use crate::services::{Api, Call, request_id};

pub(super) const CROSSING_GET: Call =
    Call { name: "crossing_get", kind: EventKind::CrossingList, need: Need::Function(Function::QueryHistory) };
pub(super) const BIOMETRIC_ADD: Call =
    Call { name: "biometric_add", kind: EventKind::BiometricWrite, need: Need::Function(Function::CrossingRecord) };
pub(super) const BIOMETRIC_REMOVE: Call = Call { name: "biometric_remove", ..BIOMETRIC_ADD };

impl Api {
    pub(super) async fn read_crossing(
        &self,
        admitted: &Admitted,
        request: message::GetCrossingRequest,
    ) -> Reply<message::GetCrossingResponse> {
        let record = self.read_record(admitted, RecordKind::Crossing, &request.id, 0).await?;
        let id = record.get().header.id;
        let seen = self.seen_crossing(admitted, id, self.sees_enhanced_documents(admitted)).await?;
        let seen = seen.ok_or(ApiError::NoRecord)?;
        let carrier_data = Box::pin(self.carrier_data_of(admitted, &seen.crossing, seen.header.created.at)).await?;
        let beside = Beside::of(carrier_data.iter().filter_map(|entry| entry.id.parse().ok()).collect(), Vec::new());
        let body = message::GetCrossingResponse {
            crossing: Some(crossing_message(seen)),
            carrier_data,
            images: self.attachments::<Image>(id).await?,
            biometrics: self.attachments::<Biometric>(id).await?,
            audit: None,
        };
        let payload = EventPayload { results: vec![result_of(&record)], beside, ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(CROSSING_GET.kind), payload)).await
    }

    pub(super) async fn record_biometric(
        &self,
        admitted: &Admitted,
        request: message::AddBiometricRequest,
    ) -> Reply<message::ChangeResponse> {
        let (own, crossing) = (request_id(&request.request_id)?, id_of("crossing", &request.crossing)?);
        let biometric = Biometric::read(crossing, &request.modality, &request.system, &request.reference)?;
        if ssn::guarded(&biometric.reference) != biometric.reference {
            return Err(Invalid::new("reference", "must not be a Social Security number".into()).into());
        }
        let record = self.seen_as_for(admitted, RecordKind::Crossing, Act::Update, crossing).await?.into_inner();
        let (id, there) = (RecordId::of_note(crossing, own), self.attachments::<Biometric>(crossing).await?);
        if there.len() >= BIOMETRICS_MAX && there.iter().all(|other| other.id != id.to_string()) {
            return Err(Invalid::new(
                "crossing",
                format!("has {BIOMETRICS_MAX} biometric references: remove one first"),
            )
            .into());
        }
        let heading = Heading::beside(&record.header, id, RecordKind::Biometric);
        self.handlers(BIOMETRIC_ADD, admitted).write(own, (heading, None), &biometric).await
    }

    pub(super) async fn withdraw_biometric(
        &self,
        admitted: &Admitted,
        request: message::RemoveBiometricRequest,
    ) -> Reply<message::ChangeResponse> {
        let own = request_id(&request.request_id)?;
        let (crossing, id) = (id_of("crossing", &request.crossing)?, id_of("biometric", &request.biometric)?);
        let record = self.seen_as_for(admitted, RecordKind::Crossing, Act::Update, crossing).await?.into_inner();
        let stored = self.0.store.get(CROSSINGS, id).await?;
        let stored = stored.filter(|it| it.header.kind == RecordKind::Biometric).ok_or(ApiError::NoRecord)?;
        if self.0.records.open_as::<Biometric>(&stored)?.crossing != crossing {
            return Err(ApiError::NoRecord);
        }
        self.detach_from(admitted, (BIOMETRIC_REMOVE, own), &record, stored.header).await
    }
}
