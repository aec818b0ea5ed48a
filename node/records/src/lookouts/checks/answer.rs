//! Pages the rows of a lookout's trial or of its encounters, and builds the answer's audit event, which lists every
//! record and query that the rows show.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use model::access::admit::{Hidden, Labelled};
use model::audit::beside::Beside;
use model::audit::event::EventPayload;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId};
use model::base::time::UnixMillis;
use model::records::labels::Labels;
use model::records::record::RecordHeader;
use node_core::audit::{Answer, Unreleased};
use node_core::gate::Admitted;
use node_core::records::Records;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::{Call, page_size};

const POSITION_BYTES: usize = 1 + 8 + 16 + 2;

/// The sort key of a row, highest first: by rank, then the newest, then in the order of the party.
pub(super) fn position(rank: u8, at: UnixMillis, id: [u8; 16], party_position: u16) -> Vec<u8> {
    [&[rank][..], &at.0.to_be_bytes(), &id, &(u16::MAX - party_position).to_be_bytes()].concat()
}

/// The requested page.
pub(super) struct Page {
    size: usize,
    after: Option<Vec<u8>>,
}

impl Page {
    pub fn read(records: &Records, size: u32, token: &str) -> Result<Self, ApiError> {
        let after = records.decrypt_page_token(token).filter(|position| position.len() == POSITION_BYTES);
        if after.is_none() && !token.is_empty() {
            return Err(Invalid::new("page_token", "is not a token from this list".into()).into());
        }
        Ok(Self { size: page_size(size)?, after })
    }

    /// Sorts all rows by position, and returns those of this page with the token of the next page.
    pub fn cut<T>(&self, records: &Records, mut rows: Vec<(Vec<u8>, T)>) -> Result<(Vec<T>, String), ApiError> {
        rows.retain(|(position, _)| self.after.as_ref().is_none_or(|after| position < after));
        rows.sort_by_cached_key(|(position, _)| Reverse(position.clone()));
        let has_more = rows.len() > self.size;
        rows.truncate(self.size);
        let next =
            rows.last().filter(|_| has_more).map(|(position, _)| records.encrypt_page_token(position)).transpose()?;
        Ok((rows.into_iter().map(|(_, row)| row).collect(), next.unwrap_or_default()))
    }
}

struct Header<'a>(&'a RecordHeader);

impl Labelled for Header<'_> {
    fn labels(&self) -> Labels {
        Labels::of(self.0)
    }
}

/// Whether an answer may show a record that was read under another function. Disclosures are accounted for by the
/// call's own visibility, so that must admit the record too.
pub(super) fn may_show(admitted: &Admitted, header: &RecordHeader) -> bool {
    admitted.visibility.admit(Hidden::new(Header(header))).is_ok()
}

/// What an answer shows. It is audited, charged to the caller's quota and accounted for.
#[derive(Default)]
pub(super) struct Shown {
    records: BTreeMap<RecordId, u64>,
    queries: BTreeSet<RequestId>,
}

impl Shown {
    pub fn record(&mut self, header: &RecordHeader) {
        self.records.insert(header.id, header.version);
    }

    pub fn query(&mut self, encounter: RequestId) {
        self.queries.insert(encounter);
    }

    /// An answer about a lookout, with its event.
    pub fn answer<T: Answer>(
        self,
        call: Call,
        admitted: &Admitted,
        lookout: Option<RecordId>,
        body: T,
    ) -> Unreleased<T> {
        let results = self.records.into_iter().map(|(id, version)| audit_reference(id, version)).collect();
        let beside = Beside::of(Vec::from_iter(lookout), Vec::from_iter(self.queries));
        Unreleased::new(body, None, admitted.event(call.kind), EventPayload { results, beside, ..admitted.payload() })
    }
}

/// What was not searched, in phrases for the user.
#[derive(Default)]
pub(super) struct Gaps(pub Vec<String>);

impl Gaps {
    pub fn add_if(&mut self, applies: bool, what: &str) {
        if applies && self.0.iter().all(|known| known != what) {
            self.0.push(what.to_string());
        }
    }
}
