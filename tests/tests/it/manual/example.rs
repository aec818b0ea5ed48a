//! The example of `docs/integrate/grpc-and-rust.md`.

use std::error::Error;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use channel::{Files, Secured, Settings};
use client::{Client, Config, Tcp, v1};
use model::base::time::{Clock, Entropy, UnixMillis};

struct System;

impl Clock for System {
    fn now(&self) -> UnixMillis {
        UnixMillis(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64)
    }
}

impl Entropy for System {
    fn fill(&self, bytes: &mut [u8]) {
        File::open("/dev/urandom").and_then(|mut file| file.read_exact(bytes)).expect("random bytes");
    }
}

/// Logs on as the playground's officer.
pub async fn connect(endpoints: Vec<String>, pki: &Path) -> Result<Client, Box<dyn Error>> {
    let files = Files {
        certificate: pki.join("user-officer.pem"),
        key: pki.join("user-officer.key"),
        authorities: pki.join("ca.pem"),
        revoked: Vec::new(),
    };
    let settings = Settings { files, look_every: Duration::from_secs(60), clock: Arc::new(System) };
    let network = Secured::over(Arc::new(Tcp), settings)?;
    let config = Config::new(endpoints, "officer", "CBP", "2404", "primary");
    let client = Client::connect(config, Arc::new(network), Arc::new(System), Arc::new(System))?;

    // Show `banner.text` to the user first: logging on accepts it.
    let banner = client.banner().await?;
    client.log_on(&banner.sha256, None).await?;
    Ok(client)
}

/// An answer without hits can be incomplete, so only the advice `go` clears a traveller.
pub async fn is_clear(client: &Client, name: &str) -> Result<bool, Box<dyn Error>> {
    let answer = client.screen(v1::ScreenRequest { name: name.into(), ..Default::default() }).await?;
    Ok(answer.advice == "go")
}
