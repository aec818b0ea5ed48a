//! Who sees a case, and how much of it. Every read of a case goes through [`Api::see_case`].

use std::sync::OnceLock;

use model::access::admit::Hidden;
use model::access::denial::Denial;
use model::access::function::Function;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::records::case::{Annex, Case, CaseFile, CaseKey, CaseState, Day, Person};
use model::records::record::{RecordHeader, RecordKind, StoredRecord};

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::Api;

/// A case that the caller may see, at least in part.
#[derive(Clone)]
pub(in crate::services) struct SeenCase {
    pub header: RecordHeader,
    pub case: Case,
    pub annex: Annex,
    /// The caller sees only the result of this secondary inspection (F19.6).
    pub result_only: bool,
    /// Its stored size.
    pub bytes: usize,
}

impl SeenCase {
    /// A case as a partner's system gets it: never with other partners' hits.
    pub fn for_export(header: RecordHeader, case: Case, result_only: bool) -> Self {
        Self { header, case, annex: Annex::default(), result_only, bytes: 0 }
    }

    /// What its next version starts from.
    pub fn file(&self) -> CaseFile {
        CaseFile::new(self.case.clone(), self.annex.clone())
    }

    /// The state as the caller sees it.
    pub fn state(&self, today: Day) -> CaseState {
        if self.result_only && self.case.state.is_open() { CaseState::Open } else { self.case.state_on(today) }
    }
}

/// The caller's functions that decide what cases show, looked up once for a list.
#[derive(Default)]
pub(super) struct Rights {
    redress: OnceLock<bool>,
    secondary: OnceLock<bool>,
}

/// The function that works on a kind of case.
pub(super) fn worked_by(kind: RecordKind) -> Function {
    match kind {
        RecordKind::Secondary => Function::SecondaryInspect,
        RecordKind::Redress => Function::RedressCase,
        _ => Function::CaseWrite,
    }
}

impl Api {
    pub(super) fn can_use(&self, admitted: &Admitted, function: Function) -> bool {
        self.0.gate.authority().is_none() || self.0.gate.may_use(admitted, function)
    }

    /// Decrypts a case if the caller may see it. A hidden case and a record of another kind read as missing.
    pub(super) fn see_case(
        &self,
        admitted: &Admitted,
        rights: &Rights,
        record: Option<StoredRecord>,
    ) -> Result<SeenCase, ApiError> {
        let record = record.filter(|record| record.header.kind.is_case()).ok_or(ApiError::NoRecord)?;
        let record = admitted.cut.admit(Hidden::new(record)).map_err(ApiError::Hidden)?.into_inner();
        let has = |known: &OnceLock<bool>, functions: &[Function]| {
            record.header.owner == admitted.caller.agency
                && *known.get_or_init(|| functions.iter().any(|function| self.can_use(admitted, *function)))
        };
        if record.header.kind == RecordKind::Redress && !has(&rights.redress, &[Function::RedressCase]) {
            return Err(ApiError::Hidden(Denial::Function));
        }
        let result_only = record.header.kind == RecordKind::Secondary
            && !has(&rights.secondary, &[Function::SecondaryInspect, Function::CaseApprove]);
        let CaseFile { case, annex, .. } = self.0.records.open_as(&record)?;
        Ok(SeenCase { bytes: record.sealed.ciphertext.len(), header: record.header, case, annex, result_only })
    }

    /// The newest version of a case, with every acknowledged change.
    pub(super) async fn case_by_id(&self, admitted: &Admitted, id: RecordId) -> Result<SeenCase, ApiError> {
        let record = self.fresh(admitted, id).await?.any(id, 0).await?;
        self.see_case(admitted, &Rights::default(), record)
    }

    /// The one visible case with a number.
    pub(super) async fn case_by_number(&self, admitted: &Admitted, number: &str) -> Result<SeenCase, ApiError> {
        self.0.store.catch_up(None, admitted.left()?).await?;
        let mut walk = self.walk_cases(admitted, &[CaseKey::number(number)], (None, None));
        match (walk.next().await?, walk.next().await?) {
            (Some(seen), None) => Ok(seen),
            (Some(_), Some(_)) => {
                Err(Invalid::new("id", "several cases have this number: list them and give the ID".into()).into())
            }
            // Unlike a missed ID, a mistyped number does not count towards suspension.
            (None, _) => Err(Invalid::new("id", "is not the ID or number of a case that you can see".into()).into()),
        }
    }

    /// The caller as a reader of the records that a case names: a memorandum opens them to `record-view`.
    pub(super) fn as_viewer(&self, admitted: &Admitted) -> Admitted {
        self.0.gate.also_as(admitted, Function::RecordView).unwrap_or_else(|| admitted.clone())
    }

    /// A record of any kind, if it exists and the viewer may see it.
    pub(super) async fn named_record(&self, viewer: &Admitted, id: RecordId) -> Result<Option<StoredRecord>, ApiError> {
        let record = self.0.store.any(id, 0).await?.and_then(|record| viewer.cut.admit(Hidden::new(record)).ok());
        Ok(record.map(|record| record.into_inner()))
    }

    /// The people of a case, without documents that their issuer reports as tribal cards or enhanced licences (F55).
    pub(in crate::services) async fn shown_people(&self, case: &Case) -> Result<Vec<Person>, ApiError> {
        let mut people = case.people.clone();
        for person in &mut people {
            if let Some(document) = &person.document
                && self.is_for_the_lane_alone(&document.number).await?
            {
                person.document = None;
            }
        }
        Ok(people)
    }
}
