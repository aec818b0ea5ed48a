//! Creates cases that a user enters.

use model::access::function::Function;
use model::access::reference::TableName;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::records::case::{Case, Details};
use model::records::record::{AccessLevel, RecordKind, Stamp};
use node_core::gate::Admitted;
use node_core::records::Heading;
use node_core::services::cases::visibility::worked_by;
use node_core::services::cases::write::optional_id;
use node_core::services::reference::Codes;
use node_core::services::requests::request_id;
use node_core::services::writing::handlers::Reply;
use node_core::services::writing::{change_answer, present};
use proto::convert::cases::{details_from, people_from};
use proto::v1 as message;

use crate::service::CaseService;

impl CaseService {
    pub(crate) async fn create_case(
        &self,
        admitted: &Admitted,
        request: message::CreateCaseRequest,
    ) -> Reply<message::ChangeResponse> {
        self.create_as(Function::CaseWrite, admitted, request).await
    }

    pub(crate) async fn open_redress(
        &self,
        admitted: &Admitted,
        request: message::CreateCaseRequest,
    ) -> Reply<message::ChangeResponse> {
        self.create_as(Function::RedressCase, admitted, request).await
    }

    async fn create_as(
        &self,
        function: Function,
        admitted: &Admitted,
        request: message::CreateCaseRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, caller) = (request_id(&request.request_id)?, &admitted.caller);
        let stamp = Stamp { by: caller.user.clone(), at: admitted.at };
        let details =
            Codes::new(&self.groups, &self.gate).with_usual_term(present("details", request.details.as_ref())?)?;
        let details = details_from(&details, &stamp);
        let mut details = details.map_err(|error| error.within("details"))?;
        let (id, kind) = (RecordId::of_request(id_of_request), details.kind());
        if worked_by(kind) != function {
            return Err(Invalid::new(
                "details",
                "use Redress.Open for redress, and Cases.Create for other kinds".into(),
            )
            .into());
        }
        if let Details::I94(i94) = &mut details {
            i94.class = Codes::new(&self.groups, &self.gate).in_force(
                "details.i94.class_of_admission",
                TableName::ClassesOfAdmission,
                &i94.class,
            )?;
        }
        let mut case = Case::new(id, caller.port.clone(), people_from(&request.people)?, details);
        (case.parent, case.encounter) =
            (optional_id("parent", &request.parent)?, optional_id("encounter", &request.encounter)?);
        let is_private = kind.case_spec().is_some_and(|spec| spec.is_private);
        let (mut level, mut labels) =
            (if is_private { AccessLevel::Three } else { AccessLevel::One }, request.labels.clone());
        if let Some(parent) = case.parent {
            let parent = self.case_reader.case_by_id(&self.case_reader.as_viewer(admitted), parent).await?;
            if parent.header.kind == RecordKind::Redress && kind != RecordKind::Redress {
                return Err(Invalid::new("parent", "only a redress case can follow from a redress case".into()).into());
            }
            if case.people.is_empty() {
                if AccessLevel::from_code(&request.level).is_some_and(|level| level < parent.header.level) {
                    return Err(Invalid::new(
                        "people",
                        "are not copied from a parent of a higher level: give them".into(),
                    )
                    .into());
                }
                case.people = self.case_reader.shown_people(&parent.case).await?;
            }
            case.encounter = case.encounter.or(parent.case.encounter.filter(|_| !parent.result_only));
            if request.level.is_empty() && parent.header.level != AccessLevel::One {
                level = parent.header.level;
                labels = if labels.is_empty() { parent.header.labels_beside() } else { labels };
            }
        }
        case.validate()?;
        let heading = Heading::new(id, &case, caller.agency.clone());
        let level = if request.level.is_empty() { level.code() } else { &request.level };
        let level = self.writer.may_create(admitted, heading.dataset, level, &labels)?;
        if is_private && level == AccessLevel::One {
            return Err(Invalid::new("level", format!("must be 3 or 4 for a {kind} case")).into());
        }
        let warnings =
            if kind == RecordKind::Redress { self.link_stops(admitted, &mut case).await? } else { Vec::new() };
        let draft = self.case_writer.case_draft(admitted, Heading { level, labels, ..heading }, &case).await?;
        change_answer(
            self.case_writer
                .write_case(
                    admitted,
                    (id_of_request, self.case_writer.request_digest(&request)),
                    (draft, None),
                    Vec::new(),
                )
                .await?,
            warnings,
        )
    }
}
