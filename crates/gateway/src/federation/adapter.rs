//! The JSON adapter contract of docs/integrate/federation.md.

use client::v1;
use proto::federation::kind;
use serde::Deserialize;
use serde_json::{Value, json};

use super::answer::{Failure, checked, confirmation, found, parse};

#[derive(Deserialize)]
struct Echo {
    id: String,
}

#[derive(Deserialize)]
struct Hits {
    complete: bool,
    hits: Vec<Value>,
}

#[derive(Default, Deserialize)]
struct Hit {
    subject: u32,
    reference: String,
    category: Option<String>,
    name: Option<String>,
    birth_date: Option<String>,
    summary: Option<String>,
    agency: Option<String>,
    dangerous: Option<bool>,
    advisory: Option<bool>,
}

#[derive(Deserialize)]
#[serde(tag = "status", rename_all = "lowercase")]
enum Confirmation {
    Pending,
    Confirmed { by: String, remarks: Option<String> },
    Denied { by: String, remarks: Option<String> },
}

#[derive(Deserialize)]
#[serde(tag = "status", rename_all = "lowercase")]
enum Investigation {
    Unknown,
    Found { kind: String, completed: String, adjudicated: bool },
}

fn non_empty_fields(fields: &[(&str, &String)]) -> Value {
    fields.iter().filter(|(_, value)| !value.is_empty()).map(|(field, value)| (*field, value.as_str())).collect()
}

pub fn request(task: &v1::PartnerTask) -> Value {
    let subject = |it: &v1::PartnerSubject| {
        non_empty_fields(&[
            ("name", &it.name),
            ("birth_date", &it.birth_date),
            ("nationality", &it.nationality),
            ("document", &it.document),
            ("document_country", &it.document_country),
            ("document_kind", &it.document_kind),
            ("plate", &it.plate),
            ("registration", &it.registration),
            ("employee", &it.employee),
        ])
    };
    let mut request = non_empty_fields(&[
        ("id", &task.id),
        ("purpose_code", &task.purpose_code),
        ("reason", &task.reason),
        ("reference", &task.reference),
        ("holder", &task.holder),
        ("priority", &task.priority),
    ]);
    request["requester"] = json!({ "user": task.user, "agency": task.agency, "port": task.port });
    request["subjects"] = task.subjects.iter().map(subject).collect();
    request
}

/// A malformed hit gets no reference, so it is counted as lost while the others are kept.
fn hit(value: Value) -> v1::PartnerHit {
    let it: Hit = serde_json::from_value(value).unwrap_or_default();
    v1::PartnerHit {
        subject: it.subject,
        reference: it.reference,
        category: it.category.unwrap_or_default(),
        name: it.name.unwrap_or_default(),
        birth_date: it.birth_date.unwrap_or_default(),
        summary: it.summary.unwrap_or_default(),
        agency: it.agency.unwrap_or_default(),
        dangerous: it.dangerous.unwrap_or_default(),
        advisory: it.advisory.unwrap_or_default(),
    }
}

/// Reads the reply to a task. The answer has no confirmation while that is pending.
pub fn read(task: &v1::PartnerTask, body: &[u8]) -> Result<v1::PartnerAnswer, Failure> {
    if parse::<Echo>(body)?.id != task.id {
        return Err(Failure::Unreadable("it has the id of another request".into()));
    }
    Ok(match task.kind.as_str() {
        kind::QUERY => {
            let Hits { complete, hits } = parse(body)?;
            let gap = (!complete).then(|| "the partner searched only part of its records".to_string());
            found(hits.into_iter().map(hit).collect(), task.subjects.len(), gap)
        }
        kind::CONFIRMATION => match parse(body)? {
            Confirmation::Pending => checked(),
            Confirmation::Confirmed { by, remarks } => confirmation(true, by, remarks.unwrap_or_default()),
            Confirmation::Denied { by, remarks } => confirmation(false, by, remarks.unwrap_or_default()),
        },
        kind::PERSONNEL => match parse(body)? {
            Investigation::Unknown => checked(),
            Investigation::Found { kind, completed, adjudicated } => {
                v1::PartnerAnswer { investigation: Some(v1::Background { kind, completed, adjudicated }), ..checked() }
            }
        },
        _ => return Err(Failure::Unsupported),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_reply_to_this_request_is_checked() {
        let subjects = vec![v1::PartnerSubject::default()];
        let task = v1::PartnerTask { id: "q".into(), kind: kind::QUERY.into(), subjects, ..Default::default() };
        for (body, status, hits) in [
            (r#"{"id":"q","complete":true,"hits":[],"extra":1}"#, "checked", 0),
            (r#"{"id":"q","complete":true,"hits":[{"subject":0,"reference":"W1","name":null}]}"#, "checked", 1),
            (r#"{"id":"q","complete":false,"hits":[]}"#, "partial", 0),
            (r#"{"id":"q","complete":true,"hits":[7,{"subject":0,"reference":"W1"}]}"#, "partial", 1),
            (r#"{"id":"q","complete":true,"hits":[{"subject":1,"reference":"W1"}]}"#, "partial", 0),
            (r#"{"id":"other","complete":true,"hits":[]}"#, "failed", 0),
            (r#"{"id":"q","complete":true,"hits":[1],"hits":[]}"#, "failed", 0),
            (r#"{"id":"q","complete":"Petrov","hits":[]}"#, "failed", 0),
            (r#"{"id":"q","complete":true}"#, "failed", 0),
            ("<html>", "failed", 0),
            ("", "failed", 0),
        ] {
            let answer = read(&task, body.as_bytes()).unwrap_or_else(Into::into);
            assert_eq!((&*answer.status, answer.hits.len()), (status, hits), "{body}");
            assert!(!answer.detail.contains("Petrov"));
        }
    }
}
