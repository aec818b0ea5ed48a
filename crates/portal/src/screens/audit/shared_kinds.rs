//! Tells apart the calls that share a kind of event, by their terms and function.

use client::v1;
use model::audit::event::EventKind as Kind;

use super::kinds::Activity;
use super::terms::values;

pub fn activity_of(kind: Kind, event: &v1::AuditEvent) -> Activity {
    let has = |field: &str| !values(event, field).is_empty();
    let has_term = |field: &str, value: &str| values(event, field).contains(&value);
    let (phrase, link) = match kind {
        Kind::Administration if has("table") => ("read a reference table", None),
        Kind::Administration if has_term("trust_store", "preview") => ("preview an import into the trust store", None),
        Kind::Administration if has("trust_store") => ("read the trust store", None),
        Kind::TablePut if has_term("trust_store", "import") => ("import into the trust store", None),
        Kind::TablePut if has_term("trust_store", "distrust") => ("distrust a certificate", None),
        Kind::TablePut if has_term("trust_store", "discard") => ("discard an item of the trust store", None),
        Kind::TablePut if has("proposal") => ("approve certificates for the trust store", None),
        Kind::BoardingDecision if has_term("step", "assign") => ("assign a hit", None),
        Kind::BoardingDecision if has_term("step", "release") => ("release an assigned hit", None),
        Kind::BoardingDecision if has_term("step", "meet-on-arrival") => ("arrange a meeting on arrival", None),
        Kind::BoardingDecision if has_term("step", "end-meeting") => ("end a meeting on arrival", None),
        Kind::ManifestView if has_term("list", "arrivals") => ("view the arrivals board", None),
        Kind::ManifestView if has_term("list", "booking") => ("view a passenger and their booking", None),
        Kind::ManifestView if has_term("list", "meetings") => ("view meetings on arrival", None),
        Kind::ManifestView
            if has_term("list", "hits") || has_term("list", "mine") || has_term("list", "unassigned") =>
        {
            ("view hits on flights", None)
        }
        Kind::LinkShow if event.function == "subject-query" => ("view a person’s page", None),
        Kind::LinkCreate if has_term("kind", "same-person") => ("mark two records as the same person", None),
        Kind::LinkCreate if has_term("kind", "different-people") => ("mark two records as different people", None),
        Kind::SubjectQuery if has_term("searched", "narratives") => ("search narratives", Some("for")),
        Kind::SubjectQuery if has_term("searched", "addresses") => ("search addresses", Some("for")),
        Kind::SubjectQuery if has("lookout_level") => ("check for duplicate lookouts", Some("of")),
        Kind::QueryHistory | Kind::LookBack if has("lookout_level") => ("run a trial of a lookout", Some("for")),
        Kind::LookBack if event.function == "record-view" => ("view a lookout’s encounters", None),
        Kind::CaseView if has_term("list", "safety-alerts") => ("view safety alerts", None),
        Kind::CaseView if has("report") => ("list the cases behind a report", None),
        Kind::CaseWrite if has_term("steps", "acknowledge-alert") => ("acknowledge a safety alert", None),
        Kind::CaseWrite if has_term("steps", "review_records") => ("review records for an access request", None),
        Kind::Report if has_term("report", "source-alerts") => ("view the lists that need attention", None),
        Kind::FindingsRead if has("finding") => ("mark a sign of misuse as reviewed", None),
        Kind::FindingsRead if has("queue") => ("use the queue of signs of misuse", None),
        Kind::Report if has_term("report", "pending-work") => ("view their pending work", None),
        Kind::PasswordSet if has_term("passkey", "add") => ("add a passkey", None),
        Kind::PasswordSet if has_term("passkey", "remove") => ("remove a passkey", None),
        Kind::WhoAmI if has_term("passkey", "challenge") => ("request a passkey challenge", None),
        Kind::WhoAmI if has_term("passkey", "list") => ("view their passkeys", None),
        Kind::NoticeRead if has_term("outcome", "open") => ("reopen a late hit", None),
        Kind::NoticeRead if has("outcome") => ("mark a late hit as handled", None),
        _ => return Activity::of(kind),
    };
    Activity { topic: Activity::of(kind).topic, phrase, link }
}
