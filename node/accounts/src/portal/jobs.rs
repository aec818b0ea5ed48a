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
use model::identity::ssn;
use model::records::job::{JobPart, PART_BYTES_MAX, PartId, SUMMARY, SUMMARY_BYTES_MAX, owner_of};
use model::records::lookout::bounded;
use node_core::gate::{Admitted, Need};
use node_core::records::{DATASET, crypto_error};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, request_id};
use node_core::services::writing::change_answer;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1 as message;

use crate::portal::{PortalService, record_ids};

const NEED: Need = Need::Function(Function::BatchVetting);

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

rpcs! { jobs_server::Jobs for PortalService, |service, admitted, call, it| {
    put as PUT: Call { name: "job_put", kind: EventKind::JobWrite, need: NEED },
        audit ["job" = it.job.clone(), "part" = it.name.clone(), "action" = ssn::guarded_text(&it.action)]
        => service.put_part(admitted, it).await;
    get as GET: Call { name: "job_get", kind: EventKind::JobView, need: NEED },
        audit ["job" = it.job.clone(), "part" = it.name.clone()]
        => service.get_part(admitted, it).await;
    list as LIST: Call { name: "job_list", kind: EventKind::JobView, need: NEED },
        audit ["list" = "jobs".into()]
        => service.list_jobs(admitted, it).await;
    delete as DELETE: Call { name: "job_delete", kind: EventKind::JobWrite, need: NEED },
        audit ["job" = it.job.clone(), "action" = "delete".into()]
        => service.delete_job(admitted, it).await;
} }

impl PortalService {
    fn decrypt_part(&self, JobPart { id, sealed, .. }: JobPart) -> Result<Vec<u8>, ApiError> {
        self.records.keys().open(Body::JobPart(id).scope(), &sealed).map_err(|error| crypto_error("a job", &error))
    }

    async fn put_part(
        &self,
        admitted: &Admitted,
        request: message::PutJobPartRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, id) = (request_id(&request.request_id)?, part_id(admitted, &request.job, &request.name)?);
        let (bytes_max, records_max) =
            if id.name == SUMMARY { (SUMMARY_BYTES_MAX, 0) } else { (PART_BYTES_MAX, PAGE_MAX) };
        bounded("content", request.content.len(), bytes_max)?;
        bounded("records", request.records.len(), records_max)?;
        let (keys, owner, records) = (self.records.keys(), id.owner, record_ids(&request.records)?);
        keys.ready_for(DATASET, admitted.left()?).await?;
        let sealed = keys.seal_record(DATASET, Body::JobPart(id.clone()).scope(), &request.content);
        let sealed = sealed.map_err(|error| crypto_error("a job", &error))?;
        let command = PutJobPart {
            part: JobPart { id, version: request.expected_version.saturating_add(1), records, sealed },
            content: keys.ring().content(&request.encode_to_vec()),
            event: self.writer.change_event(admitted, PUT.kind, id_of_request)?,
        };
        change_answer(
            self.writer.propose_about(owner, admitted, id_of_request, Command::PutJobPart(command)).await?,
            Vec::new(),
        )
    }

    async fn delete_job(
        &self,
        admitted: &Admitted,
        request: message::DeleteJobRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, PartId { owner, job, .. }) =
            (request_id(&request.request_id)?, part_id(admitted, &request.job, SUMMARY)?);
        let command = Command::DeleteJob(DeleteJob {
            job,
            event: self.writer.change_event(admitted, DELETE.kind, id_of_request)?,
        });
        change_answer(self.writer.propose_about(owner, admitted, id_of_request, command).await?, Vec::new())
    }

    async fn get_part(
        &self,
        admitted: &Admitted,
        request: message::GetJobPartRequest,
    ) -> Reply<message::JobPartResponse> {
        let id = part_id(admitted, &request.job, &request.name)?;
        let (mut body, mut shown) = (message::JobPartResponse::default(), Vec::new());
        self.store.catch_up(None, admitted.left()?).await?;
        if let Some(part) = self.store.job_part(&id).await? {
            for id in &part.records {
                let record = self.store.any(*id, 0).await?;
                shown.extend(record.and_then(|record| admitted.visibility.admit(Hidden::new(record)).ok()));
            }
            (body.version, body.withheld) = (part.version, shown.len() < part.records.len());
            if body.withheld { shown.clear() } else { body.content = self.decrypt_part(part)? }
        }
        self.reader.release_showing(admitted, GET, &shown, body).await
    }

    async fn list_jobs(&self, admitted: &Admitted, _: message::ListJobsRequest) -> Reply<message::ListJobsResponse> {
        let (owner, mut jobs) = (owner(admitted)?, Vec::new());
        let mut stored = self.shards.fresh(admitted, owner).await?.jobs(owner).await?;
        stored.sort_by_key(|(_, index)| std::cmp::Reverse(index.updated));
        for (job, index) in stored {
            let summary = self.store.job_part(&PartId { owner, job, name: SUMMARY.into() }).await?;
            jobs.push(message::JobInfo {
                job: job.to_string(),
                updated_at: index.updated.rfc3339_seconds(),
                bytes: index.parts.values().sum(),
                summary: summary.map(|part| self.decrypt_part(part)).transpose()?.unwrap_or_default(),
            });
        }
        self.reader.release_showing(admitted, LIST, &[], message::ListJobsResponse { jobs, audit: None }).await
    }
}
