//! Released paths and names of what now lives in other crates. New code imports from those crates.

pub use cli_base::{error, files, output, progress, system};

pub mod audit {
    pub use verify::{chain, directory, hash, hex, manifest, stopped};

    pub mod evidence {
        pub use verify::evidence::{EVENTS_MAX, Search as Asked, Signed, Verified, Writer, is_one, verify};
    }

    pub mod policy {
        pub use verify::policy::{check, read};

        pub use crate::commands::audit::trust::chosen_policy as chosen;
    }

    pub mod receipts {
        pub use verify::receipts::{ReceiptCheck as Sought, ReceiptFile as Keeper, StoredReceipt as Kept, beside};
    }

    pub mod remembered {
        pub use verify::remembered::{Checkpoint, SavedCheckpoints as Remembered, Seen, beside, compare};
    }
}

pub mod batch {
    pub use ::batch::{bounded, sink, window};

    pub mod rows {
        pub use ::batch::rows::{Row, RowQuery as Asked, Rows};
    }
}

pub mod import {
    pub use lists::{
        COLUMNS, Column, ColumnReport, Content, Entry, Findings, Format, ImportError, Item, ReadOptions, Reader,
        Rejection, TableOptions, batches, csv, detect, loads, ndjson, ofac, open, open_crossings, open_crossings_with,
        open_documents, open_documents_with, open_subjects, open_subjects_with, open_with, un,
    };
}
