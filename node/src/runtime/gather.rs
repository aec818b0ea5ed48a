//! What calls leave in a queue to be written down behind their answers is taken in batches.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// The next that comes, with whatever joins it within `linger`, `most` in all. Once the node has served its last call nothing is
/// waited for, and None says that nothing is left.
pub async fn gather<T>(
    queue: &mut mpsc::Receiver<T>,
    linger: Duration,
    most: usize,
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
    while batch.len() < most
        && let Ok(next) = queue.try_recv()
    {
        batch.push(next);
    }
    Some(batch)
}
