//! Who sees a case, and how much of it. Every read of a case goes through [`CaseReader::see_case`].

use model::base::time::UnixMillis;
use model::records::case::Details;
use model::records::case::secondary::Secondary;
use std::sync::{Arc, OnceLock};

use model::access::admit::Hidden;
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::reference::PortZones;
use model::base::error::Invalid;
use model::base::ids::{OverrideId, RecordId};
use model::records::case::{Annex, Case, CaseFile, CaseKey, CaseState, Day, Match, Person};
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use model::screening::verdict::instructions_of;
use raft::groups::Groups;

use crate::gate::{Admitted, Gate};
use crate::records::store::RecordStore;
use crate::records::{DATASET, Records};
use crate::runtime::decoded::Decoded;
use crate::runtime::error::ApiError;
use crate::services::documents::DocumentLookup;
use crate::services::reading::require_visible_as;
use crate::services::reference::RulesInForce;
use crate::services::shards::Shards;

/// Reads cases with the visibility of the caller.
#[derive(Clone)]
pub struct CaseReader {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) zones: Arc<Decoded<PortZones>>,
    pub(crate) entry_rules: Arc<RulesInForce>,
}

impl CaseReader {
    /// The override that a case asked for, if it was recorded and has not ended.
    pub async fn override_in_force(&self, admitted: &Admitted, found: &Match) -> Result<Option<OverrideId>, ApiError> {
        let Some(id) = found.override_id else { return Ok(None) };
        let overrides = self.shards.fresh(admitted, found.lookout).await?.overrides(DATASET, found.lookout).await?;
        Ok(overrides.iter().any(|it| it.header.id == id && it.header.in_force(admitted.at)).then_some(id))
    }

    pub fn can_use(&self, admitted: &Admitted, function: Function) -> bool {
        self.gate.authority().is_none() || self.gate.may_use(admitted, function)
    }

    /// Decrypts a case if the caller may see it. A hidden case and a record of another kind read as missing.
    pub fn see_case(
        &self,
        admitted: &Admitted,
        rights: &Rights,
        record: Option<StoredRecord>,
    ) -> Result<SeenCase, ApiError> {
        let record = record.filter(|record| record.header.kind.is_case()).ok_or(ApiError::NoRecord)?;
        let record = admitted.visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)?.into_inner();
        let has = |known: &OnceLock<bool>, functions: &[Function]| {
            record.header.owner == admitted.caller.agency
                && *known.get_or_init(|| functions.iter().any(|function| self.can_use(admitted, *function)))
        };
        if record.header.kind == RecordKind::Redress && !has(&rights.redress, &[Function::RedressCase]) {
            return Err(ApiError::Hidden(Denial::Function));
        }
        let result_only = record.header.kind == RecordKind::Secondary
            && !has(&rights.secondary, &[Function::SecondaryInspect, Function::CaseApprove]);
        let CaseFile { case, annex, .. } = self.records.decrypt_as(&record)?;
        Ok(SeenCase { bytes: record.sealed.ciphertext.len(), header: record.header, case, annex, result_only })
    }

    /// The newest version of a case, with every acknowledged change.
    pub async fn case_by_id(&self, admitted: &Admitted, id: RecordId) -> Result<SeenCase, ApiError> {
        let record = self.shards.fresh(admitted, id).await?.any(id, 0).await?;
        self.see_case(admitted, &Rights::default(), record)
    }

    /// The one visible case with a number.
    pub async fn case_by_number(&self, admitted: &Admitted, number: &str) -> Result<SeenCase, ApiError> {
        self.store.catch_up(None, admitted.left()?).await?;
        let mut walk = self.walk_cases(admitted, &[CaseKey::number(number)], (None, None));
        match (walk.next().await?, walk.next().await?) {
            (Some(seen), None) => Ok(seen),
            (Some(_), Some(_)) => {
                Err(Invalid::new("id", "several cases have this number: list them and give the ID".into()).into())
            }
            // Unlike an ID that finds no record, a mistyped number does not count towards suspending the account.
            (None, _) => Err(Invalid::new("id", "is not the ID or number of a case that you can see".into()).into()),
        }
    }

    /// The caller under the function `record-view`, if they have it. It is used to read the records that a case names,
    /// because a memorandum (another agency's grant of access) opens them only under that function.
    pub fn as_viewer(&self, admitted: &Admitted) -> Admitted {
        self.gate.with_function(admitted, Function::RecordView).unwrap_or_else(|| admitted.clone())
    }

    /// A record of any kind, if it exists and the viewer may see it.
    pub async fn named_record(&self, viewer: &Admitted, id: RecordId) -> Result<Option<StoredRecord>, ApiError> {
        let record = self.store.any(id, 0).await?.and_then(|record| viewer.visibility.admit(Hidden::new(record)).ok());
        Ok(record.map(|record| record.into_inner()))
    }

    /// The people of a case, without documents that their issuer reports as tribal cards or enhanced licences (F55).
    pub async fn shown_people(&self, case: &Case) -> Result<Vec<Person>, ApiError> {
        let mut people = case.people.clone();
        for person in &mut people {
            if let Some(document) = &person.document
                && self.documents.is_primary_only(&document.number).await?
            {
                person.document = None;
            }
        }
        Ok(people)
    }

    /// What a lookout tells officers to do, if the caller may see it. It is read now, because a case copies nothing
    /// from a lookout. As at the lane, the remarks of an entry from an imported list are not treated as instructions.
    pub fn instructions_for(&self, admitted: &Admitted, found: &Match) -> Result<Vec<String>, ApiError> {
        // This node may lack the slot during a split, which must not hide the referral.
        let Ok(record) = self.store.watched(found.lookout, None) else {
            return Ok(vec!["The lookout's instructions could not be read; try again".into()]);
        };
        let record = require_visible_as(&self.as_viewer(admitted).visibility, RecordKind::Lookout, record)
            .ok()
            .map(|it| it.into_inner());
        match record.filter(|it| it.header.state == RecordState::Active && it.header.source.is_none()) {
            Some(record) => Ok(instructions_of(&self.records.decrypt_lookout(&record)?)),
            None => Ok(Vec::new()),
        }
    }
}

/// A case that the caller may see, at least in part.
#[derive(Clone)]
pub struct SeenCase {
    pub header: RecordHeader,
    pub case: Case,
    pub annex: Annex,
    /// The caller sees only the result of this secondary inspection (F19.6).
    pub result_only: bool,
    /// Its stored size.
    pub bytes: usize,
}

impl SeenCase {
    /// Its details, if it is a secondary inspection.
    pub fn inspection(&self) -> Option<&Secondary> {
        match &self.case.details {
            Details::Secondary(inspection) => Some(inspection),
            _ => None,
        }
    }

    /// Its sort key within its party: by referral time, then by position at the lane.
    pub fn order(&self) -> (UnixMillis, Option<u16>, RecordId) {
        (self.header.created.at, self.inspection().map(|it| it.crossing.place), self.header.id)
    }

    /// Whether two cases are inspections of one party.
    pub fn travels_with(&self, other: &Self) -> bool {
        [self, other].iter().all(|it| it.header.kind == RecordKind::Secondary)
            && (self.case.encounter.is_some() || self.header.id == other.header.id)
            && (self.case.encounter, &self.case.port) == (other.case.encounter, &other.case.port)
            && self.header.owner == other.header.owner
    }

    /// A case as a partner's system gets it: never with other partners' hits.
    pub fn for_export(header: RecordHeader, case: Case, result_only: bool) -> Self {
        Self { header, case, annex: Annex::default(), result_only, bytes: 0 }
    }

    /// The case with its annex, as the basis for its next version.
    pub fn file(&self) -> CaseFile {
        CaseFile::new(self.case.clone(), self.annex.clone())
    }

    /// The state as the caller sees it.
    pub fn state(&self, today: Day) -> CaseState {
        if self.result_only && self.case.state.is_open() { CaseState::Open } else { self.case.state_on(today) }
    }
}

/// Caches, for one list, whether the caller may work on redress cases and on secondary inspections.
#[derive(Default)]
pub struct Rights {
    redress: OnceLock<bool>,
    secondary: OnceLock<bool>,
}

/// The function that a user needs to work on a kind of case.
pub fn worked_by(kind: RecordKind) -> Function {
    match kind {
        RecordKind::Secondary => Function::SecondaryInspect,
        RecordKind::Redress => Function::RedressCase,
        _ => Function::CaseWrite,
    }
}
