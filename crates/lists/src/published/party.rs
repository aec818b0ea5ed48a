//! A listed person, organisation or craft while it is being read.
//!
//! Empty and repeated values are ignored. A value that cannot be used goes to the remarks with a warning.

use std::collections::{BTreeSet, VecDeque};

use client::source_ids;
use model::base::date::BirthDate;
use model::base::limits::{NAME_CHARS_MAX, NUMBER_CHARS_MAX, REMARKS_CHARS_MAX};
use model::identity::country::{code_of, name_of};
use model::identity::wallet;
use model::records::lookout::*;
use sha2::{Digest, Sha256};

use super::{dates, limits, numbers, spellings, wallets};
use crate::prose::{self, one_line};
use crate::{Entry, Fault, Format, checked, fields, name, shown};

/// The most values of one kind, such as names, that are read for a party. `limits::fit` later cuts them down to what a
/// lookout can hold.
pub const COLLECTED_MAX: usize = 2_048;
/// A shorter wallet number is a fragment, which could match an unrelated document.
pub const WALLET_CHARS_MIN: usize = 10;

/// A lookout that is being filled.
pub struct Party {
    pub reference: String,
    pub lookout: Lookout,
    notes: Vec<String>,
    note_chars: usize,
    /// Addresses are appended after all notes, and wallets after all documents, so that, at the size limits, they never
    /// push out a value that an earlier import stored.
    addresses: Vec<String>,
    wallets: Vec<String>,
    /// Warnings never contain a name or a document number.
    warnings: BTreeSet<String>,
}

impl Party {
    /// The reason of the lookout will be the name of the list, followed by the programmes.
    pub fn new(reference: &str, subject: SubjectKind, list: &str) -> Self {
        let lookout = Lookout::new(subject, Action::Refer, list);
        Self {
            reference: reference.into(),
            lookout,
            notes: Vec::new(),
            note_chars: 0,
            addresses: Vec::new(),
            wallets: Vec::new(),
            warnings: BTreeSet::new(),
        }
    }

    /// A party with an id that may not fit a reference. The remarks then keep it.
    pub fn with_id(id: &str, subject: SubjectKind, list: &str) -> Self {
        let mut party = Self::new(&source_ids::reference_of(id), subject, list);
        if party.reference != id {
            party.note(source_ids::NOTE, id);
        }
        party
    }

    /// A party whose type is given in the list's own word.
    pub fn of_type(reference: &str, kind: &str, list: &str) -> Self {
        let subject = match kind.to_ascii_lowercase().as_str() {
            "individual" | "person" | "p" => Some(SubjectKind::Person),
            "entity" | "enterprise" | "e" | "organization" | "company" => Some(SubjectKind::Business),
            "vessel" | "ship" => Some(SubjectKind::Vessel),
            "aircraft" => Some(SubjectKind::Aircraft),
            _ => None,
        };
        let mut party = Self::new(reference, subject.unwrap_or(SubjectKind::Person), list);
        if subject.is_none() {
            party.warn("the type is missing or unknown; imported as a person");
            party.note("Type", kind);
        }
        party
    }

    pub fn is_person(&self) -> bool {
        self.lookout.subject == SubjectKind::Person
    }

    pub fn warn(&mut self, text: impl Into<String>) {
        self.warnings.insert(text.into());
    }

    /// Adds to the remarks, under a label unless that is empty.
    pub fn note(&mut self, label: &str, text: &str) {
        if text.trim().is_empty() || self.note_chars > REMARKS_CHARS_MAX {
            return;
        }
        let note = if label.is_empty() { text.to_string() } else { format!("{label}: {text}") };
        if !self.notes.contains(&note) {
            self.note_chars += note.chars().count();
            self.notes.push(note);
        }
    }

    /// Reports a value that will not be matched.
    pub fn set_aside(&mut self, field: &str, text: &str, cause: &str) {
        self.warn(format!("{}: a value {cause} and is not matched; see the remarks", field.to_lowercase()));
        self.note(field, text);
    }

    fn put<T: PartialEq>(&mut self, field: &str, list: fn(&mut Lookout) -> &mut Vec<T>, value: T) {
        let list = list(&mut self.lookout);
        if list.len() >= COLLECTED_MAX {
            self.warn(format!("{field}: only the first {COLLECTED_MAX} were read; see the list for the others"));
        } else if !list.contains(&value) {
            list.push(value);
        }
    }

    /// Adds a name that is given as one text.
    pub fn name(&mut self, kind: NameKind, text: &str) {
        self.add_name(name::whole(kind, &one_line(text)));
    }

    /// Adds a name that is given in parts, either of which may be empty.
    pub fn name_parts(&mut self, kind: NameKind, given: &str, family: &str) {
        let mut name = name::whole(kind, &format!("{given} {family}"));
        if self.is_person() && !given.is_empty() && !family.is_empty() {
            (name.given, name.family) = (Some(given.into()), Some(family.into()));
        }
        self.add_name(name);
    }

    /// Adds a name, and the other names that its text holds.
    pub fn add_name(&mut self, name: Name) {
        if name.full.chars().count() > NAME_CHARS_MAX {
            return self.set_aside("Name", &name.full, "is too long");
        }
        if self.lookout.subject == SubjectKind::Aircraft && crate::ofac::is_mark(&name.full) {
            self.registration(RegistrationKind::TailNumber, &name.full);
        }
        let others = spellings::within(&name.full, self.is_person());
        let kind = if name.kind == NameKind::Primary { NameKind::Alias } else { name.kind };
        self.one_name(name);
        others.iter().for_each(|other| self.one_name(name::whole(kind, other)));
    }

    /// Only the first primary name is primary. A repeated name keeps its strongest kind.
    fn one_name(&mut self, mut name: Name) {
        if matches!(name.full.as_str(), "" | "-" | "N/A" | "n/a") {
            return;
        }
        let names = &mut self.lookout.names;
        if name.kind == NameKind::Primary && names.iter().any(|known| known.kind == NameKind::Primary) {
            name.kind = NameKind::Alias;
        }
        match names.iter_mut().find(|known| known.full.eq_ignore_ascii_case(&name.full)) {
            Some(known) if name.kind == NameKind::Primary || known.kind == NameKind::WeakAlias => *known = name,
            Some(_) => {}
            None => self.put("names", |lookout| &mut lookout.names, name),
        }
    }

    /// Contradicting values leave the sex unspecified.
    pub fn sex(&mut self, text: &str) {
        let sex = match text.to_ascii_lowercase().as_str() {
            "m" | "male" => Sex::Male,
            "f" | "female" => Sex::Female,
            _ => return self.note("Gender", text),
        };
        self.lookout.sex = Some(if self.lookout.sex.is_none_or(|known| known == sex) { sex } else { Sex::Unspecified });
    }

    /// Adds a date of birth; both readings if the order of day and month is ambiguous.
    pub fn born(&mut self, text: &str) {
        let readings = [dates::day_first(text), dates::month_first(text)];
        self.birth_date(text, readings[0].or(readings[1]));
        if readings[1].is_some() {
            self.birth_date(text, readings[1]);
        }
    }

    /// Adds the dates in `a) Approximately 1988 b) 4 May 1982` or `1972-08-26 or 1974`. If a date cannot be read, its
    /// year is kept as approximate. Otherwise the remaining dates would rule out a person born on that date.
    pub fn born_in_prose(&mut self, text: &str) {
        for item in prose::items(text).iter().flat_map(|item| item.split(" or ")) {
            let plain = dates::plain(item);
            if dates::day_first(&plain).or_else(|| dates::month_first(&plain)).is_some() {
                self.born(&plain);
                continue;
            }
            let pieces: Vec<String> = item.split(", ").map(dates::plain).collect();
            if pieces.iter().all(|piece| dates::day_first(piece).is_some()) {
                pieces.iter().for_each(|piece| self.born(piece));
                continue;
            }
            let years = item.split(|c: char| !c.is_ascii_digit()).filter(|digits| digits.len() == 4);
            let years: Vec<BirthDate> = years.filter_map(dates::day_first).collect();
            if years.is_empty() {
                self.birth_date(item, None);
            } else {
                self.note("Date of birth", item);
            }
            years.into_iter().for_each(|year| self.birth_date(item, Some(BirthDate { circa: true, ..year })));
        }
    }

    /// Adds a date of birth, or reports that it could not be read.
    pub fn birth_date(&mut self, written: &str, date: Option<BirthDate>) {
        match date {
            Some(date) => self.put("dates of birth", |lookout| &mut lookout.birth_dates, date),
            None if is_placeholder(written) => {}
            None => self.set_aside("Date of birth", written, "cannot be read"),
        }
    }

    pub fn birth_place(&mut self, text: &str) {
        if is_placeholder(text) {
            return;
        }
        self.put("places of birth", |lookout| &mut lookout.birth_places, text.to_string());
        // A short last part may be the code of a province.
        let last = text.rsplit(',').next().filter(|last| last.trim().len() > 3);
        self.country(CountryRole::Birth, code_of(text).or_else(|| code_of(last?)).unwrap_or(""));
    }

    pub fn country(&mut self, role: CountryRole, text: &str) {
        let Some(code) = country(text) else { return };
        if code.chars().count() > NUMBER_CHARS_MAX {
            return self.set_aside(&format!("Country of {}", role.code()), text, "is too long");
        }
        self.put("countries", |lookout| &mut lookout.countries, Country { role, code });
    }

    /// Adds an address, with the name of its country appended. If only a country is given, nothing is added. The
    /// lookout's countries are not changed.
    pub fn address(&mut self, text: &str, country: &str) {
        let text = one_line(text);
        if is_placeholder(&text) {
            return;
        }
        let name = code_of(country).and_then(name_of).unwrap_or(country);
        let is_redundant = is_placeholder(country) || text.rsplit(',').next().is_some_and(|last| last.trim() == name);
        let address = if is_redundant { text } else { format!("{text}, {name}") };
        if !collect(&mut self.addresses, address) {
            self.warn(format!("addresses: only the first {COLLECTED_MAX} were read; see the list for the others"));
        }
    }

    /// Adds the address of a cryptocurrency wallet.
    pub fn wallet(&mut self, text: &str) {
        let number = wallet::after_scheme(text).unwrap_or(text.trim());
        if is_placeholder(number) {
            return;
        }
        if number.len() < WALLET_CHARS_MIN {
            self.set_aside("Wallet", number, "is too short");
        } else if !collect(&mut self.wallets, number.to_string()) {
            self.warn(format!("wallets: only the first {COLLECTED_MAX} were read; see the list for the others"));
        }
    }

    /// Adds the wallets that free text mentions.
    pub fn wallets_in(&mut self, text: &str) {
        wallets::mentioned(text).into_iter().for_each(|number| self.wallet(number));
    }

    /// Adds a document. Mentions of one number merge unless they name different issuers.
    pub fn add_document(&mut self, document: Document) {
        let same = |known: &&mut Document| {
            (known.kind, &known.number) == (document.kind, &document.number)
                && known.country.as_ref().zip(document.country.as_ref()).is_none_or(|(one, other)| one == other)
        };
        match self.lookout.documents.iter_mut().find(same) {
            Some(known) => {
                known.country = known.country.take().or(document.country);
                known.state = known.state.or(document.state);
            }
            None => self.put("documents", |lookout| &mut lookout.documents, document),
        }
    }

    /// Adds the documents in a document number field, which may hold several numbers mixed with prose.
    pub fn documents(&mut self, kind: DocumentKind, text: &str, issuer: &str, state: Option<DocumentState>) {
        if is_placeholder(text) {
            return;
        }
        if numbers::is_damaged(text) {
            self.warn("document: a spreadsheet has changed a number, which may not match; use the file as published");
        }
        let found = numbers::listed(kind, text);
        match found.as_slice() {
            [] => self.set_aside("Document", text, "has no recognisable number"),
            [only] if only.number == text => {}
            // Text with a Social Security number is not copied to the remarks, which are shown without masking.
            _ if found.iter().any(|document| document.kind == DocumentKind::SocialSecurity) => {}
            _ => self.note("Document", text),
        }
        for document in found {
            let country = country(issuer).or(document.country);
            self.add_document(Document { country, state, ..document });
        }
    }

    /// Adds the identity documents, or a ship's IMO number, that free text mentions.
    pub fn numbers_in(&mut self, text: &str) {
        if self.is_person() {
            numbers::mentioned(text).into_iter().for_each(|document| self.add_document(document));
        } else if self.lookout.subject == SubjectKind::Vessel
            && let Some((_, rest)) = text.split_once("(IMO number):")
        {
            self.registration(RegistrationKind::Imo, rest.split(['(', '.']).next().unwrap_or(rest).trim());
        }
    }

    /// Adds free text to the remarks, and takes the numbers and wallets that it mentions.
    pub fn prose(&mut self, text: &str) {
        // Tables repeat the text on each row of a party.
        if !self.notes.iter().any(|note| note == text) {
            self.numbers_in(text);
            self.wallets_in(text);
            self.note("", text);
        }
    }

    pub fn registration(&mut self, kind: RegistrationKind, text: &str) {
        for item in prose::items(text) {
            for number in item.split(", ").filter(|number| !is_placeholder(number)) {
                let bare = number.strip_prefix("IMO").filter(|_| kind == RegistrationKind::Imo);
                let number = bare.unwrap_or(number).trim_matches([' ', ':']).to_string();
                self.put("registrations", |lookout| &mut lookout.registrations, Registration { kind, number });
            }
        }
    }

    /// Adds a sanctions programme. A long title is shortened, and kept whole in the remarks.
    pub fn program(&mut self, text: &str) {
        let short = shown(text, NUMBER_CHARS_MAX);
        if short != text {
            self.note("Programme", text);
        }
        if !short.trim().is_empty() {
            self.put("programmes", |lookout| &mut lookout.programs, short.trim().to_string());
        }
    }

    /// The entry. It is rejected only if it has no reference, or nothing by which it could be found.
    pub fn finish(mut self, format: Format, file: &str, row: u64, pending: &mut Pending) -> Result<Entry, Fault> {
        for number in std::mem::take(&mut self.wallets) {
            if self.lookout.documents.iter().all(|known| known.number != number) {
                self.lookout.documents.push(Document { kind: DocumentKind::Other, number, country: None, state: None });
            }
        }
        let mut rest = limits::fit(&mut self);
        if self.is_person() && self.lookout.names.is_empty() {
            self.warn("the person has no usable name; check the entry in the list");
        }
        let mut continuations = Vec::new();
        for id in source_ids::further_ids(&self.reference.clone()) {
            let Some(lookout) = rest.take() else { break };
            let mut part = Self { lookout, ..Self::with_id(&id, self.lookout.subject, "") };
            part.note(source_ids::CONTINUES, &self.reference);
            part.notes.extend(self.notes.iter().cloned());
            rest = limits::fit(&mut part);
            self.warn(format!("names or numbers beyond a lookout's limits are imported as {}", part.reference));
            continuations.push(part.entry(format)?);
            self.warnings.append(&mut part.warnings);
        }
        if rest.is_some() {
            return Err(Fault::row("has too many names to import".to_string()).of(&self.reference));
        }
        let entry = self.entry(format)?;
        let warnings = self.warnings.iter().map(|text| format!("{file}: row {row} ({}): {text}", entry.reference));
        pending.warnings.extend(warnings);
        pending.entries.extend(continuations);
        Ok(entry)
    }

    fn entry(&mut self, format: Format) -> Result<Entry, Fault> {
        let remarks = self.notes.join("; ");
        limits::describe(self, &remarks);
        let addresses = std::mem::take(&mut self.addresses);
        limits::add_addresses(self, &addresses);
        let empty = Lookout::new(self.lookout.subject, Action::Refer, "");
        checked(&self.reference, std::mem::replace(&mut self.lookout, empty), format.reference_column())
    }
}

/// Warnings and extra entries that parties have produced, held until the reader yields them.
#[derive(Default)]
pub struct Pending {
    pub warnings: Vec<String>,
    /// Further lookouts of parties that are too large for one.
    pub entries: VecDeque<Entry>,
}

/// Adds a value unless it is known. False if there is no room for it.
fn collect(list: &mut Vec<String>, value: String) -> bool {
    if list.contains(&value) {
        return true;
    }
    let has_room = list.len() < COLLECTED_MAX;
    list.extend(has_room.then_some(value));
    has_room
}

/// A digest of a text, as 32 hexadecimal digits.
pub fn digest(text: &str) -> String {
    model::base::ids::to_hex(&Sha256::digest(text)[..16])
}

/// The code of a country, or the text if it is not known; none for a placeholder.
pub fn country(text: &str) -> Option<String> {
    let without_comment = || code_of(text.split_once(" (")?.0);
    let known = || code_of(text).or_else(without_comment).map(str::to_string);
    (!is_placeholder(text)).then(|| known().unwrap_or_else(|| fields::country(text)))
}

fn is_placeholder(text: &str) -> bool {
    const WORDS: [&str; 7] = ["", "-", "00", "n/a", "unknown", "undetermined", "none identified"];
    WORDS.iter().any(|word| word.eq_ignore_ascii_case(text.trim()))
}
