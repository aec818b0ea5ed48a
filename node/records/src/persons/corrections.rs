//! An analyst's corrections to how records are grouped into persons: two records are about the same person, or about
//! different people. A correction is stored as a link, so it is visible only to users who see both records, and is
//! purged with either record.

use std::time::Duration;

use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::text::text;
use model::identity::ssn;
use model::records::link::{GroupingVerdict, Link, LinkKind, SEPARATION_MARK, may_be_linked};
use model::records::lookout::SubjectKind;
use model::records::record::{RecordHeader, RecordKind, RecordState};
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::runtime::error::Result;
use node_core::services::reading::require_visible_as;
use node_core::services::requests::request_id;
use node_core::services::writing::codes;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use super::PersonService;
use super::grouping::{Claim, Statement};
use super::seen::Readers;

/// Leaves room for the mark of a separation in a link's evidence.
const REASON_CHARS_MAX: usize = 900;
/// How long the response to a correction waits for the link to be delivered to both records, and the poll interval.
const DELIVERY_WAIT: Duration = Duration::from_secs(2);
const DELIVERY_POLL: Duration = Duration::from_millis(20);

pub struct Correction {
    pub header: RecordHeader,
    pub statement: Statement,
    pub reason: String,
}

impl Correction {
    /// The correction that a link states. None if the link says neither "same person" nor "different people".
    fn of(header: RecordHeader, link: &Link) -> Option<Self> {
        let (claim, reason) = match link.kind {
            LinkKind::SamePerson => (Claim::Same, link.evidence.as_str()),
            _ => (Claim::Different, link.separation()?),
        };
        Some(Self { header, statement: Statement { claim, from: link.from, to: link.to }, reason: reason.into() })
    }

    pub fn verdict(&self) -> &'static str {
        let is_same = self.statement.claim == Claim::Same;
        if is_same { GroupingVerdict::Same.code() } else { GroupingVerdict::Different.code() }
    }
}

fn link_of(request: &message::CorrectGroupingRequest) -> Result<Link> {
    let end = |field: &str, id: &str| id.trim().parse::<RecordId>().map_err(|error| Invalid::new(field, error.reason));
    let (from, to) = (end("record", &request.record)?, end("other", &request.other)?);
    if from == to {
        return Err(Invalid::new("other", "is the same record".into()).into());
    }
    text("reason", request.reason.trim(), REASON_CHARS_MAX, true)?;
    let reason = ssn::guarded_text(request.reason.trim());
    let (kind, evidence) = match GroupingVerdict::from_exact_code(&request.verdict) {
        Some(GroupingVerdict::Same) => (LinkKind::SamePerson, reason),
        Some(GroupingVerdict::Different) => (LinkKind::Other, format!("{SEPARATION_MARK}{reason}")),
        None => return Err(codes("verdict", GroupingVerdict::ALL.iter().map(|it| it.code())).into()),
    };
    Ok(Link { from, to, kind, since: None, evidence })
}

impl PersonService {
    /// The corrections in force that name a record. The caller may not be allowed to see their other ends.
    pub(super) async fn corrections_of(&self, readers: &Readers<'_>, record: RecordId) -> Result<Vec<Correction>> {
        let Some(reader) = &readers.records else { return Ok(Vec::new()) };
        let (mut corrections, mut after) = (Vec::new(), None);
        while let Some(id) = self.store.next_link(record, after).await? {
            reader.left()?;
            after = Some(id);
            let stored = self.store.get(DATASET, id).await?.filter(|it| it.header.state == RecordState::Active);
            let Ok(stored) = require_visible_as(&reader.visibility, RecordKind::Link, stored) else { continue };
            let link: Link = self.records.decrypt_as(stored.get())?;
            corrections.extend(Correction::of(stored.into_inner().header, &link));
        }
        Ok(corrections)
    }

    pub(super) async fn correct_grouping(
        &self,
        admitted: &Admitted,
        request: message::CorrectGroupingRequest,
    ) -> Reply<message::ChangeResponse> {
        let (operation_id, link) = (request_id(&request.request_id)?, link_of(&request)?);
        let readers = Readers::new(&self.gate, admitted);
        for (field, id) in [("record", link.from), ("other", link.to)] {
            let seen = self.requested(&readers, id).await?;
            let fault = match seen.mentions().len() {
                0 => "does not name a person",
                _ if !seen.is_current() => "is removed or void",
                _ if !may_be_linked(seen.header().kind) => "is a manifest entry or redress case; choose another record",
                2.. if link.kind == LinkKind::SamePerson => "names several people; choose a record about one",
                _ => continue,
            };
            return Err(Invalid::new(field, fault.into()).into());
        }
        let earlier = self.corrections_of(&readers, link.from).await?;
        let is_opposite = |it: &Correction| {
            it.verdict() != request.verdict && [it.statement.from, it.statement.to].contains(&link.to)
        };
        if earlier.iter().any(is_opposite) {
            let reason = "an earlier correction says the opposite about these records; undo it first";
            return Err(Invalid::new("verdict", reason.into()).into());
        }
        let answer = self.links.write_link(admitted, operation_id, SubjectKind::Person, &link).await?;
        // The correction is stored either way. Waiting only lets the caller's next read show it.
        let wait = DELIVERY_WAIT.min(admitted.left().unwrap_or_default() / 2);
        let _ = tokio::time::timeout(wait, self.delivered(RecordId::of_request(operation_id), link.ends())).await;
        Ok(answer)
    }

    /// Waits until the outbox has delivered a link to the records at both of its ends.
    async fn delivered(&self, link: RecordId, ends: [RecordId; 2]) {
        let before = RecordId(u128::from_be_bytes(link.0).saturating_sub(1).to_be_bytes());
        for end in ends {
            while self.store.next_link(end, Some(before)).await.is_ok_and(|next| next != Some(link)) {
                tokio::time::sleep(DELIVERY_POLL).await;
            }
        }
    }
}
