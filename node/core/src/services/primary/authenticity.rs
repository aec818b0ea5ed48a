//! Checks one traveller's chip and seals, and compares them with what the lane read or typed. The check does no I/O but
//! takes milliseconds of CPU time, so callers run it on `Work` instead of an async task.

use emrtd::{Outcome, Reason, SealKind, SealReport, TrustStore, ZoneMatch};
use model::audit::event::Term;
use model::base::ids::to_hex;
use model::base::time::UnixMillis;
use model::identity::fields::{DocumentKind, sorted_words};
use model::identity::mrz::{self, Mrz};
use model::identity::number::normalise_number;
use model::screening::screen::Query;
use model::screening::verdict::Flag;
use proto::v1 as message;
use search::Tables;
use search::presented::Probe;
use search::travel_document::fill;
use sha2::{Digest, Sha256};

use crate::services::primary::scans::{Scan, visa_zone};
use crate::services::requests::terms::stated;
use crate::services::stays::read_visa;

/// The most seals that are checked for one traveller.
pub const SEALS_MAX: usize = 4;
/// The audit event keeps each result, so these bound its size. The worst reasons come first.
const REASONS_MAX: usize = 8;
const TEXT_CHARS_MAX: usize = 256;

/// What was found about one traveller's chip and seals.
#[derive(Default)]
pub struct Checked {
    pub chip: Option<message::ChipCheck>,
    pub seals: Vec<message::SealCheck>,
    pub flags: Vec<Flag>,
    /// The digests of the scanned bytes, for the audit event.
    digests: Vec<Term>,
}

impl Checked {
    /// For a scan of which only the flags are still known.
    pub(super) fn recalled(flags: Vec<Flag>) -> Self {
        Self { flags, ..Self::default() }
    }

    /// For a scan whose check failed.
    pub(super) fn failed(scan: &Scan) -> Self {
        let why = || reason("check-failed", "The node could not complete the check");
        let chip = scan.has_chip().then(|| unread_chip(why()));
        let seals = vec![unread_seal(why()); scan.read.seals.len().min(SEALS_MAX)];
        let flags = Vec::from_iter((chip.is_some() || !seals.is_empty()).then_some(Flag::ScanUnreadable));
        Self { chip, seals, flags, digests: Vec::new() }
    }

    /// The results with the codes of their reasons, and the digests.
    pub(super) fn terms(&self) -> Vec<Term> {
        let line = |result: &str, reasons: &[message::AuthenticityReason], compared: &str| {
            let codes = reasons.iter().map(|it| it.code.as_str());
            Vec::from_iter([result, compared].into_iter().chain(codes)).join(", ")
        };
        let chip = self.chip.iter().map(|it| ("chip", line(&it.result, &it.reasons, &it.zone)));
        let seals = self.seals.iter().map(|it| ("seal", line(&it.result, &it.reasons, &it.holder)));
        let mut terms = stated(chip.chain(seals));
        terms.extend_from_slice(&self.digests);
        terms
    }
}

/// What every check of one examination shares.
pub struct Verifier<'a> {
    /// None if the trust store cannot be read. Forgeries that need no certificate to detect are still found, but no
    /// chip or seal is reported as valid.
    pub store: Option<&'a TrustStore>,
    pub at: UnixMillis,
    pub tables: &'a Tables,
}

impl Verifier<'_> {
    /// `shown` is the traveller as screened: the typed details, completed from the zone.
    pub(super) fn check(&self, scan: &Scan, shown: &Probe) -> Checked {
        let mut checked = Checked { digests: digests(&scan.read), ..Checked::default() };
        // Do not compare a driver's licence number with the chip or seal, which belong to a different document.
        let mut shown = shown.clone();
        shown.query.document.take_if(|_| shown.issued.kind == Some(DocumentKind::DriverLicence));
        let empty = TrustStore::default();
        let store = self.store.unwrap_or(&empty);
        if scan.has_chip() {
            checked.chip = Some(self.chip(store, scan, &shown.query, &mut checked.flags));
        }
        for seal in scan.read.seals.iter().take(SEALS_MAX) {
            let check = self.seal(store, seal, scan, &shown, &mut checked.flags);
            checked.seals.push(check);
        }
        if scan.read.seals.len() > SEALS_MAX {
            let text = format!("seals: has {} entries, only the first {SEALS_MAX} were checked", scan.read.seals.len());
            checked.seals.push(unread_seal(reason("too-large", &text)));
            checked.flags.push(Flag::ScanUnreadable);
        }
        checked
    }

    fn now(&self) -> i64 {
        i64::try_from(self.at.0 / 1_000).unwrap_or(i64::MAX)
    }

    fn reasons(&self, reasons: &[Reason]) -> Vec<message::AuthenticityReason> {
        let store_fault =
            self.store.is_none().then(|| reason("trust-store-unavailable", "The node cannot read its trust store"));
        store_fault.into_iter().chain(reasons.iter().map(|it| reason(it.code, &it.text))).take(REASONS_MAX).collect()
    }

    fn chip(&self, store: &TrustStore, scan: &Scan, shown: &Query, flags: &mut Vec<Flag>) -> message::ChipCheck {
        let message::DocumentScan { sod, data_groups, .. } = &scan.read;
        let (mut check, mut zone) = match emrtd::verify(store, sod, data_groups, scan.printed_zone(), self.now()) {
            Ok(report) => {
                flags.extend(flag_of(report.result, Flag::ChipInvalid, Flag::ChipUndetermined));
                let check = message::ChipCheck {
                    result: report.result.to_string(),
                    signature_valid: report.signature_valid,
                    hashes_valid: report.hashes_valid,
                    reasons: self.reasons(&report.reasons),
                    zone: String::new(),
                    differing_fields: report.differing_fields.iter().map(|field| field.to_string()).collect(),
                    signer: shortened(&report.signer),
                    mrz: report.chip_zone.unwrap_or_default(),
                };
                (check, report.zone)
            }
            Err(error) => {
                flags.push(Flag::ScanUnreadable);
                (unread_chip(reason(error.code(), &error.to_string())), ZoneMatch::NotCompared)
            }
        };
        if check.mrz.is_empty() {
            check.mrz = scan.chip_zone.clone().unwrap_or_default();
        }
        // Compare the chip with the details as they were screened. This also covers a misread printed zone that
        // screening repaired, and a chip whose EF.SOD is unreadable.
        let has_details = shown.name.is_some() || shown.document.is_some() || shown.birth_date.is_some();
        if scan.has_details
            && has_details
            && zone != ZoneMatch::Differs
            && let Ok(of_chip) = mrz::read(&check.mrz, self.at)
        {
            check.differing_fields = self.contradictions(shown, &of_chip);
            zone = if check.differing_fields.is_empty() { ZoneMatch::Matches } else { ZoneMatch::Differs };
        }
        flags.extend((zone == ZoneMatch::Differs).then_some(Flag::ChipDiffers));
        check.zone = zone.to_string();
        check
    }

    /// The details that contradict a zone. Names are compared as in screening, so a typed accent is no contradiction.
    fn contradictions(&self, shown: &Query, zone: &Mrz) -> Vec<String> {
        let words = |name: &Option<String>| name.as_deref().and_then(sorted_words);
        let mut query = shown.clone();
        query.name.take_if(|_| words(&shown.name) == words(&zone.name));
        let named = |field: String| match field.as_str() {
            "document" => "document-number".to_string(),
            _ => field.replace('_', "-"),
        };
        fill(&mut query, zone, self.tables).into_iter().map(|warning| named(warning.field)).collect()
    }

    fn seal(
        &self,
        store: &TrustStore,
        seal: &[u8],
        scan: &Scan,
        shown: &Probe,
        flags: &mut Vec<Flag>,
    ) -> message::SealCheck {
        let report = match emrtd::verify_seal(store, seal, self.now()) {
            Ok(report) => report,
            Err(error) => {
                flags.push(Flag::ScanUnreadable);
                return unread_seal(reason(error.code(), &error.to_string()));
            }
        };
        // Do not compare with a visa's own zone: the seal names the passport's number, which that zone lacks.
        let zone = scan.printed_zone().or(scan.chip_zone.as_deref());
        let zone = zone.filter(|_| shown.issued.kind != Some(DocumentKind::Visa));
        let holder = match zone.map(|zone| report.compare_holder(zone)) {
            _ if self.is_visa_altered(&report, scan) => ZoneMatch::Differs,
            None | Some(ZoneMatch::NotCompared) => self.compare_holder(&report, &shown.query),
            Some(compared) => compared,
        };
        flags.extend(flag_of(report.result, Flag::SealInvalid, Flag::SealUndetermined));
        flags.extend((holder == ZoneMatch::Differs).then_some(Flag::SealDiffers));
        message::SealCheck {
            result: report.result.to_string(),
            reasons: self.reasons(&report.reasons),
            kind: report.kind.to_string(),
            holder: holder.to_string(),
            signer: shortened(&report.signer),
        }
    }

    /// Whether a visa's printed zone has the number in its seal, but other dates.
    fn is_visa_altered(&self, report: &SealReport, scan: &Scan) -> bool {
        let Some(in_seal) = visa_zone(report).and_then(|zone| read_visa(&zone, self.at).ok()) else { return false };
        let texts = [Some(scan.read.visa.as_str()), scan.printed_zone()];
        texts.into_iter().flatten().filter_map(|text| read_visa(text, self.at).ok()).any(|printed| {
            printed.number == in_seal.number
                && printed.expires.is_some()
                && (printed.expires, printed.birth_date) != (in_seal.expires, in_seal.birth_date)
        })
    }

    /// Compares a seal's holder with a traveller's details, where there is no zone to compare with.
    fn compare_holder(&self, report: &SealReport, shown: &Query) -> ZoneMatch {
        let has_details = shown.name.is_some() || shown.document.is_some();
        let Some(holder) = report.holder.as_ref().filter(|_| has_details) else { return ZoneMatch::NotCompared };
        let (family, given) = holder.name.split_once("<<").unwrap_or((&holder.name, ""));
        let named = Mrz {
            kind: DocumentKind::Other,
            name: Some(format!("{given} {family}").replace('<', " ").trim().to_string()),
            number: None,
            birth_date: None,
            sex: None,
            nationality: None,
            issuing_state: None,
            expiry: None,
            expired: false,
            checks: Vec::new(),
        };
        let is_other_number = |number: &String| {
            let mut known = report.passport_number.iter().chain([&holder.document_number]);
            known.all(|it| normalise_number(it) != normalise_number(number))
        };
        // A seal's date of birth has no century, and may have fillers for an unknown day.
        let born = shown.birth_date.filter(|date| !date.circa && date.to.is_none()).and_then(|date| {
            Some(format!("{:02}{:02}{:02}", date.from.year() % 100, date.from.month()?, date.from.day()?))
        });
        let is_other_day =
            |born: String| born.chars().zip(holder.birth_date.chars()).any(|(a, b)| b.is_ascii_digit() && a != b);
        let differs = !self.contradictions(shown, &named).is_empty()
            || shown.document.as_ref().is_some_and(is_other_number)
            || born.is_some_and(is_other_day);
        if differs { ZoneMatch::Differs } else { ZoneMatch::Matches }
    }
}

fn flag_of(result: Outcome, invalid: Flag, undetermined: Flag) -> Option<Flag> {
    match result {
        Outcome::Valid => None,
        Outcome::Invalid => Some(invalid),
        Outcome::Undetermined => Some(undetermined),
    }
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(TEXT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_string(),
    }
}

fn reason(code: &str, text: &str) -> message::AuthenticityReason {
    message::AuthenticityReason { code: code.into(), text: shortened(text) }
}

fn unread_chip(why: message::AuthenticityReason) -> message::ChipCheck {
    let (result, zone) = (Outcome::Undetermined.to_string(), ZoneMatch::NotCompared.to_string());
    message::ChipCheck { result, zone, reasons: vec![why], ..Default::default() }
}

fn unread_seal(why: message::AuthenticityReason) -> message::SealCheck {
    let (result, holder) = (Outcome::Undetermined.to_string(), ZoneMatch::NotCompared.to_string());
    message::SealCheck { result, holder, kind: SealKind::Other.to_string(), reasons: vec![why], ..Default::default() }
}

/// Digests that later show which bytes were checked, without keeping the photograph.
fn digests(scan: &message::DocumentScan) -> Vec<Term> {
    let sod = Some(&scan.sod).filter(|sod| !sod.is_empty()).map(|sod| ("sod_sha256", sod));
    let groups = scan.data_groups.iter().take(emrtd::MAX_DATA_GROUPS).map(|group| ("data_group_sha256", group));
    let seals = scan.seals.iter().take(SEALS_MAX).map(|seal| ("seal_sha256", seal));
    stated(sod.into_iter().chain(groups).chain(seals).map(|(field, bytes)| (field, to_hex(&Sha256::digest(bytes)))))
}
