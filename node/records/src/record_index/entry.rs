//! What is indexed of each kind of record.

use model::access::labels::Labels;
use model::base::codec;
use model::base::date::BirthDate;
use model::identity::ssn;
use model::keys::seal::{Keyring, Scope};
use model::records::addresses;
use model::records::case::{Case, CaseState, Details, Person};
use model::records::crossing::Crossing;
use model::records::lookout::Lookout;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::records::subject::SubjectRecord;
use model::records::travel_document::TravelDocument;
use model::screening::manifest::Passenger;
use node_core::records::{Records, crypto_error};
use node_core::runtime::error::ApiError;
use search::Tables;
use search::records::{Entry, Key, names, words};

/// Of lookouts only the addresses are indexed here. Their names have an index of their own.
pub fn is_indexed(kind: RecordKind) -> bool {
    kind.is_searchable()
}

/// The keyed token of a text. The prefix keeps it apart from the blocking keys that are stored with records.
pub fn key(ring: &Keyring, text: &str) -> Key {
    let token = ring.clue(&format!("index {text}")).0;
    Key::from_be_bytes(std::array::from_fn(|at| token[at]))
}

/// The token of a word of an address, which is kept apart from those of narratives.
pub fn address_key(ring: &Keyring, text: &str) -> Key {
    key(ring, &format!("address {text}"))
}

/// The index entry of a record; None if the record has nothing to search by.
pub fn of(record: &StoredRecord, records: &Records, tables: &Tables) -> Result<Option<Entry>, ApiError> {
    let header = &record.header;
    let content = match header.kind {
        _ if header.state != RecordState::Active => return Ok(None),
        RecordKind::Lookout => {
            let plain = records.keys().open(Scope::Record(header.dataset, header.id), &record.sealed);
            let plain = plain.map_err(|error| crypto_error(&format!("record {}", header.id), &error))?;
            if !may_have_address(&plain) {
                return Ok(None);
            }
            let lookout = codec::decode::<Lookout>(&plain)
                .map_err(|error| ApiError::Internal(format!("record {}: {error}", header.id)))?;
            Content { addresses: lookout_addresses(&lookout), ..Content::default() }
        }
        RecordKind::Subject => {
            let subject: SubjectRecord = records.decrypt_as(record)?;
            Content {
                texts: subject_texts(&subject),
                addresses: subject_addresses(&subject),
                ..Content::of(subject.likeness())
            }
        }
        RecordKind::TravelDocument => Content::of(records.decrypt_as::<TravelDocument>(record)?.likeness()),
        RecordKind::Crossing => {
            let Crossing { name, birth_date, .. } = records.decrypt_as(record)?;
            Content { names: Vec::from_iter(name), birth_dates: Vec::from_iter(birth_date), ..Content::default() }
        }
        RecordKind::Manifest => Content::of_people(records.decrypt_as::<Passenger>(record)?.traveller().people()),
        kind if kind.is_case() => match records.decrypt_as::<Case>(record)? {
            Case { state: CaseState::Void, .. } => return Ok(None),
            case => Content { texts: case_texts(&case), ..Content::of_people(case.people) },
        },
        _ => return Ok(None),
    };
    let (ring, mut keys) = (records.keys().ring(), Vec::new());
    let keyed = |text: &str| key(&ring, text);
    content.names.iter().for_each(|name| names::keys(name, tables, &keyed, &mut keys));
    content.texts.iter().for_each(|text| words::keys(text, &keyed, &mut keys));
    content.addresses.iter().for_each(|text| words::keys(text, &|word| address_key(&ring, word), &mut keys));
    if keys.is_empty() {
        return Ok(None);
    }
    keys.extend(content.birth_dates.iter().flat_map(|date| names::birth(*date, &keyed).0).map(|(key, _)| key));
    keys.sort_unstable();
    keys.dedup();
    let (labels, list) = (Labels::of(header), model::access::lists::of(header).cloned());
    Ok(Some(Entry { id: header.id, kind: header.kind, labels, list, created: header.created.at, keys }))
}

#[derive(Default)]
struct Content {
    names: Vec<String>,
    birth_dates: Vec<BirthDate>,
    texts: Vec<String>,
    addresses: Vec<String>,
}

impl Content {
    fn of(Lookout { names, birth_dates, .. }: Lookout) -> Self {
        let names = names.into_iter().flat_map(|name| std::iter::once(name.full).chain(name.original)).collect();
        Self { names, birth_dates, ..Self::default() }
    }

    fn of_people(people: Vec<Person>) -> Self {
        let birth_dates = people.iter().filter_map(|person| person.birth_date).collect();
        Self { names: people.into_iter().map(|person| person.name).collect(), birth_dates, ..Self::default() }
    }
}

/// Whether an encoded lookout contains the label of an address. If not, it need not be decoded.
fn may_have_address(encoded: &[u8]) -> bool {
    let label = addresses::note("");
    let label = label.as_bytes();
    // The first byte is compared apart, which spares a call at nearly every position.
    encoded.windows(label.len()).any(|window| window.first() == label.first() && window == label)
}

/// The addresses of a lookout, as they are searched.
pub fn lookout_addresses(lookout: &Lookout) -> Vec<String> {
    addresses::in_remarks(lookout.remarks.as_deref().unwrap_or_default()).map(ssn::guarded_text).collect()
}

/// The addresses of a subject record, as they are searched.
pub fn subject_addresses(subject: &SubjectRecord) -> Vec<String> {
    masked(addresses::of_subject(subject).iter())
}

/// The prose of a subject record.
pub fn subject_texts(subject: &SubjectRecord) -> Vec<String> {
    let narratives = subject.narratives.iter().map(|it| &it.text);
    masked(narratives.chain(subject.violations.iter().map(|it| &it.text)).chain(&subject.remarks))
}

/// The prose that every reader of a whole case sees. So it has no log entry about another record, which may be hidden, and
/// not the reason for a referral, which may stem from a hidden lookout.
pub fn case_texts(case: &Case) -> Vec<String> {
    let details = match &case.details {
        Details::Moir(moir) => vec![&moir.narrative],
        Details::Warning(warning) => vec![&warning.text],
        Details::Redress(redress) => vec![&redress.statement],
        Details::Seizure(seizure) => seizure.items.iter().map(|item| &item.description).collect(),
        Details::Secondary(_) | Details::Cmir(_) | Details::I94(_) | Details::Check(_) => Vec::new(),
    };
    masked(details.into_iter().chain(case.log.iter().filter(|entry| entry.record.is_none()).map(|entry| &entry.text)))
}

/// The non-empty texts with Social Security numbers masked, so that a search cannot confirm a guessed one.
fn masked<'a>(texts: impl Iterator<Item = &'a String>) -> Vec<String> {
    texts.filter(|text| !text.is_empty()).map(|text| ssn::guarded_text(text)).collect()
}

#[cfg(test)]
mod tests {
    use model::records::lookout::{Action, SubjectKind};

    use super::*;

    #[test]
    fn the_encoded_form_tells_whether_a_lookout_has_an_address() {
        let address = addresses::note("12 Quill Road");
        let later = format!("Call first; {address}");
        for (remarks, expected) in
            [(None, false), (Some("Armed"), false), (Some(address.as_str()), true), (Some(later.as_str()), true)]
        {
            let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "A test");
            lookout.remarks = remarks.map(str::to_string);
            assert_eq!(lookout_addresses(&lookout).len(), usize::from(expected), "{remarks:?}");
            assert_eq!(may_have_address(&codec::encode(&lookout).expect("encodes")), expected, "{remarks:?}");
        }
    }
}
