//! Finds a phrase in the narratives of subject records and cases, or an address of a lookout or subject record. The
//! index finds the records that have all words of the phrase, or enough words of the address.

use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::base::text::text;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::identity::ssn;
use model::records::case::CaseState;
use model::records::lookout::Lookout;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::records::subject::SubjectRecord;
use model::screening::screen::Score;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::{Rights, SeenCase};
use node_core::services::requests::fields::time;
use node_core::services::requests::{Call, TICK, tick_after};
use node_core::services::writing::codes;
use proto::v1 as message;
use search::records::address::AddressQuery;
use search::records::words::Phrase;
use search::records::{Scope, Search};
use tokio::time::Instant;

use crate::inquiries::indexed::scope;
use crate::inquiries::{Findings, InquiryService, Kind, Row, Similarity};
use crate::record_index::entry::{address_key, case_texts, key, lookout_addresses, subject_addresses, subject_texts};

const CHARS_MAX: usize = 200;
const WORDS_MAX: usize = 16;
const ADDRESS_CHARS_MAX: usize = 500;
const ADDRESS_WORDS_MAX: usize = 64;
/// As the only kind of a request, it selects addresses instead of narratives.
const ADDRESS: &str = "address";
/// Nodes of earlier releases index no addresses, and find nothing without saying so.
const OLDER_NODES: &str = "addresses on nodes that are not upgraded: the feature level is below 15";
/// The most records that are read for each scope. The best ranked are taken, and among equals the newest.
const CANDIDATES_MAX: usize = 1_000;
/// Records that are read at a time.
const CHUNK: usize = 64;
const OLDER_TEXTS: &str = "older records with these words: there are many; use a longer phrase or fewer kinds";

rpcs! { narratives_server::Narratives for InquiryService, |service, admitted, call, it| {
    // The phrase is audited under `name`, so that auditors' searches and misuse detection cover it.
    find as FIND_PHRASE: Call::new("narrative_query", EventKind::SubjectQuery, Function::SubjectQuery),
        audit [
            "name" = ssn::guarded_text(it.phrase.trim()),
            "searched" = searched(&it.kinds).to_string(),
            "kinds" = it.kinds.join(", "),
            "from" = it.from.clone(),
            "page_token" = it.page_token.clone(),
        ]
        => service.find_phrase(admitted, it).await;
} }

enum Wanted {
    Phrase(Phrase),
    Address(AddressQuery),
}

fn asks_for_address(kinds: &[String]) -> bool {
    matches!(kinds, [only] if only == ADDRESS)
}

fn searched(kinds: &[String]) -> &'static str {
    if asks_for_address(kinds) { "addresses" } else { "narratives" }
}

fn kinds_of(requested: &[String]) -> Result<Vec<RecordKind>, Invalid> {
    if asks_for_address(requested) {
        return Ok(vec![RecordKind::Lookout, RecordKind::Subject]);
    }
    let all = Vec::from_iter([RecordKind::Subject].into_iter().chain(RecordKind::CASES));
    let known = |code: &String| {
        let kind = all.iter().copied().find(|kind| kind.code() == code);
        kind.ok_or_else(|| codes("kinds", all.iter().map(|kind| kind.code())))
    };
    if requested.is_empty() { Ok(all.clone()) } else { requested.iter().map(known).collect() }
}

impl InquiryService {
    async fn find_phrase(
        &self,
        admitted: &Admitted,
        request: message::FindPhraseRequest,
    ) -> Result<Released<message::FindResponse>, ApiError> {
        let (is_address, what) = (asks_for_address(&request.kinds), searched(&request.kinds));
        let (chars_max, words_max) =
            if is_address { (ADDRESS_CHARS_MAX, ADDRESS_WORDS_MAX) } else { (CHARS_MAX, WORDS_MAX) };
        text("phrase", request.phrase.trim(), chars_max, true)?;
        let guarded = ssn::guarded_text(&request.phrase);
        let wanted = match is_address {
            true => AddressQuery::new(&guarded).map(Wanted::Address),
            false => Phrase::new(&guarded).map(Wanted::Phrase),
        };
        let wanted = wanted.ok_or_else(|| Invalid::new("phrase", "has neither letters nor digits".into()))?;
        let ring = self.records.keys().ring();
        let search = match &wanted {
            Wanted::Address(address) => address.search(&|text| address_key(&ring, text)),
            Wanted::Phrase(phrase) => {
                let words = phrase.words(&|text| key(&ring, text));
                Search { required: words.len(), words, ..Search::default() }
            }
        };
        if search.words.len() > words_max {
            let reason = format!("has {} words, at most {words_max} are allowed", search.words.len());
            return Err(Invalid::new("phrase", reason).into());
        }
        let (kinds, page) = (kinds_of(&request.kinds)?, self.page_of(request.page_size, &request.page_token)?);
        let from = time("from", &request.from)?.unwrap_or(UnixMillis(0));
        // A quoted passage is record content, so the caller also needs `record-view`.
        let viewer = self.gate.with_function(admitted, Function::RecordView);
        let viewer = viewer.ok_or_else(|| admitted.also_needs(Function::RecordView))?;
        let mut findings = Findings::default();
        let newest = if is_address { "the newest addresses" } else { "the newest narratives" };
        findings.unless_missing(newest, self.shards.current(admitted).await)?;
        if is_address {
            findings
                .unchecked_input
                .extend(self.searcher.list_gap(admitted)?.map(|gap| format!("lists: {}", gap.cause())));
            let level = self.groups.get(GroupId::Directory)?.machine().level();
            findings.unchecked.extend((!level.has(Feature::AddressSearch)).then_some(OLDER_NODES));
        }
        let scopes = self.text_scopes(&viewer, &kinds, from);
        let (search, begun) = (Search { scopes, ..search }, Instant::now());
        let work = move |service: Self, admitted: Admitted| async move {
            let rights = Rights::default();
            for mut list in service.search_indexes(&admitted, search, what, &mut findings.unchecked_input).await? {
                if let Wanted::Address(address) = &wanted {
                    // The list is sorted best first, so its truncation can hide a match only if its last candidate
                    // still ranks high enough.
                    list.is_truncated &= list.ranked.last().is_some_and(|last| address.is_enough(last.rank));
                    list.ranked.retain(|candidate| address.is_enough(candidate.rank));
                }
                findings.unchecked.extend(list.is_truncated.then_some(OLDER_TEXTS));
                for chunk in list.ranked.chunks(CHUNK) {
                    for record in service.read_candidates(&admitted, chunk).await? {
                        // The record must be visible to the call itself, not only to `viewer`, because the accounting
                        // of disclosures uses the call's visibility.
                        let Ok(record) = admitted.visibility.admit(Hidden::new(record)) else { continue };
                        let record = record.into_inner();
                        findings.rows.extend(match &wanted {
                            Wanted::Address(address) => service.address_row(&viewer, address, record)?,
                            Wanted::Phrase(phrase) => service.passage_row(&viewer, &rights, phrase, record)?,
                        });
                    }
                }
            }
            Ok(findings)
        };
        let findings = self.run_in_background(admitted, work).await?;
        // Round the duration up, so that it does not reveal the time spent on hidden records.
        self.work.hold_until(tick_after(begun, Instant::now(), TICK)).await;
        self.release_page(FIND_PHRASE, admitted, findings, page).await
    }

    /// The text of an inspection or a redress case is only for those of its agency who work on such cases.
    fn text_scopes(&self, viewer: &Admitted, kinds: &[RecordKind], from: UnixMillis) -> Vec<Scope> {
        let can_use = |function| self.case_reader.can_use(viewer, function);
        let (mut own_agency_only, shared): (Vec<RecordKind>, Vec<RecordKind>) =
            kinds.iter().partition(|kind| matches!(kind, RecordKind::Secondary | RecordKind::Redress));
        own_agency_only.retain(|kind| match kind {
            RecordKind::Redress => can_use(Function::RedressCase),
            _ => can_use(Function::SecondaryInspect) || can_use(Function::CaseApprove),
        });
        let owner = Some(viewer.caller.agency.clone());
        vec![
            scope(viewer, shared, from, CANDIDATES_MAX),
            Scope { owner, ..scope(viewer, own_agency_only, from, CANDIDATES_MAX) },
        ]
    }

    /// A row that quotes the record's best address, or the first of several.
    fn address_row(
        &self,
        viewer: &Admitted,
        query: &AddressQuery,
        record: StoredRecord,
    ) -> Result<Option<Row>, ApiError> {
        let header = record.header.clone();
        if header.state != RecordState::Active || !self.gate.would_read(viewer, &header) {
            return Ok(None);
        }
        let Ok(seen) = viewer.visibility.admit(Hidden::new(record)) else { return Ok(None) };
        let (name, addresses) = if header.kind == RecordKind::Lookout {
            let lookout: Lookout = self.records.decrypt_as(seen.get())?;
            (lookout.display_name().to_string(), lookout_addresses(&lookout))
        } else {
            let subject: SubjectRecord = self.records.decrypt_as(seen.get())?;
            (subject.display_name().to_string(), subject_addresses(&subject))
        };
        let scored =
            addresses.into_iter().rev().filter_map(|address| query.score(&address).map(|score| (score, address)));
        let Some((score, sentence)) = scored.max_by_key(|(score, _)| *score) else { return Ok(None) };
        let similarity = Similarity { name, score, sentence };
        Ok(Some(Row {
            kind: Kind::Record(header.kind),
            id: header.id,
            version: header.version,
            similarity,
            time_and_port: None,
        }))
    }

    fn passage_row(
        &self,
        viewer: &Admitted,
        rights: &Rights,
        phrase: &Phrase,
        record: StoredRecord,
    ) -> Result<Option<Row>, ApiError> {
        let header = record.header.clone();
        if header.state != RecordState::Active || !self.gate.would_read(viewer, &header) {
            return Ok(None);
        }
        let (name, texts, time_and_port) = if header.kind == RecordKind::Subject {
            let Ok(seen) = viewer.visibility.admit(Hidden::new(record)) else { return Ok(None) };
            let subject: SubjectRecord = self.records.decrypt_as(seen.get())?;
            (subject.display_name().to_string(), subject_texts(&subject), None)
        } else {
            let SeenCase { case, result_only, .. } = match self.case_reader.see_case(viewer, rights, Some(record)) {
                Err(ApiError::NoRecord | ApiError::Hidden(_)) => return Ok(None),
                seen => seen?,
            };
            if result_only || case.state == CaseState::Void {
                return Ok(None);
            }
            let name = case.people.first().map(|person| person.name.clone()).unwrap_or_default();
            (name, case_texts(&case), Some((header.created.at, case.port)))
        };
        let similarity = texts.iter().find_map(|text| phrase.passage(text)).map(|sentence| Similarity {
            name,
            score: Score::MAX,
            sentence,
        });
        Ok(similarity.map(|similarity| Row {
            kind: Kind::Record(header.kind),
            id: header.id,
            version: header.version,
            similarity,
            time_and_port,
        }))
    }
}
