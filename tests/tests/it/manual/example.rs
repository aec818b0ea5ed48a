//! The program of `docs/start/tutorials/rust.md`.

use std::error::Error;
use std::fs::File;
use std::io::{Read, Write};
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

fn connect(playground: &Path) -> Result<Client, Box<dyn Error>> {
    let context: serde_json::Value = serde_json::from_reader(File::open(playground.join("context.json"))?)?;
    let endpoints: Vec<String> = serde_json::from_value(context["endpoints"].clone())?;
    let files = Files {
        certificate: playground.join("pki/user-officer.pem"),
        key: playground.join("pki/user-officer.key"),
        authorities: playground.join("pki/ca.pem"),
        revoked: Vec::new(),
    };
    let settings = Settings { files, look_every: Duration::from_secs(60), clock: Arc::new(System) };
    let network = Secured::over(Arc::new(Tcp), settings)?;
    let config = Config::new(endpoints, "officer", "CBP", "2404", "primary");
    Ok(Client::connect(config, Arc::new(network), Arc::new(System), Arc::new(System))?)
}

async fn create_lookout(client: &Client, out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let lookout = v1::Lookout {
        subject: "person".into(),
        names: vec![v1::Name { kind: "primary".into(), full: "Ivan Petrov".into(), ..Default::default() }],
        action: "refer".into(),
        reason: "warrant 17/2025".into(),
        ..Default::default()
    };
    let request_id = client.new_request_id().to_string();
    let request = v1::CreateLookoutRequest { request_id, lookout: Some(lookout), ..Default::default() };
    let first = client.create_lookout(request.clone()).await?;
    let second = client.create_lookout(request).await?;
    writeln!(out, "version {}, created once: {}", second.version, first.id == second.id)?;
    Ok(())
}

async fn screen(client: &Client, name: &str, birth_date: &str) -> String {
    let request = v1::ScreenRequest {
        name: name.into(),
        birth_date: birth_date.into(),
        freshness: "linearizable".into(),
        ..Default::default()
    };
    match client.screen(request).await {
        Ok(answer) if client::Clearance::is_clear(&answer) => "clear".into(),
        Ok(answer) => format!("not clear: {}", answer.advice),
        Err(error) => format!("not checked: {} {}", error.code, error.field.unwrap_or_default()),
    }
}

pub async fn run(playground: &Path, out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let client = connect(playground)?;
    let banner = client.banner().await?;
    writeln!(out, "{}", banner.text)?; // Show it first: logging on accepts it.
    client.log_on(&banner.sha256, None).await?;

    create_lookout(&client, out).await?;
    for (name, birth_date) in [("Iwan Petrow", ""), ("Olga Sorokina", "1985"), ("Ann Lee", "1970-13")] {
        writeln!(out, "{name}: {}", screen(&client, name, birth_date).await)?;
    }
    client.log_off(false).await?;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let playground = std::env::args().nth(1).ok_or("name the playground's directory")?;
    run(Path::new(&playground), &mut std::io::stdout()).await
}
