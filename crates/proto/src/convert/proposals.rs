//! Reads the requests about proposals. The signer and the node both use this, so they agree on what is signed.

use model::access::api_key::KeyTerms;
use model::access::governance::{Charter, Item};
use model::access::people::Personal;
use model::access::principal::{BackgroundKind, Category};
use model::access::proposal::{
    ACCOUNTS_MAX, Account, BYTES_MAX, Bundle, Eligibility, INTERFACES_MAX, Partner, Replacement, When,
};
use model::access::team::BuiltInRole;
use model::access::trust_roots::ROOTS_MAX;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, RecordId};
use model::base::limits::{CERTIFICATES_MAX, ROLES_MAX};
use model::base::text::bounded;
use model::base::time::UnixMillis;

use super::governance::listed_from;
use super::interfaces::declaration_from;
use super::people::{
    agency, agreement, agreement_terms_from, bytes, datasets, present, role, set, stations, supervisors, user,
};
use super::{api_keys, optional, personal, trust};
use crate::v1;
use crate::v1::propose_request::Bundle as WireBundle;

/// The bundle that a request proposes, with every field checked.
pub fn bundle_from(request: &v1::ProposeRequest) -> Result<Bundle, Invalid> {
    let bundle = match present("bundle", request.bundle.as_ref())? {
        WireBundle::Accounts(it) => Bundle::Accounts(each("accounts", &it.accounts, ACCOUNTS_MAX, account_from)?),
        WireBundle::Partner(it) => Bundle::Partner(Box::new(partner_from(it)?)),
        WireBundle::SigningKey(it) => {
            Bundle::SigningKey((user("user", &it.user)?, bytes("key", &it.key, "an Ed25519 key")?))
        }
        WireBundle::Invitation(it) => Bundle::Invitation((user("user", &it.user)?, invitation_from(&it.invitation)?)),
        WireBundle::Delegation(it) => match it.users.as_slice() {
            [first, second] => Bundle::Delegation([user("users", first)?, user("users", second)?]),
            _ => return Err(Invalid::new("users", "must name two national control officers".into())),
        },
        WireBundle::Profile(it) => Bundle::Profile(it.small_team),
        WireBundle::TrustRoots(it) => Bundle::TrustRoots(each("roots", &it.roots, ROOTS_MAX, trust::root_from)?),
    };
    bundle.validate()?;
    Ok(bundle)
}

/// The personal data of each account that a request proposes.
pub fn holders_from(request: &v1::ProposeRequest) -> Result<Vec<Personal>, Invalid> {
    let Some(WireBundle::Accounts(it)) = &request.bundle else { return Ok(Vec::new()) };
    each("accounts", &it.accounts, ACCOUNTS_MAX, |account| personal::personal_from(account.personal.clone()))
}

/// The bundle that replaces an administrator, and the personal data of the successor.
#[doc(hidden)]
pub fn replacement_from(request: &v1::ProposeReplacementRequest) -> Result<(Bundle, Personal), Invalid> {
    let successor_request = present("successor", request.successor.as_ref())?;
    let bundle = Bundle::Replacement(Box::new(Replacement {
        leaving: user("leaving", &request.leaving)?,
        key: bytes("signing_key", &request.signing_key, "an Ed25519 key")?,
        successor: account_from(successor_request).map_err(|error| error.within("successor"))?,
    }));
    bundle.validate()?;
    Ok((
        bundle,
        personal::personal_from(successor_request.personal.clone()).map_err(|error| error.within("successor"))?,
    ))
}

/// An account's holder as an approver sees them.
pub fn holder_to(user: String, holder: &Personal) -> v1::ProposedHolder {
    v1::ProposedHolder { user, personal: Some(personal::personal_to(holder)) }
}

/// The digest of an enrolment secret.
pub fn invitation_from(digest: &[u8]) -> Result<[u8; 32], Invalid> {
    bytes("invitation", digest, "the digest of a secret")
}

/// The proposal that a request approves, and the text that its caller has read.
pub fn approval_from(request: &v1::ApproveProposalRequest) -> Result<(RecordId, String), Invalid> {
    let text = &request.text;
    if text.len() > BYTES_MAX || !text.ends_with('\n') || text.chars().any(|c| c.is_control() && c != '\n') {
        return Err(Invalid::new("text", "must be the proposal's text, exactly as it was given".into()));
    }
    Ok((request.id.parse()?, text.clone()))
}

/// Reads a bounded list. An error names the index of the faulty entry.
fn each<M, T>(field: &str, all: &[M], max: usize, one: impl Fn(&M) -> Result<T, Invalid>) -> Result<Vec<T>, Invalid> {
    bounded(field, all.len(), max)?;
    all.iter().enumerate().map(|(at, it)| one(it).map_err(|error| error.within(&format!("{field}[{at}]")))).collect()
}

fn account_from(it: &v1::ProposedAccount) -> Result<Account, Invalid> {
    let built_in_role = match it.built_in_role.as_str() {
        "" => None,
        code => Some(coded!(BuiltInRole, "built_in_role", code)?),
    };
    let eligibility = eligibility_from(&it.standing.clone().unwrap_or_default());
    Ok(Account {
        user: user("user", &it.user)?,
        agency: agency("agency", &it.agency)?,
        category: match built_in_role {
            Some(job) if it.category.is_empty() => job.category(),
            _ => coded!(Category, "category", it.category)?,
        },
        control_officer: user("control_officer", &it.control_officer)?,
        supervisors: supervisors(&it.supervisors)?,
        stations: stations(&it.stations)?,
        datasets: match built_in_role {
            Some(job) if it.datasets.is_empty() => job.datasets(),
            _ => datasets("datasets", &it.datasets)?,
        },
        certificates: set("certificates", &it.certificates, CERTIFICATES_MAX, |name| Ok(name.to_string()))?,
        eligibility: eligibility.map_err(|error| error.within("standing"))?,
        built_in_role,
        roles: set("roles", &it.roles, ROLES_MAX, |id| role("roles", id))?,
        justification: optional(it.justification.clone()),
        invitation: (!it.invitation.is_empty()).then(|| invitation_from(&it.invitation)).transpose()?,
    })
}

fn eligibility_from(it: &v1::ProposedStanding) -> Result<Eligibility, Invalid> {
    const ATTESTED: Option<When> = Some(When::Attested(()));
    let when = |field: &str, text: &str, default: Option<When>| match text {
        "" => Ok(default),
        "attested" => Ok(ATTESTED),
        "none" => Ok(None),
        time => UnixMillis::read(field, time).map(|at| Some(When::At(at))),
    };
    Ok(Eligibility {
        investigation: match it.investigation.as_str() {
            "" => BackgroundKind::Full,
            code => coded!(BackgroundKind, "investigation", code)?,
        },
        completed: present("completed", when("completed", &it.completed, ATTESTED)?)?,
        course: when("course", &it.course, ATTESTED)?,
        ncic: when("ncic", &it.ncic, None)?,
        foreign_service_national: it.foreign_service_national,
    })
}

fn partner_from(it: &v1::ProposedPartner) -> Result<Partner, Invalid> {
    let listed = listed_from(present("agency", it.agency.as_ref())?).map_err(|error| error.within("agency"))?;
    let id = agreement("agreement", &it.agreement)?;
    let charter = it.charter.clone().map(|v1::ProposedCharter { reason, scope, purpose, concurrences }| Charter {
        agency: listed.id.clone(),
        agreement: id.clone(),
        reason,
        scope,
        purpose,
        concurrences,
    });
    if let Some(charter) = &charter {
        Item::Charter(charter.clone()).validate().map_err(|error| error.within("charter"))?;
    }
    let api_key = it.api_key.clone().map(|key| key_from(key, &listed.id)).transpose();
    Ok(Partner {
        accepts_level_one: it.accepts_level_one,
        terms: agreement_terms_from(it.terms.clone())?,
        charter,
        interfaces: each("interfaces", &it.interfaces, INTERFACES_MAX, |one| declaration_from(one.clone()))?,
        api_key: api_key.map_err(|error| error.within("api_key"))?,
        agency: listed,
        agreement: id,
    })
}

fn key_from(key: v1::ProposedApiKey, agency: &AgencyId) -> Result<KeyTerms, Invalid> {
    let v1::ProposedApiKey { sha256, system, purpose, expires } = key;
    let (request_id, agency) = (String::new(), agency.to_string());
    api_keys::terms_from(&v1::IssueApiKeyRequest { request_id, sha256, agency, system, purpose, expires })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn officer(name: &str) -> v1::ProposedAccount {
        v1::ProposedAccount {
            user: name.into(),
            agency: "CBP".into(),
            control_officer: "ann".into(),
            built_in_role: "officer".into(),
            ..Default::default()
        }
    }

    fn read(accounts: Vec<v1::ProposedAccount>) -> Result<Bundle, Invalid> {
        let bundle = Some(WireBundle::Accounts(v1::ProposedAccounts { accounts }));
        bundle_from(&v1::ProposeRequest { request_id: String::new(), bundle })
    }

    #[test]
    fn a_built_in_role_gives_category_and_datasets_and_standing_is_attested() {
        let bundle = read(vec![officer("lee")]).expect("reads");
        let Account { category, datasets, eligibility, .. } = &bundle.accounts()[0];
        assert_eq!((*category, datasets), (Category::General, &BuiltInRole::Officer.datasets()));
        let attested = When::Attested(());
        assert_eq!((eligibility.completed, eligibility.course, eligibility.ncic), (attested, Some(attested), None));
    }

    #[test]
    fn an_error_names_the_account_and_its_field() {
        let field = |second| read(vec![officer("lee"), second]).expect_err("refused").field;
        let standing = Some(v1::ProposedStanding { course: "last May".into(), ..Default::default() });
        assert_eq!(field(v1::ProposedAccount { standing, ..officer("kim") }), "accounts[1].standing.course");
        assert_eq!(field(v1::ProposedAccount { invitation: vec![1], ..officer("kim") }), "accounts[1].invitation");
        assert_eq!(field(officer("lee")), "accounts[1].user");
        let many = (0..=ACCOUNTS_MAX).map(|number| officer(&format!("u{number}"))).collect();
        assert_eq!(read(many).expect_err("refused").field, "accounts");
    }

    #[test]
    fn a_text_with_control_characters_is_never_signed() {
        let approve = |text: &str| {
            let request_id = String::new();
            approval_from(&v1::ApproveProposalRequest { request_id, id: "0".repeat(32), text: text.into() }).is_ok()
        };
        assert!(approve("change: set the profile\n"));
        assert!(!approve("change: set the profile\r\n") && !approve("\u{1b}[2K\n") && !approve(""));
    }
}
