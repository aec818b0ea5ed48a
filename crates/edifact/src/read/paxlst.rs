//! Reads a PAXLST: a header, then one group of segments for each traveller.

use super::draft::Draft;
use super::route;
use crate::date::number;
use crate::syntax::{Segment, dates};
use crate::{Action, Address, Document, ListKind, ReadError, Role, Traveller};

pub fn read(mut draft: Draft, body: &[Segment]) -> Result<Draft, ReadError> {
    let body = first_list(&mut draft, body);
    let Groups { header, travellers, open } = groups(body);
    header.iter().for_each(|segment| read_header(&mut draft, segment));
    draft.manifest.legs = route::legs(&header, &mut |problem| draft.warn(problem))?;
    for (index, group) in travellers.iter().enumerate() {
        let mut traveller = read_traveller(&mut draft, group);
        if let Some(cut) = draft.cut.as_ref().filter(|_| open && index + 1 == travellers.len()) {
            traveller.flag(cut.clone());
        }
        draft.add(traveller)?;
    }
    Ok(draft)
}

/// The segments before a second list, if one starts. If the boundary between two messages was lost, the travellers of
/// the second must not get the flight or action of the first.
fn first_list<'a, 'b>(draft: &mut Draft, body: &'a [Segment<'b>]) -> &'a [Segment<'b>] {
    let (mut seen_bgm, mut seen_flight, mut seen_traveller) = (false, false, false);
    for (at, segment) in body.iter().enumerate() {
        if (segment.tag == "BGM" && (seen_bgm || seen_traveller)) || (segment.tag == "TDT" && seen_traveller) {
            draft.cut = Some(segment.problem("another list starts here without UNH; it was not read"));
            return &body[..at];
        }
        seen_bgm |= segment.tag == "BGM";
        seen_flight |= segment.tag == "TDT";
        seen_traveller |= seen_flight && segment.tag == "NAD" && segment.qualifier() != "MS";
    }
    if let Some(first) = body.first().filter(|_| !seen_bgm) {
        draft.warn(first.problem("BGM is missing; the message is read as a list of passengers to add"));
    }
    body
}

#[derive(Default)]
struct Groups<'a> {
    header: Vec<Segment<'a>>,
    travellers: Vec<Vec<Segment<'a>>>,
    /// The last traveller's group may continue.
    open: bool,
}

fn groups<'a>(body: &[Segment<'a>]) -> Groups<'a> {
    let mut groups = Groups::default();
    let (mut has_sex, mut has_birth, mut previous) = (false, false, "");
    for segment in body {
        let qualifier = segment.qualifier();
        let (sex, birth) = (segment.tag == "ATT" && qualifier == "2", segment.tag == "DTM" && qualifier == "329");
        let starts = match segment.tag {
            "NAD" => qualifier != "MS" || !groups.travellers.is_empty(),
            // The remaining cases are travellers whose NAD is damaged or lost.
            _ if Role::from_code(&qualifier).is_some() && !segment.text(4, 0).is_empty() => true,
            "" => segment.raw.starts_with("NAD"),
            _ if !groups.open => sex || birth || matches!(segment.tag, "DOC" | "NAT"),
            _ => ((sex && has_sex) || (birth && has_birth)) && segment.raw != previous,
        };
        if starts {
            groups.travellers.push(Vec::new());
        }
        (has_sex, has_birth, previous) = (sex || (has_sex && !starts), birth || (has_birth && !starts), segment.raw);
        groups.open = starts || (groups.open && !matches!(segment.tag, "CNT" | "TDT" | "BGM"));
        groups.travellers.last_mut().filter(|_| groups.open).unwrap_or(&mut groups.header).push(*segment);
    }
    groups
}

fn read_header(draft: &mut Draft, segment: &Segment) {
    if let Some(damage) = segment.damage() {
        draft.warn(damage);
    }
    match (segment.tag, segment.qualifier().as_str()) {
        ("BGM", list) => {
            let list = ListKind::from_code(list);
            let action = list.and_then(|list| action(list, &segment.code(2, 0)));
            if action.is_none() {
                draft.warn(segment.problem("unknown code; the message is read as a list of travellers to add"));
            }
            (draft.manifest.list, draft.manifest.action) = (list.unwrap_or_default(), action.unwrap_or_default());
        }
        ("RFF", "TN") => {
            let revision = segment.components(1).skip(2).filter(|part| !part.is_empty()).last();
            draft.manifest.transaction = segment.text(1, 1);
            draft.manifest.revision = revision.as_deref().and_then(number);
            if revision.is_some() && draft.manifest.revision.is_none() {
                draft.warn(segment.problem("the revision is not a number"));
            }
        }
        ("CNT", "41" | "42") => match number::<u32>(&segment.code(1, 1)).or_else(|| number(&segment.code(2, 0))) {
            Some(count) => draft.manifest.total = Some(count.saturating_add(draft.manifest.total.unwrap_or(0))),
            None => draft.warn(segment.problem("the total is not a number")),
        },
        _ => {}
    }
}

fn action(list: ListKind, code: &str) -> Option<Action> {
    Some(match (list, code) {
        (_, "" | "A" | "B" | "C" | "D" | "E" | "F") | (ListKind::MasterCrew, "G") => Action::Add,
        (_, "CP" | "BC" | "CC" | "EC" | "FC") | (ListKind::MasterCrew, "I") => Action::Change,
        (_, "RP") | (ListKind::MasterCrew, "H") => Action::Remove,
        (_, "XR") => Action::CancelReservation,
        (_, "CL") => Action::Close,
        (_, "CLOB") => Action::CloseOnBoard,
        (_, "CLNB") => Action::CloseNotOnBoard,
        (_, "XF") => Action::CancelFlight,
        (_, "CF") => Action::ChangeFlight,
        _ => return None,
    })
}

/// `group` is not empty.
fn read_traveller(draft: &mut Draft, group: &[Segment]) -> Traveller {
    let mut traveller = read_name(draft, &group[0]);
    let mut in_document = false;
    for segment in group {
        let qualifier = segment.qualifier();
        let elements = match (segment.tag, qualifier.as_str()) {
            ("DTM" | "RFF", _) => 1,
            ("NAT" | "DOC" | "GEI", _) | ("LOC", "22" | "178" | "179") => 2,
            ("ATT" | "MEA", _) => 3,
            _ => 9,
        };
        let surplus =
            || segment.has_values_after(elements).then(|| segment.problem("the segment has too many elements"));
        if let Some(problem) = segment.damage().or_else(surplus) {
            traveller.flag(problem);
        }
        match (segment.tag, qualifier.as_str(), traveller.documents.last_mut().filter(|_| in_document)) {
            ("DOC", ..) if segment.code(2, 0).is_empty() => {
                in_document = false;
                traveller.flag(segment.problem("the document has no number"));
            }
            ("DOC", ..) => {
                let document = Document { kind: qualifier, number: segment.code(2, 0), ..Document::default() };
                in_document = traveller.add_document(segment, document);
            }
            ("DTM", "36", Some(document)) => {
                document.expiry = dates::year_first(&segment.code(1, 1), dates::HORIZON).filter(|date| date.day > 0);
                if document.expiry.is_none() {
                    draft.warn(segment.problem("the date of expiry is not a valid YYMMDD"));
                }
            }
            // A second LOC+91 may name the city of issue, which has no code.
            ("LOC", "91", Some(document)) if document.issuer.is_empty() => document.issuer = segment.code(2, 0),
            ("LOC", "91", Some(document)) if ["", &document.issuer].contains(&segment.code(2, 0).as_str()) => {}
            ("DTM", "36", _) | ("LOC", "91", _) => traveller.flag(segment.problem("this belongs to no document")),
            _ => read_detail(draft, &mut traveller, segment, &qualifier),
        }
    }
    traveller
}

fn read_name(draft: &Draft, segment: &Segment) -> Traveller {
    let role = Role::from_code(&segment.qualifier());
    let crew = matches!(draft.manifest.list, ListKind::Crew | ListKind::MasterCrew);
    let address = Address {
        street: segment.joined(5, 0),
        city: segment.text(6, 0),
        region: segment.joined(7, 0),
        postcode: segment.text(8, 0),
        country: segment.code(9, 0),
    };
    let mut traveller = Traveller {
        segment: segment.number,
        role: role.unwrap_or(if crew { Role::Crew } else { Role::Passenger }),
        surname: segment.text(4, 0),
        given: segment.joined(4, 1),
        address: (address != Address::default()).then_some(address),
        ..Traveller::default()
    };
    let bare_reference = segment.qualifier() == "ZZZ" && draft.manifest.action.allows_bare_references();
    if segment.tag != "NAD" {
        traveller.flag(segment.problem("a traveller starts here without NAD"));
    } else if role.is_none() && !bare_reference {
        traveller.flag(segment.problem("the qualifier is not FL, FM, DDU or DDT"));
    }
    traveller
}

fn read_detail(draft: &mut Draft, traveller: &mut Traveller, segment: &Segment, qualifier: &str) {
    match (segment.tag, qualifier) {
        ("ATT", "2") => traveller.sex = draft.sex(segment, &segment.code(3, 0)),
        ("DTM", "329") => {
            let latest = draft.latest_birth();
            traveller.birth = dates::year_first(&segment.code(1, 1), latest).filter(|birth| *birth <= latest);
            if traveller.birth.is_none() {
                traveller.flag(segment.problem("the date of birth is not a valid YYMMDD in the past"));
            }
        }
        ("NAT", _) if traveller.nationality.is_empty() => traveller.nationality = segment.code(2, 0),
        ("NAT", _) => draft.warn(segment.problem("only the first nationality is kept")),
        ("GEI", "4") => match segment.code(2, 0).as_str() {
            "173" => traveller.verified = Some(true),
            "174" => traveller.verified = Some(false),
            _ => {}
        },
        ("LOC", "22") => traveller.clearance = segment.code(2, 0),
        ("LOC", "174") => traveller.residence = segment.code(2, 0),
        ("LOC", "178") => traveller.embarkation = segment.code(2, 0),
        ("LOC", "179") => traveller.destination = segment.code(2, 0),
        ("LOC", "180") => {
            let parts: Vec<String> = segment.elements().skip(2).flatten().filter(|part| !part.is_empty()).collect();
            traveller.birthplace = parts.join(" ");
        }
        ("RFF", "AVF") => traveller.locator = segment.code(1, 1),
        ("RFF", "ABO") if traveller.reference.is_empty() => traveller.reference = segment.text(1, 1),
        ("RFF", "ABO") if traveller.reference != segment.text(1, 1) => {
            traveller.flag(segment.problem("a second passenger reference; a NAD may be missing"));
        }
        ("RFF", "SEA") => traveller.seat = segment.code(1, 1),
        _ => {}
    }
}
