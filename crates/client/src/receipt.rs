//! Receipts. Each response with record data carries the leaf hash of its audit event, with which the holder can later
//! prove whether the event is in the audit log. The library passes receipts on as responses arrive, and stores none.

use std::sync::Arc;

use model::base::time::UnixMillis;
use proto::Answer;

use crate::Client;

/// Calls that read the log to verify it. Their receipts are not kept, because they are numerous and not needed as
/// evidence.
const VERIFICATION_CALLS: [&str; 3] = ["Audit.Export", "Audit.Prove", "Audit.ProveAll"];

/// The receipt of an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Receipt<'a> {
    /// When the answer came, by the client's clock.
    pub at: UnixMillis,
    /// What was called, as `Service.Method`.
    pub call: &'a str,
    /// The hash of the event's leaf, 64 hexadecimal digits.
    pub receipt: &'a str,
    /// The audit group whose log holds the event. Empty means `audit-0`.
    pub group: &'a str,
}

/// A store for receipts. The response waits for the store but cannot fail because of it, so an implementation must
/// report its own errors.
pub trait Receipts: Send + Sync {
    /// Keeps a receipt.
    fn keep(&self, receipt: &Receipt<'_>);
}

impl Client {
    /// The same client, storing its receipts.
    pub fn keeping(self, receipts: Arc<dyn Receipts>) -> Self {
        Self { receipts: Some(receipts), ..self }
    }

    /// Passes a response's receipt to the store, if it has one that should be kept.
    pub(crate) fn keep_receipt(&self, answer: &impl Answer) {
        let Some((receipts, (call, audit))) = self.receipts.as_ref().zip(answer.evidence()) else { return };
        if !VERIFICATION_CALLS.contains(&call) {
            receipts.keep(&Receipt {
                at: self.shared.clock.local(),
                call,
                receipt: &audit.receipt,
                group: &audit.group,
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::time::Duration;

    use proto::v1;

    use super::*;
    use crate::fake::Behaviour::Work;
    use crate::fake::{Fake, client};

    #[derive(Default)]
    struct Kept(Mutex<Vec<String>>);

    impl Receipts for Kept {
        fn keep(&self, receipt: &Receipt<'_>) {
            assert!(receipt.at > UnixMillis(0));
            self.0.lock().expect("lock").push(format!("{} {}", receipt.call, receipt.receipt));
        }
    }

    #[tokio::test]
    async fn receipts_are_stored_except_for_verification_calls() {
        let (fake, kept) = (Fake::new([&[Work]]), Arc::new(Kept::default()));
        let client = client(&fake, Duration::from_secs(5)).keeping(kept.clone());
        client.giving_way().screen(v1::ScreenRequest::default()).await.expect("answered");
        client.create_lookout(v1::CreateLookoutRequest::default()).await.expect("done");
        let audit = Some(v1::AuditRef { receipt: "ab".into(), released_by: "quorum".into(), group: String::new() });
        client.keep_receipt(&v1::LookoutRecord { audit: audit.clone(), ..Default::default() });
        client.keep_receipt(&v1::ExportAuditResponse { audit, ..Default::default() });
        assert_eq!(*kept.0.lock().expect("lock"), ["Screening.Screen cd", "Lookouts.Get ab"]);
    }
}
