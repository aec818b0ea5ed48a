//! What readers of audit events share: redaction, and answers that are rebuilt from their events.

pub mod answer;
pub mod visibility;
