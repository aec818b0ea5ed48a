//! Visible digital seals (Doc 9303 part 13), with the profiles of visas (part 7) and emergency documents (part 8).

pub(crate) mod layout;
mod name;
mod scanner;

use layout::Seal;

use crate::crypto::hash::Hash;
use crate::crypto::key::{Check, PublicKey};
use crate::crypto::scheme::{Method, Scheme, Signature};
use crate::error::{Error, Fault, Parsed, within};
use crate::findings::{Findings, Outcome, Reason};
use crate::pki::certificate::Certificate;
use crate::signer::{self, Claim, Role};
use crate::trust::store::TrustStore;
use crate::zone::{Holder, Zone, ZoneMatch};
use crate::{MAX_SEAL_BYTES, state, time};

/// How much of a visa's second line a seal holds.
pub(crate) const VISA_SECOND_LINE: usize = 28;
/// How many stored certificates with the signer's name and serial number are tried.
const MAX_CANDIDATES: usize = 8;

named_enum! {
    #[non_exhaustive]
    pub enum SealKind {
        Visa = "visa",
        EmergencyDocument = "emergency-document",
        Other = "other",
    }
}

/// A visa's duration of stay, as encoded. All 0: until the visa ends. All 255: set at entry. All 254: transit.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stay {
    pub days: u8,
    pub months: u8,
    pub years: u8,
}

/// The content is authentic only if the result is valid. It is empty for a format that is not supported.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SealReport {
    pub result: Outcome,
    pub signature_valid: bool,
    /// Worst first.
    pub reasons: Vec<Reason>,
    pub kind: SealKind,
    /// The subject of the signer's certificate, or, if that was not found, the signer and reference in the seal's
    /// header.
    pub signer: String,
    /// The issuing state in the seal's header, coded as in a machine readable zone.
    pub issuing_state: String,
    /// YYYY-MM-DD.
    pub issued: String,
    /// YYYY-MM-DD.
    pub signed: String,
    /// The machine readable zone in the seal. For a visa, it has only the first 28 characters of the second line.
    pub zone: Option<String>,
    pub holder: Option<Holder>,
    pub passport_number: Option<String>,
    /// The number of entries that a visa allows; 0 is unlimited.
    pub entries: Option<u8>,
    pub stay: Option<Stay>,
}

/// Checks a seal, as the bytes that a barcode reader returns. Its signer's certificate must be in the store.
pub fn verify_seal(store: &TrustStore, seal: &[u8], now: i64) -> Result<SealReport, Error> {
    within("bytes of a seal", seal.len(), MAX_SEAL_BYTES)?;
    let (bytes, mut findings) = (scanner::decoded(scanner::after_prefix(seal)), Findings::default());
    if layout::is_vds_nc(&bytes) {
        findings.undetermined("unsupported", "The seal has the format VDS-NC, which is not supported.");
        return Ok(SealReport { reasons: findings.into_reasons(), ..SealReport::unread() });
    }
    let seal = Seal::read(&bytes).map_err(|fault| fault.of("seal"))?;
    let mut report = SealReport::unverified(&seal).map_err(|fault| fault.of("seal"))?;

    let serial = seal.serial().unwrap_or_default();
    let named =
        |it: &&Certificate| seal.signer.split_at(2) == (it.subject.country.as_str(), it.subject.common_name.as_str());
    let judged =
        store.signers(&serial).filter(named).take(MAX_CANDIDATES).map(|it| (it, judge(store, &seal, &report, it, now)));
    // Several certificates may match. Trusted ones rank first, so that an untrusted one cannot decide the result.
    let best = judged.max_by_key(|(it, (good, findings))| {
        (store.is_anchor(it) || store.issuer(it).is_ok(), *good, findings.outcome().rank())
    });
    match best {
        Some((certificate, found)) => {
            report.signer.clone_from(&certificate.subject.text);
            (report.signature_valid, findings) = found;
        }
        None => findings.undetermined("no-signer", "The certificate of the seal's signer is not in the trust store."),
    }
    Ok(SealReport { result: findings.outcome(), reasons: findings.into_reasons(), ..report })
}

/// Whether the signature is this certificate's, and all findings.
fn judge(
    store: &TrustStore,
    seal: &Seal<'_>,
    content: &SealReport,
    signer: &Certificate,
    now: i64,
) -> (bool, Findings) {
    let mut findings = Findings::default();
    let check = signer.key.check(&Signature::new(scheme(&signer.key), seal.message, seal.signature));
    match check {
        Check::Good => {}
        Check::Bad => findings.invalid("bad-signature", "The signature of the seal does not verify."),
        Check::Unsupported => findings.undetermined("unsupported", "The signer's key is not supported for seals."),
    }
    // A seal names a state in its header and in its zone. A visa is judged by the zone, which is what admits the holder.
    let in_zone = content.holder.as_ref().map_or(seal.state.as_str(), |it| it.issuing_state.as_str());
    let (decisive, other) =
        if content.kind == SealKind::Visa { (in_zone, &*seal.state) } else { (&*seal.state, in_zone) };
    if other != decisive && state::signs_for(&signer.issued.by.country, other) != Some(true) {
        findings.remark("states-differ", "The seal's header and its zone name different issuing states.");
    }
    let current = content.holder.as_ref().is_some_and(|it| !it.has_ended(now));
    signer::judge(store, signer, &Claim { role: Role::Seal, state: Some(decisive), current }, now, &mut findings);
    (check == Check::Good, findings)
}

/// The size of the key decides the hash.
fn scheme(key: &PublicKey) -> Option<Scheme> {
    let PublicKey::Ec { curve, .. } = key else { return None };
    let hash = match curve.bits {
        ..=224 => Hash::Sha224,
        225..=256 => Hash::Sha256,
        257..=384 => Hash::Sha384,
        _ => Hash::Sha512,
    };
    Some(Scheme { method: Method::PlainEcdsa, hash })
}

impl SealReport {
    fn unread() -> Self {
        Self {
            result: Outcome::Undetermined,
            signature_valid: false,
            reasons: Vec::new(),
            kind: SealKind::Other,
            signer: String::new(),
            issuing_state: String::new(),
            issued: String::new(),
            signed: String::new(),
            zone: None,
            holder: None,
            passport_number: None,
            entries: None,
            stay: None,
        }
    }

    fn unverified(seal: &Seal<'_>) -> Parsed<Self> {
        let mut report = Self {
            signer: format!("{} {}", seal.signer, seal.reference),
            issuing_state: seal.state.clone(),
            issued: time::day(seal.issued),
            signed: time::day(seal.signed),
            ..Self::unread()
        };
        let number = |tag| Ok(seal.text(tag)?.map(|it| it.trim_matches('<').to_owned()));
        match seal.profile {
            layout::VISA => {
                report.kind = SealKind::Visa;
                match (seal.text(1)?, seal.text(2)?) {
                    (Some(large), None) => report.set_visa_zone(&large, 44)?,
                    (None, Some(small)) => report.set_visa_zone(&small, 36)?,
                    _ => return Err(NO_ZONE),
                }
                report.entries = seal.bytes(3)?.map(|[entries]| entries);
                report.stay = seal.bytes(4)?.map(|[days, months, years]| Stay { days, months, years });
                report.passport_number = number(5)?;
            }
            layout::EMERGENCY_DOCUMENT => {
                report.kind = SealKind::EmergencyDocument;
                report.set_zone(seal.text(2)?)?;
            }
            layout::RESIDENCE_PERMIT => {
                report.set_zone(seal.text(2)?)?;
                report.passport_number = number(3)?;
            }
            layout::ARRIVAL_ATTESTATION => report.set_zone(seal.text(2)?)?,
            _ => {}
        }
        Ok(report)
    }

    fn set_zone(&mut self, text: Option<String>) -> Parsed<()> {
        let zone = text.as_deref().and_then(Zone::read).ok_or(NO_ZONE)?;
        (self.zone, self.holder) = (Some(zone.lines()), Some(zone.holder()));
        Ok(())
    }

    fn set_visa_zone(&mut self, text: &str, line: usize) -> Parsed<()> {
        let text = text.get(..line + VISA_SECOND_LINE).ok_or(NO_ZONE)?;
        self.set_zone(Some(format!("{text:<<width$}", width = 2 * line)))?;
        self.zone = Some(format!("{}\n{}", &text[..line], &text[line..]));
        Ok(())
    }

    /// Compares the name, the birth date, the nationality and the document's number with the zone of the traveller's document.
    pub fn compare_holder(&self, printed_zone: &str) -> ZoneMatch {
        let (Some(holder_in_seal), Some(printed)) = (&self.holder, Zone::read(printed_zone).map(|it| it.holder()))
        else {
            return ZoneMatch::NotCompared;
        };
        let name = name::agree(&holder_in_seal.name, &printed.name);
        let number = match &self.passport_number {
            Some(passport) if holder_in_seal.document_code != printed.document_code => {
                *passport == printed.document_number
            }
            _ => holder_in_seal.document_number == printed.document_number,
        };
        let person =
            holder_in_seal.birth_date == printed.birth_date && holder_in_seal.nationality == printed.nationality;
        if name && number && person { ZoneMatch::Matches } else { ZoneMatch::Differs }
    }
}

const NO_ZONE: Fault = Fault("it holds no complete zone");
