//! Keeps several chunks of a snapshot in flight, and hands them over in order. The window grows while chunks arrive
//! quickly, so that a distant sender is not limited to one chunk per round trip. It shrinks on a slow line, where
//! parallel chunks would delay each other.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use proto::transport::BoxFuture;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;

use crate::storage::CHUNK_BYTES_MAX;

const CHUNK: u64 = CHUNK_BYTES_MAX as u64;
/// The maximum number of chunks that have been requested but not yet handed over.
const IN_FLIGHT_MAX: usize = 8;
/// A chunk that takes longer halves the window.
const QUICK: Duration = Duration::from_secs(2);

/// Requests the bytes of a file, by its number, from an offset on.
pub(super) type RequestChunk<'a> = &'a (dyn Fn(usize, u64) -> BoxFuture<'static, Result<Bytes, Status>> + Sync);

struct PendingChunk {
    file: usize,
    offset: u64,
    bytes: u64,
    /// The reply and the time that it took. The request runs in a task, so that it continues while the receiver writes
    /// or pauses.
    reply: AbortOnDropHandle<(Result<Bytes, Status>, Duration)>,
}

pub(super) struct Chunks<'a> {
    request_chunk: RequestChunk<'a>,
    /// For each file, the first byte not yet requested, and its length.
    files: Vec<(u64, u64)>,
    /// All files before this one were asked for.
    file: usize,
    pending: VecDeque<PendingChunk>,
    /// Bytes that may be in flight; never less than a chunk.
    window: u64,
}

impl<'a> Chunks<'a> {
    /// `files` has, for each file, how many bytes are here already and its length.
    pub fn new(files: Vec<(u64, u64)>, request_chunk: RequestChunk<'a>) -> Self {
        Self { request_chunk, files, file: 0, pending: VecDeque::new(), window: CHUNK }
    }

    /// The next file, offset and bytes. The bytes are empty if the sender's file is too short.
    pub async fn next_chunk(&mut self) -> Result<Option<(usize, u64, Bytes)>, Status> {
        self.fill();
        let Some(PendingChunk { file, offset, bytes, reply }) = self.pending.pop_front() else { return Ok(None) };
        let (data, took) = reply.await.map_err(|error| Status::internal(error.to_string()))?;
        let mut data = data?;
        let window = if took <= QUICK { self.window + data.len() as u64 } else { self.window / 2 };
        self.window = window.clamp(CHUNK, CHUNK * IN_FLIGHT_MAX as u64);
        // The sender chooses the size of a reply. Excess bytes are cut off, except at the end of a file, where the
        // store refuses them.
        if offset + bytes < self.files[file].1 {
            data.truncate(bytes as usize);
        }
        let arrived = data.len() as u64;
        if (1..bytes).contains(&arrived) {
            let rest = self.request(file, offset + arrived, bytes - arrived);
            self.pending.push_front(rest);
        }
        Ok(Some((file, offset, data)))
    }

    fn fill(&mut self) {
        while let Some((offset, length)) = self.files.get(self.file).copied() {
            let bytes = length.saturating_sub(offset).min(CHUNK);
            if bytes == 0 {
                self.file += 1;
                continue;
            }
            let in_flight: u64 = self.pending.iter().map(|pending| pending.bytes).sum();
            if self.pending.len() >= IN_FLIGHT_MAX || in_flight + bytes > self.window {
                return;
            }
            self.files[self.file].0 += bytes;
            let pending = self.request(self.file, offset, bytes);
            self.pending.push_back(pending);
        }
    }

    fn request(&self, file: usize, offset: u64, bytes: u64) -> PendingChunk {
        let (reply, begun) = ((self.request_chunk)(file, offset), Instant::now());
        let reply = tokio::spawn(async move { (reply.await, begun.elapsed()) });
        PendingChunk { file, offset, bytes, reply: AbortOnDropHandle::new(reply) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fetches files from a sender that replies after a delay with at most `reply_max` bytes. Returns the round trips
    /// taken.
    async fn round_trips(files: &[(u64, u64)], reply_max: u64, delay: Duration) -> u128 {
        let zeros = Bytes::from(vec![0; reply_max as usize]);
        let request_chunk = |file: usize, offset: u64| -> BoxFuture<'static, Result<Bytes, Status>> {
            let data = zeros.slice(..(files[file].1 - offset).min(reply_max) as usize);
            Box::pin(async move {
                tokio::time::sleep(delay).await;
                Ok(data)
            })
        };
        let (mut chunks, mut have, begun) =
            (Chunks::new(files.to_vec(), &request_chunk), files.to_vec(), Instant::now());
        while let Some((file, offset, data)) = chunks.next_chunk().await.expect("arrives") {
            assert!(offset == have[file].0 && have[..file].iter().all(|(have, length)| have == length), "in order");
            have[file].0 += data.len() as u64;
        }
        assert!(have.iter().all(|(have, length)| have == length), "{have:?}");
        begun.elapsed().as_millis() / delay.as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn chunks_overlap_on_a_long_line_and_go_alone_on_a_slow_one() {
        let near = Duration::from_millis(600);
        assert_eq!(round_trips(&[(0, 23 * CHUNK)], CHUNK, near).await, 5, "rounds of 1, 2, 4, 8 and 8 chunks");
        assert_eq!(round_trips(&[(0, 100); 16], CHUNK, near).await, 2);
        assert_eq!(round_trips(&[(0, 5 * CHUNK)], CHUNK, QUICK * 2).await, 5);
    }

    #[tokio::test(start_paused = true)]
    async fn a_transfer_goes_on_where_it_stopped_whatever_the_size_of_the_replies() {
        let files = [(7, 7), (5, 3 * CHUNK), (0, 0), (0, CHUNK + 1)];
        for reply_max in [CHUNK / 3, CHUNK, 2 * CHUNK] {
            assert!(round_trips(&files, reply_max, Duration::from_millis(60)).await > 0);
        }
    }

    #[tokio::test]
    async fn a_failed_chunk_ends_the_transfer() {
        let request_chunk = |_: usize, offset: u64| -> BoxFuture<'static, Result<Bytes, Status>> {
            let reply =
                if offset == 0 { Ok(Bytes::from(vec![0; CHUNK as usize])) } else { Err(Status::not_found("gone")) };
            Box::pin(std::future::ready(reply))
        };
        let mut chunks = Chunks::new(vec![(0, 4 * CHUNK)], &request_chunk);
        assert!(matches!(chunks.next_chunk().await, Ok(Some((0, 0, _)))));
        assert!(matches!(chunks.next_chunk().await, Err(status) if status.message() == "gone"));
    }
}
