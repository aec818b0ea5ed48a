//! Batches the background writes that calls leave in a queue.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// The next item and those that follow within `linger`, up to `max_items`. `served` is cancelled once the node has served
/// its last call. From then on this function does not wait, and returns None when the queue is empty.
pub async fn gather<T>(
    queue: &mut mpsc::Receiver<T>,
    linger: Duration,
    max_items: usize,
    served: &CancellationToken,
) -> Option<Vec<T>> {
    let mut batch = Vec::new();
    tokio::select! {
        biased;
        _ = queue.recv_many(&mut batch, 1) => {}
        () = served.cancelled() => {}
    }
    if batch.is_empty() {
        return None;
    }
    tokio::select! {
        () = tokio::time::sleep(linger) => {}
        () = served.cancelled() => {}
    }
    while batch.len() < max_items
        && let Ok(next) = queue.try_recv()
    {
        batch.push(next);
    }
    Some(batch)
}
