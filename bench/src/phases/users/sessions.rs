//! Sign-in by certificates from the playground's authority.
//!
//! An active user has a certificate and a connection of their own. Idle users sign in by groups that share one
//! certificate and one connection, which saves most handshakes. Their connections then close, and their sessions stay.

use std::net::Ipv4Addr;
use std::ops::Range;

use client::{Client, Config, Credentials};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use model::access::session::banner_digest;
use model::base::ids::to_hex;

use super::{AGENCY, Roster, user_id};
use crate::certificates::Certificates;
use crate::clients::client_without_session;
use crate::cluster::{Cluster, NODES, Node};
use crate::error::BenchError;
use crate::output::note;

/// Users of one shared certificate. A node reads at most 64 names, and searches them on each call.
const GROUP: u32 = 32;
const GROUPS_AT_ONCE: usize = 2 * NODES;
const HANDSHAKES_AT_ONCE: usize = 32;

/// Signs the users of a roster in.
pub struct SignIns<'a> {
    cluster: &'a Cluster,
    roster: Roster,
    certificates: Certificates,
}

impl<'a> SignIns<'a> {
    pub fn new(cluster: &'a Cluster, roster: Roster) -> Result<Self, BenchError> {
        Ok(Self { cluster, roster, certificates: Certificates::of(cluster)? })
    }

    /// A client that connects to `nodes` as the first of `users`, with a certificate that names all of `users`.
    fn client(&self, users: Range<u32>, purpose: &str, nodes: &[Node]) -> Result<Client, BenchError> {
        let first = users.start;
        let files = self.certificates.users(first, users.map(user_id))?;
        let endpoints = Vec::from_iter(nodes.iter().map(|node| node.grpc.clone()));
        let (user, station) = (user_id(first), self.roster.station(first));
        let config = Config::new(endpoints, &user, "CBP", &station, purpose);
        client_without_session(config, first as usize % nodes.len(), files)
    }

    fn core(&self) -> &[Node] {
        &self.cluster.nodes()[..NODES]
    }

    /// Signs in the idle users, who make no calls, and returns the client of one of the first to be signed in.
    pub async fn sign_in_idle(&self) -> Result<Option<Client>, BenchError> {
        let Roster { accounts, active, .. } = self.roster;
        let groups =
            (active..accounts).step_by(GROUP as usize).map(|first| self.group(first..accounts.min(first + GROUP)));
        let (mut groups, mut oldest) = (stream::iter(groups).buffer_unordered(GROUPS_AT_ONCE), None);
        while let Some(clients) = groups.try_next().await? {
            oldest = oldest.or(clients.into_iter().next());
        }
        Ok(oldest)
    }

    async fn group(&self, users: Range<u32>) -> Result<Vec<Client>, BenchError> {
        let shared = self.client(users.clone(), "primary", self.core())?;
        let each = users.map(async |number| {
            let (user, port) = (user_id(number), self.roster.station(number));
            let who = Credentials::User { user: &user, agency: AGENCY, port: &port, purpose: "primary", session: None };
            sign_in(shared.acting_for(who, Ipv4Addr::LOCALHOST.into())?).await
        });
        try_join_all(each).await
    }

    /// Signs in the active users at the core nodes, each for a purpose. Returns their clients, by number.
    pub async fn sign_in_active(&self, purpose: fn(u32) -> &'static str) -> Result<Vec<Client>, BenchError> {
        self.sign_in_at(self.core(), 0..self.roster.active, purpose).await
    }

    /// The same for some users at some nodes.
    pub async fn sign_in_at(
        &self,
        nodes: &[Node],
        users: impl Iterator<Item = u32>,
        purpose: fn(u32) -> &'static str,
    ) -> Result<Vec<Client>, BenchError> {
        let each = users.map(async |number| sign_in(self.client(number..number + 1, purpose(number), nodes)?).await);
        stream::iter(each).buffered(HANDSHAKES_AT_ONCE).try_collect().await
    }
}

/// Tries twice, because a log-on whose answer came too late cannot be repeated under its request id.
async fn sign_in(client: Client) -> Result<Client, BenchError> {
    let banner = to_hex(&banner_digest());
    if let Err(error) = client.log_on(&banner, None).await {
        note(format!("{} signs in again after: {error}", client.config().user));
        client.log_on(&banner, None).await?;
    }
    Ok(client)
}
