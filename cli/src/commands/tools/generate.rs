//! `generate`: synthetic lists, travellers and their truth, from a seed.

use std::path::PathBuf;

use cli_base::error::CliError;
use generator::border::{BorderConfig, Manifest, write_border};
use model::base::limits::BORDER_PEOPLE_MAX;
use serde::Serialize;

use crate::context::Globals;

/// What can be generated.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Write list.csv, list.ndjson (the same entries), travellers.csv and truth.csv into a directory.
    #[command(after_help = LISTS_HELP)]
    Lists {
        #[command(flatten)]
        world: World,
        /// The directory; it is created.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Generate days of border traffic: lookouts, documents, lane requests and ground truth.
    #[command(after_help = BORDER_HELP)]
    Border {
        /// Travellers per day; a reference day for the whole border had 1,069,266.
        #[arg(long, value_name = "N", default_value_t = 100_000)]
        people: usize,
        /// Number of consecutive days.
        #[arg(long, value_name = "N", default_value_t = 1)]
        days: usize,
        /// Random seed; the same seed gives identical output.
        #[arg(long, value_name = "S", default_value_t = 1)]
        seed: u64,
        /// The directory; it is created.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Print five travellers for a demonstration with that list: two are on it, one of them under a misspelt name.
    Travellers {
        #[command(flatten)]
        world: World,
    },
}

const LISTS_HELP: &str = "\
Example:
  portcullis tool generate lists --people 10000 --seed 1 --out lists
  portcullis import --format csv --source synthetic lists/list.csv
  portcullis batch --in lists/travellers.csv --out answers.ndjson
Row n of truth.csv is the expected match for row n of travellers.csv and of the results. All people are fictional.";

const BORDER_HELP: &str = "\
Example:
  portcullis tool generate border --people 1000000 --days 1 --seed 1 --out border
  portcullis tool replay border
lookouts.ndjson   lookouts from 20 agencies, for `import --format ndjson`
documents.ndjson  reported passports and valid passports of daily commuters, for `document import`
crossings.ndjson  one lane request per line, in time order:
                  {at, port, lane, direction, mode, travellers, plate, conveyance}
truth.ndjson      true matches and lookalikes:
                  {crossing, traveller, stop, why, record, who}, with the line in crossings.ndjson and the position
                  from 1; 0 is the vehicle
border.json       seed and counts, which are printed, too
All people are fictional.";

/// Selects the generated population.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct World {
    /// Number of list entries.
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    pub people: usize,
    /// Random seed; the same seed gives identical output.
    #[arg(long, value_name = "S", default_value_t = 1)]
    pub seed: u64,
}

#[derive(Serialize)]
struct DemoTraveller {
    name: String,
    dob: Option<String>,
    nationality: Option<String>,
    document: Option<String>,
    expected_ref: Option<String>,
    variation: &'static str,
}

pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Lists { world, out } => {
            let config = config(world);
            let summary = written(move || generator::write_lists(&out, &config)).await?;
            globals.output.show(&summary, |summary| {
                let files: Vec<String> = summary.files.iter().map(|file| format!("  {}", file.display())).collect();
                format!(
                    "{} entries under {} names, {} travellers of whom {} are listed:\n{}",
                    summary.entries,
                    summary.names,
                    summary.travellers,
                    summary.listed,
                    files.join("\n")
                )
            })
        }
        Command::Border { people, days, seed, out } => {
            if people.saturating_mul(days) > BORDER_PEOPLE_MAX {
                return Err(CliError::flag(
                    "--people",
                    format!("are more than {BORDER_PEOPLE_MAX} on all days together"),
                ));
            }
            let config = BorderConfig { seed, people, days };
            let manifest = written(move || write_border(&out, config)).await?;
            globals.output.show(&manifest, |manifest| {
                let Manifest { travellers, vehicles, crossings, lookouts, documents, .. } = manifest;
                format!(
                    "{travellers} people and {vehicles} vehicles in {crossings} lane queries, {lookouts} lookouts, {documents} documents; {} true matches, {} lookalikes",
                    manifest.to_stop, manifest.near_misses
                )
            })
        }
        Command::Travellers { world } => {
            let travellers = generator::demo_travellers(&generator::lists(&config(world)));
            for generator::Traveller { name, dob, nationality, document, truth } in travellers {
                let traveller = DemoTraveller {
                    name,
                    dob,
                    nationality,
                    document,
                    expected_ref: truth.expected,
                    variation: truth.variation.code(),
                };
                globals.output.show(&traveller, |traveller| traveller.name.clone())?;
            }
            Ok(())
        }
    }
}

/// Runs a generator off the async threads.
async fn written<T: Send + 'static>(
    write: impl FnOnce() -> Result<T, generator::GenerateError> + Send + 'static,
) -> Result<T, CliError> {
    let written = tokio::task::spawn_blocking(write).await;
    let written = written.map_err(|error| CliError::Failed(format!("generator stopped: {error}")))?;
    written.map_err(|error| CliError::io(&error.file, error.source))
}

fn config(world: World) -> generator::Config {
    generator::Config { seed: world.seed, people: world.people }
}
