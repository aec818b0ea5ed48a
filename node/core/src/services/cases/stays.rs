//! Applies the reference tables to an admission: the rules of its class, and its port's time zone.

use std::sync::Arc;

use model::access::reference::{PortZones, TableName};
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId};
use model::base::time::UnixMillis;
use model::identity::licence::LicenceKind;
use model::records::admission::{ClassFault, Home, is_entry, missing_for_i94};
use model::records::case::i94::{AdmitUntil, I94};
use model::records::case::lane_finding::lane_findings;
use model::records::case::secondary::Secondary;
use model::records::case::{Case, Day, Details, MatchVerdict, Step};
use model::records::crossing::Crossing;
use model::storage::tables::REFERENCE;
use proto::v1 as message;
use proto::v1::case_details::Of;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::CaseReader;
use crate::services::reference::Codes;
use crate::services::requests::fields::within;

pub(crate) const NEEDS_AN_END: &str = "is missing: this class has no usual term, so give the last day of the stay";

/// Refuses an I-94 that lacks an identified holder or an end, if the caller asks for strict checks.
pub fn require_holder_and_end(admitted: &Admitted, crossing: &Crossing, i94: Option<&I94>) -> Result<(), Invalid> {
    let Some(i94) = i94.filter(|_| admitted.requires_reasons) else { return Ok(()) };
    if let Some(field) = missing_for_i94(crossing) {
        let reason = format!("an I-94 needs the traveller's {}: correct their details first", field.replace('_', " "));
        return Err(Invalid::new("class_of_admission", reason));
    }
    i94.until.map(drop).ok_or_else(|| Invalid::new("admit_until", NEEDS_AN_END.into()))
}

/// The number of the first exam that holds a finding of the lane without a verdict, if the traveller is admitted.
pub fn undecided_finding(inspection: &Secondary, crossing: &Crossing) -> Option<String> {
    let findings = lane_findings(&inspection.exams);
    let open = findings.iter().find(|it| it.verdict == MatchVerdict::Undecided && is_entry(crossing));
    open.map(|it| it.number.to_string())
}

pub(crate) fn warning(field: &str, text: impl Into<String>) -> message::Warning {
    message::Warning { field: field.into(), text: text.into() }
}

/// The warning for an admission whose class is missing or does not fit the nationality.
pub fn class_warning(home: Home, crossing: &Crossing) -> Option<message::Warning> {
    home.settle_class(&mut crossing.clone()).map(|fault| warning("class_of_admission", fault.warning()))
}

/// Refuses a secondary inspection that ends in an admission whose class is missing or does not fit the nationality,
/// or, for a caller who requires reasons, that leaves a finding of the lane undecided.
pub fn require_complete(admitted: &Admitted, home: Home, case: &Case) -> Result<(), ApiError> {
    let (Details::Secondary(inspection), [person]) = (&case.details, &case.people[..]) else { return Ok(()) };
    let Some(outcome) = &inspection.outcome else { return Ok(()) };
    let crossing = outcome.crossing(inspection.crossing.clone(), person);
    if let Some(fault) = home.settle_class(&mut crossing.clone()) {
        return Err(within(fault.error().into(), "conclude"));
    }
    if let Some(number) = undecided_finding(inspection, &crossing).filter(|_| admitted.requires_reasons) {
        let reason = format!("confirm or reject every finding of the lane first: exam {number} is undecided");
        return Err(Invalid::new("conclude.disposition", reason).into());
    }
    Ok(())
}

impl CaseReader {
    /// The state whose border this installation serves, according to its entry rules.
    pub fn home(&self) -> Result<Home, ApiError> {
        self.entry_rules.home(&self.groups)
    }

    /// The ports' time zones, from this node's copy of the directory.
    pub fn port_zones(&self) -> Result<Arc<PortZones>, ApiError> {
        let (directory, key) = (self.groups.get(GroupId::Directory)?, REFERENCE.key(&TableName::Ports));
        Ok(self.zones.read(directory, &key, |state| Ok(PortZones::new(state.table(TableName::Ports)?.as_ref())))?)
    }

    /// The time by which a case's days are counted: its port's clock for an I-94, and UTC for other kinds.
    pub(super) fn clock_of(&self, case: &Case, at: UnixMillis) -> Result<UnixMillis, ApiError> {
        Ok(if matches!(case.details, Details::I94(_)) { self.port_zones()?.wall_clock(&case.port, at) } else { at })
    }

    /// The I-94, if any, that must be issued for a crossing made at time `at`, and the warnings about it.
    pub fn stay_of(
        &self,
        codes: &mut Codes<'_>,
        id: RecordId,
        crossing: &Crossing,
        until: Option<AdmitUntil>,
        at: UnixMillis,
    ) -> Result<(Option<I94>, Vec<message::Warning>), ApiError> {
        if crossing.class_of_admission.is_none() && until.is_none() {
            return Ok((None, Vec::new()));
        }
        let (zones, port) = (self.port_zones()?, &crossing.port);
        let rules = codes.class_rules(crossing.class_of_admission.as_deref().unwrap_or_default())?;
        let i94 = rules.i94_in(self.home()?, id, crossing, until, zones.day(port, at))?;
        let Some(i94) = i94 else { return Ok((None, Vec::new())) };
        let mut warnings = Vec::new();
        if i94.until.is_none() {
            let text = format!("class {} has no usual term: set the admit-until date on the I-94", i94.class);
            warnings.push(warning("admit_until", text));
        }
        if zones.of(port).is_none() {
            let text = format!("port {port} has no time zone in the table `ports`, so the I-94's dates are in UTC");
            warnings.push(warning("admit_until", text));
        }
        let kind = crossing.document.as_ref().and_then(|it| it.kind.as_deref()).and_then(LicenceKind::from_code);
        if kind.is_some_and(|kind| !kind.is_enhanced) {
            let text =
                "the I-94 names a licence, so a check by passport may not find it: correct the crossing's document";
            warnings.push(warning("document", text));
        }
        if let Some(field) = missing_for_i94(crossing) {
            warnings.push(warning(field, "is missing, so a later check may not find the I-94: correct the crossing"));
        }
        Ok((Some(i94), warnings))
    }

    /// Normalises the class of admission in the conclusion of an inspection. Refuses a conclusion whose I-94 could not
    /// be issued at sign-off.
    pub fn check_admission(&self, case: &Case, step: &mut Step, at: UnixMillis) -> Result<(), ApiError> {
        let (Step::Conclude(outcome), Details::Secondary(inspection), [person]) =
            (step, &case.details, &case.people[..])
        else {
            return Ok(());
        };
        let mut crossing = outcome.crossing(inspection.crossing.clone(), person);
        if self.home()?.settle_class(&mut crossing) == Some(ClassFault::NotForCitizens) {
            outcome.admit_until = None;
        }
        outcome.class_of_admission.clone_from(&crossing.class_of_admission);
        self.stay_of(
            &mut Codes::new(&self.groups, &self.gate),
            inspection.crossing_id,
            &crossing,
            outcome.admit_until,
            at,
        )
        .map(drop)
    }
}

impl Codes<'_> {
    /// If an I-94 was entered without an admit-until date, fills in the usual term of its class.
    pub fn with_usual_term(&mut self, details: &message::CaseDetails) -> Result<message::CaseDetails, ApiError> {
        let mut details = details.clone();
        if let Some(Of::I94(it)) = &mut details.of
            && it.admit_until.trim().is_empty()
            && let Ok(arrived) = Day::read("arrived", &it.arrived)
        {
            let class = it.class_of_admission.trim();
            match self.class_rules(class)?.usual_term(arrived) {
                Some(until) => it.admit_until = until.to_string(),
                // The reference table gives this class no usual term. Refuse here, or the built-in term would be filled
                // in later.
                None if AdmitUntil::usual(class, arrived).is_some() => {
                    let reason = "is missing, and this class has no usual term";
                    return Err(Invalid::new("details.i94.admit_until", reason.into()).into());
                }
                None => {}
            }
        }
        Ok(details)
    }
}
