//! FollowTheMoney files. Passports, sanctions and addresses are entities of their own and may be anywhere in the file,
//! so a first pass collects them and a second streams the parties.

use std::collections::{HashMap, HashSet};

use model::ids::RecordId;
use serde_json::{Value, json};

use super::ftm_entity::{self, subject};
use super::joined::too_large;
use super::json_lines::{JsonLines, text, texts};
use super::list::Parties;
use super::party::{Party, code_for};
use crate::import::source::Source;
use crate::import::{Fault, ImportError};

/// What the first pass may hold.
const HELD_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// The bytes counted for an entry of a hash table, besides its text.
const OVERHEAD: usize = 64;

/// Takes the same file twice, once for each pass.
pub fn open(first: Source, second: Source, warnings: &mut Vec<String>) -> Result<Parties, ImportError> {
    let file = first.name;
    let mut index = Index::default();
    for line in JsonLines::new(file.clone(), first.input) {
        // The second pass rejects unreadable lines.
        if let (row, Ok(entity)) = line? {
            index.add(row, &entity);
        }
        if index.bytes > HELD_BYTES_MAX {
            return Err(too_large(&file, &format!("{HELD_BYTES_MAX} bytes of ids and related entities")));
        }
    }
    warnings.extend(index.warnings(&file));
    let lines = JsonLines::new(file, second.input);
    Ok(Box::new(lines.filter_map(move |line| match line {
        Ok((row, entity)) => entity.and_then(|entity| index.party(&entity)).transpose().map(|party| Ok((row, party))),
        Err(error) => Some(Err(error)),
    })))
}

#[derive(Default)]
struct Index {
    /// Parties that are still to be yielded.
    parties: HashSet<RecordId>,
    /// The row and the JSON of the documents, sanctions and further fragments of each party.
    related: HashMap<RecordId, Vec<(u64, String)>>,
    address_countries: HashMap<RecordId, String>,
    /// The first row and the number of the entities that are not imported.
    skipped: Option<(u64, u64)>,
    bytes: usize,
}

fn hashed(id: &str) -> RecordId {
    RecordId::of_source("", id)
}

impl Index {
    fn add(&mut self, row: u64, entity: &Value) {
        let (id, schema, properties) = (text(&entity["id"]), text(&entity["schema"]), &entity["properties"]);
        match schema.as_str() {
            "Passport" | "Identification" if !text(&properties["holder"]).is_empty() => {
                self.relate(row, &properties["holder"], &schema, properties);
            }
            "Sanction" => {
                let programs = json!({"programId": properties["programId"], "program": properties["program"]});
                self.relate(row, &properties["entity"], &schema, &programs);
            }
            "Address" => {
                let country = text(&properties["country"]);
                self.bytes += OVERHEAD + country.len();
                self.address_countries.insert(hashed(&id), country);
            }
            _ if subject(&schema).is_none() => self.skipped.get_or_insert((row, 0)).1 += 1,
            _ if self.parties.insert(hashed(&id)) => self.bytes += OVERHEAD,
            _ => self.relate(row, &entity["id"], &schema, properties),
        }
    }

    fn relate(&mut self, row: u64, owners: &Value, schema: &str, properties: &Value) {
        let entity = json!({"schema": schema, "properties": properties}).to_string();
        self.bytes += texts(owners).count() * (OVERHEAD + entity.len());
        if self.bytes <= HELD_BYTES_MAX {
            texts(owners).for_each(|owner| self.related.entry(hashed(&owner)).or_default().push((row, entity.clone())));
        }
    }

    fn warnings(&self, file: &str) -> impl Iterator<Item = String> {
        let orphans = self.related.iter().filter(|(id, _)| !self.parties.contains(id)).flat_map(|(_, rows)| rows);
        let orphans = orphans.clone().map(|(row, _)| row).min().map(|row| {
            format!(
                "{file}: row {row}: documents or sanctions belong to no imported party ({} in all); \
                 check that the file is complete",
                orphans.count()
            )
        });
        let skipped = self.skipped.map(|(row, count)| {
            format!("{file}: row {row}: relationships and other entities that are no parties are not imported ({count} in all)")
        });
        orphans.into_iter().chain(skipped)
    }

    /// The party of a line; none if the line is something else, or a further fragment.
    fn party(&mut self, entity: &Value) -> Result<Option<Party>, Fault> {
        let (id, schema) = (text(&entity["id"]), text(&entity["schema"]));
        // A misspelt `Person` must not be skipped like a relationship.
        let well_formed = matches!(schema.as_bytes(), [b'A'..=b'Z', b'a'..=b'z', ..])
            && schema.bytes().all(|byte| byte.is_ascii_alphabetic());
        if !well_formed {
            return Err(Fault::new("schema", "must name a FollowTheMoney schema, such as Person").of(&code_for(&id)));
        }
        let Some(subject) = subject(&schema) else { return Ok(None) };
        if !self.parties.remove(&hashed(&id)) && !id.is_empty() {
            return Ok(None);
        }
        let mut party = Party::new(&code_for(&id), subject, "FollowTheMoney");
        let country = |id: &str| self.address_countries.get(&hashed(id)).cloned();
        ftm_entity::read(&mut party, entity, &country);
        for (_, json) in self.related.remove(&hashed(&id)).unwrap_or_default() {
            let entity = serde_json::from_str(&json).map_err(|_| Fault::row("a related entity cannot be read"))?;
            ftm_entity::read(&mut party, &entity, &country);
        }
        Ok(Some(party))
    }
}
