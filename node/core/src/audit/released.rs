//! Answers before and after their audit event is durable. Only this module's parent can construct a `Released`.

use model::audit::disclosure::Disclosure;
use model::audit::event::{ChangeKind, EventHeader, EventPayload, ReleasedBy};
use model::audit::groups::told;
use model::audit::mentions::is_mention;
use model::base::ids::to_hex;
use model::command::Changed;
use prost::Message;
use proto::{metadata, v1};

use super::pipeline::{Kept, Receipt};
use super::zones::ReadZone;
use crate::runtime::error::ApiError;

/// An answer whose event is durable, or that holds no record data at all.
///
/// It can be passed on:
///
/// ```
/// use portcullis_node_core::audit::Released;
/// fn hand_on(answer: Released<proto::v1::LookoutRecord>) -> Released<proto::v1::LookoutRecord> {
///     answer
/// }
/// ```
///
/// Other code cannot construct one:
///
/// ```compile_fail,E0423
/// let answer = portcullis_node_core::audit::Released(proto::v1::LookoutRecord::default());
/// ```
///
/// nor mark record data as free of record data:
///
/// ```compile_fail,E0277
/// let answer = portcullis_node_core::audit::Released::without_record_data(proto::v1::LookoutRecord::default());
/// ```
///
/// nor add to the types without record data:
///
/// ```compile_fail,E0603
/// impl portcullis_node_core::audit::NoRecordData for proto::v1::LookoutRecord {}
/// impl portcullis_node_core::audit::released::NoRecordDataHere for proto::v1::LookoutRecord {}
/// ```
///
/// nor read an answer that still waits for its event:
///
/// ```compile_fail,E0616
/// fn leak(answer: portcullis_node_core::audit::Unreleased<proto::v1::LookoutRecord>) -> proto::v1::LookoutRecord {
///     answer.body
/// }
/// ```
#[derive(Debug)]
pub struct Released<T>(
    Box<T>,
    /// The encoded answer, if it was already encoded to compute its digest.
    Option<Vec<u8>>,
);

/// An answer that still waits for its event. Its log positions (`as_of`) are kept out of `body`, because the digest
/// covers only what is the same on every replica.
pub struct Unreleased<T> {
    // The large parts are boxed, because every future that an answer passes through holds a copy of this.
    pub(super) body: Box<T>,
    pub(super) as_of: Option<v1::AsOf>,
    pub(super) header: Box<EventHeader>,
    pub(super) payload: Box<EventPayload>,
    pub(super) zones: Vec<ReadZone>,
}

impl<T: Answer> Unreleased<T> {
    /// Pairs an answer with its audit event.
    pub fn new(body: T, as_of: Option<v1::AsOf>, header: EventHeader, payload: EventPayload) -> Self {
        Self { body: Box::new(body), as_of, header: Box::new(header), payload: Box::new(payload), zones: Vec::new() }
    }

    /// Adds the zones among the event's terms that have already been read.
    pub(crate) fn with_zones(self, zones: Vec<ReadZone>) -> Self {
        Self { zones, ..self }
    }

    /// The header and payload of the answer's audit event, for disclosure accounting.
    pub fn told(&self) -> (&EventHeader, &EventPayload) {
        (self.header.as_ref(), self.payload.as_ref())
    }

    /// Adds disclosure accounting entries to the answer's event (R25).
    pub fn accounted(mut self, disclosure: Option<Disclosure>) -> Self {
        self.payload.disclosure = disclosure;
        self
    }

    /// Removes from the audit event the terms that name parts of the answer (mentions).
    pub(crate) fn without_mentions(mut self) -> Self {
        self.payload.terms.retain(|term| !is_mention(term));
        self
    }
}

impl<T: Answer> Released<T> {
    /// An answer whose event is durable. `encoded` holds the bytes of `body` that were digested.
    pub(super) fn audited(mut body: Box<T>, mut encoded: Vec<u8>, as_of: Option<v1::AsOf>, kept: Kept) -> Self {
        let Kept { receipt, by, group } = kept;
        let audit = v1::AuditRef { receipt: to_hex(&receipt.0), released_by: by.to_string(), group: told(group) };
        let as_of = as_of.map(|as_of| match by {
            ReleasedBy::Spool => v1::AsOf { mode: metadata::ISLAND.into(), ..as_of },
            _ => v1::AsOf { mode: metadata::CONNECTED.into(), age_seconds: 0, ..as_of },
        });
        // Concatenated protobuf messages decode as one, so only the attached fields have to be encoded now.
        let encoded = T::empty().map(|mut attached| {
            attached.attach(as_of.clone(), audit.clone());
            attached.encode_raw(&mut encoded);
            encoded
        });
        body.attach(as_of, audit);
        Self(body, encoded)
    }
}

/// An answer that can carry its log positions and the reference to its audit event. The build script implements it for
/// every message with an `audit` field.
pub trait Answer: Message {
    /// Sets the log positions and the audit reference, which the answer's digest does not cover.
    fn attach(&mut self, as_of: Option<v1::AsOf>, audit: v1::AuditRef);

    /// Rewrites texts from their stored form into the wording shown to users, before the digest is taken.
    fn use_plain_wording(&mut self) {}

    /// The message without any field set. If this returns None, a released answer is encoded again as a whole.
    #[doc(hidden)]
    fn empty() -> Option<Self>
    where
        Self: Sized,
    {
        None
    }
}

mod sealed {
    /// Seals the trait: implemented only in this file.
    pub trait NoRecordDataHere {}
}
use sealed::NoRecordDataHere;

/// Marks answers that hold nothing of any record: they need no event to be released.
pub trait NoRecordData: Message + NoRecordDataHere {}
impl<T: Message + NoRecordDataHere> NoRecordData for T {}

impl NoRecordDataHere for v1::StatusResponse {}
impl NoRecordDataHere for v1::MembershipResponse {}
impl NoRecordDataHere for v1::TransferLeaderResponse {}
impl NoRecordDataHere for v1::ReadmitNodeResponse {}
impl NoRecordDataHere for v1::SnapshotResponse {}
impl NoRecordDataHere for v1::KeysResponse {}
impl NoRecordDataHere for v1::CheckpointResponse {}
impl NoRecordDataHere for v1::PublishedResponse {}
impl NoRecordDataHere for v1::PoliciesResponse {}
impl NoRecordDataHere for v1::BannerResponse {}
impl NoRecordDataHere for v1::ListResetsResponse {}
impl NoRecordDataHere for v1::ListTablesResponse {}
impl NoRecordDataHere for v1::ReferenceTable {}
impl NoRecordDataHere for v1::TrustImportResponse {}
impl NoRecordDataHere for v1::ListTrustResponse {}
impl NoRecordDataHere for v1::TrustStatusResponse {}
impl NoRecordDataHere for v1::IslandStatusResponse {}
impl NoRecordDataHere for v1::InterfaceLease {}
impl NoRecordDataHere for v1::ExchangeResponse {}
impl NoRecordDataHere for v1::Drill {}
impl NoRecordDataHere for v1::PlacementResponse {}
impl NoRecordDataHere for v1::AddAuditGroupResponse {}
impl NoRecordDataHere for v1::SharesResponse {}
impl NoRecordDataHere for v1::RepairResponse {}
impl NoRecordDataHere for v1::JoinTokenResponse {}
impl NoRecordDataHere for v1::JoinsResponse {}
impl NoRecordDataHere for v1::CancelJoinResponse {}
impl NoRecordDataHere for v1::JoinAuthority {}
impl NoRecordDataHere for v1::RedeemJoinTokenResponse {}
impl NoRecordDataHere for v1::AllowRenewalResponse {}
impl NoRecordDataHere for v1::UpgradeResponse {}
impl NoRecordDataHere for v1::TimeResponse {}
impl NoRecordDataHere for v1::SlotsResponse {}
impl NoRecordDataHere for v1::BackupsResponse {}
impl NoRecordDataHere for v1::PlanRecoveryResponse {}
impl NoRecordDataHere for v1::ApplyRecoveryResponse {}
impl NoRecordDataHere for v1::ReportResponse {}
impl NoRecordDataHere for v1::OverviewResponse {}
impl NoRecordDataHere for v1::RunningPartsResponse {}
impl NoRecordDataHere for v1::AnnouncePartResponse {}
impl NoRecordDataHere for v1::SelfTestResponse {}
impl NoRecordDataHere for v1::NodeEventsResponse {}
impl NoRecordDataHere for v1::WorkState {}

impl<T> Released<T> {
    fn of(body: T) -> Self {
        Self(Box::new(body), None)
    }

    /// An answer about the cluster or its work, without record data.
    pub fn without_record_data(body: T) -> Self
    where
        T: NoRecordData,
    {
        Self::of(body)
    }

    #[doc(hidden)]
    pub fn body(&self) -> &T {
        &self.0
    }

    #[doc(hidden)]
    pub fn into_body(self) -> T {
        *self.0
    }

    /// The bytes for the caller. `encode` is for an answer that has not been encoded yet.
    pub(crate) fn into_encoded(self, encode: impl FnOnce(T) -> Vec<u8>) -> Vec<u8> {
        let Self(body, encoded) = self;
        encoded.unwrap_or_else(|| encode(*body))
    }
}

impl Released<v1::ChangeResponse> {
    /// The answer to a change, whose event is in the outbox of the committed entry. The warnings concern only the
    /// caller's input and its outcome, and hold no record data.
    #[doc(hidden)]
    pub fn by_outbox(changed: &Changed, warnings: Vec<v1::Warning>) -> Self {
        Self::of(v1::ChangeResponse {
            id: changed.id.to_string(),
            version: changed.version,
            change: changed.change.map_or("unchanged".to_string(), |change| change.to_string()),
            warnings,
        })
    }

    /// A log-off at an offline port (an island), whose event is in the port's spools (its local audit queues).
    #[doc(hidden)]
    pub fn logged_off_alone(_: &Receipt) -> Self {
        Self::of(v1::ChangeResponse { change: ChangeKind::Removed.to_string(), ..Default::default() })
    }
}

impl Released<v1::PartnerTasks> {
    /// An idle poll discloses nothing, and has no event.
    #[doc(hidden)]
    pub fn no_partner_tasks() -> Self {
        Self::of(v1::PartnerTasks::default())
    }
}

impl Released<v1::TakeFaceTaskResponse> {
    /// An idle poll discloses nothing, and has no event.
    #[doc(hidden)]
    pub fn no_face_task() -> Self {
        Self::of(v1::TakeFaceTaskResponse::default())
    }
}

impl Released<v1::LogOnResponse> {
    /// A log-on, whose event is in the outbox of the committed entry.
    #[doc(hidden)]
    pub fn session(_: &Changed, body: v1::LogOnResponse) -> Self {
        Self::of(body)
    }

    /// An island log-on, whose event is in the spools.
    #[doc(hidden)]
    pub fn session_alone(_: &Receipt, body: v1::LogOnResponse) -> Self {
        Self::of(v1::LogOnResponse { island: true, ..body })
    }
}

impl Released<v1::SetPasswordResponse> {
    /// A password change, whose event is in the outbox of the committed entry.
    #[doc(hidden)]
    pub fn password(_: &Changed, body: v1::SetPasswordResponse) -> Self {
        Self::of(body)
    }
}

impl Released<v1::DisclosedRecord> {
    /// A record disclosed under a case. Its event and accounting entry are in the outbox of the committed entry.
    #[doc(hidden)]
    pub fn disclosed(_: &Changed, body: v1::DisclosedRecord) -> Self {
        Self::of(body)
    }
}

impl Released<v1::DisposeResponse> {
    /// The crossings of an encounter, whose event is in the outbox of the committed entry.
    pub(crate) fn crossings(_: &Changed, body: v1::DisposeResponse) -> Self {
        Self::of(body)
    }

    /// A decision that is stored in its event, in the spools or an audit log, until it is delivered.
    pub(crate) fn pending(body: v1::DisposeResponse) -> Self {
        Self::of(v1::DisposeResponse { pending: true, ..body })
    }
}

impl Released<v1::InspectResponse> {
    /// The bytes that a core node released for this port. None unless they name an event that a quorum has stored.
    pub(super) fn relayed(encoded: Vec<u8>) -> Option<Self> {
        let body = v1::InspectResponse::decode(encoded.as_slice()).ok()?;
        let is_audited = body.audit.as_ref().is_some_and(|audit| audit.released_by == ReleasedBy::Quorum.code());
        is_audited.then_some(Self(Box::new(body), Some(encoded)))
    }
}

impl Released<v1::FeedPage> {
    /// A page of a feed without its items, which holds no record data.
    #[doc(hidden)]
    pub fn without_items(body: v1::FeedPage) -> Self {
        Self::of(v1::FeedPage { items: Vec::new(), ..body })
    }
}

impl Released<v1::BoardingUpdatesResponse> {
    /// The empty answer to a carrier's poll, which needs no event.
    #[doc(hidden)]
    pub fn no_updates(missing_groups: Vec<String>) -> Self {
        Self::of(v1::BoardingUpdatesResponse { missing_groups, ..Default::default() })
    }
}

impl Released<v1::ScreenResponse> {
    /// The same answer as a row of a batch.
    pub(crate) fn into_row(self, row: u64) -> Released<v1::BatchResponse> {
        Released::of(v1::BatchResponse { row, answer: Some(*self.0), ..Default::default() })
    }
}

impl Released<v1::BatchResponse> {
    /// A row that was not answered; its refusal was audited where it was made.
    pub(crate) fn row_refused(row: u64, error: &ApiError) -> Self {
        let field = error.field().unwrap_or_default().to_string();
        Self::of(v1::BatchResponse {
            row,
            error: error.to_string(),
            code: error.code().to_string(),
            field,
            answer: None,
        })
    }
}
