//! The sections that `init` and `join` write.

use std::path::Path;

use cli_base::error::CliError;

use super::config::{Kind, Section, absolute};
use super::folder::{CA, CERTIFICATE, CONTEXT, KEY, REVOKED, ROOT_KEY, create_private};
use super::keys::EVERY_MINUTES;
use super::ports::{Ports, address, bind_ip, is_loopback};

/// The default backup directory, inside the node's own folder.
pub(crate) const OWN_BACKUP: &str = "node/backup";
pub(super) const REFRESH_MINUTES: u64 = 60;

/// The path of a file in a section's folder.
fn file(kind: Kind, name: &str) -> String {
    format!("{}/{name}", kind.name())
}

fn with_credentials(section: Section) -> Section {
    let kind = section.kind;
    section
        .with("tls-certificate", file(kind, CERTIFICATE))
        .with("tls-key", file(kind, KEY))
        .with("tls-ca", file(kind, CA))
        .with("tls-crl", vec![file(kind, REVOKED)])
}

/// The address to bind for a host and port.
pub(crate) fn bound(host: &str, port: u16) -> String {
    address(&bind_ip(host).to_string(), port)
}

pub(crate) fn node(id: u64, host: &str, ports: &Ports) -> Section {
    let mut node = Section::new(Kind::Node).with("node-id", id).with("listen", address(host, ports.api));
    if !is_loopback(host) {
        node.set("bind", bound(host, ports.api));
    }
    let node = node
        .with("http", address("127.0.0.1", ports.http))
        .with("data-dir", file(Kind::Node, "data"))
        .with("key-file", file(Kind::Node, ROOT_KEY))
        .with("backup-dir", OWN_BACKUP);
    with_credentials(node)
}

pub(crate) fn authority(nodes: Vec<String>, host: &str, ports: &Ports) -> Section {
    let mut authority = Section::new(Kind::Authority)
        .with("dir", Kind::Authority.name())
        .with("listen", address(host, ports.authority));
    if !is_loopback(host) {
        authority.set("bind", bound(host, ports.authority));
    }
    authority.with("nodes", nodes)
}

/// Beyond loopback the portal serves HTTPS.
pub(crate) fn portal(node: &str, host: &str, ports: &Ports) -> Section {
    let mut portal =
        Section::new(Kind::Portal).with("endpoints", vec![node.to_string()]).with("listen", bound(host, ports.portal));
    if !is_loopback(host) {
        portal.set("public-url", format!("https://{}", address(host, ports.portal)));
        portal.set("https-certificate", file(Kind::Portal, "https.pem"));
        portal.set("https-key", file(Kind::Portal, "https.key"));
    }
    with_credentials(portal.with("cookie-key-file", file(Kind::Portal, "cookie.key")))
}

pub(super) fn gateway(node: &str, ports: &Ports) -> Section {
    let gateway = Section::new(Kind::Gateway)
        .with("endpoints", vec![node.to_string()])
        .with("http", address("127.0.0.1", ports.gateway))
        .with("secrets", file(Kind::Gateway, "secrets"))
        .with("folder-root", file(Kind::Gateway, "folders"));
    with_credentials(gateway)
}

pub(crate) fn refresh() -> Section {
    Section::new(Kind::Refresh).with("context", file(Kind::Refresh, CONTEXT)).with(EVERY_MINUTES, REFRESH_MINUTES)
}

/// The address at which browsers reach a portal, or partners a gateway.
pub(crate) fn url(section: &Section) -> Option<String> {
    let scheme = if section.text("https-certificate").is_some() { "https" } else { "http" };
    section.text("public-url").or_else(|| Some(format!("{scheme}://{}", section.text("listen")?)))
}

/// A storage location as it is written to `portcullis.toml`: an S3 address unchanged, a directory as an absolute path.
pub(crate) fn place(given: &str) -> Result<String, CliError> {
    if given.starts_with("s3://") {
        Ok(given.to_string())
    } else {
        Ok(absolute(Path::new(given))?.display().to_string())
    }
}

/// A node's own backup location under the one that all nodes share. If it is a directory, it is created and must be
/// empty.
pub(crate) fn backup_place(shared: &str, id: u64) -> Result<String, CliError> {
    let own = format!("{}/node-{id}", place(shared)?.trim_end_matches('/'));
    if !own.starts_with("s3://") {
        let dir = Path::new(&own);
        create_private(dir)?;
        if std::fs::read_dir(dir).map_err(|error| CliError::path(dir, error))?.next().is_some() {
            return Err(CliError::Failed(format!("{own} holds the backups of another node; choose another place")));
        }
    }
    Ok(own)
}
