//! `primary`: screens a party at a lane, and records the decisions.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::date::BirthDate;
use model::identity::country::code_of;

use super::doubted_chips::{DoubtedChips, reminders};
use super::scans::ScanFlags;
use super::zone;
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::decision::{Recorded, Referrals};

/// The former name of [`PartyArgs`], kept because it is part of the released interface.
pub use self::PartyArgs as Stands;

/// The commands of the lane.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Screen all travellers and the vehicle at a lane; shows whether to refer and why.
    Inspect(Box<Inspect>),
    /// Record what you decided: a crossing for each traveller.
    Dispose(Box<Dispose>),
    /// List your port's undecided referrals with their safety warnings; works while the port is offline.
    #[command(after_help = REFERRALS_HELP)]
    Referrals,
}

/// The travellers and the conveyance at a lane.
#[derive(Debug, clap::Args)]
pub struct PartyArgs {
    /// The lane, such as 4.
    #[arg(long, value_name = "L")]
    pub lane: String,
    /// Direction of travel.
    #[arg(long, value_parser = ["inbound", "outbound"], default_value = "inbound")]
    pub direction: String,
    /// Mode of transport.
    #[arg(long, value_parser = ["land", "air", "sea"], default_value = "land")]
    pub mode: String,
    /// Machine readable zone of a traveller's document (repeatable): a file, `-` for the standard input, or the text
    /// with its `<`. The barcode text of a driver's licence is read in the same way.
    #[arg(long, visible_alias = "barcode", value_name = "FILE|-|TEXT")]
    pub mrz: Vec<String>,
    /// Traveller's name (repeatable), listed after --mrz travellers. The flags below pair with names in order.
    #[arg(long, value_name = "N")]
    pub name: Vec<String>,
    /// Date of birth: YYYY-MM-DD, or as much of it as is known.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D")]
    pub dob: Vec<String>,
    /// Nationality, by ISO 3166-1 code or English name.
    #[arg(long, value_name = "C")]
    pub nationality: Vec<String>,
    /// Document, as [KIND:]NUMBER[:COUNTRY]; without any --name, each is a traveller.
    #[arg(long, value_name = "NO")]
    pub document: Vec<String>,
    /// Document type: passport, visa, residence-permit, enhanced-licence, tribal-card, trusted-traveller or other.
    #[arg(long, value_name = "KIND")]
    pub document_kind: Vec<String>,
    /// The country that issued it.
    #[arg(long, value_name = "C")]
    pub document_country: Vec<String>,
    /// Redress number, once for each traveller in order, empty where there is none. It never changes the advice.
    #[arg(long, value_name = "NO")]
    pub redress_number: Vec<String>,
    /// The plate of the vehicle, as MX:ABC1234, ABC1234:MX or the number alone.
    #[arg(long, value_name = "P")]
    pub plate: Option<String>,
    /// Flight number, vessel or aircraft; screened by name and as a registration.
    #[arg(long, value_name = "NO")]
    pub conveyance: Option<String>,
}

/// Flags of `primary inspect`.
#[derive(Debug, clap::Args)]
#[command(after_help = INSPECT_HELP)]
pub struct Inspect {
    #[command(flatten)]
    pub stands: PartyArgs,
    /// RFID tag of a document or vehicle; stored with the query.
    #[arg(long, value_name = "TAG")]
    pub rfid: Option<String>,
    /// Input device: reader, kiosk, rfid, scanner or keyboard.
    #[arg(long, value_name = "DEVICE")]
    pub device: Option<String>,
}

const INSPECT_HELP: &str = r#"Examples:
  portcullis primary inspect --lane 4 --mrz zone.txt --plate TX:ABC1234
  portcullis primary inspect --lane 4 --name "Ann Lee" --dob 1970-01-02 --name "Ben Lee" --dob 2011-05-06
  portcullis primary inspect --lane 4 --mrz zone.txt --sod sod.bin --dg dg1.bin --dg dg2.bin --visa 12345678:USA
The first line says what to do:
  REFER                            refer for further inspection; the reason follows
  GO                               no hits, and all checks completed
  COMPARE                          no hits, but first look at what the reason names; "advice" is go
  WAIT                             no hits so far, and a partner has yet to answer
  NOT FULLY CHECKED: ASK AGAIN     no hits, but some checks did not complete; this is never clear
JSON: {"encounter","advice","refer","reason","referral","safety":[],"verdict","travellers":[{"who","refer","reason","referral",
"hits":[],"possible":[],"document":{"state","id","kind","expires","holder_differs"}|null,"document_checks":[]?,"warnings":[]?,
"crossings":[],"chip"?,"seals"?,"visa"?,"stay"?}],
"vehicle":[],"vehicle_possible":[],"vehicle_crossings":[],"unchecked":[],"partial","policy_version","as_of","audit"}, with
hits as in `screen` and crossings as in `record crossing list`. "advice" is refer, ask-again or go. Pass the encounter ID
to `primary dispose` to record your decision. The query is recorded (`primary query list`) before the result is shown.
Where partners are declared, their answers follow; in JSON as a second, final line with "federated"."#;

/// Flags of `primary dispose`.
#[derive(Debug, clap::Args)]
#[command(after_help = DISPOSE_HELP)]
pub struct Dispose {
    /// The encounter that `primary inspect` named.
    pub encounter: String,
    #[command(flatten)]
    pub stands: PartyArgs,
    /// What you decided, once for all or once for each traveller in their order: admitted, referred, refused,
    /// withdrawn, departed, or another code of the table `dispositions`.
    #[arg(long, value_name = "CODE", required = true)]
    pub disposition: Vec<String>,
    /// The class of admission, such as B2; as for --disposition [default: USC for a US citizen].
    #[arg(long, value_name = "CLASS")]
    pub class: Vec<String>,
    /// Last day of the stay, YYYY-MM-DD or D/S; as for --disposition [default: the usual term of the class].
    #[arg(long, value_name = "DAY")]
    pub admit_until: Vec<String>,
    /// Referral destination: customs, immigration, agriculture or other; as for --disposition.
    #[arg(long, value_name = "WHOM")]
    pub referral: Vec<String>,
    /// A short comment, or the reason for deciding against the advice; as for --disposition.
    #[arg(long, value_name = "TEXT")]
    pub comment: Vec<String>,
    #[command(flatten)]
    pub once: Once,
}

const DISPOSE_HELP: &str = r#"Examples:
  portcullis primary dispose ENCOUNTER --lane 4 --mrz zone.txt --disposition admitted --class B2
  portcullis primary dispose ENCOUNTER --lane 4 --name "Ann Lee" --name "Ben Lee" \
    --disposition referred --referral customs --disposition admitted --referral ""
  portcullis primary dispose ENCOUNTER --lane 4 --mrz zone.txt --disposition referred --doubted-chip dg2.bin
The travellers are given as they were to `primary inspect`. All of them are recorded, or none.
A referral opens a secondary inspection, and the admission of a visitor who is not exempt an I-94. A decision against
the advice is listed for the port's supervisors (`record crossing flagged`). "pending" means that an
offline port stored the decision and will deliver it.
A doubted chip's photograph is attached after the decision is shown. If that fails or the decision is pending, a warning
on stderr says what to do, and the exit code is still 0.
JSON: {"crossings":[ids],"request_id","cases":[{"traveller","kind","id","number","admit_until"}],"warnings":[],"pending"}.
Exit code 5 means that the outcome is unknown: repeat the command with
--request-id and the id shown; each traveller has one crossing then."#;

const REFERRALS_HELP: &str = r#"While the port is offline, record the final decision with `primary dispose ENCOUNTER --lane secondary`, giving the
traveller and direction as listed. Otherwise use `portcullis case secondary`.
JSON: {"referrals":[{"id","number","crossing","reason","safety":[],"screening_incomplete","pending","waiting_seconds",
"instructions":[],"unchecked_partners":[]}],
"more","offline","audit"}."#;

/// One value of a flag per traveller. The flag is given for each, once for all, or not at all. Empty means none.
fn for_each(flag: &str, given: &[String], count: usize) -> Result<Vec<String>, CliError> {
    match given {
        [] => Ok(vec![String::new(); count]),
        [one] => Ok(vec![one.clone(); count]),
        all if all.len() == count => Ok(all.to_vec()),
        all => Err(CliError::flag(flag, format!("is given {} times, and there are {count} travellers", all.len()))),
    }
}

impl PartyArgs {
    /// The party's travellers, validated as far as possible without a node.
    fn travellers(&self) -> Result<Vec<v1::Traveller>, CliError> {
        let Self { mrz, name, dob, nationality, document, document_kind, document_country, .. } = self;
        let is_party = mrz.len() + name.len().max(document.len()) > 1;
        let zones = mrz.iter().map(|text| {
            // A scanned zone without `<` fillers is mistaken for the path of a missing file. In a party, that error
            // must not keep the other travellers from being screened.
            let mrz = zone::text_of(text).or_else(|error| {
                if is_party {
                    cli_base::output::note(error);
                    Ok(text.clone())
                } else {
                    Err(error)
                }
            })?;
            Ok(v1::Traveller { mrz, ..Default::default() })
        });
        let mut travellers = zones.collect::<Result<Vec<_>, CliError>>()?;
        let typed = name.len().max(document.len());
        let per_traveller = |flag: &str, given: &[String]| match given.len() {
            0 => Ok(vec![String::new(); typed]),
            count if count == typed => Ok(given.to_vec()),
            count => {
                let reason = "give it for each traveller, empty where there is none";
                Err(CliError::flag(flag, format!("is given {count} times for {typed} travellers: {reason}")))
            }
        };
        let (names, dobs) = (per_traveller("--name", name)?, per_traveller("--dob", dob)?);
        let (nationalities, documents) =
            (per_traveller("--nationality", nationality)?, per_traveller("--document", document)?);
        let kinds = per_traveller("--document-kind", document_kind)?;
        let countries = per_traveller("--document-country", document_country)?;
        for index in 0..typed {
            travellers.push(v1::Traveller {
                mrz: String::new(),
                name: names[index].clone(),
                birth_date: canonical(&dobs[index], dobs[index].parse::<BirthDate>().ok()),
                nationality: canonical(&nationalities[index], code_of(&nationalities[index])),
                document: documents[index].clone(),
                document_kind: kinds[index].clone(),
                document_country: canonical(&countries[index], code_of(&countries[index])),
                redress_number: String::new(),
            });
        }
        if self.redress_number.len() == travellers.len() {
            travellers
                .iter_mut()
                .zip(&self.redress_number)
                .for_each(|(one, number)| one.redress_number.clone_from(number));
        } else if !self.redress_number.is_empty() {
            cli_base::output::note(
                "--redress-number was left out: give it for each traveller, empty where there is none",
            );
        }
        Ok(travellers)
    }
}

/// The usual form of a value. One that does not parse is sent as written: the node checks the rest and reports it.
fn canonical(text: &str, parsed: Option<impl ToString>) -> String {
    parsed.map_or_else(|| text.to_string(), |value| value.to_string())
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    run_with(globals, command, false, &ScanFlags::default(), &DoubtedChips::default()).await
}

/// As [`run`], with the values of `dispose --strict` and `--doubted-chip`, and the scans of `inspect`.
pub(crate) async fn run_with(
    globals: &Globals,
    command: Command,
    strict: bool,
    scans: &ScanFlags,
    chips: &DoubtedChips,
) -> Result<(), CliError> {
    match command {
        Command::Inspect(args) => inspect(globals, *args, scans).await,
        Command::Dispose(args) => dispose(globals, *args, strict, chips).await,
        Command::Referrals => {
            let answer = globals.client_for(Function::SecondaryInspect)?.referrals(v1::ReferralsRequest {}).await?;
            globals.output.show(&Referrals::from(answer), Referrals::to_text)
        }
    }
}

async fn inspect(globals: &Globals, args: Inspect, flags: &ScanFlags) -> Result<(), CliError> {
    let Inspect { stands: party, rfid, device } = args;
    let mut travellers = party.travellers()?;
    let scans = flags.read(&mut travellers)?;
    let dg2_files = flags.dg2_files(&scans);
    let PartyArgs { lane, direction, mode, plate, conveyance, .. } = party;
    let message = v1::InspectRequest {
        lane,
        direction,
        mode,
        travellers: travellers.clone(),
        plate: plate.unwrap_or_default(),
        rfid: rfid.unwrap_or_default(),
        conveyance: conveyance.unwrap_or_default(),
        device: device.unwrap_or_default(),
    };
    let (client, plate) = (globals.client_for(Function::PrimaryQuery)?, message.plate.clone());
    let answer = client.following_partners().examine(v1::ExamineRequest { inspection: Some(message), scans }).await?;
    let reminders = reminders(&dg2_files, &answer);
    let shown =
        crate::commands::partners::answers::inspected(globals.output, &client, &travellers, &plate, answer).await;
    reminders.into_iter().for_each(cli_base::output::note);
    shown.map(drop)
}

async fn dispose(globals: &Globals, args: Dispose, strict: bool, chips: &DoubtedChips) -> Result<(), CliError> {
    let Dispose { encounter, stands: party, disposition, class, admit_until, referral, comment, once } = args;
    let travellers = party.travellers()?;
    let count = travellers.len();
    let (dispositions, classes) =
        (for_each("--disposition", &disposition, count)?, for_each("--class", &class, count)?);
    let (referrals, comments) = (for_each("--referral", &referral, count)?, for_each("--comment", &comment, count)?);
    let terms = for_each("--admit-until", &admit_until, count)?;
    let decided = travellers.into_iter().enumerate().map(|(index, traveller)| v1::Disposition {
        traveller: Some(traveller),
        disposition: dispositions[index].clone(),
        class_of_admission: classes[index].clone(),
        referral: referrals[index].clone(),
        comment: comments[index].clone(),
        admit_until: terms[index].clone(),
    });
    let client = globals.client_for(Function::CrossingRecord)?;
    let request_id = once.id(&client);
    let message = v1::DisposeRequest {
        request_id: request_id.clone(),
        encounter: encounter.clone(),
        lane: party.lane,
        direction: party.direction,
        mode: party.mode,
        travellers: decided.collect(),
        plate: party.plate.unwrap_or_default(),
        conveyance: party.conveyance.unwrap_or_default(),
    };
    let answer = if strict { client.requiring_reasons().decide(message).await } else { client.dispose(message).await };
    let recorded = answer?;
    let shown = globals.output.show(&Recorded::new(recorded.clone(), request_id.clone()), Recorded::to_text);
    chips.keep(globals, &encounter, &request_id, &recorded).await;
    shown
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        stands: PartyArgs,
    }

    fn travellers(flags: &[&str]) -> Result<Vec<v1::Traveller>, String> {
        let line = ["lane", "--lane", "4"].iter().chain(flags);
        let line = Line::try_parse_from(line).expect("parses");
        line.stands.travellers().map_err(|error| error.to_string())
    }

    #[test]
    fn each_zone_and_name_becomes_a_traveller_with_their_own_fields() {
        let family =
            ["--name", "Ann", "--dob", "1970", "--name", "Ben", "--dob", "", "--mrz", "P<UTO", "--nationality", "fr"];
        let error = travellers(&family).expect_err("a nationality of one of two");
        assert!(error.contains("--nationality: is given 1 times for 2 travellers"), "{error}");
        let all = travellers(&family[..10]).expect("a family");
        let fields: Vec<_> = all.iter().map(|one| (&*one.mrz, &*one.name, &*one.birth_date)).collect();
        assert_eq!(fields, [("P<UTO", "", ""), ("", "Ann", "1970"), ("", "Ben", "")]);
        let documents = travellers(&["--document", "X1", "--document", "X2"]).expect("two documents");
        assert_eq!(documents.iter().map(|one| &*one.document).collect::<Vec<_>>(), ["X1", "X2"]);
        assert_eq!(
            travellers(&["--name", "Ann", "--dob", "1970-13"]).expect("the node reports it")[0].birth_date,
            "1970-13"
        );
        assert!(travellers(&["--plate", "X1"]).expect("a vehicle alone").is_empty());
    }

    #[test]
    fn a_decision_is_for_all_or_for_each() {
        let codes = |codes: &[&str]| codes.iter().map(|code| code.to_string()).collect::<Vec<_>>();
        assert_eq!(for_each("--class", &codes(&["B2"]), 2).expect("for all"), codes(&["B2", "B2"]));
        assert_eq!(for_each("--class", &codes(&["B2", "F1"]), 2).expect("for each"), codes(&["B2", "F1"]));
        assert_eq!(for_each("--class", &[], 1).expect("none"), codes(&[""]));
        assert!(for_each("--class", &codes(&["B2", "F1"]), 3).is_err());
    }
}
