//! The callers whose answers are timed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, v1};
use serde_json::json;

use super::records::Person;
use super::rows::Call;
use crate::clients::client_within;
use crate::cluster::Cluster;
use crate::error::BenchError;
use crate::external_lanes::{self, WITH_LEVEL_ONE, WITHOUT_LEVEL_ONE};
use crate::phases::targets::matching;

const DEADLINE: Duration = Duration::from_secs(5);

pub fn sample_user(cluster: &Cluster, user: &str, purpose: &str) -> Result<Client, BenchError> {
    client_within(cluster, 0, user, purpose, DEADLINE)
}

/// A client for each kind of call.
pub struct Callers {
    desk: Client,
    portal: matching::Caller,
    without_level_one: Client,
    with_level_one: Client,
}

impl Callers {
    pub fn of(cluster: &Cluster) -> Result<Self, BenchError> {
        Ok(Self {
            desk: sample_user(cluster, "officer", "desk")?,
            portal: matching::Caller::new(cluster.yente()?, &Arc::default(), 0),
            without_level_one: external_lanes::client(cluster, WITHOUT_LEVEL_ONE, 0)?,
            with_level_one: external_lanes::client(cluster, WITH_LEVEL_ONE, 0)?,
        })
    }

    /// Asks about a person, and returns the microseconds that it took. A partial answer is an error.
    pub async fn time(&self, call: Call, person: &Person) -> Result<f64, BenchError> {
        let (sent, is_partial) = match call {
            Call::ScreenName | Call::ScreenNumber => {
                let mut request = v1::ScreenRequest { limit: 100, ..Default::default() };
                match call {
                    Call::ScreenName => request.name.clone_from(&person.name),
                    _ => request.document.clone_from(&person.number),
                }
                (Instant::now(), self.desk.screen(request).await?.partial)
            }
            Call::MatchName | Call::MatchNumber => {
                let numbers = Vec::from_iter((call == Call::MatchNumber).then_some(&person.number));
                let properties = json!({ "name": [person.name], "passportNumber": numbers });
                let body = json!({ "queries": { "q": { "schema": "Person", "properties": properties } } }).to_string();
                // This client blocks, so let a signal end the run between calls.
                tokio::task::yield_now().await;
                let sent = Instant::now();
                self.portal.post(&body).map_err(|error| BenchError::read("/match", error))?;
                (sent, false)
            }
            Call::InspectPassport | Call::InspectLicence => {
                let lane = if call == Call::InspectPassport { &self.without_level_one } else { &self.with_level_one };
                let request = inspection(call, person);
                (Instant::now(), lane.inspect(request).await?.partial)
            }
        };
        let took = sent.elapsed().as_secs_f64() * 1e6;
        if is_partial { Err(BenchError::Cluster("an answer was partial".into())) } else { Ok(took) }
    }

    /// Fails unless a CBP officer's inspection shows the person's records and the timed caller's does not. Otherwise a
    /// lane's row could pass by finding nothing.
    pub async fn require_hidden(&self, cluster: &Cluster, call: Call, person: &Person) -> Result<(), BenchError> {
        let lane = match call {
            Call::InspectPassport => &self.without_level_one,
            Call::InspectLicence => &self.with_level_one,
            _ => return Ok(()),
        };
        let shows = |answer: v1::InspectResponse| {
            let is_valid = |it: &v1::DocumentStanding| it.state == "valid";
            answer.travellers.iter().any(|it| !it.crossings.is_empty() || it.document.as_ref().is_some_and(is_valid))
        };
        let to_officer = shows(sample_user(cluster, "officer", "primary")?.inspect(inspection(call, person)).await?);
        let to_lane = shows(lane.inspect(inspection(call, person)).await?);
        let wrong = || format!("{call:?}: records shown to the officer: {to_officer}; to the timed caller: {to_lane}");
        (to_officer && !to_lane).then_some(()).ok_or_else(|| BenchError::Cluster(wrong()))
    }
}

fn inspection(call: Call, person: &Person) -> v1::InspectRequest {
    let kind = if call == Call::InspectLicence { "enhanced-licence" } else { "passport" };
    let traveller = v1::Traveller {
        name: person.name.clone(),
        birth_date: person.born.clone(),
        nationality: person.nationality.into(),
        document: person.number.clone(),
        document_kind: kind.into(),
        document_country: person.nationality.into(),
        ..Default::default()
    };
    v1::InspectRequest { lane: "1".into(), travellers: vec![traveller], ..Default::default() }
}
