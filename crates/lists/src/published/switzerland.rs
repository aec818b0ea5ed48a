//! Switzerland's consolidated list (SECO), XML. The file still contains de-listed parties, which are not imported.

use std::collections::BTreeSet;
use std::io::BufRead;

use cli_base::system::SystemClock;
use model::base::date::BirthDate;
use model::base::time::Clock;
use model::identity::country::code_of;
use model::records::lookout::{CountryRole, DocumentKind, NameKind, SubjectKind};
use xml::Node;

use super::dates;
use super::list::Parties;
use super::party::Party;
use crate::source::Source;
use crate::spill::Spill;
use crate::trees::trees;
use crate::{ImportError, prose};

pub const ROOT: &str = "swiss-sanctions-list";

/// The maximum number of parts read for one name, and of spelling variants read for one part.
const SPELLINGS_MAX: usize = 32;

/// What parties refer to by id. Places come after the parties.
#[derive(Default)]
struct Tables {
    programs: Spill<String>,
    /// The text and the country.
    places: Spill<(String, String)>,
}

pub fn open(mut source: Source, warnings: &mut Vec<String>) -> Result<Parties, ImportError> {
    let (file, second) = (source.name.clone(), source.again()?);
    let failed = move |source| ImportError::Io { file: second.name.clone(), source };
    let head = String::from_utf8_lossy(source.input.fill_buf().map_err(&failed)?);
    if head.split_once("list-type=").is_some_and(|(_, rest)| !rest.get(1..).is_some_and(|it| it.starts_with("whole"))) {
        let reason = "holds only changes, and would replace the whole list; download the overall list".into();
        return Err(ImportError::NotThisFormat { file, reason });
    }
    let today = SystemClock.now().rfc3339();
    let (mut tables, mut delisted) = (Tables::default(), 0_u64);
    for node in trees(file.clone(), source.input, ROOT, &["sanctions-program", "place", "target"]) {
        let node = node?;
        delisted += u64::from(is_delisted(&node, &today));
        tables.add(&node).map_err(&failed)?;
    }
    warnings.extend((delisted > 0).then(|| format!("{file}: de-listed parties are not imported ({delisted} in all)")));
    let targets = trees(file, second.input, ROOT, &["target"]).zip(1..);
    Ok(Box::new(targets.filter_map(move |(node, row)| match node {
        Ok(node) if is_delisted(&node, &today) => None,
        Ok(node) => Some(tables.party(&node).map(|party| (row, Ok(party))).map_err(&failed)),
        Err(error) => Some(Err(error)),
    })))
}

/// Whether a de-listing is in effect and no listing follows it. The file has the newest change first.
fn is_delisted(target: &Node, today: &str) -> bool {
    let date = |change: &Node| {
        let mut dates =
            ["effective-date", "publication-date", "enactment-date"].into_iter().map(|it| change.attribute(it));
        dates.find(|date| !date.is_empty()).map(str::to_string)
    };
    let changes = target.all("modification").map(|change| (change.attribute("modification-type"), date(change)));
    let changes =
        changes.filter(|(kind, date)| *kind == "listed" || *kind == "de-listed" && date.as_deref() <= Some(today));
    let latest = changes.reduce(|newest, other| if newest.1.is_some() && other.1 > newest.1 { other } else { newest });
    latest.is_some_and(|(kind, _)| kind == "de-listed")
}

fn country(node: &Node) -> String {
    let code = ["iso-code", "code"].into_iter().map(|name| node.attribute(name)).find(|code| !code.is_empty());
    code.map(str::to_uppercase).or_else(|| node.line()).unwrap_or_default()
}

impl Tables {
    fn add(&mut self, node: &Node) -> std::io::Result<()> {
        if node.name == "place" {
            let country = node.all("country").next();
            let parts = [node.value("location"), node.value("area"), country.and_then(Node::line)];
            let text = Vec::from_iter(parts.into_iter().flatten()).join(", ");
            return self.places.add(node.attribute("ssid"), &(text, country.map(self::country).unwrap_or_default()));
        }
        let key = node.all("program-key").min_by_key(|key| key.attribute("lang") != "eng").and_then(Node::line);
        let key = super::limits::shortened(key.unwrap_or_default(), 200);
        node.all("sanctions-set").try_for_each(|set| self.programs.add(set.attribute("ssid"), &key))
    }

    fn party(&self, target: &Node) -> std::io::Result<Party> {
        let body = target.children.iter().find(|it| matches!(it.name.as_str(), "individual" | "entity" | "object"));
        let body = body.unwrap_or(target);
        let subject = match (body.name.as_str(), body.attribute("object-type")) {
            ("entity", _) => SubjectKind::Business,
            ("object", "aircraft") => SubjectKind::Aircraft,
            ("object", _) => SubjectKind::Vessel,
            _ => SubjectKind::Person,
        };
        let mut party = Party::new(target.attribute("ssid"), subject, "Swiss sanctions");
        for set in target.all("sanctions-set-id").filter_map(Node::line) {
            party.program(&self.programs.last(&set)?.unwrap_or_default());
        }
        party.sex(body.attribute("sex"));
        let mut identities = body.at(&["identity"]);
        identities.sort_by_key(|identity| identity.attribute("main") != "true");
        for node in identities.into_iter().flat_map(|identity| &identity.children) {
            self.detail(&mut party, node)?;
        }
        for text in body.all("other-information").chain(body.all("justification")).filter_map(Node::line) {
            if subject == SubjectKind::Vessel && text.starts_with("IMO") {
                let digits = text.split(|c: char| !c.is_ascii_digit()).find(|digits| digits.len() == 7);
                party.registration(model::records::lookout::RegistrationKind::Imo, digits.unwrap_or(""));
            }
            party.prose(&text);
        }
        Ok(party)
    }

    fn detail(&self, party: &mut Party, node: &Node) -> std::io::Result<()> {
        let (place, place_country) = self.places.last(node.attribute("place-id"))?.unwrap_or_default();
        match node.name.as_str() {
            "name" => name(party, node),
            "nationality" => node.all("country").for_each(|it| party.country(CountryRole::Nationality, &country(it))),
            "day-month-year" => {
                let [year, month, day] = ["year", "month", "day"].map(|part| node.attribute(part));
                let date = dates::from_parts(year, month, day).map(|from| BirthDate { from, to: None, circa: false });
                party.birth_date(&format!("{year}-{month}-{day}"), date);
            }
            "place-of-birth" => party.birth_place(&place),
            "address" => {
                party.country(CountryRole::Address, &place_country);
                let parts =
                    ["c-o", "address-details", "p-o-box", "zip-code"].into_iter().filter_map(|it| node.value(it));
                let place = Some(place).filter(|place| !place.is_empty() && code_of(place).is_none());
                party.address(&Vec::from_iter(parts.chain(place)).join(", "), "");
            }
            "identification-document" => {
                let kind = match node.attribute("document-type") {
                    "id-card" => DocumentKind::NationalId,
                    other => prose::kind_of(&other.replace('-', " ")).unwrap_or(DocumentKind::Other),
                };
                let issuer = node.all("issuer").next().map(country).unwrap_or_default();
                party.documents(kind, &node.value("number").unwrap_or_default(), &issuer, None);
            }
            _ => {}
        }
        Ok(())
    }
}

/// Adds a name as written, and once for each language and script in which its parts have variants.
fn name(party: &mut Party, node: &Node) {
    let mut kind = match node.attribute("name-type") {
        "primary-name" => NameKind::Primary,
        _ if node.attribute("quality") == "low" => NameKind::WeakAlias,
        "formerly-known-as" => NameKind::Former,
        _ => NameKind::Alias,
    };
    let mut parts = node.at(&["name-part"]);
    parts.retain(|part| part.attribute("name-part-type") != "title");
    parts.sort_by_key(|part| {
        (part.attribute("name-part-type") != "given-name", part.attribute("order").parse::<u8>().ok())
    });
    // A part may have several variants in one language, which are told apart by their position.
    let variants = |part: &Node| {
        let all = Vec::from_iter(part.all("spelling-variant").take(SPELLINGS_MAX));
        let style = |it: &Node| format!("{} {}", it.attribute("script"), it.attribute("lang"));
        let earlier = |at: usize| all[..at].iter().filter(|other| style(other) == style(all[at])).count();
        Vec::from_iter((0..all.len()).filter_map(|at| Some(((style(all[at]), earlier(at)), all[at].line()?))))
    };
    let parts = Vec::from_iter(parts.into_iter().take(SPELLINGS_MAX).map(|part| (part, variants(part))));
    let spellings = BTreeSet::from_iter(parts.iter().flat_map(|(_, variants)| variants).map(|(style, _)| style));
    for spelling in std::iter::once(None).chain(spellings.into_iter().map(Some)) {
        let (mut given, mut family) = (Vec::new(), Vec::new());
        for (part, variants) in &parts {
            let exact = variants.iter().find(|(style, _)| Some(style) == spelling);
            let similar = || variants.iter().find(|((style, _), _)| Some(style) == spelling.map(|it| &it.0));
            let text = exact.or_else(similar).map(|(_, text)| text.clone()).or_else(|| part.value("value"));
            if part.attribute("name-part-type") == "family-name" { &mut family } else { &mut given }.extend(text);
        }
        party.name_parts(kind, &given.join(" "), &family.join(" "));
        if kind == NameKind::Primary {
            kind = NameKind::Alias;
        }
    }
}
