//! Manifests as items of partner interfaces.

use access::Act;
use model::access::interface::{DataType, Declaration, Format};
use model::base::error::Invalid;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::manifest::{Action, Passenger};
use node_core::runtime::error::Result;
use node_core::services::manifests::APIS;
use node_core::services::partners::link::Link;
use proto::convert::manifests::{journey_to, message_from, traveller_to};
use proto::items::{Operation, read};
use proto::v1;

use crate::manifests::ManifestService;
use crate::manifests::submit::Origin;

/// Whether an interface is a carrier's. It is sent boarding results, and never manifests. The formats `enoad` and
/// `eapis` are stored as EDIFACT, so their senders are carriers too.
pub(crate) fn is_carrier(declaration: &Declaration) -> bool {
    declaration.format == Format::Edifact && declaration.inbound.contains(&DataType::Apis)
}

impl ManifestService {
    /// Merges and screens an inbound item. A deletion is ignored: it means that the sender purged its copy, which does
    /// not shorten this cluster's retention term.
    pub(crate) async fn receive_manifest_item(&self, link: &Link, item: &v1::InterfaceItem) -> Result<v1::ItemResult> {
        let admitted = &link.admitted;
        self.manifests.require_manifests(admitted, Act::Create).await?;
        if Operation::of(item) == Operation::Delete {
            return Ok(v1::ItemResult { outcome: "unchanged".into(), ..Default::default() });
        }
        let manifest = read::<v1::Manifest>("Manifest", &item.data)?;
        let mut message = message_from(manifest, admitted.at).map_err(|error: Invalid| error.within("data"))?;
        if message.sent.revision == 0 {
            (message.sent.reference, message.sent.revision) = (item.reference.clone(), item.version);
        }
        let (sender, interface) = (&admitted.caller.agency, link.declaration.name.as_str());
        let flight = message.journey.id(sender);
        let is_new = self.shards.fresh(admitted, flight).await?.get(APIS, flight).await?.is_none();
        let origin = Origin { sender, interface, received: admitted.at, misses_response: false };
        let receipt = self.take_message(admitted, &origin, &message, &mut Vec::new()).await?;
        let outcome = match (is_new, receipt.changed) {
            (true, _) => "created",
            (false, true) => "updated",
            (false, false) => "unchanged",
        };
        Ok(v1::ItemResult { outcome: outcome.into(), record: receipt.flight, ..Default::default() })
    }

    /// As [`Self::manifest_of_record`], unless the entry came through this interface or the partner is a carrier.
    pub(crate) async fn manifest_for_partner(
        &self,
        link: &Link,
        record: &StoredRecord,
    ) -> Result<Option<(v1::Manifest, u64)>> {
        let is_withheld = record.header.kind != RecordKind::Manifest
            || is_carrier(&link.declaration)
            || self.records.decrypt_as::<Passenger>(record)?.interface == link.declaration.name;
        if is_withheld { Ok(None) } else { self.manifest_of_record(record).await }
    }

    /// An entry without its results, and the version in which that data last changed. The caller has checked access.
    pub(crate) async fn manifest_of_record(&self, record: &StoredRecord) -> Result<Option<(v1::Manifest, u64)>> {
        if record.header.kind != RecordKind::Manifest {
            return Ok(None);
        }
        let entry: Passenger = self.records.decrypt_as(record)?;
        let mut traveller = self.manifests.shown_traveller(&entry).await?;
        // Give every traveller a reference, so that the receiver can tell travellers with the same name apart.
        if traveller.reference.is_empty() {
            traveller.reference = record.header.id.to_string();
        }
        let manifest = v1::Manifest {
            journey: Some(journey_to(entry.journey)),
            action: Action::Change.to_string(),
            travellers: vec![traveller_to(traveller)],
            ..Default::default()
        };
        Ok(Some((manifest, entry.stated_in)))
    }
}
