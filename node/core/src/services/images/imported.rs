//! An importer keeps the images of its agency's imported lookouts up to date (decision 166).

use model::access::function::Function;
use model::access::interface::interface_of;
use model::audit::event::EventKind;
use model::records::record::{RecordHeader, RecordKind};

use super::ImageService;
use crate::gate::Admitted;
use crate::services::requests::Call;
use crate::services::requests::image_need::{function_for, is_open_to_importers};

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
            && record.kind == RecordKind::Lookout
            && record.owner == admitted.caller.agency
            && record.source.as_ref().is_some_and(|source| interface_of(&source.list).is_none())
            && may_use(Function::ListImport)
            && (!may_use(function_for(call, record.kind)) || (is_write && !may_use(Function::LookoutUpdate)))
    }
}
