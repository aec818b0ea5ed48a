//! Recognises a message, and streams its sections and persons.

use std::collections::BTreeSet;

use xml::{Node, Trees};

use crate::fields::{Fields, is_named, short};
use crate::person::Identity;
use crate::{Action, Error, Journey, Kind, Notice, Traveller, cancellation, eapis, enoad};

/// The size limit of a message. A passenger with every field of eNOAD takes about 2 kB.
pub const BYTES_MAX: usize = 24 << 20;
/// The size limit of one person or section.
pub(crate) const TREE_BYTES_MAX: usize = 1 << 20;
/// The API's limit for one manifest.
pub(crate) const TRAVELLERS_MAX: usize = 10_000;
/// The limit on what is read of all travellers, so that it fits one call of the API.
const DATA_BYTES_MAX: usize = 4_000_000;
/// More than the API's encoding adds to a value.
const FRAMING_BYTES: usize = 4;
const WARNINGS_MAX: usize = 50;
const PROBLEMS_MAX: usize = 8;

/// How a format arranges a notice.
pub(crate) struct Layout {
    pub kind: Kind,
    /// The root, then the lists of persons.
    pub containers: &'static [&'static str],
    /// The elements that describe the journey.
    pub sections: &'static [&'static str],
    pub id: Option<&'static str>,
    pub crew: &'static str,
    pub passenger: &'static str,
    pub identity: Identity,
    /// How the names of a person's other elements begin.
    pub other_fields: &'static [&'static str],
    /// Reads the sections, and adds warnings.
    pub journey: fn(&mut Fields, &mut Vec<String>) -> Journey,
    /// Reads what a person has besides the identity.
    pub details: fn(&mut Fields, &mut Traveller),
}

impl Layout {
    /// Whether only a person has such a field.
    fn marks_person(&self, field: &str) -> bool {
        [self.identity.surname, self.identity.birth_date].iter().any(|it| it.eq_ignore_ascii_case(field))
    }

    fn knows(&self, field: &Node) -> bool {
        let Identity { surname, first_name, middle_name, birth_date, sex, nationality } = self.identity;
        let begins = |start: &&str| field.name.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start));
        [surname, first_name, middle_name, birth_date, sex].iter().chain(nationality).any(|it| is_named(field, it))
            || self.other_fields.iter().any(begins)
    }
}

/// The kind of a message, by its root element.
pub fn recognise(message: &[u8]) -> Option<Kind> {
    match xml::root(xml::decoded(message))?.to_ascii_uppercase().as_str() {
        "NOTICE" => Some(Kind::Enoad),
        "MANIFEST" => Some(Kind::Eapis),
        "CANCELLATION" => Some(Kind::Cancellation),
        _ => None,
    }
}

/// Reads a message of any [`Kind`].
pub fn read(message: &[u8]) -> Result<Notice, Error> {
    if message.len() > BYTES_MAX {
        return Err(Error::field("message", format!("is larger than {} MiB", BYTES_MAX >> 20)));
    }
    match recognise(message) {
        Some(Kind::Enoad) => read_notice(&enoad::LAYOUT, message),
        Some(Kind::Eapis) => read_notice(&eapis::LAYOUT, message),
        Some(Kind::Cancellation) => cancellation::read(message),
        None => Err(Error::field("root element", "must be NOTICE (eNOAD), Manifest (eAPIS) or Cancellation")),
    }
}

fn read_notice(layout: &Layout, message: &[u8]) -> Result<Notice, Error> {
    let mut trees = Trees::within(xml::decoded(message), layout.containers, TREE_BYTES_MAX);
    let (mut head, mut persons) = (Node::default(), Persons::default());
    while let Some(tree) = trees.next().transpose()? {
        if layout.marks_person(&tree.name) {
            return Err(Error::field(tree.name, format!("is outside any {} or {}", layout.crew, layout.passenger)));
        }
        persons.find(layout, &tree, trees.depth() > 1)?;
        if let Some(section) = layout.sections.iter().find(|it| is_named(&tree, it)) {
            if head.children.iter().any(|it| is_named(it, section)) {
                return Err(Error::field(*section, "is given twice; send one notice in each message"));
            }
            head.children.push(tree);
        }
    }
    let (mut fields, mut warnings) = (Fields::of(&head), Vec::new());
    let journey = (layout.journey)(&mut fields, &mut warnings);
    let id = layout.id.map(|path| fields.text(path)).unwrap_or_default();
    fields.finish()?;
    if persons.travellers.is_empty() {
        return Err(Error::field(layout.crew, "is missing; the notice names nobody"));
    }
    warnings.extend(persons.unknown.iter().map(|name| format!("{name}: is no field of a person, and was not read")));
    Ok(Notice { kind: layout.kind, action: Action::List, id, journey, travellers: persons.travellers, warnings })
}

/// The persons that were found so far.
#[derive(Default)]
struct Persons {
    travellers: Vec<Traveller>,
    bytes: usize,
    /// The names of their elements that the format does not have.
    unknown: BTreeSet<String>,
}

impl Persons {
    /// Takes whatever is in a list or has a person's fields, so that a wrong name or nesting hides nobody.
    fn find(&mut self, layout: &Layout, node: &Node, is_in_list: bool) -> Result<(), Error> {
        let is_declared = is_named(node, layout.crew) || is_named(node, layout.passenger);
        let has_fields = node.children.iter().any(|it| layout.marks_person(&it.name))
            || node.attributes.iter().any(|(name, _)| layout.marks_person(name));
        if ((is_declared || is_in_list) && has_text(node)) || has_fields {
            let mut fields = Fields::of(node);
            if !is_declared {
                fields.fault(&short(&node.name), "is not the element of a passenger or a member of the crew");
            }
            self.add(layout, node, fields)?;
        }
        node.children.iter().try_for_each(|child| self.find(layout, child, false))
    }

    fn add(&mut self, layout: &Layout, node: &Node, mut fields: Fields) -> Result<(), Error> {
        let mut traveller = Traveller { is_crew: is_named(node, layout.crew), ..layout.identity.read(&mut fields) };
        (layout.details)(&mut fields, &mut traveller);
        traveller.documents.sort_by_key(|it| it.kind != "passport");
        let number = self.travellers.len() + 1;
        let problems = fields.faults.iter().map(|(path, cause)| format!("person {number}: {path}: {cause}"));
        traveller.problems = problems.take(PROBLEMS_MAX).collect();
        for field in node.children.iter().filter(|it| !layout.knows(it) && has_text(it)) {
            if self.unknown.len() < WARNINGS_MAX {
                self.unknown.insert(short(&field.name));
            }
        }
        self.bytes += bytes_of(&traveller);
        if number > TRAVELLERS_MAX || self.bytes > DATA_BYTES_MAX {
            let cause = format!("a notice may have {TRAVELLERS_MAX} persons with 4 MB of data; send it in parts");
            return Err(Error::field(format!("person {number}"), cause));
        }
        self.travellers.push(traveller);
        Ok(())
    }
}

fn has_text(node: &Node) -> bool {
    !node.text.trim().is_empty() || node.children.iter().any(has_text)
}

/// At least the size of a traveller in the API.
fn bytes_of(it: &Traveller) -> usize {
    let identity = [&it.surname, &it.given_names, &it.birth_date, &it.sex, &it.nationality, &it.residence];
    let trip = [&it.locator, &it.cabin, &it.embarkation, &it.debarkation, &it.address];
    let documents = it.documents.iter().flat_map(|it| [&it.number, &it.country, &it.expires]);
    let values = identity.into_iter().chain(trip).chain(documents).chain(&it.other_names).chain(&it.problems);
    // The role and the kinds of the documents are short codes.
    values.map(|value| value.len() + FRAMING_BYTES).sum::<usize>() + 16 * (1 + it.documents.len())
}
