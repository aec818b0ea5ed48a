//! The counts of an import, as the model and the protocol have them.

use model::records::source::ImportChange;

use crate::v1;

impl From<ImportChange> for v1::ImportChange {
    fn from(change: ImportChange) -> Self {
        let ImportChange { before, created, updated, unchanged, removed, replaced, downgraded, lifted, harmed } =
            change;
        Self { before, created, updated, unchanged, removed, replaced, downgraded, lifted, harmed }
    }
}

impl From<v1::ImportChange> for ImportChange {
    fn from(change: v1::ImportChange) -> Self {
        let v1::ImportChange { before, created, updated, unchanged, removed, replaced, downgraded, lifted, harmed } =
            change;
        Self { before, created, updated, unchanged, removed, replaced, downgraded, lifted, harmed }
    }
}
