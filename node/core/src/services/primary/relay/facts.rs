//! [`EntryFacts`] in the form that nodes exchange. The conversions name every field, so a new one cannot be left behind.

use model::records::case::Day;
use model::records::case::i94::AdmitUntil;
use model::records::crossing::Mode;
use model::records::stay_limit::StayLimit;
use model::records::travel_document::TravelDocumentKind;
use model::screening::entry::{Coverage, Document, EarlierStay, Paper, PaperStatus, Papers, Traveller};
use model::screening::stays::Allowance;
use serde::{Deserialize, Serialize};

use crate::services::primary::advised::EntryFacts;

#[derive(Serialize, Deserialize)]
pub(super) struct SentFacts {
    traveller: Option<SentTraveller>,
    document: Option<String>,
    passport_expires: Option<Day>,
}

impl SentFacts {
    pub fn of(EntryFacts { traveller, document, passport_expires }: EntryFacts) -> Self {
        Self { traveller: traveller.map(|it| SentTraveller::of(*it)), document, passport_expires }
    }

    /// None if a stay limit is not valid.
    pub fn read(self) -> Option<EntryFacts> {
        let traveller = match self.traveller {
            Some(sent) => Some(Box::new(sent.read()?)),
            None => None,
        };
        Some(EntryFacts { traveller, document: self.document, passport_expires: self.passport_expires })
    }
}

#[derive(Serialize, Deserialize)]
struct SentTraveller {
    day: Day,
    nationality: Option<String>,
    mode: Option<Mode>,
    arriving_from: Option<String>,
    documents: Vec<SentDocument>,
    visas: SentPapers,
    authorisations: SentPapers,
    stay: Option<SentStay>,
    stays_unread: bool,
    allowances: Vec<SentAllowance>,
}

impl SentTraveller {
    fn of(traveller: Traveller) -> Self {
        Self {
            day: traveller.day,
            nationality: traveller.nationality,
            mode: traveller.mode,
            arriving_from: traveller.arriving_from,
            documents: traveller.documents.into_iter().map(SentDocument).collect(),
            visas: SentPapers::of(traveller.visas),
            authorisations: SentPapers::of(traveller.authorisations),
            stay: traveller.stay.map(SentStay),
            stays_unread: traveller.stays_unread,
            allowances: traveller.allowances.into_iter().map(SentAllowance::of).collect(),
        }
    }

    fn read(self) -> Option<Traveller> {
        Some(Traveller {
            day: self.day,
            nationality: self.nationality,
            mode: self.mode,
            arriving_from: self.arriving_from,
            documents: self.documents.into_iter().map(|it| it.0).collect(),
            visas: self.visas.read(),
            authorisations: self.authorisations.read(),
            stay: self.stay.map(|it| it.0),
            stays_unread: self.stays_unread,
            allowances: self.allowances.into_iter().map(SentAllowance::read).collect::<Option<_>>()?,
        })
    }
}

#[derive(Serialize, Deserialize)]
struct SentDocument(#[serde(with = "DocumentFields")] Document);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Document")]
struct DocumentFields {
    kind: TravelDocumentKind,
    number: String,
    issuer: Option<String>,
    expires: Option<Day>,
    is_reported: bool,
}

#[derive(Serialize, Deserialize)]
struct SentPapers {
    found: Vec<SentPaper>,
    #[serde(with = "CoverageVariants")]
    coverage: Coverage,
}

impl SentPapers {
    fn of(Papers { found, coverage }: Papers) -> Self {
        Self { found: found.into_iter().map(SentPaper).collect(), coverage }
    }

    fn read(self) -> Papers {
        Papers { found: self.found.into_iter().map(|it| it.0).collect(), coverage: self.coverage }
    }
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Coverage")]
enum CoverageVariants {
    Complete,
    NoData,
    Unread,
}

#[derive(Serialize, Deserialize)]
struct SentPaper(#[serde(with = "PaperFields")] Paper);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Paper")]
struct PaperFields {
    number: String,
    issuer: Option<String>,
    status: PaperStatus,
    class: Option<String>,
    from: Option<Day>,
    until: Option<Day>,
    passport: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct SentStay(#[serde(with = "StayFields")] EarlierStay);

#[derive(Serialize, Deserialize)]
#[serde(remote = "EarlierStay")]
struct StayFields {
    class: String,
    arrived: Day,
    until: Option<AdmitUntil>,
    departed: Option<Day>,
    left_for: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct SentAllowance {
    days: u32,
    window: u32,
    today: Day,
    used: u32,
    left: u32,
    is_exact: bool,
}

impl SentAllowance {
    fn of(Allowance { limit, today, used, left, is_exact }: Allowance) -> Self {
        Self { days: limit.days, window: limit.window, today, used, left, is_exact }
    }

    fn read(self) -> Option<Allowance> {
        let Self { days, window, today, used, left, is_exact } = self;
        Some(Allowance { limit: StayLimit::new(days, window)?, today, used, left, is_exact })
    }
}

#[cfg(test)]
mod tests {
    use model::base::codec;

    use super::*;

    #[test]
    fn entry_facts_arrive_unchanged() {
        let text = |text: &str| Some(text.to_string());
        let visa = Paper {
            number: "N4471902".into(),
            issuer: text("USA"),
            status: PaperStatus::Revoked,
            class: text("B1/B2"),
            from: Some(Day(1)),
            until: Some(Day(2)),
            passport: text("P1"),
        };
        let (kind, limit) = (TravelDocumentKind::Passport, StayLimit::new(90, 180).expect("a limit"));
        let traveller = Traveller {
            day: Day(3),
            nationality: text("JOR"),
            mode: Some(Mode::Land),
            arriving_from: text("CAN"),
            documents: vec![Document {
                kind,
                number: "P1".into(),
                issuer: text("JOR"),
                expires: Some(Day(4)),
                is_reported: true,
            }],
            visas: Papers { found: vec![visa], coverage: Coverage::Complete },
            authorisations: Papers { found: Vec::new(), coverage: Coverage::NoData },
            stay: Some(EarlierStay {
                class: "B2".into(),
                arrived: Day(5),
                until: Some(AdmitUntil::Day(Day(6))),
                departed: Some(Day(7)),
                left_for: text("MEX"),
            }),
            stays_unread: true,
            allowances: vec![Allowance { limit, today: Day(8), used: 80, left: 10, is_exact: true }],
        };
        let facts =
            EntryFacts { traveller: Some(Box::new(traveller)), document: text("P1"), passport_expires: Some(Day(9)) };
        let sent = codec::bytes_of(&SentFacts::of(facts.clone())).expect("encodes");
        let read = codec::payload::<SentFacts>(&sent).expect("decodes").read().expect("is valid");
        assert_eq!(read.traveller, facts.traveller);
        assert_eq!((read.document, read.passport_expires), (facts.document, facts.passport_expires));
    }
}
