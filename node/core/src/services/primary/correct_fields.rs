//! Applies the fields of a correction to a crossing.

use model::access::reference::TableName;
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use model::identity::licence::LicenceKind;
use model::records::admission::{ClassFault, is_entry};
use model::records::correction::is_same_admission;
use model::records::crossing::{Crossing, DocumentUsed, is_enhanced};
use proto::v1 as message;

use crate::runtime::error::ApiError;
use crate::services::primary::dispose::Dispositions;
use crate::services::primary::lane;
use crate::services::primary::lane::Lane;
use crate::services::reference::Codes;
use crate::services::requests::fields::given;

/// The names of the fields that a request corrects.
pub(super) fn corrected_fields(it: &message::CorrectCrossingRequest) -> Vec<&'static str> {
    let fields = [
        ("void", it.void),
        ("disposition", it.disposition.is_some()),
        ("class_of_admission", it.class_of_admission.is_some()),
        ("admit_until", given(&it.admit_until).is_some()),
        ("referral", it.referral.is_some()),
        ("comment", it.comment.is_some()),
        ("direction", it.direction.is_some()),
        ("mode", it.mode.is_some()),
        ("name", it.name.is_some()),
        ("birth_date", it.birth_date.is_some()),
        ("nationality", it.nationality.is_some()),
        ("document", it.document.is_some()),
        ("plate", it.plate.is_some()),
        ("conveyance", it.conveyance.is_some()),
    ];
    fields.into_iter().filter(|(_, is_given)| *is_given).map(|(name, _)| name).collect()
}

/// The traveller of a crossing, as a lane would send them.
pub(super) fn traveller_of(crossing: &Crossing) -> message::Traveller {
    let document = crossing.document.clone();
    let (document, kind, country) = document.map(|it| (it.number, it.kind, it.country)).unwrap_or_default();
    message::Traveller {
        name: crossing.name.clone().unwrap_or_default(),
        birth_date: crossing.birth_date.map(|date| date.to_string()).unwrap_or_default(),
        nationality: crossing.nationality.clone().unwrap_or_default(),
        document,
        document_kind: kind.unwrap_or_default(),
        document_country: country.unwrap_or_default(),
        ..Default::default()
    }
}

impl Dispositions {
    /// A copy of the crossing `before`, made at time `at`, with the corrected fields of a request.
    pub(super) fn corrected(
        &self,
        before: &Crossing,
        at: UnixMillis,
        request: &message::CorrectCrossingRequest,
        codes: &mut Codes<'_>,
    ) -> Result<Crossing, ApiError> {
        let mut after = self.with_identity(before, at, request)?;
        let [direction, mode] = [(&request.direction, before.direction.code()), (&request.mode, before.mode.code())]
            .map(|(new, old)| new.as_deref().and_then(given).unwrap_or(old));
        let lane = Lane::read(&before.lane, direction, mode)?;
        (after.direction, after.mode) = (lane.direction, lane.mode);
        for (new, field) in [
            (&request.plate, &mut after.plate),
            (&request.conveyance, &mut after.conveyance),
            (&request.comment, &mut after.comment),
        ] {
            if let Some(new) = new {
                *field = given(new).map(str::to_string);
            }
        }
        let mut code =
            |field: &str, table, text: &str| given(text).map(|code| codes.in_force(field, table, code)).transpose();
        if let Some(new) = &request.disposition {
            after.disposition = code("disposition", TableName::Dispositions, new)?.unwrap_or_default();
        }
        if after.is_referred() && !before.is_referred() {
            let reason = "cannot become `referred`: check the traveller again, and refer them at the lane";
            return Err(Invalid::new("disposition", reason.into()).into());
        }
        match &request.referral {
            Some(new) => after.referral = code("referral", TableName::Referrals, new)?,
            None if !after.is_referred() => after.referral = None,
            None => {}
        }
        let home = self.case_reader.home()?;
        let is_citizen = |it: &Crossing| home.has_citizen(it.nationality.as_deref());
        let is_other_entry = before.disposition != after.disposition
            || is_entry(before) != is_entry(&after)
            || is_citizen(before) != is_citizen(&after);
        match &request.class_of_admission {
            Some(new) => after.class_of_admission = code("class_of_admission", TableName::ClassesOfAdmission, new)?,
            None if is_other_entry => after.class_of_admission = None,
            None => {}
        }
        if !is_same_admission(before, &after) {
            home.settle_class(&mut after).map(ClassFault::error).map_or(Ok(()), Err)?;
        }
        after.validate()?;
        Ok(after)
    }

    /// Parses the corrected details as a lane does. The other details stay exactly as they are.
    fn with_identity(
        &self,
        before: &Crossing,
        at: UnixMillis,
        message::CorrectCrossingRequest { name, birth_date, nationality, document, .. }: &message::CorrectCrossingRequest,
    ) -> Result<Crossing, ApiError> {
        let (mut after, mut traveller) = (before.clone(), traveller_of(before));
        if [name, birth_date, nationality, document].iter().all(|new| new.is_none()) {
            return Ok(after);
        }
        if document.is_some() {
            (traveller.document_kind, traveller.document_country) = Default::default();
        }
        for (new, field) in [
            (name, &mut traveller.name),
            (birth_date, &mut traveller.birth_date),
            (nationality, &mut traveller.nationality),
            (document, &mut traveller.document),
        ] {
            if let Some(new) = new {
                field.clone_from(new);
            }
        }
        let presented = lane::traveller(&traveller, at, &self.tables)?.strict()?.presented;
        let (query, shown) = (presented.main.query, presented.documents.into_iter().next());
        if name.is_some() {
            after.name = query.name;
        }
        if birth_date.is_some() {
            after.birth_date = query.birth_date;
        }
        if nationality.is_some() {
            after.nationality = query.nationality;
        }
        if document.is_some() {
            // Correcting the number keeps the document's kind, which may restrict it to primary inspection.
            let (kind, country) = before.document.clone().map(|it| (it.kind, it.country)).unwrap_or_default();
            let is_licence = shown.as_ref().and_then(|it| LicenceKind::from_code(it.kind.as_deref()?)).is_some();
            after.document = shown.map(|it| DocumentUsed {
                number: it.number,
                // A licence that is typed with its state may be an enhanced one, so an earlier enhanced kind is kept.
                kind: kind.clone().filter(|kind| is_licence && is_enhanced(kind)).or(it.kind).or(kind),
                country: it.country.or(country),
            });
        }
        Ok(after)
    }
}
