//! The authority, which issues and renews the certificates of nodes and services. No other kind of process reads the
//! CA's key. It issues nothing that the cluster has not allowed and audited. Everything runs in one task, so that
//! unauthenticated clients can occupy at most one CPU core.

use std::cell::RefCell;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use channel::authority::{Acceptor, Details, RevocationList};
use channel::{Files, Secured, Settings};
use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::{Client, ClientError, Config, Discovery, ErrorKind, Tcp, v1};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::access::admission::Buckets;
use model::base::ids::NodeId;
use model::base::time::{Clock, UnixMillis};
use model::cluster::time::SLEW_MAX_MS;
use model::crypto::certificate::{Bearer, CertificateName};
use rcgen::PublicKey;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use super::grant::{Granted, Grantor, Requests};
use super::peers::{AUTHORITIES_MAX, Peers};
use super::settings::Source;
use super::split_address;
use super::token::{JoinKey, KEY_FILE, Service};
use super::wire::{self, Answer, EXCHANGE, Joined, Request};
use crate::install::ports::{self, Ports};
use crate::pki::Authority;
use crate::pki::requests::{certificates_in, digest_of, key_of, text_of};

const CONNECTIONS_MAX: usize = 256;
/// The deadline for the handshake and the request. Together with the connection rate limit, it keeps one address from
/// occupying all `CONNECTIONS_MAX` connections.
const REQUEST_DEADLINE: Duration = Duration::from_secs(5);
/// The maximum number of addresses or names that one rate limiter tracks.
const LIMITER_KEYS_MAX: usize = 10_000;
/// The longest pause between checks of the authority's own certificate, and between refused announcements.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(1);
/// The authority replaces its own certificate this often, and announces itself again.
const REFRESH_MS: u64 = 24 * 60 * 60 * 1_000;

/// The rate limiters. Each allows a burst, and then one more request per interval.
struct Limits {
    connections: Buckets<IpAddr>,
    joins: Buckets<IpAddr>,
    /// Join attempts from all addresses together, limited because each one writes an audit event.
    all_joins: Buckets<()>,
    /// Renewal requests, by the certificate's name.
    renewals: Buckets<String>,
    /// Renewed certificates by name, and a joiner's services by its address; limited because each adds to the ledger.
    certificates: Buckets<String>,
}

impl Limits {
    fn new() -> Self {
        const MILLISECOND: u64 = 1_000_000;
        Self {
            connections: Buckets::each(50 * MILLISECOND, 100, LIMITER_KEYS_MAX),
            joins: Buckets::each(3_000 * MILLISECOND, 20, LIMITER_KEYS_MAX),
            all_joins: Buckets::each(200 * MILLISECOND, 100, 1),
            renewals: Buckets::each(10_000 * MILLISECOND, 10, LIMITER_KEYS_MAX),
            certificates: Buckets::each(3_600_000 * MILLISECOND, 10, LIMITER_KEYS_MAX),
        }
    }
}

pub(crate) struct Server {
    dir: PathBuf,
    source: Source,
    announcement: v1::JoinAuthority,
    peers: Peers,
    client: Client,
    entropy: SystemEntropy,
    acceptor: RefCell<Acceptor>,
    limits: RefCell<Limits>,
    /// Serialises joins, so that each sees the node ids that earlier joins were given.
    joining: tokio::sync::Mutex<()>,
    started: Instant,
}

impl Server {
    /// `address` is where clients reach the authority. Fails if a file that a join needs is unreadable.
    pub(crate) fn open(dir: &Path, address: String, nodes: Vec<String>, source: Source) -> Result<Self, CliError> {
        let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
        let authority = Authority::open(dir)?;
        source.read()?;
        JoinKey::provide(dir, &entropy)?;
        let (identity, acceptor) = new_identity(&authority, [SystemClock.now(); 2], &entropy)?;
        let (authorities, revoked) = (authority.certificate(), vec![authority.list()]);
        let ca_sha256 = certificates_in(&authorities)?[0].sha256;
        let files = Files { certificate: identity.clone(), key: identity, authorities, revoked };
        let network =
            Secured::over(Arc::new(Tcp), Settings { files, look_every: CHECK_INTERVAL, clock: Arc::new(SystemClock) });
        let network = network.map_err(|error| CliError::Failed(error.to_string()))?;
        let Bearer::Service(agency, system) = CertificateName::authority(authority.ledger().cluster)?.bearer else {
            return Err(CliError::Failed("the authority's name is not that of a system".into()));
        };
        let config = Config::new(nodes, system.as_str(), agency.as_str(), "none", "administration");
        let client = Client::connect(config, Arc::new(network), Arc::new(SystemClock), Arc::new(entropy))?;
        let members = dir.join(crate::install::site::MEMBERS);
        crate::install::site::share_members(&members, &client.config().endpoints);
        let client = client.with_discovery(Discovery::SavedIn(members));
        tokio::spawn(client.keep_learning());
        if std::env::var_os(crate::discovery::BESIDE_NODE).is_some() {
            crate::discovery::announce(&client);
        }
        Ok(Self {
            dir: dir.to_path_buf(),
            source,
            peers: Peers::open(dir, address.clone(), ca_sha256),
            announcement: v1::JoinAuthority { address, ca_sha256: ca_sha256.to_vec() },
            client,
            entropy,
            acceptor: RefCell::new(acceptor),
            limits: RefCell::new(Limits::new()),
            joining: tokio::sync::Mutex::new(()),
            started: Instant::now(),
        })
    }

    /// Never returns.
    pub(crate) async fn serve(&self, listener: TcpListener) {
        tokio::join!(self.keep_accepting(listener), self.keep_announced(), self.peers.keep_pulling());
    }

    async fn keep_accepting(&self, listener: TcpListener) {
        let mut open = FuturesUnordered::new();
        loop {
            let has_room = open.len() < CONNECTIONS_MAX;
            let accepted = tokio::select! {
                accepted = listener.accept(), if has_room => accepted,
                Some(()) = open.next() => continue,
            };
            match accepted {
                Ok((stream, peer)) => {
                    let from = peer.ip().to_canonical();
                    if self.limits.borrow_mut().connections.take(&from, self.now(), 0).is_ok() {
                        open.push(self.serve_connection(stream, from));
                    }
                }
                Err(error) => {
                    note(format!("cannot accept a connection: {error}"));
                    sleep(RETRY).await;
                }
            }
        }
    }

    async fn keep_announced(&self) {
        let (mut issued_at, mut is_announced, mut last_fault) = ([SystemClock.now(); 2], false, String::new());
        let mut pause = RETRY;
        loop {
            let outcome = self.refresh(&mut issued_at, &mut is_announced).await;
            let is_unavailable =
                matches!(&outcome, Err(CliError::Client(error)) if error.kind == ErrorKind::Unavailable);
            let fault = outcome.err().map(|error| error.to_string()).unwrap_or_default();
            if !fault.is_empty() && fault != last_fault {
                note(format!("warning: the authority cannot announce itself to the cluster: {fault}"));
            }
            last_fault = fault;
            // The authority that has stopped answering may be the one that the cluster names.
            let has_lost_peer = timeout(pause, self.peers.loss()).await.is_ok();
            is_announced &= !has_lost_peer;
            // Back off after a refusal, since each one is audited.
            pause = if is_unavailable || has_lost_peer { RETRY } else { (pause * 2).min(CHECK_INTERVAL) };
        }
    }

    /// Reissues the authority's own certificate if due, and announces the authority. `issued_at` holds the local and
    /// the cluster's time of the last issue.
    async fn refresh(&self, issued_at: &mut [UnixMillis; 2], is_announced: &mut bool) -> Result<(), CliError> {
        let clocks = || [SystemClock.now(), self.client.cluster_time()];
        // Renewal is also due if the time went back, since the certificate is then not valid yet.
        let has_moved =
            |(then, now): (UnixMillis, UnixMillis)| now.since(then) >= REFRESH_MS || then.since(now) > SLEW_MAX_MS;
        let is_due = |now: [UnixMillis; 2]| issued_at.iter().copied().zip(now).any(has_moved);
        if is_due(clocks()) {
            // This machine's clock may have stepped. Any response carries the cluster's time; without one, the local
            // clock is used.
            drop(self.client.join_authority().await);
        }
        let now = clocks();
        if is_due(now) {
            let (_, acceptor) = new_identity(&Authority::open(&self.dir)?, now, &self.entropy)?;
            self.acceptor.replace(acceptor);
            (*issued_at, *is_announced) = (now, false);
        }
        if !*is_announced {
            self.announce().await?;
            *is_announced = true;
        }
        Ok(())
    }

    /// The cluster names one authority to its clients. This one takes that place, unless another one that answers has it.
    async fn announce(&self) -> Result<(), CliError> {
        let named = self.client.join_authority().await?;
        if named.ca_sha256 == self.announcement.ca_sha256 && named.address != self.announcement.address {
            self.peers.add(&named.address);
            if self.peers.pull(&named.address).await {
                return Ok(());
            }
        }
        self.client.announce_authority(self.announcement.clone()).await?;
        Ok(())
    }

    /// Serves one connection. Those that fail before their request are not logged, since anyone can open one.
    async fn serve_connection(&self, stream: TcpStream, from: IpAddr) {
        let acceptor = self.acceptor.borrow().clone();
        let read_request = async {
            stream.set_nodelay(true)?;
            let (mut connection, client_certificate) = acceptor.accept(stream).await?;
            let bytes_max = self.peers.request_bytes_max(client_certificate.as_ref());
            let request = wire::receive::<Request>(&mut connection, bytes_max).await;
            Ok::<_, std::io::Error>((connection, client_certificate, request))
        };
        let Ok(Ok((mut connection, client_certificate, request))) = timeout(REQUEST_DEADLINE, read_request).await
        else {
            return;
        };
        let reply = async {
            let answer = match request {
                Ok(request) => self.answer(request, client_certificate, from).await,
                Err(error) => Err(wire::refused(format!("the authority cannot read the request: {error}"))),
            };
            let answer = answer.unwrap_or_else(|error| match wire::is_refusal(&error) {
                true => Answer::Refused { text: error.to_string() },
                false => Answer::Failed { text: error.to_string() },
            });
            // A client that reads slowly may hold its connection no longer than one that sends slowly.
            timeout(REQUEST_DEADLINE, wire::send(&mut connection, &answer)).await
        };
        // The client repeats a request whose answer is lost.
        let _ = timeout(EXCHANGE, reply).await;
    }

    async fn answer(
        &self,
        request: Request,
        client_certificate: Option<Details>,
        from: IpAddr,
    ) -> Result<Answer, CliError> {
        match request {
            Request::Join { secret, request, free_ports, services } => {
                self.limit(|limits, now| limits.joins.take(&from, now, 0))?;
                self.limit(|limits, now| limits.all_joins.take(&(), now, 0))?;
                let joined = self.join(&secret, &proved_key(&request)?, from, free_ports, services).await;
                match &joined {
                    Ok(joined) => note(format!("issued the certificate of node {} at {}", joined.node, joined.address)),
                    Err(error) => note(format!("no certificate for a joiner at {from}: {error}")),
                }
                Ok(Answer::Joined(Box::new(joined?)))
            }
            Request::Renew { request } => {
                let present = client_certificate
                    .ok_or_else(|| wire::refused("a renewal needs the present certificate".into()))?;
                let name = present.names.join(" ");
                self.limit(|limits, now| limits.renewals.take(&name, now, 0))?;
                let renewed = self.renew(&present, &proved_key(&request)?).await;
                match &renewed {
                    Ok(_) => note(format!("renewed {name} for {from}")),
                    Err(error) => note(format!("no renewal of {name} for {from}: {error}")),
                }
                Ok(Answer::Renewed { certificate: renewed? })
            }
            Request::List { number, sha256 } => {
                let list = text_of(&self.dir.join("revoked.pem"))?;
                let is_known = RevocationList::only_in(&list).is_some_and(|list| {
                    list.number == number && sha256.is_none_or(|held| held == wire::digest_of_list(&list))
                });
                Ok(Answer::List { list: (!is_known).then_some(list), authorities: self.peers.addresses() })
            }
            Request::Ledger { from, sha256 } => self.peers.answer(client_certificate.as_ref(), &from, sha256),
            Request::Merge { shared } => self.peers.merge(client_certificate.as_ref(), shared),
        }
    }

    async fn join(
        &self,
        secret: &[u8; 32],
        key: &PublicKey,
        from: IpAddr,
        free_ports: Vec<u16>,
        services: Option<Requests>,
    ) -> Result<Joined, CliError> {
        let _turn = self.joining.lock().await;
        // The caller is not authenticated yet, so errors must reveal nothing about this machine's files.
        let read = || -> Result<_, CliError> {
            Ok((Authority::open(&self.dir)?, self.source.read()?, JoinKey::read(&self.dir.join(KEY_FILE))?))
        };
        let (mut authority, inherited, join_key) = read().map_err(|error| {
            note(format!("error: {error}"));
            CliError::Failed("it cannot read its files; see its log".into())
        })?;
        let request = v1::RedeemJoinTokenRequest {
            token_sha256: join_key.digest(secret),
            key_sha256: digest_of(key).to_vec(),
            source: from.to_string(),
            free_ports: free_ports.into_iter().map(u32::from).collect(),
            highest_node: authority.highest_node(),
        };
        let redeemed = match Service::allowed_by(secret).contains(&Service::Authority) {
            true => self.client.redeem_join_token_with_ca_key(request).await,
            false => self.client.redeem_join_token(request).await,
        };
        let v1::RedeemJoinTokenResponse { node, address, site, members } = redeemed.map_err(cluster_error)?;
        let (host, _) = split_address(&address).ok_or_else(wire::unexpected)?;
        let certificate =
            authority.certify_joiner(NodeId(node), host, key, self.client.cluster_time(), &self.entropy)?;
        let v1::JoinSite { region, zone, port } = site.unwrap_or_default();
        let (ca, revoked) = (text_of(&authority.certificate())?, text_of(&authority.list())?);
        let granted = match services {
            Some(requests) => self.grant(&mut authority, Service::allowed_by(secret), &address, &port, &requests)?,
            None => Granted::default(),
        };
        let authorities = self.peers.addresses();
        Ok(Joined {
            node,
            address,
            region,
            zone,
            port,
            members,
            certificate,
            ca,
            revoked,
            inherited,
            granted,
            authorities,
        })
    }

    /// The services of the joiner whose node has this address and this port of entry.
    fn grant(
        &self,
        authority: &mut Authority,
        mut allowed: Vec<Service>,
        node: &str,
        port: &str,
        requests: &Requests,
    ) -> Result<Granted, CliError> {
        let Some(installation) = self.source.installation()?.filter(|_| !allowed.is_empty()) else {
            return Ok(Granted::default());
        };
        // A joiner can repeat its request until it is admitted.
        self.limit(|limits, now| limits.certificates.take(&node.to_string(), now, 0))?;
        let (host, api_port) = split_address(node).ok_or_else(wire::unexpected)?;
        let peer = ports::address(host, Ports::starting_at(api_port).authority);
        let is_full = port.is_empty() && allowed.contains(&Service::Authority) && !self.peers.has_room_for(&peer);
        allowed.retain(|service| !is_full || *service != Service::Authority);
        let (dir, now) = (self.dir.as_path(), self.client.cluster_time());
        let grantor = Grantor { installation: &installation, dir, authority, now, entropy: &self.entropy };
        let mut granted = grantor.grant(&allowed, port, requests);
        if is_full {
            granted.warnings.push(format!("this node gets no [authority]: the cluster has {AUTHORITIES_MAX} already"));
        }
        if granted.authority.is_some() {
            note(format!("gave the CA's key to the node at {node}"));
            self.peers.add(&peer);
        }
        Ok(granted)
    }

    async fn renew(&self, present: &Details, key: &PublicKey) -> Result<String, CliError> {
        let mut authority = Authority::open(&self.dir)?;
        let name = match authority.holder_of(present) {
            Ok(name) => name.to_string(),
            Err(CliError::Failed(text)) => return Err(wire::refused(text)),
            Err(error) => return Err(error),
        };
        let request = v1::AllowRenewalRequest { name: name.clone(), serial: present.serial.clone() };
        self.client.allow_renewal(request).await.map_err(cluster_error)?;
        self.limit(|limits, now| limits.certificates.take(&name, now, 0))?;
        // A certificate dated by this machine's wrong clock would lock its holder out.
        authority.renew(present, key, self.client.cluster_time(), &self.entropy)
    }

    fn limit(&self, take: impl FnOnce(&mut Limits, u64) -> Result<u64, u64>) -> Result<(), CliError> {
        let outcome = take(&mut self.limits.borrow_mut(), self.now());
        let seconds = |wait: u64| wait.div_ceil(1_000_000_000);
        outcome
            .map(drop)
            .map_err(|wait| CliError::Failed(format!("too many requests; try again in {} s", seconds(wait))))
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }
}

fn new_identity(
    authority: &Authority,
    clocks: [UnixMillis; 2],
    entropy: &SystemEntropy,
) -> Result<(PathBuf, Acceptor), CliError> {
    let identity = authority.issue_own(clocks, entropy)?;
    let acceptor = Acceptor::read(&identity, &authority.certificate());
    Ok((identity, acceptor.map_err(|error| CliError::Failed(error.to_string()))?))
}

fn proved_key(request: &str) -> Result<PublicKey, CliError> {
    key_of(request)
        .ok_or_else(|| wire::refused("the certificate request is malformed, or its signature is wrong".into()))
}

/// Converts an error from the cluster. Only an invalid request is known to have changed nothing.
fn cluster_error(error: ClientError) -> CliError {
    match error.kind {
        ErrorKind::Invalid => wire::refused(error.to_string()),
        _ => CliError::Failed(format!("the cluster did not decide: {error}")),
    }
}
