//! Prints everything that the `search` crate answers for generated queries, so that two builds can be compared with
//! `diff`. The time of each stage goes to standard error. It uses only released interfaces, so it can be copied into an
//! older tree.
//!
//! `search_results [LOOKOUTS [QUERIES [full]]]` prints a digest for each query, or with `full` the whole text that the
//! digest covers.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Write as _;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use generator::{Config, Rng};
use model::access::labels::{Labels, Visibility};
use model::base::ids::{AgencyId, RecordId};
use model::base::time::UnixMillis;
use model::records::lookout::Lookout;
use model::records::record::Dataset;
use model::screening::calibration::ListSize;
use model::screening::policy::Weighing;
use model::screening::screen::{Query, Score, THRESHOLD_DEFAULT};
use search::grade::{Grader, Issued};
use search::presented::{Input, Presented};
use search::{
    Compartments, Leads, Place, PreparedQuery, PreparedRecord, RowChange, Scorer, Sought, Tables, Views, Vocabularies,
    WordTeller, explain, sentence,
};

/// The same allocator as the node's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const GROUPS: usize = 2;
/// The rows that are indexed at a time, as in an import.
const STEP: usize = 1_000;
/// The best matches of a query that are read and explained.
const EXPLAINED: usize = 10;
/// Words of real names, in all scripts.
const FREQUENCIES: &str = include_str!("../../search/data/frequency.txt");
/// What is inserted into some names, separated by `|`.
const ODDITIES: &str = " |, |/|-|'|.| J. | al-| Abd | ud Din| Ltd| Banco | Dr. | FNU | aka | van der |0|1|I|l|rn|é|Ã¼|ж|ﬁ|\u{301}|\
                        &amp;|%C3%BC|國| No. 7|MR| Lê |(|ovich ";

type Outcome<T> = Result<T, Box<dyn Error>>;

/// The time spent in each stage.
#[derive(Default)]
struct Stages(BTreeMap<&'static str, Duration>);

impl Stages {
    fn time<T>(&mut self, stage: &'static str, work: impl FnOnce() -> T) -> T {
        let begun = Instant::now();
        let result = work();
        *self.0.entry(stage).or_default() += begun.elapsed();
        result
    }

    fn report(&self, count: usize, unit: &str) {
        for (stage, spent) in &self.0 {
            eprintln!("{stage:<16} {:>9.1} µs per {unit}", spent.as_secs_f64() * 1e6 / count.max(1) as f64);
        }
    }
}

/// The list and its index.
struct World {
    tables: Arc<Tables>,
    lookouts: Vec<Lookout>,
    views: Vec<Views>,
}

fn id_of(at: usize) -> RecordId {
    RecordId((at as u128).to_be_bytes())
}

/// The name with a character dropped, or with an oddity inserted.
fn altered(name: &str, rng: &mut Rng) -> String {
    let (mut letters, oddities): (Vec<char>, Vec<&str>) = (name.chars().collect(), ODDITIES.split('|').collect());
    let at = rng.below(letters.len() + 1);
    let rest: String = letters.split_off(at).into_iter().skip(rng.below(2)).collect();
    let oddity = oddities.get(rng.below(2 * oddities.len())).copied().unwrap_or_default();
    format!("{}{oddity}{rest}", String::from_iter(letters))
}

/// Generated lookouts. Every tenth has a name of real words instead, and another tenth has its name changed by
/// `altered`.
fn lookouts(config: &Config) -> Vec<Lookout> {
    let words = FREQUENCIES.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split(' ').next());
    let words: Vec<&str> = words.collect();
    let vary = |(at, subject): (usize, generator::Subject)| {
        let (mut lookout, mut rng) = (subject.lookout, Rng::new(config.seed, 100, at as u64));
        if let Some(name) = lookout.names.first_mut() {
            match at % 10 {
                0 => name.full = [(); 2].map(|()| words[rng.below(words.len())]).join(" "),
                1 => name.full = altered(&name.full, &mut rng),
                2 => name.family = name.full.rsplit(' ').next().map(String::from),
                _ => {}
            }
        }
        lookout
    };
    generator::people(config).enumerate().map(vary).collect()
}

impl World {
    fn new(config: &Config) -> Outcome<Self> {
        let (tables, lookouts, shared) = (Arc::new(Tables::standard()), lookouts(config), Vocabularies::default());
        let labels = Labels { dataset: Dataset::Tecs, owner: AgencyId::new("CBP")?, visibility: Visibility::LevelOne };
        let (mut stages, mut groups) = (Stages::default(), Vec::new());
        for _ in 0..GROUPS {
            groups.push(Compartments::open_with(Place::Memory, tables.clone(), &shared)?);
        }
        for (step, some) in lookouts.chunks(STEP).enumerate() {
            let row = |(lookout, at): (&Lookout, usize)| RowChange::put(id_of(at), lookout, &labels, &tables);
            let rows: Vec<RowChange> =
                stages.time("prepare rows", || some.iter().zip(step * STEP..).map(row).collect());
            let group: &Compartments = &groups[step % GROUPS];
            stages.time("index rows", || group.write_rows(rows, step as u64 + 1))?;
            while stages.time("merge", || group.merge_due())? {}
        }
        for group in &groups {
            while stages.time("merge", || group.merge_at_rest())? {}
        }
        stages.report(lookouts.len(), "lookout");
        Ok(Self { tables, lookouts, views: groups.iter().map(Compartments::views).collect() })
    }

    /// Appends to `text` the query's leads (the candidates that the index finds), their scores from the rows in memory,
    /// and a full explanation of the best ones.
    fn answer(&self, query: &Query, is_graded: bool, stages: &mut Stages, text: &mut String) -> Outcome<()> {
        let (tables, list_size) = (&*self.tables, ListSize::of(self.lookouts.len() as u64));
        let prepared = stages.time("prepare query", || PreparedQuery::new(query, tables));
        let prepared = if is_graded { prepared.with_namesakes().graded() } else { prepared };
        let leads = stages.time("look up", || Leads::find(&self.views, &prepared, Sought::All, &|| true))?;
        let (mut found, mut scorer) = (leads.shown.clone(), Scorer::new(query, &prepared, tables));
        found.sort_by_key(|lead| lead.id);
        let calibration = is_graded.then_some(list_size);
        let scored: Vec<_> = stages
            .time("score rows", || found.iter().map(|lead| leads.score(*lead, &mut scorer, calibration)).collect());
        for (lead, scored) in found.iter().zip(&scored) {
            let exact = scored.map(|lead| (lead.most, lead.may_hit));
            writeln!(text, "{:?}", (lead.id, lead.most, lead.may_hit, lead.by_number, exact))?;
        }
        let mut best: Vec<_> = scored.into_iter().flatten().collect();
        best.sort_by_key(|lead| std::cmp::Reverse(lead.most));
        let mut teller = WordTeller::new(query, &prepared, tables);
        let grader = Grader { prepared: &prepared, issued: &Issued::default(), list_size, tables };
        for lead in best.iter().take(EXPLAINED) {
            let lookout = &self.lookouts[u128::from_be_bytes(lead.id.0) as usize];
            let record = stages.time("prepare records", || PreparedRecord::new(lookout, tables));
            let mut scored = stages.time("score records", || scorer.score(lookout, &record));
            let grade = stages.time("score records", || grader.grade(lookout, &record, &scored));
            let explained = stages.time("explain hits", || {
                teller.tell(lookout, &record, scored.name.as_ref(), &mut scored.evidence);
                sentence(&scored.evidence)
            });
            let name = scored.name.as_ref().map(|name| (name.name, name.bits, name.copy, &name.alignment));
            writeln!(text, "{:?}", (lead.id, scored.score, grade, explained, name, &scored.evidence))?;
        }
        Ok(())
    }

    /// Describes why a query does or does not find a lookout.
    fn explanation(&self, query: &Query, lookout: &Lookout) -> String {
        let (prepared, record) = (PreparedQuery::new(query, &self.tables), PreparedRecord::new(lookout, &self.tables));
        format!("{:?}", explain(query, &prepared, (lookout, &record), Weighing::ALL, &self.tables))
    }
}

fn main() -> Outcome<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |at: usize, default: usize| arguments.get(at).map_or(Ok(default), |text| text.parse::<usize>());
    let (config, queries) = (Config { seed: 1, people: number(0, 10_000)?.max(100) }, number(1, 2_000)?);
    let (world, travellers) = (World::new(&config)?, Vec::from_iter(generator::lists(&config).travellers()));
    let (mut stages, mut out) = (Stages::default(), std::io::BufWriter::new(std::io::stdout().lock()));
    for (at, traveller) in travellers.iter().cycle().take(queries).enumerate() {
        let mut rng = Rng::new(config.seed, 101, at as u64);
        let other = &world.lookouts[rng.below(world.lookouts.len())];
        let (mut name, mut born) = (traveller.name.clone(), traveller.dob.clone().unwrap_or_default());
        // Every other query is an altered name of a lookout, with its birth date, a different one or none.
        if let Some(listed) = other.names.first().filter(|_| at % 2 == 1) {
            name = altered(&altered(&listed.full, &mut rng), &mut rng);
            let listed_birth_date = other.birth_dates.first().map(ToString::to_string).unwrap_or_default();
            born = [listed_birth_date, born, String::new()][rng.below(3)].clone();
        }
        let input = Input {
            name: &name,
            birth_date: &born,
            nationality: traveller.nationality.as_deref().unwrap_or_default(),
            document: traveller.document.as_deref().unwrap_or_default(),
            ..Input::default()
        };
        let now = UnixMillis(1_800_000_000_000);
        let presented = stages.time("read input", || Presented::read(input, now, &world.tables))?;
        let mut text = format!("{presented:?}\n");
        for probe in presented.probes() {
            let query = Query { threshold: THRESHOLD_DEFAULT, ..probe.query.clone() };
            world.answer(&query, true, &mut stages, &mut text)?;
            text += &world.explanation(&query, other);
            // Custom thresholds are rare, so they are not timed.
            if rng.below(5) == 0 {
                let threshold = Score::from_parts([500_000, 700_000, 900_000][rng.below(3)]);
                world.answer(&Query { threshold, ..query }, false, &mut Stages::default(), &mut text)?;
            }
        }
        match arguments.get(2) {
            Some(_) => writeln!(out, "{at} {name:?}\n{text}")?,
            None => writeln!(
                out,
                "{at} {:016x} {name:?}",
                BuildHasherDefault::<DefaultHasher>::new().hash_one(text.as_str())
            )?,
        }
    }
    stages.report(queries, "query");
    Ok(out.flush()?)
}
