//! The clients. Each has its own connections, and they start at different nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use channel::{Secured, Settings};
use client::{Client, Config, Network, SessionFile, Tcp};
use model::access::session::banner_digest;
use model::audit::note::SignerKey;
use model::base::ids::to_hex;
use model::base::limits::DEADLINE_DEFAULT_MS;
use model::base::time::{Clock, Entropy, UnixMillis};

use crate::cluster::Cluster;
use crate::error::BenchError;

/// The certificate reload interval, which is longer than any measurement.
const LOOK_EVERY: Duration = Duration::from_secs(600);

/// An officer's client that starts at the node with this number, modulo the node count.
pub fn client(cluster: &Cluster, number: usize) -> Result<Client, BenchError> {
    client_as(cluster, number, ("officer", "primary"))
}

/// An administrator's client.
pub fn administrator(cluster: &Cluster) -> Result<Client, BenchError> {
    client_as(cluster, 0, ("administrator", "administration"))
}

fn client_as(cluster: &Cluster, number: usize, who: (&str, &str)) -> Result<Client, BenchError> {
    client_within(cluster, number, who, Duration::from_millis(DEADLINE_DEFAULT_MS))
}

/// A sample user's client, for a purpose and with a call deadline.
pub fn client_within(
    cluster: &Cluster,
    number: usize,
    who: (&str, &str),
    deadline: Duration,
) -> Result<Client, BenchError> {
    connect(cluster, (cluster.endpoints(), number), who, deadline)
}

/// A sample user's client that knows only these nodes.
pub fn client_at(cluster: &Cluster, endpoints: Vec<String>, who: (&str, &str)) -> Result<Client, BenchError> {
    connect(cluster, (endpoints, 0), who, Duration::from_millis(DEADLINE_DEFAULT_MS))
}

fn connect(
    cluster: &Cluster,
    (endpoints, number): (Vec<String>, usize),
    (user, purpose): (&str, &str),
    deadline: Duration,
) -> Result<Client, BenchError> {
    let entropy = Arc::new(Placed { first: (number % endpoints.len()) as u8, placed: AtomicBool::new(false) });
    let mut config = Config::new(endpoints, user, "CBP", "2404", purpose);
    config.deadline = deadline;
    let Some(files) = cluster.files(user) else {
        return Ok(Client::connect(config, Arc::new(Tcp), Arc::new(WallClock), entropy)?);
    };
    config.acknowledges = Some(to_hex(&banner_digest()));
    let signing_key = cluster.context().with_file_name("signing").join(format!("{user}.key"));
    config.signing_key = std::fs::read_to_string(signing_key).ok().and_then(|text| SignerKey::parse(text.trim()).ok());
    // All clients act as processes of one user, and share that user's session.
    let sessions = SessionFile::beside(cluster.context(), "CBP", user);
    Ok(Client::connect_with(config, network(files)?, Arc::new(WallClock), entropy, Arc::new(sessions))?)
}

/// A network that presents these certificate files.
pub fn network(files: channel::Files) -> Result<Arc<dyn Network>, BenchError> {
    let settings = Settings { files, look_every: LOOK_EVERY, clock: Arc::new(WallClock) };
    let network = Secured::over(Arc::new(Tcp), settings).map_err(|error| BenchError::Cluster(error.to_string()))?;
    Ok(Arc::new(network))
}

/// A client for measuring log-ons. It shares no session, and never starts one by itself.
pub fn log_on_client(
    cluster: &Cluster,
    number: usize,
    user: &str,
    files: channel::Files,
) -> Result<Client, BenchError> {
    connect_anew(&cluster.endpoints(), number, user, files)
}

/// The same with connections of its own.
pub fn connect_anew(
    endpoints: &[String],
    number: usize,
    user: &str,
    files: channel::Files,
) -> Result<Client, BenchError> {
    client_showing(endpoints, number, (user, "2404", "primary"), files)
}

/// The same for any station and purpose.
pub fn client_showing(
    endpoints: &[String],
    number: usize,
    (user, station, purpose): (&str, &str, &str),
    files: channel::Files,
) -> Result<Client, BenchError> {
    let config = Config::new(endpoints.to_vec(), user, "CBP", station, purpose);
    let entropy = Arc::new(Placed { first: (number % endpoints.len()) as u8, placed: AtomicBool::new(false) });
    Ok(Client::connect(config, network(files)?, Arc::new(WallClock), entropy)?)
}

/// The clock of this machine.
pub struct WallClock;

impl Clock for WallClock {
    fn now(&self) -> UnixMillis {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        UnixMillis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }
}

/// System randomness, except for the first draw. A client uses that to choose its first node, and chance would spread a
/// few clients unevenly.
struct Placed {
    first: u8,
    placed: AtomicBool,
}

impl Entropy for Placed {
    fn fill(&self, bytes: &mut [u8]) {
        if !self.placed.swap(true, Ordering::Relaxed) {
            bytes.fill(self.first);
        } else if let Err(error) = getrandom::fill(bytes) {
            panic!("the operating system gives no randomness: {error}");
        }
    }
}
