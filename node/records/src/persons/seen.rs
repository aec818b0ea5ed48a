//! Decrypts a record of any kind under the access rule of that kind. Nothing else in this service decrypts a person's
//! record for the caller.

use model::access::admit::{Hidden, Visible};
use model::access::function::Function;
use model::base::ids::RecordId;
use model::records::case::{CaseState, Day, MatchVerdict, Person};
use model::records::crossing::Crossing;
use model::records::lookout::{Lookout, SubjectKind};
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use model::records::subject::SubjectRecord;
use model::records::travel_document::TravelDocument;
use model::screening::manifest::Passenger;
use node_core::gate::{Admitted, Gate};
use node_core::runtime::error::{ApiError, Result};
use node_core::services::cases::visibility::{Rights, SeenCase};
use node_core::services::manifests::Opened;

use super::PersonService;
use super::grouping::{Claim, Mention, Statement};
use super::identity::{Identity, Keys};
use super::warnings::{Warning, warnings_of};

/// The caller's request, authorised separately for each function that gives access to a kind of record. A field is None
/// if the caller lacks that function.
pub struct Readers<'a> {
    pub admitted: &'a Admitted,
    pub records: Option<Admitted>,
    pub crossings: Option<Admitted>,
    pub manifests: Option<Admitted>,
    pub overrides: Option<Admitted>,
    rights: Rights,
}

impl<'a> Readers<'a> {
    pub fn new(gate: &Gate, admitted: &'a Admitted) -> Self {
        let functions = [Function::RecordView, Function::QueryHistory, Function::ManifestView, Function::OverrideList];
        let [records, crossings, manifests, overrides] =
            functions.map(|function| gate.with_function(admitted, function));
        Self { admitted, records, crossings, manifests, overrides, rights: Rights::default() }
    }

    /// The authorised request for reading a kind of record. None if the caller lacks the function, or if a person's
    /// page never shows that kind, as with enhanced documents (R19).
    pub fn of(&self, kind: RecordKind) -> Option<&Admitted> {
        match kind {
            RecordKind::Crossing => self.crossings.as_ref(),
            RecordKind::Manifest => self.manifests.as_ref(),
            kind => self.records.as_ref().filter(|_| kind.is_case() || describes_person(kind)),
        }
    }
}

/// Whether records of a kind describe a person, rather than something that happened.
pub fn describes_person(kind: RecordKind) -> bool {
    matches!(kind, RecordKind::Lookout | RecordKind::Subject | RecordKind::TravelDocument)
}

pub enum Body {
    Lookout(Box<Lookout>),
    Subject(Box<SubjectRecord>),
    Document(Box<TravelDocument>),
    Crossing(Box<Crossing>),
    Case(Box<SeenCase>),
    Entry(Box<Opened<Passenger>>),
}

/// A record that the caller may see.
pub struct Seen {
    pub stored: Visible<StoredRecord>,
    pub body: Body,
    /// The people that the record names, without documents that are restricted to primary. Use these, not the people in
    /// `body`.
    pub people: Vec<Identity>,
    pub warnings: Vec<Warning>,
}

impl Seen {
    pub fn header(&self) -> &RecordHeader {
        &self.stored.get().header
    }

    /// Whether it is neither removed nor void.
    pub fn is_current(&self) -> bool {
        let is_void = matches!(&self.body, Body::Case(seen) if seen.case.state == CaseState::Void);
        self.header().state == RecordState::Active && !is_void
    }

    pub fn crossing(&self) -> Option<&Crossing> {
        match &self.body {
            Body::Crossing(crossing) => Some(crossing.as_ref()),
            _ => None,
        }
    }

    pub fn has_any(&self, keys: &Keys) -> bool {
        self.people.iter().any(|person| person.keys().keys().any(|key| keys.contains_key(key)))
    }

    pub fn mentions(&self) -> Vec<Mention> {
        let header = self.header();
        let mention = |(place, identity): (usize, &Identity)| Mention {
            record: header.id,
            place,
            kind: header.kind,
            created: header.created.at,
            identity: identity.clone(),
        };
        self.people.iter().enumerate().filter(|(_, identity)| !identity.is_empty()).map(mention).collect()
    }

    /// What a case has established about other records. Empty for a caller who may see only an inspection's result.
    pub fn statements(&self) -> Vec<Statement> {
        let Body::Case(seen) = &self.body else { return Vec::new() };
        if seen.result_only || !self.is_current() {
            return Vec::new();
        }
        let about = |claim: Claim, to: RecordId| Statement { claim, from: seen.header.id, to };
        let mut statements = Vec::from_iter(seen.inspection().map(|it| about(Claim::Inspection, it.crossing_id)));
        for found in seen.case.matches.iter().filter(|it| !it.vehicle) {
            match found.verdict {
                MatchVerdict::Confirmed => statements.push(about(Claim::Confirmed, found.lookout)),
                MatchVerdict::Rejected => statements.push(about(Claim::FalseMatch, found.lookout)),
                MatchVerdict::Undecided => {}
            }
        }
        statements
    }
}

impl PersonService {
    /// The record that a request names. Missing and hidden ones are refused alike.
    pub(super) async fn requested(&self, readers: &Readers<'_>, id: RecordId) -> Result<Seen> {
        let record = self.shards.fresh(readers.admitted, id).await?.any(id, 0).await?.ok_or(ApiError::NoRecord)?;
        let record = readers.admitted.visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)?;
        self.open(readers, record.into_inner()).await?.ok_or(ApiError::NoRecord)
    }

    /// None if the caller may not see it.
    pub(super) async fn open(&self, readers: &Readers<'_>, record: StoredRecord) -> Result<Option<Seen>> {
        let Some(reader) = readers.of(record.header.kind) else { return Ok(None) };
        // Disclosures are accounted for by the call's own visibility, so that must admit the record too.
        let visible = readers.admitted.visibility.admit(Hidden::new(record));
        let Ok(stored) = visible.and_then(|it| reader.visibility.admit(Hidden::new(it.into_inner()))) else {
            return Ok(None);
        };
        if !self.gate.would_read(reader, &stored.get().header) {
            return Ok(None);
        }
        let Some((body, people)) = self.body_of(readers, reader, stored.get()).await? else { return Ok(None) };
        let mut seen = Seen { stored, body, people, warnings: Vec::new() };
        if seen.is_current() {
            let zones = self.case_reader.port_zones()?;
            seen.warnings = warnings_of(&seen, reader, |port| zones.day(port, reader.at));
        }
        Ok(Some(seen))
    }

    async fn body_of(
        &self,
        readers: &Readers<'_>,
        reader: &Admitted,
        record: &StoredRecord,
    ) -> Result<Option<(Body, Vec<Identity>)>> {
        let if_person =
            |it: &Lookout| Vec::from_iter((it.subject == SubjectKind::Person).then(|| Identity::of_lookout(it)));
        Ok(Some(match record.header.kind {
            RecordKind::Lookout => {
                let lookout = self.records.decrypt_lookout(record)?;
                let people = if_person(&lookout);
                (Body::Lookout(Box::new(lookout)), people)
            }
            RecordKind::Subject => {
                let subject: SubjectRecord = self.records.decrypt_as(record)?;
                let people = if_person(&subject.likeness());
                (Body::Subject(Box::new(subject)), people)
            }
            RecordKind::TravelDocument => {
                let document: TravelDocument = self.records.decrypt_as(record)?;
                let people = vec![Identity::of_document(&document)];
                (Body::Document(Box::new(document)), people)
            }
            RecordKind::Crossing => {
                let seen = self.crossings.open_crossing(reader, Some(record.clone()), false).await?;
                let Some(seen) = seen else { return Ok(None) };
                let people = vec![Identity::of_traveller([Person::of(&seen.crossing)])];
                (Body::Crossing(Box::new(seen.crossing)), people)
            }
            RecordKind::Manifest => {
                let entry = self.manifests.see_apis_record::<Passenger>(reader, Some(record.clone()))?;
                let Some(entry) = entry else { return Ok(None) };
                let people = vec![Identity::of_traveller(self.manifests.shown_traveller(&entry.body).await?.people())];
                (Body::Entry(Box::new(entry)), people)
            }
            _ => {
                let mut seen = match self.case_reader.see_case(reader, &readers.rights, Some(record.clone())) {
                    Err(ApiError::NoRecord | ApiError::Hidden(_)) => return Ok(None),
                    seen => seen?,
                };
                // Look up the departure before warning of an overstay. Test with tomorrow's date, because some ports
                // are a day ahead of UTC.
                if seen.case.state_on(Day::of(reader.at).plus(1)) == CaseState::Overstay {
                    seen = self.case_reader.with_departure(reader, seen).await?;
                }
                let people = self.case_reader.shown_people(&seen.case).await?;
                let people = Vec::from_iter(people.into_iter().map(|person| Identity::of_traveller([person])));
                (Body::Case(Box::new(seen)), people)
            }
        }))
    }
}
