//! Sign-in by certificates from the playground's authority.
//!
//! An active user has a certificate and a connection of their own. Idle users sign in by groups that share both, which saves
//! most handshakes. Their connections then close, and their sessions stay.

use std::net::Ipv4Addr;
use std::ops::Range;
use std::path::{Path, PathBuf};

use client::{Client, Credentials};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use model::access::session::banner_digest;
use model::base::ids::{ClusterId, UserId, to_hex};
use model::crypto::certificate::CertificateName;
use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, SanType};

use super::{AGENCY, Roster, user_id};
use crate::clients::client_showing;
use crate::cluster::{Cluster, NODES, Node};
use crate::error::BenchError;
use crate::output::note;

/// Users of one shared certificate. A node reads at most 64 names, and searches them on each call.
const GROUP: u32 = 32;
const GROUPS_AT_ONCE: usize = 2 * NODES;
const HANDSHAKES_AT_ONCE: usize = 32;

fn failed(error: impl ToString) -> BenchError {
    BenchError::read("a user's certificate", error)
}

/// Issues certificates, all for one key, and signs their holders in.
pub struct Cards<'a> {
    cluster: &'a Cluster,
    roster: Roster,
    id: ClusterId,
    dir: PathBuf,
    issuer: Issuer<'static, KeyPair>,
    key: KeyPair,
}

impl<'a> Cards<'a> {
    /// Certificates are written to a folder of the cluster's directory.
    pub fn new(cluster: &'a Cluster, roster: Roster) -> Result<Self, BenchError> {
        let read = |path: &Path| std::fs::read_to_string(path).map_err(|error| BenchError::path(path, error));
        let key = |name: &str| KeyPair::from_pem(&read(&cluster.files_of(name).key)?).map_err(failed);
        let issuer =
            Issuer::from_ca_cert_pem(&read(&cluster.files_of("ca").certificate)?, key("ca")?).map_err(failed)?;
        let dir = cluster.dir().join("cards");
        std::fs::create_dir_all(&dir).map_err(|error| BenchError::path(&dir, error))?;
        Ok(Self { cluster, roster, id: cluster.secrets()?.0, dir, issuer, key: key("user-officer")? })
    }

    /// A client of the first of these users at some nodes, with a certificate that names them all.
    fn client(&self, users: Range<u32>, purpose: &str, nodes: &[Node]) -> Result<Client, BenchError> {
        let (first, mut params) = (users.start, CertificateParams::default());
        params.serial_number = Some((u64::from(first) + 1).into());
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        for user in users.map(user_id) {
            let name = CertificateName::user(self.id, UserId::new(&user).map_err(failed)?);
            params.subject_alt_names.push(SanType::URI(name.to_string().try_into().map_err(failed)?));
        }
        let pem = params.signed_by(&self.key, &self.issuer).map_err(failed)?.pem();
        let certificate = self.dir.join(format!("{first}.pem"));
        std::fs::write(&certificate, pem).map_err(|error| BenchError::path(&certificate, error))?;
        let files = channel::Files { certificate, ..self.cluster.files_of("user-officer") };
        let endpoints = Vec::from_iter(nodes.iter().map(|node| node.grpc.clone()));
        client_showing(&endpoints, first as usize, (&user_id(first), &self.roster.station(first), purpose), files)
    }

    fn core(&self) -> &[Node] {
        &self.cluster.nodes()[..NODES]
    }

    /// Signs in the users who do not work, and returns the client of the first.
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
