//! A travel document with what its released layout cannot hold: the passport that it is tied to, and the issuer's
//! decision on an application for a travel authorisation or a waiver (decision 149).

use serde::{Deserialize, Serialize};

use super::{DocumentStatus, ShownDocument, TravelDocument, TravelDocumentKind, holder, key_of};
use crate::base::codec::{self, CodecError, Stored};
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, SourceList, UserId};
use crate::base::time::UnixMillis;
use crate::identity::country;
use crate::identity::number::normalise_number;
use crate::records::case::Person;
use crate::records::labels::{ClassId, Label};
use crate::records::life::Came;
use crate::records::record::{AccessLevel, RecordHeader, RecordKind};
use crate::records::source::Harm;

/// The name of each agency's class for applications, and their owner in the retention schedule. It is stored.
pub const APPLICATIONS: &str = "travel-authorisations";

crate::coded! {
    /// What was applied for.
    pub enum ApplicationKind {
        1 "travel-authorisation" => Authorisation,
        /// A waiver of a passport, a visa or a ground of inadmissibility.
        2 "waiver" => Waiver,
    }
}

crate::coded! {
    /// The issuer's decision on an application.
    pub enum Decision {
        1 "approved" => Approved,
        2 "denied" => Denied,
        3 "revoked" => Revoked,
        /// The issuer has ended it, for example because the passport was replaced.
        4 "expired" => Expired,
    }
}

impl Decision {
    /// The document status for this decision. A denial is stored as `Revoked`, which puts it into the watch set.
    pub fn status(self) -> DocumentStatus {
        match self {
            Self::Approved | Self::Expired => DocumentStatus::Valid,
            Self::Denied | Self::Revoked => DocumentStatus::Revoked,
        }
    }
}

/// An application with its outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    pub kind: ApplicationKind,
    pub decision: Decision,
    /// Whether even the owner's members need a memorandum to read it.
    pub is_restricted: bool,
}

/// The passport that a paper is tied to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passport {
    pub number: String,
    /// ISO 3166-1 alpha-3.
    pub country: String,
}

/// What the second layout adds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Annex {
    pub passport: Option<Passport>,
    /// If set, the document's kind is `other` and its status is that of the decision.
    pub application: Option<Application>,
}

/// A document with its annex. With an empty annex it is stored as the document alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Paper {
    pub document: TravelDocument,
    #[serde(skip)]
    pub annex: Annex,
}

impl Stored for Paper {
    const TAG: u16 = TravelDocument::TAG;
    const VERSION: u8 = TravelDocument::VERSION;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        (version == Self::VERSION + 1).then(|| {
            codec::payload::<(TravelDocument, Annex)>(payload).map(|(document, annex)| Self { document, annex })
        })
    }

    fn extension(&self) -> Option<Result<Vec<u8>, CodecError>> {
        (self.annex != Annex::default()).then(|| codec::bytes_of(&self.annex))
    }
}

impl From<TravelDocument> for Paper {
    fn from(document: TravelDocument) -> Self {
        Self { document, annex: Annex::default() }
    }
}

/// Whether a record is an application.
pub fn is_application(header: &RecordHeader) -> bool {
    header.kind == RecordKind::TravelDocument && header.labels.iter().any(|label| label.ends_with(APPLICATIONS))
}

/// Where a paper's record came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    owner: AgencyId,
    /// The feed that supplied it. None if a user entered it.
    feed: Option<SourceList>,
    /// The account that wrote this version.
    author: UserId,
    /// Whether the feed is a partner's interface, which two people have approved.
    is_from_interface: bool,
    /// Whether a user entered or edited this version.
    is_by_hand: bool,
}

impl Origin {
    pub fn of(header: &RecordHeader) -> Self {
        let source = header.source.as_ref();
        Self {
            owner: header.owner.clone(),
            feed: source.map(|it| it.list.clone()),
            author: header.life.written.by.clone(),
            is_from_interface: source.is_some_and(|it| it.received_id(header.kind.code(), &header.owner) == header.id),
            is_by_hand: source.is_none() || header.life.came == Came::Online,
        }
    }

    /// Whether a later paper of this origin may end the referral that a denied or revoked paper causes. Lifting a
    /// revocation takes two people, so nobody may end another's revocation by typing or importing a later paper.
    ///
    /// The account whose feed reported the revocation may replace it through that feed. So may an interface of the same
    /// agency (R20), or of any agency if the papers are of different kinds, because visas and authorisations come from
    /// different agencies.
    pub fn may_overrule(&self, barring: &Self, is_same_kind: bool) -> bool {
        let is_same_owner = self.owner == barring.owner;
        let is_same_feed = is_same_owner && (&self.feed, &self.author) == (&barring.feed, &barring.author);
        !self.is_by_hand && (is_same_feed || (self.is_from_interface && (is_same_owner || !is_same_kind)))
    }
}

impl Paper {
    pub fn is_visa(&self) -> bool {
        self.document.kind == TravelDocumentKind::Visa
    }

    pub fn is_authorisation(&self) -> bool {
        self.annex.application.is_some_and(|it| it.kind == ApplicationKind::Authorisation)
    }

    /// Checks the passport. The document is checked by itself.
    pub fn validate(&self) -> Result<(), Invalid> {
        match &self.annex.passport {
            Some(it) => key_of(&it.number).map(drop).map_err(|error| Invalid::new("passport_number", error.reason)),
            None if self.is_authorisation() => Err(Invalid::new("passport_number", "is missing".into())),
            None => Ok(()),
        }
    }

    /// The access level and the labels of its record.
    pub fn audience(&self, owner: &AgencyId) -> (AccessLevel, Vec<String>) {
        let Some(application) = self.annex.application else { return (AccessLevel::One, Vec::new()) };
        let members = (!application.is_restricted).then(|| ClassId::members(owner));
        let classes = members.into_iter().chain([ClassId(format!("{owner}/{APPLICATIONS}"))]);
        (AccessLevel::Three, classes.map(|class| Label::Class(class).to_string()).collect())
    }

    /// Checks that it may be the next version of a record, whose audience cannot change.
    pub fn check_replaces(&self, stored: &RecordHeader) -> Result<(), Invalid> {
        let are_documents = self.annex.application.is_none() && !is_application(stored);
        if are_documents || self.audience(&stored.owner).1 == stored.labels {
            return Ok(());
        }
        let reason = "an authorisation or waiver cannot replace another kind of document or be replaced by one, and \
                      `restricted` cannot change";
        Err(Invalid::new("kind", reason.into()))
    }

    /// Whether it is tied to a person's passport, or is issued to them.
    pub fn is_of(&self, person: &Person) -> bool {
        // With the holder's name, date of birth and passport number, another country is taken for a typing error.
        let is_named = self.annex.passport.is_some()
            && self.document.is_issued_to(&Person { nationality: None, ..person.clone() });
        let is_tied = self.annex.passport.as_ref().zip(person.document.as_ref()).is_some_and(|(own, shown)| {
            let issuer = shown.country.as_deref().or(person.nationality.as_deref());
            normalise_number(&own.number) == normalise_number(&shown.number)
                && (is_named
                    || issuer.is_none_or(|it| it == own.country || country::may_be_one_issuer(it, &own.country)))
        });
        is_tied || self.document.is_issued_to(person)
    }

    /// Whether its record has another name or date of birth than a person. A missing value is never a mismatch.
    pub fn names_another(&self, person: &Person) -> bool {
        let birth_date = person.birth_date.filter(|it| !it.circa && it.to.is_none()).map(|it| it.from);
        let name = Some(person.name.clone()).filter(|it| !it.is_empty());
        holder::differs(&self.document, &ShownDocument { holder: name, birth_date, ..ShownDocument::default() })
    }

    /// Whether its holder is referred to secondary inspection even without presenting it. The outcome of a waiver is
    /// only recorded.
    pub fn bars(&self) -> bool {
        self.document.status == DocumentStatus::Revoked && (self.is_visa() || self.is_authorisation())
    }

    /// Whether it ends the referral for a paper that [bars](Self::bars). An authorisation does not make up for a visa.
    pub fn supersedes(&self, barring: &Self, now: UnixMillis) -> bool {
        let is_approved = self.annex.application.is_some_and(|it| it.decision == Decision::Approved);
        (self.is_visa() || (is_approved && self.is_authorisation() && barring.is_authorisation()))
            && self.document.supersedes(&barring.document, now)
    }

    /// The ways in which a new version, or a removal (`None`), weakens screening.
    pub fn harm(&self, after: Option<&Self>) -> Harm {
        let mut harm = Harm::to_document(&self.document, after.map(|it| &it.document));
        let still_bars = |it: &Self| {
            it.bars()
                && it.document.keeps_holder_of(&self.document)
                && (self.annex.passport.is_none() || it.annex.passport == self.annex.passport)
        };
        harm.lifted |= self.bars() && !after.is_some_and(still_bars);
        harm
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::crossing::DocumentUsed;

    fn application(kind: ApplicationKind, decision: Decision, issued: &str) -> Paper {
        let document = TravelDocument {
            status: decision.status(),
            issued: issued.parse().ok(),
            ..TravelDocument::new(TravelDocumentKind::Other, "A1B2C3", "USA")
        };
        let passport = Some(Passport { number: "19FR44710".into(), country: "FRA".into() });
        Paper {
            document,
            annex: Annex { passport, application: Some(Application { kind, decision, is_restricted: false }) },
        }
    }

    fn authorisation(decision: Decision, issued: &str) -> Paper {
        application(ApplicationKind::Authorisation, decision, issued)
    }

    fn visa(issued: &str) -> Paper {
        TravelDocument { issued: issued.parse().ok(), ..TravelDocument::new(TravelDocumentKind::Visa, "N1", "USA") }
            .into()
    }

    #[test]
    fn both_layouts_are_read_as_a_paper_and_as_a_document() {
        for paper in [authorisation(Decision::Denied, "2025-01-01"), visa("")] {
            let bytes = codec::encode(&paper).expect("encodes");
            assert_eq!(codec::decode::<Paper>(&bytes).as_ref(), Ok(&paper));
            assert_eq!(codec::decode::<TravelDocument>(&bytes), Ok(paper.document));
        }
        assert_eq!(codec::encode(&visa("")), codec::encode(&visa("").document));
    }

    #[test]
    fn it_is_tied_to_one_states_passport() {
        for (number, state, expected) in
            [("19 fr 44710", "FRA", true), ("19FR44710", "BEL", false), ("19FR4471", "FRA", false)]
        {
            let shown = DocumentUsed { number: number.into(), kind: None, country: Some(state.into()) };
            let person = Person { document: Some(shown), ..Person::default() };
            assert_eq!(authorisation(Decision::Denied, "").is_of(&person), expected, "{number} {state}");
        }
    }

    #[test]
    fn the_name_and_date_of_birth_outweigh_a_mistyped_country() {
        let mut denied = authorisation(Decision::Denied, "");
        (denied.document.names, denied.document.birth_date) = (vec!["Luc Fournier".into()], "1981-06-14".parse().ok());
        denied.document.nationality = Some("FRA".into());
        for (name, number, expected) in
            [("LUC FOURNIER", "19FR44710", true), ("LUC FOURNIER", "X1", false), ("ANA RUIZ", "19FR44710", false)]
        {
            let document = Some(DocumentUsed { number: number.into(), kind: None, country: Some("CAN".into()) });
            let (birth_date, nationality) = ("1981-06-14".parse().ok(), Some("CAN".into()));
            let person = Person { name: name.into(), birth_date, nationality, document, ..Person::default() };
            assert_eq!(denied.is_of(&person), expected, "{name} {number}");
        }
    }

    #[test]
    fn a_denial_ends_with_a_later_approval_or_visa() {
        let (denied, later) = (authorisation(Decision::Denied, "2024-01-01"), "2025-01-01");
        let now = UnixMillis::of_day("2026-06-01").expect("a day");
        let (approved, waiver) = (authorisation(Decision::Approved, later), ApplicationKind::Waiver);
        assert!(denied.bars() && !application(waiver, Decision::Denied, later).bars());
        assert!(approved.supersedes(&denied, now) && visa(later).supersedes(&denied, now));
        for other in
            [authorisation(Decision::Expired, later), application(waiver, Decision::Approved, later), visa("2023")]
        {
            assert!(!other.supersedes(&denied, now), "{other:?}");
        }
        assert!(!approved.supersedes(&visa("2020-01-01"), now));
    }

    #[test]
    fn only_the_reporting_feed_or_an_interface_overrules_a_revocation() {
        let from = |owner: &str, feed: &str| Origin {
            owner: AgencyId::new(owner).expect("a code"),
            feed: SourceList::new(feed).ok(),
            author: UserId::new("refresh").expect("a code"),
            is_from_interface: feed.starts_with("interface:"),
            is_by_hand: feed.is_empty(),
        };
        let (fed, typed) = (from("DOS", "visas"), from("DOS", ""));
        let edited = Origin { is_by_hand: true, ..fed.clone() };
        let by_another = Origin { author: UserId::new("ann").expect("a code"), ..fed.clone() };
        for (later, barring, of_same_kind, of_other_kind) in [
            (&fed, &fed, true, true),
            (&by_another, &fed, false, false),
            (&edited, &fed, false, false),
            (&typed, &typed, false, false),
            (&typed, &fed, false, false),
            (&fed, &typed, false, false),
            (&from("DOS", "my-file"), &fed, false, false),
            (&from("CBP", "visas"), &fed, false, false),
            (&from("DOS", "interface:ccd"), &typed, true, true),
            (&from("CBP", "interface:ccd"), &fed, false, true),
        ] {
            let found = [true, false].map(|is_same_kind| later.may_overrule(barring, is_same_kind));
            assert_eq!(found, [of_same_kind, of_other_kind], "{later:?} over {barring:?}");
        }
    }

    #[test]
    fn moving_a_denial_to_another_passport_lifts_it() {
        let denied = authorisation(Decision::Denied, "");
        let mut moved = denied.clone();
        moved.annex.passport = Some(Passport { number: "X1".into(), country: "FRA".into() });
        let versions = [moved, authorisation(Decision::Expired, ""), authorisation(Decision::Revoked, "")];
        assert_eq!(versions.map(|it| denied.harm(Some(&it)).lifted), [true, true, false]);
    }

    #[test]
    fn an_application_has_its_own_class() {
        let (owner, mut paper) = (AgencyId::new("CBP").expect("a code"), authorisation(Decision::Approved, ""));
        assert_eq!(paper.audience(&owner).1, ["C:agency:CBP", "C:CBP/travel-authorisations"]);
        paper.annex.application = paper.annex.application.map(|it| Application { is_restricted: true, ..it });
        assert_eq!(paper.audience(&owner), (AccessLevel::Three, vec!["C:CBP/travel-authorisations".to_string()]));
        assert_eq!(visa("").audience(&owner), (AccessLevel::One, Vec::new()));
    }
}
