//! A month of officers' queries with their ground truth (caller, subject and motive), for testing misuse rules.
//!
//! Most queries are legitimate. Some officers look up themselves, relatives, colleagues or famous people, and a few
//! harvest records. The officers, their relations and the famous people are "on record". They have namesakes among the
//! travellers, with other dates of birth.

use model::access::function::Function;
use model::access::people::RelationKind;
use model::audit::circumstances::Circumstances;
use model::audit::event::{EventHeader, EventKind, EventPayload, ResultRef, Term};
use model::base::error::Invalid;
use model::base::ids::{AgencyId, NodeId, PortId, Purpose, RecordId, RequestId, UserId};
use model::base::time::UnixMillis;
use model::command::envelope::Caller;

use crate::entry::passport;
use crate::name::{self, PersonName};
use crate::rng::Rng;
use crate::vary::{Variation, vary};

const DOMAIN: u64 = 4;
const MINUTE_MS: u64 = 60_000;
const DAY_MINUTES: u64 = 24 * 60;
/// 2026-03-02, a Monday.
pub(crate) const FIRST_DAY: u64 = 20_514;
const STATIONS: [&str; 4] = ["2404", "2501", "2704", "3001"];
/// One traveller in this many is the namesake of a person on record.
const NAMESAKES: usize = 400;
/// The number of harvesting officers for each method.
const HARVESTS: usize = 6;

/// How much is generated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MonthConfig {
    /// The seed that determines all output.
    pub seed: u64,
    pub officers: usize,
    /// The number of famous people, who attract curious queries.
    pub famous: usize,
    pub days: usize,
}

impl Default for MonthConfig {
    fn default() -> Self {
        Self { seed: 1, officers: 60, famous: 40, days: 30 }
    }
}

/// A person whom misuse rules know of: an officer, an officer's relation or a famous person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Someone {
    pub name: PersonName,
    /// `1970-03-12`.
    pub birth_date: String,
    pub document: String,
}

/// A user of the system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Officer {
    pub user: String,
    pub station: &'static str,
    /// The index of the officer's supervisor.
    pub above: Option<usize>,
    pub himself: Someone,
    pub relations: Vec<(RelationKind, Someone)>,
}

/// The motive of a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Why {
    Duty,
    /// Also legitimate: the traveller is the namesake of a person on record.
    Namesake,
    Himself,
    Relation,
    Colleague,
    Famous,
    /// One of many subjects within an hour.
    Fishing,
    /// One of many consecutive numbers.
    Sequence,
    /// At night, when the officer's station is closed.
    Night,
    /// One of two queries by the same officer at different stations within an hour.
    Elsewhere,
    /// A repeated query for the same record.
    Returning,
}

/// One query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Use {
    pub at: UnixMillis,
    /// The index of the officer.
    pub who: usize,
    pub port: &'static str,
    pub at_the_lane: bool,
    pub terms: Vec<(&'static str, String)>,
    pub found: Option<RecordId>,
    pub why: Why,
}

/// A month of queries, with the officers and the famous people involved.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Month {
    pub officers: Vec<Officer>,
    pub famous: Vec<Someone>,
    /// In the order of time.
    pub uses: Vec<Use>,
}

/// Makes a month.
pub fn month(config: &MonthConfig) -> Month {
    let mut rng = Rng::new(config.seed, DOMAIN, 0);
    let officers = (0..config.officers).map(|at| officer(at, &mut rng)).collect();
    let famous = (0..config.famous).map(|_| someone(&mut rng)).collect();
    let mut month = Month { officers, famous, uses: Vec::new() };
    for day in 0..config.days {
        for who in 0..month.officers.len() {
            // Officers work five days in seven, with staggered days off.
            if (day + who) % 7 < 5 {
                month.shift(
                    who,
                    FIRST_DAY + day as u64,
                    &mut Rng::new(config.seed, DOMAIN + 1, (day * 10_000 + who) as u64),
                );
            }
        }
    }
    month.harvests(config, &mut rng);
    month.uses.sort_by_key(|one| (one.at, one.who));
    month
}

fn officer(at: usize, rng: &mut Rng) -> Officer {
    let himself = someone(rng);
    let kinds = [RelationKind::Spouse, RelationKind::Child, RelationKind::Parent, RelationKind::Neighbour];
    let relations = kinds.iter().map(|kind| {
        let mut other = someone(rng);
        if *kind != RelationKind::Neighbour && rng.percent(70) {
            other.name = PersonName { family: himself.name.family.clone(), original: None, ..other.name };
        }
        (*kind, other)
    });
    let relations = relations.collect();
    // The first officer of each station is its supervisor.
    let above = (at >= STATIONS.len()).then_some(at % STATIONS.len());
    Officer { user: format!("officer-{at}"), station: STATIONS[at % STATIONS.len()], above, himself, relations }
}

fn birth_date(rng: &mut Rng) -> String {
    format!("{:04}-{:02}-{:02}", rng.between(1945, 2004), rng.between(1, 12), rng.between(2, 28))
}

fn someone(rng: &mut Rng) -> Someone {
    Someone { name: name::person(rng).2, birth_date: birth_date(rng), document: passport(rng) }
}

impl Month {
    /// Generates an officer's day: the legitimate queries, and any others.
    fn shift(&mut self, who: usize, day: u64, rng: &mut Rng) {
        let begins = day * DAY_MINUTES + if rng.percent(50) { 6 * 60 } else { 14 * 60 };
        let at_the_lane = !who.is_multiple_of(3);
        let queries = if at_the_lane { rng.between(40, 70) } else { rng.between(12, 30) };
        for _ in 0..queries {
            let (terms, why) = self.traveller(at_the_lane, rng);
            let found = rng.percent(3).then(|| record(rng));
            let query = self.query(who, begins + rng.below(8 * 60) as u64, terms, why, rng);
            self.uses.push(Use { at_the_lane, found, ..query });
        }
        // Queries out of curiosity, each kind about two or three times a month.
        for (why, percent) in [(Why::Himself, 10), (Why::Relation, 15), (Why::Colleague, 10), (Why::Famous, 15)] {
            let happens_today = rng.percent(percent);
            let about = match why {
                _ if !happens_today => None,
                Why::Himself => Some(self.officers[who].himself.clone()),
                Why::Relation => rng.pick(&self.officers[who].relations).map(|(_, other)| other.clone()),
                Why::Famous => rng.pick(&self.famous).cloned(),
                _ => {
                    let colleague = (who + STATIONS.len()) % self.officers.len();
                    let is_same_station =
                        self.officers[colleague].station == self.officers[who].station && colleague != who;
                    is_same_station.then(|| self.officers[colleague].himself.clone())
                }
            };
            if let Some(about) = about {
                let terms = curious(&about, rng);
                let query = self.query(who, begins + rng.below(8 * 60) as u64, terms, why, rng);
                self.uses.push(query);
            }
        }
    }

    /// The subject of a legitimate query, at a lane or in casework.
    fn traveller(&self, at_the_lane: bool, rng: &mut Rng) -> (Vec<(&'static str, String)>, Why) {
        let mut traveller = someone(rng);
        let namesake = rng.below(NAMESAKES) == 0;
        if namesake {
            let officer = &self.officers[rng.below(self.officers.len())];
            let of = match rng.below(3) {
                0 => Some(&officer.himself),
                1 => rng.pick(&officer.relations).map(|(_, other)| other),
                _ => rng.pick(&self.famous),
            };
            of.iter().for_each(|of| traveller.name = of.name.clone());
        }
        let why = if namesake { Why::Namesake } else { Why::Duty };
        let mut terms = vec![("name", traveller.name.full())];
        if at_the_lane || rng.percent(70) {
            terms.push(("birth_date", traveller.birth_date));
        }
        if at_the_lane || rng.percent(40) {
            terms.push(("document", traveller.document));
        }
        (terms, why)
    }

    /// Adds a few officers who harvest records, each by one method.
    fn harvests(&mut self, config: &MonthConfig, rng: &mut Rng) {
        for (way, why) in
            [Why::Fishing, Why::Sequence, Why::Night, Why::Elsewhere, Why::Returning].into_iter().enumerate()
        {
            for nth in 0..HARVESTS {
                let who = (way * HARVESTS + nth) * 7 % config.officers.max(1);
                let day = FIRST_DAY + rng.below(config.days) as u64;
                // A full hour outside the officer's shift.
                let hour = if why == Why::Night { 2 } else { 22 };
                let begins = day * DAY_MINUTES + hour * 60;
                let (first, repeated_record) = (rng.below(90_000_000), record(rng));
                let times = match why {
                    Why::Fishing => 75,
                    Why::Night | Why::Elsewhere => 2,
                    _ => 12,
                };
                for at in 0..times {
                    let minute = begins + (at * 55 / times) as u64;
                    let terms = match why {
                        Why::Sequence => vec![("document", format!("Q{:08}", first + at))],
                        _ => vec![("name", someone(rng).name.full())],
                    };
                    let found = (why == Why::Returning).then_some(repeated_record);
                    let mut query = Use { found, ..self.query(who, minute, terms, why, rng) };
                    if why == Why::Elsewhere && at == 1 {
                        query.port = STATIONS.into_iter().find(|station| *station != query.port).unwrap_or(query.port);
                    }
                    self.uses.push(query);
                }
            }
        }
    }

    /// A casework query at the officer's own station that finds nothing, at a random moment of the minute.
    fn query(&self, who: usize, minute: u64, terms: Vec<(&'static str, String)>, why: Why, rng: &mut Rng) -> Use {
        let at = UnixMillis(minute * MINUTE_MS + rng.below(MINUTE_MS as usize) as u64);
        Use { at, who, port: self.officers[who].station, at_the_lane: false, terms, found: None, why }
    }

    /// The audit event that a node would record for a query, with its payload in plaintext.
    pub fn event(&self, one: &Use) -> Result<(EventHeader, EventPayload), Invalid> {
        let caller = Caller {
            user: UserId::new(&self.officers[one.who].user)?,
            agency: AgencyId::new("CBP")?,
            port: PortId::new(one.port)?,
            purpose: Purpose::new(if one.at_the_lane { "primary" } else { "secondary" })?,
            node: NodeId(1),
        };
        let mut header = EventHeader::new(EventKind::Query, RequestId::new(one.at, [7; 16]), &caller, one.at);
        let function = if one.at_the_lane { Function::PrimaryQuery } else { Function::SubjectQuery };
        let (session, function) = (Some([1; 16]), Some(function.to_string()));
        header.circumstances = Some(Circumstances { session, function, ..Circumstances::default() });
        let term = |(field, value): &(&str, String)| Term { field: field.to_string(), value: value.clone() };
        let result =
            |id: RecordId| ResultRef { id: id.0, version: 1, score: 900_000, overridden: false, minimal: false };
        let (terms, results) = (one.terms.iter().map(term).collect(), one.found.into_iter().map(result).collect());
        Ok((header, EventPayload { terms, results, ..EventPayload::default() }))
    }
}

fn record(rng: &mut Rng) -> RecordId {
    let mut id = [0; 16];
    id[..8].copy_from_slice(&rng.next_u64().to_be_bytes());
    id[8..].copy_from_slice(&rng.next_u64().to_be_bytes());
    RecordId(id)
}

/// The terms of an improper query: a spelling of the name, with or without the date of birth, or the passport.
fn curious(about: &Someone, rng: &mut Rng) -> Vec<(&'static str, String)> {
    if rng.percent(15) {
        return vec![("document", about.document.clone())];
    }
    let variations = [
        Variation::Exact,
        Variation::Exact,
        Variation::Swapped,
        Variation::MissingMiddle,
        Variation::Mrz,
        Variation::Misspelt,
        Variation::OriginalScript,
    ];
    let variation = variations[rng.below(variations.len())];
    let name = vary(&about.name, &[], variation, rng).unwrap_or_else(|| about.name.full());
    let mut terms = vec![("name", name)];
    if rng.percent(50) {
        terms.push(("birth_date", about.birth_date.clone()));
    }
    terms
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_is_deterministic_and_has_every_kind_of_query() {
        let config = MonthConfig { officers: 40, days: 14, ..MonthConfig::default() };
        let made = month(&config);
        assert_eq!(made, month(&config));
        assert_ne!(made.uses, month(&MonthConfig { seed: 2, ..config }).uses);
        assert!(made.uses.is_sorted_by_key(|one| one.at));
        let of = |why| made.uses.iter().filter(|one| one.why == why).count();
        for why in [Why::Himself, Why::Relation, Why::Colleague, Why::Famous, Why::Namesake] {
            assert!(of(why) > 5, "{why:?}: {}", of(why));
        }
        assert!(of(Why::Duty) > 20 * (of(Why::Himself) + of(Why::Relation)));
        assert_eq!(of(Why::Fishing), 75 * HARVESTS);
        assert!(made.uses.iter().all(|one| made.event(one).is_ok()));
    }
}
