//! Fits a partner's answer into the cluster's limits. If a hit is dropped, the answer is marked as partial.

use client::v1;
use proto::federation::{FIELD_BYTES_MAX, HITS_MAX, TEXT_BYTES_MAX, status};
use serde::de::DeserializeOwned;

/// Why a partner gave no answer. Officers and logs see the text, so it quotes nothing that was sent or received.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error("the partner did not answer in time")]
    Timeout,
    #[error("the partner failed repeatedly and is not being asked")]
    CircuitOpen,
    #[error("the partner cannot be reached")]
    Unreachable,
    #[error("the partner answered with HTTP status {0}")]
    Status(u16),
    #[error("the partner's answer is unusable: {0}")]
    Unreadable(String),
    #[error("the partner's protocol has no such request")]
    Unsupported,
    #[error("the gateway has no ORI: add the interface's .nlets file to its secrets")]
    NoSender,
}

impl Failure {
    /// Whether the failure counts towards the circuit breaker. False if only this query was at fault: one user's input
    /// must not open the circuit for all users.
    pub fn is_outage(&self) -> bool {
        !matches!(self, Self::Status(400 | 413 | 422) | Self::Unsupported | Self::NoSender)
    }
}

impl From<Failure> for v1::PartnerAnswer {
    fn from(failure: Failure) -> Self {
        let status = match failure {
            Failure::Timeout => status::TIMEOUT,
            Failure::CircuitOpen => status::CIRCUIT_OPEN,
            _ => status::FAILED,
        };
        let mut detail = failure.to_string();
        fit(&mut detail, TEXT_BYTES_MAX);
        Self { status: status.into(), detail, ..Self::default() }
    }
}

pub fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice(body).map_err(|error| {
        let cause = match error.to_string() {
            // The only message of the parser that cannot quote a value.
            text if text.starts_with("missing field") => text,
            _ => format!("unexpected JSON at line {} column {}", error.line(), error.column()),
        };
        Failure::Unreadable(cause)
    })
}

/// Makes a text one line, and marks it if it is shortened.
pub fn fit(text: &mut String, bytes_max: usize) {
    *text = text.replace(|c: char| c.is_control() || model::base::printable::is_active(c), " ").trim().into();
    cut(text, bytes_max);
}

/// Shortens and marks a text that is too long, and returns whether it was.
pub fn cut(text: &mut String, bytes_max: usize) -> bool {
    const MARK: &str = " [cut]";
    let is_long = text.len() > bytes_max;
    if is_long {
        let end = (0..=bytes_max - MARK.len()).rev().find(|at| text.is_char_boundary(*at)).unwrap_or_default();
        text.replace_range(end.., MARK);
    }
    is_long
}

pub fn checked() -> v1::PartnerAnswer {
    v1::PartnerAnswer { status: status::CHECKED.into(), ..Default::default() }
}

/// The answer to a query about a number of `subjects`. `gap` says why it is incomplete, if it is.
pub fn found(mut hits: Vec<v1::PartnerHit>, subjects: usize, gap: Option<String>) -> v1::PartnerAnswer {
    for hit in &mut hits {
        let fields = [&mut hit.reference, &mut hit.category, &mut hit.name, &mut hit.birth_date, &mut hit.agency];
        fields.into_iter().for_each(|field| fit(field, FIELD_BYTES_MAX));
        fit(&mut hit.summary, TEXT_BYTES_MAX);
    }
    let (received, mut gaps) = (hits.len(), Vec::from_iter(gap));
    hits.retain(|hit| (hit.subject as usize) < subjects && !hit.reference.is_empty());
    hits.sort_by_key(|hit| (hit.advisory, !hit.dangerous));
    hits.truncate(HITS_MAX);
    if hits.len() < received {
        gaps.push(format!("{} of {received} hits were malformed or over the limit", received - hits.len()));
    }
    let status = if gaps.is_empty() { status::CHECKED } else { status::PARTIAL };
    v1::PartnerAnswer { status: status.into(), detail: gaps.join("; "), hits, ..Default::default() }
}

pub fn confirmation(confirmed: bool, mut by: String, mut remarks: String) -> v1::PartnerAnswer {
    fit(&mut by, FIELD_BYTES_MAX);
    fit(&mut remarks, TEXT_BYTES_MAX);
    v1::PartnerAnswer { confirmation: Some(v1::HitConfirmation { confirmed, by, remarks }), ..checked() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_oversized_answer_keeps_its_most_severe_hits_and_is_partial() {
        let hit = v1::PartnerHit { reference: "W1".into(), summary: "ж\n".repeat(900), ..Default::default() };
        let mut hits = vec![hit.clone(); HITS_MAX];
        assert_eq!(found(hits.clone(), 1, None).status, "checked");
        hits.push(v1::PartnerHit { dangerous: true, ..hit });
        let answer = found(hits, 1, None);
        assert_eq!((&*answer.status, answer.hits.len(), answer.hits[0].dangerous), ("partial", HITS_MAX, true));
        let summary = &answer.hits[0].summary;
        assert!(summary.len() <= TEXT_BYTES_MAX && summary.ends_with("[cut]") && !summary.contains('\n'));
    }
}
