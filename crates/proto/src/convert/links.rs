//! Conversions between links and their messages.

use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::records::link::{Link, LinkKind};
use model::records::record::RecordHeader;

use super::date_from;
use crate::v1;

/// Converts a link and validates it as of the given time.
pub fn link_from(message: &v1::CreateLinkRequest, now: UnixMillis) -> Result<Link, Invalid> {
    let v1::CreateLinkRequest { request_id: _, from, to, kind, since, evidence } = message;
    let end = |field: &str, text: &str| text.parse::<RecordId>().map_err(|error| Invalid::new(field, error.reason));
    let link = Link {
        from: end("from", from)?,
        to: end("to", to)?,
        kind: coded!(LinkKind, "kind", kind)?,
        since: date_from("since", since)?,
        evidence: evidence.trim().to_string(),
    };
    link.validate(now)?;
    Ok(link)
}

/// Converts a link and its record header to a message.
pub fn link_to(header: &RecordHeader, link: &Link) -> v1::LinkRecord {
    v1::LinkRecord {
        id: header.id.to_string(),
        from: link.from.to_string(),
        to: link.to.to_string(),
        kind: link.kind.to_string(),
        since: link.since.map(|since| since.to_string()).unwrap_or_default(),
        evidence: link.evidence.clone(),
        owner: header.owner.to_string(),
        created_at: header.created.at.rfc3339(),
        created_by: header.created.by.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message() -> v1::CreateLinkRequest {
        v1::CreateLinkRequest {
            request_id: String::new(),
            from: "01".repeat(16),
            to: "02".repeat(16),
            kind: "owner".into(),
            since: "2025-06".into(),
            evidence: " registration ".into(),
        }
    }

    #[test]
    fn a_link_is_parsed_and_errors_name_their_field() {
        let now = UnixMillis::of_day("2027-01-01").expect("a day");
        let link = link_from(&message(), now).expect("reads");
        let (from, to) = (RecordId([1; 16]), RecordId([2; 16]));
        let since = "2025-06".parse().ok();
        assert_eq!(link, Link { from, to, kind: LinkKind::Owner, since, evidence: "registration".into() });
        type Change = fn(&mut v1::CreateLinkRequest);
        let wrong: [(&str, Change); 6] = [
            ("from", |it| it.from = "x".into()),
            ("to", |it| it.to = it.from.clone()),
            ("to", |it| it.to = String::new()),
            ("kind", |it| it.kind = "friend".into()),
            ("since", |it| it.since = "2027-02".into()),
            ("evidence", |it| it.evidence = " ".into()),
        ];
        for (field, change) in wrong {
            let mut message = message();
            change(&mut message);
            assert_eq!(link_from(&message, now).expect_err(field).field, field);
        }
    }
}
