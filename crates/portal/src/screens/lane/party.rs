//! Reads the lines of the scan box as travellers and a vehicle.

use client::v1;
use model::base::limits::TRAVELLERS_MAX;
use model::base::time::UnixMillis;
use model::identity::fields::DocumentKind;
use model::identity::mrz::{self, Mrz};
use model::identity::{licence, reader};
use serde::{Deserialize, Serialize};

use crate::screens::search::dates::{self, Date};
use crate::web::{Error, Form};

const FIELD: &str = "party";
/// A licence's barcode is the longest scan.
const CHARS_MAX: usize = TRAVELLERS_MAX * licence::BARCODE_CHARS_MAX;
/// The width of a card's zone, which has three lines. All other zones have two wider ones.
const CARD_WIDTH: usize = 30;
/// The length of the shortest zone that is sent as one line.
const ZONE_CHARS_MIN: usize = 72;
/// Zones are only compared with each other here, so any day serves to complete their years.
const ANY_DAY: UnixMillis = UnixMillis(1_800_000_000_000);

/// One traveller, scanned or typed. If `mrz` (the machine readable zone) is set, the typed fields are corrections to
/// it, and the node screens both.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Traveller {
    pub mrz: String,
    pub name: String,
    pub birth_date: String,
    pub nationality: String,
    pub document: String,
    #[serde(default)]
    pub redress_number: String,
    /// The zone or number of a visa that is shown with the passport.
    #[serde(skip)]
    pub visa: String,
    /// The ID under which the browser sends the chip and seal files.
    #[serde(skip)]
    pub files: String,
}

impl Traveller {
    pub fn to_message(&self) -> v1::Traveller {
        let Self { mrz, name, birth_date, nationality, document, redress_number, .. } = self.clone();
        v1::Traveller { mrz, name, birth_date, nationality, document, redress_number, ..Default::default() }
    }

    pub fn lacks_a_line(&self) -> bool {
        match self.mrz.lines().map(|line| line.chars().count()).collect::<Vec<_>>()[..] {
            _ if licence::is_barcode(&self.mrz) => false,
            [only] => only < ZONE_CHARS_MIN,
            [CARD_WIDTH, CARD_WIDTH] => true,
            _ => false,
        }
    }

    /// Reads `NAME; BORN; NATIONALITY; DOCUMENT`. An unclear date stays as typed: the node then screens the other fields,
    /// and does not say GO.
    fn type_in(&mut self, line: &str) {
        let mut fields = line.splitn(4, ';').map(|field| field.trim().to_owned());
        let [name, born, nationality, document] = std::array::from_fn(|_| fields.next().unwrap_or_default());
        (self.name, self.nationality, self.document) = (name, nationality, document);
        self.birth_date = if let Date::Known(date) = dates::in_field(&born) { date } else { born };
    }

    /// The lines of the scan box that parse as this traveller. The lane's script adds the `files:` line.
    pub fn lines(&self) -> String {
        let typed = [&self.name, &self.birth_date, &self.nationality, &self.document].map(String::as_str).join("; ");
        let person = match (self.mrz.as_str(), typed.trim_end_matches([';', ' '])) {
            ("", typed) if typed.contains(';') => format!("{typed}\n"),
            // Without the semicolon, a name could pass for another kind of line.
            ("", name) => format!("{name};\n"),
            (zone, "") => format!("{zone}\n"),
            (zone, typed) => format!("{zone}\ncorrection: {typed}\n"),
        };
        let extra_lines = [("redress: ", &self.redress_number), ("visa: ", &self.visa)];
        let given = extra_lines.into_iter().filter(|(_, value)| !value.is_empty());
        given.fold(person, |lines, (word, value)| format!("{lines}{word}{value}\n"))
    }
}

/// A zone as the one line that `visa:` takes.
fn joined(zone: &str) -> String {
    zone.split_whitespace().collect()
}

/// Parses a scan whose name and date of birth are present and whose fields are all verified. None otherwise, and for a
/// licence's barcode.
fn verified(scan: &str) -> Option<Mrz> {
    if licence::is_barcode(scan) {
        return None;
    }
    let zone = mrz::read(&joined(scan), ANY_DAY).ok()?;
    let is_sure = zone.name.is_some() && zone.birth_date.is_some() && zone.unverified().next().is_none();
    is_sure.then_some(zone)
}

/// The travellers and the vehicle that cross together.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Party {
    pub travellers: Vec<Traveller>,
    pub plate: String,
    pub conveyance: String,
    /// A redress number that is assigned to the latest traveller as soon as there is one.
    #[serde(skip)]
    pub unassigned_redress: Option<String>,
    /// The index of the traveller whose scan ended on the previous line.
    #[serde(skip)]
    just_scanned: Option<usize>,
    /// The index of the traveller to whom further lines apply.
    #[serde(skip)]
    latest: Option<usize>,
}

/// The scan box, followed by the typed fields as lines. If JavaScript is enabled, the browser has already moved the
/// typed fields into the scan box.
pub fn lines(form: &Form) -> String {
    let person = ["name", "birth_date", "nationality", "document"].map(|field| form.get(field));
    let person = person.iter().any(|value| !value.is_empty()).then(|| person.join("; "));
    let redress = Some(form.get("redress_number")).filter(|number| !number.is_empty());
    let redress = redress.map(|number| format!("redress: {}", number.replace(';', "?")));
    let vehicle = ["plate", "conveyance"].into_iter().filter(|field| !form.get(field).is_empty());
    let vehicle = vehicle.map(|field| format!("{field} {}", form.get(field)));
    form.get(FIELD)
        .lines()
        .map(str::to_owned)
        .chain(person)
        .chain(redress)
        .chain(vehicle)
        .map(|line| line + "\n")
        .collect()
}

impl Party {
    /// Fails unless every line is used, because a skipped line could give a false GO.
    pub fn parse(text: &str) -> Result<Self, Error> {
        if text.chars().count() > CHARS_MAX {
            return Err(Error::invalid(FIELD, format!("The input is longer than {CHARS_MAX} characters.")));
        }
        let mut party = Self::default();
        for (number, framed) in (1..).zip(licence::condense_all(text).lines()) {
            for line in reader::lines(framed) {
                party.add(&line).map_err(|reason| Error::invalid(FIELD, format!("Line {number}: {reason}.")))?;
            }
        }
        if party.travellers.len() > TRAVELLERS_MAX {
            return Err(Error::invalid(FIELD, format!("A party has at most {TRAVELLERS_MAX} travellers.")));
        }
        Ok(party)
    }

    /// Refuses a party that would not be screened as meant. Its rows are still shown, so that it can be corrected.
    pub fn validate(&self) -> Result<(), Error> {
        let problem = if self.travellers.iter().any(Traveller::lacks_a_line) {
            "A scan is incomplete. Add its missing line, or remove it and scan again.".into()
        } else if let Some(index) = self.travellers.iter().position(|it| it.name.contains(char::is_numeric)) {
            // A plate or a document number that is screened as a name would find nothing.
            let number = index + 1;
            format!("Traveller {number}: a name has no digits; type a date, document number or plate in its own field.")
        } else if self.travellers.is_empty() && self.plate.is_empty() && self.conveyance.is_empty() {
            "Scan a document, or type a traveller or a plate.".into()
        } else {
            return Ok(());
        };
        Err(Error::invalid(FIELD, problem))
    }

    /// The lines of the scan box that parse as the vehicle.
    pub fn vehicle_lines(&self) -> String {
        let plates = self.plate.split(';').map(|plate| ("plate", plate.trim()));
        let given = plates.chain([("conveyance", self.conveyance.as_str())]).filter(|(_, value)| !value.is_empty());
        given.flat_map(|(word, value)| [word, " ", value, "\n"]).collect()
    }

    fn add(&mut self, line: &str) -> Result<(), &'static str> {
        let is_long_code = line.len() >= CARD_WIDTH && line.bytes().all(|it| it.is_ascii_alphanumeric());
        let just_scanned = self.just_scanned.take();
        match line.split_once(' ').map(|(word, rest)| (word, rest.trim())) {
            _ if licence::is_barcode(line) => {
                self.add_document(Traveller { mrz: licence::condensed(line), ..Traveller::default() });
            }
            _ if line.contains("ANSI 6") || line.contains("AAMVA6") || line == "@" => {
                return Err(
                    "the licence's barcode was not read; scan it again, or type the name, birth date and number",
                );
            }
            Some(("correction:", fields)) => {
                let scanned = just_scanned.and_then(|index| self.travellers.get_mut(index));
                scanned.ok_or("a correction must follow a complete scan")?.type_in(fields);
            }
            _ if line.contains(';') => self.add_typed(line),
            Some(("visa:", visa)) => self.add_visa(visa)?,
            Some(("files:", id)) => self.add_files(id)?,
            _ if line.contains(['<', '«']) || is_long_code => self.add_scanned(line),
            Some(("redress:", number)) => self.unassigned_redress = Some(number.into()),
            Some(("plate", plate)) if self.plate.is_empty() => self.plate = plate.into(),
            // A trailer has a plate of its own.
            Some(("plate", plate)) => self.plate = format!("{}; {plate}", self.plate),
            Some(("conveyance", name)) if self.conveyance.is_empty() => self.conveyance = name.into(),
            Some(("conveyance", _)) => return Err("a party has only one flight or vessel"),
            _ => self.add_typed(line),
        }
        if !line.contains(';') && ["plate ", "conveyance "].iter().any(|word| line.starts_with(word)) {
            self.latest = None;
        }
        if let Some(last) = self.travellers.last_mut().filter(|last| !last.lacks_a_line())
            && let Some(number) = self.unassigned_redress.take()
        {
            last.redress_number = number;
        }
        Ok(())
    }

    fn owner(&mut self) -> Result<&mut Traveller, &'static str> {
        self.latest
            .and_then(|index| self.travellers.get_mut(index))
            .ok_or("a visa or files must follow their traveller")
    }

    fn add_visa(&mut self, visa: &str) -> Result<(), &'static str> {
        let owner = self.owner()?;
        if !owner.visa.is_empty() {
            return Err("a traveller has only one visa");
        }
        // A zone that is pasted into one field has a space between its lines.
        owner.visa = if visa.contains('<') { joined(visa) } else { visa.into() };
        Ok(())
    }

    fn add_files(&mut self, id: &str) -> Result<(), &'static str> {
        if self.travellers.iter().any(|it| it.files == id) || !self.owner()?.files.is_empty() {
            return Err("files belong to one traveller, and a traveller has only one line of them");
        }
        self.owner()?.files = id.into();
        Ok(())
    }

    fn add_scanned(&mut self, line: &str) {
        let mrz = match self.travellers.pop_if(|last| last.lacks_a_line()) {
            Some(begun) => format!("{}\n{line}", begun.mrz),
            None => line.into(),
        };
        self.add_document(Traveller { mrz, ..Traveller::default() });
    }

    fn add_document(&mut self, traveller: Traveller) {
        // A document that is scanned twice is one traveller.
        let known = self.travellers.iter().position(|known| known.mrz == traveller.mrz);
        let known = known.or_else(|| self.pair(&traveller.mrz));
        self.just_scanned = (!traveller.lacks_a_line()).then_some(known.unwrap_or(self.travellers.len()));
        self.latest = self.just_scanned;
        if known.is_none() {
            self.travellers.push(traveller);
        }
    }

    /// Merges a scanned visa and its holder's document, in either order, into one traveller, and returns that
    /// traveller's index. As two travellers, the holder would be admitted twice.
    fn pair(&mut self, scan: &str) -> Option<usize> {
        let zone = verified(scan).filter(|_| self.travellers.len() <= TRAVELLERS_MAX)?;
        let (is_visa, line) = (zone.kind == DocumentKind::Visa, joined(scan));
        if let Some(index) = self.travellers.iter().position(|it| is_visa && it.visa == line) {
            return Some(index);
        }
        let completes = |other: Mrz| {
            (other.kind == DocumentKind::Visa) != is_visa
                && other.name == zone.name
                && other.birth_date == zone.birth_date
        };
        let index = self.travellers.iter().position(|it| {
            // A visa with typed corrections is not merged into a later passport, to which they would not apply.
            let is_corrected =
                [&it.name, &it.birth_date, &it.nationality, &it.document].iter().any(|text| !text.is_empty());
            it.visa.is_empty() && (is_visa || !is_corrected) && verified(&it.mrz).is_some_and(completes)
        })?;
        let holder = self.travellers.get_mut(index)?;
        holder.visa = if is_visa { line } else { joined(&std::mem::replace(&mut holder.mrz, scan.into())) };
        Some(index)
    }

    fn add_typed(&mut self, line: &str) {
        let mut traveller = Traveller::default();
        traveller.type_in(line);
        self.latest = Some(self.travellers.len());
        self.travellers.push(traveller);
    }
}

#[cfg(test)]
#[path = "party_test.rs"]
mod tests;
