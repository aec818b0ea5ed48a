//! Receives a snapshot within the node's transfer rate limit. What has arrived stays on disk, so an interrupted
//! transfer continues.

use std::time::Duration;

use bytes::Bytes;
use model::base::ids::NodeId;
use proto::peer;
use proto::transport::BoxFuture;
use tokio::sync::OwnedMutexGuard;
use tonic::Status;

use super::chunks::Chunks;
use super::late;
use crate::group::Group;
use crate::groups::Groups;
use crate::storage::Manifest;

/// One chunk of a snapshot must arrive within this time.
const CHUNK_DEADLINE: Duration = Duration::from_secs(10);
const TURN_PAUSE: Duration = Duration::from_millis(100);

/// Takes the lock that lets a group receive one snapshot at a time. In a cluster with a layout, a sender whose last
/// call timed out waits for that call's installation, until its own deadline. Otherwise it is told to retry later.
pub(super) async fn turn(groups: &Groups, group: &Group) -> Result<OwnedMutexGuard<()>, Status> {
    loop {
        match group.transfer_lock() {
            Err(_) if matches!(groups.layout(), Ok(Some(_))) => tokio::time::sleep(TURN_PAUSE).await,
            turn => return turn.map_err(|error| Status::unavailable(error.to_string())),
        }
    }
}

/// Fetches the missing parts of a snapshot.
pub(crate) async fn fetch(
    groups: &Groups,
    group: &Group,
    from: NodeId,
    address: &str,
    snapshot: &Bytes,
    manifest: &Manifest,
) -> Result<(), Status> {
    let (router, store) = (groups.router(), group.machine().store());
    let failed = |error: crate::storage::StorageError| Status::internal(error.to_string());
    let have = store.received(manifest).await.map_err(failed)?;
    let missing_bytes = manifest.files.iter().zip(&have).map(|(file, have)| file.length.saturating_sub(*have));
    let missing_bytes = missing_bytes.fold(0, u64::saturating_add);
    // Check this for every sender, because a full disk stops every group on this node (T15).
    if let Some(room) = router.presence().snapshot_room.filter(|room| missing_bytes > *room) {
        tracing::error!(group = %group.id(), %from, bytes = missing_bytes, room, "a snapshot does not fit: this node needs more disk");
        return Err(Status::resource_exhausted(format!("{missing_bytes} bytes of a snapshot, and room for {room}")));
    }
    let client = router.transfer_client(address, from)?;
    let request_chunk = |file: usize, offset: u64| -> BoxFuture<'static, Result<Bytes, Status>> {
        let (route, file) = (Some(router.route(group.id(), from)), manifest.files[file].name.clone());
        let request = peer::FetchRequest { route, snapshot: snapshot.clone(), file, offset };
        let (router, mut client, address) = (router.clone(), client.clone(), address.to_string());
        Box::pin(async move {
            router.refuse_cut_off()?;
            let reply = tokio::time::timeout(CHUNK_DEADLINE, client.fetch(request)).await;
            let reply = reply.unwrap_or_else(|_| Err(late(&address, CHUNK_DEADLINE)));
            router.report("fetch", reply.map(|reply| reply.into_inner().data))
        })
    };
    let mut chunks =
        Chunks::new(have.into_iter().zip(manifest.files.iter().map(|file| file.length)).collect(), &request_chunk);
    while let Some((file, offset, data)) = chunks.next_chunk().await? {
        if data.is_empty() {
            return Err(Status::data_loss(format!("{} ends before its length", manifest.files[file].name)));
        }
        store.receive(manifest, file, offset, &data).map_err(failed)?;
        groups.throttle(data.len()).await;
    }
    Ok(())
}
