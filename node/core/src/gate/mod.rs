//! Authentication and authorisation: finds a request's caller, agency, station, purpose and deadline, and whether it is
//! allowed. The certificate names the caller, and the session gives the station. Without TLS, which is allowed only on
//! loopback, authentication is disabled and the request's claims are trusted.

mod admission;
mod alone;
mod authority;
mod brake;
pub mod cut;
mod delegation;
mod denials;
mod known;
mod lists;
mod need;
mod permits;
mod port_quotas;
mod portal;
pub mod remedy;
mod second;
mod seen;
mod served_ports;
mod sessions;
pub mod sign_ins;
mod spending;
mod status_refusals;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use model::access::admission::Priority;
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::grants::Grants;
use model::access::session::{Handle, Session};
use model::access::standing::standing_denials;
use model::audit::circumstances::Circumstances;
use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Window};
use model::base::error::Invalid;
use model::base::ids::{AgencyId, ClusterId, NodeId, PortId, Purpose, RequestId, SourceList, UserId, from_hex};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{DEADLINE_DEFAULT_MS, DEADLINE_MAX_MS};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::command::envelope::{Caller, Decision};
use model::command::signed::Signature;
use model::crypto::certificate::{Bearer, CertificateName};
use proto::metadata;
use proto::transport::{Certificate, Remote};
use tokio::time::Instant;
use tonic::metadata::MetadataMap;

pub use admission::{Admission, AdmissionMetrics, Capacity, OpenStream, Summaries};
pub use authority::{AccessMetrics, Authorised, Authority, Proof};
pub use delegation::Delegation;
pub use denials::{DenialMetrics, DenialReporter, Denials, counts_as};
pub use need::{Need, PRIMARY};
pub use permits::Permit;
pub use second::Second;
pub use seen::Seen;
pub use spending::{Charged, Spending, SpendingMetrics};

use crate::gate::cut::{Cuts, Visibility};
use crate::runtime::error::ApiError;
use crate::runtime::nonces::Nonces;
use crate::runtime::topology::NO_PORT;

/// The part of a deadline reserved for sending the response.
const ANSWER_MARGIN: Duration = Duration::from_millis(20);

/// Authenticates and authorises requests.
#[derive(Clone)]
pub struct Gate {
    cluster: ClusterId,
    node: NodeId,
    clock: Arc<dyn Clock>,
    entropy: Arc<dyn Entropy>,
    /// For the ids of requests.
    nonces: Arc<Nonces>,
    /// None without TLS.
    authority: Option<Arc<Authority>>,
    cuts: Cuts,
    /// A third-party card must have one of these certificate policies, unless the set is empty.
    card_policies: Arc<BTreeSet<String>>,
}

/// The part of the lane officer's access that still applies when the cluster repeats that lane's check.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Recheck {
    pub sees_enhanced_documents: bool,
}

/// An admitted request.
#[derive(Debug, Clone)]
pub struct Admitted {
    pub caller: Caller,
    /// The request id. The caller of a write may supply it.
    pub request: RequestId,
    /// The time at which the request is evaluated. It is read once, so that the answer and its audit event agree.
    pub at: UnixMillis,
    /// The source list that the request is about, if it is about one.
    pub source: Option<SourceList>,
    /// The query terms, for the audit event.
    pub terms: Vec<Term>,
    /// The caller's signature on a request that grants privileges. It is verified later, once the signed content is
    /// known.
    pub signature: Option<Signature>,
    /// The user that the request names, if the certificate names another. The refusal is attributed to the
    /// certificate's holder.
    pub claimed: Option<UserId>,
    /// None if authentication is disabled, or the call needs no account.
    pub authorised: Option<Authorised>,
    proof: Proof,
    handle: Option<Handle>,
    /// The caller marked the request as low priority.
    is_low_priority: bool,
    /// The caller already has the answer of an offline port (an island), and accepts only one from a connected node.
    connected_only: bool,
    /// The caller fetches partners' answers in later calls.
    follows_partners: bool,
    /// The caller wants no partner asked. Another cluster's gateway says so, which keeps its query from circling.
    pub(crate) declines_partners: bool,
    /// A program sent it without its user, so it is no activity in the session.
    pub(crate) is_background: bool,
    /// The caller can ask the officer for the reason of a doubtful admission, so one without a reason is refused.
    pub requires_reasons: bool,
    /// It was charged to the caller's rate limit before its body was read.
    is_charged: bool,
    /// The request is authorised from a replica of any staleness, and its event is spooled.
    pub on_island: bool,
    /// Set if the cluster repeats a lane's check. `at` and `request` are then those of that check.
    pub(crate) recheck: Option<Recheck>,
    /// The caller's visibility filter.
    pub visibility: Visibility,
    /// For the audit event. Set once the caller is known.
    circumstances: Option<Circumstances>,
    /// The connection's origin.
    remote: Option<Remote>,
    /// The client that a portal acts for.
    forwarded: Option<IpAddr>,
    /// Whether showing a level 4 record needs a recent authentication. Any client may opt in; requests through a portal
    /// always do.
    in_browser: bool,
    /// Clones share them.
    marks: Arc<Marks>,
    permit: Weak<permits::Held>,
    arrived: Instant,
    end: Instant,
}

/// What a request's handler has already taken care of.
#[derive(Debug, Default)]
struct Marks {
    /// The request is, or will be, audited whatever happens to the call.
    is_audited: AtomicBool,
    /// All its work on hidden records took a fixed time.
    is_padded: AtomicBool,
}

impl Gate {
    pub fn new(
        cluster: ClusterId,
        node: NodeId,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
        authority: Option<Arc<Authority>>,
    ) -> Self {
        let nonces = Arc::new(Nonces::new(entropy.clone()));
        Self { cluster, node, clock, entropy, nonces, authority, cuts: Cuts::default(), card_policies: Arc::default() }
    }

    /// Sets the callers' visibility filters.
    pub fn with_filters(self, cuts: Cuts) -> Self {
        Self { cuts, ..self }
    }

    /// Accepts third-party cards only if they have one of these certificate policies.
    pub fn with_card_policies(self, policies: BTreeSet<String>) -> Self {
        Self { card_policies: Arc::new(policies), ..self }
    }

    /// Identifies a request's caller, or says what is missing.
    pub fn admit(&self, metadata: &MetadataMap, remote: Option<&Remote>) -> Result<Admitted, ApiError> {
        let text = |key: &'static str| -> Result<&str, Invalid> {
            let value = metadata.get(key).ok_or_else(|| {
                Invalid::new(
                    key,
                    "is missing; set user, agency, port and purpose in the request headers (CLI: in the context file)"
                        .into(),
                )
            })?;
            value.to_str().map_err(|_| Invalid::new(key, "is not printable ASCII".into()))
        };
        let portal = self.portal(remote);
        let key = self.api_key(metadata, portal.is_some())?;
        let (user, agency) = match &key {
            Some(key) => (key.system.clone(), key.agency.clone()),
            None => (UserId::new(text(metadata::USER)?)?, AgencyId::new(text(metadata::AGENCY)?)?),
        };
        let certificate = remote.and_then(|remote| remote.certificate.as_ref()).map(|presented| presented.fingerprint);
        let person = Proof::Person { certificate };
        let (user, claimed, proof) = match self.proven(remote, &user, &agency) {
            _ if portal.is_some() => match &key {
                Some(key) => (user, None, Proof::System { name: key.certificate(self.cluster), key: Some(key.digest) }),
                None => (user, None, Proof::Portal { certificate: portal }),
            },
            None => (user, None, person),
            Some(Ok(name)) => match name.bearer {
                Bearer::Service(..) => (user, None, Proof::System { name: name.to_string(), key: None }),
                Bearer::Terminal(_, station) => (user, None, Proof::Terminal { certificate, station }),
                _ => (user, None, person),
            },
            Some(Err(Some(proven))) => (proven, Some(user), person),
            // A third-party card has no name of this cluster; its names are bound to its holder's account.
            Some(Err(None)) => match self.holder(remote)? {
                None => return Err(ApiError::NotAUser),
                Some(holder) if holder == user => (user, None, person),
                Some(holder) => (holder, Some(user), person),
            },
        };
        let handle = match metadata.get(metadata::SESSION) {
            None => None,
            Some(_) => {
                let bytes = from_hex(text(metadata::SESSION)?).and_then(|bytes| Handle::try_from(bytes).ok());
                let bad = || Invalid::new(metadata::SESSION, "expected 64 hexadecimal digits".into());
                Some(bytes.ok_or_else(bad)?)
            }
        };
        let signature = match metadata.get(metadata::SIGNATURE) {
            None => None,
            Some(_) => Some(text(metadata::SIGNATURE)?.parse::<Signature>()?),
        };
        let caller = Caller {
            user,
            agency,
            port: PortId::new(text(metadata::PORT).or_else(|error| key.as_ref().map(|_| NO_PORT).ok_or(error))?)?,
            purpose: match key {
                Some(key) if !metadata.contains_key(metadata::PURPOSE) => key.purpose,
                _ => Purpose::new(text(metadata::PURPOSE)?)?,
            },
            node: self.node,
        };
        let wanted = metadata.get("grpc-timeout").and_then(|value| value.to_str().ok()).and_then(timeout);
        let longest = Duration::from_millis(DEADLINE_MAX_MS);
        let deadline = wanted.unwrap_or(Duration::from_millis(DEADLINE_DEFAULT_MS)).min(longest);
        let at = self.now();
        let request = RequestId::new(at, self.nonces.draw());
        Ok(Admitted {
            visibility: self.cuts.of(&caller),
            caller,
            request,
            at,
            source: None,
            terms: Vec::new(),
            signature,
            claimed,
            authorised: None,
            proof,
            handle,
            is_low_priority: metadata.get(metadata::PRIORITY).is_some_and(|value| value == metadata::BATCH),
            connected_only: metadata.get(metadata::MODE).is_some_and(|value| value == metadata::CONNECTED),
            follows_partners: metadata.get(metadata::PARTNERS).is_some_and(|value| value == metadata::FOLLOW),
            declines_partners: metadata.get(metadata::PARTNERS).is_some_and(|value| value == "none"),
            is_background: metadata.contains_key(metadata::BACKGROUND),
            requires_reasons: metadata.contains_key(metadata::REASONS),
            is_charged: false,
            on_island: false,
            recheck: None,
            circumstances: None,
            remote: remote.cloned(),
            forwarded: portal.map(|_| portal::client(metadata)),
            in_browser: portal.is_some() || metadata.contains_key(metadata::CLIENT),
            marks: Arc::default(),
            permit: Weak::new(),
            arrived: Instant::now(),
            end: Instant::now() + deadline.saturating_sub(ANSWER_MARGIN),
        })
    }

    /// Checks that the certificate names this user, or this system of this agency. The error holds the user or system
    /// that the certificate names instead, if any. None without a certificate.
    fn proven(
        &self,
        remote: Option<&Remote>,
        user: &UserId,
        agency: &AgencyId,
    ) -> Option<Result<CertificateName, Option<UserId>>> {
        let certificate = remote?.certificate.as_ref()?;
        let names = certificate.names.iter().filter_map(|name| name.parse::<CertificateName>().ok());
        let mut another = None;
        for name in names.filter(|name| name.cluster == self.cluster) {
            let (named, of) = match &name.bearer {
                Bearer::User(named) => (named, None),
                Bearer::Service(of, named) => (named, Some(of)),
                // A terminal's certificate proves the station, not the user.
                Bearer::Terminal(of, _) if of == agency => return Some(Ok(name)),
                Bearer::Terminal(..) | Bearer::Portal(_) => continue,
                // A node's certificate is for peer calls, never for reading records.
                Bearer::Node(_) => continue,
            };
            if named == user && of.is_none_or(|of| of == agency) {
                return Some(Ok(name));
            }
            another = Some(named.clone());
        }
        Some(Err(another))
    }

    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// Whether a card was issued under a trusted certificate policy. A CA issues for many purposes, and TLS does not
    /// check policies.
    fn accepts_card(&self, card: &Certificate) -> bool {
        self.card_policies.is_empty() || card.policies.iter().any(|policy| self.card_policies.contains(policy))
    }

    /// The account bound to one of the certificate's external names. Names of this cluster identify their holder
    /// directly.
    fn holder(&self, remote: Option<&Remote>) -> Result<Option<UserId>, ApiError> {
        let presented = remote.and_then(|remote| remote.certificate.as_ref()).filter(|card| self.accepts_card(card));
        let Some((authority, presented)) = self.authority.as_ref().zip(presented) else { return Ok(None) };
        let ours = |name: &&String| name.parse::<CertificateName>().is_ok_and(|name| name.cluster == self.cluster);
        for name in presented.names.iter().filter(|name| !ours(name)) {
            if let Some(user) = authority.holder(name)? {
                return Ok(Some(user));
            }
        }
        Ok(None)
    }

    pub fn now(&self) -> UnixMillis {
        let clock = self.clock.now();
        self.authority.as_ref().map_or(clock, |authority| authority.time(clock))
    }

    /// None if authentication is disabled.
    pub fn authority(&self) -> Option<&Authority> {
        self.authority.as_deref()
    }

    /// Authorises a request, or returns the rule that refuses it.
    pub async fn authorise(&self, admitted: &mut Admitted, need: Need) -> Result<(), ApiError> {
        if let Proof::Terminal { station, .. } = &admitted.proof
            && *station != admitted.caller.port
        {
            return Err(ApiError::OtherTerminal { station: station.to_string() });
        }
        let Some(authority) = &self.authority else { return Ok(()) };
        let left = admitted.left()?;
        let mut circumstances = None;
        let authorised = authority.authorise(admitted, need, left, &mut circumstances).await;
        admitted.circumstances = circumstances;
        admitted.authorised = authorised?;
        admitted.set_visibility(authority);
        Ok(())
    }

    /// Refuses an approver who must authenticate with a passkey first. [`Self::authorise`] already checks this for a
    /// call that needs a function, except for the operational work of a port. Any other call that uses an approver's
    /// privileges must call this itself.
    pub async fn check_passkey(&self, admitted: &Admitted) -> Result<(), ApiError> {
        // No passkey can be used on an island.
        if admitted.on_island {
            return Ok(());
        }
        let Some((authority, on)) = self.authority.as_ref().zip(admitted.authorised.as_ref()) else { return Ok(()) };
        authority.check_passkey(on, &admitted.caller, admitted.handle.as_ref(), admitted.left()?).await
    }

    /// The same request under another function and its visibility, if the caller may use it. For calls that read data
    /// guarded by two functions.
    pub fn with_function(&self, admitted: &Admitted, function: Function) -> Option<Admitted> {
        let mut also = admitted.clone();
        let Some(authority) = &self.authority else { return Some(also) };
        also.authorised.as_mut().filter(|_| self.may_use(admitted, function))?.function = Some(function);
        also.set_visibility(authority);
        Some(also)
    }

    /// A fresh decision for a write that is about to be proposed. None if the request was admitted without one.
    pub fn decide(&self, admitted: &Admitted) -> Result<Option<Decision>, ApiError> {
        match (&self.authority, &admitted.authorised) {
            (Some(authority), Some(before)) => {
                Ok(Some(authority.again(before, &admitted.caller, self.clock.now())?.decision()))
            }
            _ => Ok(None),
        }
    }

    /// Whether the caller may use a function now. Unlike [`Self::authorise`], it does not admit the request. Always
    /// false if authentication is disabled.
    pub fn may_use(&self, admitted: &Admitted, function: Function) -> bool {
        let Some((authority, on)) = self.authority.as_ref().zip(admitted.authorised.as_ref()) else { return false };
        authority.would_allow(on, &admitted.caller, function, admitted.at)
    }

    /// The reasons why the caller's account is unusable now.
    pub fn lacks(&self, admitted: &Admitted) -> Vec<Denial> {
        let Some(on) = &admitted.authorised else { return Vec::new() };
        if on.session.is_none() { Vec::new() } else { standing_denials(&on.known.principal, admitted.at) }
    }

    /// Fills `bytes` with random data.
    pub fn fill(&self, bytes: &mut [u8]) {
        self.entropy.fill(bytes);
    }

    /// Checks that the caller may act on a record, if authentication is enabled.
    pub fn may(&self, admitted: &Admitted, act: access::Act, object: access::Object) -> Result<(), ApiError> {
        match (&self.authority, &admitted.authorised) {
            (Some(authority), Some(on)) => authority.may(on, &admitted.caller, act, Some(object), admitted.at),
            _ => Ok(()),
        }
    }

    /// Whether the request's function would let the caller open a record. For filtering related records.
    pub fn would_open(&self, admitted: &Admitted, object: access::Object) -> bool {
        match (&self.authority, &admitted.authorised) {
            (Some(authority), Some(on)) => authority.would_open(on, &admitted.caller, object, admitted.at),
            _ => true,
        }
    }

    /// Another request id, for a part of a request.
    pub fn request_id(&self) -> RequestId {
        RequestId::new(self.now(), self.entropy.sixteen())
    }
}

impl Admitted {
    /// Sets the visibility filter from the request's function and caller.
    fn set_visibility(&mut self, authority: &Authority) {
        if let Some(on) = &self.authorised
            && let Some(function) = on.function
        {
            if self.on_island && !planted(KnownBug::IslandShowsWhole) {
                // An island may have missed revocations, so it ignores the caller's grants: lookouts on primary are
                // shown only in the minimal form that needs no grant.
                let grants = Arc::new(Grants::none(self.caller.user.clone(), self.caller.agency.clone()));
                self.visibility = Visibility::Gated { grants, function, second: None };
                return;
            }
            let second = authority.second(on, &self.caller, function, self.at);
            let grants = on.known.grants(function, self.at);
            self.visibility = Visibility::Gated { grants, function, second: Some(Arc::new(second)) };
        }
    }

    pub(crate) fn charged(self, is_charged: bool) -> Self {
        Self { is_charged, ..self }
    }

    /// Whether an island may answer: only for a port's own officers who have not opted out.
    pub fn accepts_island(&self) -> bool {
        !self.connected_only && !self.is_system()
    }

    /// Whether the caller is a system. A system has no account, even if one has the same name.
    pub fn is_system(&self) -> bool {
        matches!(self.proof, Proof::System { .. })
    }

    /// Whether the caller wants the local result without waiting for partners.
    pub(crate) fn follows_partners(&self) -> bool {
        self.follows_partners
    }

    /// SHA-256 of the certificate of a person's connection.
    pub fn certificate(&self) -> Option<[u8; 32]> {
        match &self.proof {
            Proof::Person { certificate } => *certificate,
            Proof::Terminal { .. } | Proof::Portal { .. } | Proof::System { .. } => None,
        }
    }

    /// SHA-256 of the certificate of a person's or a terminal's connection.
    pub fn connection(&self) -> Option<[u8; 32]> {
        match &self.proof {
            Proof::Terminal { certificate, .. } | Proof::Portal { certificate } => *certificate,
            _ => self.certificate(),
        }
    }

    /// Whether a terminal or portal made the connection. The user that a request names is then unproven without a
    /// session.
    pub fn at_terminal(&self) -> bool {
        matches!(self.proof, Proof::Terminal { .. } | Proof::Portal { .. })
    }

    /// The session handle in the request, valid or not.
    pub fn handle(&self) -> Option<&Handle> {
        self.handle.as_ref()
    }

    /// The session that the request came in.
    pub fn session(&self) -> Option<&Session> {
        self.authorised.as_ref().and_then(|on| on.session.as_ref())
    }

    fn priority(&self, need: Need) -> Priority {
        let purpose = &self.caller.purpose;
        Priority::of(need.function(purpose), purpose, self.is_low_priority && need.is_query())
    }

    /// The time remaining until the request's deadline.
    pub fn left(&self) -> Result<Duration, ApiError> {
        let left = self.end.saturating_duration_since(Instant::now());
        if left.is_zero() { Err(ApiError::Deadline) } else { Ok(left) }
    }

    /// The same request with a later deadline.
    pub fn with_deadline(&self, deadline: Duration) -> Self {
        Self { end: Instant::now() + deadline, ..self.clone() }
    }

    /// A step of a stream, with its own deadline and audit event. Its time starts when it is admitted.
    pub fn renewed(&self, deadline: Duration) -> Self {
        Self { arrived: Instant::now(), marks: Arc::default(), ..self.with_deadline(deadline) }
    }

    /// Marks the request as audited, whatever happens to the call from now on.
    pub fn mark_audited(&self) {
        self.marks.is_audited.store(true, Ordering::Relaxed);
    }

    /// Whether the request has been audited.
    pub fn is_audited(&self) -> bool {
        self.marks.is_audited.load(Ordering::Relaxed)
    }

    /// Marks that all work on hidden records took a fixed time, so that the answer need not wait for a tick.
    pub(crate) fn mark_padded(&self) {
        self.marks.is_padded.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_padded(&self) -> bool {
        self.marks.is_padded.load(Ordering::Relaxed)
    }

    /// The payload of this request's event, so far as it is known before the answer.
    pub fn payload(&self) -> EventPayload {
        let mut terms = self.terms.clone();
        terms.extend(self.is_background.then(|| Term { field: "background".into(), value: "yes".into() }));
        EventPayload {
            terms,
            address: self.remote.as_ref().map(|Remote { address, .. }| {
                self.forwarded.map_or_else(|| address.clone(), |client| format!("{client} via {address}"))
            }),
            transaction: self.transaction(),
            epoch: self
                .authorised
                .as_ref()
                .filter(|_| self.on_island)
                .map(|on| on.known.epochs.user + on.known.epochs.agency),
            ..EventPayload::default()
        }
    }

    /// The temporary assignment, if the caller has the request's function only through one.
    fn transaction(&self) -> Option<Window> {
        let on = self.authorised.as_ref()?;
        let (function, principal) = (on.function?, &on.known.principal);
        let open = principal.transaction(function, self.at).filter(|_| !principal.functions.contains(&function));
        open.map(|(from, to)| Window { from_ms: from.0, to_ms: to.0 })
    }

    /// The header of this request's event.
    pub fn event(&self, kind: EventKind) -> EventHeader {
        let header = EventHeader::new(kind, self.request, &self.caller, self.at);
        let circumstances = self.circumstances.clone().map(|it| Circumstances {
            micros: u64::try_from(self.arrived.elapsed().as_micros()).unwrap_or(u64::MAX),
            ..it
        });
        EventHeader { source: self.source.as_ref().map(ToString::to_string), circumstances, ..header }
    }
}

/// A gRPC timeout: digits and a unit.
fn timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let number: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(number.saturating_mul(3_600))),
        "M" => Some(Duration::from_secs(number.saturating_mul(60))),
        "S" => Some(Duration::from_secs(number)),
        "m" => Some(Duration::from_millis(number)),
        "u" => Some(Duration::from_micros(number)),
        "n" => Some(Duration::from_nanos(number)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::env::{SystemClock, SystemEntropy};

    #[test]
    fn a_request_without_identity_gets_an_error_naming_the_missing_part() {
        let error = gate().admit(&MetadataMap::new(), None).expect_err("refused").to_string();
        assert!(error.contains("portcullis-user: is missing"), "{error}");
    }

    const CLUSTER: ClusterId = ClusterId([7; 16]);

    fn gate() -> Gate {
        Gate::new(CLUSTER, NodeId(1), Arc::new(SystemClock), Arc::new(SystemEntropy), None)
    }

    fn remote_with_names(names: &[&str]) -> Remote {
        let names = names.iter().map(|name| format!("portcullis://cluster/{name}")).collect();
        let (fingerprint, not_after, policies) = ([0; 32], UnixMillis(0), Vec::new());
        let certificate = Certificate { names, fingerprint, not_after, policies };
        Remote { address: "test".into(), certificate: Some(Arc::new(certificate)) }
    }

    #[test]
    fn a_card_needs_one_of_the_configured_policies_if_any() {
        const PIV: &str = "2.16.840.1.101.3.2.1.3.13";
        let gate_requiring =
            |required: &[&str]| gate().with_card_policies(required.iter().map(ToString::to_string).collect());
        let card = |policies: &[&str]| Certificate {
            names: Vec::new(),
            fingerprint: [0; 32],
            not_after: UnixMillis(0),
            policies: policies.iter().map(ToString::to_string).collect(),
        };
        assert!(gate_requiring(&[]).accepts_card(&card(&[])));
        assert!(gate_requiring(&[PIV, "1.2.3"]).accepts_card(&card(&["1.2.4", PIV])));
        for policy in [None, Some("2.16.840.1.101.3.2.1.3.1"), Some("2.16.840.1.101.3.2.1.3.13.1")] {
            assert!(!gate_requiring(&[PIV]).accepts_card(&card(policy.as_slice())), "{policy:?}");
        }
    }

    #[test]
    fn the_certificate_identifies_the_caller() {
        let mut metadata = MetadataMap::new();
        for (key, value) in [
            (metadata::USER, "vetting"),
            (metadata::AGENCY, "OFAC"),
            (metadata::PORT, "2404"),
            (metadata::PURPOSE, "primary"),
        ] {
            metadata.insert(key, value.parse().expect("ASCII"));
        }
        let identify = |remote: Option<&Remote>| {
            let admitted = gate().admit(&metadata, remote).map_err(|error| error.code())?;
            Ok((admitted.caller.user.to_string(), admitted.claimed.map(|user| user.to_string())))
        };
        let other = ClusterId([8; 16]);
        let as_claimed = Ok(("vetting".to_string(), None));
        assert_eq!(identify(None), as_claimed, "a network without certificates");
        for names in [
            &[format!("{CLUSTER}/user/vetting")][..],
            &[format!("{CLUSTER}/service/OFAC/vetting")],
            &[format!("{CLUSTER}/user/else"), format!("{CLUSTER}/user/vetting")],
        ] {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            assert_eq!(identify(Some(&remote_with_names(&names))), as_claimed, "{names:?}");
        }
        let name = format!("{CLUSTER}/user/else");
        assert_eq!(
            identify(Some(&remote_with_names(&[&name]))),
            Ok(("else".into(), Some("vetting".into()))),
            "the caller is the certificate's holder"
        );
        let name = format!("{CLUSTER}/service/CBP/vetting");
        assert_eq!(
            identify(Some(&remote_with_names(&[&name]))),
            Ok(("vetting".into(), Some("vetting".into()))),
            "of another agency"
        );
        let at = gate()
            .admit(&metadata, Some(&remote_with_names(&[&format!("{CLUSTER}/terminal/OFAC/2404")])))
            .expect("admits");
        assert_eq!((at.caller.user.as_str(), at.at_terminal(), at.certificate()), ("vetting", true, None));
        assert_eq!(at.payload().address.as_deref(), Some("test"), "the caller's address is audited");
        let name = format!("{CLUSTER}/terminal/CBP/2404");
        assert_eq!(identify(Some(&remote_with_names(&[&name]))), Err("not-a-user"), "a terminal of another agency");
        let portal =
            gate().admit(&metadata, Some(&remote_with_names(&[&format!("{CLUSTER}/portal/main")]))).expect("admits");
        assert!(portal.is_of_portal_user() && portal.at_terminal() && portal.certificate().is_none());
        for nobody in [
            format!("{CLUSTER}/node/1"),
            format!("{other}/portal/main"),
            format!("{other}/user/vetting"),
            "nonsense".into(),
        ] {
            assert_eq!(identify(Some(&remote_with_names(&[&nobody]))), Err("not-a-user"), "{nobody}");
        }
        assert_eq!(identify(Some(&remote_with_names(&[]))), Err("not-a-user"));
    }

    #[test]
    fn grpc_timeouts_parse() {
        assert_eq!(timeout("250m"), Some(Duration::from_millis(250)));
        assert_eq!(timeout("3S"), Some(Duration::from_secs(3)));
        for text in ["", "S", "3", "3x", "-1S"] {
            assert_eq!(timeout(text), None, "{text}");
        }
    }
}
