//! Writes many records through a node's Raft log, without the API.

use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload};
use model::base::codec::{Stored, encode};
use model::base::ids::{PortId, RecordId, RequestId, Token};
use model::base::time::UnixMillis;
use model::command::envelope::Envelope;
use model::command::load::{LoadRecords, Loaded};
use model::command::write_records::WriteRecords;
use model::command::{Command, Outcome};
use model::keys::seal::{Keyring, Scope};
use model::records::crossing::{Crossing, Direction, DocumentUsed, Mode};
use model::records::lookout::SubjectKind;
use model::records::record::{AccessLevel, Draft, RecordKind};

use super::site::{BORN, Site};
use crate::cluster::people::caller;
use crate::cluster::{DEADLINE, keyring};

const LOADER: &str = "loader";

pub fn crossing(id: RecordId, port: &str, disposition: &str) -> Crossing {
    let unique = id.to_string().split_off(20).to_uppercase();
    Crossing {
        encounter: RequestId(id.0),
        place: 1,
        port: PortId::new(port).unwrap(),
        lane: "1".into(),
        direction: if disposition == "departed" { Direction::Outbound } else { Direction::Inbound },
        mode: Mode::Land,
        name: Some(format!("Traveller {unique}")),
        birth_date: BORN.parse().ok(),
        nationality: Some("MEX".into()),
        document: Some(DocumentUsed { number: unique, kind: None, country: Some("MEX".into()) }),
        plate: None,
        conveyance: None,
        disposition: disposition.into(),
        class_of_admission: None,
        referral: None,
        comment: None,
    }
}

pub fn draft(ring: &Keyring, id: RecordId, kind: RecordKind, body: &impl Stored, tokens: Vec<Token>) -> Draft {
    let (plain, dataset) = (encode(body).unwrap(), kind.spec().dataset);
    Draft {
        id,
        kind,
        subject: SubjectKind::Person,
        dataset,
        owner: caller(LOADER).agency,
        level: AccessLevel::One,
        labels: Vec::new(),
        source: None,
        tokens,
        content: ring.content(&plain),
        expires: None,
        sealed: ring.seal(Scope::Record(dataset, id), *id.0.last_chunk().unwrap(), &plain).unwrap(),
    }
}

/// A crossing as earlier releases stored it: without the tally token by which reports count it.
pub fn old_draft(ring: &Keyring, id: RecordId, crossing: &Crossing) -> Draft {
    draft(ring, id, RecordKind::Crossing, crossing, crossing.ways().iter().map(|way| ring.crossing(way)).collect())
}

pub fn new_draft(ring: &Keyring, id: RecordId, crossing: &Crossing) -> Draft {
    let mut draft = old_draft(ring, id, crossing);
    draft.tokens.push(ring.tally(crossing, &draft.owner));
    draft
}

impl Site {
    /// New record IDs that all belong to one slot.
    pub fn ids(&self) -> impl Iterator<Item = RecordId> {
        let request = self.id();
        (0..u16::MAX).map(move |index| RecordId::of_request_at(request, index))
    }

    /// Loads crossings of one slot.
    pub async fn load(&self, drafts: Vec<Draft>, at: UnixMillis) {
        let (id, records) = (drafts[0].id, drafts.into_iter().map(|draft| Loaded { draft, at: Some(at) }).collect());
        self.propose(id, |event| Command::LoadRecords(LoadRecords { records, event })).await;
    }

    /// Writes crossings and cases of one slot.
    pub async fn write(&self, drafts: Vec<Draft>) {
        let (id, content, records) =
            (drafts[0].id, drafts[0].content, drafts.into_iter().map(|it| (it, None)).collect());
        self.propose(id, |event| Command::WriteRecords(WriteRecords { records, content, event })).await;
    }

    async fn propose(&self, about: RecordId, command: impl FnOnce(EventDraft) -> Command) {
        let request = self.id();
        let header = EventHeader::new(EventKind::Load, request, &caller(LOADER), request.time());
        let payload = keyring().seal_alike(Scope::Event(header.id), &EventPayload::default().to_cbor()).unwrap();
        let command = command(EventDraft { header, payload, tokens: Vec::new() });
        let envelope = Envelope { request, caller: Some(caller(LOADER)), ..raft::outbox::of_the_cluster(command) };
        let routing = self.node.groups().routing().unwrap();
        let outcome = routing.holder(about.slot()).unwrap().group().propose(&envelope, DEADLINE).await.unwrap();
        assert!(!matches!(outcome, Outcome::Refused(_)), "{outcome:?}");
    }
}
