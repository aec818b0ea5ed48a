//! The lease of an interface, and its cursors. Clocks decide only when a gateway may take over; the epoch fences the
//! former holder whatever the clocks say.

use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::check_code;
use model::base::time::UnixMillis;
use proto::convert::interfaces::declaration_to;
use proto::v1;
use serde::{Deserialize, Serialize};

use super::{ATTEMPTS, Reply, Result, collection, contended, one_line, state_of};
use crate::audit::Released;
use crate::gate::Admitted;
use crate::records::entries::{Batch, Collection, Entry, Expect, is_conflict};
use crate::runtime::error::ApiError;
use crate::services::Api;

const LEASE: &str = "lease";
/// An empty entry that is written when the holder changes. Its version is the epoch.
const EPOCH: &str = "epoch";
const CURSORS_MAX: u64 = 4;
const CURSOR_BYTES_MAX: usize = 64 * 1024;

/// The lease with its holder's last report.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Lease {
    pub holder: String,
    pub until: Option<UnixMillis>,
    pub reported: Option<UnixMillis>,
    pub lag_seconds: u64,
    pub sent: Option<UnixMillis>,
    pub failing: bool,
    pub error: String,
    pub error_at: Option<UnixMillis>,
}

impl Lease {
    pub fn is_held(&self, now: UnixMillis) -> bool {
        self.until.is_some_and(|until| now < until)
    }

    fn renew(&mut self, request: &v1::InterfaceLeaseRequest, now: UnixMillis) {
        self.holder = if request.release { String::new() } else { request.holder.clone() };
        self.until = (!request.release).then(|| now.after(u64::from(request.seconds) * 1_000));
        (self.reported, self.lag_seconds, self.failing) = (Some(now), request.lag_seconds, !request.error.is_empty());
        if request.sent {
            self.sent = Some(now);
        }
        if self.failing {
            (self.error, self.error_at) = (one_line(&request.error), Some(now));
        }
    }
}

fn cursors_of(interface: &str) -> Collection {
    collection(interface, "cursors").limited(CURSORS_MAX, u64::MAX)
}

fn lost() -> ApiError {
    Refusal::new(RefusalCode::StaleVersion, "this gateway no longer holds the lease").into()
}

/// A batch that is applied only while an epoch lasts.
pub(super) fn fenced(interface: &str, epoch: u64) -> Result<Batch> {
    if epoch == 0 {
        return Err(lost());
    }
    let mut batch = Batch::default();
    batch.check(state_of(interface), EPOCH, Expect::Version(epoch));
    Ok(batch)
}

impl Api {
    pub(super) async fn lease_interface(
        &self,
        admitted: &Admitted,
        request: v1::InterfaceLeaseRequest,
    ) -> Reply<v1::InterfaceLease> {
        let name = &request.interface;
        let link = self.interface_link(admitted, name).await?;
        check_code("holder", &request.holder)?;
        if !request.release && !(2..=300).contains(&request.seconds) {
            return Err(Invalid::new("seconds", "must be 2 to 300".into()).into());
        }
        if request.received {
            self.note_arrival(admitted, name).await?;
        }
        let epoch = self.claim_lease(admitted, &request).await?;
        // The former holder may have saved a cursor just before it was fenced.
        self.0.entries.catch_up(state_of(name), admitted.left()?).await?;
        let cursors = if epoch.is_some() { self.0.entries.all(cursors_of(name), "").await? } else { Vec::new() };
        let cursor = |it: Entry| v1::InterfaceCursor { value: String::from_utf8_lossy(&it.value).into(), name: it.key };
        Ok(Released::without_record_data(v1::InterfaceLease {
            interface: Some(declaration_to(&link.declaration)),
            version: link.version,
            held: epoch.is_some(),
            epoch: epoch.unwrap_or(0),
            cursors: cursors.into_iter().map(cursor).collect(),
            status: Some(self.interface_status(&self.stored_interface(name)?, admitted.at).await?),
        }))
    }

    /// Returns the epoch if the caller holds the lease afterwards.
    async fn claim_lease(&self, admitted: &Admitted, request: &v1::InterfaceLeaseRequest) -> Result<Option<u64>> {
        let state = state_of(&request.interface);
        for _ in 0..ATTEMPTS {
            self.0.entries.catch_up(state, admitted.left()?).await?;
            let ((mut lease, unchanged), now) = (self.stored_lease(&request.interface).await?, self.0.gate.now());
            let is_own = lease.holder == request.holder;
            if !is_own && (request.release || lease.is_held(now)) {
                return Ok(None);
            }
            let kept =
                self.0.entries.get(state, EPOCH).await?.filter(|_| is_own && !request.release).map(|it| it.version);
            lease.renew(request, now);
            let mut batch = Batch::default();
            batch.put_json(state, LEASE, unchanged, &lease, None)?;
            if kept.is_none() {
                batch.put(state, EPOCH, Expect::Any, Vec::new(), None);
            }
            match self.write_entries(admitted, batch).await {
                Ok(version) => return Ok((!request.release).then_some(kept.unwrap_or(version))),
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
        self.interface_link(admitted, &request.interface).await?;
        let v1::InterfaceCursor { name, value } = request.cursor.unwrap_or_default();
        check_code("cursor.name", &name)?;
        if value.len() > CURSOR_BYTES_MAX {
            return Err(Invalid::new("cursor.value", format!("has more than {CURSOR_BYTES_MAX} bytes")).into());
        }
        let mut batch = fenced(&request.interface, request.epoch)?;
        batch.put(cursors_of(&request.interface), &name, Expect::Any, value.into_bytes(), None);
        self.write_entries(admitted, batch).await.map_err(|error| if is_conflict(&error) { lost() } else { error })?;
        Ok(Released::without_record_data(v1::ExchangeResponse {}))
    }

    /// Catches up with an interface's working state, and refuses an epoch that has ended.
    pub(super) async fn check_lease_epoch(&self, admitted: &Admitted, interface: &str, epoch: u64) -> Result<()> {
        self.0.entries.catch_up(state_of(interface), admitted.left()?).await?;
        self.0
            .entries
            .get(state_of(interface), EPOCH)
            .await?
            .filter(|it| it.version == epoch)
            .map(drop)
            .ok_or_else(lost)
    }

    pub(super) async fn stored_lease(&self, interface: &str) -> Result<(Lease, Expect)> {
        let entry = self.0.entries.get(state_of(interface), LEASE).await?;
        Ok((entry.as_ref().map(Entry::json).transpose()?.unwrap_or_default(), Expect::unchanged(entry.as_ref())))
    }

    /// Whether a gateway runs an interface.
    pub(in crate::services) async fn interface_has_gateway(&self, interface: &str, now: UnixMillis) -> Result<bool> {
        Ok(self.stored_lease(interface).await?.0.is_held(now))
    }
}
