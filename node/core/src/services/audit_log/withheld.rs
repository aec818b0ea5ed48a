//! Redacts findings of possible misuse. The misuse rules see unredacted audit events, so a finding could reveal a
//! record that is hidden from its reader.

use model::audit::event::{EventHeader, EventPayload};
use model::audit::misuse::{Asked, Rule, returned_record};
use model::base::time::UnixMillis;
use proto::v1 as message;

use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::Redaction;

/// Replaces the rule of a finding about a hidden record. The rule `self`, for example, would reveal that the record is
/// about the user who looked it up.
pub(super) const UNDISCLOSED: &str = "undisclosed";
const WITHOUT_RULE: &str = "matched a rule; the rule and the details are hidden from you";
const WITHOUT_DETAILS: &str = "matched this rule; the details are hidden from you";

impl Redaction<'_> {
    /// Whether the reader may know of a finding at all. A `returning` finding about a hidden record would reveal that a
    /// query found it.
    pub(super) async fn may_know_of(&mut self, finding: &message::Finding) -> Result<bool, ApiError> {
        match returned_record(&finding.why).filter(|_| finding.rule == Rule::Returning.code()) {
            Some(record) => self.sees(record).await,
            None => Ok(true),
        }
    }

    /// Removes from a finding whatever concerns hidden records, and returns whether anything was removed. `event` is
    /// None if the finding's event cannot be read.
    pub(super) async fn redact_finding(
        &mut self,
        finding: &mut message::Finding,
        event: Option<(&EventHeader, &EventPayload)>,
    ) -> Result<bool, ApiError> {
        let is_about_people = Rule::from_code(&finding.rule).is_some_and(|rule| match rule {
            Rule::Oneself | Rule::Relation | Rule::Colleague | Rule::Protected | Rule::Address => true,
            Rule::Fishing | Rule::Sequence | Rule::Hours | Rule::Station | Rule::Returning => false,
        });
        if !is_about_people {
            return Ok(false);
        }
        if let Some((header, payload)) = event
            && !self.hides_subject(header, payload).await?
        {
            let (mut redacted, at) = (payload.clone(), UnixMillis(header.at_ms));
            self.redact(header, &mut redacted).await?;
            if Asked::each(&redacted, at) == Asked::each(payload, at) {
                return Ok(false);
            }
            finding.why = WITHOUT_DETAILS.into();
        } else {
            (finding.rule, finding.why) = (UNDISCLOSED.into(), WITHOUT_RULE.into());
        }
        Ok(true)
    }
}
