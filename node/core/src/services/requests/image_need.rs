//! The function that a call about images needs, which depends on the kind of their record.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::records::image::may_have_images;
use model::records::record::RecordKind;

use crate::gate::{Admitted, Need};
use crate::services::requests::{Call, Requests};

impl Requests {
    /// The authorisation that a call needs. For images it is any function that could apply, since the record's kind is
    /// not known yet.
    pub(super) async fn need_of(&self, call: Call, admitted: &Admitted) -> Need {
        if !matches!(call.kind, EventKind::ImageView | EventKind::ImageWrite) || call.is_about_faces() {
            return call.need;
        }
        Box::pin(self.need_for_images(call, admitted)).await
    }

    async fn need_for_images(&self, call: Call, admitted: &Admitted) -> Need {
        let mut signed_on = admitted.clone();
        if self.gate.authorise(&mut signed_on, Need::Session).await.is_err() {
            return call.need;
        }
        let kinds = RecordKind::ALL.iter().filter(|kind| may_have_images(**kind));
        let importing = is_open_to_importers(call).then_some(Function::ListImport);
        let mut functions = kinds.map(|kind| function_for(call, *kind)).chain(importing);
        functions.find(|function| self.gate.may_use(&signed_on, *function)).map_or(call.need, Need::Function)
    }
}

/// Whether `list-import` is enough for a call about an imported lookout's images. It never shows their bytes.
pub(crate) fn is_open_to_importers(call: Call) -> bool {
    ["image_list", "image_attach", "image_detach"].contains(&call.name)
}

/// The function that a call needs for the images of a kind of record.
pub(crate) fn function_for(call: Call, kind: RecordKind) -> Function {
    match (call.kind == EventKind::ImageWrite, kind) {
        (_, RecordKind::Redress) => Function::RedressCase,
        (false, RecordKind::Crossing) => Function::QueryHistory,
        (false, _) => Function::RecordView,
        (true, RecordKind::Crossing) => Function::CrossingRecord,
        (true, kind) if kind.is_case() => Function::CaseWrite,
        (true, _) => Function::RecordUpdate,
    }
}
