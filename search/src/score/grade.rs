//! The default matching policy: whether a scored record is a hit, a possible match or nothing.
//!
//! The score measures resemblance. On a long list many unlisted people resemble a listed one, so this policy also weighs
//! what contradicts a match, and asks for more evidence as the list grows. Missing data contradicts nothing. All weights
//! are in hundredths of a bit and were chosen on the tuning split (*tune*) of `bench/matching`.

use std::borrow::Borrow;
use std::collections::BTreeSet;

use model::base::date::BirthDate;
use model::identity::alien_number;
use model::identity::country::may_be_one_issuer;
use model::identity::licence::LicenceKind;
use model::identity::number::NumberKind;
use model::records::lookout::{Document, DocumentKind, Lookout, SubjectKind};
use model::screening::calibration::ListSize;
use model::screening::screen::{DOUBT, Evidence, Score, THRESHOLD_DEFAULT};

use crate::compare::birth;
use crate::compare::distance::edits_between;
use crate::compare::kinship::{self, Kinship};
use crate::lookup::row_match::RowName;
use crate::normalise::tokens::Token;
use crate::query::prepared::{PreparedQuery, PreparedRecord, written_words};
use crate::score::scorer::{NameFound, Scored};
use crate::score::{firm_numbers, particulars};
use crate::tables::frozen::Tables;

/// The weight that a name needs on the smallest list, by how the birth dates compare.
const WITH_SAME_DATE: i32 = -250;
const WITH_MISTYPED_DATE: i32 = 800;
const WITH_SAME_YEAR: i32 = 550;
const WITHOUT_DATE: i32 = 770;
/// The least weight at which a name is checked for being a relative's. That check matters only without a complete birth
/// date, and then a name below this weight is no hit anyway.
pub(crate) const KINSHIP_FROM: i32 = WITH_SAME_YEAR;
const _: () = assert!(KINSHIP_FROM <= WITHOUT_DATE - SAME_NATIONALITY);
/// The extra weight needed each time the list doubles; more if each name has a word that the other lacks.
const PER_DOUBLING: i32 = 100;
const PER_DOUBLING_WITH_OTHER_WORD: i32 = 150;
/// The extra weight needed if each name has a word that the other lacks, and if those words are the family names.
const OTHER_WORD: i32 = 100;
const OTHER_FAMILY_NAME: i32 = 250;
/// The extra weight needed if the family names differ, and one given name is all that agrees.
const ONLY_GIVEN_NAME: i32 = 750;
/// Replaces `ONLY_GIVEN_NAME` if the complete birth date and the nationality agree too.
const ONLY_GIVEN_NAME_OF_COMPATRIOT: i32 = 500;
const SAME_NATIONALITY: i32 = 150;
/// The fewest characters of a name in which a typo is tolerated. In shorter names, such as Chinese and Korean ones, one
/// different character means another person.
const TYPO_LENGTH_MIN: usize = 5;
const ROTATIONS_MAX: usize = 8;
/// The least agreement at which a number identifies its holder. The same plate number from another state scores below
/// this.
const NUMBER_AGREES: Score = Score::from_parts(800_000);
/// A possible match keeps this share of its score, in hundredths, which puts it below every hit.
const POSSIBLE_SHARE: u32 = 65;

/// What is known about a presented document besides its number.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Issued {
    pub kind: Option<DocumentKind>,
    /// The countries that may have issued it; empty if unknown. A licence has the code of its [`LicenceKind`] instead.
    pub countries: Vec<String>,
}

impl Issued {
    pub(crate) fn of_licence(licence: LicenceKind) -> Self {
        Self { kind: Some(DocumentKind::DriverLicence), countries: vec![licence.to_string()] }
    }

    /// For a lookup of another spelling of an A-number (the number of a US resident card). `countries` holds the
    /// issuer, followed by the marker [`alien_number::RESPELT`]. `kind` is set if a card was presented.
    pub(crate) fn of_respelt(is_card: bool) -> Self {
        let countries = vec![alien_number::ISSUER.to_string(), alien_number::RESPELT.to_string()];
        Self { kind: is_card.then_some(DocumentKind::ResidencePermit), countries }
    }

    /// Whether the number is not the one presented, but another spelling of it as an A-number.
    #[doc(hidden)]
    pub fn is_respelt(&self) -> bool {
        self.countries.last().is_some_and(|last| last == alien_number::RESPELT)
    }

    /// The kind of driver's licence, if one was scanned, or typed with its state.
    pub fn licence(&self) -> Option<LicenceKind> {
        LicenceKind::from_code(self.countries.first()?)
    }

    /// The likeliest country.
    pub fn country(&self) -> Option<&str> {
        match self.licence() {
            Some(licence) => licence.country(),
            None => self.countries.first().map(String::as_str),
        }
    }

    fn doubt(&self, listed: &Document, is_firm: bool) -> Option<Doubt> {
        use DocumentKind as Kind;
        if let Some(licence) = self.licence() {
            let is_other_issuer = listed.country.as_deref().is_some_and(|listed| !licence.may_be_issued_by(listed));
            let other_kind = (!LicenceKind::may_be_listed_as(listed)).then_some(Doubt::OtherKind);
            return other_kind.or(is_other_issuer.then_some(Doubt::OtherIssuer));
        }
        if self.is_respelt() {
            let is_card = match listed.kind {
                Kind::ResidencePermit | Kind::AlienNumber => true,
                _ if alien_number::is_unmistakable(&listed.number) => true,
                Kind::NationalId | Kind::Other => self.kind.is_some(),
                // A number that is listed without a kind is stored as a passport, so this may be a card.
                Kind::Passport => self.kind.is_some() && listed.country.is_none(),
                _ => false,
            };
            let is_other_issuer =
                listed.country.as_deref().is_some_and(|listed| !may_be_one_issuer(alien_number::ISSUER, listed));
            return (!is_card).then_some(Doubt::OtherKind).or(is_other_issuer.then_some(Doubt::OtherIssuer));
        }
        // A listed number without a kind is stored as a passport, so only the other kinds can contradict.
        let is_other_kind = match (self.kind, listed.kind) {
            (Some(Kind::CompanyRegistration), listed) => {
                !matches!(
                    listed,
                    Kind::CompanyRegistration
                        | Kind::TaxId
                        | Kind::ImporterNumber
                        | Kind::Duns
                        | Kind::Lei
                        | Kind::Other
                ) && !is_firm
            }
            (
                Some(Kind::Passport | Kind::Visa | Kind::ResidencePermit),
                Kind::TaxId | Kind::SocialSecurity | Kind::DriverLicence | Kind::FbiNumber | Kind::NcicNumber,
            ) => true,
            (Some(Kind::Passport | Kind::Visa | Kind::ResidencePermit | Kind::NationalId), listed) => {
                matches!(listed, Kind::CompanyRegistration | Kind::ImporterNumber | Kind::Duns | Kind::Lei)
            }
            _ => false,
        };
        let is_other = |listed: &str| !self.countries.iter().any(|queried| may_be_one_issuer(queried, listed));
        let is_other_issuer = !self.countries.is_empty() && listed.country.as_deref().is_some_and(is_other);
        is_other_kind.then_some(Doubt::OtherKind).or(is_other_issuer.then_some(Doubt::OtherIssuer))
    }
}

/// Why a match is only possible.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    OtherBirthDate,
    OtherFamilyName,
    OtherFirm,
    OtherIssuer,
    OtherKind,
    SimilarNumber,
    WeakName,
}

impl Doubt {
    /// The reason as an officer reads it.
    pub fn text(self) -> &'static str {
        match self {
            Self::OtherBirthDate => "different birth date",
            Self::OtherFamilyName => "different family name",
            Self::OtherFirm => "may be another firm",
            Self::OtherIssuer => "different issuing country",
            Self::OtherKind => "different kind of document",
            Self::SimilarNumber => "the number only looks alike",
            Self::WeakName => "too little of the name agrees",
        }
    }

    /// Lowers a score and adds this doubt to its evidence. An officer at a lane sees the doubt even for a lookout that
    /// is otherwise hidden, so its text must not reveal a sex or a number.
    pub fn apply(self, scored: &mut Scored) {
        let before = scored.score.parts();
        scored.score = as_possible(scored.score);
        scored.document_state = None;
        scored.evidence.push(Evidence {
            field: DOUBT.to_string(),
            asked: String::new(),
            found: String::new(),
            agreement: Score::default(),
            weight: scored.score.parts() as i32 - before as i32,
            note: self.text().to_string(),
            words: Vec::new(),
        });
    }
}

/// The score of a match that is only possible.
pub fn as_possible(score: Score) -> Score {
    Score::from_parts((score.parts() * POSSIBLE_SHARE).div_ceil(100))
}

/// The default policy's verdict on a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Grade {
    Hit,
    Possible(Doubt),
    Nothing,
}

/// How two birth dates compare, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Dates {
    Same,
    /// One of them is incomplete, and what is known agrees.
    SameYear,
    Mistyped,
    Missing,
    Different,
}

impl Dates {
    /// Compares each queried date with each listed one, and returns the best result.
    pub fn best(queried: &[BirthDate], listed: impl Iterator<Item = BirthDate>) -> Self {
        listed
            .flat_map(|listed| queried.iter().map(move |queried| Self::of(*queried, listed)))
            .min()
            .unwrap_or(Self::Missing)
    }

    fn of(queried: BirthDate, listed: BirthDate) -> Self {
        let Some(pairs) = birth::readings_if_doubtful(queried, listed) else {
            return Self::as_written(queried, listed);
        };
        let agreeing = pairs.into_iter().map(|(queried, listed)| Self::as_written(queried, listed));
        agreeing.filter(|dates| *dates <= Self::SameYear).min().unwrap_or(Self::Missing)
    }

    fn as_written(queried: BirthDate, listed: BirthDate) -> Self {
        let full = |date: BirthDate| birth::day(date.from).filter(|_| date.to.is_none() && !date.circa);
        let (gain, years) = (birth::as_written(queried, listed).gain, queried.from.year().abs_diff(listed.from.year()));
        match full(queried).zip(full(listed)) {
            Some(_) if queried == listed => Self::Same,
            Some(_) if gain > 0 => Self::Mistyped,
            // One field is off by one, even if two digits change (19 and 20), or the century differs, which a
            // machine-readable zone omits.
            Some((one, two)) if years % 100 + u16::from(one.0.abs_diff(two.0) + one.1.abs_diff(two.1)) <= 1 => {
                Self::Mistyped
            }
            None if gain > 0 => Self::SameYear,
            None if gain > birth::CONFLICT.gain => Self::Mistyped,
            _ => Self::Different,
        }
    }
}

/// The facts about the rest of the record that are needed to grade a name.
#[derive(Clone, Copy)]
pub(crate) struct NameFacts<'a> {
    pub score: Score,
    pub dates: Dates,
    pub is_person: bool,
    pub is_compatriot: bool,
    /// See [`Grader::is_within`].
    pub is_within: &'a dyn Fn(usize) -> bool,
}

/// Grades records for one query. Prepare the query [`PreparedQuery::with_namesakes`] to find all possible matches.
pub struct Grader<'a> {
    pub prepared: &'a PreparedQuery,
    pub issued: &'a Issued,
    pub list_size: ListSize,
    pub tables: &'a Tables,
}

impl Grader<'_> {
    /// Grades a record by its score for the same query. A hit always reaches the default threshold.
    pub fn grade(&self, lookout: &Lookout, record: &PreparedRecord, scored: &Scored) -> Grade {
        let listed = scored.name.as_ref().map(|name| &record.names[name.prepared].tokens[..]);
        self.grade_with(lookout, listed.unwrap_or_default(), scored)
    }

    /// [`Self::grade`] for a match that was scored from its index row.
    #[doc(hidden)]
    pub fn grade_row(&self, lookout: &Lookout, name: &RowName, scored: &Scored) -> Grade {
        self.grade_with(lookout, &name.0.tokens[..], scored)
    }

    /// `listed` has the tokens of the name that was found.
    fn grade_with<T: Borrow<Token>>(&self, lookout: &Lookout, listed: &[T], scored: &Scored) -> Grade {
        let facts = NameFacts {
            score: scored.score,
            dates: Dates::best(&self.prepared.birth_dates, lookout.birth_dates.iter().copied()),
            is_person: scored.name.as_ref().is_some_and(|name| name.is_personal),
            is_compatriot: scored
                .evidence
                .iter()
                .any(|part| part.field == "nationality" && part.agreement == Score::MAX),
            is_within: &|edits| self.is_within(edits, lookout),
        };
        let born = || lookout.birth_dates.iter().copied();
        let grade_name = |name: &NameFound| self.by_any_date(name, listed, facts, born);
        let by_name = scored.name.as_ref().map(|name| particulars::grade(name, &scored.evidence, facts, grade_name));
        let by_name = match by_name.unwrap_or(Grade::Nothing) {
            Grade::Hit if firm_numbers::has_other_number(&scored.evidence) => Grade::Possible(Doubt::OtherFirm),
            grade => grade,
        };
        match (self.by_number(lookout, scored), by_name) {
            _ if scored.score == Score::default() => Grade::Nothing,
            (Grade::Nothing, grade) | (_, grade @ Grade::Hit) | (grade, _) => grade,
        }
    }

    fn by_number(&self, lookout: &Lookout, scored: &Scored) -> Grade {
        let agrees = |kind: NumberKind| {
            scored.evidence.iter().any(|part| part.field == kind.code() && part.agreement >= NUMBER_AGREES)
        };
        if !agrees(NumberKind::Plate) && !agrees(NumberKind::Registration) {
            if !agrees(NumberKind::Document) {
                return Grade::Nothing;
            }
            let is_queried = |listed: &&Document| {
                listed.readings().any(|listed| self.prepared.numbers.iter().any(|it| it.likeness(&listed).is_some()))
            };
            let doubts: Option<Vec<Doubt>> = lookout
                .documents
                .iter()
                .filter(is_queried)
                .map(|listed| self.issued.doubt(listed, lookout.subject == SubjectKind::Business))
                .collect();
            if let Some(doubt) = doubts.iter().flatten().next() {
                return Grade::Possible(*doubt);
            }
        }
        if scored.score >= THRESHOLD_DEFAULT { Grade::Hit } else { Grade::Possible(Doubt::SimilarNumber) }
    }

    /// Grades a name with each of the query's dates, because the best matching date may not be the one that needs the
    /// least from the name.
    pub(crate) fn by_any_date<T: Borrow<Token>, I: Iterator<Item = BirthDate>>(
        &self,
        name: &NameFound,
        listed: &[T],
        facts: NameFacts<'_>,
        born: impl Fn() -> I,
    ) -> Grade {
        let (mut grade, queried) = (self.by_name(name, listed, facts), &self.prepared.birth_dates);
        let each = queried.chunks(1).filter(|_| queried.len() > 1).map(|date| Dates::best(date, born()));
        for dates in BTreeSet::from_iter(each.filter(|dates| ![facts.dates, Dates::Different].contains(dates))) {
            grade = match (grade, self.by_name(name, listed, NameFacts { dates, ..facts })) {
                (Grade::Nothing, other) | (_, other @ Grade::Hit) | (other, _) => other,
            };
        }
        grade
    }

    fn by_name<T: Borrow<Token>>(&self, name: &NameFound, listed: &[T], facts: NameFacts<'_>) -> Grade {
        let (NameFacts { score, dates, is_person, is_compatriot, is_within }, aligned) = (facts, &name.alignment);
        let is_exact =
            aligned.whole == Some(0) || name.copy.is_some_and(|copy| copy.slip == crate::compare::copy::Slip::None);
        let is_whole = aligned.whole.is_some() || name.copy.is_some();
        let is_similar = score >= THRESHOLD_DEFAULT;
        if dates == Dates::Different || !is_similar {
            // `bound::may_be_namesake` and `Scorer::rules_out` depend on this rule.
            let is_namesake = is_exact || (is_similar && (is_whole || aligned.words > 2));
            let differs = matches!(dates, Dates::Different | Dates::Mistyped);
            return if is_namesake && differs { Grade::Possible(Doubt::OtherBirthDate) } else { Grade::Nothing };
        }
        let both_differ = !is_whole && aligned.asked_left > 0 && aligned.held_left > 0;
        if !is_person {
            let needed = if dates == Dates::Same { WITH_SAME_YEAR } else { WITHOUT_DATE };
            let is_hit = name.bits_beyond_doubt + SAME_NATIONALITY * i32::from(is_compatriot) >= needed;
            return if is_hit { Grade::Hit } else { Grade::Possible(Doubt::OtherFirm) };
        }
        let other_family = both_differ && aligned.asked_last_left && (aligned.family_left || aligned.held_last_left);
        let growth =
            self.list_size.doublings() as i32 * if both_differ { PER_DOUBLING_WITH_OTHER_WORD } else { PER_DOUBLING };
        let queried = &self.prepared.readings[name.reading].tokens;
        let contradiction = match (other_family, aligned.words) {
            (true, _) if kinship::may_share_family_name(aligned, queried, listed) => OTHER_WORD,
            (true, ..=1) if is_compatriot && dates == Dates::Same && !self.has_nominal_date() => {
                ONLY_GIVEN_NAME_OF_COMPATRIOT
            }
            (true, ..=1) => ONLY_GIVEN_NAME,
            (true, _) => OTHER_FAMILY_NAME,
            (false, _) => OTHER_WORD * i32::from(both_differ),
        };
        let needed = match dates {
            // However common the name, no known field distinguishes the two people.
            Dates::Same if is_whole || is_within(1) => return Grade::Hit,
            Dates::Mistyped if is_within(0) => return Grade::Hit,
            Dates::Same => WITH_SAME_DATE + growth + contradiction,
            Dates::Mistyped => WITH_MISTYPED_DATE + growth + contradiction,
            Dates::SameYear if is_whole => WITH_SAME_YEAR,
            Dates::SameYear => WITH_SAME_YEAR + growth + contradiction,
            Dates::Missing | Dates::Different => {
                WITHOUT_DATE - SAME_NATIONALITY * i32::from(is_compatriot) + if both_differ { growth } else { 0 }
            }
        };
        // Only a birth date or another listed name distinguishes a relative or namesake from the listed person.
        let may_be_relative =
            matches!((dates, name.kinship), (Dates::Missing, Some(_)) | (Dates::SameYear, Some(Kinship::Patronymic)));
        match dates {
            _ if (if may_be_relative { name.bits_beyond_doubt } else { name.bits }) >= needed => Grade::Hit,
            Dates::Mistyped if both_differ => Grade::Nothing,
            Dates::Mistyped => Grade::Possible(Doubt::OtherBirthDate),
            _ if other_family => Grade::Possible(Doubt::OtherFamilyName),
            _ => Grade::Possible(Doubt::WeakName),
        }
    }

    /// Whether the query's birth date is 1 January, which many countries give to all who know only the year.
    fn has_nominal_date(&self) -> bool {
        self.prepared.birth_dates.iter().all(|date| (date.from.month(), date.from.day()) == (Some(1), Some(1)))
    }

    /// Whether the name as written, starting at any word, is within `edits` edits of a listed name. This finds typos in
    /// short words of any alphabet.
    fn is_within(&self, edits: usize, lookout: &Lookout) -> bool {
        let is_near = |listed: &str| {
            let is_comparable = |queried: &&String| queried.chars().count().abs_diff(listed.chars().count()) <= edits;
            self.prepared.written.iter().filter(is_comparable).any(|queried| edits_between(queried, listed) <= edits)
        };
        lookout.names.iter().flat_map(|name| [Some(&name.full), name.original.as_ref()]).flatten().any(|listed| {
            let mut words = written_words(listed);
            words.concat().chars().count() >= TYPO_LENGTH_MIN
                && (0..words.len().min(ROTATIONS_MAX)).any(|_| {
                    let letters = words.concat();
                    words.rotate_left(1);
                    is_near(&letters)
                })
        })
    }
}
