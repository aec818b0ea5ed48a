//! Finds the secondary inspections and manifest entries that name a lookout. Neither is indexed by lookout, so the
//! candidates are those that share a key with its subject.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::base::ids::RecordId;
use model::base::limits::PASSAGES_MAX;
use model::records::case::CaseKey;
use model::records::crossing::Way;
use model::records::lookout::Lookout;
use model::screening::manifest::{Listing, Passenger};
use model::screening::primary::Cause;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::manifests::{APIS, Opened};

use super::answer::{Gaps, may_show};
use super::{lacks_birth_date, lacks_dataset};
use crate::inquiries::InquiryService;

const OLDER_CASES: &str = "older secondary inspections: too many cases share this name or a number";
const OLDER_ENTRIES: &str = "older passenger lists: there are too many entries to search";
const NO_MANIFESTS: &str = "passenger lists: your account cannot see their hits";
const OTHER_SPELLINGS: &str =
    "decided hits on passenger lists that spell the name differently: the lookout has no full date of birth";

/// The case keys of a lookout's documents and whole names.
fn keys(lookout: &Lookout) -> Vec<CaseKey> {
    let documents = lookout.documents.iter().flat_map(|document| Way::document(&document.number));
    let names = lookout.names.iter().filter_map(|name| CaseKey::name(&name.full));
    documents.map(|way| CaseKey::traveller(&way)).chain(names).collect()
}

/// The inspections whose matches the caller may read, and that have the lookout among them.
pub(super) async fn inspections(
    inquiries: &InquiryService,
    viewer: &Admitted,
    id: RecordId,
    lookout: &Lookout,
    gaps: &mut Gaps,
) -> Result<Vec<SeenCase>, ApiError> {
    let keys = keys(lookout);
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let mut walk = inquiries.case_reader.walk_cases(viewer, &keys, (None, None));
    let (mut found, mut candidates) = (Vec::new(), BTreeSet::new());
    while let Some(seen) = walk.next().await? {
        if candidates.len() == PASSAGES_MAX {
            gaps.add_if(true, OLDER_CASES);
            break;
        }
        let has_lookout = !seen.result_only && seen.case.matches.iter().any(|it| it.lookout == id);
        if candidates.insert(seen.header.id) && has_lookout && seen.inspection().is_some() {
            found.push(seen);
        }
    }
    Ok(found)
}

/// The manifest entries with a finding from the lookout, each with its causes.
pub(super) async fn passengers(
    inquiries: &InquiryService,
    viewer: &Admitted,
    id: RecordId,
    lookout: &Lookout,
    gaps: &mut Gaps,
) -> Result<Vec<(Opened<Passenger>, BTreeSet<Cause>)>, ApiError> {
    let manifests = &inquiries.manifests;
    if !manifests.has_flights().await? {
        return Ok(Vec::new());
    }
    let sees_hits = manifests.as_lane_officer(viewer).is_some() && !lacks_dataset(viewer, APIS);
    let Some(reader) = inquiries.gate.with_function(viewer, Function::ManifestView).filter(|_| sees_hits) else {
        gaps.add_if(true, NO_MANIFESTS);
        return Ok(Vec::new());
    };
    gaps.add_if(lacks_birth_date(lookout), OTHER_SPELLINGS);
    let mut person_keys = keys(lookout);
    person_keys.extend(lookout.birth_dates.iter().map(|date| CaseKey::traveller(&Way::Born(date.to_string()))));
    let person_keys = Vec::from_iter(person_keys.into_iter().map(|key| Listing::Person(key).key()));
    let (mut found, mut known) = (Vec::new(), BTreeSet::new());
    // Also search the queue of undecided hits, to find travellers who share no key with the lookout.
    for listed in [person_keys, vec![Listing::Hits.key()]] {
        if listed.is_empty() {
            continue;
        }
        let (mut walk, mut candidates) = (inquiries.case_reader.walk_cases(&reader, &listed, (None, None)), 0);
        while let Some(row) = walk.next_row().await? {
            let record = walk.record(row).await?;
            let Some(entry) = manifests.see_apis_record::<Passenger>(&reader, record)? else { continue };
            if !may_show(viewer, &entry.header) {
                continue;
            }
            candidates += 1;
            if candidates > PASSAGES_MAX {
                gaps.add_if(true, OLDER_ENTRIES);
                break;
            }
            let findings = &entry.body.vetting.screening.findings;
            let causes = BTreeSet::from_iter(findings.iter().filter(|it| it.lookout == Some(id)).map(|it| it.cause));
            if !causes.is_empty() && known.insert(entry.header.id) {
                found.push((entry, causes));
            }
        }
    }
    Ok(found)
}
