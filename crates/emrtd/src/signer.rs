//! Judges the certificate of a chip's or a seal's signer.

use crate::findings::{Findings, Outcome};
use crate::pki::certificate::{Certificate, DIGITAL_SIGNATURE};
use crate::trust::store::TrustStore;
use crate::trust::web::Untrusted;
use crate::{oid, state, time};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Chip,
    Seal,
}

/// What a signer is asked to vouch for.
pub(crate) struct Claim<'a> {
    pub role: Role,
    /// The issuing state's code, without fillers.
    pub state: Option<&'a str>,
    /// Whether the document's machine readable zone is known, and does not show that the document has expired.
    pub current: bool,
}

pub(crate) fn judge(store: &TrustStore, signer: &Certificate, claim: &Claim<'_>, now: i64, findings: &mut Findings) {
    usage(signer, claim.role, findings);
    dates(signer, claim.current, now, findings);
    issuing_state(signer, claim.state, findings);
    chain(store, signer, claim.role, now, findings);
    if store.distrusts(signer) {
        findings.invalid("signer-distrusted", "An operator has distrusted the signer's key.");
    }
}

fn usage(signer: &Certificate, role: Role, findings: &mut Findings) {
    let required_purpose = match role {
        Role::Chip => oid::SECURITY_OBJECT,
        Role::Seal => oid::SEAL_SIGNER,
    };
    let roles = [oid::MASTER_LIST_SIGNER, oid::DEVIATION_LIST_SIGNER, oid::SEAL_SIGNER, oid::HEALTH_SIGNER_ARC];
    let has_a_role = signer.purposes.iter().any(|purpose| roles.iter().any(|role| purpose.starts_with(role)));
    let has_required_purpose = signer.has_purpose(required_purpose) || signer.has_purpose(oid::ANY_PURPOSE);
    if !signer.allows(DIGITAL_SIGNATURE) || (has_a_role && !has_required_purpose) {
        findings.invalid("key-usage", "The signer's certificate does not allow signing this kind of document.");
    } else if signer.has_unknown_restriction || (signer.purposes_critical && !has_required_purpose) {
        findings.undetermined("unsupported", "The signer's certificate has a restriction that is not supported.");
    }
}

fn dates(signer: &Certificate, current: bool, now: i64, findings: &mut Findings) {
    if now < signer.not_before {
        let text = format!("The signer's certificate is not valid before {}.", time::day(signer.not_before));
        findings.invalid("signer-not-yet-valid", text);
    } else if now > signer.not_after {
        // A signer's certificate must outlast every document that it signs.
        let outcome = if current { Outcome::Invalid } else { Outcome::Undetermined };
        let text = format!("The signer's certificate expired on {}.", time::day(signer.not_after));
        findings.add(outcome, "signer-expired", text);
    }
}

fn issuing_state(signer: &Certificate, code: Option<&str>, findings: &mut Findings) {
    // Use the country of the certificate's issuer, because only that state's keys can complete the chain.
    let country = &signer.issued.by.country;
    if signer.crosses_states() {
        findings.invalid("wrong-state", "The signer's certificate was issued by another state than the one it names.");
    }
    match code.map(|code| state::signs_for(country, code)) {
        None | Some(Some(true)) => {}
        Some(Some(false)) => {
            findings.invalid("wrong-state", "The document was signed by another state than the one that it names.");
        }
        Some(None) => {
            findings.undetermined("unknown-state", "It is not known who may sign for the issuing state's code.")
        }
    }
}

fn chain(store: &TrustStore, signer: &Certificate, role: Role, now: i64, findings: &mut Findings) {
    let (web, csca) = match store.issuer(signer) {
        Ok(found) => found,
        Err(Untrusted::Unknown) if role == Role::Seal && store.is_anchor(signer) => {
            let text = "The signer was approved directly, so no revocation list covers it.";
            return findings.remark("approved-signer", text);
        }
        Err(Untrusted::Unknown) => {
            return findings
                .undetermined("unknown-csca", "The CSCA that issued the signer's certificate is not trusted.");
        }
        Err(Untrusted::Forged) => {
            return findings
                .invalid("bad-certificate", "The signer's certificate was not signed by the CSCA that it names.");
        }
        Err(Untrusted::Unsupported) => {
            return findings.undetermined("unsupported", "The CSCA's key or signature algorithm is not supported.");
        }
    };
    if web.revokes(csca, &signer.serial) {
        return findings.invalid("signer-revoked", "The signer's certificate has been revoked.");
    }
    if web.with_key_of(csca).all(|it| it.revoked) {
        return findings.invalid("signer-revoked", "The link certificate of the signer's CSCA has been revoked.");
    }
    if !web.key_is_valid(csca, now) {
        findings.undetermined("csca-expired", "The CSCA's certificate, or one that vouches for it, is not valid now.");
    }
    match web.latest_crl(csca, signer, now).map(|crl| crl.current_until()) {
        None => findings.undetermined("no-crl", "There is no revocation list of the signer's CSCA."),
        Some(due) if now > due => {
            let text = format!("The revocation list of the signer's CSCA was due for renewal on {}.", time::day(due));
            findings.undetermined("stale-crl", text);
        }
        Some(_) => {}
    }
}
