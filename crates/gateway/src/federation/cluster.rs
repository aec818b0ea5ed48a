//! Another Portcullis cluster as a partner, through the REST API of its portal.

use client::v1;
use futures_util::{StreamExt, stream};
use proto::federation::{HITS_MAX, kind, status};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::time::Instant;

use super::answer::{Failure, checked, confirmation, found, parse};
use super::partner::Partner;

/// Subjects of one query that are screened at a time. A portal serves 16 requests per key.
const AT_A_TIME: usize = 4;
/// The prefix of the reference that is made up for an issuer's report on a document, which has no record id.
const REPORT: &str = "document-";

#[derive(Deserialize)]
struct Screened {
    hits: Vec<Hit>,
    possible: Vec<Hit>,
    partial: bool,
    more_hits: bool,
    unchecked: Vec<String>,
    document_state: String,
}

#[derive(Deserialize)]
struct Hit {
    id: String,
    name: String,
    action: String,
    reason: String,
    sentence: String,
    overridden: Option<IgnoredAny>,
    off_primary: bool,
}

impl Screened {
    fn into_hits(self, subject: u32, agency: &str) -> Vec<v1::PartnerHit> {
        let base = v1::PartnerHit { subject, agency: agency.into(), ..Default::default() };
        let to_partner_hit = |hit: Hit, is_weak: bool| v1::PartnerHit {
            advisory: is_weak || hit.overridden.is_some() || hit.off_primary || hit.action == "information-only",
            dangerous: hit.action == "armed-and-dangerous" && hit.overridden.is_none(),
            summary: format!("{} ({})", hit.reason, hit.sentence),
            reference: hit.id,
            category: hit.action,
            name: hit.name,
            ..base.clone()
        };
        let mut hits: Vec<_> = self.hits.into_iter().map(|hit| to_partner_hit(hit, false)).collect();
        hits.extend(self.possible.into_iter().map(|hit| to_partner_hit(hit, true)));
        if !self.document_state.is_empty() {
            let report = format!("{REPORT}{}", self.document_state);
            hits.push(v1::PartnerHit { reference: report.clone(), category: report, ..base });
        }
        hits
    }
}

async fn screen(partner: &Partner, it: &v1::PartnerSubject, end: Instant) -> Result<Screened, Failure> {
    let has_issuer = !it.document.is_empty() && !it.document_country.is_empty();
    let document = match model::identity::licence::LicenceKind::from_code(&it.document_kind) {
        Some(licence) => licence.written(&it.document),
        None if has_issuer => format!("{}:{}", it.document, it.document_country),
        None => it.document.clone(),
    };
    let request = json!({
        "name": it.name, "birth_date": it.birth_date, "nationality": it.nationality, "document": document,
        "plate": it.plate, "registration": it.registration, "freshness": "linearizable", "limit": HITS_MAX,
    });
    parse(&partner.post("/v1/screening/screen", &request, end).await?)
}

/// Screens each subject. If only some calls fail, the hits of the others are returned as a partial answer.
async fn screen_all(partner: &Partner, task: &v1::PartnerTask, end: Instant) -> Result<v1::PartnerAnswer, Failure> {
    let calls: Vec<_> = task.subjects.iter().map(|subject| screen(partner, subject, end)).collect();
    let replies: Vec<_> = stream::iter(calls).buffered(AT_A_TIME).collect().await;
    let (all_failed, mut hits, mut gap) = (replies.iter().all(Result::is_err), Vec::new(), None);
    for (subject, reply) in (0..).zip(replies) {
        match reply {
            Ok(screened) => {
                if screened.partial || screened.more_hits || !screened.unchecked.is_empty() {
                    gap = Some("the partner's answer is incomplete".into());
                }
                hits.extend(screened.into_hits(subject, &partner.agency));
            }
            Err(failure) if all_failed => return Err(failure),
            Err(failure) => gap = Some(failure.to_string()),
        }
    }
    Ok(found(hits, task.subjects.len(), gap))
}

/// Answers a query or a confirmation. A hit is confirmed if screening at the partner again still returns it.
pub async fn ask(partner: &Partner, task: &v1::PartnerTask, end: Instant) -> Result<v1::PartnerAnswer, Failure> {
    if ![kind::QUERY, kind::CONFIRMATION].contains(&task.kind.as_str()) {
        return Err(Failure::Unsupported);
    }
    let answer = screen_all(partner, task, end).await?;
    if task.kind == kind::QUERY {
        return Ok(answer);
    }
    let is_confirmed = answer.hits.iter().any(|hit| hit.reference == task.reference && !hit.advisory);
    let remarks = "Checked automatically against its current records".into();
    let is_certain = is_confirmed || answer.status == status::CHECKED;
    Ok(if is_certain { confirmation(is_confirmed, partner.agency.clone(), remarks) } else { checked() })
}
