//! Calls one partner within its deadline, behind its circuit breaker.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use client::v1;
use proto::federation::kind;
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};

use super::answer::Failure;
use super::breaker::Breaker;
use super::{adapter, cluster, switch};
use crate::https::{Endpoint, HttpsError};

/// The first and the longest pause before a pending confirmation is asked for again.
const PAUSES: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(10));

pub struct Partner {
    pub name: String,
    pub agency: String,
    /// Who sends Nlets messages.
    pub sender: Option<nlets::Sender>,
    settings: v1::InterfaceQuery,
    endpoint: Endpoint,
    breaker: Mutex<Breaker>,
}

impl Partner {
    pub fn new(declaration: &v1::Interface, endpoint: Endpoint) -> Self {
        let (name, agency) = (declaration.name.clone(), declaration.partner.clone());
        Self {
            name,
            agency,
            sender: None,
            settings: declaration.query.clone().unwrap_or_default(),
            endpoint,
            breaker: Mutex::default(),
        }
    }

    pub fn sending_as(self, sender: Option<nlets::Sender>) -> Self {
        Self { sender, ..self }
    }

    pub fn service(&self) -> &str {
        &self.settings.service
    }

    /// None if a confirmation expired without an answer.
    pub async fn answer(&self, task: &v1::PartnerTask) -> Option<v1::PartnerAnswer> {
        if task.kind == kind::CONFIRMATION {
            return timeout(Duration::from_millis(task.remaining_ms.into()), self.confirmation(task)).await.ok();
        }
        if !self.breaker().allows(Instant::now()) {
            return Some(Failure::CircuitOpen.into());
        }
        let answer = self.ask(task).await;
        self.breaker().record(!answer.as_ref().is_err_and(Failure::is_outage), Instant::now());
        Some(answer.unwrap_or_else(Into::into))
    }

    /// Posts one request and reads its reply, within the deadline and behind the breaker.
    pub async fn call<T>(
        &self,
        path: &str,
        body: &Value,
        read: impl FnOnce(&[u8]) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        if !self.breaker().allows(Instant::now()) {
            return Err(Failure::CircuitOpen);
        }
        let end = Instant::now() + Duration::from_millis(self.settings.deadline_ms.into());
        let answer = self.post(path, body, end).await.and_then(|reply| read(&reply));
        self.breaker().record(!answer.as_ref().is_err_and(Failure::is_outage), Instant::now());
        answer
    }

    /// Polls until the partner confirms or denies a hit. It bypasses the breaker, so that a failing confirmation cannot
    /// stop queries.
    async fn confirmation(&self, task: &v1::PartnerTask) -> v1::PartnerAnswer {
        let mut pause = PAUSES.0;
        loop {
            if let Some(answer) = self.ask(task).await.ok().filter(|answer| answer.confirmation.is_some()) {
                return answer;
            }
            sleep(pause).await;
            pause = (pause * 2).min(PAUSES.1);
        }
    }

    async fn ask(&self, task: &v1::PartnerTask) -> Result<v1::PartnerAnswer, Failure> {
        let end = Instant::now() + Duration::from_millis(self.settings.deadline_ms.into());
        let answer = match self.settings.protocol.as_str() {
            "portcullis" => cluster::ask(self, task, end).await,
            "nlets-xml" => switch::ask(self, task, end).await,
            "adapter" => {
                let reply = self.post(&format!("/{}", task.kind), &adapter::request(task), end).await;
                reply.and_then(|body| adapter::read(task, &body))
            }
            _ => Err(Failure::Unsupported),
        };
        answer.inspect_err(
            |failure| tracing::warn!(interface = self.name, task = task.id, %failure, "a partner call failed"),
        )
    }

    pub async fn post(&self, path: &str, body: &Value, end: Instant) -> Result<Bytes, Failure> {
        self.send(path, "application/json", body.to_string().into_bytes(), end).await
    }

    pub async fn send(&self, path: &str, media_type: &str, body: Vec<u8>, end: Instant) -> Result<Bytes, Failure> {
        let within = end.checked_duration_since(Instant::now()).ok_or(Failure::Timeout)?;
        let mut headers = vec![("content-type", media_type)];
        if self.settings.protocol == "portcullis" {
            // The other cluster must not pass the query on, or two clusters could query each other without end.
            headers.push((proto::metadata::PARTNERS, "none"));
        }
        match self.endpoint.post(path, &headers, body, within).await {
            Ok(reply) if reply.status == 200 => Ok(reply.body),
            Ok(reply) => Err(Failure::Status(reply.status)),
            Err(HttpsError::Timeout) => Err(Failure::Timeout),
            Err(HttpsError::TooLarge) => Err(Failure::Unreadable("it is too large".into())),
            Err(error) => {
                tracing::warn!(interface = self.name, %error, "cannot reach a partner");
                Err(Failure::Unreachable)
            }
        }
    }

    fn breaker(&self) -> MutexGuard<'_, Breaker> {
        self.breaker.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
