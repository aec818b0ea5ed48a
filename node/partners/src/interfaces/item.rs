//! Reads an inbound item: which record it is about, and that record's new body.

use model::access::interface::{DataType, ItemKind, Received};
use model::base::error::Invalid;
use model::base::ids::{RecordId, Token};
use model::base::time::UnixMillis;
use model::records::case::Case;
use model::records::crossing::Crossing;
use model::records::lookout::Lookout;
use model::records::record::Source;
use model::records::subject::SubjectRecord;
use model::records::travel_document::TravelDocument;
use node_core::gate::Admitted;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::partners::link::Link;
use node_core::services::reference::Codes;
use node_core::services::writing::writer;
use proto::items::{self, Operation, read};
use proto::v1;

use crate::interfaces::InterfaceService;
use crate::interfaces::cases::stated;

/// The lane of a crossing whose sender names none.
const NO_LANE: &str = "unknown";

/// A valid item.
pub(crate) struct Item {
    pub id: RecordId,
    pub kind: ItemKind,
    pub source: Source,
    pub received: Received,
    /// None for a deletion.
    pub body: Option<Body>,
}

pub(crate) enum Body {
    Lookout(Box<Lookout>),
    Subject(Box<SubjectRecord>),
    Document { document: Box<TravelDocument>, has_status: bool },
    Crossing(Box<Crossing>, UnixMillis),
    Case(Box<Case>, Option<UnixMillis>),
}

/// Checks that the interface and its agreement take an item, and fills in the item's defaults.
pub(super) fn classify(link: &Link, item: &mut v1::InterfaceItem) -> Result<(DataType, ItemKind)> {
    let (data_type, kind) = items::classify(&link.declaration, item)?;
    if !link.agreement.terms.datasets.contains(&kind.dataset()) {
        return Err(Invalid::new("kind", format!("the agreement does not name the dataset {}", kind.dataset())).into());
    }
    Ok((data_type, kind))
}

/// Prefixes an error's field with the name of the enclosing field.
pub(super) fn within(outer: &str, error: ApiError) -> ApiError {
    match error {
        ApiError::Invalid(invalid) => invalid.within(outer).into(),
        other => other,
    }
}

impl InterfaceService {
    pub(super) fn read_item(
        &self,
        link: &Link,
        data_type: DataType,
        kind: ItemKind,
        item: &v1::InterfaceItem,
        codes: &mut Codes<'_>,
    ) -> Result<Item> {
        let source = Source { list: data_type.source(&link.declaration.name)?, reference: item.reference.clone() };
        let id = source.received_id(kind.code(), &link.declaration.partner);
        let (content, body) = match Operation::of(item) {
            Operation::Delete => (None, None),
            Operation::Upsert => {
                Some(self.read_item_data(&link.admitted, id, data_type, kind, &item.data, codes)?).unzip()
            }
        };
        Ok(Item { id, kind, source, received: Received { version: item.version, content }, body })
    }

    fn inbound_crossing(
        &self,
        admitted: &Admitted,
        id: RecordId,
        mut message: v1::CrossingRecord,
        codes: &mut Codes<'_>,
    ) -> Result<Body> {
        // A plate reader sends no traveller's name, but validation requires one. Use a placeholder, and remove it
        // afterwards.
        let is_vehicle = message.name.is_empty() && message.document.is_empty() && !message.plate.is_empty();
        if is_vehicle {
            message.name = "Unnamed Driver".into();
        }
        let (at, mut crossing) = self.dispositions.past_crossing(admitted, id, &past(message), codes)?;
        crossing.name.take_if(|_| is_vehicle);
        Ok(Body::Crossing(Box::new(crossing), at))
    }

    /// Returns an item's digest and body. The digest is taken of the decoded message, so it does not depend on the
    /// format that carried it.
    fn read_item_data(
        &self,
        admitted: &Admitted,
        id: RecordId,
        data_type: DataType,
        kind: ItemKind,
        data: &str,
        codes: &mut Codes<'_>,
    ) -> Result<(Token, Body)> {
        let (digest, body) = match kind {
            ItemKind::Lookout => {
                let message: v1::Lookout = read(kind.message(), data)?;
                (self.case_writer.request_digest(&message), lookout(message))
            }
            ItemKind::Subject => {
                let message: v1::Subject = read(kind.message(), data)?;
                (self.case_writer.request_digest(&message), subject(admitted, message))
            }
            ItemKind::TravelDocument => {
                let message: v1::TravelDocument = read(kind.message(), data)?;
                (self.case_writer.request_digest(&message), document(data_type, message, admitted.at))
            }
            ItemKind::Crossing => {
                let message: v1::CrossingRecord = read(kind.message(), data)?;
                (self.case_writer.request_digest(&message), self.inbound_crossing(admitted, id, message, codes))
            }
            ItemKind::Secondary | ItemKind::Cmir | ItemKind::I94 => {
                let message = stated(read(kind.message(), data)?);
                (self.case_writer.request_digest(&message), self.inbound_case(admitted, id, kind, &message, codes))
            }
            ItemKind::Moir | ItemKind::Manifest => {
                return Err(Invalid::new("kind", format!("a {kind} cannot be received")).into());
            }
        };
        Ok((digest, body.map_err(|error| within("data", error))?))
    }
}

fn lookout(message: v1::Lookout) -> Result<Body> {
    Ok(Body::Lookout(Box::new(items::lookout(message)?)))
}

fn subject(admitted: &Admitted, message: v1::Subject) -> Result<Body> {
    Ok(Body::Subject(Box::new(items::subject(message, &writer(admitted, admitted.request))?)))
}

fn document(data_type: DataType, message: v1::TravelDocument, now: UnixMillis) -> Result<Body> {
    let has_status = !message.status.trim().is_empty();
    Ok(Body::Document { document: Box::new(items::document(data_type, message, now)?), has_status })
}

/// Converts a crossing to the message that bulk loads use.
pub(super) fn past(message: v1::CrossingRecord) -> v1::PastCrossing {
    let v1::CrossingRecord {
        id: _,
        encounter: _,
        officer: _,
        at,
        port,
        lane,
        direction,
        mode,
        name,
        birth_date,
        nationality,
        document,
        plate,
        conveyance,
        disposition,
        class_of_admission,
        referral,
        comment,
    } = message;
    let traveller = Some(v1::Traveller { name, birth_date, nationality, document, ..Default::default() });
    let decided =
        Some(v1::Disposition { traveller, disposition, class_of_admission, referral, comment, ..Default::default() });
    let lane = if lane.is_empty() { NO_LANE.into() } else { lane };
    v1::PastCrossing { at, port, lane, direction, mode, plate, conveyance, decided }
}
