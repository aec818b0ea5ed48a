//! The officer's decisions on gathered records. The reasons go into the case's log and are purged with it. The working
//! state holds only keyed digests and codes.

use std::fmt;

use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, Token};
use model::base::text::bounded;
use model::records::case::redress::Exemption;
use model::records::case::{Case, Person};
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Collection, Expect};
use node_core::runtime::error::ApiError;
use node_core::services::cases::write::follow_up;
use node_core::services::reading::record_id;
use node_core::services::requests::request_id;
use node_core::services::writing::codes;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::cases::{person_to, reason};
use proto::v1 as message;
use proto::v1::case_step::Step;

use super::gather::Found;
use super::{AccessService, PAGE_SIZE, access_request};

model::coded! {
    pub enum Decision {
        1 "release" => Release,
        2 "withhold" => Withhold,
        3 "other-person" => OtherPerson,
    }
}

const ENTRY: &str = "choices";
const CHOICES_MAX: usize = 5_000;
/// The retention period, counted from the last decision. It outlasts an appeal; afterwards the records are undecided
/// again.
const KEPT_YEARS: u8 = 2;

/// Identifies a gathered record by two keyed digests: of the case and record ids, and of the content that the officer
/// saw.
pub(super) struct Key {
    record: String,
    content: String,
}

impl Key {
    fn read(text: &str) -> Result<Self, Invalid> {
        let digest = |half: &str| half.parse::<Token>().ok().map(|token| token.to_string());
        let key = text.split_once('-').and_then(|(record, content)| digest(record).zip(digest(content)));
        let (record, content) =
            key.ok_or_else(|| Invalid::new("records", "must be keys of gathered records".into()))?;
        Ok(Self { record, content })
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.record, self.content)
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Choice {
    #[prost(string, tag = "1")]
    record: String,
    #[prost(string, tag = "2")]
    content: String,
    #[prost(string, tag = "3")]
    pub decision: String,
    #[prost(string, tag = "4")]
    pub exemption: String,
    /// The position of its entry in the case's log.
    #[prost(uint64, tag = "5")]
    pub logged: u64,
}

impl Choice {
    pub fn is(&self, decision: Decision) -> bool {
        self.decision == decision.code()
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Choices {
    #[prost(message, repeated, tag = "1")]
    all: Vec<Choice>,
}

impl Choices {
    /// The decision in force for a record. If the content has changed since the review, only a decision to withhold
    /// still applies, so nothing is released in a form that the officer has not seen.
    pub fn on(&self, key: &Key) -> Option<&Choice> {
        self.all.iter().find(|it| it.record == key.record && (it.content == key.content || it.is(Decision::Withhold)))
    }

    /// Stores a decision, unless the record already has a later one: a retry can arrive out of order.
    fn set(&mut self, choice: Choice) {
        match self.all.iter().position(|it| it.record == choice.record) {
            Some(at) if self.all[at].logged > choice.logged => {}
            Some(at) => self.all[at] = choice,
            None => self.all.push(choice),
        }
    }
}

fn collection(case: RecordId) -> Collection {
    Collection::new(case, "access-review").limited(1, 1 << 20)
}

/// Checks a decision. Returns its exemption, if it has one, and its text for the log.
fn describe(request: &message::ReviewRecordsRequest) -> Result<(String, String), Invalid> {
    let count = request.records.len();
    if count == 0 {
        return Err(Invalid::new("records", "select at least one".into()));
    }
    bounded("records", count, PAGE_SIZE)?;
    let records = format!("{count} gathered record{}", if count == 1 { "" } else { "s" });
    let decision = Decision::from_exact_code(&request.decision)
        .ok_or_else(|| codes("decision", Decision::ALL.iter().map(|it| it.code())))?;
    let (exemption, heading) = match decision {
        Decision::Release => (String::new(), format!("Approved {records} for release")),
        Decision::OtherPerson => (String::new(), format!("Left out {records} of another person")),
        Decision::Withhold => {
            let exemption = Exemption::from_code(&request.exemption)
                .ok_or_else(|| Invalid::new("exemption", "choose the one that allows withholding".into()))?;
            (exemption.to_string(), format!("Withheld {records} under 5 U.S.C. {}", exemption.citation()))
        }
    };
    if request.reason.trim().is_empty() && decision != Decision::Withhold {
        return Ok((exemption, heading));
    }
    Ok((exemption, format!("{heading}: {}", reason("reason", &request.reason)?)))
}

impl AccessService {
    /// The key of a gathered record. Its content digest includes the requester's identity, so correcting that identity
    /// cancels earlier decisions to release.
    pub(super) fn key_of(&self, case: RecordId, requester: &Person, found: &Found) -> Key {
        let ring = self.cases.records.keys().ring();
        let identity = |person: &Person| {
            message::CasePerson { address: String::new(), ..person_to(person) }.encode_length_delimited_to_vec()
        };
        let record = [case.0, found.header.id.0].concat();
        let content = [record.clone(), identity(requester), identity(&found.person), found.record.encode_to_vec()];
        Key { record: ring.content(&record).to_string(), content: ring.content(&content.concat()).to_string() }
    }

    /// The case's current decisions, and the precondition under which they may be overwritten.
    pub(super) async fn stored_choices(
        &self,
        admitted: &Admitted,
        case: RecordId,
    ) -> Result<(Choices, Expect), ApiError> {
        self.entries.catch_up(collection(case), admitted.left()?).await?;
        let entry = self.entries.get(collection(case), ENTRY).await?;
        let choices = entry.as_ref().map(|entry| entry.message::<Choices>()).transpose()?;
        Ok((choices.unwrap_or_default(), Expect::unchanged(entry.as_ref())))
    }

    /// Records a decision in two writes: the reason in the case's log, then the decision in the working state. In this
    /// order, the case's version serialises concurrent reviews, and no decision is in force without its reason. If the
    /// second write fails, a retry with the same request ID finishes it.
    pub(super) async fn review_records(
        &self,
        admitted: &Admitted,
        request: message::ReviewRecordsRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id_of_request, id, cases) = (request_id(&request.request_id)?, record_id(&request.id)?, &self.cases);
        let (exemption, note) = describe(&request)?;
        let keys = request.records.iter().map(|key| Key::read(key)).collect::<Result<Vec<_>, _>>()?;
        let seen = cases.case_reader.case_by_id(admitted, id).await?;
        access_request(&seen.case)?;
        let (mut choices, expect) = self.stored_choices(admitted, id).await?;
        let based_on = cases.store.any(id, request.expected_version).await?.ok_or(ApiError::NoRecord)?;
        let logged = cases.records.decrypt_as::<Case>(&based_on)?.log.len() as u64;
        for Key { record, content } in keys {
            let (decision, exemption) = (request.decision.clone(), exemption.clone());
            choices.set(Choice { record, content, decision, exemption, logged });
        }
        if choices.all.len() > CHOICES_MAX {
            let limit = format!("a case can decide on at most {CHOICES_MAX}: answer a larger request by hand");
            return Err(Invalid::new("records", limit).into());
        }
        let change = message::ChangeCaseRequest {
            request_id: request.request_id.clone(),
            id: request.id.clone(),
            expected_version: request.expected_version,
            steps: vec![message::CaseStep { step: Some(Step::Note(note)) }],
        };
        let answer = Box::pin(cases.change_redress(admitted, change)).await?;
        let (mut batch, request_bytes) = (Batch::default(), request.encode_to_vec());
        batch.put(collection(id), ENTRY, expect, choices.encode_to_vec(), Some(admitted.at.years_later(KEPT_YEARS)));
        cases
            .writer
            .write_entries_audited(admitted, EventKind::CaseWrite, follow_up(id_of_request, id), &request_bytes, batch)
            .await?;
        Ok(answer)
    }
}
