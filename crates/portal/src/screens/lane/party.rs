//! Reads the lines of the scan box as travellers and a vehicle.

use model::base::limits::{MRZ_CHARS_MAX, TRAVELLERS_MAX};
use model::identity::reader;
use serde::{Deserialize, Serialize};

use crate::web::{Error, Form};

const FIELD: &str = "party";
const CHARS_MAX: usize = 2 * TRAVELLERS_MAX * MRZ_CHARS_MAX;
/// The width of a card's zone, which has three lines. All other zones have two wider ones.
const CARD_WIDTH: usize = 30;
/// The length of the shortest zone that is sent as one line.
const ZONE_CHARS_MIN: usize = 72;

/// Serialises as the API's `Traveller`.
#[derive(Default, Serialize, Deserialize)]
pub struct Traveller {
    pub mrz: String,
    pub name: String,
    pub birth_date: String,
    pub nationality: String,
    pub document: String,
    #[serde(default)]
    pub redress_number: String,
}

impl Traveller {
    fn lacks_a_line(&self) -> bool {
        match self.mrz.lines().map(|line| line.chars().count()).collect::<Vec<_>>()[..] {
            [only] => only < ZONE_CHARS_MIN,
            [CARD_WIDTH, CARD_WIDTH] => true,
            _ => false,
        }
    }
}

/// All who cross together.
#[derive(Default, Serialize, Deserialize)]
pub struct Party {
    pub travellers: Vec<Traveller>,
    pub plate: String,
    pub conveyance: String,
    /// It goes to the latest traveller, as soon as there is one.
    #[serde(skip)]
    unassigned_redress: Option<String>,
}

/// The scan box, followed by the typed fields as lines. With script, the browser has already moved them there.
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
    pub fn read(text: &str) -> Result<Self, Error> {
        if text.chars().count() > CHARS_MAX {
            return Err(Error::invalid(FIELD, format!("The input is longer than {CHARS_MAX} characters.")));
        }
        let mut party = Self::default();
        for (number, framed) in (1..).zip(text.lines()) {
            for line in reader::lines(framed) {
                party.add(&line).map_err(|reason| Error::invalid(FIELD, format!("Line {number}: {reason}.")))?;
            }
        }
        if party.travellers.iter().any(Traveller::lacks_a_line) {
            return Err(Error::invalid(
                FIELD,
                "A scan is incomplete. Add its missing line, or clear it and scan again.",
            ));
        }
        if party.travellers.is_empty() && party.plate.is_empty() && party.conveyance.is_empty() {
            return Err(Error::invalid(FIELD, "Scan a document, or type a traveller or a plate."));
        }
        Ok(party)
    }

    fn add(&mut self, line: &str) -> Result<(), &'static str> {
        let is_long_code = line.len() >= CARD_WIDTH && line.bytes().all(|it| it.is_ascii_alphanumeric());
        match line.split_once(' ').map(|(word, rest)| (word, rest.trim())) {
            _ if line.starts_with("ANSI 6") || line == "@" => {
                return Err("the barcode of a driving licence is not read; type the name, birth date and number");
            }
            _ if line.contains(';') => self.add_typed(line)?,
            _ if line.contains(['<', '«']) || is_long_code => self.add_scanned(line),
            Some(("redress:", number)) => self.unassigned_redress = Some(number.into()),
            Some(("plate", plate)) if self.plate.is_empty() => self.plate = plate.into(),
            // A trailer has a plate of its own.
            Some(("plate", plate)) => self.plate = format!("{}; {plate}", self.plate),
            Some(("conveyance", name)) if self.conveyance.is_empty() => self.conveyance = name.into(),
            Some(("conveyance", _)) => return Err("a party has only one flight or vessel"),
            _ => self.add_typed(line)?,
        }
        if let Some(last) = self.travellers.last_mut().filter(|last| !last.lacks_a_line())
            && let Some(number) = self.unassigned_redress.take()
        {
            last.redress_number = number;
        }
        Ok(())
    }

    fn add_scanned(&mut self, line: &str) {
        let mrz = match self.travellers.pop_if(|last| last.lacks_a_line()) {
            Some(begun) => format!("{}\n{line}", begun.mrz),
            None => line.into(),
        };
        let traveller = Traveller { mrz, ..Traveller::default() };
        // A document that is scanned twice is one traveller.
        if self.travellers.iter().all(|known| known.mrz != traveller.mrz) {
            self.travellers.push(traveller);
        }
    }

    fn add_typed(&mut self, line: &str) -> Result<(), &'static str> {
        let mut fields = line.splitn(4, ';').map(|field| field.trim().to_owned());
        let [name, birth_date, nationality, document] = std::array::from_fn(|_| fields.next().unwrap_or_default());
        // A plate or a document number that is screened as a name would find nothing.
        if name.contains(char::is_numeric) {
            return Err("a name has no digits; type a date, document number or plate in its own field");
        }
        self.travellers.push(Traveller { name, birth_date, nationality, document, ..Traveller::default() });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PASSPORT: &str = "P<SWEERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F3504152<<<<<<<<<<<<<<04";
    const CARD: &str = "I<UTOD231458907<<<<<<<<<<<<<<<\n7408122F1204159UTO<<<<<<<<<<<6\nERIKSSON<<ANNA<MARIA<<<<<<<<<<";

    #[test]
    fn lines_are_grouped_into_documents_and_a_second_scan_adds_nobody() {
        let joined = CARD.replace('\n', "");
        let text = format!("{CARD}\n{PASSPORT}\n\n{joined}\nAnn Lee; 1970\nplate A1\n{PASSPORT}\nplate B2");
        let party = Party::read(&text).expect("valid");
        assert_eq!(party.travellers.iter().map(|it| &it.mrz).collect::<Vec<_>>(), [CARD, PASSPORT, &joined, ""]);
        assert_eq!((&*party.travellers[3].birth_date, &*party.plate), ("1970", "A1; B2"));
    }

    #[test]
    fn the_frame_of_a_reader_is_no_traveller() {
        let framed = format!(
            "START\nOCR Line 1: {}\nOCR Line 3:\nEND\n\u{2}{CARD}\u{3}",
            PASSPORT.replace('\n', "\nOCR Line 2: ")
        );
        let party = Party::read(&framed).expect("valid");
        assert_eq!(party.travellers.iter().map(|it| &it.mrz).collect::<Vec<_>>(), [PASSPORT, CARD]);
        assert!(Party::read("START").is_err() && Party::read("@\nANSI 636000").is_err());
    }

    #[test]
    fn a_redress_number_belongs_to_the_traveller_before_it_and_hides_nobody() {
        let party = Party::read(&format!("{PASSPORT}\nredress: ?!\nredress smith\n{PASSPORT}")).expect("valid");
        let read: Vec<_> = party.travellers.iter().map(|it| (&*it.name, &*it.redress_number)).collect();
        assert_eq!(read, [("", "?!"), ("redress smith", "")]);
        let typed_first = Party::read(&format!("redress: 7KQ2\n{PASSPORT}")).expect("valid");
        assert_eq!(typed_first.travellers[0].redress_number, "7KQ2");
    }

    #[test]
    fn input_that_would_not_be_screened_as_meant_is_refused() {
        for text in ["", "ABC123", &PASSPORT[..44], &CARD[..61], "conveyance A\nconveyance B", &"a b".repeat(CHARS_MAX)]
        {
            assert!(Party::read(text).is_err(), "{text}");
        }
    }
}
