//! The latency of `/match` for one client, on OFAC's SDN list. Every other query is about a listed person.

use generator::{Traveller, Truth, Variation};

use super::{Build, matching};
use crate::cluster::Mode;
use crate::error::BenchError;
use crate::phases::import::import;
use crate::prepared::Recipe;
use crate::settle::{rest_after_writes, settle};
use crate::work::Supply;

/// The person of a line of sdn.csv, by name and year of birth. None for a firm, a vessel or an aircraft.
fn person(line: &str) -> Option<Traveller> {
    let (reference, rest) = line.split_once(",\"")?;
    let (name, details) = rest.split_once("\",\"individual\",")?;
    let name = name.split_once(", ").map_or_else(|| name.to_string(), |(family, given)| format!("{given} {family}"));
    let birth = details.split_once("DOB ").and_then(|(_, after)| after.split(';').next()).unwrap_or_default();
    let year = birth.split(|letter: char| !letter.is_ascii_digit()).find(|digits| digits.len() == 4);
    let truth = Truth { expected: Some(reference.to_string()), variation: Variation::Exact };
    Some(Traveller { name, dob: year.map(str::to_string), nationality: None, document: None, truth })
}

/// The list's people in turn with the unlisted ones of `generated`. The list is shuffled, because a slow build gets
/// through only the first queries, and neighbouring entries are alike.
fn travellers(sdn: &str, generated: &[Traveller]) -> Vec<Traveller> {
    let mut listed = Vec::from_iter((0_u64..).zip(sdn.lines().filter_map(person)));
    listed.sort_by_key(|(number, _)| number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let unlisted = generated.iter().filter(|one| one.truth.expected.is_none()).cycle();
    listed.into_iter().zip(unlisted).flat_map(|((_, one), other)| [one, other.clone()]).collect()
}

/// Measures on a new cluster, which is never kept for a later run. Does nothing without `--ofac`.
pub(super) async fn measure(build: &mut Build<'_>, supply: &Supply) -> Result<(), BenchError> {
    let args = build.args;
    let Some(dir) = &args.ofac else { return Ok(()) };
    let file = dir.join("sdn.csv");
    let sdn = std::fs::read(&file).map_err(|error| BenchError::path(&file, error))?;
    let asked = travellers(&String::from_utf8_lossy(&sdn), supply.travellers());
    if asked.is_empty() {
        return Err(BenchError::read(file.display().to_string(), "lists no individual"));
    }
    let cluster = build.store.start(&Recipe { mode: Mode::Portal, ..Recipe::new("ofac", "") }).await?;
    import(&cluster, "ofac-sdn", dir).await?;
    settle(&cluster).await?;
    rest_after_writes(&cluster).await?;
    matching::screen(build, "match-ofac", &cluster, &asked, 1).await
}

#[cfg(test)]
mod tests {
    use generator::{Config, Population};

    use super::*;

    /// Invented entries.
    const SDN: &str = r#"7,"EXAMPLE TRADING, S.A.",-0- ,"TEST",-0- ,"DOB 1950."
8,"DOE, Jane Ann","individual","TEST",-0- ,"DOB 10 Dec 1948; Passport 1234."
9,"MONONYM","individual","TEST",-0- ,"DOB unknown; Passport 1234."
10,"SEA EXAMPLE","vessel","TEST",-0- ,-0-
"#;

    #[test]
    fn the_people_of_the_list_alternate_with_unlisted_travellers() {
        let generated = Population::default().travellers(&Config { seed: 3, people: 200 });
        let asked = travellers(SDN, &generated);
        let references = Vec::from_iter(asked.iter().map(|one| one.truth.expected.as_deref()));
        assert_eq!(references, [Some("8"), None, Some("9"), None]);
        assert_eq!((asked[0].name.as_str(), asked[0].dob.as_deref()), ("Jane Ann DOE", Some("1948")));
        assert_eq!((asked[2].name.as_str(), asked[2].dob.as_deref()), ("MONONYM", None));
    }
}
