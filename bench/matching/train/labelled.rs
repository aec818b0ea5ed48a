//! Labelled pairs of words (`labelled.py`), and how well the built-in tables judge those that were held out.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::Write;
use std::path::Path;

use model::records::lookout::{Action, Lookout, Name, NameKind, SubjectKind};
use model::screening::screen::Query;
use search::script::Script;
use search::{PreparedQuery, PreparedRecord, Tables, score};

use crate::one_part;

/// A Latin word and a word of any script, both normalised.
pub struct Pair {
    pub source: String,
    pub is_held_out: bool,
    /// Whether they are labelled as one name.
    pub is_same: bool,
    pub latin: String,
    pub script: Script,
    pub other: String,
    /// The second word as written.
    written: String,
}

/// Reads the labelled pairs. Keeps those of two single words that are spelled differently, the first in Latin letters.
pub fn read(path: &Path, tables: &Tables) -> Result<Vec<Pair>, Box<dyn Error>> {
    let mut pairs = Vec::new();
    for (line, number) in std::fs::read_to_string(path)?.lines().zip(1..) {
        let [source, part, label, latin, written] = line.split('\t').collect::<Vec<_>>()[..] else {
            return Err(format!("{}, line {number}: expected five fields", path.display()).into());
        };
        if let Some((latin, other)) = one_part(latin, tables).zip(one_part(written, tables))
            && latin.script == Script::Latin
            && latin.text != other.text
        {
            pairs.push(Pair {
                source: source.to_string(),
                is_held_out: part == "held-out",
                is_same: label == "same",
                latin: latin.text.into(),
                script: other.script,
                other: other.text.into(),
                written: written.to_string(),
            });
        }
    }
    Ok(pairs)
}

/// The weight of the second word as a query for the first, in hundredths of a bit.
fn weight(pair: &Pair, tables: &Tables) -> u32 {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "measured");
    let full = pair.latin.clone();
    lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
    // A lone word in a syllabic script would be read as a full name, so append a dummy second word.
    let is_syllabic = pair.written.chars().any(search::script::syllabic);
    let name = if is_syllabic { format!("{} 々", pair.written) } else { pair.written.clone() };
    let query = Query { name: Some(name), ..Query::default() };
    let (prepared, record) = (PreparedQuery::new(&query, tables), PreparedRecord::new(&lookout, tables));
    score(&query, &prepared, &lookout, &record, tables).name.map_or(0, |name| name.alignment.total)
}

/// The probability that a pair labelled as the same name has a higher weight than a pair labelled as different.
/// `different` is sorted.
fn area_under_curve(same: &[u32], different: &[u32]) -> f64 {
    let twice_below = |same_weight: &u32| {
        different.partition_point(|it| it < same_weight) + different.partition_point(|it| it <= same_weight)
    };
    same.iter().map(twice_below).sum::<usize>() as f64 / (2 * same.len() * different.len()) as f64
}

/// Prints a Markdown row for the held-out pairs of each source.
pub fn report(pairs: &[Pair], tables: &Tables) -> std::io::Result<()> {
    let mut sources: BTreeMap<&str, [Vec<u32>; 2]> = BTreeMap::new();
    for pair in pairs.iter().filter(|pair| pair.is_held_out) {
        sources.entry(&pair.source).or_default()[usize::from(!pair.is_same)].push(weight(pair, tables));
    }
    let cells = |weights: &[u32]| {
        let count = weights.len().max(1) as f64;
        let matched = 100.0 * weights.iter().filter(|weight| **weight > 0).count() as f64 / count;
        let mean = weights.iter().copied().map(u64::from).sum::<u64>() as f64 / count / 100.0;
        format!("{} | {matched:.1} | {mean:.2}", weights.len())
    };
    let mut out = std::io::stdout();
    writeln!(out, "| source | same | matched % | mean bits | different | matched % | mean bits | AUC |")?;
    writeln!(out, "| --- | --- | --- | --- | --- | --- | --- | --- |")?;
    for (source, [same, mut different]) in sources {
        different.sort_unstable();
        let area = (!different.is_empty()).then(|| format!("{:.3}", area_under_curve(&same, &different)));
        writeln!(out, "| {source} | {} | {} | {} |", cells(&same), cells(&different), area.unwrap_or_default())?;
    }
    Ok(())
}
