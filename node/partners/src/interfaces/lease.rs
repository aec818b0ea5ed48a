//! The lease of an interface, and its cursors. Clocks decide only when a gateway may take over; the epoch fences the
//! former holder whatever the clocks say.

use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::check_code;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Collection, Entry, Expect, is_conflict};
use node_core::runtime::error::{ApiError, Result};
use node_core::services::partners::link::{LEASE, collection, state_of};
use proto::convert::interfaces::declaration_to;
use proto::v1;

use crate::interfaces::{ATTEMPTS, InterfaceService, Reply, contended};

/// An empty entry that is written when the holder changes. Its version is the epoch.
const EPOCH: &str = "epoch";
const CURSORS_MAX: u64 = 4;
const CURSOR_BYTES_MAX: usize = 64 * 1024;

fn cursors_of(interface: &str) -> Collection {
    collection(interface, "cursors").limited(CURSORS_MAX, u64::MAX)
}

fn lost() -> ApiError {
    Refusal::new(RefusalCode::StaleVersion, "this gateway no longer holds the lease").into()
}

/// A batch that is applied only if `epoch` is still the epoch of the interface's lease.
pub(super) fn fenced(interface: &str, epoch: u64) -> Result<Batch> {
    if epoch == 0 {
        return Err(lost());
    }
    let mut batch = Batch::default();
    batch.check(state_of(interface), EPOCH, Expect::Version(epoch));
    Ok(batch)
}

impl InterfaceService {
    pub(super) async fn lease_interface(
        &self,
        admitted: &Admitted,
        request: v1::InterfaceLeaseRequest,
    ) -> Reply<v1::InterfaceLease> {
        let name = &request.interface;
        let link = self.links.interface_link(admitted, name).await?;
        check_code("holder", &request.holder)?;
        if !request.release && !(2..=300).contains(&request.seconds) {
            return Err(Invalid::new("seconds", "must be 2 to 300".into()).into());
        }
        if request.received {
            self.note_arrival(admitted, name).await?;
        }
        let epoch = self.claim_lease(admitted, &request).await?;
        // The former holder may have saved a cursor just before it was fenced.
        self.entries.catch_up(state_of(name), admitted.left()?).await?;
        let cursors = if epoch.is_some() { self.entries.all(cursors_of(name), "").await? } else { Vec::new() };
        let cursor = |it: Entry| v1::InterfaceCursor { value: String::from_utf8_lossy(&it.value).into(), name: it.key };
        Ok(Released::without_record_data(v1::InterfaceLease {
            interface: Some(declaration_to(&link.declaration)),
            version: link.version,
            held: epoch.is_some(),
            epoch: epoch.unwrap_or(0),
            cursors: cursors.into_iter().map(cursor).collect(),
            status: Some(self.interface_status(&self.links.stored_interface(name)?, admitted.at).await?),
        }))
    }

    /// Returns the epoch if the caller holds the lease afterwards.
    async fn claim_lease(&self, admitted: &Admitted, request: &v1::InterfaceLeaseRequest) -> Result<Option<u64>> {
        let state = state_of(&request.interface);
        for _ in 0..ATTEMPTS {
            self.entries.catch_up(state, admitted.left()?).await?;
            let ((mut lease, unchanged), now) = (self.links.stored_lease(&request.interface).await?, self.gate.now());
            let is_own = lease.holder == request.holder;
            if !is_own && (request.release || lease.is_held(now)) {
                return Ok(None);
            }
            let current_epoch =
                self.entries.get(state, EPOCH).await?.filter(|_| is_own && !request.release).map(|it| it.version);
            lease.renew(request, now);
            let mut batch = Batch::default();
            batch.put_json(state, LEASE, unchanged, &lease, None)?;
            if current_epoch.is_none() {
                batch.put(state, EPOCH, Expect::Any, Vec::new(), None);
            }
            match self.writer.write_entries(admitted, batch).await {
                Ok(version) => return Ok((!request.release).then_some(current_epoch.unwrap_or(version))),
                Err(error) if is_conflict(&error) => {}
                Err(error) => return Err(error),
            }
        }
        Err(contended())
    }

    pub(super) async fn save_interface_cursor(
        &self,
        admitted: &Admitted,
        request: v1::SaveCursorRequest,
    ) -> Reply<v1::ExchangeResponse> {
        self.links.interface_link(admitted, &request.interface).await?;
        let v1::InterfaceCursor { name, value } = request.cursor.unwrap_or_default();
        check_code("cursor.name", &name)?;
        if value.len() > CURSOR_BYTES_MAX {
            return Err(Invalid::new("cursor.value", format!("has more than {CURSOR_BYTES_MAX} bytes")).into());
        }
        let mut batch = fenced(&request.interface, request.epoch)?;
        batch.put(cursors_of(&request.interface), &name, Expect::Any, value.into_bytes(), None);
        self.writer
            .write_entries(admitted, batch)
            .await
            .map_err(|error| if is_conflict(&error) { lost() } else { error })?;
        Ok(Released::without_record_data(v1::ExchangeResponse {}))
    }

    /// Catches up with an interface's working state, and refuses an epoch that has ended.
    pub(super) async fn check_lease_epoch(&self, admitted: &Admitted, interface: &str, epoch: u64) -> Result<()> {
        self.entries.catch_up(state_of(interface), admitted.left()?).await?;
        self.entries.get(state_of(interface), EPOCH).await?.filter(|it| it.version == epoch).map(drop).ok_or_else(lost)
    }
}
