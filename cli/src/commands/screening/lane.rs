//! `lane`: an interactive lane terminal. It is line-based, like the input of a document reader, and needs only 80
//! columns.

use std::io::{BufRead, IsTerminal, Read};
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, ClientError, v1};
use model::access::function::Function;
use model::base::error::Warning;
use model::base::ids::check_code;
use model::base::limits::{MRZ_CHARS_MAX, TRAVELLERS_MAX};
use model::identity::licence;

use crate::context::Globals;
use crate::view::decision::Recorded;
use crate::view::primary::Inspection;

/// Flags of `lane`.
#[derive(Debug, clap::Args)]
#[command(after_help = format!("{ENTRY_HELP}\n\n{DECIDE}"))]
pub struct Args {
    /// Lane code; the port comes from your session.
    #[arg(value_name = "LANE")]
    pub lane: String,
    /// Direction of travel.
    #[arg(long, value_parser = ["inbound", "outbound"], default_value = "inbound")]
    pub direction: String,
    /// Mode of travel.
    #[arg(long, value_parser = ["land", "air", "sea"], default_value = "land")]
    pub mode: String,
}

const ENTRY_HELP: &str = "\
Scan each document, or type NAME; BORN; NATIONALITY; DOCUMENT, and for a
vehicle `plate TX:ABC1234`. An empty line asks about all. Ctrl-D ends.
After a traveller, `redress: NUMBER` adds their redress number.";
const DECIDE: &str = "\
Decide: a [CLASS [UNTIL]] admitted, r [TO] referred, x refused, w withdrawn,
d departed. Only US citizens need no CLASS; UNTIL is YYYY-MM-DD or D/S.
Add `; REASON` to decide against the advice. `-` records nothing.";
const CORRECT: &str = "To record a decision, enter the party again with that field corrected.";

const KEYS: [(&str, &str); 7] = [
    ("a", "admitted"),
    ("r", "referred"),
    ("x", "refused"),
    ("w", "withdrawn"),
    ("d", "departed"),
    ("cr", "checkpoint-released"),
    ("ch", "checkpoint-held"),
];
/// The line length and total length of each zone format (ICAO 9303: TD1, TD2, TD3).
const ZONES: [(usize, usize); 3] = [(30, 90), (36, 72), (44, 88)];

/// Limits on the bytes in a line and the lines in a party. No person or document reader exceeds them, so longer input
/// ends the command.
const LINE_BYTES_MAX: usize = 256 * MRZ_CHARS_MAX;
const PARTY_LINES_MAX: usize = 16 * TRAVELLERS_MAX;
/// The longest pause between two lines from a barcode scanner. A longer pause means that the officer is typing.
const SCANNER_PAUSE_MAX: Duration = Duration::from_millis(250);

/// Serves encounters until the input ends. An error in one is printed, and the lane stays open.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    run_with(globals, args, false).await
}

/// As [`run`], with the value of `--strict`.
pub(crate) async fn run_with(globals: &Globals, args: Args, strict: bool) -> Result<(), CliError> {
    let Args { lane, direction, mode } = args;
    let is_terminal = std::io::stdin().is_terminal();
    let strict = strict || is_terminal;
    check_code("lane", &lane)?;
    let (inspector, recorder) =
        (globals.client_for(Function::PrimaryQuery)?, globals.client_for(Function::CrossingRecord)?);
    note(format!("Lane {lane}, {direction}, {mode}.\n{ENTRY_HELP}\n{DECIDE}"));
    let empty_party = v1::InspectRequest { lane, direction, mode, device: "keyboard".into(), ..Default::default() };
    let (mut waiting_party, mut entered) = (empty_party.clone(), Vec::<String>::new());
    note("\nNext:");
    let mut last_line = Instant::now();
    while let Some(line) = next_line().await? {
        let pause = is_terminal.then(|| last_line.elapsed());
        last_line = Instant::now();
        if line.is_empty() && is_within_barcode(&entered, pause) {
            continue;
        }
        if !line.is_empty() {
            entered.push(line);
            if entered.len() > PARTY_LINES_MAX {
                return Err(input_too_large(&format!("a party has more than {PARTY_LINES_MAX} lines")));
            }
            continue;
        }
        add_lines(&mut waiting_party, &std::mem::take(&mut entered));
        if waiting_party != empty_party {
            match serve(
                globals,
                &inspector,
                &recorder,
                std::mem::replace(&mut waiting_party, empty_party.clone()),
                strict,
            )
            .await
            {
                // End the command: this error counts against the user's account, and repeating it would lead to a
                // suspension.
                Err(CliError::Client(error)) if error.counts_against_account() => {
                    return Err(ClientError { text: format!("NOT CHECKED: {}", error.text), ..error }.into());
                }
                Err(CliError::Client(error)) => note(format!("NOT CHECKED: {error}")),
                served => served?,
            }
            note("\nNext:");
        }
    }
    add_lines(&mut waiting_party, &entered);
    if waiting_party != empty_party {
        return Err(CliError::Failed(
            "NOT CHECKED: the input ended before the empty line that submits the query".into(),
        ));
    }
    Ok(())
}

/// Whether an empty line that follows the `entered` lines is part of a barcode, rather than the end of the party.
/// `pause` is the time since the last line; it is None unless the input is a terminal.
fn is_within_barcode(entered: &[String], pause: Option<Duration>) -> bool {
    let is_in_header = entered.iter().rfind(|it| it.contains(|c: char| !c.is_control())).is_some_and(|it| it == "@");
    // A terminal turns a carriage return into a line feed, and a barcode may have both.
    is_in_header || (pause.is_some_and(|it| it < SCANNER_PAUSE_MAX) && licence::is_barcode(&entered.join("\n")))
}

fn input_too_large(reason: &str) -> CliError {
    CliError::Failed(format!("NOT CHECKED: {reason}; to screen a file, use `portcullis batch`"))
}

async fn next_line() -> Result<Option<String>, CliError> {
    let read = tokio::task::spawn_blocking(|| {
        let mut line = Vec::new();
        std::io::stdin().lock().take(LINE_BYTES_MAX as u64 + 1).read_until(b'\n', &mut line).map(|_| line)
    });
    let line = read.await.unwrap_or_else(|error| Err(error.into()));
    let line = line.map_err(|source| CliError::Io { what: "standard input".into(), source })?;
    if line.len() > LINE_BYTES_MAX {
        return Err(input_too_large(&format!("a line is larger than the limit of {} KiB", LINE_BYTES_MAX >> 10)));
    }
    Ok((!line.is_empty()).then(|| String::from_utf8_lossy(&line).trim().to_string()))
}

/// Adds the entered lines to the party. A licence's barcode spans many lines, which are first joined into one.
fn add_lines(waiting_party: &mut v1::InspectRequest, entered: &[String]) {
    let text = licence::condense_all(&entered.join("\n"));
    for line in text.split(['\n', '\r']).map(str::trim).filter(|line| !line.is_empty()) {
        if licence::is_barcode(line) {
            waiting_party.device = "scanner".into();
            waiting_party.travellers.push(v1::Traveller { mrz: licence::condensed(line), ..Default::default() });
        } else {
            model::identity::reader::lines(line).iter().for_each(|line| add_line(waiting_party, line));
        }
    }
}

/// Adds a line to the party.
fn add_line(waiting_party: &mut v1::InspectRequest, line: &str) {
    if let Some((_, plate)) =
        line.split_once(' ').filter(|(word, _)| word.eq_ignore_ascii_case("plate") && !line.contains(';'))
    {
        match waiting_party.plate.is_empty() {
            true => waiting_party.plate = plate.trim().to_string(),
            // A trailer has its own plate. The node screens each, or says that it could not.
            false => waiting_party.plate = format!("{}; {}", waiting_party.plate, plate.trim()),
        }
        return;
    }
    let redress = line.split_once(':').filter(|(word, _)| word.eq_ignore_ascii_case("redress"));
    if let Some((_, number)) = redress.filter(|_| !line.contains([';', '<'])) {
        match waiting_party.travellers.last_mut() {
            Some(last) => last.redress_number = number.trim().to_string(),
            None => note("The redress number was left out: enter it after its traveller."),
        }
        return;
    }
    let is_typed = line.contains([' ', ';']);
    match waiting_party.travellers.last_mut() {
        Some(last) if !is_typed && lacks_a_line(&last.mrz) => last.mrz = format!("{}\n{line}", last.mrz),
        _ if line.contains('<') => {
            waiting_party.device = "reader".into();
            waiting_party.travellers.push(v1::Traveller { mrz: line.to_string(), ..Default::default() });
        }
        _ => {
            let line = with_semicolons(line);
            let mut fields = line.splitn(4, ';').map(|field| field.trim().to_string());
            let [name, birth_date, nationality, document] = std::array::from_fn(|_| fields.next().unwrap_or_default());
            waiting_party.travellers.push(v1::Traveller {
                name,
                birth_date,
                nationality,
                document,
                ..Default::default()
            });
        }
    }
}

/// Accepts commas or tabs between the fields, from the birth date on. Earlier commas belong to the name.
fn with_semicolons(line: &str) -> String {
    let parts: Vec<&str> = line.split([',', '\t']).collect();
    match parts.iter().position(|part| part.parse::<model::base::date::BirthDate>().is_ok()) {
        Some(date @ 1..) if !line.contains(';') => format!("{};{}", parts[..date].join(","), parts[date..].join(";")),
        _ => line.to_string(),
    }
}

fn lacks_a_line(zone: &str) -> bool {
    let (first, lines) = (zone.lines().next().map_or(0, str::len), zone.lines().count());
    ZONES.iter().any(|(line, all)| first == *line && lines * line < *all)
}

async fn serve(
    globals: &Globals,
    inspector: &Client,
    recorder: &Client,
    waiting_party: v1::InspectRequest,
    strict: bool,
) -> Result<(), CliError> {
    let answer = inspector.following_partners().inspect(waiting_party.clone()).await?;
    let v1::InspectRequest { lane, direction, mode, travellers, plate, .. } = waiting_party;
    let encounter = answer.encounter.clone();
    let has_bad_field =
        answer.travellers.iter().flat_map(|one| &one.warnings).any(|it| it.text.starts_with(Warning::NOT_CHECKED));
    let inspection =
        crate::commands::partners::answers::inspected(globals.output, inspector, &travellers, &plate, answer).await?;
    if has_bad_field {
        note(CORRECT);
        return Ok(());
    }
    // All attempts share one id, so that retrying after an unknown outcome records no second crossing.
    let request_id = recorder.new_request_id().to_string();
    let message = v1::DisposeRequest {
        request_id: request_id.clone(),
        encounter,
        lane,
        direction,
        mode,
        plate,
        ..Default::default()
    };
    let mut has_failed = false;
    while let Some(travellers) = decisions(&inspection, &travellers).await? {
        let decided = v1::DisposeRequest { travellers, ..message.clone() };
        let Some(answer) = record(recorder, decided, &inspection, strict).await? else { break };
        match answer {
            Ok(answer) => {
                return globals.output.show(&Recorded::new(answer, request_id), Recorded::to_text);
            }
            Err(error) if error.field.as_deref().is_some_and(|field| field == "plate" || field.ends_with(".mrz")) => {
                note(format!("{error}\n{CORRECT}"));
                break;
            }
            Err(error) if error.counts_against_account() => {
                return Err(CliError::Failed(format!("the decision was refused: {error}")));
            }
            Err(error) => {
                has_failed = true;
                note(format!("{error}\nKey it in again."));
            }
        }
    }
    match has_failed {
        true => note(format!(
            "To check whether a decision was recorded, run:\nportcullis record crossing list --encounter {}",
            message.encounter
        )),
        false => note("No decision was recorded."),
    }
    Ok(())
}

/// Sends a decision, and prompts for each class, date and reason that the node still requires. None if the officer cancels.
async fn record(
    recorder: &Client,
    mut message: v1::DisposeRequest,
    inspection: &Inspection,
    strict: bool,
) -> Result<Option<Result<v1::DisposeResponse, ClientError>>, CliError> {
    if !strict {
        return Ok(Some(recorder.dispose(message).await));
    }
    loop {
        let error = match recorder.requiring_reasons().decide(message.clone()).await {
            Ok(answer) => return Ok(Some(Ok(answer))),
            Err(error) => error,
        };
        let at_fault = error.field.as_deref().and_then(|field| {
            let (index, field) = field.strip_prefix("travellers[")?.split_once("].")?;
            let index: usize = index.parse().ok()?;
            Some((message.travellers.get_mut(index)?, &inspection.travellers.get(index)?.who, field))
        });
        let (value, prompt) = match at_fault {
            Some((it, who, "class_of_admission")) => {
                (&mut it.class_of_admission, format!("Class of admission of {who}"))
            }
            Some((it, who, "admit_until")) => (&mut it.admit_until, format!("Last day of the stay of {who}")),
            Some((it, who, "comment")) => (&mut it.comment, format!("Reason for {who}")),
            _ => return Ok(Some(Err(error))),
        };
        note(format!("{error}\n{prompt} [- records nothing]:"));
        let Some(line) = next_line().await?.filter(|line| line != "-") else { return Ok(None) };
        *value = line;
    }
}

/// The officer's decision for each traveller; None if nothing is to be recorded.
async fn decisions(
    inspection: &Inspection,
    travellers: &[v1::Traveller],
) -> Result<Option<Vec<v1::Disposition>>, CliError> {
    let mut decided = Vec::new();
    while let Some((traveller, shown)) = travellers.get(decided.len()).zip(inspection.travellers.get(decided.len())) {
        note(format!("{} [a r x w d -]:", shown.who));
        let Some(line) = next_line().await?.filter(|line| line != "-") else { return Ok(None) };
        match decision(&line) {
            Some(decision) => decided.push(v1::Disposition { traveller: Some(traveller.clone()), ..decision }),
            None => note(DECIDE),
        }
    }
    Ok(Some(decided).filter(|decided| !decided.is_empty()))
}

fn decision(line: &str) -> Option<v1::Disposition> {
    let (line, comment) = line.split_once(';').map_or((line, ""), |(line, comment)| (line.trim(), comment.trim()));
    let (key, code) = line.split_once(' ').unwrap_or((line, ""));
    let (key, disposition) = KEYS.iter().find(|(known_key, _)| known_key.eq_ignore_ascii_case(key))?;
    let mut decided =
        v1::Disposition { disposition: disposition.to_string(), comment: comment.into(), ..Default::default() };
    match (*key, code.trim()) {
        ("r", to) => decided.referral = to.to_string(),
        (_, code) => {
            let (class, until) = code.split_once(' ').unwrap_or((code, ""));
            (decided.class_of_admission, decided.admit_until) = (class.to_string(), until.trim().to_string());
        }
    }
    Some(decided)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_officers_empty_line_submits_the_party() {
        let entered =
            ["Eva Lenz", "@", "\x1e", "ANSI 636045090001DL00310080DLDAQWDL7X1234", "DCSOAKES"].map(String::from);
        let pauses = [Some(Duration::from_millis(5)), Some(Duration::from_secs(1)), None];
        for (lines, expected) in [(1, [false; 3]), (2, [true; 3]), (3, [true; 3]), (5, [true, false, false])] {
            assert_eq!(pauses.map(|pause| is_within_barcode(&entered[..lines], pause)), expected, "{lines} lines");
        }
    }
}
