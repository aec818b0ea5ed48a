//! A secondary inspection, from referral to sign-off.

use serde::{Deserialize, Serialize};

use super::i94::AdmitUntil;
use super::{Person, require};
use crate::base::error::Invalid;
use crate::base::ids::{RecordId, UserId};
use crate::records::crossing::{Crossing, Direction};
use crate::records::disposition::Disposition;

/// The disposition that opens an inspection.
pub const REFERRED: &str = Disposition::Referred.code();
/// The lane of the crossing that records an inspection's outcome.
pub const LANE: &str = "secondary";

crate::coded! {
    /// Dispositions that every cluster has, even if its `dispositions` reference table predates them and does not list
    /// them.
    #[non_exhaustive]
    pub enum SpecialOutcome {
        1 "detained" => Detained,
        2 "handed-over" => HandedOver,
        3 "paroled" => Paroled,
    }
}

impl SpecialOutcome {
    /// Its heading in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::Detained => "Detained",
            Self::HandedOver => "Handed over",
            Self::Paroled => "Paroled",
        }
    }

    /// Its text in the table.
    pub fn meaning(self) -> &'static str {
        match self {
            Self::Detained => "Held in the custody of the port's agency",
            Self::HandedOver => "Handed over to another agency",
            Self::Paroled => "May enter temporarily without being admitted",
        }
    }
}

crate::coded! {
    /// What was examined.
    pub enum ExamKind {
        1 "interview" => Interview,
        2 "baggage" => Baggage,
        3 "vehicle" => Vehicle,
        4 "person" => Person,
        5 "device" => Device,
        6 "document" => Document,
        7 "biometric" => Biometric,
    }
}

crate::coded! {
    /// What was found.
    pub enum FindingKind {
        1 "customs" => Customs,
        2 "immigration" => Immigration,
        3 "agriculture" => Agriculture,
        4 "currency" => Currency,
        5 "narcotics" => Narcotics,
        6 "fraud" => Fraud,
        7 "arrest" => Arrest,
        8 "other" => Other,
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exam {
    pub kind: ExamKind,
    pub positive: bool,
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub kind: FindingKind,
    pub text: String,
}

/// Notice to the subject that a record is kept, or why it is withheld (F71).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectNotice {
    pub written: bool,
    pub oral: bool,
    pub language: String,
    pub withheld_because: String,
}

impl SubjectNotice {
    /// Checks it, and describes it for the log.
    pub(super) fn describe(&self) -> Result<String, Invalid> {
        let how = match (self.written, self.oral) {
            (true, true) => "in writing and orally",
            (true, false) => "in writing",
            (false, true) => "orally",
            (false, false) => {
                require(!self.withheld_because.is_empty(), "withheld_because", "is required if no notice was given")?;
                return Ok(format!("Withheld: {}", self.withheld_because));
            }
        };
        require(self.withheld_because.is_empty(), "withheld_because", "is not allowed if notice was given")?;
        require(!self.language.is_empty(), "language", "is missing")?;
        Ok(format!("Given {how}, in {}", self.language))
    }
}

/// The officer's decision, which takes effect at sign-off.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    pub disposition: String,
    pub class_of_admission: Option<String>,
    pub admit_until: Option<AdmitUntil>,
    pub comment: String,
}

impl Outcome {
    /// The crossing that records it.
    pub fn crossing(&self, referred: Crossing, person: &Person) -> Crossing {
        Crossing {
            lane: LANE.into(),
            name: Some(person.name.clone()).filter(|name| !name.is_empty()),
            birth_date: person.birth_date,
            nationality: person.nationality.clone(),
            document: person.document.clone().or(referred.document),
            disposition: self.disposition.clone(),
            class_of_admission: self.class_of_admission.clone(),
            referral: None,
            comment: Some(self.comment.clone()).filter(|comment| !comment.is_empty()),
            ..referred
        }
    }
}

/// The details of an inspection. Its times are those of its record and its log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secondary {
    pub crossing_id: RecordId,
    /// The referring crossing as it was recorded. It is copied here because crossings are in another dataset, with a
    /// different retention period.
    pub crossing: Crossing,
    /// The reason for the referral. It comes from screening, as do the next two fields.
    pub reason: String,
    pub safety: Vec<String>,
    pub screening_incomplete: bool,
    pub redress_number: String,
    pub officer: Option<UserId>,
    pub exams: Vec<Exam>,
    pub findings: Vec<Finding>,
    pub notice: Option<SubjectNotice>,
    pub outcome: Option<Outcome>,
}

impl Secondary {
    /// A referral that has not been screened yet.
    pub fn new(crossing_id: RecordId, crossing: Crossing) -> Self {
        Self {
            crossing_id,
            crossing,
            reason: String::new(),
            safety: Vec::new(),
            screening_incomplete: true,
            redress_number: String::new(),
            officer: None,
            exams: Vec::new(),
            findings: Vec::new(),
            notice: None,
            outcome: None,
        }
    }

    pub(super) fn conclude(&mut self, outcome: Outcome) -> Result<String, Invalid> {
        let (decided, is_inbound) =
            (Disposition::of(&outcome.disposition), self.crossing.direction == Direction::Inbound);
        let impossible = if is_inbound { Disposition::Departed } else { Disposition::Admitted };
        require(decided != Disposition::Referred, "disposition", "must be final, so it cannot be `referred`")?;
        let reason = format!("cannot be `{impossible}` for an {} traveller", self.crossing.direction);
        require(decided != impossible, "disposition", &reason)?;
        let special = SpecialOutcome::from_code(&outcome.disposition);
        let is_parole = special == Some(SpecialOutcome::Paroled);
        require(!is_parole || is_inbound, "disposition", "cannot be `paroled` for an outbound traveller")?;
        let reason = format!("is not allowed with the disposition `{}`", outcome.disposition);
        require(special.is_none() || is_parole || outcome.class_of_admission.is_none(), "class_of_admission", &reason)?;
        let arrested = self.findings.iter().any(|finding| finding.kind == FindingKind::Arrest);
        let notified = self.notice.as_ref().is_some_and(|notice| notice.written && notice.oral);
        require(!arrested || notified, "disposition", "an arrested person must first get written and oral notice")?;
        outcome.crossing(self.crossing.clone(), &Person::default()).validate()?;
        let class = outcome.class_of_admission.as_ref().map(|class| format!(" as {class}")).unwrap_or_default();
        let text = super::step::headed(format!("{}{class}", outcome.disposition), &outcome.comment);
        self.outcome = Some(outcome);
        Ok(text)
    }
}
