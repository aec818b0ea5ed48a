//! Turns what was presented for one traveller or vehicle into queries, and lists what could not be understood.
//!
//! A bad field never stops the others from being screened. Where a field can be read in several ways, each is a probe.

use model::base::date::BirthDate;
use model::base::error::{Invalid, Warning};
use model::base::limits::{MRZ_CHARS_MAX, NAME_CHARS_MAX, NUMBER_CHARS_MAX};
use model::base::time::UnixMillis;
use model::identity::alien_number;
use model::identity::check_digit;
use model::identity::country;
use model::identity::fields::is_initials;
use model::identity::licence::{self, Licence, LicenceKind};
use model::identity::mrz::{self, CheckResult, DocumentCheck, Scan};
use model::identity::number::{normalise_number, plate_with_state};
use model::identity::written;
use model::identity::{birth_date, number_readings, reader, wallet};
use model::records::crossing::is_enhanced;
use model::records::lookout::{DocumentKind, RegistrationKind, SubjectKind, name_letters, number, text};
use model::records::travel_document::{ShownDocument, TravelDocumentKind};
use model::screening::primary::{Checklist, LANE_HITS};
use model::screening::screen::{ONLY_A_PLACEHOLDER, ONLY_A_TITLE, Query};

use crate::normalise::repair;
use crate::normalise::titles::is_only_titles;
use crate::normalise::tokens::{is_blank, plain};
use crate::query::prepared::repeated_word;
use crate::query::travel_document::fill;
use crate::score::grade::Issued;
use crate::tables::frozen::Tables;

/// The reason reported when nothing in a machine readable zone ("zone" below) could be used.
pub const UNREADABLE_ZONE: &str = "the machine readable zone could not be read";
/// Placeholders that people enter when they have no number.
const PLACEHOLDERS: [&str; 8] = ["NA", "NONE", "NULL", "NIL", "UNK", "UNKNOWN", "TBA", "TBD"];
/// A piece of a field with this many characters may be a number of its own.
pub(crate) const NUMBER_CHARS_MIN: usize = 7;
/// Reasons for a value that was corrupted in transit.
pub(crate) const UNREADABLE: &str = "has unreadable characters";
pub(crate) const ROUNDED: &str = "was rounded by a spreadsheet; format the column as text";

/// The fields of a request, as written. A blank one was not presented.
#[derive(Debug, Clone, Copy, Default)]
pub struct Input<'a> {
    pub mrz: &'a str,
    pub name: &'a str,
    pub birth_date: &'a str,
    pub nationality: &'a str,
    pub document: &'a str,
    pub document_kind: &'a str,
    pub document_country: &'a str,
    pub plate: &'a str,
    pub registration: &'a str,
    pub conveyance: &'a str,
}

/// One reading of the input.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Probe {
    pub query: Query,
    pub issued: Issued,
    /// Whether its name is that of a vessel or aircraft, which no person matches.
    pub is_conveyance: bool,
}

impl Probe {
    /// Whether lookouts of a kind can match it.
    pub fn covers(&self, subject: SubjectKind) -> bool {
        !(self.is_conveyance && subject == SubjectKind::Person)
    }

    fn is_empty(&self) -> bool {
        self.query.name.is_none() && self.query.numbers().is_empty()
    }
}

impl From<Query> for Probe {
    fn from(query: Query) -> Self {
        Self { query, ..Self::default() }
    }
}

/// The parsed form of an input.
#[derive(Debug, Clone)]
pub struct Presented {
    /// The most likely reading.
    pub main: Probe,
    /// Further readings. A lookout that matches any of them matches the input.
    pub others: Vec<Probe>,
    /// The document, followed by others that were or may well have been presented.
    pub documents: Vec<ShownDocument>,
    /// Documents that apply only if the reader erred. If one is reported, the document must be read again.
    pub doubtful_documents: Vec<ShownDocument>,
    /// Whether the zone says that the document has expired.
    pub expired: bool,
    pub document_checks: Vec<DocumentCheck>,
    pub warnings: Vec<Warning>,
    pub checklist: Checklist,
    /// Why fields were left out, for callers that reject such input.
    pub errors: Vec<Invalid>,
}

impl Presented {
    /// The nationality for the entry rules. If none is given, it is the issuer of a document that is stated to be a
    /// passport. An unreadable nationality, or a zone's code for a stateless person, is not replaced.
    #[doc(hidden)]
    pub fn entry_nationality(&self) -> Option<&str> {
        self.main.query.nationality.as_deref().or_else(|| {
            let shown = self.documents.first()?;
            let is_implied = shown.kind.as_deref() == Some(TravelDocumentKind::Passport.code())
                && self.errors.is_empty()
                && !self.document_checks.iter().any(|check| check.field == "nationality");
            country::code_of(shown.country.as_deref().filter(|_| is_implied)?)
        })
    }

    /// Reads an input as of a time. Fails only if a field exceeds its size limit.
    pub fn read(input: Input<'_>, at: UnixMillis, tables: &Tables) -> Result<Self, Invalid> {
        // No `..` in this pattern, so that a new field fails to compile until it is handled.
        let Input {
            mrz,
            name,
            birth_date,
            nationality,
            document,
            document_kind,
            document_country,
            plate,
            registration,
            conveyance,
        } = input;
        let fields: [(&'static str, &str, usize, Parser); 9] = [
            ("name", name, NAME_CHARS_MAX, Self::name),
            ("birth_date", birth_date, NUMBER_CHARS_MAX, Self::birth_date),
            ("nationality", nationality, NUMBER_CHARS_MAX, Self::nationality),
            ("document", document, wallet::chars_max(document.trim()), Self::document),
            ("document_kind", document_kind, NUMBER_CHARS_MAX, Self::document_kind),
            ("document_country", document_country, NUMBER_CHARS_MAX, Self::document_country),
            ("plate", plate, NUMBER_CHARS_MAX, Self::plate),
            ("registration", registration, NUMBER_CHARS_MAX, Self::registration),
            ("conveyance", conveyance, NUMBER_CHARS_MAX, Self::conveyance),
        ];
        let mut this = Self {
            main: Query { limit: LANE_HITS, ..Query::default() }.into(),
            others: Vec::new(),
            documents: Vec::new(),
            doubtful_documents: Vec::new(),
            expired: false,
            document_checks: Vec::new(),
            warnings: Vec::new(),
            checklist: Checklist::of(fields.iter().map(|(field, value, ..)| (*field, *value)).chain([("mrz", mrz)])),
            errors: Vec::new(),
        };
        for (field, value, limit, parse) in fields.into_iter().filter(|(_, value, ..)| !value.trim().is_empty()) {
            match text(field, value.trim(), limit, true).and_then(|()| parse(&mut this, value.trim())) {
                Ok(()) => this.checklist.understood(field),
                Err(error) if value.trim().chars().count() > limit => return Err(error),
                Err(error) => this.leave_out(field, error.reason),
            }
        }
        this.check_name(tables);
        this.add_number_readings();
        let mut licence = licence::read(mrz, at);
        let scan = match &mut licence {
            Some(licence) => {
                licence.kind.is_enhanced |= is_enhanced(document_kind.trim());
                super::licence::add(&mut this, licence, tables);
                None
            }
            None => this.zone(mrz.trim(), at, tables)?,
        };
        this.check_birth_date(at);
        this.add_single_name();
        let typed_kind = TravelDocumentKind::from_code(document_kind.trim());
        this.list_documents(scan.as_ref(), licence.as_ref(), typed_kind);
        this.add_alien_numbers(scan.as_ref(), typed_kind);
        this.add_company_number();
        if this.is_empty() && this.errors.is_empty() || !this.main.is_empty() {
            this.check_breadth();
        }
        Ok(this)
    }

    /// Whether nothing is left to search for; `errors` then says why.
    pub fn is_empty(&self) -> bool {
        self.probes().all(Probe::is_empty)
    }

    /// All readings, the most likely first.
    pub fn probes(&self) -> impl Iterator<Item = &Probe> {
        std::iter::once(&self.main).chain(&self.others)
    }

    /// Warns a lane about a name that seems to contain other fields too, since those are screened only as part of the
    /// name.
    pub fn expect_person(&mut self) {
        let name = self.main.query.name.as_deref().unwrap_or_default();
        let digits = name.chars().filter(char::is_ascii_digit).count();
        if digits >= 6 || (digits >= 4 && name.contains([',', ';'])) {
            self.checklist.fail("name", "contains a date or number; give each in its own field");
        } else if reader::is_frame_word(name) {
            self.checklist.fail("name", "is the start or end mark of a document reader; send the whole scan as a zone");
        }
    }

    /// Notes a name that was repaired, or of which nothing reliable is left.
    fn check_name(&mut self, tables: &Tables) {
        let Some(name) = &self.main.query.name else { return };
        let repaired = repair::repaired(name);
        let meant = repaired.as_ref().unwrap_or(name);
        let words = plain(meant);
        if repair::is_garbled(meant) {
            self.checklist.fail("name", format!("{UNREADABLE}; send it as UTF-8, or type it again"));
        } else if repaired.is_some() {
            self.warnings
                .push(Warning::new("name", "has a wrong encoding or escapes; the repaired name was screened too"));
        } else if is_blank(&words) {
            self.checklist.fail("name", ONLY_A_PLACEHOLDER);
        }
        // It is still searched for, because a lookout may have no other name.
        if is_only_titles(&words, tables) {
            self.checklist.fail("name", ONLY_A_TITLE);
        }
    }

    /// Notes a date that cannot be true. Scoring handles impossible dates itself, but has no clock to recognise future
    /// ones, so their other readings are probed here.
    fn check_birth_date(&mut self, at: UnixMillis) {
        let Some(date) = self.main.query.birth_date else { return };
        let is_future = |date: &BirthDate| at.day().is_some_and(|today| today.is_over(date.from));
        if !birth_date::is_impossible(date) && !is_future(&date) {
            return;
        }
        self.warnings.push(birth_date::warning("birth_date"));
        let Query { name, nationality, limit, .. } = self.main.query.clone();
        if name.is_some() && !birth_date::is_impossible(date) {
            let dates = birth_date::readings(date).into_iter().filter(|it| !is_future(it)).map(Some).chain([None]);
            let query = Query { name, nationality, limit, ..Query::default() };
            self.others.extend(dates.map(|birth_date| Query { birth_date, ..query.clone() }.into()));
        }
    }

    /// Probes `Sunil Sunil` as `Sunil`.
    fn add_single_name(&mut self) {
        if let name @ Some(_) = self.main.query.name.as_deref().and_then(repeated_word) {
            let Query { birth_date, nationality, limit, .. } = self.main.query.clone();
            let query = Query { name, birth_date, nationality, limit, ..Query::default() };
            self.others.extend(query.validate().is_ok().then(|| query.into()));
        }
    }

    /// Probes each typed number in ASCII digits, and the document without the words around it.
    fn add_number_readings(&mut self) {
        let Probe { query, issued, .. } = &self.main;
        let documents = query.document.iter().flat_map(|text| number_readings::of_document(text));
        let documents = documents.map(|number| Query { document: Some(number), ..Query::default() });
        let [plate, registration] =
            [&query.plate, &query.registration].map(|it| number_readings::of_mark(it.as_ref()?));
        let plate_and_registration = Query { plate, registration, ..Query::default() };
        for query in documents.chain([plate_and_registration]).filter(|query| !query.numbers().is_empty()) {
            if self.others.iter().all(|other| other.query != query) {
                self.others.push(Probe { issued: issued.clone(), ..query.into() });
            }
        }
    }

    /// Probes a registration as a firm's number too, which lookouts hold among their documents.
    fn add_company_number(&mut self) {
        let is_vin = |number: &&String| check_digit::kind_by_shape(number) == Some(RegistrationKind::Vin);
        let Query { registration, document, .. } = &self.main.query;
        if let Some(number) = registration.as_ref().filter(|it| !is_vin(it) && document.as_ref() != Some(it)) {
            let query = Query { document: Some(number.clone()), ..Query::default() };
            let issued = Issued { kind: Some(DocumentKind::CompanyRegistration), countries: Vec::new() };
            self.others.push(Probe { issued, ..query.into() });
        }
    }

    /// Probes the other spellings of each number that may be an A-number (a US alien registration number). Also lists
    /// them as documents, so that loss, theft and revocation reports are found under any spelling.
    fn add_alien_numbers(&mut self, scan: Option<&Scan>, typed_kind: Option<TravelDocumentKind>) {
        use DocumentKind as Kind;
        let may_be_card =
            matches!(typed_kind, None | Some(TravelDocumentKind::ResidencePermit | TravelDocumentKind::Other));
        let mut spellings = Vec::new();
        for Probe { query, issued, .. } in self.probes() {
            let Some(number) = &query.document else { continue };
            let is_scanned = scan.is_some_and(|scan| scan.zone.number.as_ref() == Some(number));
            // A probe without an issuer is a piece of the typed number, so it takes the main document's issuer.
            let issued = if *issued == Issued::default() { &self.main.issued } else { issued };
            let is_personal = !is_scanned && scan.is_some_and(|scan| scan.national_numbers.contains(number));
            let is_card = match issued.kind {
                _ if is_personal || issued.country().is_some_and(|it| it != alien_number::ISSUER) => continue,
                Some(Kind::ResidencePermit | Kind::AlienNumber) => true,
                Some(Kind::NationalId | Kind::Other) if may_be_card || is_scanned => issued.country().is_some(),
                // A manifest gives a card an issuer, but no kind.
                None if may_be_card => issued.country().is_some(),
                _ => continue,
            };
            let is_doubtful = !is_scanned && scan.is_some_and(|scan| scan.unlikely_numbers.contains(number));
            let others = alien_number::other_spellings(number, is_card);
            spellings.extend(others.into_iter().map(|other| (other, is_card, is_doubtful)));
        }
        for (number, is_card, is_doubtful) in spellings {
            let query = Query { document: Some(number.clone()), ..Query::default() };
            let probe = Probe { issued: Issued::of_respelt(is_card), ..query.into() };
            if !self.others.contains(&probe) {
                self.others.push(probe);
                let list = if is_doubtful { &mut self.doubtful_documents } else { &mut self.documents };
                list.push(ShownDocument::respelt(number));
            }
        }
    }

    fn leave_out(&mut self, field: &'static str, reason: String) {
        self.warnings.push(Warning::new(field, format!("{}: {reason}", Warning::NOT_CHECKED)));
        self.checklist.fail(field, &reason);
        self.errors.push(Invalid::new(field, reason));
    }

    /// Leaves out a query that is empty or of initials alone.
    fn check_breadth(&mut self) {
        if let Err(error) = self.main.query.validate() {
            self.main.query.name = None;
            self.leave_out("name", error.reason);
        }
    }

    fn name(&mut self, text: &str) -> Result<(), Invalid> {
        name_letters("name", text)?;
        self.main.query.name = Some(text.to_string());
        Ok(())
    }

    fn birth_date(&mut self, text: &str) -> Result<(), Invalid> {
        self.main.query.birth_date = Some(number_readings::with_ascii_digits(text).parse()?);
        Ok(())
    }

    fn nationality(&mut self, text: &str) -> Result<(), Invalid> {
        self.main.query.nationality = Some(self.country("nationality", text));
        Ok(())
    }

    fn country(&mut self, field: &'static str, text: &str) -> String {
        country::code_of(text).map(str::to_string).unwrap_or_else(|| {
            self.checklist.fail(field, "names no known country; use an ISO 3166-1 code or an English name");
            text.to_uppercase()
        })
    }

    fn document(&mut self, text: &str) -> Result<(), Invalid> {
        number("document", text)?;
        let parsed = written::document(text).and_then(|parsed| number("document", parsed.number).map(|()| parsed));
        let bare = match parsed {
            Ok(parsed) => {
                self.main.issued = match LicenceKind::of_written(&parsed).filter(|it| it.state().is_some()) {
                    Some(licence) => Issued::of_licence(licence),
                    None => {
                        let countries = parsed.country.map(|text| self.country("document", text)).into_iter().collect();
                        Issued { kind: parsed.kind, countries }
                    }
                };
                parsed.number
            }
            Err(error) => {
                self.checklist.fail("document", error.reason);
                text
            }
        };
        self.main.query.document = Some(bare.to_string());
        self.check_number("document", bare, |document| Query { document, ..Query::default() });
        Ok(())
    }

    fn document_kind(&mut self, text: &str) -> Result<(), Invalid> {
        if let Some(licence) = LicenceKind::from_code(text) {
            self.main.issued = Issued::of_licence(licence);
            return Ok(());
        }
        if let Some(mut licence) = self.main.issued.licence().filter(|_| is_enhanced(text)) {
            licence.is_enhanced = true;
            self.main.issued = Issued::of_licence(licence);
        }
        if TravelDocumentKind::from_code(text).is_none() {
            let kinds: Vec<&str> = TravelDocumentKind::ALL.iter().map(|kind| kind.code()).collect();
            return Err(Invalid::new("document_kind", format!("unknown code; use one of {}", kinds.join(", "))));
        }
        self.main.issued.kind = self.main.issued.kind.or(DocumentKind::from_code(text));
        Ok(())
    }

    fn document_country(&mut self, text: &str) -> Result<(), Invalid> {
        let code = self.country("document_country", text);
        if self.main.issued.licence().is_none() {
            self.main.issued.countries.push(code);
        }
        Ok(())
    }

    fn plate(&mut self, text: &str) -> Result<(), Invalid> {
        if let Some((first, rest)) = text.split_once(';') {
            self.plate(rest.trim()).unwrap_or_else(|error| self.checklist.fail("plate", error.reason));
            self.others.push(Query { plate: self.main.query.plate.take(), ..Query::default() }.into());
            return self.plate(first.trim());
        }
        let (parsed, query) = (written::plate(text), |plate| Query { plate, ..Query::default() });
        number("plate", &parsed.number)?;
        self.main.query.plate = Some(plate_with_state(text));
        self.check_number("plate", &parsed.number, query);
        if let Some(reversed) = parsed.reversed() {
            self.others.extend([parsed.number, reversed.number].map(|side| query(Some(side)).into()));
        }
        if text.matches(':').count() > 1 {
            self.checklist.fail("plate", "expected NUMBER, STATE:NUMBER or NUMBER:STATE");
        }
        Ok(())
    }

    fn registration(&mut self, text: &str) -> Result<(), Invalid> {
        // Tags are often written with colons between their bytes.
        let is_tag = text.split(':').all(|byte| byte.len() == 2);
        let bare = match written::registration(text) {
            Ok((_, bare)) => bare,
            Err(_) if is_tag => text,
            Err(error) => {
                self.checklist.fail("registration", error.reason);
                text
            }
        };
        number("registration", bare)?;
        self.main.query.registration = Some(bare.to_string());
        self.check_number("registration", bare, |registration| Query { registration, ..Query::default() });
        self.warnings.extend(check_digit::kind_by_shape(bare).and_then(|kind| check_digit::check(kind, bare)));
        Ok(())
    }

    /// A vessel or aircraft by name or registration; a flight number matches as a call sign.
    fn conveyance(&mut self, text: &str) -> Result<(), Invalid> {
        number("conveyance", text)?;
        let words = text.split([' ', ',', ';', ':', '(', ')']).filter(|word| !word.eq_ignore_ascii_case("IMO"));
        let (numbers, name): (Vec<&str>, Vec<&str>) =
            words.partition(|word| word.len() >= 5 && word.contains(char::is_numeric));
        if is_initials(text) && !text.contains(char::is_numeric) {
            self.checklist
                .fail("conveyance", "is too short to be screened by name; add its IMO or registration number");
        }
        let registered = |number: &str| Query { registration: Some(number.to_string()), ..Query::default() }.into();
        self.others.extend(numbers.into_iter().chain([written::number_in(text)]).map(registered));
        let mut names = vec![text.to_string(), name.join(" ")];
        names.dedup();
        let named = names.into_iter().map(|name| Query { name: Some(name), limit: LANE_HITS, ..Query::default() });
        let named = named.filter(|query| query.validate().is_ok());
        self.others.extend(named.map(|query| Probe { is_conveyance: true, ..query.into() }));
        Ok(())
    }

    /// Notes a value that is not one number, and probes each number in it.
    fn check_number(&mut self, field: &'static str, text: &str, query: fn(Option<String>) -> Query) {
        let is_label = |word: &str| DocumentKind::from_code(&word.to_lowercase()).is_some();
        let normalised = normalise_number(text);
        if PLACEHOLDERS.contains(&normalised.as_str()) || is_label(text) {
            self.checklist.fail(field, "is a word, not a number");
        } else if field == "document" && ['0', 'X'].iter().any(|it| normalised.chars().all(|c| c == *it)) {
            self.checklist.fail(field, "is a placeholder, not a number");
        } else if text.contains('+') && text.to_uppercase().contains("E+") {
            self.checklist.fail(field, ROUNDED);
        } else if text.contains(['?', '*', '\u{fffd}']) {
            self.checklist.fail(field, UNREADABLE);
        } else if is_truncated_wallet(text) {
            self.checklist.fail(field, "is not the whole address of a wallet");
        }
        if text.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return;
        }
        let is_number =
            |piece: &&str| piece.contains(char::is_numeric) && normalise_number(piece).len() >= NUMBER_CHARS_MIN;
        let mut pieces: Vec<&str> = text.split([';', ',', '|', ':']).map(str::trim).collect();
        if pieces.len() > 1 && field != "registration" && !pieces.iter().all(is_number) {
            self.checklist.fail(field, "has several parts; give one number");
        }
        // Also split into words, as in `P1234567 RUS`, unless they are digit groups of one number: `45 07 1234567`.
        let words = text.split([' ', '/', '(', ')', '#']).filter(|word| !word.is_empty());
        if words.clone().all(|word| is_number(&word) || (word.len() > 2 && !word.contains(char::is_numeric))) {
            pieces.extend(words);
        }
        let others = pieces.into_iter().filter(is_number).filter(|piece| *piece != text);
        self.others.extend(others.map(|piece| query(Some(piece.to_string())).into()));
    }

    /// Reads a zone. Its checks move from the returned scan to `document_checks`.
    fn zone(&mut self, text: &str, at: UnixMillis, tables: &Tables) -> Result<Option<Scan>, Invalid> {
        if text.is_empty() {
            return Ok(None);
        }
        let mut scan = match mrz::scan(text, at) {
            Ok(scan) => scan,
            Err(error) if text.chars().count() > MRZ_CHARS_MAX => return Err(error),
            Err(error) => {
                let (field, note) = ("mrz", error.reason.clone());
                self.warnings.push(Warning::new(field, format!("is not asked for: it {note}")));
                self.document_checks.push(DocumentCheck {
                    field,
                    value: String::new(),
                    result: CheckResult::Unreadable,
                    note,
                });
                self.checklist.fail(field, UNREADABLE_ZONE);
                if self.is_empty() {
                    self.errors.push(error);
                }
                return Ok(None);
            }
        };
        let zone = &scan.zone;
        let mut zone_probe =
            Probe { issued: Issued { kind: Some(zone.kind), countries: issuers(zone) }, ..Probe::default() };
        zone_probe.query.limit = LANE_HITS;
        fill(&mut zone_probe.query, zone, tables);
        self.warnings.extend(zone.warnings());
        self.warnings.extend(fill(&mut self.main.query, zone, tables));
        if self.main.query.document == zone.number && self.main.issued.countries.is_empty() {
            self.main.issued = zone_probe.issued.clone();
        }
        let Query { birth_date, nationality, limit, .. } = &zone_probe.query;
        let named = |name: String| Query {
            name: Some(name),
            birth_date: *birth_date,
            nationality: nationality.clone(),
            limit: *limit,
            ..Query::default()
        };
        let other_name_queries = mrz::further_names(text).into_iter().map(named);
        self.others.extend(other_name_queries.filter(|query| query.validate().is_ok()).map(Probe::from));
        // Typed fields take precedence, but what the zone says is screened too.
        if zone_probe != self.main && zone_probe.query.validate().is_ok() {
            self.others.push(zone_probe);
        }
        match zone.unverified().collect::<Vec<_>>().join(", ") {
            fields if fields.is_empty() => self.checklist.understood("mrz"),
            fields => self.checklist.fail("mrz", format!("could not verify {fields}; scan again or type the details")),
        }
        self.expired = zone.expired;
        self.document_checks = std::mem::take(&mut scan.zone.checks);
        Ok(Some(scan))
    }

    /// Lists the documents to look up in the issuers' feeds, and probes the zone's further numbers.
    fn list_documents(
        &mut self,
        scan: Option<&Scan>,
        barcode: Option<&Licence>,
        typed_kind: Option<TravelDocumentKind>,
    ) {
        let exact = |date: BirthDate| (!date.circa && date.to.is_none()).then_some(date.from);
        let kind_of =
            |kind: DocumentKind| TravelDocumentKind::from_code(kind.code()).unwrap_or(TravelDocumentKind::Other);
        let shown = |Probe { query, issued, .. }: &Probe| {
            let kind = || typed_kind.or(issued.kind.map(kind_of)).map(|kind| kind.to_string());
            let zone = scan.map(|scan| &scan.zone).or(issued.licence().and(barcode).map(|it| &it.zone));
            Some(ShownDocument {
                number: query.document.clone()?,
                country: issued.country().map(str::to_string),
                kind: issued.licence().map(|licence| licence.to_string()).or_else(kind),
                holder: query.name.clone(),
                birth_date: query.birth_date.and_then(exact),
                expires: zone.and_then(|zone| zone.expiry),
            })
        };
        self.documents = self.probes().filter_map(shown).collect();
        let of = |country: &String| Some(ShownDocument { country: Some(country.clone()), ..shown(&self.main)? });
        self.doubtful_documents.extend(self.main.issued.countries.iter().skip(1).filter_map(of));
        let Some(Scan { zone, likely_numbers, unlikely_numbers, national_numbers }) = scan else { return };
        let countries = issuers(zone);
        let probes = |numbers: &[String], kind: DocumentKind, countries: &[String]| -> Vec<Probe> {
            let issued = || Issued { kind: Some(kind), countries: countries.to_vec() };
            let query = |number: &String| Query { document: Some(number.clone()), ..Query::default() };
            numbers.iter().map(|number| Probe { issued: issued(), ..query(number).into() }).collect()
        };
        let (likely, unlikely) =
            (probes(likely_numbers, zone.kind, &countries), probes(unlikely_numbers, zone.kind, &countries));
        self.documents.extend(likely.iter().filter_map(shown));
        self.doubtful_documents.extend(unlikely.iter().filter_map(shown));
        if zone.kind == DocumentKind::Visa
            && ShownDocument::of(zone).has_passport_number()
            && let Some((number, country)) = zone.number.clone().zip(zone.nationality.clone())
        {
            let (numbers, states) = (std::slice::from_ref(&number), std::slice::from_ref(&country));
            self.others.extend(probes(numbers, DocumentKind::Passport, states));
            let (country, kind) = (Some(country), Some(TravelDocumentKind::Passport.to_string()));
            self.documents.push(ShownDocument { number, country, kind, ..ShownDocument::default() });
        }
        let national = probes(national_numbers, DocumentKind::NationalId, &countries);
        self.others.extend(likely.into_iter().chain(unlikely).chain(national));
    }
}

type Parser = fn(&mut Presented, &str) -> Result<(), Invalid>;

/// The issuer of a zone, then the countries that it may be a misreading of. No check digit covers the code, so only the
/// nationality can confirm it.
fn issuers(zone: &mrz::Mrz) -> Vec<String> {
    let Some(issuer) = &zone.issuing_state else { return Vec::new() };
    if zone.nationality == zone.issuing_state {
        return vec![issuer.clone()];
    }
    // `UK<` is read as GBR, and may be UKR with a letter lost.
    let is_truncated = |code: &str| code != issuer && code.get(..2).and_then(country::code_of) == Some(issuer.as_str());
    // A dropped or added letter shifts the line: `AUT` before `GARCIA` is read as `ATG`.
    let shifts_to = |from: &str, to: &str| {
        let mut letters = from.chars();
        to.chars().take(2).all(|kept| letters.any(|letter| letter == kept))
    };
    let is_shifted = |code: &str| code != issuer && (shifts_to(code, issuer) || shifts_to(issuer, code));
    let is_near = |code: &&str| {
        is_truncated(code)
            || is_shifted(code)
            || code.chars().zip(issuer.chars()).filter(|(one, other)| one != other).count() == 1
    };
    let near = country::all().map(|(code, _)| code).filter(is_near);
    std::iter::once(issuer.as_str()).chain(near).map(str::to_string).collect()
}

/// Whether a text looks like a truncated hexadecimal wallet address. A whole one has 40 digits or more.
fn is_truncated_wallet(text: &str) -> bool {
    text.strip_prefix("0x")
        .is_some_and(|hex| (16..40).contains(&hex.len()) && hex.bytes().all(|it| it.is_ascii_hexdigit()))
}

#[cfg(test)]
#[path = "presented_test.rs"]
mod tests;
