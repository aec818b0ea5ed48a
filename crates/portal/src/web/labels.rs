//! The names by which users know the API's codes and fields.

use model::access::denial::Denial;
use model::access::function::Function;

use super::wording::capitalised;

/// Codes and fields whose name is not just their words.
const NAMES: [(&str, &str); 18] = [
    ("ask-again", "Not checked"),
    ("birth_date", "Date of birth"),
    ("birth_dates", "Dates of birth"),
    ("deadline_ms", "Deadline"),
    ("dob", "Date of birth"),
    ("expected_version", "Version"),
    ("hts", "Tariff number"),
    ("i94", "I-94"),
    ("max_age_seconds", "Stale after"),
    ("mrz", "Machine readable zone"),
    ("no-crl", "No revocation list"),
    ("page_token", "Page"),
    ("request_id", "Form"),
    ("single-sign-on", "Single sign-on"),
    ("stale-crl", "Stale revocation list"),
    ("stations", "Ports"),
    ("value_usd", "Value in USD"),
    ("verbs", "Functions"),
];

const ACRONYMS: [&str; 22] = [
    "amqp", "api", "apis", "cmir", "csca", "csv", "dg1", "edifact", "foia", "id", "isa", "json", "moa", "moir", "ncic",
    "opr", "rfid", "sar", "ssn", "url", "usd", "vin",
];

/// A code, or a field such as `travellers[0].birth_date`, in words.
pub fn label(code: &str) -> String {
    let is_path = code.contains(['.', '['])
        && code.starts_with(|letter: char| letter.is_ascii_lowercase())
        && code.chars().all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || "_.[]".contains(letter));
    if !is_path {
        return capitalised(&words(code));
    }
    let (outer, last) = code.rsplit_once('.').unwrap_or(("", code));
    let name = capitalised(&numbered(last).unwrap_or_else(|| words(last)));
    match outer.rsplit('.').find_map(numbered) {
        Some(list_entry) => format!("{name} ({list_entry})"),
        None => name,
    }
}

/// As [`label`], for the middle of a sentence.
pub fn lower_label(code: &str) -> String {
    let label = label(code);
    match label.split_at_checked(1) {
        Some((first, rest)) if rest.starts_with(char::is_lowercase) => first.to_lowercase() + rest,
        _ => label.clone(),
    }
}

fn words(code: &str) -> String {
    if let Some((_, name)) = NAMES.iter().find(|(known, _)| *known == code) {
        return (*name).into();
    }
    let word = |word: &str| if ACRONYMS.contains(&word) { word.to_uppercase() } else { word.to_owned() };
    Vec::from_iter(code.split(['-', '_']).map(word)).join(" ")
}

/// `people[0]` as `person 1`.
fn numbered(segment: &str) -> Option<String> {
    let (list, index) = segment.strip_suffix(']')?.split_once('[')?;
    let singular = match list {
        "people" => "person".into(),
        "addresses" => "address".into(),
        _ if list.ends_with("ies") => format!("{}y", list.trim_end_matches("ies")),
        _ => words(list.strip_suffix('s').unwrap_or(list)),
    };
    Some(format!("{singular} {}", index.parse::<u16>().ok()?.checked_add(1)?))
}

/// What a function lets its holder do.
pub fn function_name(code: &str) -> String {
    use Function::*;
    let Some(function) = Function::from_code(code) else { return label(code) };
    String::from(match function {
        PrimaryQuery => "Check at the lane",
        SubjectQuery => "Search records",
        BatchVetting => "Vet files",
        RecordView => "View records",
        RecordHistory => "View earlier versions",
        RecordList => "List records",
        LookoutCreate => "Create lookouts",
        LookoutUpdate => "Edit lookouts",
        LookoutRemove => "Remove lookouts",
        LookoutApprove => "Approve lookouts",
        ListImport => "Import watchlists",
        OverrideRecord => "Record false matches",
        OverrideEnd => "End overrides",
        OverrideList => "View overrides",
        MatchingPolicies => "Set matching policies",
        MatchingCompare => "Compare matching policies",
        AuditRead => "Read the audit log",
        FindingsRead => "Review signs of misuse",
        ClusterStatus => "View the cluster’s status",
        ClusterAdministration => "Administer the cluster",
        UserRequest => "Request accounts",
        UserApprove => "Approve accounts",
        StandingRecord => "Record eligibility",
        UserCertify => "Certify accounts",
        UserSuspend => "Suspend accounts",
        UserReinstate => "Reinstate accounts",
        UserClose => "Close accounts",
        UserView => "View accounts",
        FunctionGrant => "Grant access",
        AgencyAdministration => "Administer agencies",
        AgreementDraft => "Draft agreements",
        AgreementReview => "Review agreements",
        AgreementApprove => "Approve agreements",
        MemorandumAccept => "Accept memoranda",
        AccessPolicies => "Set access policies",
        SessionEnd => "End others’ sessions",
        Export => "Export records",
        Print => "Print",
        DisclosureCase => "Request and enter disclosures",
        DisclosureApprove => "Approve disclosures",
        DisclosureRead => "View disclosures",
        NcicQuery => "Query NCIC and partners",
        RecordCreate => "Create subject records",
        RecordUpdate => "Edit subject records",
        RecordRemove => "Remove subject records",
        DocumentFeed => "Import document feeds",
        CrossingRecord => "Record crossings",
        QueryHistory => "View crossings and checks",
        ReferenceTables => "Edit reference tables",
        IslandAuthorise => "Authorise offline work",
        SecondaryInspect => "Inspect in secondary",
        CaseWrite => "Write cases",
        CaseApprove => "Sign off cases",
        RedressCase => "Handle redress",
        ManagementReport => "Run reports",
        LegalHold => "Manage legal holds",
        RetentionManage => "Manage retention",
        ManifestSubmit => "Submit manifests",
        ManifestView => "View flights",
        InterfaceManage => "Manage interfaces",
        InterfaceExchange => "Exchange data as a system",
    })
}

/// Why a request was refused or failed, or an account is blocked. It takes an error code, or a rule such as `R06 MOA`.
pub fn refusal_name(code: &str) -> String {
    let Some(denial) = code.rsplit(' ').next().and_then(Denial::from_code) else {
        return match code {
            "invalid" => "Invalid input".into(),
            "no-record-available" => "No such record, or a hidden one".into(),
            "stale-version" => "Changed by someone else meanwhile".into(),
            "log-on-refused" => "Credentials not accepted".into(),
            "session-needed" => "Not signed in".into(),
            "step-up-needed" => "Identity not confirmed recently".into(),
            "passkey-needed" => "Passkey required".into(),
            "budget-spent" => "Daily quota reached".into(),
            "slow-down" => "Too many requests".into(),
            "deadline" => "Timed out".into(),
            "gone" => "The user did not wait for the answer".into(),
            "internal" => "Internal error".into(),
            "wrong-state" => "Not possible at this stage".into(),
            other => label(other),
        };
    };
    String::from(match denial {
        Denial::BackgroundMissing => "Investigation missing or on hold",
        Denial::BackgroundStale => "Investigation expired",
        Denial::BackgroundType => "Type of investigation not sufficient",
        Denial::Course => "Awareness course missing or expired",
        Denial::Nationality => "Nationality not eligible",
        Denial::Agreement => "No agreement in force",
        Denial::Certification => "Account not certified",
        Denial::Consent => "Notice not acknowledged",
        Denial::Duty => "Not allowed for this category of account",
        Denial::Ncic => "NCIC certification expired",
        Denial::Function => "Function not granted",
        Denial::Transaction => "Temporary assignment not active",
        Denial::TransactionRecord => "Not allowed on this record",
        Denial::Station => "Not an assigned port",
        Denial::LevelTwo => "Level 2 is no longer used",
        Denial::LevelThree => "Level 3 record of another group",
        Denial::LevelFour => "Level 4 record for other users",
        Denial::EnhancedDocument => "Document restricted to primary inspection",
        Denial::Owner => "Another agency’s record",
        Denial::Delegation => "Not theirs to grant",
        Denial::Approval => "Needs another approver",
        Denial::Suspended => "Account suspended or closed",
        Denial::Redissemination => "No authority to pass it on",
        Denial::DisclosureCase => "No approved disclosure case",
        Denial::SystemLink => "No agreement for this system",
        Denial::Closed => "Dataset not granted",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_and_fields_are_put_in_words() {
        for (code, name) in [
            ("armed-and-dangerous", "Armed and dangerous"),
            ("class_of_admission", "Class of admission"),
            ("api-key", "API key"),
            ("birth_date", "Date of birth"),
            ("travellers[0].birth_date", "Date of birth (traveller 1)"),
            ("terms.people[1].name", "Name (person 2)"),
            ("documents[1]", "Document 2"),
            ("query.service", "Service"),
            ("U.S. warrant", "U.S. warrant"),
            ("", ""),
        ] {
            assert_eq!(label(code), name);
        }
        assert_eq!(["admit_until", "api_key"].map(lower_label), ["admit until", "API key"]);
        assert_eq!(function_name("user-view"), "View accounts");
        assert_eq!(["R06 MOA", "wrong-group"].map(refusal_name), ["No agreement in force", "Wrong group"]);
    }
}
