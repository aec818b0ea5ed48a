//! The immutable trust store. It verifies a state's items when that state is first needed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::file::TrustFile;
use super::item::{Body, Item};
use super::standing::{CrlStatus, Standing, StateRevocation};
use super::web::{Material, Untrusted, Web};
use crate::pki::certificate::Certificate;
use crate::pki::cms::SignerId;
use crate::pki::crl::Crl;

/// The maximum number of certificates whose issuer is cached. The ICAO PKD has about half as many signers.
const MAX_CACHED_ISSUERS: usize = 65_536;

type Fingerprint = [u8; 32];

/// Approved trust anchors, and the certificates and CRLs that may chain to them. Clones share their contents.
#[derive(Clone, Default)]
pub struct TrustStore(Arc<Contents>);

#[derive(Default)]
struct Contents {
    len: usize,
    anchors: BTreeSet<Fingerprint>,
    distrusted_keys: BTreeSet<Fingerprint>,
    states: BTreeMap<String, State>,
    /// Certificates of document and seal signers, by serial number.
    signers: BTreeMap<Vec<u8>, Vec<Arc<Certificate>>>,
    signers_by_key_id: BTreeMap<Vec<u8>, Vec<Arc<Certificate>>>,
    issuers: Mutex<BTreeMap<Fingerprint, Result<usize, Untrusted>>>,
}

#[derive(Default)]
struct State {
    material: Material,
    web: OnceLock<Web>,
}

impl State {
    fn web(&self) -> &Web {
        self.web.get_or_init(|| Web::new(&self.material))
    }
}

impl Contents {
    fn distrusts(&self, certificate: &Certificate) -> bool {
        certificate.key.fingerprint().is_some_and(|key| self.distrusted_keys.contains(&key))
    }

    fn add_certificate(&mut self, certificate: Arc<Certificate>, approved: bool) {
        // A distrusted signer stays, so that its seals are found to be invalid.
        if certificate.looks_like_csca() && self.distrusts(&certificate) {
            return;
        }
        if approved {
            self.anchors.insert(certificate.fingerprint);
        }
        if !certificate.looks_like_csca() {
            self.signers_by_key_id.entry(certificate.key_id.clone()).or_default().push(certificate.clone());
            self.signers.entry(certificate.serial.clone()).or_default().push(certificate);
        } else if approved {
            self.material(certificate.subject.state()).anchors.push(certificate);
        } else if certificate.is_proper_link() && !certificate.crosses_states() {
            self.material(certificate.subject.state()).links.push(certificate);
        }
    }

    fn material(&mut self, state: &str) -> &mut Material {
        &mut self.states.entry(state.into()).or_default().material
    }
}

impl std::fmt::Debug for TrustStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TrustStore").field("items", &self.0.len).field("anchors", &self.0.anchors.len()).finish()
    }
}

impl TrustStore {
    /// `anchors` are the certificates that operators approved. `others`, and all CRLs, give trust only by verification.
    /// Checks no signature.
    pub fn new(anchors: Vec<Item>, others: Vec<Item>) -> TrustStore {
        Self::distrusting(anchors, others, BTreeSet::new())
    }

    /// Like `new`, but distrusts `keys`, each given by [`Item::key_fingerprint`]. These keys vouch for nothing, and a
    /// chip or seal that one of them signed is invalid.
    pub fn distrusting(anchors: Vec<Item>, others: Vec<Item>, keys: BTreeSet<[u8; 32]>) -> TrustStore {
        // Deduplicated and sorted by fingerprint, so that no result depends on the order of the items.
        let mut distinct = BTreeMap::new();
        for (items, approved) in [(others, false), (anchors, true)] {
            distinct.extend(items.into_iter().map(|item| (item.fingerprint, (item.body, approved))));
        }
        let mut contents = Contents { len: distinct.len(), distrusted_keys: keys, ..Contents::default() };
        for (body, approved) in distinct.into_values() {
            match body {
                Body::Certificate(certificate) => contents.add_certificate(certificate, approved),
                Body::Crl(crl) => contents.material(crl.issued.by.state()).crls.push(crl),
            }
        }
        // Drop the items without a country: a country signing CA (CSCA) may sign only for its own state.
        contents.states.remove("");
        Self(Arc::new(contents))
    }

    /// Trusts what an operator put in a directory: self-signed certificates, and those of correctly signed master lists.
    pub fn from_files(files: Vec<TrustFile>) -> TrustStore {
        let (mut anchors, mut others) = (Vec::new(), Vec::new());
        for TrustFile { items, master_lists, .. } in files {
            for (at, item) in items.into_iter().enumerate() {
                let list = master_lists.iter().find(|list| list.items.contains(&at));
                let approved = list.map_or_else(|| is_own_issuer(&item), |list| list.problem.is_none());
                if approved { anchors.push(item) } else { others.push(item) }
            }
        }
        Self::new(anchors, others)
    }

    pub fn is_empty(&self) -> bool {
        self.0.len == 0
    }

    /// The number of distinct items.
    pub fn len(&self) -> usize {
        self.0.len
    }

    /// Whether `item`, which need not be in the store, is usable under the store's anchors.
    pub fn standing(&self, item: &Item, now: i64) -> Standing {
        let standing = match &item.body {
            Body::Certificate(certificate) => self.standing_of_certificate(certificate, now),
            Body::Crl(crl) => self.standing_of_crl(crl, now),
        };
        standing.unwrap_or_else(|untrusted| match untrusted {
            Untrusted::Unknown => Standing::UnknownIssuer,
            Untrusted::Forged => Standing::BadSignature,
            Untrusted::Unsupported => Standing::Unsupported,
        })
    }

    fn standing_of_certificate(&self, certificate: &Certificate, now: i64) -> Result<Standing, Untrusted> {
        let dated = |standing| match now {
            _ if now > certificate.not_after => Standing::Expired,
            _ if now < certificate.not_before => Standing::NotYetValid,
            _ => standing,
        };
        let csca = certificate.looks_like_csca();
        if !certificate.key.is_supported() || (csca && certificate.subject.country.is_empty()) {
            return Ok(Standing::Unsupported);
        }
        if self.distrusts(certificate) {
            return Ok(Standing::Revoked);
        }
        if self.is_anchor(certificate) {
            let revoked = !csca && self.issuer(certificate).is_ok_and(|(web, at)| web.revokes(at, &certificate.serial));
            return Ok(if revoked { Standing::Revoked } else { dated(Standing::Anchor) });
        }
        let (web, issuer) = match self.issuer(certificate) {
            Err(Untrusted::Unknown) if certificate.is_self_issued() => return Ok(Standing::NotApproved),
            other => other?,
        };
        Ok(if certificate.crosses_states() {
            Standing::OtherState
        } else if certificate.has_unknown_restriction || (csca && !certificate.is_proper_link()) {
            Standing::Unsupported
        } else if web.revokes(issuer, &certificate.serial) || web.with_key_of(issuer).all(|it| it.revoked) {
            Standing::Revoked
        } else {
            dated(key_standing(web, issuer, now))
        })
    }

    fn standing_of_crl(&self, crl: &Crl, now: i64) -> Result<Standing, Untrusted> {
        let web = self.web(crl.issued.by.state())?;
        let signer = web.crl_signer(crl)?;
        Ok(match key_standing(web, signer, now) {
            _ if !crl.complete => Standing::Unsupported,
            Standing::Verified if now > crl.current_until() => Standing::Stale,
            standing => standing,
        })
    }

    /// One row for each state with an unexpired anchor. The first call verifies every link and CRL of those states.
    pub fn revocation_status(&self, now: i64) -> Vec<StateRevocation> {
        let live =
            self.0.states.iter().filter(|(_, state)| state.material.anchors.iter().any(|it| now <= it.not_after));
        live.map(|(code, state)| {
            let web = state.web();
            let cscas = (0..web.cscas.len()).filter(|at| !web.cscas[*at].revoked && now <= web.cscas[*at].until);
            let crls: Vec<_> = cscas.map(|at| web.latest_crl(at, &web.cscas[at].certificate, now)).collect();
            let first_due = crls.iter().flatten().min_by_key(|crl| crl.current_until());
            let (status, crl) = match first_due {
                Some(crl) if now > crl.current_until() => (CrlStatus::Stale, first_due),
                Some(_) if crls.iter().all(Option::is_some) => (CrlStatus::Current, first_due),
                _ => (CrlStatus::Missing, None),
            };
            let (this_update, next_update) = (crl.map(|it| it.this_update), crl.map(|it| it.current_until()));
            StateRevocation { state: code.clone(), status, this_update, next_update }
        })
        .collect()
    }

    fn web(&self, state: &str) -> Result<&Web, Untrusted> {
        self.0.states.get(state).map(State::web).ok_or(Untrusted::Unknown)
    }

    pub(crate) fn distrusts(&self, certificate: &Certificate) -> bool {
        self.0.distrusts(certificate)
    }

    pub(crate) fn is_anchor(&self, certificate: &Certificate) -> bool {
        self.0.anchors.contains(&certificate.fingerprint)
    }

    /// The trusted CSCA that signed `certificate`. Only the state that its issuer's name gives is searched.
    pub(crate) fn issuer(&self, certificate: &Certificate) -> Result<(&Web, usize), Untrusted> {
        let web = self.web(certificate.issued.by.state())?;
        let cache = || self.0.issuers.lock().unwrap_or_else(PoisonError::into_inner);
        let known = cache().get(&certificate.fingerprint).copied();
        let issuer = known.unwrap_or_else(|| {
            let issuer = web.issuer(&certificate.issued);
            let mut cache = cache();
            if cache.len() >= MAX_CACHED_ISSUERS {
                cache.pop_first();
            }
            cache.insert(certificate.fingerprint, issuer);
            issuer
        });
        Ok((web, issuer?))
    }

    /// The stored signers with this serial number, genuine or not.
    pub(crate) fn signers(&self, serial: &[u8]) -> impl Iterator<Item = &Certificate> + use<'_> {
        self.0.signers.get(serial).into_iter().flatten().map(Arc::as_ref)
    }

    /// A stored signer that a trusted CSCA issued.
    pub(crate) fn signer(&self, id: &SignerId) -> Option<&Certificate> {
        let candidates = match id {
            SignerId::Serial { serial, .. } => self.0.signers.get(serial),
            SignerId::KeyId(key_id) => self.0.signers_by_key_id.get(key_id),
        };
        candidates?.iter().map(Arc::as_ref).find(|it| id.names(it) && self.issuer(it).is_ok())
    }
}

/// Whether an item is a self-signed certificate, or a signer that names itself as its issuer. No CSCA can vouch for such a
/// signer, whoever signed its certificate.
fn is_own_issuer(item: &Item) -> bool {
    item.certificate().is_some_and(|it| (it.is_self_issued() && !it.looks_like_csca()) || it.is_self_signed())
}

/// The status that a CSCA's key gives to the items that it signed.
fn key_standing(web: &Web, csca: usize, now: i64) -> Standing {
    if web.key_is_valid(csca, now) {
        Standing::Verified
    } else if web.with_key_of(csca).all(|it| it.revoked) {
        Standing::Revoked
    } else if web.with_key_of(csca).any(|it| now <= it.until) {
        Standing::NotYetValid
    } else {
        Standing::Expired
    }
}
