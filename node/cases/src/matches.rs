//! What a case does to the records that it names: it links them, overrides a false match, and reports a true one.

use access::{Act, Object};
use model::base::error::Invalid;
use model::base::ids::{OverrideId, RecordId, RequestId};
use model::command::notices::{Met, TellOwners};
use model::command::{Command, Outcome};
use model::records::case::{Case, MatchVerdict, Step};
use model::records::life::NoticeKind;
use model::records::record::{RecordHeader, RecordKind, RecordState};
use model::screening::overrides::check_expiry;
use node_core::gate::Admitted;
use node_core::records::{DATASET, Heading};
use node_core::runtime::error::ApiError;
use node_core::services::cases::summary::was_shown_here;
use node_core::services::cases::visibility::worked_by;
use node_core::services::cases::write::{follow_up, optional_id};
use node_core::services::reading::{record_id, require_visible_as};
use node_core::services::requests::fields::given;
use node_core::services::requests::request_id;
use node_core::services::requests::terms::AuditTerms;
use node_core::services::writing::handlers::Reply;
use node_core::services::writing::{change_answer, present};
use proto::convert::cases::reason;
use proto::convert::override_from;
use proto::v1 as message;
use raft::outbox::of_the_cluster;

use crate::change::{actor, is_current};
use crate::service::CaseService;

impl CaseService {
    /// Checks the record that a step names, and fills in its version. A hidden record reads as missing.
    pub(crate) async fn check_named_record(
        &self,
        admitted: &Admitted,
        case_header: &RecordHeader,
        case: &Case,
        step: &mut Step,
    ) -> Result<(), ApiError> {
        let Some(id) = step.record() else { return Ok(()) };
        let store = self.shards.fresh(admitted, id).await?;
        let header =
            self.case_reader.named_record(&self.case_reader.as_viewer(admitted), id).await?.map(|record| record.header);
        let invalid = |field, reason: &str| Err(Invalid::new(field, reason.into()).into());
        match step {
            Step::Link(linked, _) => {
                linked.version = header.filter(|it| it.kind == RecordKind::Lookout).ok_or(ApiError::NoRecord)?.version;
            }
            Step::Correction(_, version, _) => {
                let header = header.filter(|it| it.kind != RecordKind::Redress).ok_or(ApiError::NoRecord)?;
                *version = if *version == 0 { header.version } else { *version };
                let changed = store.version(header.dataset, id, *version).await?;
                if *version == 1 || changed.is_none_or(|it| it.header.updated.at < case_header.created.at) {
                    return invalid(
                        "record",
                        "has no such change since this case was opened: correct the record first",
                    );
                }
            }
            _ => {
                let found = case.matches.iter().find(|it| it.lookout == id);
                let Some(found) = found.filter(|it| header.is_some() || was_shown_here(admitted, case, it)) else {
                    return invalid("lookout", "is not a match of this case");
                };
                if matches!(step, Step::Confirm(..))
                    && self.case_reader.override_in_force(admitted, found).await?.is_some()
                {
                    return invalid("lookout", "has an override from this case: end the override first");
                }
            }
        }
        Ok(())
    }

    /// The case and the lookout are in different slots. The case is written first, so that a failure in between leaves
    /// a rejected match without an override, and never an override without a decision.
    pub(crate) async fn override_case_match(
        &self,
        admitted: &Admitted,
        request: message::OverrideMatchRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, lookout) =
            (request_id(&request.request_id)?, present("lookout", optional_id("lookout", &request.lookout)?)?);
        let seen = self.case_reader.case_by_id(admitted, record_id(&request.id)?).await?;
        let function = worked_by(seen.header.kind);
        let worker = self.gate.with_function(admitted, function).ok_or_else(|| admitted.also_needs(function))?;
        self.may_work(&worker, &seen, function)?;
        let (override_request_id, mut file) = (follow_up(id_of_request, lookout), seen.file());
        let (override_request, id) = (
            self.override_for(admitted, override_request_id, lookout, &file.case, &request).await?,
            OverrideId::of_request(override_request_id),
        );
        if is_current(&seen, request.expected_version)? {
            if self.case_reader.override_in_force(admitted, file.case.match_mut(lookout)?).await?.is_some() {
                return Err(Invalid::new("lookout", "already has an override from this case".into()).into());
            }
            file = file.after(
                Step::Override(lookout, id, override_request.reason.clone()),
                &actor(admitted, &seen, function),
            )?;
        }
        let draft = self.case_writer.file_draft(&worker, Heading::after(seen.header), &file).await?;
        let outcome = self
            .case_writer
            .write_case(
                &worker,
                (id_of_request, self.case_writer.request_digest(&request)),
                (draft, Some(request.expected_version)),
                Vec::new(),
            )
            .await?;
        let mut warnings = Vec::new();
        // A late retry must not undo a later decision.
        if file.case.matches.iter().any(|it| (it.override_id, it.verdict) == (Some(id), MatchVerdict::Rejected)) {
            let mut admitted = admitted.clone();
            admitted.terms = override_request.terms();
            (_, warnings) = self.overrides.propose_override(&admitted, override_request).await?;
        }
        change_answer(outcome, warnings)
    }

    /// The checked request for an override for the person of a case.
    async fn override_for(
        &self,
        admitted: &Admitted,
        id_of_request: RequestId,
        lookout: RecordId,
        case: &Case,
        request: &message::OverrideMatchRequest,
    ) -> Result<message::RecordOverrideRequest, ApiError> {
        let record = self.shards.fresh(admitted, lookout).await?.get(DATASET, lookout).await?;
        let record = require_visible_as(&admitted.visibility, RecordKind::Lookout, record)?.into_inner();
        self.gate.may(admitted, Act::Override, Object::of(&record.header))?;
        if record.header.state != RecordState::Active {
            return Err(Invalid::new("lookout", "was removed and needs no override: reject the match".into()).into());
        }
        let (wanted, person) = (
            self.records.decrypt_lookout(&record)?,
            self.case_reader.shown_people(case).await?.pop().unwrap_or_default(),
        );
        let mut override_request = message::RecordOverrideRequest {
            request_id: id_of_request.to_string(),
            lookout: lookout.to_string(),
            expected_version: record.header.version,
            name: person.name,
            nationality: person.nationality.unwrap_or_default(),
            birth_date: person.birth_date.map(|date| date.to_string()).unwrap_or_default(),
            documents: person.document.into_iter().map(|document| document.number).collect(),
            reason: reason("reason", &request.reason)?,
            expires: given(&request.expires)
                .map_or_else(|| id_of_request.time().years_later(1).rfc3339_seconds(), String::from),
        };
        let check = |override_request: &message::RecordOverrideRequest| {
            let content = override_from(override_request)?;
            check_expiry(content.expires, admitted.at)?;
            content.check_distinct(&wanted)
        };
        // If the check fails, retry without the date of birth. The wanted person may have the same one, while the
        // document still tells the two apart.
        if !override_request.documents.is_empty() && check(&override_request).is_err() {
            override_request.birth_date.clear();
        }
        check(&override_request)?;
        Ok(override_request)
    }

    /// As [`Self::notify_owners`] after a stored change, when a failure is only a warning.
    pub(crate) async fn notify_or_warn(&self, admitted: &Admitted, case: &Case) -> Option<message::Warning> {
        let text = "the lookout's owner could not be notified yet; the notice is sent again at sign-off".into();
        self.notify_owners(admitted, case).await.err().map(|_| message::Warning { field: "confirm".into(), text })
    }

    /// Notifies the owner of each confirmed match. A repeated notice is ignored.
    pub(crate) async fn notify_owners(&self, admitted: &Admitted, case: &Case) -> Result<(), ApiError> {
        for found in &case.matches {
            if found.verdict != MatchVerdict::Confirmed {
                continue;
            }
            let notice = Met {
                dataset: DATASET,
                id: found.lookout,
                version: found.version,
                at: admitted.at,
                port: case.port.clone(),
                kind: NoticeKind::MatchConfirmed,
                question: case.encounter.unwrap_or(admitted.request),
            };
            let (slot, envelope) =
                (found.lookout.slot(), of_the_cluster(Command::TellOwners(TellOwners { met: vec![notice] })));
            self.store.catch_up(Some(found.lookout), admitted.left()? / 2).await?;
            let group = self.groups.get(self.shards.routing()?.holder(slot)?.id())?;
            if let Outcome::Refused(refusal) = group.propose(&envelope, admitted.left()? / 2).await? {
                return Err(refusal.into());
            }
        }
        Ok(())
    }
}
