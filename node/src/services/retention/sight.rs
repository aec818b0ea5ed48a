//! Which records a caller of the retention service may know of. A purge covers the others too, without showing them.

use model::access::admit::{Hidden, Labelled};
use model::access::function::Function;
use model::access::labels::Labels;
use model::ids::UserId;
use model::record::{RecordHeader, RecordKind};
use model::records::retention::Audience;

use crate::gate::Admitted;
use crate::gate::cut::Cut;
use crate::services::Api;

pub(super) struct Sight {
    cut: Cut,
    user: UserId,
    redress: bool,
    enhanced_documents: bool,
}

struct Labelling(Labels);

impl Labelled for Labelling {
    fn labels(&self) -> Labels {
        self.0.clone()
    }
}

impl Sight {
    pub fn of(api: &Api, admitted: &Admitted) -> Self {
        let account = admitted.authorised.as_ref();
        Self {
            cut: admitted.cut.clone(),
            user: admitted.caller.user.clone(),
            redress: account.is_none() || api.0.gate.may_use(admitted, Function::RedressCase),
            enhanced_documents: account.is_none_or(|on| on.known.agency.operator),
        }
    }

    pub fn includes(&self, Audience { kind, dataset, owner, level, labels, creator }: &Audience) -> bool {
        let by_kind = match kind {
            RecordKind::Redress => self.redress,
            RecordKind::EnhancedDocument => self.enhanced_documents,
            _ => true,
        };
        // The creator is absent only at levels that ignore it.
        let labels = Labels::new(*dataset, owner, *level, labels, creator.as_ref().unwrap_or(&self.user));
        by_kind && self.cut.admit(Hidden::new(Labelling(labels))).is_ok()
    }

    pub fn sees(&self, header: &RecordHeader) -> bool {
        self.includes(&Audience::of(header))
    }
}
