//! The travellers of one PNRGOV reservation, and the service requests (SSR) that carry their documents.
//!
//! A request may be listed under another traveller (an infant's is under an adult), so requests are assigned once all
//! names are known.

use std::collections::BTreeMap;

use super::draft::Draft;
use crate::problem::check_limit;
use crate::syntax::{Segment, code, dates};
use crate::{Address, Date, Document, MAX_DOCUMENTS, MAX_VALUE_CHARS, Name, Problem, ReadError, Traveller};

const MAX_PARTY: usize = 999;
const TITLES: [&str; 8] = ["MSTR", "MISS", "MRS", "CHD", "INF", "MR", "MS", "DR"];

#[derive(Default)]
pub struct Reservation<'a> {
    pub locator: String,
    /// The traveller to whom the segments being read belong.
    pub current: Option<usize>,
    /// Damage that could affect anyone in the party.
    pub doubt: Option<Problem>,
    travellers: Vec<Traveller>,
    by_name: BTreeMap<String, Vec<usize>>,
    by_reference: BTreeMap<String, usize>,
    requests: Vec<(Segment<'a>, Option<usize>)>,
}

impl<'a> Reservation<'a> {
    pub fn current(&mut self) -> Option<&mut Traveller> {
        self.travellers.get_mut(self.current?)
    }

    pub fn defer(&mut self, segment: &Segment<'a>) {
        self.requests.push((*segment, self.current));
    }

    pub fn book(&mut self, segment: &Segment) -> Result<(), ReadError> {
        self.current = None;
        for (name, reference) in names(segment) {
            self.current = Some(self.add(segment, name, reference)?);
        }
        Ok(())
    }

    /// A check-in repeats a booked traveller, perhaps under a corrected name.
    pub fn check_in(&mut self, draft: &mut Draft, segment: &Segment) -> Result<(), ReadError> {
        for (name, reference) in names(segment) {
            let referenced = self.by_reference.get(&reference).copied();
            let index = match self.named(&name, referenced).or(referenced) {
                Some(index) => index,
                None => {
                    draft.warn(segment.problem("the traveller is checked in but not booked"));
                    self.add(segment, name.clone(), reference)?
                }
            };
            add_name(&mut self.travellers[index], segment, name);
            self.current = Some(index);
        }
        Ok(())
    }

    pub fn assign_seats(&mut self, segment: &Segment) {
        for mut element in segment.elements().skip(2) {
            if let (Some(seat), Some(reference)) = (element.next(), element.nth(1))
                && let Some(index) = self.by_reference.get(&reference)
            {
                self.travellers[*index].seat = code(&seat);
            }
        }
    }

    pub fn finish(mut self, draft: &mut Draft) -> Result<(), ReadError> {
        for (segment, listed_under) in std::mem::take(&mut self.requests) {
            let referenced = self.by_reference.get(&segment.text(2, 2)).copied();
            let holder = referenced.or(listed_under).or((self.travellers.len() == 1).then_some(0));
            // Long free text continues in further components.
            let text: String = segment.components(1).skip(1).skip_while(|part| !part.contains('/')).collect();
            let fields: Vec<&str> = text.split('/').map(str::trim).collect();
            match (segment.qualifier().as_str(), holder) {
                _ if fields.iter().all(|field| field.is_empty()) => draft.warn(segment.problem("the request is empty")),
                ("DOCS", _) => self.read_identity(draft, &segment, &fields, holder)?,
                ("INFT", _) => self.read_infant(draft, &segment, &fields)?,
                ("DOCO", Some(holder)) => read_visa(draft, &mut self.travellers[holder], &segment, &fields),
                (_, Some(holder)) => read_address(&mut self.travellers[holder], &fields),
                (_, None) => draft.warn(segment.problem("the request names no traveller and was not read")),
            }
        }
        if let Some(doubt) = &self.doubt {
            self.travellers.iter_mut().for_each(|traveller| traveller.flag(doubt.clone()));
        }
        let locator = self.locator;
        self.travellers
            .into_iter()
            .try_for_each(|traveller| draft.add(Traveller { locator: locator.clone(), ..traveller }))
    }

    fn add(&mut self, segment: &Segment, name: Name, reference: String) -> Result<usize, ReadError> {
        let index = self.travellers.len();
        check_limit(index + 1, MAX_PARTY, "travellers in a reservation")?;
        self.by_name.entry(key(&name)).or_default().push(index);
        // A reference that two travellers share would later merge them.
        let unique = !reference.is_empty() && *self.by_reference.entry(reference.clone()).or_insert(index) == index;
        let reference = if unique { reference } else { String::new() };
        let Name { surname, given } = name.clone();
        let mut traveller = Traveller { segment: segment.number, surname, given, reference, ..Traveller::default() };
        // An ending that looks like a title may be part of the name (the MS of WILLIAMS), so both readings are kept.
        add_name(&mut traveller, segment, Name { given: without_joined_title(&name.given).to_string(), ..name });
        self.travellers.push(traveller);
        Ok(index)
    }

    /// The traveller of this name; among namesakes, `preferred`.
    fn named(&self, name: &Name, preferred: Option<usize>) -> Option<usize> {
        let namesakes = self.by_name.get(&key(name))?;
        preferred.filter(|index| namesakes.binary_search(index).is_ok()).or(namesakes.first().copied())
    }

    /// DOCS: type/issuer/number/nationality/birth/sex/expiry/surname/given name/second name.
    fn read_identity(
        &mut self,
        draft: &mut Draft,
        segment: &Segment,
        fields: &[&str],
        holder: Option<usize>,
    ) -> Result<(), ReadError> {
        // Senders add and drop leading slashes, so fields are counted from the date of birth.
        let latest = draft.latest_birth();
        let found = fields.iter().take(6).position(|field| named_date(field, latest).is_some());
        let anchor = found.unwrap_or(4 + usize::from(fields.first() == Some(&"")));
        let [kind, issuer, number, nationality, born, sex, expires, surname, given, second] =
            std::array::from_fn(|at| (anchor + at).checked_sub(4).map_or("", |at| field(fields, at)));
        let (birth, sex, short) = (named_date(born, latest), code(sex), name(surname, given));
        let second = if second == "H" { "" } else { second };
        let full = name(surname, &format!("{} {second}", short.given));
        let infant = sex.ends_with('I');
        let named = self.named(&short, holder).or_else(|| self.named(&full, holder));
        // A document with a different date of birth belongs to another person, who is screened separately.
        let fits = |index: &usize| self.travellers[*index].birth.zip(birth).is_none_or(|(known, sent)| known == sent);
        let namesake = || self.by_name.get(&key(&short))?.iter().copied().find(fits);
        let index = match named.or(holder.filter(|_| !infant)).filter(fits).or_else(namesake) {
            Some(index) => index,
            None => {
                draft.warn(segment.problem("the document fits no booked traveller; its holder is listed separately"));
                self.add(segment, short, String::new())?
            }
        };
        let traveller = &mut self.travellers[index];
        add_name(traveller, segment, full);
        traveller.birth = traveller.birth.or(birth);
        if birth.is_none() && !born.is_empty() {
            traveller.flag(segment.problem("the date of birth is not a valid DDMMMYY"));
        } else if anchor < 4 && fields[..anchor].iter().any(|field| !field.is_empty())
            || (kind.is_empty() && issuer.len() == 1)
        {
            traveller.flag(segment.problem("DOCS lacks a field before the date of birth"));
        }
        if traveller.sex.is_empty() {
            traveller.sex = draft.sex(segment, &sex);
        }
        if traveller.nationality.is_empty() && nationality.contains(char::is_alphabetic) {
            traveller.nationality = code(nationality);
        }
        let expiry = named_date(expires, dates::HORIZON).filter(|date| date.day > 0);
        if expiry.is_none() && !expires.is_empty() {
            draft.warn(segment.problem("the date of expiry is not a valid DDMMMYY"));
        }
        add_document(
            traveller,
            segment,
            Document { kind: code(kind), number: code(number), issuer: code(issuer), expiry },
        );
        Ok(())
    }

    /// INFT: surname/given name, then the date of birth. An infant on a lap often has no TIF.
    fn read_infant(&mut self, draft: &Draft, segment: &Segment, fields: &[&str]) -> Result<(), ReadError> {
        let mut fields = fields.iter().filter(|field| !field.is_empty());
        let surname = fields.next().copied().unwrap_or_default();
        let words: Vec<&str> = fields.flat_map(|field| field.split_whitespace()).collect();
        let end = words.iter().position(|word| word.starts_with(|c: char| c.is_ascii_digit())).unwrap_or(words.len());
        let name = name(surname, &words[..end].join(" "));
        let birth = named_date(field(&words, end), draft.latest_birth());
        let fits = |index: &usize| self.travellers[*index].birth.zip(birth).is_none_or(|(known, sent)| known == sent);
        let index = match self.by_name.get(&key(&name)).and_then(|namesakes| namesakes.iter().copied().rfind(fits)) {
            Some(index) => index,
            None => self.add(segment, name, String::new())?,
        };
        self.travellers[index].birth = self.travellers[index].birth.or(birth);
        Ok(())
    }
}

/// DOCO: birthplace/type/number/place of issue/date of issue/country.
fn read_visa(draft: &mut Draft, traveller: &mut Traveller, segment: &Segment, fields: &[&str]) {
    match fields.iter().take(3).position(|field| field.len() == 1) {
        // Redress and known-traveller numbers are not documents.
        Some(at) if matches!(fields[at], "R" | "K") => {}
        Some(at) => {
            let [kind, number, issuer] = [0, 1, 4].map(|offset| code(field(fields, at + offset)));
            add_document(traveller, segment, Document { kind, number, issuer, expiry: None });
            if traveller.birthplace.is_empty() {
                traveller.birthplace = fields[..at].concat();
            }
        }
        None => draft.warn(segment.problem("DOCO has no document type and was not read")),
    }
}

/// DOCA: R for residence or D for destination, then country/street/city/region/postcode.
fn read_address(traveller: &mut Traveller, fields: &[&str]) {
    let first = usize::from(fields.first() == Some(&""));
    let [kind, country, street, city, region, postcode] =
        std::array::from_fn(|at| field(fields, first + at).to_string());
    if kind == "R" {
        traveller.residence = code(&country);
    } else {
        traveller.address = Some(Address { street, city, region, postcode, country: code(&country) });
    }
}

fn field<'a>(fields: &[&'a str], at: usize) -> &'a str {
    fields.get(at).copied().unwrap_or_default()
}

/// Parses a date only if it has a month's name, so that a document number is never mistaken for a date.
fn named_date(text: &str, latest: Date) -> Option<Date> {
    dates::day_first(&code(text), latest).filter(|_| text.contains(char::is_alphabetic))
}

/// The names and references in a TIF. One surname may have several given names; a group's name has none.
fn names(segment: &Segment) -> Vec<(Name, String)> {
    // One character over the limit is enough for the traveller to be flagged, and bounds the copies.
    let surname: String = segment.text(1, 0).chars().take(MAX_VALUE_CHARS + 1).collect();
    let people =
        segment.elements().skip(2).map(|mut parts| [parts.next(), parts.nth(1)].map(Option::unwrap_or_default));
    let group = segment.code(1, 1) == "G";
    let people = people.filter(|[given, reference]| !given.is_empty() || (!group && !reference.is_empty()));
    let mut names: Vec<_> = people.map(|[given, reference]| (name(&surname, &given), reference)).collect();
    if names.is_empty() && !group {
        names.push((name(&surname, ""), String::new()));
    }
    names
}

fn name(surname: &str, given: &str) -> Name {
    let given = given.trim();
    let titled = given.rsplit_once(' ').filter(|(_, last)| TITLES.contains(last));
    Name { surname: surname.to_string(), given: titled.map_or(given, |(given, _)| given.trim_end()).to_string() }
}

fn without_joined_title(given: &str) -> &str {
    TITLES.iter().find_map(|title| given.strip_suffix(title).filter(|rest| rest.len() > 1)).unwrap_or(given)
}

fn key(name: &Name) -> String {
    format!("{}/{}", code(&name.surname), without_joined_title(&code(&name.given)))
}

fn add_name(traveller: &mut Traveller, segment: &Segment, name: Name) {
    let booked = name.surname == traveller.surname && name.given == traveller.given;
    if booked || name.surname.is_empty() || traveller.other_names.contains(&name) {
        return;
    }
    if traveller.other_names.len() < MAX_DOCUMENTS {
        traveller.other_names.push(name);
    } else {
        traveller.flag(segment.problem(format!("the traveller has more than {MAX_DOCUMENTS} other names")));
    }
}

/// Adds a document unless the traveller already has it, since requests are repeated for each flight of the itinerary.
fn add_document(traveller: &mut Traveller, segment: &Segment, document: Document) {
    if !document.number.is_empty() && !traveller.documents.contains(&document) {
        traveller.add_document(segment, document);
    }
}
