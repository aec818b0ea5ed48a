//! Runs the queries from `prepare.py` against its lists with the product's index and scorer, and writes the answers in
//! the other matchers' format (`peers/common.py`), so that `report.py` can compare them.

mod referrals;

use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use clap::Parser;
use model::access::labels::{Labels, Visibility};
use model::base::date::BirthDate;
use model::base::ids::{AgencyId, RecordId};
use model::records::lookout::{Action, Country, CountryRole, Lookout, Name, NameKind, SubjectKind};
use model::records::record::Dataset;
use model::screening::screen::{Query, Score};
use search::{Index, IndexChange, Place, PreparedQuery, PreparedRecord, Scored, Scorer, Sought, Tables, birth};
use serde::{Deserialize, Serialize};

/// The same allocator as the node's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The number of best records that an answer lists.
const BEST: usize = 10;
/// How many of the strongest candidates get a feature row when the queried person is not on the list.
const RIVALS: usize = 6;
/// The kind of query for which `train/fit.py` optimises the true record's rank.
const RANKED: &str = "real-alias";
/// How many of the strongest candidates get a feature row for a query of that kind.
const RIVALS_RANKED: usize = 50;
/// The number of records in one commit of the index.
const COMMIT: usize = 10_000;

/// Runs queries against lists with Portcullis' index and score, and writes the answers beside those of other matchers.
#[derive(Parser)]
#[command(name = "portcullis-matching", version)]
struct Arguments {
    /// Directory that prepare.py wrote
    #[arg(long)]
    data: PathBuf,
    /// Which queries: real, made, script, original or firms
    #[arg(long)]
    set: String,
    /// Which half of the people: tune or report
    #[arg(long)]
    part: String,
    /// Write the match features of each compared record instead of answers, for `train/fit.py`
    #[arg(long)]
    features: Option<PathBuf>,
    /// Print how many queries the default policy refers, instead of writing answers
    #[arg(long, conflicts_with = "features")]
    referrals: bool,
}

#[derive(Deserialize)]
struct ListedName {
    full: String,
    weak: bool,
}

#[derive(Deserialize)]
struct Listed {
    id: String,
    kind: String,
    names: Vec<ListedName>,
    birth_dates: Vec<String>,
    countries: Vec<String>,
}

#[derive(Deserialize)]
struct TestCase {
    id: String,
    kind: String,
    script: String,
    set: String,
    list: String,
    part: String,
    name: String,
    birth_date: Option<String>,
    country: Option<String>,
    truth: Option<String>,
}

/// The best records with their scores, best first.
type Best<'a> = Vec<(&'a str, f64)>;

/// One line of the answers. `truth` holds the true record's rank and score for the name alone, and then its rank and
/// score for the query with all fields.
#[derive(Serialize)]
struct Answer<'a> {
    id: &'a str,
    name: Best<'a>,
    full: Best<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    truth: Option<(usize, f64, usize, f64)>,
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("cannot read or write {}", .0.display())]
    File(PathBuf, #[source] std::io::Error),
    #[error("{}, line {line}", path.display())]
    Line { path: PathBuf, line: usize, source: serde_json::Error },
    #[error("{id}: {text:?} is no date of birth")]
    Date { id: String, text: String, source: model::base::error::Invalid },
    #[error("no such queries")]
    NoQueries,
    #[error(transparent)]
    Index(#[from] search::IndexError),
    #[error(transparent)]
    Labels(#[from] model::base::error::Invalid),
}

fn main() -> std::process::ExitCode {
    match run(&Arguments::parse()) {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(failure) => {
            let mut text = failure.to_string();
            let mut source = std::error::Error::source(&failure);
            while let Some(cause) = source {
                text = format!("{text}: {cause}");
                source = cause.source();
            }
            eprintln!("portcullis-matching: {text}");
            std::process::ExitCode::FAILURE
        }
    }
}

fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { data, set, part, .. } = arguments;
    let mut queries: Vec<TestCase> = rows(&data.join("queries.jsonl"))?;
    queries.retain(|query| query.set == *set && query.part == *part);
    let list = &queries.first().ok_or(Failure::NoQueries)?.list;
    let listed: Vec<Listed> = rows(&data.join("lists").join(format!("{list}.jsonl")))?;
    let begun = Instant::now();
    let matcher = Matcher::new(&listed)?;
    let built = begun.elapsed();
    if let Some(path) = &arguments.features {
        return matcher.write_features(&queries, path);
    }
    if arguments.referrals {
        return matcher.print_referrals(set, &queries);
    }
    let folder = data.join("answers").join("portcullis");
    let path = folder.join(format!("{set}-{part}.jsonl"));
    let failed = |error| Failure::File(path.clone(), error);
    fs::create_dir_all(&folder).map_err(failed)?;
    let mut file = BufWriter::new(File::create(&path).map_err(failed)?);
    let begun = Instant::now();
    for query in &queries {
        let line = serde_json::to_string(&matcher.answer(query)?).map_err(|error| failed(error.into()))?;
        writeln!(file, "{line}").map_err(failed)?;
    }
    file.flush().map_err(failed)?;
    eprintln!(
        "portcullis: {set}-{part}: {} queries in {:.0} s, each with name alone and with all; {} records, built in {:.1} s",
        queries.len(),
        begun.elapsed().as_secs_f64(),
        listed.len(),
        built.as_secs_f64()
    );
    Ok(())
}

fn rows<T: for<'a> Deserialize<'a>>(path: &Path) -> Result<Vec<T>, Failure> {
    let failed = |error| Failure::File(path.to_path_buf(), error);
    let lines = BufReader::new(File::open(path).map_err(failed)?).lines();
    let read = lines.enumerate().map(|(at, line)| {
        let line = line.map_err(failed)?;
        serde_json::from_str(&line).map_err(|source| Failure::Line { path: path.to_path_buf(), line: at + 1, source })
    });
    read.collect()
}

/// The search index of a list, and the list's records by id.
struct Matcher<'a> {
    tables: Arc<Tables>,
    index: Index,
    records: HashMap<RecordId, (&'a str, Lookout, Arc<PreparedRecord>)>,
}

impl<'a> Matcher<'a> {
    fn new(listed: &'a [Listed]) -> Result<Self, Failure> {
        let tables = Arc::new(Tables::standard());
        let index = Index::open(Place::Memory, tables.clone())?;
        let mut records = HashMap::with_capacity(listed.len());
        let mut changes = Vec::new();
        // Visible to everyone: this compares matchers, not access control.
        let owner = AgencyId::new("MEASURED")?;
        let labels = Labels { dataset: Dataset::Tecs, owner, visibility: Visibility::LevelOne };
        for (number, record) in listed.iter().enumerate() {
            let id = RecordId((number as u128 + 1).to_be_bytes());
            let lookout = lookout_of(record)?;
            let prepared = Arc::new(PreparedRecord::new(&lookout, &tables));
            changes.push(IndexChange::Put(id, prepared.clone(), labels.clone()));
            records.insert(id, (record.id.as_str(), lookout, prepared));
        }
        for (number, some) in changes.chunks(COMMIT).enumerate() {
            index.write(some, number as u64 + 1)?;
        }
        Ok(Self { tables, index, records })
    }

    /// Writes a header, and then rows for each query's true record and its strongest candidates, scored by name alone
    /// and with all fields. A row has the query, whether the record is the true one, and the `features`.
    fn write_features(&self, queries: &[TestCase], path: &Path) -> Result<(), Failure> {
        let failed = |error| Failure::File(path.to_path_buf(), error);
        let (mut file, mut has_header) = (BufWriter::new(File::create(path).map_err(failed)?), false);
        let ids: HashMap<&str, RecordId> = self.records.iter().map(|(id, (name, ..))| (*name, *id)).collect();
        for case in queries {
            let query = self.query(case)?;
            let name_only = Query { birth_date: None, nationality: None, ..query.clone() };
            let truth = case.truth.as_deref().and_then(|truth| ids.get(truth).copied());
            let mut rivals = BTreeSet::from_iter(truth);
            let most = if case.kind == RANKED { RIVALS_RANKED } else { RIVALS };
            for query in [&name_only, &query].into_iter().filter(|_| truth.is_none() || case.kind == RANKED) {
                let candidates = self.index.candidates(&PreparedQuery::new(query, &self.tables), Sought::All)?;
                rivals.extend(candidates.iter().take(most).map(|candidate| candidate.id));
            }
            let prepared = PreparedQuery::new(&query, &self.tables);
            let mut scorer = Scorer::new(&query, &prepared, &self.tables);
            for (id, (_, lookout, record)) in rivals.iter().filter_map(|id| self.records.get_key_value(id)) {
                let Some(row) = features(&query, lookout, &scorer.score(lookout, record)) else { continue };
                if !std::mem::replace(&mut has_header, true) {
                    writeln!(file, "id\ttrue\t{}", row.map(|(heading, _)| heading).join("\t")).map_err(failed)?;
                }
                let numbers = row.map(|(_, number)| number.to_string()).join("\t");
                writeln!(file, "{}\t{}\t{numbers}", case.id, u8::from(truth == Some(*id))).map_err(failed)?;
            }
        }
        file.flush().map_err(failed)
    }

    fn query(&self, case: &TestCase) -> Result<Query, Failure> {
        let birth_date = case.birth_date.as_deref().map(|text| date(&case.id, text)).transpose()?;
        let (name, nationality) = (Some(case.name.clone()), case.country.clone());
        Ok(Query { name, birth_date, nationality, limit: BEST, ..Query::default() })
    }

    fn answer<'b>(&'b self, case: &'b TestCase) -> Result<Answer<'b>, Failure> {
        let name_only = Query { name: Some(case.name.clone()), limit: BEST, ..Query::default() };
        let full = self.query(case)?;
        let (name, by_name) = self.best(&name_only, case.truth.as_deref())?;
        let (full, in_full) = self.best(&full, case.truth.as_deref())?;
        let truth = case.truth.is_some().then_some((by_name.0, by_name.1, in_full.0, in_full.1));
        Ok(Answer { id: &case.id, name, full, truth })
    }

    /// The best records, and the true record's rank and score. Its rank is the number of records that score at least as
    /// high.
    fn best(&self, query: &Query, truth: Option<&str>) -> Result<(Best<'_>, (usize, f64)), Failure> {
        let prepared = PreparedQuery::new(query, &self.tables);
        let (mut found, mut scorer) = (Vec::new(), Scorer::new(query, &prepared, &self.tables));
        let (mut best, mut true_score) = (search::Best::new(BEST), truth.map(|_| Score::default()));
        for candidate in self.index.candidates(&prepared, Sought::All)? {
            // To find the true record's rank, score every candidate that could reach its score.
            if !best.may_take(candidate) && true_score.is_none_or(|true_score| candidate.most < true_score) {
                break;
            }
            let id = candidate.id;
            let Some((name, lookout, record)) = self.records.get(&id) else { continue };
            let scored = scorer.score(lookout, record).score;
            best.take(id, scored);
            true_score = if Some(*name) == truth { Some(scored) } else { true_score };
            if scored > Score::default() {
                found.push((*name, scored));
            }
        }
        found.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(b.0)));
        let true_score = true_score.filter(|true_score| *true_score > Score::default());
        let rank = match true_score {
            Some(true_score) => found.iter().filter(|(_, score)| *score >= true_score).count(),
            None => self.records.len(),
        };
        found.truncate(BEST);
        let best = found.into_iter().map(|(name, score)| (name, score.fraction())).collect();
        Ok((best, (rank, true_score.map_or(0.0, Score::fraction))))
    }
}

/// The features of a name match, named as in `train/fit.py`. Bits are in hundredths.
fn features(query: &Query, lookout: &Lookout, scored: &Scored) -> Option<[(&'static str, i64); 28]> {
    let name = scored.name.as_ref()?;
    // `laid` is how the words of the queried (`asked`) name pair up with those of the listed (`held`) name.
    let (laid, copy) = (&name.alignment, name.copy);
    let born = query.birth_date.and_then(|born| birth::best(born, &lookout.birth_dates));
    let country = scored.evidence.iter().find(|part| part.field == "nationality");
    Some([
        ("bits", name.bits.into()),
        ("total", laid.total.into()),
        ("cost", laid.cost.into()),
        ("words", laid.words.into()),
        ("letters", laid.letters.into()),
        ("asked_left", laid.asked_left.into()),
        ("asked_names_left", (laid.asked_left - laid.asked_business).into()),
        ("held_names_left", (laid.held_left - laid.held_business).into()),
        ("family_left", laid.family_left.into()),
        ("asked_first_left", laid.asked_first_left.into()),
        ("held_first_left", laid.held_first_left.into()),
        ("asked_last_left", laid.asked_last_left.into()),
        ("held_last_left", laid.held_last_left.into()),
        ("other_initial", (laid.asked_other_initial || laid.held_other_initial).into()),
        ("loose_joins", laid.loose_joins.into()),
        ("in_common", name.in_common.map_or(-1, i64::from)),
        ("thing", (lookout.subject != SubjectKind::Person).into()),
        ("crossed", laid.crossed.into()),
        ("turns", laid.turns.into()),
        ("initials", laid.asked_initials.into()),
        ("whole", laid.whole.is_some().into()),
        ("company", laid.company.into()),
        ("slip", copy.map_or(-1, |copy| copy.slip as i64)),
        ("copy_turned", copy.is_some_and(|copy| copy.turned).into()),
        ("copy_letters", copy.map_or(0, |copy| copy.letters.into())),
        ("rarity", copy.map_or(0, |copy| copy.rarity.into())),
        ("date", born.map_or(0, |(_, verdict)| verdict.gain.into())),
        ("country", country.map_or(0, |part| if part.agreement == Score::MAX { 1 } else { -1 })),
    ])
}

fn date(id: &str, text: &str) -> Result<BirthDate, Failure> {
    text.parse().map_err(|source| Failure::Date { id: id.to_string(), text: text.to_string(), source })
}

fn lookout_of(listed: &Listed) -> Result<Lookout, Failure> {
    let subject = match listed.kind.as_str() {
        "entity" => SubjectKind::Business,
        "vessel" => SubjectKind::Vessel,
        "aircraft" => SubjectKind::Aircraft,
        _ => SubjectKind::Person,
    };
    let mut lookout = Lookout::new(subject, Action::Refer, "measured");
    for (at, name) in listed.names.iter().enumerate() {
        let kind = match (at, name.weak) {
            (_, true) => NameKind::WeakAlias,
            (0, false) => NameKind::Primary,
            _ => NameKind::Alias,
        };
        let parts = name.full.split_once(", ").filter(|_| subject == SubjectKind::Person);
        lookout.names.push(Name {
            kind,
            full: name.full.clone(),
            family: parts.map(|(family, _)| family.to_string()),
            given: parts.map(|(_, given)| given.to_string()),
            original: None,
        });
    }
    lookout.birth_dates = listed.birth_dates.iter().map(|text| date(&listed.id, text)).collect::<Result<_, _>>()?;
    lookout.countries =
        listed.countries.iter().map(|code| Country { role: CountryRole::Nationality, code: code.clone() }).collect();
    Ok(lookout)
}
