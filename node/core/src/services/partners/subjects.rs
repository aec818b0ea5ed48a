//! What partners are told about a party. Scans, social security numbers and enhanced documents (F55) are never sent.

use model::access::function::Function;
use model::base::error::Invalid;
use model::base::limits::TRAVELLERS_MAX;
use model::identity::birth_date::is_impossible;
use model::identity::licence::is_enhanced_barcode;
use model::identity::number::normalise_number;
use model::identity::ssn;
use model::records::crossing::is_enhanced;
use model::records::lookout::{DocumentKind, bounded};
use proto::v1 as message;
use search::presented::{Input, Presented, Probe};
use tokio::time::{Instant, timeout};

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::crossings::padding::Tick;
use crate::services::partners::consult::Consultations;
use crate::services::partners::follow::concerns_partners;
use crate::services::partners::stored::{Query, SubjectDigest};
use crate::services::requests::{TICK, tick_after};

/// The most subjects in one query. A traveller's details can be read in several ways, and each reading is a subject.
const SUBJECTS_MAX: usize = 4 * TRAVELLERS_MAX;
/// The countries of enhanced licences and tribal cards.
const ENHANCED_ISSUERS: [&str; 2] = ["USA", "CAN"];

/// A query whose subjects were worked out before it was due, or the reason why that failed.
pub(crate) type Prepared = Result<Query, ApiError>;

fn input_of(traveller: &message::Traveller) -> Input<'_> {
    let message::Traveller { mrz, name, birth_date, nationality, document, document_kind, document_country, .. } =
        traveller;
    Input { mrz, name, birth_date, nationality, document, document_kind, document_country, ..Input::default() }
}

/// Each traveller with their position from 1, and the vehicle at 0.
fn inputs_of(request: &message::AskPartnersRequest) -> Result<Vec<(u32, Input<'_>)>, ApiError> {
    let message::AskPartnersRequest { travellers, plate, registration, .. } = request;
    bounded("travellers", travellers.len(), TRAVELLERS_MAX)?;
    let mut inputs: Vec<(u32, Input<'_>)> = (1..).zip(travellers.iter().map(input_of)).collect();
    if !plate.trim().is_empty() || !registration.trim().is_empty() {
        inputs.push((0, Input { plate, registration, ..Input::default() }));
    }
    if inputs.is_empty() {
        return Err(Invalid::new("travellers", "is empty: give a traveller, plate or registration".into()).into());
    }
    Ok(inputs)
}

fn subject_of(Probe { query, issued, .. }: &Probe) -> message::PartnerSubject {
    message::PartnerSubject {
        name: query.name.clone().unwrap_or_default(),
        birth_date: query
            .birth_date
            .filter(|date| !is_impossible(*date))
            .map(|date| date.to_string())
            .unwrap_or_default(),
        nationality: query.nationality.clone().unwrap_or_default(),
        document: query.document.clone().unwrap_or_default(),
        document_country: issued.country().unwrap_or_default().to_string(),
        document_kind: issued
            .licence()
            .filter(|_| query.document.is_some())
            .map(|it| it.to_string())
            .unwrap_or_default(),
        plate: query.plate.clone().unwrap_or_default(),
        registration: query.registration.clone().unwrap_or_default(),
        employee: String::new(),
    }
}

fn searchable(subject: &message::PartnerSubject) -> [&String; 4] {
    [&subject.name, &subject.document, &subject.plate, &subject.registration]
}

/// Every number that the subjects hold, in whichever field it was typed.
fn numbers(subjects: &[message::PartnerSubject]) -> Vec<String> {
    let mut numbers = Vec::new();
    for field in subjects.iter().flat_map(searchable) {
        let words = field.split(|c: char| !c.is_alphanumeric()).chain(field.split([' ', ':', ';', ',']));
        numbers.extend(words.chain([field.as_str()]).filter(|it| it.contains(char::is_numeric)).map(String::from));
    }
    numbers.extend(subjects.iter().map(|it| it.document.clone()).filter(|it| !it.is_empty()));
    numbers.sort();
    numbers.dedup();
    numbers
}

fn without_numbers(subject: message::PartnerSubject) -> message::PartnerSubject {
    let message::PartnerSubject { name, birth_date, nationality, .. } = subject;
    let words: Vec<&str> = name.split_whitespace().filter(|word| !word.contains(char::is_numeric)).collect();
    message::PartnerSubject { name: words.join(" "), birth_date, nationality, ..Default::default() }
}

/// Whether the presented document cannot be an enhanced one, whatever its number: it is a passport of a stated country,
/// or of a country that issues none.
fn is_other_document(Probe { issued, .. }: &Probe) -> bool {
    let is_passport = issued.kind == Some(DocumentKind::Passport);
    issued.country().is_some_and(|country| is_passport || !ENHANCED_ISSUERS.contains(&country))
}

/// Whether any lookup finds something. The rest still run after a find, or the time saved would reveal it.
async fn any_finds(lookups: Vec<impl Future<Output = Result<bool, ApiError>>>) -> Result<bool, ApiError> {
    let mut is_found = false;
    for lookup in lookups {
        is_found |= lookup.await?;
    }
    Ok(is_found)
}

impl Consultations {
    /// A query with the subjects of a request. What may not be sent is listed in its `unchecked`.
    pub async fn partner_subjects(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
    ) -> Result<Query, ApiError> {
        self.prepare_and_hold(admitted, request, &[]).await
    }

    /// Works out a query outside a lane's tick. That looks up numbers among hidden documents, so it has a tick of its
    /// own, unless the caller may see enhanced documents at a lane.
    pub(super) async fn prepare_and_hold(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
        chip_zones: &[String],
    ) -> Result<Query, ApiError> {
        let at_a_lane = self.gate.with_function(admitted, Function::PrimaryQuery);
        let sees_enhanced = at_a_lane.is_some_and(|it| self.crossings.sees_enhanced_documents(&it));
        // Only a current copy of every slot shows which numbers are those of enhanced documents.
        self.store.catch_up(None, admitted.left()?).await?;
        let begun = Instant::now();
        // An error is held too.
        let query = self.query_of(admitted, request, chip_zones).await;
        if !sees_enhanced {
            admitted.end_load_sample();
            let _parked = admitted.park();
            self.work.hold_until(tick_after(begun, Instant::now(), TICK)).await;
        }
        query
    }

    /// Works out a lane's query while its tick is running, because that looks up numbers among hidden documents. None
    /// if this call will not ask partners.
    pub(crate) async fn prepare_in_tick(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
        chip_zones: &[String],
        tick: &mut Tick,
    ) -> Option<Prepared> {
        if admitted.follows_partners()
            || !concerns_partners(request)
            || self.partner_names().is_empty()
            || self.partner_caller(admitted).is_err()
        {
            return None;
        }
        admitted.end_load_sample();
        // The other half is for the hold and the audit event.
        let time = admitted.left().unwrap_or_default() / 2;
        let prepare = async {
            let begun = Instant::now();
            // The round's documents cannot replace this, because they may lack one that has just been issued.
            self.store.catch_up(None, time).await?;
            tick.leave_out(begun.elapsed());
            self.query_of(admitted, request, chip_zones).await
        };
        Some(timeout(time, Box::pin(prepare)).await.unwrap_or(Err(ApiError::Deadline)))
    }

    /// Call it only after catching up with every slot.
    pub(super) async fn query_of(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
        chip_zones: &[String],
    ) -> Result<Query, ApiError> {
        let inputs = inputs_of(request)?;
        let mut query = Query { digests: self.subject_digests(admitted, request), ..Query::default() };
        for (traveller, input) in inputs {
            self.add_subjects(admitted, &mut query, traveller, input).await?;
        }
        // Add the identities that only the travellers' chips have.
        for (traveller, mrz) in (1_u32..).zip(chip_zones) {
            if !mrz.is_empty() {
                self.add_subjects(admitted, &mut query, traveller, Input { mrz, ..Input::default() }).await?;
            }
        }
        Ok(query)
    }

    /// A digest of each traveller and of the plate, by position. A scan and its typed fields have the same digest.
    pub(super) fn subject_digests(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
    ) -> Vec<SubjectDigest> {
        let plate = Some(Input { plate: &request.plate, ..Input::default() }).filter(|it| !it.plate.trim().is_empty());
        let keyed = |text: &str| self.records.keys().ring().content(text.as_bytes()).to_string();
        let digest = |(traveller, input): (u32, Input<'_>)| {
            let subject = Presented::read(input, admitted.at, &self.tables).map(|it| subject_of(&it.main));
            let message::PartnerSubject { name, birth_date, document, plate, .. } = subject.unwrap_or_default();
            let parts = [name.to_uppercase(), normalise_number(&document)];
            let digest = keyed(&[parts.join("\n"), birth_date, plate].join("\n"));
            SubjectDigest {
                traveller,
                digest,
                parts: parts.iter().filter(|it| !it.is_empty()).map(|it| keyed(it)).collect(),
            }
        };
        (1..).zip(request.travellers.iter().map(input_of)).chain(plate.map(|it| (0, it))).map(digest).collect()
    }

    async fn add_subjects(
        &self,
        admitted: &Admitted,
        query: &mut Query,
        traveller: u32,
        input: Input<'_>,
    ) -> Result<(), ApiError> {
        let presented = Presented::read(input, admitted.at, &self.tables).map_err(|error| match traveller {
            0 => error,
            _ => error.within(&format!("travellers[{}]", traveller - 1)),
        })?;
        let mut gaps: Vec<String> = presented.checklist.unchecked().map(|it| it.to_string()).collect();
        let mut subjects: Vec<_> = presented.probes().filter(|it| !it.issued.is_respelt()).map(subject_of).collect();
        let numbers = numbers(&subjects);
        let is_ssn = |number: &str| ssn::guarded(number) != number;
        let has_ssn = is_ssn(input.document) || numbers.iter().any(|it| is_ssn(it));
        if has_ssn || self.has_enhanced_number(input, &numbers).await? {
            // All numbers are withheld. That is expected for an enhanced document, whose holder is checked by name, but
            // any other withheld number is reported as unchecked.
            let shown = presented.documents.iter().filter(|it| !it.is_respelt()).count();
            if has_ssn || is_other_document(&presented.main) || shown > 1 && !input.document.is_empty() {
                gaps.push("a number may not be sent to partners".into());
            }
            subjects = subjects.into_iter().map(without_numbers).collect();
        }
        subjects.retain(|subject| searchable(subject).iter().any(|field| !field.is_empty()));
        subjects.dedup();
        if subjects.is_empty() {
            gaps.push("there is nothing that may be sent to partners".into());
        } else if query.subjects.len() + subjects.len() > SUBJECTS_MAX {
            gaps.push("the party is too large; ask separately".into());
            subjects.clear();
        }
        let who = if traveller == 0 { "vehicle".into() } else { format!("traveller {traveller}") };
        query.unchecked.extend(gaps.into_iter().map(|gap| format!("{who}: {gap}")));
        query.travellers.extend(subjects.iter().map(|_| traveller));
        query.subjects.extend(subjects);
        Ok(())
    }

    /// Whether the input has the number of an enhanced document, judged by the kind that the officer typed, a barcode,
    /// or the issuer's record.
    async fn has_enhanced_number(&self, input: Input<'_>, numbers: &[String]) -> Result<bool, ApiError> {
        let is_kind = |text: &str| {
            is_enhanced(&text.trim().to_lowercase().replace([' ', '_'], "-").replace("license", "licence"))
        };
        if input.document_kind.split(':').any(is_kind)
            || input.document.split(':').any(is_kind)
            || is_enhanced_barcode(input.mrz)
        {
            return Ok(true);
        }
        let mut lookups = Vec::new();
        for number in numbers {
            lookups.push(self.is_issued_as_enhanced(number));
        }
        any_finds(lookups).await
    }

    async fn is_issued_as_enhanced(&self, number: &str) -> Result<bool, ApiError> {
        let is_found = self.documents.is_primary_only(number).await?;
        if is_found {
            // `is_primary_only` also returns true while this node lacks a slot. Fail in that case, instead of leaving
            // out an ordinary passport.
            self.shards.routing()?.whole()?;
        }
        Ok(is_found)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    async fn counted(count: &Cell<usize>, is_found: bool) -> Result<bool, ApiError> {
        count.set(count.get() + 1);
        Ok(is_found)
    }

    #[tokio::test]
    async fn every_number_is_looked_up_whichever_is_enhanced() {
        for finds in [[false; 3], [true, false, false], [false, false, true]] {
            let count = Cell::new(0);
            let lookups = Vec::from_iter(finds.map(|is_found| counted(&count, is_found)));
            let is_found = any_finds(lookups).await.expect("no lookup fails");
            assert_eq!((is_found, count.get()), (finds.contains(&true), 3), "{finds:?}");
        }
    }
}
