//! Gathers the records that answer an access request, for an officer to review and release (F68, decision 129).

mod gather;
mod review;

use std::ops::Range;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::records::case::letter::ACCESS_NOTICE;
use model::records::case::redress::{Redress, RedressRequest};
use model::records::case::{Case, CaseState, Day, Details, Person};
use node_core::gate::Admitted;
use node_core::records::entries::Entries;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::writing::handlers::Reply;
use proto::convert::cases::person_to;
use proto::v1 as message;

use self::review::Decision;
use crate::appeals::{agency_name, ports, where_to_appeal};
use crate::service::CaseService;

/// Records on one page, in one decision and in one part of a bundle.
const PAGE_SIZE: usize = 200;

/// Serves the records of access requests.
#[derive(Clone)]
pub struct AccessService {
    pub(crate) requests: Arc<Requests>,
    pub(crate) entries: Entries,
    pub(crate) cases: Arc<CaseService>,
}

rpcs! { access_requests_server::AccessRequests for AccessService, |service, admitted, call, it| {
    gather: Call::new("access_request_gather", EventKind::CaseView, Function::RedressCase),
        audit ["id" = it.id.clone(), "page_token" = it.page_token.clone()]
        => service.list_records(admitted, it).await;
    review: Call::new("access_request_review", EventKind::CaseWrite, Function::RedressCase),
        audit [
            "id" = it.id.clone(),
            "expected_version" = number(it.expected_version),
            "steps" = "review_records".to_string(),
            "decision" = it.decision.clone(),
            "count" = number(it.records.len() as u64),
        ]
        => service.review_records(admitted, it).await;
    bundle: Call::new("access_request_bundle", EventKind::CaseView, Function::RedressCase),
        audit ["id" = it.id.clone(), "page_token" = it.page_token.clone()]
        => service.bundle_records(admitted, it).await;
} }

/// The request and its requester. Fails unless the case is an access request that is not void.
fn access_request(case: &Case) -> Result<(&Redress, &Person), Invalid> {
    match (&case.details, &case.people[..]) {
        _ if case.state == CaseState::Void => Err(Invalid::new("id", "is a void case".into())),
        (Details::Redress(redress), [person]) if redress.request == RedressRequest::Access => Ok((redress, person)),
        _ => Err(Invalid::new("id", "is not a request for access to records".into())),
    }
}

impl AccessService {
    async fn list_records(
        &self,
        admitted: &Admitted,
        request: message::GatherRecordsRequest,
    ) -> Reply<message::GatherRecordsResponse> {
        let SeenCase { header, case, .. } = self.cases.case_to_read(admitted, &request.id).await?;
        let (redress, requester) = access_request(&case)?;
        let page = Box::pin(self.gather_page(admitted, requester, &request.page_token)).await?;
        let (choices, _) = self.stored_choices(admitted, header.id).await?;
        let (mut records, mut shown) = (Vec::new(), vec![header.clone()]);
        for (_, found) in page.found {
            let key = self.key_of(header.id, requester, &found);
            let choice = choices.on(&key);
            let logged = choice.and_then(|it| case.log.get(it.logged as usize)).map(|entry| message::CaseLogEntry {
                at: entry.stamp.at.rfc3339_seconds(),
                by: entry.stamp.by.to_string(),
                step: entry.step.field(),
                text: entry.text.clone(),
                record: String::new(),
            });
            records.push(message::GatheredRecord {
                key: key.to_string(),
                certain: gather::is_certain(requester, &found.person),
                person: Some(person_to(&found.person)),
                record: Some(found.record),
                decision: choice.map(|it| it.decision.clone()).unwrap_or_default(),
                exemption: choice.map(|it| it.exemption.clone()).unwrap_or_default(),
                logged,
            });
            shown.push(found.header);
        }
        let body = message::GatherRecordsResponse {
            records,
            next_page_token: page.next_page_token,
            unchecked: page.unchecked,
            granted: redress.is_granted(),
            audit: None,
        };
        self.cases.release_cases(admitted, &shown, Vec::new(), body).await
    }

    async fn bundle_records(
        &self,
        admitted: &Admitted,
        request: message::GatherRecordsRequest,
    ) -> Reply<message::AccessBundle> {
        let SeenCase { header, case, .. } = self.cases.case_to_read(admitted, &request.id).await?;
        let (redress, requester) = access_request(&case)?;
        if !redress.is_granted() {
            return Err(refusal("the request has not been granted: decide it first"));
        }
        let after = self.cases.case_reader.timed_place(&request.page_token)?;
        let (choices, _) = self.stored_choices(admitted, header.id).await?;
        let (mut cursors, mut released, mut page_token) = (Vec::new(), Vec::new(), String::new());
        // Each part of a bundle rechecks all of the requester's records. The loop is bounded: a case holds a limited
        // number of decisions, and the first undecided record ends it.
        let kinds = loop {
            let page = Box::pin(self.gather_page(admitted, requester, &page_token)).await?;
            if page.searched.is_empty() {
                return Err(refusal("your account cannot search any travel records"));
            }
            for (cursor, found) in page.found {
                match choices.on(&self.key_of(header.id, requester, &found)) {
                    None => {
                        return Err(refusal("some are new, changed or undecided: review them first, on every page"));
                    }
                    Some(choice) if choice.is(Decision::Release) => {
                        cursors.push(cursor);
                        released.push(found);
                    }
                    Some(_) => {}
                }
            }
            if page.next_page_token.is_empty() {
                break page.searched;
            }
            page_token = page.next_page_token;
        };
        let (part, next) = part_after(&cursors, after)
            .ok_or_else(|| refusal("they have changed since the previous part: start again with the first part"))?;
        let (mut records, mut shown) = (Vec::new(), vec![header.clone()]);
        for found in released.drain(part) {
            records.push(found.record);
            shown.push(found.header);
        }
        let (agency, mut paragraphs) = (agency_name(admitted, &header), vec![ACCESS_NOTICE.to_owned()]);
        if let Some(day) = redress.appeal_by() {
            paragraphs.push(format!("You may appeal in writing. We must receive your appeal by {day}."));
            paragraphs.push(where_to_appeal(&ports(&self.cases.groups)?, &case.port, &header.owner, &agency));
        }
        let body = message::AccessBundle {
            date: Day::of(admitted.at).to_string(),
            name: requester.name.clone(),
            address: requester.address.clone(),
            number: case.number.clone(),
            agency,
            kinds,
            records,
            paragraphs,
            audit: None,
            next_page_token: self.cases.case_reader.timed_token(next)?,
        };
        self.cases.release_cases(admitted, &shown, Vec::new(), body).await
    }
}

/// The part of the released records that follows a cursor, and its last cursor if more follow. Only released records
/// count, because a short part would show that others were withheld. `None` if the cursor is not among them.
fn part_after<P: Copy + PartialEq>(released: &[P], after: Option<P>) -> Option<(Range<usize>, Option<P>)> {
    let start = match after {
        Some(after) => released.iter().position(|cursor| *cursor == after)? + 1,
        None => 0,
    };
    let end = released.len().min(start + PAGE_SIZE);
    Some((start..end, (end < released.len()).then(|| released[end - 1])))
}

fn refusal(reason: &str) -> ApiError {
    Invalid::new("records", reason.into()).into()
}

#[cfg(test)]
mod tests {
    use super::part_after;

    #[test]
    fn every_part_but_the_last_is_full_whatever_was_withheld() {
        let released = Vec::from_iter((0..402).step_by(2));
        assert_eq!(part_after(&released, None), Some((0..200, Some(398))));
        assert_eq!(part_after(&released, Some(398)), Some((200..201, None)));
        assert_eq!(part_after(&released[..200], None), Some((0..200, None)));
        assert_eq!(part_after(&released[..0], None), Some((0..0, None)));
        assert_eq!(part_after(&released, Some(399)), None);
    }
}
