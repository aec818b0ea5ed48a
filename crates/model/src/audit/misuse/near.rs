//! The people near an asker: himself, who is near him by his own record, his colleagues, and who is protected from everybody.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::people::{Personal, RelationKind};
use crate::audit::misuse::asked::Asked;
use crate::audit::misuse::rules::Rule;
use crate::base::date::BirthDate;
use crate::base::ids::UserId;
use crate::identity::number::normalise_number;
use crate::identity::ssn::Ssn;

/// Digits and letters from which on a number tells anybody from another: shorter ones are asked about by chance.
const NUMBER_LEAST: usize = 5;

/// Somebody on record, by what a question may hold of him.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Person {
    pub names: Vec<String>,
    pub birth_date: Option<BirthDate>,
    /// As [`normalise_number`] writes them.
    pub numbers: BTreeSet<String>,
    pub social_security: Option<Ssn>,
    /// Where he lives, as one text.
    pub home: Option<String>,
}

impl Person {
    /// Takes what is known of somebody.
    pub fn new<'a>(
        names: impl IntoIterator<Item = &'a str>,
        birth_date: Option<BirthDate>,
        numbers: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let numbers = numbers.into_iter().map(normalise_number).filter(|number| number.len() >= NUMBER_LEAST);
        let names = names.into_iter().map(str::to_string).collect();
        Self { names, birth_date, numbers: numbers.collect(), ..Self::default() }
    }

    /// The holder of an account. His telephones and his badge are numbers of his like any other.
    pub fn holder(personal: &Personal) -> Self {
        let reached_by = personal.telephones.iter().chain(&personal.contact);
        let numbers = personal.numbers.iter().chain(reached_by).chain(&personal.badge);
        let known = Self::new([personal.name.as_str()], personal.birth_date, numbers.map(String::as_str));
        Self { social_security: personal.social_security.clone(), home: personal.home_address.clone(), ..known }
    }

    /// Whether he was born in another year than somebody, as far as both are known.
    pub fn is_born_in_another_year(&self, than: Option<BirthDate>) -> bool {
        let years = self.birth_date.zip(than).map(|(own, other)| (own.years(), other.years()));
        years.is_some_and(|((from, to), (first, last))| to < first || last < from)
    }

    /// The name to show.
    pub fn name(&self) -> &str {
        self.names.first().map_or("", String::as_str)
    }
}

crate::coded! {
    /// What ties two colleagues.
    pub enum Bond {
        /// He is above the asker.
        1 "superior" => Superior,
        /// The asker is above him.
        2 "subordinate" => Subordinate,
        /// They are of one agency and work at one station.
        3 "same-station" => SameStation,
    }
}

/// Why somebody is none of the asker's business.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Tie {
    /// It is the asker.
    Himself,
    Relation(RelationKind),
    Colleague(Bond, UserId),
    /// He is on the list of those whom the rules protect.
    Protected,
}

impl Tie {
    /// The rule that is about it.
    pub fn rule(&self) -> Rule {
        match self {
            Self::Himself => Rule::Oneself,
            Self::Relation(_) => Rule::Relation,
            Self::Colleague(..) => Rule::Colleague,
            Self::Protected => Rule::Protected,
        }
    }
}

/// Somebody near an asker, and what he is to him.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Near {
    pub tie: Tie,
    /// Shared, since the people of a station are near each other.
    pub person: Arc<Person>,
}

impl Near {
    /// A number of his that is asked for, as it may be told. Of one of social security an event has four digits, which are the asker's
    /// own one time in ten thousand by chance, and some colleague's far more often.
    pub fn number_in(&self, asked: &Asked) -> Option<String> {
        let ssn = self.person.social_security.as_ref().filter(|ssn| {
            let by_its_end = self.tie == Tie::Himself && asked.masked == Some(ssn.masked());
            by_its_end || asked.numbers.iter().any(|number| Ssn::read(number).as_ref() == Some(ssn))
        });
        ssn.map(Ssn::masked).or_else(|| self.person.numbers.intersection(&asked.numbers).next().cloned())
    }
}

/// The asker himself and who is near him by his own record.
pub fn own(personal: &Personal) -> Vec<Near> {
    let himself = Near { tie: Tie::Himself, person: Arc::new(Person::holder(personal)) };
    let relations = personal.relations.iter().map(|relation| {
        let person = Person::new([relation.name.as_str()], relation.birth_date, relation.document.as_deref());
        Near { tie: Tie::Relation(relation.kind), person: Arc::new(person) }
    });
    std::iter::once(himself).chain(relations).collect()
}
