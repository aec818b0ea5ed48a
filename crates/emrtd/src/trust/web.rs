//! The trust that is derived from one state's anchors: its trusted CSCA certificates and their genuine CRLs.
//!
//! A CSCA is a state's country signing certificate authority. An *anchor* is a CSCA certificate that is trusted as
//! given. A *link* certifies a new CSCA key with the signature of an earlier one.
//!
//! Nothing here depends on the time, so it is worked out once for each store.

use std::sync::Arc;

use crate::crypto::key::Check;
use crate::pki::certificate::{CRL_SIGNING, Certificate};
use crate::pki::crl::Crl;
use crate::pki::signed::Issued;
use crate::state;

/// One state's items, none of them verified.
#[derive(Debug, Default)]
pub(super) struct Material {
    pub anchors: Vec<Arc<Certificate>>,
    pub links: Vec<Arc<Certificate>>,
    pub crls: Vec<Arc<Crl>>,
}

/// A trusted CSCA certificate.
#[derive(Debug)]
pub(crate) struct Csca {
    pub certificate: Arc<Certificate>,
    /// When trust in it ends: the earliest expiry in its chain from an anchor. Of several chains, the one that lasts
    /// longest counts.
    pub until: i64,
    /// It is a link, and it or a link above it is on a CRL.
    pub revoked: bool,
    /// Shared by the certificates of one CSCA: those with the same name or key, and those that links join.
    family: usize,
    /// The index of the certificate that issued this link; `None` for an anchor.
    parent: Option<usize>,
}

impl Csca {
    pub fn is_valid(&self, now: i64) -> bool {
        !self.revoked && (self.certificate.not_before..=self.until).contains(&now)
    }
}

#[derive(Debug)]
struct GenuineCrl {
    crl: Arc<Crl>,
    signer: usize,
    /// What the CRL says about each family, indexed by family.
    scope: Vec<CrlScope>,
}

/// What a CRL says about the signer certificates of one family (all the certificates of one CSCA).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CrlScope {
    Nothing,
    /// The signers that the CRL lists are revoked. It proves nothing about the others, for which the family needs a CRL
    /// of its own.
    Revokes,
    /// The listed signers are revoked, and the CRL proves that all others are not.
    Covers,
    /// Like `Covers`, but only for signers that became valid by this time, when the CSCA seems to have been renamed. A
    /// CSCA certifies nobody under a name that it has given up, so a later signer is a separate CSCA's.
    CoversUntil(i64),
}

impl CrlScope {
    fn covers(self, began: i64) -> bool {
        self == Self::Covers || matches!(self, Self::CoversUntil(renamed) if began <= renamed)
    }
}

/// Why no trusted key made a signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Untrusted {
    Unknown,
    /// The signed item names a trusted key as its issuer, but the signature does not verify with that key.
    Forged,
    Unsupported,
}

/// One state's web of trust: its trusted CSCA certificates, and the CRLs that they signed.
#[derive(Debug)]
pub(crate) struct Web {
    pub cscas: Vec<Csca>,
    crls: Vec<GenuineCrl>,
}

impl Web {
    pub(super) fn new(material: &Material) -> Self {
        let mut web = Self { cscas: follow_links(material), crls: Vec::new() };
        web.join_families();
        for crl in material.crls.iter().filter(|crl| crl.complete) {
            if let Ok(signer) = web.crl_signer(crl) {
                web.crls.push(GenuineCrl { crl: crl.clone(), signer, scope: Vec::new() });
            }
        }
        for at in 0..web.crls.len() {
            web.crls[at].scope = (0..web.cscas.len()).map(|family| web.scope(&web.crls[at], family)).collect();
        }
        // Parents come before their links, so one pass carries a revocation down the whole chain.
        for at in 0..web.cscas.len() {
            let Some(parent) = web.cscas[at].parent else { continue };
            let orphaned = web.with_key_of(parent).all(|it| it.revoked);
            web.cscas[at].revoked = orphaned || web.revokes(parent, &web.cscas[at].certificate.serial);
        }
        web
    }

    fn join_families(&mut self) {
        for one in 0..self.cscas.len() {
            for other in 0..self.cscas.len() {
                let (a, b) = (&self.cscas[one], &self.cscas[other]);
                let (kept, merged) = (a.family, b.family);
                let (link, issuer) = (&a.certificate, &b.certificate);
                let same = || link.subject.id == issuer.subject.id || link.key == issuer.key || a.parent == Some(other);
                let renamed = || issuer.may_have_issued(&link.issued) && issuer.key.verifies(&link.issued.signature);
                if kept != merged && (same() || renamed()) {
                    self.cscas.iter_mut().filter(|it| it.family == merged).for_each(|it| it.family = kept);
                }
            }
        }
    }

    fn members(&self, family: usize) -> impl Iterator<Item = &Certificate> {
        self.cscas.iter().filter(move |it| it.family == family).map(|it| &*it.certificate)
    }

    /// When a family's first certificate became valid, and when it last issued a CRL.
    fn activity(&self, family: usize) -> (Option<i64>, Option<i64>) {
        let own_crls = self.crls.iter().filter(|it| self.cscas[it.signer].family == family);
        (self.members(family).map(|it| it.not_before).min(), own_crls.map(|it| it.crl.this_update).max())
    }

    /// A state has one CSCA, whose CRL covers its earlier names (Doc 9303 part 12). Master lists often lack the links
    /// between the names, so a later family is assumed to be an earlier family under a new name, unless the earlier
    /// family got a certificate or issued a CRL after the later one began.
    fn scope(&self, GenuineCrl { crl, signer, .. }: &GenuineCrl, family: usize) -> CrlScope {
        let issuer = self.cscas[*signer].family;
        if issuer == family || self.members(family).any(|it| crl.other_names.contains(&it.subject.id)) {
            return CrlScope::Covers;
        }
        let (later, earlier) = (self.activity(issuer), self.activity(family));
        if later <= earlier || state::has_several_cscas(crl.issued.by.state()) {
            return CrlScope::Nothing;
        }
        let ((renamed, _), (_, last_own_crl)) = (later, earlier);
        let last_activity = self.members(family).map(|it| it.not_before).max().max(last_own_crl);
        renamed.filter(|at| last_activity <= Some(*at)).map_or(CrlScope::Revokes, CrlScope::CoversUntil)
    }

    /// The certificate whose key made this signature.
    pub fn issuer(&self, issued: &Issued) -> Result<usize, Untrusted> {
        let (mut failure, mut tried) = (Untrusted::Unknown, Vec::new());
        for (at, Csca { certificate, .. }) in self.cscas.iter().enumerate() {
            if !certificate.may_have_issued(issued) || tried.contains(&&certificate.key) {
                continue;
            }
            tried.push(&certificate.key);
            match certificate.key.check(&issued.signature) {
                Check::Good => return Ok(at),
                Check::Bad if !issued.key_id.is_empty() && certificate.key_id == issued.key_id => {
                    failure = Untrusted::Forged;
                }
                Check::Unsupported if failure == Untrusted::Unknown => failure = Untrusted::Unsupported,
                Check::Bad | Check::Unsupported => {}
            }
        }
        Err(failure)
    }

    pub fn crl_signer(&self, crl: &Crl) -> Result<usize, Untrusted> {
        if let Some(known) = self.crls.iter().find(|it| it.crl.fingerprint == crl.fingerprint) {
            return Ok(known.signer);
        }
        let signer = self.issuer(&crl.issued)?;
        let allowed = self.with_key_of(signer).any(|it| it.certificate.allows(CRL_SIGNING));
        if allowed { Ok(signer) } else { Err(Untrusted::Unsupported) }
    }

    /// All trusted certificates with this CSCA's key. A key is often in both a root and a link, with different dates.
    pub fn with_key_of(&self, csca: usize) -> impl Iterator<Item = &Csca> {
        self.cscas.iter().filter(move |it| it.certificate.key == self.cscas[csca].certificate.key)
    }

    pub fn key_is_valid(&self, csca: usize, now: i64) -> bool {
        self.with_key_of(csca).any(|it| it.is_valid(now))
    }

    /// Any genuine CRL of the CSCA counts, however old: a revocation is never taken back.
    pub fn revokes(&self, csca: usize, serial: &[u8]) -> bool {
        let family = self.cscas[csca].family;
        self.crls.iter().any(|it| it.scope[family] != CrlScope::Nothing && it.crl.lists(serial))
    }

    /// The CRL that lasts longest, among those that cover this certificate of the CSCA and whose key is valid now.
    pub fn latest_crl(&self, csca: usize, certificate: &Certificate, now: i64) -> Option<&Crl> {
        let family = self.cscas[csca].family;
        let covering = self.crls.iter().filter(|it| it.scope[family].covers(certificate.not_before));
        let usable = covering.filter(|it| self.key_is_valid(it.signer, now));
        usable.map(|it| &*it.crl).max_by_key(|crl| (crl.current_until(), crl.this_update))
    }
}

/// The anchors, and every link that can be reached from them.
fn follow_links(material: &Material) -> Vec<Csca> {
    let mut waiting: Vec<_> = material.anchors.iter().map(|it| (it, it.not_after, None)).collect();
    let mut links: Vec<_> = material.links.iter().collect();
    let mut cscas = Vec::new();
    // Taking the latest expiry first gives each link the chain that lasts longest.
    while let Some(next) = (0..waiting.len()).max_by_key(|at| waiting[*at].1) {
        let (certificate, until, parent) = waiting.swap_remove(next);
        let at = cscas.len();
        let issued = |link: &mut &Arc<Certificate>| {
            certificate.may_have_issued(&link.issued) && certificate.key.verifies(&link.issued.signature)
        };
        waiting.extend(links.extract_if(.., issued).map(|link| (link, until.min(link.not_after), Some(at))));
        cscas.push(Csca { certificate: certificate.clone(), until, revoked: false, family: at, parent });
    }
    cscas
}
