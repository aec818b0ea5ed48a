//! Join tokens, and the cluster's part in issuing certificates (decision 111). An operator creates a token, the
//! certificate authority redeems it for a new node (a joiner), and [`Admitter`] then adds that node.

mod admit;
mod rules;
mod state;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::people::AccountState;
use model::access::team::REFRESH_USER;
use model::audit::event::{EventKind, Verdict};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, NodeId, check_code, to_hex};
use model::cluster::feature::Feature;
use model::crypto::certificate::{Bearer, CertificateName};
use node_core::audit::Released;
use node_core::gate::{Admitted, Gate, Need};
use node_core::records::entries::{Batch, CHANGES_MAX, Entries, Entry, Expect};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::runtime::topology::NO_PORT;
use node_core::services::requests::terms::{number, stated};
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::operations::Operations;
use proto::v1 as message;
use raft::groups::Groups;

pub(crate) use self::admit::Admitter;
use self::rules::{ClusterState, Redemption, check_host, redeem};
use self::state::{
    AUTHORITY, Authority, KEPT_MS, LAST_NODE, Site, Token, Use, joiner_key, joiners, last_recovery, settings, tokens,
    work,
};
use crate::cluster::ClusterService;

/// How long a joiner may take to answer a probe.
const PROBE: Duration = Duration::from_secs(1);
/// How long to wait for the certificate authority to announce itself, since it may have been started together with the
/// node.
const ANNOUNCE_WAIT: Duration = Duration::from_secs(3);
const VALID_SECONDS_MAX: u32 = 24 * 60 * 60;
const ADDRESS_BYTES_MAX: usize = 261;

const NO_AUTHORITY: &str = "no authority has announced itself to this cluster. If portcullis.toml has an [authority] \
    section, start it. With your own CA, issue the node's certificate there, copy the root key file, start the node with \
    --join, and run `portcullis cluster placement apply --add ADDRESS`";

/// Serves join tokens and the authority.
pub struct JoiningService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) entries: Entries,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) operations: Arc<Operations>,
    pub(crate) cluster: Arc<ClusterService>,
}

rpcs! { joining_server::Joining for JoiningService, |service, admitted, call, it| {
    create_token as CREATE: Call::new("join_create_token", EventKind::Administration, Function::ClusterAdministration),
        audit [
            "token" = label(&it.token_sha256),
            "valid_seconds" = number(it.valid_seconds),
            "port" = it.site.as_ref().map(|site| site.port.clone()).unwrap_or_default(),
            "host" = it.host.clone(),
        ]
        => service.store_token(admitted, it).await;
    list as LIST: Call { name: "join_list", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.list_joins(admitted).await;
    cancel as CANCEL: Call::new("join_cancel", EventKind::Administration, Function::ClusterAdministration),
        audit ["node" = number(it.node)]
        => service.cancel_join(admitted, it).await;
    get_authority as GET_AUTHORITY:
        Call { name: "join_get_authority", kind: EventKind::Administration, need: Need::Identity },
        audit []
        => service.name_authority(admitted).await;
    announce as ANNOUNCE: Call { name: "join_announce", kind: EventKind::Administration, need: Need::Identity },
        audit ["address" = it.address.clone()]
        => service.store_authority(admitted, it).await;
    redeem as REDEEM: Call { name: "join_redeem", kind: EventKind::Administration, need: Need::Identity },
        audit ["token" = label(&it.token_sha256), "source" = it.source.clone()]
        => service.redeem_token(admitted, it).await;
    redeem_with_ca_key: REDEEM,
        audit ["token" = label(&it.token_sha256), "source" = it.source.clone(), "ca_key" = "allowed".into()]
        => service.redeem_token(admitted, it).await;
    allow_renewal as RENEW: Call { name: "join_allow_renewal", kind: EventKind::Administration, need: Need::Identity },
        audit ["certificate" = it.name.clone(), "serial" = it.serial.clone()]
        => service.judge_renewal(admitted, it).await;
} }

impl JoiningService {
    async fn store_token(
        &self,
        admitted: &Admitted,
        request: message::CreateJoinTokenRequest,
    ) -> Result<Released<message::JoinTokenResponse>, ApiError> {
        let key = to_hex(digest("token_sha256", &request.token_sha256)?);
        if !(1..=VALID_SECONDS_MAX).contains(&request.valid_seconds) {
            return Err(Invalid::new("valid_seconds", format!("must be 1 to {VALID_SECONDS_MAX}")).into());
        }
        let site = site_from(request.site.unwrap_or_default())?;
        if !request.host.is_empty() {
            check_host("host", &request.host)?;
        }
        let expires = admitted.at.after(u64::from(request.valid_seconds) * 1_000);
        let recovery = self.shards.directory(admitted, last_recovery).await?;
        let token =
            Token { expires, epoch: self.groups.router().epoch(), recovery, site, host: request.host, used: None };
        let response = self.operations.administer(CREATE, admitted, self.put_token(admitted, &key, &token)).await?;
        Ok(Released::without_record_data(response))
    }

    async fn put_token(
        &self,
        admitted: &Admitted,
        key: &str,
        token: &Token,
    ) -> Result<message::JoinTokenResponse, ApiError> {
        // Below the feature level of join tokens, the node that must admit the joiner may run a release that cannot.
        let level = self.shards.directory(admitted, |state| state.level()).await?;
        if !level.has(Feature::JoinTokens) {
            let text = format!(
                "join tokens need feature level {}, and the cluster is at {level}: run `portcullis cluster upgrade \
                 raise`, or start the node with --join and run `portcullis cluster placement apply --add ADDRESS`",
                Feature::JoinTokens.level()
            );
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        self.entries.catch_up(settings(), admitted.left()?).await?;
        if self.authority().await?.is_none() {
            self.entries.changed(settings(), 0, ANNOUNCE_WAIT.min(admitted.left()? / 2)).await;
        }
        let authority = self.authority().await?.ok_or_else(|| Refusal::new(RefusalCode::WrongState, NO_AUTHORITY))?;
        let expires = match self.entries.get(tokens(), key).await? {
            Some(stored) => stored.json::<Token>()?.expires,
            None => {
                let mut batch = Batch::default();
                batch.put_json(tokens(), key, Expect::Absent, token, Some(token.expires.after(KEPT_MS)))?;
                self.entries.write(batch, None, admitted.left()?).await?;
                token.expires
            }
        };
        Ok(message::JoinTokenResponse { authority: Some(authority.into()), expires_at: expires.rfc3339_seconds() })
    }

    async fn list_joins(&self, admitted: &Admitted) -> Result<Released<message::JoinsResponse>, ApiError> {
        self.entries.catch_up(work(), admitted.left()?).await?;
        let (joiners, mut probes) = (joiners(&self.entries).await?, Vec::new());
        for joiner in &joiners {
            probes.push(self.obstacle(joiner));
        }
        let (obstacles, mut nodes) = (join_all(probes).await, Vec::new());
        for (joiner, obstacle) in joiners.into_iter().zip(obstacles) {
            nodes.push(message::JoiningNode {
                node: joiner.node.0,
                address: joiner.address,
                site: Some(joiner.site.into()),
                waits: obstacle.unwrap_or_default(),
                expires_at: joiner.expires.rfc3339_seconds(),
            });
        }
        let unused_tokens = self.unused_tokens(admitted).await?.len() as u32;
        let authority = self.authority().await?.map(message::JoinAuthority::from);
        self.operations.note(LIST, admitted, Verdict::Answered, None).await?;
        Ok(Released::without_record_data(message::JoinsResponse { nodes, unused_tokens, authority }))
    }

    async fn cancel_join(
        &self,
        admitted: &Admitted,
        request: message::CancelJoinRequest,
    ) -> Result<Released<message::CancelJoinResponse>, ApiError> {
        self.entries.catch_up(work(), admitted.left()?).await?;
        let (collection, found) = match request.node {
            0 => (tokens(), self.unused_tokens(admitted).await?),
            node => (work(), Vec::from_iter(self.entries.get(work(), &joiner_key(NodeId(node))).await?)),
        };
        let delete = async {
            for part in found.chunks(CHANGES_MAX) {
                let mut batch = Batch::default();
                // The version check fails the call if a token is redeemed meanwhile, so that the operator is not told
                // that it was cancelled.
                part.iter().for_each(|entry| batch.delete(collection, &entry.key, Expect::Version(entry.version)));
                self.entries.write(batch, None, admitted.left()?).await?;
            }
            Ok::<_, ApiError>(())
        };
        match found.is_empty() {
            true => self.operations.note(CANCEL, admitted, Verdict::Unchanged, None).await?,
            false => self.operations.administer(CANCEL, admitted, delete).await?,
        }
        Ok(Released::without_record_data(message::CancelJoinResponse { cancelled: found.len() as u32 }))
    }

    async fn name_authority(&self, admitted: &Admitted) -> Result<Released<message::JoinAuthority>, ApiError> {
        self.entries.catch_up(settings(), admitted.left()?).await?;
        let authority = self.authority().await?.map(message::JoinAuthority::from).unwrap_or_default();
        self.operations.note(GET_AUTHORITY, admitted, Verdict::Answered, None).await?;
        Ok(Released::without_record_data(authority))
    }

    async fn store_authority(
        &self,
        admitted: &Admitted,
        request: message::JoinAuthority,
    ) -> Result<Released<message::JoinAuthority>, ApiError> {
        self.require_authority(admitted)?;
        digest("ca_sha256", &request.ca_sha256)?;
        let address = &request.address;
        let parts = address.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
        let Some((host, _)) = parts.filter(|_| address.len() <= ADDRESS_BYTES_MAX) else {
            return Err(Invalid::new("address", "expected HOST:PORT".into()).into());
        };
        check_host("address", host.trim_matches(['[', ']']))?;
        let authority = Authority { address: request.address, ca_sha256: request.ca_sha256 };
        self.entries.catch_up(settings(), admitted.left()?).await?;
        if self.authority().await?.as_ref() == Some(&authority) {
            self.operations.note(ANNOUNCE, admitted, Verdict::Unchanged, None).await?;
        } else {
            let mut batch = Batch::default();
            batch.put_json(settings(), AUTHORITY, Expect::Any, &authority, None)?;
            self.operations.administer(ANNOUNCE, admitted, self.entries.write(batch, None, admitted.left()?)).await?;
        }
        Ok(Released::without_record_data(message::JoinAuthority::from(authority)))
    }

    async fn redeem_token(
        &self,
        admitted: &Admitted,
        request: message::RedeemJoinTokenRequest,
    ) -> Result<Released<message::RedeemJoinTokenResponse>, ApiError> {
        self.require_authority(admitted)?;
        let key = to_hex(digest("token_sha256", &request.token_sha256)?);
        digest("key_sha256", &request.key_sha256)?;
        self.entries.catch_up(tokens(), admitted.left()?).await?;
        // Every redemption expects this entry's version, so two cannot take one id or address.
        let last = self.entries.get(settings(), LAST_NODE).await?;
        let stored = self.entries.get(tokens(), &key).await?;
        let token = stored.as_ref().map(Entry::json::<Token>).transpose()?;
        // Read before the members: a joiner is deleted only after it has become a member.
        let joiners = joiners(&self.entries).await?;
        let known = self.shards.directory(admitted, |state| state.nodes()).await?;
        let last_issued_id = last.as_ref().map(Entry::json::<NodeId>).transpose()?.unwrap_or_default();
        // Read this after the token: the directory records a recovery before the recovered group serves reads again, so
        // a token read from a recovered group is always compared with that recovery.
        let recovery = self.shards.directory(admitted, last_recovery).await?;
        let cluster_state = ClusterState {
            now: admitted.at,
            epoch: self.groups.router().epoch(),
            recovery,
            members: self.groups.members()?,
            joiners,
            last_node: known.iter().map(|it| it.node).fold(last_issued_id, NodeId::max),
        };
        let (joiner, unspent) = match redeem(token.as_ref(), &request, &cluster_state)? {
            Redemption::New(joiner) => (joiner, token),
            Redemption::Repeated(joiner) => (joiner, None),
        };
        let mut with_terms = admitted.clone();
        with_terms.terms.extend(stated([("node", joiner.node.to_string()), ("address", joiner.address.clone())]));
        if let Some(token) = unspent {
            let spent = Token { used: Some(Use { key_sha256: request.key_sha256, node: joiner.node }), ..token };
            let mut batch = Batch::default();
            batch.put_json(tokens(), &key, Expect::unchanged(stored.as_ref()), &spent, Some(joiner.expires))?;
            batch.put_json(work(), &joiner_key(joiner.node), Expect::Absent, &joiner, Some(joiner.expires))?;
            batch.put_json(settings(), LAST_NODE, Expect::unchanged(last.as_ref()), &joiner.node, None)?;
            self.operations.administer(REDEEM, &with_terms, self.entries.write(batch, None, admitted.left()?)).await?;
        } else {
            self.operations.note(REDEEM, &with_terms, Verdict::Unchanged, None).await?;
        }
        let status = self.groups.get(GroupId::Directory)?.status();
        let is_core = |node: &&NodeId| known.iter().any(|it| it.node == **node && it.port == NO_PORT);
        let contacts = status.voters.iter().chain(status.learners.iter().filter(is_core));
        let members = contacts.filter_map(|node| status.addresses.get(node).cloned()).collect();
        let (node, address, site) = (joiner.node.0, joiner.address, Some(joiner.site.into()));
        Ok(Released::without_record_data(message::RedeemJoinTokenResponse { node, address, site, members }))
    }

    /// Decides whether a certificate may be renewed. Only those that `init` and `join` issue are, so others expire when
    /// their issuer intended. The cluster checks for removed nodes and users; the authority checks for revocation.
    async fn judge_renewal(
        &self,
        admitted: &Admitted,
        request: message::AllowRenewalRequest,
    ) -> Result<Released<message::AllowRenewalResponse>, ApiError> {
        const BY_HAND: &str = "the holder of the CA issues another with `portcullis key pki rotate`";
        self.require_authority(admitted)?;
        let name: CertificateName = request.name.parse()?;
        let fault = match &name.bearer {
            _ if name.cluster != self.gate.cluster() => Some("it belongs to another cluster".to_string()),
            Bearer::Node(node) => {
                let is_current = self.is_member_or_joiner(admitted, *node).await?;
                (!is_current).then(|| format!("node {node} is not a member of the cluster"))
            }
            Bearer::User(user) => {
                let profile = self.shards.directory(admitted, |state| state.profile(user)).await?;
                let is_administrator = self.shards.directory(admitted, |state| state.is_administrator(user)).await?;
                if !profile.is_some_and(|it| matches!(it.state, AccountState::Active(_))) {
                    Some(format!("{user} has no active account"))
                } else if !is_administrator && user.as_str() != REFRESH_USER {
                    Some(format!("{user} is not an administrator; {BY_HAND}"))
                } else {
                    None
                }
            }
            Bearer::Service(..) | Bearer::Terminal(..) => Some(format!("it is a system's or a terminal's; {BY_HAND}")),
            Bearer::Portal(_) => None,
        };
        if let Some(fault) = fault {
            return Err(Invalid::new("certificate", format!("is not renewed: {fault}")).into());
        }
        self.operations.note(RENEW, admitted, Verdict::Answered, None).await?;
        Ok(Released::without_record_data(message::AllowRenewalResponse {}))
    }

    async fn is_member_or_joiner(&self, admitted: &Admitted, node: NodeId) -> Result<bool, ApiError> {
        self.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        if self.groups.members()?.contains_key(&node) {
            return Ok(true);
        }
        self.entries.catch_up(work(), admitted.left()?).await?;
        Ok(!self.cluster.was_removed(node)? && self.entries.get(work(), &joiner_key(node)).await?.is_some())
    }

    /// Checks that the caller is the certificate authority. It has no account, so it is recognised by its certificate,
    /// which only the holder of a CA's key can issue.
    fn require_authority(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let name = CertificateName::authority(self.gate.cluster())?.to_string();
        if admitted.is_system_with_certificate(&name) { Ok(()) } else { Err(ApiError::denied(Denial::SystemLink)) }
    }

    async fn authority(&self) -> Result<Option<Authority>, ApiError> {
        self.entries.get(settings(), AUTHORITY).await?.map(|entry| entry.json()).transpose()
    }

    async fn unused_tokens(&self, admitted: &Admitted) -> Result<Vec<Entry>, ApiError> {
        let mut unused = Vec::new();
        for entry in self.entries.all(tokens(), "").await? {
            let token: Token = entry.json()?;
            if token.used.is_none() && admitted.at < token.expires {
                unused.push(entry);
            }
        }
        Ok(unused)
    }
}

/// Enough of a token's digest to match its audit events.
fn label(digest: &[u8]) -> String {
    to_hex(&digest[..digest.len().min(4)])
}

fn digest<'a>(field: &str, bytes: &'a [u8]) -> Result<&'a [u8], Invalid> {
    if bytes.len() == 32 { Ok(bytes) } else { Err(Invalid::new(field, "must be 32 bytes".into())) }
}

fn site_from(message::JoinSite { region, zone, port }: message::JoinSite) -> Result<Site, Invalid> {
    for (field, code) in [("region", &region), ("zone", &zone), ("port", &port)] {
        if !code.is_empty() {
            check_code(field, code)?;
        }
    }
    if port == NO_PORT {
        return Err(Invalid::new("port", "leave it out for a core node".into()));
    }
    Ok(Site { region, zone, port })
}
