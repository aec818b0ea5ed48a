//! An enabled interface, under one version of its declaration and secrets.

use std::path::Path;
use std::sync::Arc;

use client::{Client, ClientError, v1};
use model::access::interface::Direction;
use model::base::ids::to_hex;
use sha2::{Digest, Sha256};

use crate::backoff;
use crate::fault::Fault;
use crate::folder::Folder;
use crate::gateway::Gateway;
use crate::https::Endpoint;
use crate::secrets::Secrets;
use crate::state::{Job, State};
use crate::wire::{Carriage, Wire};

const REASON_CHARS_MAX: usize = 400;

pub struct Link {
    pub gateway: Arc<Gateway>,
    pub state: Arc<State>,
    /// Acts as the interface's system.
    pub client: Client,
    pub declaration: v1::Interface,
    pub secrets: Arc<Secrets>,
    pub format: Wire,
    pub transport: Carriage,
    /// Held from reading a boarding result until it is in the folder or queue, so that an older result is never
    /// delivered after a newer one.
    pub boarding_order: tokio::sync::Mutex<()>,
}

impl Link {
    pub fn name(&self) -> String {
        self.state.name.clone()
    }

    /// A carrier gets the boarding results of its own travellers, and never the feed of manifests.
    pub fn is_carrier(&self) -> bool {
        self.format.has_manifests() && !self.declaration.inbound.is_empty()
    }

    /// The file with the CAs of the partner's server or broker.
    pub fn authorities(&self) -> &Path {
        self.secrets.authorities.as_ref().map_or(&self.gateway.settings.authorities, |(path, _)| path).as_path()
    }

    pub fn endpoint(&self) -> Result<Endpoint, Fault> {
        self.secrets.endpoint(&self.declaration.address, self.authorities())
    }

    /// Opens the drop folder, on this machine or on the partner's server.
    pub async fn folder(&self) -> Result<Folder, Fault> {
        let address = &self.declaration.address;
        if self.transport == Carriage::Sftp {
            return Ok(Box::pin(Folder::over_sftp(address, &self.secrets.ssh)).await?);
        }
        let root =
            self.gateway.settings.folder_root.as_ref().ok_or(Fault::Setup("the gateway has no --folder-root"))?;
        Ok(Folder::local(root, address))
    }

    /// Records a failure and waits for the next attempt. Returns the failure if the gateway is stopping.
    pub async fn back_off(&self, job: Job, fault: Fault) -> Result<(), Fault> {
        let jitter = self.gateway.settings.entropy.sixteen()[0];
        self.state.pause(backoff::pause(self.state.failed(job, &fault), jitter, fault.retry_after())).await;
        if self.state.is_running() { Ok(()) } else { Err(fault) }
    }

    /// Stores a dead letter. `body` supplies its id, and its items or payload.
    pub async fn dead_letter(
        &self,
        direction: Direction,
        reason: &str,
        body: v1::DeadLetter,
    ) -> Result<(), ClientError> {
        let letter = v1::DeadLetter { direction: direction.code().into(), reason: one_line(reason), ..body };
        self.client.put_dead_letter(v1::PutDeadLetterRequest { interface: self.name(), letter: Some(letter) }).await?;
        self.state.current().counts.refused += 1;
        Ok(())
    }
}

/// An id that is the same for the same content.
pub fn id_of(content: &[u8]) -> String {
    to_hex(&Sha256::digest(content)[..16])
}

/// Turns a reason into one line that is short enough for the cluster. An ellipsis marks truncation.
pub fn one_line(text: &str) -> String {
    let mut chars = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    let line: String = chars.by_ref().take(REASON_CHARS_MAX).collect();
    line + chars.next().map_or("", |_| "...")
}
