//! Notices about lookouts.

use batch::answer::AuditRef;
use cli_base::text::optional;
use client::v1;
use model::base::limits::LOOK_BACK_NOTICES_MAX;
use model::records::life::NoticeKind;
use model::screening::subscription::NOTICE_KIND;
use serde::Serialize;

/// One notice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Notice {
    pub id: String,
    /// The notice's recipient.
    pub owner: String,
    pub kind: String,
    pub at: String,
    /// Where it happened.
    pub port: Option<String>,
    /// The user who made the change; never the user who made a query.
    pub by: Option<String>,
    pub record: String,
    pub version: u64,
    pub name: String,
    pub read: bool,
}

impl From<v1::Notice> for Notice {
    fn from(message: v1::Notice) -> Self {
        let v1::Notice { id, owner, kind, at, port, by, record, version, name, read, key: _ } = message;
        Self { id, owner, kind, at, port: optional(port), by: optional(by), record, version, name, read }
    }
}

impl Notice {
    fn to_line(&self) -> String {
        let Self { id, owner, kind, at, record, version, name, .. } = self;
        let port = self.port.as_ref().map(|port| format!(" at {port}")).unwrap_or_default();
        let by = self.by.as_ref().map(|by| format!(" by {by}")).unwrap_or_default();
        format!("{id:<14} {at}  {kind:<17} {name}{port}{by}  ({record} v{version}, of {owner})")
    }
}

/// The newest notices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Notices {
    pub notices: Vec<Notice>,
    /// Whether there are older ones.
    pub more: bool,
    /// The number of unread notices that were dropped because there were too many.
    pub dropped: u64,
    pub audit: Option<AuditRef>,
}

impl From<v1::ListNoticesResponse> for Notices {
    fn from(message: v1::ListNoticesResponse) -> Self {
        let v1::ListNoticesResponse { notices, more, dropped, audit } = message;
        let notices = notices.into_iter().map(Notice::from).collect();
        Self { notices, more, dropped, audit: audit.map(AuditRef::from) }
    }
}

impl Notices {
    /// A line for each notice, and what is not shown.
    pub fn to_text(&self) -> String {
        let mut lines: Vec<String> = self.notices.iter().map(Notice::to_line).collect();
        if lines.is_empty() {
            lines.push("No notices.".to_string());
        }
        if self.notices.iter().any(|notice| {
            [NoticeKind::MetBefore, NoticeKind::LookBackIncomplete].iter().any(|kind| notice.kind == kind.code())
        }) {
            lines.push(format!("met-before lists at most {LOOK_BACK_NOTICES_MAX} encounters per lookout; `lookout look-back ID` lists the rest."));
        }
        if self.notices.iter().any(|notice| notice.kind == NoticeKind::MatchConfirmed.code()) {
            lines.push(
                "match-confirmed: `case secondary list --port PORT` shows the inspection and its result.".to_string(),
            );
        }
        for notice in self.notices.iter().filter(|notice| notice.kind == NOTICE_KIND && !notice.read) {
            lines.push(format!("new-hits: `lookout subscription hits {}` shows them.", notice.record));
        }
        if self.more {
            lines.push("There are older ones: read some, or raise --limit.".to_string());
        }
        if self.dropped > 0 {
            lines.push(format!("{} unread notices were dropped because there were too many.", self.dropped));
        }
        lines.join("\n")
    }
}

/// The result of marking notices as read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Read {
    pub read: u32,
    pub audit: Option<AuditRef>,
}

impl From<v1::ReadNoticesResponse> for Read {
    fn from(message: v1::ReadNoticesResponse) -> Self {
        Self { read: message.read, audit: message.audit.map(AuditRef::from) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_shows_each_notices_time_and_port_and_counts_dropped_ones() {
        let notice = v1::Notice {
            id: "records-0/7".into(),
            owner: "officer".into(),
            kind: "encountered".into(),
            at: "2026-01-02T03:04:05Z".into(),
            port: "2404".into(),
            record: "0a".into(),
            version: 2,
            name: "Ivan PETROV".into(),
            ..v1::Notice::default()
        };
        let message = v1::ListNoticesResponse { notices: vec![notice], dropped: 3, ..Default::default() };
        let text = Notices::from(message).to_text();
        let expected = "\
records-0/7    2026-01-02T03:04:05Z  encountered       Ivan PETROV at 2404  (0a v2, of officer)
3 unread notices were dropped because there were too many.";
        assert_eq!(text, expected);
        assert_eq!(Notices::from(v1::ListNoticesResponse::default()).to_text(), "No notices.");
    }
}
