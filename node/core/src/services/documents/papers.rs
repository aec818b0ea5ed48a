//! Finds a traveller's papers (visas, travel authorisations and waivers) without knowing their numbers (decisions 148
//! and 149).

use std::cell::LazyCell;
use std::collections::BTreeSet;

use futures_util::future::join_all;
use model::base::ids::{GroupId, RecordId, Token};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::records::case::Person;
use model::records::crossing::DocumentUsed;
use model::records::record::StoredRecord;
use model::records::travel_document::paper::{Origin, Paper, is_application};
use model::records::travel_document::{DocumentStatus, ShownDocument, TravelDocument, TravelDocumentKind};
use model::screening::screen::Query;
use model::screening::verdict::Flag;
use proto::v1 as message;
use raft::machine::State;
use search::presented::Presented;

use super::{DocumentLookup, Documents, Earlier, IssuerRecords, Sought};
use crate::gate::cut::Visibility;
use crate::records::lane_lists::{LaneLists, List, papers_in};
use crate::records::lane_queries::{documents_with_any, ids_with};
use crate::runtime::error::ApiError;
use crate::services::shards::reach::is_up;

/// One of a traveller's visas, travel authorisations or waivers.
pub struct FoundPaper {
    pub paper: Paper,
    /// None if the caller may not read it. Then only its status may be told.
    pub record: Option<StoredRecord>,
    /// Whether it is valid and tied to the passport, but issued to somebody else. Then it entitles to nothing.
    pub(crate) is_of_another: bool,
    origin: Origin,
}

impl FoundPaper {
    /// Whether this paper replaces `barring`, a revoked or denied one, so that its holder is no longer referred.
    fn supersedes(&self, barring: &Self, now: UnixMillis) -> bool {
        !self.is_of_another
            && self.paper.supersedes(&barring.paper, now)
            && self.origin.may_overrule(&barring.origin, self.paper.is_visa() == barring.paper.is_visa())
    }

    /// The flag to raise if this paper is revoked or denied.
    pub fn flag(&self) -> Flag {
        if self.paper.is_visa() { Flag::VisaRevoked } else { Flag::AuthorisationDenied }
    }
}

/// What is known of a traveller's papers.
#[derive(Default)]
pub struct Papers {
    pub found: Vec<FoundPaper>,
    /// Whether a valid paper may be missing from `found`.
    pub has_gap: bool,
    /// Whether even a revoked paper may be missing from `found`.
    pub lacks_reports: bool,
    /// Whether that is because of a damaged or undecryptable record, and not only a group that is out of reach. A
    /// document's kind and status are encrypted, so any document with the holder's tokens counts.
    pub(crate) has_unreadable: bool,
    /// Whether the installation has any reported paper; set only with `has_gap`. A mirror holds only reported papers,
    /// so it has no other sign that papers are recorded at all.
    pub has_reports: bool,
}

impl Papers {
    /// A revoked visa, or else a denied or revoked authorisation, that no later paper supersedes.
    pub fn barring(&self, now: UnixMillis) -> Option<&FoundPaper> {
        let is_superseded = |barring: &FoundPaper| self.found.iter().any(|it| it.supersedes(barring, now));
        let all = self.found.iter().filter(|it| it.paper.bars() && !is_superseded(it));
        all.min_by_key(|it| (it.flag(), it.record.is_none()))
    }

    /// Finds the visa for a machine readable zone that carries the passport's number instead of the visa's, by its
    /// issuer and expiry date. Among equally good matches, a reported visa is preferred to a valid one.
    pub fn of_zone(&self, zone: &ShownDocument) -> Option<&FoundPaper> {
        let fits = |visa: &TravelDocument| {
            zone.country.as_ref() == Some(&visa.country) && visa.expires.is_none_or(|it| Some(it) == zone.expires)
        };
        let rank = |visa: &TravelDocument| (visa.expires.is_some(), visa.status != DocumentStatus::Valid);
        let visas = self.found.iter().filter(|it| it.paper.is_visa());
        visas.filter(|it| fits(&it.paper.document)).max_by_key(|it| rank(&it.paper.document))
    }
}

/// The identities that a traveller presented, typed, printed or on a chip: each name with a full date of
/// birth, and each passport with the main identity.
pub fn holders_of(presented: &Presented) -> Vec<Person> {
    let mut all = Vec::new();
    for query in presented.probes().map(|probe| &probe.query) {
        if let Some(name) = &query.name
            && query.birth_date.is_some_and(|date| date.from.day().is_some())
        {
            let (name, birth_date, nationality) = (name.clone(), query.birth_date, query.nationality.clone());
            let holder = Person { name, birth_date, nationality, ..Person::default() };
            if !all.contains(&holder) {
                all.push(holder);
            }
        }
    }
    for ShownDocument { number, kind, country, .. } in &presented.documents {
        if kind.as_deref().is_none_or(|kind| kind == TravelDocumentKind::Passport.code()) {
            let document = Some(DocumentUsed { number: number.clone(), kind: None, country: country.clone() });
            let query = &presented.main.query;
            let (name, nationality) = (query.name.clone().unwrap_or_default(), query.nationality.clone());
            all.push(Person { name, birth_date: query.birth_date, nationality, document, ..Person::default() });
        }
    }
    all
}

/// Whether a document may be a paper, given whether it is a visa.
fn may_be_paper(is_visa: bool, record: &StoredRecord) -> bool {
    is_visa || is_application(&record.header)
}

impl Documents {
    /// The record that `standing`, a status among these documents, was read from, if it cannot be a paper.
    pub(crate) fn non_paper(&self, standing: &message::DocumentStanding) -> Option<RecordId> {
        let id = Some(&standing.id).filter(|id| !id.is_empty())?.parse::<RecordId>().ok()?;
        let record = self.records.iter().find(|it| it.header.id == id)?;
        (!may_be_paper(standing.kind == TravelDocumentKind::Visa.code(), record)).then_some(id)
    }
}

impl DocumentLookup {
    /// Whether every node finds papers by their holder, and can read their annex.
    pub fn finds_papers(&self) -> bool {
        self.groups.get(GroupId::Directory).is_ok_and(|it| it.machine().level().has(Feature::PapersByHolder))
    }

    /// The papers of a passport, or else the documents with a holder's date of birth and a word that sounds like a word
    /// of the holder's name. Documents of every release have those tokens.
    fn holder_list(&self, holder: &Person) -> Option<List> {
        if let Some(passport) = &holder.document {
            return Some(List::papers(vec![self.records.passport_token(&passport.number)], usize::MAX));
        }
        let mut tokens = vec![self.records.birth_token(holder.birth_date?.from)];
        tokens.extend(self.name_tokens(holder));
        (tokens.len() > 1).then(|| List::papers(tokens, usize::MAX))
    }

    fn name_tokens(&self, holder: &Person) -> Vec<Token> {
        self.records.blocking_key_tokens(&Query { name: Some(holder.name.clone()), ..Query::default() }.likeness())
    }

    /// What [`Self::papers_of`] needs from the groups whose documents are not all on this node.
    pub(crate) fn paper_lists(&self, holders: &[Person]) -> Vec<List> {
        if holders.is_empty() || !self.finds_papers() {
            return Vec::new();
        }
        holders.iter().filter_map(|holder| self.holder_list(holder)).collect()
    }

    /// [`Self::issuer_records`], with the papers of some holders in the same round.
    pub async fn issuer_records_with(&self, numbers: &[&str], holders: &[Person]) -> Result<IssuerRecords, ApiError> {
        let (routing, mut fetched) = (self.shards.routing()?, IssuerRecords::new());
        let remote = Vec::from_iter(routing.shares().filter(|it| !it.group().has_all_documents() && is_up(it.group())));
        let mut lists = if remote.is_empty() { Vec::new() } else { self.paper_lists(holders) };
        if lists.is_empty() {
            return self.issuer_records(numbers).await;
        }
        lists.extend(numbers.iter().filter_map(|number| self.document_number_token(number)).map(List::documents));
        let query = LaneLists { lists, with_documents: true, labels: None, bytes: usize::MAX };
        let calls = Vec::from_iter(remote.iter().map(|share| share.query(&query)));
        let answers = join_all(calls).await;
        for (share, answer) in remote.iter().zip(answers) {
            let Ok(answer) = answer else { continue };
            fetched.groups.push((share.id(), share.slots()));
            for (list, listed) in query.lists.iter().zip(answer) {
                let records = match list.is_of_papers() {
                    true => fetched.by_list.entry(list.tokens.clone()).or_default(),
                    false => fetched.by_number.entry(list.tokens[0]).or_default(),
                };
                records.extend(listed.records);
            }
        }
        Ok(fetched)
    }

    fn listed(&self, list: &List, fetched: &IssuerRecords) -> Result<Documents, ApiError> {
        let from_copy = |state: State<'_>| papers_in(state, list);
        let sought = Sought { token: list.tokens[0], remote: fetched.by_list.get(&list.tokens), from_copy: &from_copy };
        self.documents_with(sought, &self.shards.routing()?, None, fetched, Earlier::default())
    }

    /// The documents of [`Self::holder_list`], or None if the holder has no list. It may leave out `non_papers`.
    ///
    /// If no list was fetched, the tokens of the name are computed only once another record has the date of birth.
    fn holder_documents(
        &self,
        holder: &Person,
        fetched: &IssuerRecords,
        non_papers: &[RecordId],
    ) -> Option<Result<Documents, ApiError>> {
        let is_local_by_name = holder.document.is_none() && fetched.by_list.is_empty();
        let Some(Ok(routing)) = is_local_by_name.then(|| self.shards.routing()) else {
            return Some(self.listed(&self.holder_list(holder)?, fetched));
        };
        let token = self.records.birth_token(holder.birth_date?.from);
        let name = LazyCell::new(|| self.name_tokens(holder));
        let from_copy = |state: State<'_>| -> model::storage::Result<Vec<StoredRecord>> {
            let mut ids = ids_with(state, token, usize::MAX)?;
            ids.retain(|id| !non_papers.contains(id));
            if ids.is_empty() || name.is_empty() {
                return Ok(Vec::new());
            }
            documents_with_any(state, &ids, name.as_slice())
        };
        let sought = Sought { token, remote: None, from_copy: &from_copy };
        let known = self.documents_with(sought, &routing, None, fetched, Earlier::default());
        // A name without tokens has no list, and so no gap. That is not worth finding out if no record has the date.
        let has_gap = !known.as_ref().is_ok_and(|it| it.silent.is_none() && it.unchecked.is_none());
        (!has_gap || routing.shares().all(|share| share.lacks_token(token)) || !name.is_empty()).then_some(known)
    }

    fn has_reports(&self) -> bool {
        let list = List::papers(vec![self.records.report_marker()], 1);
        self.listed(&list, &IssuerRecords::new()).is_ok_and(|it| !it.records.is_empty())
    }

    /// The papers of a traveller with these identities (see [`holders_of`]), from this node's copies and from what was
    /// fetched. It asks no other node. The accompanying search has checked that the copies are fresh.
    pub fn papers_of(&self, visibility: &Visibility, holders: &[Person], fetched: &IssuerRecords) -> Papers {
        self.papers_without(visibility, holders, fetched, &[])
    }

    /// Like [`Self::papers_of`]. `non_papers` are records that this request has read from this node's copies and found
    /// to be other documents, so that they need not be read again.
    pub(crate) fn papers_without(
        &self,
        visibility: &Visibility,
        holders: &[Person],
        fetched: &IssuerRecords,
        non_papers: &[RecordId],
    ) -> Papers {
        let mut papers = self.find_papers(visibility, holders, fetched, non_papers);
        papers.has_reports = papers.has_gap && self.has_reports();
        papers
    }

    fn find_papers(
        &self,
        visibility: &Visibility,
        holders: &[Person],
        fetched: &IssuerRecords,
        non_papers: &[RecordId],
    ) -> Papers {
        let mut papers = Papers::default();
        if !self.finds_papers() {
            return Papers { has_gap: true, ..papers };
        }
        let mut seen = BTreeSet::new();
        for holder in holders {
            let Some(known) = self.holder_documents(holder, fetched, non_papers) else { continue };
            papers.has_unreadable |= known.as_ref().is_err_and(ApiError::is_storage_failure);
            let known = known.unwrap_or_else(|error| Documents { silent: Some(error), ..Documents::default() });
            papers.lacks_reports |= known.silent.is_some();
            papers.has_gap |= known.unchecked.is_some();
            for record in known.records.into_iter().filter(|it| seen.insert(it.header.id)) {
                match self.own_paper(visibility, holders, record) {
                    Ok(paper) => papers.found.extend(paper),
                    Err(_) => papers.has_unreadable = true,
                }
            }
        }
        papers.lacks_reports |= papers.has_unreadable;
        papers.has_gap |= papers.lacks_reports;
        papers
    }

    /// A record, if it is a paper of one of the holders and the caller may be told of it.
    fn own_paper(
        &self,
        visibility: &Visibility,
        holders: &[Person],
        record: StoredRecord,
    ) -> Result<Option<FoundPaper>, ApiError> {
        let Some(held) = self.document_held(visibility, &|_| false, record.clone())? else { return Ok(None) };
        if !may_be_paper(held.document.kind == TravelDocumentKind::Visa, &record) {
            return Ok(None);
        }
        let paper: Paper = self.records.decrypt_as(&record)?;
        let is_own = holders.iter().any(|it| paper.is_of(it));
        // A manifest's further passports come without a name, so they must not vouch for the holder.
        let has_name = holders.iter().any(|it| !it.name.is_empty());
        let is_of_another = paper.document.status == DocumentStatus::Valid
            && holders.iter().filter(|it| !has_name || !it.name.is_empty()).all(|it| paper.names_another(it));
        let origin = Origin::of(&record.header);
        Ok(is_own.then_some(FoundPaper { paper, record: held.id.and(Some(record)), is_of_another, origin }))
    }

    /// Whether this node's copies show a revocation or denial that no paper here supersedes, or cannot rule one out
    /// because a record or a group cannot be read. Another node may still have a later visa that supersedes it.
    pub(crate) fn may_be_barred(&self, visibility: &Visibility, presented: &Presented, now: UnixMillis) -> bool {
        let papers = self.find_papers(visibility, &holders_of(presented), &IssuerRecords::new(), &[]);
        // Not `has_gap`, which a healthy mirror has too.
        papers.lacks_reports || papers.barring(now).is_some()
    }
}
