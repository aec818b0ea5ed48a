//! What the audit log keeps of the requests of `portal.proto`.

use model::access::session::LogOnPath;
use model::audit::event::Term;
use model::identity::ssn;
use proto::v1;

use super::{Asked, stated};

asked! {
    SingleSignOnRequest(it) => ["banner_sha256" = it.banner_sha256.clone(), "path" = LogOnPath::SingleSignOn.to_string()],
    IssueApiKeyRequest(it) => ["key" = it.sha256.clone(), "agency" = it.agency.clone(), "system" = it.system.clone()],
    RevokeApiKeyRequest(it) => ["key" = it.sha256.clone()],
    ListApiKeysRequest(_it) => ["list" = "api-keys".into()],
    PutJobPartRequest(it) => ["job" = it.job.clone(), "part" = it.name.clone(), "action" = ssn::guarded_text(&it.action)],
    GetJobPartRequest(it) => ["job" = it.job.clone(), "part" = it.name.clone()],
    ListJobsRequest(_it) => ["list" = "jobs".into()],
    DeleteJobRequest(it) => ["job" = it.job.clone(), "action" = "delete".into()],
    CopyRequest(it) => ["what" = it.what.clone()],
    CatalogRequest(_it) => ["list" = "catalog".into()],
}
