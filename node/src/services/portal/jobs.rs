//! A user's own batch jobs.

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, check_code};
use model::base::limits::PAGE_MAX;
use model::command::Command;
use model::command::job::{DeleteJob, PutJobPart};
use model::command::reseal::Body;
use model::records::job::{JobPart, PART_BYTES_MAX, PartId, SUMMARY, SUMMARY_BYTES_MAX, owner_of};
use model::records::lookout::bounded;
use prost::Message;
use proto::v1 as message;

use super::record_ids;
use crate::gate::{Admitted, Need};
use crate::records::{DATASET, unopened};
use crate::runtime::error::ApiError;
use crate::services::handlers::Reply;
use crate::services::writing::change_answer;
use crate::services::{Api, Call, request_id};

const NEED: Need = Need::Function(Function::BatchVetting);
const PUT: Call = Call { name: "job_put", kind: EventKind::JobWrite, need: NEED };
const DELETE: Call = Call { name: "job_delete", kind: EventKind::JobWrite, need: NEED };
const GET: Call = Call { name: "job_get", kind: EventKind::JobView, need: NEED };
const LIST: Call = Call { name: "job_list", kind: EventKind::JobView, need: NEED };

/// Systems keep no jobs: unlike accounts, their names are not unique across agencies.
fn owner(admitted: &Admitted) -> Result<RecordId, ApiError> {
    let is_system = admitted.authorised.is_some() && admitted.session().is_none();
    if is_system { Err(ApiError::NotAPerson) } else { Ok(owner_of(&admitted.caller.user)) }
}

fn part_id(admitted: &Admitted, job: &str, name: &str) -> Result<PartId, ApiError> {
    check_code("name", name)?;
    let job = job.parse().map_err(|error: Invalid| Invalid::new("job", error.reason))?;
    Ok(PartId { owner: owner(admitted)?, job, name: name.into() })
}

impl Api {
    fn decrypt_part(&self, JobPart { id, sealed, .. }: JobPart) -> Result<Vec<u8>, ApiError> {
        self.0.records.keys().open(Body::JobPart(id).scope(), &sealed).map_err(|error| unopened("a job", &error))
    }

    async fn put_part(
        &self,
        admitted: &Admitted,
        request: message::PutJobPartRequest,
    ) -> Reply<message::ChangeResponse> {
        let (own, id) = (request_id(&request.request_id)?, part_id(admitted, &request.job, &request.name)?);
        let (bytes_max, records_max) =
            if id.name == SUMMARY { (SUMMARY_BYTES_MAX, 0) } else { (PART_BYTES_MAX, PAGE_MAX) };
        bounded("content", request.content.len(), bytes_max)?;
        bounded("records", request.records.len(), records_max)?;
        let (keys, owner, records) = (self.0.records.keys(), id.owner, record_ids(&request.records)?);
        keys.ready_for(DATASET, admitted.left()?).await?;
        let sealed = keys.seal_record(DATASET, Body::JobPart(id.clone()).scope(), &request.content);
        let sealed = sealed.map_err(|error| unopened("a job", &error))?;
        let command = PutJobPart {
            part: JobPart { id, version: request.expected_version.saturating_add(1), records, sealed },
            content: keys.ring().content(&request.encode_to_vec()),
            event: self.change_event(admitted, PUT.kind, own)?,
        };
        change_answer(self.propose_about(owner, admitted, own, Command::PutJobPart(command)).await?, Vec::new())
    }

    async fn delete_job(
        &self,
        admitted: &Admitted,
        request: message::DeleteJobRequest,
    ) -> Reply<message::ChangeResponse> {
        let (own, PartId { owner, job, .. }) =
            (request_id(&request.request_id)?, part_id(admitted, &request.job, SUMMARY)?);
        let command = Command::DeleteJob(DeleteJob { job, event: self.change_event(admitted, DELETE.kind, own)? });
        change_answer(self.propose_about(owner, admitted, own, command).await?, Vec::new())
    }

    async fn get_part(
        &self,
        admitted: &Admitted,
        request: message::GetJobPartRequest,
    ) -> Reply<message::JobPartResponse> {
        let id = part_id(admitted, &request.job, &request.name)?;
        let (mut body, mut shown) = (message::JobPartResponse::default(), Vec::new());
        self.0.store.catch_up(None, admitted.left()?).await?;
        if let Some(part) = self.0.store.job_part(&id).await? {
            for id in &part.records {
                let record = self.0.store.any(*id, 0).await?;
                shown.extend(record.and_then(|record| admitted.cut.admit(Hidden::new(record)).ok()));
            }
            (body.version, body.withheld) = (part.version, shown.len() < part.records.len());
            if body.withheld { shown.clear() } else { body.content = self.decrypt_part(part)? }
        }
        self.release_showing(admitted, GET, &shown, body).await
    }

    async fn list_jobs(&self, admitted: &Admitted, _: message::ListJobsRequest) -> Reply<message::ListJobsResponse> {
        let (owner, mut jobs) = (owner(admitted)?, Vec::new());
        let mut stored = self.fresh(admitted, owner).await?.jobs(owner).await?;
        stored.sort_by_key(|(_, index)| std::cmp::Reverse(index.updated));
        for (job, index) in stored {
            let summary = self.0.store.job_part(&PartId { owner, job, name: SUMMARY.into() }).await?;
            jobs.push(message::JobInfo {
                job: job.to_string(),
                updated_at: index.updated.rfc3339_seconds(),
                bytes: index.parts.values().sum(),
                summary: summary.map(|part| self.decrypt_part(part)).transpose()?.unwrap_or_default(),
            });
        }
        self.release_showing(admitted, LIST, &[], message::ListJobsResponse { jobs, audit: None }).await
    }
}

serve! {
    jobs_server::Jobs {
        put: PUT => put_part,
        get: GET => get_part,
        list: LIST => list_jobs,
        delete: DELETE => delete_job,
    }
}
