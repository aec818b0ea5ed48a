//! Queries with a person's sex and places of birth.

use model::audit::event::EventKind;
use proto::v1::BatchPersonRequest;
use tonic::{Request, Response, Status, Streaming};

use crate::gate::Need;
use crate::rpcs;
use crate::services::requests::Call;
use crate::services::requests::terms::AuditTerms;
use crate::services::screening::ScreeningService;
use crate::services::screening::batch::Answers;

rpcs! { person_screening_server::PersonScreening for ScreeningService, |service, admitted, call, it| {
    screen as SCREEN: Call { name: "screen_person", kind: EventKind::Query, need: Need::Question },
        audit (it.terms())
        => service.screen_person(SCREEN.kind, admitted, it).await;
    screen_with_records: Call { name: "screen_person_with_records", ..SCREEN },
        audit (it.terms())
        => service.screen_with_records(admitted, it.question.unwrap_or_default(), it.particulars.unwrap_or_default()).await;
}
    type BatchStream = Answers;

    async fn batch(
        &self,
        request: Request<Streaming<BatchPersonRequest>>,
    ) -> Result<Response<Self::BatchStream>, Status> {
        self.screen_batch(request, std::convert::identity).await
    }
}
