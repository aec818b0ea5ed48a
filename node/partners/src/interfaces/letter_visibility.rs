//! Who sees the body of a dead letter. The body may be unparsable, so the caller must be allowed to see every data type
//! that its interface can carry.

use access::Object;
use model::access::function::Function;
use model::access::interface::{DataType, Declaration, Direction, ItemKind};
use model::access::labels::Labels;
use model::audit::event::EventKind;
use model::identity::ssn;
use model::records::record::{AccessLevel, Dataset};
use model::records::travel_document::TravelDocumentKind;
use node_core::gate::Admitted;
use proto::v1;
use serde_json::Value;

use crate::interfaces::dead_letters::{Head, Letters};
use crate::interfaces::{InterfaceService, Reply, term};

/// A stand-in for any record of a partner in a dataset, against which the access policies are evaluated.
pub(super) fn partner_record(
    admitted: &Admitted,
    interface: &Declaration,
    dataset: Dataset,
    level: AccessLevel,
) -> Object {
    let creator = interface.system.clone().unwrap_or_else(|| admitted.caller.user.clone());
    let labels = Labels::new(dataset, &interface.partner, level, &[], &creator);
    Object { labels, level, creator, enhanced_document: false, owner_approves: false }
}

impl InterfaceService {
    pub(super) async fn show_letter(
        &self,
        admitted: &Admitted,
        request: v1::GetDeadLetterRequest,
    ) -> Reply<v1::DeadLettersResponse> {
        self.managed_interface(admitted, &request.interface).await?;
        let letters = Letters::of(&request.interface);
        let entry = self.letter_head(letters, &request.id).await?;
        let (head, mut letter) = (entry.json::<Head>()?, self.whole_letter(letters, &entry).await?);
        let declaration = self.interface_version(&request.interface, head.declared)?.declaration;
        let named = letter.items.iter().filter_map(|it| DataType::from_code(&it.r#type));
        let types: Vec<DataType> = declaration.types(head.direction).iter().copied().chain(named).collect();
        letter.withheld = !self.sees_data_types(admitted, &declaration, &types)
            || (head.direction == Direction::Inbound && may_be_enhanced(&types, &letter));
        if letter.withheld {
            (letter.items, letter.payload) = Default::default();
        }
        letter.items.iter_mut().for_each(|item| item.data = ssn::guarded_text(&item.data));
        letter.payload = ssn::guarded_text(&String::from_utf8_lossy(&letter.payload)).into_bytes();
        let shown = vec![term("body", if letter.withheld { "withheld" } else { "shown" })];
        let body = v1::DeadLettersResponse { letters: vec![letter], ..Default::default() };
        self.release_interface(admitted, EventKind::DeadLetter, body, shown).await
    }

    fn sees_data_types(&self, admitted: &Admitted, interface: &Declaration, types: &[DataType]) -> bool {
        let sees = |kind: &ItemKind| {
            let (function, level) = match kind {
                ItemKind::Manifest => (Function::ManifestView, interface.level),
                // Only the owning agency sees more of an inspection than its result.
                ItemKind::Secondary => (Function::SecondaryInspect, AccessLevel::Three),
                _ => (Function::RecordView, interface.level),
            };
            let viewer = self.gate.with_function(admitted, function);
            viewer
                .is_some_and(|it| self.gate.would_open(&it, partner_record(admitted, interface, kind.dataset(), level)))
        };
        let carried = |kind: &&ItemKind| types.iter().any(|it| it.kinds().contains(kind));
        !types.is_empty() && ItemKind::ALL.iter().filter(carried).all(sees)
    }
}

/// Whether a body could hold an enhanced licence or a tribal card, which are read only at primary (F55).
fn may_be_enhanced(types: &[DataType], letter: &v1::DeadLetter) -> bool {
    let names_one = |text: &str| {
        let text = text.to_ascii_lowercase().replace('_', "-");
        TravelDocumentKind::ALL.iter().any(|kind| kind.is_enhanced() && text.contains(kind.code()))
    };
    let is_unknown_document = |item: &v1::InterfaceItem| {
        let data: Value = serde_json::from_str(&item.data).unwrap_or_default();
        DataType::from_code(&item.r#type).is_none_or(|it| it == DataType::TravelDocument)
            && data["kind"].as_str().and_then(TravelDocumentKind::from_code).is_none_or(|it| it.is_enhanced())
    };
    let is_unclear = !letter.payload.is_empty() || letter.items.iter().any(is_unknown_document);
    (is_unclear && types.contains(&DataType::TravelDocument))
        || names_one(&String::from_utf8_lossy(&letter.payload))
        || letter.items.iter().any(|item| names_one(&item.data))
}
