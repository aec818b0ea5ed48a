//! Sign-in by certificates from the playground's authority.
//!
//! An active user has a certificate and a connection of their own. Idle users sign in by groups that share both, which saves
//! most handshakes. Their connections then close, and their sessions stay.

use std::net::Ipv4Addr;
use std::ops::Range;
use std::path::Path;

use client::{Client, Credentials};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use model::access::session::banner_digest;
use model::base::ids::{ClusterId, UserId, to_hex};
use model::crypto::certificate::CertificateName;
use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, SanType};

use super::shift::Job;
use super::{AGENCY, STATION, user_id};
use crate::clients::client_showing;
use crate::cluster::{Cluster, NODES};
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
    id: ClusterId,
    dir: &'a Path,
    issuer: Issuer<'static, KeyPair>,
    key: KeyPair,
}

impl<'a> Cards<'a> {
    /// Certificates are written to `dir`.
    pub fn new(cluster: &'a Cluster, dir: &'a Path) -> Result<Self, BenchError> {
        let read = |path: &Path| std::fs::read_to_string(path).map_err(|error| BenchError::path(path, error));
        let key = |name: &str| KeyPair::from_pem(&read(&cluster.files_of(name).key)?).map_err(failed);
        let issuer =
            Issuer::from_ca_cert_pem(&read(&cluster.files_of("ca").certificate)?, key("ca")?).map_err(failed)?;
        Ok(Self { cluster, id: cluster.secrets()?.0, dir, issuer, key: key("user-officer")? })
    }

    /// A client of the first of these users, with a certificate that names them all.
    fn client(&self, users: Range<u32>) -> Result<Client, BenchError> {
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
        client_showing(&self.cluster.endpoints(), first as usize, (&user_id(first), Job::of(first).purpose()), files)
    }

    /// Returns the client of the first user to sign in.
    pub async fn sign_in_idle(&self, users: Range<u32>) -> Result<Option<Client>, BenchError> {
        let groups = users.clone().step_by(GROUP as usize).map(|first| self.group(first..users.end.min(first + GROUP)));
        let (mut groups, mut oldest) = (stream::iter(groups).buffer_unordered(GROUPS_AT_ONCE), None);
        while let Some(clients) = groups.try_next().await? {
            oldest = oldest.or(clients.into_iter().next());
        }
        Ok(oldest)
    }

    async fn group(&self, users: Range<u32>) -> Result<Vec<Client>, BenchError> {
        let shared = self.client(users.clone())?;
        let each = users.map(user_id).map(async |user| {
            let who =
                Credentials::User { user: &user, agency: AGENCY, port: STATION, purpose: "primary", session: None };
            sign_in(shared.acting_for(who, Ipv4Addr::LOCALHOST.into())?).await
        });
        try_join_all(each).await
    }

    /// Returns their clients, by number.
    pub async fn sign_in_active(&self, count: u32) -> Result<Vec<Client>, BenchError> {
        let each = (0..count).map(async |number| sign_in(self.client(number..number + 1)?).await);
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
