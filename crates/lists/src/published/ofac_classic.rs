//! OFAC's classic XML: an `sdnList` with one `sdnEntry` for each party. The non-SDN list has the same form.

use std::path::Path;

use model::records::lookout::{CountryRole, NameKind, RegistrationKind};
use xml::Node;

use super::list::Parties;
use super::ofac_details::{alias_kind, detail};
use super::party::Party;
use super::recognise::peek;
use super::record::Record;
use crate::source::Source;
use crate::trees::trees;
use crate::{ImportError, ofac};

pub const ROOT: &str = "sdnList";

/// Prefixes of the programmes that make up most of the non-SDN list.
const NON_SDN_PROGRAMS: [&str; 7] = ["NS-", "CMIC", "FSE-", "561", "CAPTA", "UKRAINE-EO13662", "SSIDES"];

/// Whether this is the non-SDN list. The file does not say, and some parties are on both lists, so the majority of its
/// first entries decides.
pub fn is_non_sdn(path: &Path) -> bool {
    let Ok(input) = peek(path, u64::MAX) else { return false };
    let non_sdn = |program: &Node| NON_SDN_PROGRAMS.iter().any(|prefix| program.text.trim().starts_with(prefix));
    let lists = trees(String::new(), input, ROOT, &["programList"]).map_while(Result::ok).take(200);
    lists.map(|list| if list.children.iter().any(non_sdn) { 1 } else { -1 }).sum::<i32>() > 0
}

pub fn open(source: Source, non_sdn: bool) -> Parties {
    let file = source.name;
    let mut trees = trees(file.clone(), source.input, ROOT, &["Record_Count", "sdnEntry"]);
    let (mut announced, mut row) = (0, 0);
    let mut next = move || {
        for node in &mut trees {
            let node = node?;
            if node.name == "sdnEntry" {
                row += 1;
                return Ok(Some((row, Ok(party(&node, non_sdn)))));
            }
            announced = node.text.trim().parse().unwrap_or(0);
        }
        if row < announced {
            let reason = format!("Record_Count is {announced}, but the file has {row} entries");
            return Err(ImportError::CutShort { file: file.clone(), reason });
        }
        Ok(None)
    };
    Box::new(std::iter::from_fn(move || next().transpose()))
}

fn party(node: &Node, non_sdn: bool) -> Party {
    let entry = Record::of_element(node);
    let mut party = Party::of_type(entry.get("uid"), entry.get("sdntype"), ofac::title(non_sdn));
    party.name_parts(NameKind::Primary, entry.get("firstname"), entry.get("lastname"));
    party.note("Title", entry.get("title"));
    party.prose(entry.get("remarks"));
    for node in node.children.iter().flat_map(|list| &list.children) {
        let (item, text) = (Record::of_element(node), node.line().unwrap_or_default());
        match node.name.as_str() {
            "program" => party.program(&text),
            "aka" => {
                let kind = alias_kind(item.get("type"), item.get("category") == "weak");
                party.name_parts(kind, item.get("firstname"), item.get("lastname"));
            }
            "id" => detail(&mut party, item.get("idtype"), item.get("idnumber"), item.get("idcountry")),
            "address" => {
                party.country(CountryRole::Address, item.get("country"));
                let parts = ["address1", "address2", "address3", "city", "stateorprovince", "postalcode"];
                party.address(&item.join(&parts, ", "), item.get("country"));
            }
            "nationality" => party.country(CountryRole::Nationality, item.get("country")),
            "citizenship" => party.country(CountryRole::Citizenship, item.get("country")),
            "dateOfBirthItem" => party.born(item.get("dateofbirth")),
            "placeOfBirthItem" => party.birth_place(item.get("placeofbirth")),
            "callSign" => party.registration(RegistrationKind::CallSign, &text),
            "vesselFlag" => party.country(CountryRole::Flag, &text),
            other => party.note(other, &text),
        }
    }
    party
}
