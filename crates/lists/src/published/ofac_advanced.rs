//! OFAC's advanced XML. Code tables, locations and documents come before the parties, and programmes after them.

use std::collections::{HashMap, HashSet};
use std::io;
use std::path::Path;

use model::base::date::BirthDate;
use model::records::lookout::{CountryRole, DocumentState, NameKind};
use serde::{Deserialize, Serialize};
use xml::Node;

use super::joined::too_large;
use super::list::Parties;
use super::party::Party;
use super::recognise::peek;
use super::{dates, ofac_details};
use crate::source::Source;
use crate::spill::Spill;
use crate::trees::trees;
use crate::{ImportError, ofac};

pub const ROOT: &str = "Sanctions";

/// The `ListID` of the SDN list.
const SDN_LIST: &str = "1550";

/// Entries of the code tables, which are held in memory. The published file has about a thousand.
const CODES_MAX: usize = 50_000;

const ELEMENTS: [&str; 14] = [
    "AliasType",
    "Country",
    "DetailReference",
    "FeatureType",
    "IDRegDocType",
    "NamePartType",
    "PartySubType",
    "PartyType",
    "SanctionsType",
    "Validity",
    "Location",
    "IDRegDocument",
    "DistinctParty",
    "SanctionsEntry",
];

/// Whether most parties of a file are not on the SDN list.
pub fn is_non_sdn(path: &Path) -> bool {
    let Ok(input) = peek(path, u64::MAX) else { return false };
    let (mut all, mut sdn) = (HashSet::new(), 0);
    for entry in trees(String::new(), input, ROOT, &["SanctionsEntry"]).map_while(Result::ok).take(100_000) {
        all.insert(entry.attribute("ProfileID").parse::<u64>().ok());
        sdn += usize::from(entry.attribute("ListID") == SDN_LIST);
    }
    sdn * 2 < all.len()
}

/// Reads the file twice: first the tables that parties refer to, and then the parties.
pub fn open(mut first: Source) -> Result<Parties, ImportError> {
    let (second, file) = (first.again()?, first.name);
    let failed = move |source| ImportError::Io { file: second.name.clone(), source };
    let mut tables = Tables::default();
    for node in trees(file.clone(), first.input, ROOT, &ELEMENTS) {
        tables.add(&node?).map_err(&failed)?;
        if tables.codes.values().map(HashMap::len).sum::<usize>() > CODES_MAX {
            return Err(too_large(&file, &format!("{CODES_MAX} reference values")));
        }
    }
    if let Some(element) = tables.without_party().map_err(&failed)? {
        return Err(ImportError::CutShort { file, reason: format!("a party is missing for its {element}") });
    }
    let parties = trees(file, second.input, ROOT, &["DistinctParty"]).zip(1..);
    Ok(Box::new(parties.map(move |(node, row)| Ok((row, Ok(tables.party(&node?).map_err(&failed)?))))))
}

#[derive(Serialize, Deserialize)]
struct Location {
    country: String,
    /// The parts, joined. A nationality is a location whose only part names a country.
    text: String,
}

#[derive(Serialize, Deserialize)]
struct IdDocument {
    label: String,
    number: String,
    issuer: String,
    fraudulent: bool,
}

#[derive(Serialize, Deserialize)]
struct Listing {
    is_sdn: bool,
    programs: Vec<String>,
}

/// What parties refer to by id.
#[derive(Default)]
struct Tables {
    /// By element name, then id.
    codes: HashMap<String, HashMap<String, String>>,
    /// The party type of each subtype.
    supertypes: HashMap<String, String>,
    locations: Spill<Location>,
    /// Keyed by the id of the holder's `Identity` element.
    documents: Spill<IdDocument>,
    identities: Spill<()>,
    /// Keyed by the id of the party's `Profile` element.
    listings: Spill<Listing>,
    profiles: Spill<()>,
}

impl Tables {
    fn code(&self, table: &str, id: &str) -> &str {
        self.codes.get(table).and_then(|codes| codes.get(id)).map_or("", String::as_str)
    }

    /// The value that an element refers to by the attribute `<table>ID`.
    fn code_of(&self, table: &str, node: &Node) -> &str {
        self.code(table, node.attribute(&format!("{table}ID")))
    }

    fn add(&mut self, node: &Node) -> io::Result<()> {
        let id = node.attribute("ID").to_string();
        match node.name.as_str() {
            "Location" => {
                let country = node.all("LocationCountry").next().map_or("", |node| self.code_of("Country", node));
                let values = node.all("LocationPart").filter_map(|part| part.all("LocationPartValue").next());
                let parts: Vec<String> = values.filter_map(|value| value.value("Value")).collect();
                let location = Location { country: country.into(), text: short(&parts.join(", ")) };
                self.locations.add(id.as_str(), &location)
            }
            "IDRegDocument" => {
                let document = IdDocument {
                    label: self.code_of("IDRegDocType", node).into(),
                    number: node.value("IDRegistrationNo").unwrap_or_default(),
                    issuer: self.code("Country", node.attribute("IssuedBy-CountryID")).into(),
                    fraudulent: self.code_of("Validity", node) == "Fraudulent",
                };
                self.documents.add(node.attribute("IdentityID"), &document)
            }
            "DistinctParty" => {
                self.profiles.add(profile_id(node), &())?;
                node.at(&["Profile", "Identity"]).iter().try_for_each(|it| self.identities.add(it.attribute("ID"), &()))
            }
            "SanctionsEntry" => {
                let measures = node.all("SanctionsMeasure").filter(|it| self.code_of("SanctionsType", it) == "Program");
                let programs = measures.filter_map(|measure| measure.value("Comment")).collect();
                let listing = Listing { is_sdn: node.attribute("ListID") == SDN_LIST, programs };
                self.listings.add(node.attribute("ProfileID"), &listing)
            }
            table => {
                if table == "PartySubType" {
                    self.supertypes.insert(id.clone(), node.attribute("PartyTypeID").into());
                }
                self.codes.entry(table.into()).or_default().insert(id, short(&node.line().unwrap_or_default()));
                Ok(())
            }
        }
    }

    fn party(&self, node: &Node) -> io::Result<Party> {
        let subtype = node.all("Profile").next().map_or("", |profile| profile.attribute("PartySubTypeID"));
        let kind = match self.code("PartySubType", subtype) {
            craft @ ("Vessel" | "Aircraft") => craft,
            _ => self.supertypes.get(subtype).map_or("", |id| self.code("PartyType", id)),
        };
        let mut party = Party::of_type(node.attribute("FixedRef"), kind, ofac::title(true));
        party.prose(&node.value("Comment").unwrap_or_default());
        for identity in node.at(&["Profile", "Identity"]) {
            self.names(&mut party, identity);
            for document in self.documents.all(identity.attribute("ID"))? {
                let document = document?;
                let state = document.fraudulent.then_some(DocumentState::Invalid);
                ofac_details::document(&mut party, &document.label, &document.number, &document.issuer, state);
            }
        }
        for feature in node.at(&["Profile", "Feature"]) {
            let label = self.code_of("FeatureType", feature);
            if label.is_empty() {
                party.warn("FeatureTypeID: not defined in the file, so the value is not matched; see the remarks");
            }
            feature.all("FeatureVersion").try_for_each(|version| self.feature(&mut party, label, version))?;
        }
        for listing in self.listings.all(profile_id(node))? {
            let listing = listing?;
            if listing.is_sdn {
                party.lookout.reason = ofac::title(false).into();
            }
            listing.programs.iter().for_each(|program| party.program(program));
        }
        Ok(party)
    }

    fn names(&self, party: &mut Party, identity: &Node) {
        let groups = identity.at(&["NamePartGroups", "MasterNamePartGroup", "NamePartGroup"]);
        let types: HashMap<&str, &str> =
            groups.iter().map(|group| (group.attribute("ID"), self.code_of("NamePartType", group))).collect();
        for alias in identity.all("Alias") {
            let kind = match alias.attribute("Primary") {
                "true" => NameKind::Primary,
                _ => {
                    ofac_details::alias_kind(self.code_of("AliasType", alias), alias.attribute("LowQuality") == "true")
                }
            };
            // Status 1 is the Latin spelling.
            let mut names = alias.at(&["DocumentedName"]);
            names.sort_by_key(|name| name.attribute("DocNameStatusID") != "1");
            for name in names {
                let (mut first, mut middle, mut family) = (Vec::new(), Vec::new(), Vec::new());
                for part in name.at(&["DocumentedNamePart", "NamePartValue"]) {
                    match types.get(part.attribute("NamePartGroupID")) {
                        Some(&"First Name") => first.extend(part.line()),
                        Some(&"Last Name") => family.extend(part.line()),
                        _ => middle.extend(part.line()),
                    }
                }
                party.name_parts(kind, &[first, middle].concat().join(" "), &family.join(" "));
            }
        }
    }

    fn feature(&self, party: &mut Party, label: &str, version: &Node) -> io::Result<()> {
        for node in version.all("DatePeriod") {
            match (label, period(node)) {
                ("Birthdate", (written, date)) => party.birth_date(&written, date),
                (_, (written, date)) => party.note(label, &date.map_or(written, |date| date.to_string())),
            }
        }
        for node in version.all("VersionDetail") {
            let value = node.line().unwrap_or_else(|| self.code_of("DetailReference", node).into());
            ofac_details::detail(party, label, &value, "");
        }
        for node in version.all("VersionLocation") {
            match &self.locations.last(node.attribute("LocationID"))? {
                Some(location) if label == "Location" => {
                    party.country(CountryRole::Address, &location.country);
                    party.address(&location.text, &location.country);
                }
                Some(Location { country, text }) => {
                    ofac_details::detail(party, label, if text.is_empty() { country } else { text }, "");
                }
                None => party.warn("LocationID: not defined in the file, so a country may be missing"),
            }
        }
        Ok(())
    }

    /// The name of an element that refers to a party missing from the file, if there is one.
    fn without_party(&self) -> io::Result<Option<&'static str>> {
        let listing = self.listings.missing_in(&self.profiles)?.map(|_| "SanctionsEntry");
        Ok(listing.or(self.documents.missing_in(&self.identities)?.map(|_| "IDRegDocument")))
    }
}

fn profile_id(party: &Node) -> &str {
    party.all("Profile").next().map_or("", |profile| profile.attribute("ID"))
}

/// Bounds a value that is copied for every reference to it.
fn short(text: &str) -> String {
    super::limits::shortened(text.to_string(), 1_000)
}

/// A period from its earliest to its latest day: as written, and as a date.
fn period(node: &Node) -> (String, Option<BirthDate>) {
    let bounds = node.children.iter().flat_map(|end| &end.children);
    let days: Vec<_> =
        bounds.map(|day| ["Year", "Month", "Day"].map(|part| day.value(part).unwrap_or_default())).collect();
    let (Some(first), Some(last)) = (days.first(), days.last()) else { return (String::new(), None) };
    let [from, to] = [first, last].map(|[year, month, day]| dates::from_parts(year, month, day));
    let circa = node.children.iter().any(|end| end.attribute("Approximate") == "true");
    let date = from.zip(to).and_then(|(from, to)| dates::range(from, to, circa));
    (format!("{} to {}", first.join("-"), last.join("-")), date)
}
