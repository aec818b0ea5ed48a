//! OFAC's CSV files: entries, aliases, addresses and continued remarks. They have no header, and `-0-` is null.
//!
//! The main file is streamed; the others are held in memory, keyed by the entry's id (ent_num). An alias or address
//! without an entry means that the main file is cut short or from another day. An unreadable row in another file
//! rejects its entry, so that the stored entry loses no name or document.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::BufReader;
use std::path::Path;

use model::records::lookout::*;
use table::{Flaw, Record, Records};

use super::published::ofac_files::Files;
use super::published::party::{Party, Pending};
use super::published::tabular;
use super::reader::Entries;
use super::source::{Counted, Opening, Source};
use super::{Entry, Fault, Format, ImportError, Item, csv, name, ofac_numbers, ofac_remarks, shown};

/// The columns of sdn.csv.
const COLUMNS: [&str; 12] = [
    "ent_num",
    "name",
    "type",
    "program",
    "title",
    "call_sign",
    "vessel_type",
    "tonnage",
    "grt",
    "vessel_flag",
    "owner",
    "remarks",
];

/// Limit of the files that are held in memory; the real ones have 3 MB together.
const SIDE_FILES_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// An alias: its kind and text.
type Alias = (NameKind, String);

/// What the other files say about an entry.
#[derive(Default)]
struct Details {
    aliases: Vec<Alias>,
    countries: BTreeSet<String>,
    /// Each address as its text and its country.
    addresses: Vec<(String, String)>,
    /// A file in which a row of the entry cannot be read.
    broken: Option<String>,
}

/// The content of the other files, by ent_num.
#[derive(Default)]
struct SideFiles {
    details: BTreeMap<String, Details>,
    comments: BTreeMap<String, String>,
    rejected: VecDeque<Item>,
}

type Rows = Records<BufReader<Counted>>;

/// Reads an OFAC list.
pub(super) struct Ofac {
    file: String,
    comments_file: String,
    non_sdn: bool,
    rows: Rows,
    /// Details not yet claimed by an entry. Rejected rows are yielded after the entries.
    sides: SideFiles,
    /// A row of the main file was unreadable, so its details remain unclaimed.
    unread: bool,
    pending: Pending,
}

/// The name of the list in the reason of a lookout.
pub(super) fn title(non_sdn: bool) -> &'static str {
    if non_sdn { "OFAC non-SDN" } else { "OFAC SDN" }
}

impl Ofac {
    pub(super) fn open(path: &Path, opening: &mut Opening) -> Result<Self, ImportError> {
        let Files { main, aliases, addresses, comments, non_sdn, ignored } = Files::find(path)?;
        let (sdn, alt, add) = (opening.open(&main)?, opening.open(&aliases)?, opening.open(&addresses)?);
        let comments_file = comments.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let comments = comments.exists().then(|| opening.open(&comments)).transpose()?;
        if alt.length + add.length + comments.as_ref().map_or(0, |file| file.length) > SIDE_FILES_BYTES_MAX {
            let reason = format!("its alias, address and comment files have more than {SIDE_FILES_BYTES_MAX} bytes");
            return Err(ImportError::NotThisFormat { file: sdn.name, reason });
        }
        let files = [&sdn, &alt, &add];
        let marked = files.iter().any(|file| file.marked);
        for file in files {
            let reason = match (file.marked, file.length) {
                (false, 0) => "is empty",
                (false, _) if marked => "lacks the end mark, the byte 0x1A, that the other files have",
                _ => continue,
            };
            return Err(ImportError::CutShort { file: file.name.clone(), reason: reason.into() });
        }
        let mut sides = SideFiles::default();
        read_side_file(
            alt,
            ["ent_num", "alt_num", "alt_type", "alt_name", "alt_remarks"],
            &mut sides,
            |sides, cells| {
                let [entry, _, kind, name, remarks] = cells;
                let kind = match kind.as_str() {
                    "fka" => NameKind::Former,
                    _ if remarks.to_lowercase().contains("weak") => NameKind::WeakAlias,
                    _ => NameKind::Alias,
                };
                sides.details.entry(entry).or_default().aliases.push((kind, name));
            },
        )?;
        read_side_file(
            add,
            ["ent_num", "add_num", "address", "city", "country", "add_remarks"],
            &mut sides,
            |sides, cells| {
                let [entry, _, street, city, country, _] = cells;
                let details = sides.details.entry(entry).or_default();
                details.countries.extend(ofac_remarks::country(&country));
                let parts = Vec::from_iter([street, city].into_iter().filter(|part| !part.is_empty()));
                details.addresses.push((parts.join(", "), country));
            },
        )?;
        if let Some(comments) = comments {
            read_side_file(comments, ["ent_num", "remarks"], &mut sides, |sides, [entry, text]| {
                sides.comments.entry(entry).or_default().push_str(&text);
            })?;
        }
        let file = sdn.name;
        let rows = Rows::new(sdn.input, b',').map_err(|source| ImportError::Io { file: file.clone(), source })?;
        let warning = |other| format!("{other}: not imported, only {file} was; give its path to import it");
        let pending = Pending { warnings: ignored.iter().map(warning).collect(), ..Pending::default() };
        Ok(Self { file, comments_file, non_sdn, rows, sides, unread: false, pending })
    }

    fn entry(&mut self, mut cells: [String; COLUMNS.len()]) -> Result<Entry, Fault> {
        let [reference, .., remarks] = &mut cells;
        let details = self.sides.details.remove(reference.as_str()).unwrap_or_default();
        let continuation = self.sides.comments.remove(reference.as_str());
        if let Some(file) = &details.broken {
            let reason =
                format!("a row of {file} about this entry cannot be read, so importing the entry would lose data");
            return Err(Fault::row(reason).of(reference));
        }
        let length = remarks.chars().count();
        let (is_truncated, has_stale_continuation) = match &continuation {
            None => ((ofac_remarks::CUT_CHARS..=ofac_remarks::CUT_CHARS + 1).contains(&length), false),
            Some(_) => (false, remarks.len() < ofac_remarks::CUT_CHARS && remarks.ends_with('.')),
        };
        // OFAC cuts long remarks anywhere, even inside a number, so the continuation is appended directly. A separator
        // is added only if the remarks were already complete (`has_stale_continuation`).
        remarks.extend([if has_stale_continuation { "; " } else { "" }, continuation.as_deref().unwrap_or("")]);
        let mut party = party(&cells, &details, self.non_sdn, is_truncated)?;
        let file = &self.comments_file;
        if is_truncated {
            party.warn(format!(
                "remarks: cut off, so documents or aliases may be missing; put the {file} of the same day beside this file"
            ));
        } else if has_stale_continuation {
            party.warn(format!("remarks: complete, but {file} continues them; fetch both files again"));
        }
        party.finish(Format::OfacSdn, &self.file, self.rows.number(), &mut self.pending)
    }

    /// Checks that the other files hold nothing for entries that the main file lacks.
    fn end(&mut self) -> Result<(), ImportError> {
        let file = self.file.clone();
        if let Some(orphan) = self.sides.details.keys().next().filter(|_| !self.unread) {
            let reason = format!("the other files refer to entry {}, which is not in {file}", shown(orphan, 40));
            return Err(ImportError::Truncated { file, row: self.rows.number(), reason });
        }
        for orphan in std::mem::take(&mut self.sides.comments).keys() {
            let (comments, orphan) = (&self.comments_file, shown(orphan, 40));
            self.pending
                .warnings
                .push(format!("{comments}: entry {orphan} was not read from {file}; fetch both files again"));
        }
        Ok(())
    }
}

impl Entries<Lookout> for Ofac {
    fn place(&self) -> (String, u64) {
        (self.file.clone(), self.rows.number())
    }

    fn next_item(&mut self) -> Result<Option<Item>, ImportError> {
        if let Some(entry) = self.pending.entries.pop_front() {
            return Ok(Some(Item::Entry(entry)));
        }
        let Some(row) = next(&mut self.rows, &self.file, COLUMNS)? else {
            self.end()?;
            return Ok(self.sides.rejected.pop_front());
        };
        let item = match row {
            Ok(cells) => self.entry(cells).map(Item::Entry),
            Err(fault) => {
                match &fault.reference {
                    Some(reference) => drop(self.sides.details.remove(reference)),
                    None => self.unread = true,
                }
                Err(fault)
            }
        };
        Ok(Some(item.unwrap_or_else(|fault| fault.at(&self.file, self.rows.number()))))
    }

    fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.pending.warnings)
    }
}

/// The next row with its cells trimmed and null made empty; none at the end.
fn next<const N: usize>(
    rows: &mut Rows,
    file: &str,
    columns: [&str; N],
) -> Result<Option<Result<[String; N], Fault>>, ImportError> {
    let row = rows.find(|row| !row.as_ref().is_ok_and(tabular::is_blank)).transpose();
    let row = row.map_err(|source| ImportError::Io { file: file.into(), source })?;
    let Some(Record { number, cells, ended, flaw }) = row else { return Ok(None) };
    let truncated = |reason: &str| ImportError::Truncated { file: file.into(), row: number, reason: reason.into() };
    let rejected =
        |fault: Fault, cells: &[String]| Err(fault.of(cells.first().map_or("", |cell| cell.trim_matches(' '))));
    Ok(Some(match flaw {
        Some(Flaw::OpenQuote) => return Err(truncated("a quote never closes")),
        Some(Flaw::TooLong) => rejected(Fault::row(csv::too_long()), &cells),
        Some(Flaw::Undecodable { cell }) => {
            let fault = columns.get(cell).map(|column| Fault::new(column, "is not UTF-8"));
            rejected(fault.unwrap_or_else(|| Fault::row("is not UTF-8")), &cells)
        }
        None => {
            let count = cells.len();
            if count < N && !ended {
                return Err(truncated("the last row is incomplete"));
            }
            let text = |(at, cell): (usize, &String)| match cell.trim() {
                "-0-" => String::new(),
                // A blank at the cut between remarks and their continuation separates two words.
                _ if columns.get(at) == Some(&"remarks") => cell.clone(),
                text => text.replace(char::is_control, " "),
            };
            let cells: Vec<String> = cells.iter().enumerate().map(text).collect();
            let fault = || Fault::row(format!("has {count} cells, expected {N}"));
            <[String; N]>::try_from(cells).or_else(|cells| rejected(fault(), &cells))
        }
    }))
}

fn read_side_file<const N: usize>(
    source: Source,
    columns: [&str; N],
    sides: &mut SideFiles,
    mut take: impl FnMut(&mut SideFiles, [String; N]),
) -> Result<(), ImportError> {
    let file = source.name;
    let mut rows = Rows::new(source.input, b',').map_err(|source| ImportError::Io { file: file.clone(), source })?;
    while let Some(row) = next(&mut rows, &file, columns)? {
        match row {
            Ok(cells) => take(sides, cells),
            Err(fault) => {
                // The unreadable row could belong to any entry.
                let Some(reference) = &fault.reference else {
                    return Err(ImportError::Stray { file, row: rows.number(), reason: fault.reason });
                };
                sides.details.entry(reference.clone()).or_default().broken = Some(file.clone());
                sides.rejected.push_back(fault.at(&file, rows.number()));
            }
        }
    }
    Ok(())
}

fn party(
    cells: &[String; COLUMNS.len()],
    details: &Details,
    non_sdn: bool,
    is_truncated: bool,
) -> Result<Party, Fault> {
    let [reference, full, kind, program, title, call_sign, vessel_type, tonnage, grt, flag, owner, remarks] = cells;
    let subject = match kind.to_ascii_lowercase().as_str() {
        "individual" => SubjectKind::Person,
        "vessel" => SubjectKind::Vessel,
        "aircraft" => SubjectKind::Aircraft,
        "" => SubjectKind::Business,
        _ => return Err(Fault::new("type", "must be individual, vessel, aircraft or -0-").of(reference)),
    };
    let mut party = Party::new(reference, subject, self::title(non_sdn));
    program.split("] [").for_each(|code| party.program(code.trim_matches(['[', ']', ' '])));
    add_name(&mut party.lookout, NameKind::Primary, full);
    details.aliases.iter().for_each(|(kind, text)| add_name(&mut party.lookout, *kind, text));
    let remark_fields = [
        ("Title", title),
        ("Vessel type", vessel_type),
        ("Tonnage", tonnage),
        ("Gross registered tonnage", grt),
        ("Owner", owner),
    ];
    remark_fields.iter().for_each(|(label, text)| party.note(label, text));
    let (lookout, mut rest) = (&mut party.lookout, Vec::new());
    if !call_sign.is_empty() {
        lookout.registrations.push(Registration { kind: RegistrationKind::CallSign, number: call_sign.clone() });
    }
    lookout.countries.extend(ofac_remarks::country(flag).map(|code| Country { role: CountryRole::Flag, code }));
    ofac_remarks::read(remarks, is_truncated, lookout, &mut rest);
    let address = |code: &String| Country { role: CountryRole::Address, code: code.clone() };
    lookout.countries.extend(details.countries.iter().map(address));
    lookout.countries.sort();
    lookout.countries.dedup();
    party.note("", &rest.join("; "));
    details.addresses.iter().for_each(|(text, country)| party.address(text, country));
    // The last piece of cut remarks may be half a wallet's address.
    party.wallets_in(if is_truncated {
        remarks.rsplit_once(';').map_or("", |(whole, _)| whole)
    } else {
        remarks.as_str()
    });
    Ok(party)
}

/// Adds a name; a person's is written `FAMILY, Given`, and an aircraft's is often its registration mark.
pub(super) fn add_name(lookout: &mut Lookout, kind: NameKind, text: &str) {
    let person = lookout.subject == SubjectKind::Person;
    if lookout.subject == SubjectKind::Aircraft && is_mark(text) {
        ofac_numbers::add_registration(lookout, RegistrationKind::TailNumber, text);
    }
    let named = if person { name::family_first(kind, text) } else { name::whole(kind, text) };
    name::add(&mut lookout.names, named);
}

/// Whether a text is a registration mark of an aircraft.
pub(super) fn is_mark(text: &str) -> bool {
    let letters = text.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '-');
    letters && (4..=8).contains(&text.len()) && text.starts_with(|c: char| c.is_ascii_alphanumeric())
}
