//! An importer keeps the images that imports attached to its agency's lookouts up to date (decision 166).

use model::access::function::Function;
use model::access::interface::interface_of;
use model::audit::event::EventKind;
use model::base::ids::RecordId;
use model::records::record::{RecordHeader, RecordKind};
use proto::v1 as message;

use super::ImageService;
use crate::gate::Admitted;
use crate::services::requests::Call;
use crate::services::requests::image_need::{function_for, is_open_to_importers};

/// How the caption of an image that an import attaches begins.
pub(super) const IMPORTED_CAPTION: &str = "INTERPOL picture ";

/// Whether a request is authorised by `list-import`.
pub(super) fn is_importing(admitted: &Admitted) -> bool {
    admitted.authorised.as_ref().is_some_and(|on| on.function == Some(Function::ListImport))
}

impl ImageService {
    /// Whether a call relies on `list-import`: the record is a lookout of a source that the caller may import, and the
    /// caller lacks the usual functions.
    pub(super) fn acts_as_importer(&self, call: Call, admitted: &Admitted, record: &RecordHeader) -> bool {
        let may_use = |function: Function| self.gate.may_use(admitted, function);
        let is_write = call.kind == EventKind::ImageWrite;
        is_open_to_importers(call)
            && self.may_import(admitted, record)
            && (!may_use(function_for(call, record.kind)) || (is_write && !may_use(Function::LookoutUpdate)))
    }

    /// Whether the record is a lookout of a source that the caller may import.
    pub(super) fn may_import(&self, admitted: &Admitted, record: &RecordHeader) -> bool {
        record.kind == RecordKind::Lookout
            && record.owner == admitted.caller.agency
            && record.source.as_ref().is_some_and(|source| interface_of(&source.list).is_none())
            && self.gate.may_use(admitted, Function::ListImport)
    }

    /// The id of an image that an import attaches; `sha256` is in hexadecimal. It differs from the id that anyone else
    /// gets for the same bytes, so an import can neither change nor detect their image.
    pub(super) fn imported_id(&self, record: RecordId, sha256: &str) -> RecordId {
        RecordId::of_image(record, self.records.keys().ring().content(format!("imported {sha256}").as_bytes()))
    }

    /// Whether an import attached an image of this record.
    pub(super) fn is_imported(&self, record: RecordId, image: &message::Image) -> bool {
        image.id == self.imported_id(record, &image.sha256).to_string()
    }
}
