//! Audits a node's start, with its settings and the data encryption keys that it unwrapped. Startup does not wait for
//! it.

use std::time::Duration;

use model::audit::event::{EventHeader, EventKind, EventPayload, Term};
use model::base::ids::{RequestId, to_hex};
use model::command::envelope::Caller;
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

use crate::audit::Pipeline;
use crate::keys::Keys;
use crate::runtime::error::ApiError;

/// The pause between retries while the audit log is unavailable.
const PAUSE: Duration = Duration::from_secs(1);

/// A start that is to be recorded.
pub struct Started {
    pub pipeline: Pipeline,
    pub keys: Keys,
    /// This node.
    pub caller: Caller,
    /// The event's own id, which carries the time of the start.
    pub id: RequestId,
    pub settings: String,
}

impl Started {
    /// Records the start as soon as the audit log accepts it, unless the node stops first.
    pub async fn keep(self, stopping: CancellationToken) {
        let recorded = async {
            while let Err(error) = self.record().await {
                tracing::debug!(%error, "retrying the audit event for this node's start");
                tokio::time::sleep(PAUSE).await;
            }
        };
        tokio::select! {
            () = stopping.cancelled() => {}
            () = recorded => {}
        }
    }

    async fn record(&self) -> Result<(), ApiError> {
        let terms = [
            ("version", env!("CARGO_PKG_VERSION").to_string()),
            ("settings_sha256", to_hex(&Sha256::digest(&self.settings))),
            ("data_keys", runs(&self.keys.unwrapped()?)),
        ];
        let terms = terms.map(|(field, value)| Term { field: field.to_string(), value });
        let text = Some(self.settings.clone());
        let payload = EventPayload { terms: terms.into(), text, ..EventPayload::default() };
        let header = EventHeader::new(EventKind::NodeStart, self.id, &self.caller, self.id.time());
        self.pipeline.record(header, &payload).await?;
        Ok(())
    }
}

/// Formats sorted numbers, with consecutive ones as ranges.
fn runs(numbers: &[u32]) -> String {
    let run = |run: &[u32]| match run {
        [first, .., last] => format!("{first}-{last}"),
        few => few.iter().map(ToString::to_string).collect(),
    };
    numbers.chunk_by(|one, next| next - one == 1).map(run).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_numbers_are_formatted_as_ranges() {
        let texts = [runs(&[]), runs(&[16]), runs(&[16, 17]), runs(&[16, 18, 19, 20, 30])];
        assert_eq!(texts, ["", "16", "16-17", "16, 18-20, 30"]);
    }
}
