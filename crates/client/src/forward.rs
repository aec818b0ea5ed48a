//! Calls on behalf of other callers, as a portal makes them.

use std::net::IpAddr;
use std::sync::Arc;

use model::base::error::Invalid;
use model::base::ids::RequestId;
use model::command::signed::Signature;
use prost::Message;
use proto::entities::is_long;
use proto::rpc::{self, Bytes};
use proto::{metadata, v1};
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;

use crate::call::{Plan, Quality};
use crate::faces::PHOTOGRAPHS_WAIT_MS;
use crate::federation::{VERIFICATION_WAIT_MS, WAIT_MS_MAX};
use crate::macros::calls;
use crate::session::SessionState;
use crate::{Client, ClientError, Config, ConfigError, InMemory, Shared};

/// The credentials of the caller that a client acts for.
#[derive(Clone, Copy)]
pub enum Credentials<'a> {
    User {
        user: &'a str,
        agency: &'a str,
        port: &'a str,
        purpose: &'a str,
        session: Option<&'a str>,
    },
    /// If no purpose is given, the key's default purpose applies.
    ApiKey {
        key: &'a str,
        purpose: Option<&'a str>,
    },
}

impl Client {
    /// A client for another caller over the same connections. It never signs in or re-authenticates by itself.
    pub fn acting_for(&self, credentials: Credentials<'_>, from: IpAddr) -> Result<Self, ConfigError> {
        let Shared { config, endpoints, clock, entropy, .. } = &*self.shared;
        let (mut config, from) = (Config { acknowledges: None, ..config.clone() }, from.to_string());
        let (mut identity, extra) = match credentials {
            Credentials::User { user, agency, port, purpose, session } => {
                [config.user, config.agency, config.port, config.purpose] =
                    [user, agency, port, purpose].map(str::to_owned);
                (config.validate()?, vec![(metadata::SESSION, session)])
            }
            Credentials::ApiKey { key, purpose } => {
                (Vec::new(), vec![(metadata::API_KEY, Some(key)), (metadata::PURPOSE, purpose)])
            }
        };
        for (name, value) in extra.into_iter().chain([(metadata::CLIENT, Some(from.as_str()))]) {
            let Some(value) = value else { continue };
            let value =
                MetadataValue::try_from(value).map_err(|_| Invalid::new(name, "is not a valid header value".into()))?;
            identity.push((name, value));
        }
        let session_state = Arc::new(SessionState::new(Arc::new(InMemory::default())));
        let (endpoints, clock, entropy) = (endpoints.clone(), clock.clone(), entropy.clone());
        let shared = Arc::new(Shared { config, identity, endpoints, clock, entropy, session_state });
        Ok(Self {
            shared,
            is_low_priority: false,
            follows_partners: false,
            is_background: false,
            requires_reasons: false,
            receipts: None,
        })
    }

    /// Makes a unary call with an encoded message, with retries and failover. `write` is the request id in the message;
    /// a call without one is retried like a read.
    pub async fn call_encoded(
        &self,
        path: &'static str,
        message: Bytes,
        write: Option<RequestId>,
        signature: Option<Signature>,
    ) -> Result<Vec<u8>, ClientError> {
        let inspects = path == rpc::primary::INSPECT.path || path == rpc::primary::EXAMINE.path;
        let is_entity = path == rpc::entities::SCREEN.path;
        let screens = is_entity || [rpc::screening::SCREEN.path, rpc::person_screening::SCREEN.path].contains(&path);
        let plan = match write {
            Some(id) if path == rpc::federation::RECORD_VERIFICATION.path || path == rpc::faces::COMPARE.path => {
                self.write(id).after_waiting(VERIFICATION_WAIT_MS)
            }
            Some(id) if path == rpc::manifests::SUBMIT.path => self.manifest_plan(id, message.len()),
            Some(id) => Plan { signature, ..self.write(id) },
            None if is_entity && v1::ScreenEntityRequest::decode(&*message).is_ok_and(|it| is_long(&it)) => {
                self.long_query_plan()
            }
            None if inspects || screens => self.query_plan(),
            None if path == rpc::reports::GENERATE.path || path == rpc::trends::COUNT.path => self.report_plan(),
            None if path == rpc::federation::GET.path => self.read().after_waiting(WAIT_MS_MAX),
            None if path == rpc::faces::PHOTOGRAPHS.path => self.read().after_waiting(PHOTOGRAPHS_WAIT_MS),
            None => self.read(),
        };
        let plan = plan.for_trust(path, message.len());
        let mut answers = Vec::new();
        let mut keep = |bytes: &[u8]| {
            let quality = match (inspects, screens) {
                (true, _) => v1::InspectResponse::decode(bytes).map(|it| Quality::of(it.partial, &it.as_of))?,
                (_, true) => v1::ScreenResponse::decode(bytes).map(|it| Quality::of(it.partial, &it.as_of))?,
                _ => Quality::Complete,
            };
            answers.push(bytes.to_vec());
            Ok((answers.len() - 1, quality))
        };
        let chosen = self.answered_boxed(plan, path, message, &mut keep).await?;
        Ok(answers.swap_remove(chosen))
    }

    /// The connections, starting with the one that worked last: for relaying requests unchanged.
    pub fn channels(&self) -> Vec<Channel> {
        let endpoints = &self.shared.endpoints;
        let first = endpoints.current();
        std::iter::once(first).chain(endpoints.others(first)).map(|at| endpoints.get(at).1).collect()
    }
}

calls! { api_keys:
    reads {
        /// A page of API keys.
        list_api_keys = LIST(ListApiKeysRequest) -> ListApiKeysResponse;
    }
    writes {
        /// Registers the digest of an API key.
        issue_api_key = ISSUE(IssueApiKeyRequest);
        /// Revokes an API key.
        revoke_api_key = REVOKE(RevokeApiKeyRequest);
    }
}

calls! { jobs:
    reads {
        /// The caller's batch jobs.
        list_jobs = LIST(ListJobsRequest) -> ListJobsResponse;
        /// One part of a job.
        job_part = GET(GetJobPartRequest) -> JobPartResponse;
    }
    writes {
        /// Writes one part of a job.
        put_job_part = PUT(PutJobPartRequest);
        /// Deletes a job.
        delete_job = DELETE(DeleteJobRequest);
    }
}

calls! { catalog:
    reads {
        /// The watchlists that the caller may see.
        catalog = LIST(CatalogRequest) -> CatalogResponse;
    }
}
