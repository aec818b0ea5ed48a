//! The versions of a crossing, and the crossings that a supervisor should review.

use std::fmt::Write;

use batch::answer::AuditRef;
use cli_base::text::{optional, wrapped};
use client::v1;
use serde::Serialize;

use super::crossing::Crossing;
use super::page_text;

#[derive(Debug, Serialize)]
struct Version {
    version: u64,
    crossing: Crossing,
    written_at: String,
    written_by: String,
    reason: Option<String>,
    void: bool,
}

impl From<v1::CrossingVersion> for Version {
    fn from(it: v1::CrossingVersion) -> Self {
        let v1::CrossingVersion { version, crossing, written_at, written_by, reason, void } = it;
        Self {
            version,
            crossing: crossing.unwrap_or_default().into(),
            written_at,
            written_by,
            reason: optional(reason),
            void,
        }
    }
}

impl Version {
    fn write(&self, text: &mut String) {
        let Self { version, written_at, written_by, .. } = self;
        let what = match (self.void, version) {
            (true, _) => "VOIDED",
            (false, 1) => "recorded",
            (false, _) => "corrected",
        };
        let _ = writeln!(text, "version {version}  {what} {written_at} by {written_by}");
        text.extend(self.reason.iter().map(|reason| wrapped(4, &format!("reason: {reason}"))));
        self.crossing.write(text);
        text.push('\n');
    }
}

/// The versions of a crossing, newest first.
#[derive(Debug, Serialize)]
pub struct Versions {
    versions: Vec<Version>,
    audit: Option<AuditRef>,
}

impl From<v1::CrossingVersionsResponse> for Versions {
    fn from(v1::CrossingVersionsResponse { versions, audit, .. }: v1::CrossingVersionsResponse) -> Self {
        Self { versions: versions.into_iter().map(Version::from).collect(), audit: audit.map(AuditRef::from) }
    }
}

impl Versions {
    /// A paragraph for each.
    pub fn to_text(&self) -> String {
        page_text(&self.versions, Version::write, None, "No versions.")
    }
}

#[derive(Debug, Serialize)]
struct Flagged {
    #[serde(flatten)]
    version: Version,
    advice: Option<String>,
    without_reason: bool,
    corrected_since: bool,
}

impl Flagged {
    fn write(&self, text: &mut String) {
        let heading = [
            (self.version.version > 1).then(|| "CORRECTION".to_string()),
            self.advice.as_ref().map(|advice| format!("AGAINST THE ADVICE ({advice})")),
            self.without_reason.then(|| "NO REASON GIVEN".to_string()),
            self.corrected_since.then(|| "corrected since".to_string()),
        ];
        let _ = writeln!(text, "{}", heading.into_iter().flatten().collect::<Vec<_>>().join(", "));
        self.version.write(text);
    }
}

/// One page of corrections and decisions against the advice, newest first.
#[derive(Debug, Serialize)]
pub struct FlaggedPage {
    crossings: Vec<Flagged>,
    next_page_token: Option<String>,
    behind: Vec<String>,
    audit: Option<AuditRef>,
}

impl From<v1::FlaggedCrossingsResponse> for FlaggedPage {
    fn from(
        v1::FlaggedCrossingsResponse { crossings, next_page_token, behind, audit }: v1::FlaggedCrossingsResponse,
    ) -> Self {
        let flagged = |v1::FlaggedCrossing { version, advice, without_reason, corrected_since }| Flagged {
            version: version.unwrap_or_default().into(),
            advice: optional(advice),
            without_reason,
            corrected_since,
        };
        let crossings = crossings.into_iter().map(flagged).collect();
        Self { crossings, next_page_token: optional(next_page_token), behind, audit: audit.map(AuditRef::from) }
    }
}

impl FlaggedPage {
    /// A paragraph for each, and how to get the next page.
    pub fn to_text(&self) -> String {
        let page = page_text(&self.crossings, Flagged::write, self.next_page_token.as_deref(), "Nothing to review.");
        match self.behind.is_empty() {
            true => page,
            false => format!("INCOMPLETE: {} did not answer.\n\n{page}", self.behind.join(", ")),
        }
    }
}
