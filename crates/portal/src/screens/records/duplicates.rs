//! The check for duplicates before a new lookout is saved. It only warns: if it fails, the lookout is still saved.

use std::time::Duration;

use client::rpc::lookout_checks;
use client::v1;
use model::access::function::Function;
use model::base::ids::{RecordId, RequestId};
use serde_json::Value;

use super::message;
use crate::web::{Cx, Error};

const WAIT_MAX: Duration = Duration::from_secs(5);

#[derive(Debug, PartialEq)]
pub enum Check {
    /// Nothing was found that the user has not already chosen to ignore.
    Clear,
    /// As `Clear`, but not all lookouts were compared.
    Incomplete,
    /// The node's answer.
    Found(v1::LookoutDuplicatesResponse),
}

/// Fails only if the user must authenticate first, after which the form is sent again.
pub async fn check(cx: &Cx, lookout: &Value) -> Result<Check, Error> {
    if !cx.may(Function::SubjectQuery) || !cx.may(Function::RecordView) {
        return Ok(Check::Incomplete);
    }
    let Ok(lookout) = message(lookout) else { return Ok(Check::Incomplete) };
    let request = v1::LookoutDuplicatesRequest { lookout, level: cx.form().get("level").into() };
    let answer = match tokio::time::timeout(WAIT_MAX, cx.send(lookout_checks::DUPLICATES, request)).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) if error.interrupts() => return Err(error),
        Ok(Err(_)) | Err(_) => return Ok(Check::Incomplete),
    };
    let new_id = cx.form().get("request_id").parse::<RequestId>().ok().map(|id| RecordId::of_request(id).to_string());
    Ok(judge(answer, new_id.as_deref(), &cx.form().all("despite").join(",")))
}

/// `new_id` is the ID of the lookout that this form creates. `ignored` lists the duplicates that the user has seen and
/// chosen to ignore.
fn judge(answer: v1::LookoutDuplicatesResponse, new_id: Option<&str>, ignored: &str) -> Check {
    let ids = Vec::from_iter(answer.duplicates.iter().map(|it| it.record.as_ref().map_or("", |it| it.id.as_str())));
    // A form that is sent twice finds its own lookout. Saving it again changes nothing.
    let is_repeated = new_id.is_some_and(|id| ids.contains(&id));
    if !is_repeated && ids.iter().any(|id| !ignored.split(',').any(|it| it == *id)) {
        Check::Found(answer)
    } else if answer.unchecked.is_empty() {
        Check::Clear
    } else {
        Check::Incomplete
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_duplicate_that_the_user_has_not_ignored_stops_the_form() {
        let answer = json!({ "duplicates": [{ "record": { "id": "a1" } }, { "record": { "id": "b2" } }] });
        let answer: v1::LookoutDuplicatesResponse = message(&answer).expect("a response");
        assert_eq!(judge(answer.clone(), Some("c3"), "a1"), Check::Found(answer.clone()));
        assert_eq!(judge(answer.clone(), Some("c3"), "b2,a1"), Check::Clear);
        assert_eq!(judge(answer, Some("b2"), ""), Check::Clear);
        let partial = v1::LookoutDuplicatesResponse { unchecked: vec!["some lookouts".into()], ..Default::default() };
        assert_eq!(judge(partial, None, ""), Check::Incomplete);
    }
}
