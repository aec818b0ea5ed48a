//! The joiner's side of the services that it gets beside its node: their folders and their sections.

use std::collections::BTreeMap;
use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::files::{replace_secret, write_atomically};
use cli_base::output::note;
use rcgen::KeyPair;

use super::grant::{Caller, Portal, Refresh, Requests};
use super::token::KEY_FILE;
use super::wire::{self, Joined};
use super::{peers, split_address};
use crate::install::config::{Kind, Section, Value};
use crate::install::folder::{CA, CERTIFICATE, CONTEXT, Folder, KEY, REVOKED};
use crate::install::init::{REFRESH_USER, self_signed};
use crate::install::keys::RENEW_FROM;
use crate::install::ports::Ports;
use crate::install::sections;
use crate::install::site::Addresses;
use crate::pki::requests::{new_key, request_for, write_identity};
use crate::pki::sharing::CA_FILES;

/// The private keys of the services that a joiner may be given.
pub(super) struct Keys {
    portal: KeyPair,
    refresh: KeyPair,
}

impl Keys {
    pub(super) fn new() -> Result<Self, CliError> {
        Ok(Self { portal: new_key()?, refresh: new_key()? })
    }

    pub(super) fn requests(&self) -> Result<Requests, CliError> {
        Ok(Requests { portal: request_for(&self.portal)?, refresh: request_for(&self.refresh)? })
    }
}

/// Writes the folders of a joiner's sections.
pub(super) struct Installer<'a> {
    folder: &'a Folder,
    joined: &'a Joined,
    host: &'a str,
    ports: Ports,
}

impl<'a> Installer<'a> {
    pub(super) fn new(folder: &'a Folder, joined: &'a Joined) -> Result<Self, CliError> {
        let (host, port) = split_address(&joined.address).ok_or_else(wire::unexpected)?;
        Ok(Self { folder, joined, host, ports: Ports::starting_at(port) })
    }

    /// Creates a section's folder with its identity, and with what it needs to renew that.
    pub(super) fn credentials(&self, kind: Kind, certificate: &str, key: &KeyPair) -> Result<PathBuf, CliError> {
        let dir = self.folder.create(kind)?;
        write_identity(&dir.join(CERTIFICATE), certificate, key)?;
        write_atomically(&dir.join(CA), self.joined.ca.as_bytes())?;
        write_atomically(&dir.join(REVOKED), self.joined.revoked.as_bytes())?;
        peers::save(&dir, &self.joined.authorities)?;
        Ok(dir)
    }

    /// Installs the granted services, and returns their sections. `renew_from` is the address of an authority.
    pub(super) fn services(&self, keys: &Keys, renew_from: &str) -> Result<Vec<Section>, CliError> {
        let (granted, mut all) = (&self.joined.granted, Vec::new());
        if let Some(files) = &granted.authority {
            all.push(self.authority(files)?);
        }
        if let Some(portal) = &granted.portal {
            all.push(self.portal(portal, &keys.portal)?.with(RENEW_FROM, renew_from));
        }
        if let Some(refresh) = &granted.refresh {
            all.push(self.refresh(refresh, &keys.refresh)?.with(RENEW_FROM, renew_from));
        }
        for warning in &granted.warnings {
            note(format!("warning: {warning}"));
        }
        Ok(all)
    }

    fn authority(&self, files: &BTreeMap<String, String>) -> Result<Section, CliError> {
        let dir = self.folder.create(Kind::Authority)?;
        for name in CA_FILES.into_iter().chain([KEY_FILE]) {
            if let Some(text) = files.get(name) {
                replace_secret(&dir.join(name), text.as_bytes())?;
            }
        }
        peers::save(&dir, &self.joined.authorities)?;
        let mut nodes = vec![self.joined.address.clone()];
        nodes.extend(self.joined.members.iter().filter(|it| **it != self.joined.address).cloned());
        let mut section = sections::authority(nodes, self.host, &self.ports);
        if let Some(place) = &self.joined.inherited.backup_place {
            section.set("backup-place", place.as_str());
        }
        Ok(section)
    }

    fn portal(&self, portal: &Portal, key: &KeyPair) -> Result<Section, CliError> {
        let dir = self.credentials(Kind::Portal, &portal.certificate, key)?;
        replace_secret(&dir.join("cookie.key"), portal.cookie_key.as_bytes())?;
        let section = sections::portal(&self.joined.address, self.host, &self.ports);
        if section.text("https-certificate").is_some() {
            let key_file = dir.join("https.key");
            // An interrupted join may have left one. If it cannot be removed, writing the new one reports that.
            let _ = std::fs::remove_file(&key_file);
            let digest = self_signed(&[self.host.to_string()], &dir.join("https.pem"), &key_file)?;
            note(format!("The portal's certificate is self-signed, so browsers warn. Its SHA-256 is {digest}."));
        }
        Ok(with_settings(section, &portal.settings))
    }

    fn refresh(&self, refresh: &Refresh, key: &KeyPair) -> Result<Section, CliError> {
        let file = self.credentials(Kind::Refresh, &refresh.certificate, key)?.join(CONTEXT);
        let Caller { agency, port, purpose, acknowledges } = &refresh.caller;
        let context = serde_json::json!({
            "endpoints": [self.joined.address], "user": REFRESH_USER, "agency": agency, "port": port, "purpose": purpose,
            "tls": {"ca": CA, "certificate": CERTIFICATE, "key": KEY}, "acknowledges": acknowledges,
        });
        write_atomically(&file, format!("{context:#}\n").as_bytes())?;
        Addresses::default().write(&file)?;
        Ok(with_settings(sections::refresh(), &refresh.settings))
    }
}

fn with_settings(section: Section, settings: &[(String, Value)]) -> Section {
    settings.iter().fold(section, |section, (key, value)| section.with(key, value.clone()))
}
