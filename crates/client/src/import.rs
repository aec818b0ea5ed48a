//! Imports a source list or an issuer's travel documents as a stream of batches, with a few in flight at a time.
//!
//! A broken stream is reopened at the next endpoint, and unacknowledged batches are resent. The cluster identifies
//! entries by source and reference, so a duplicate batch changes nothing. However, entries that it created the first
//! time are then counted as unchanged, and removals by an earlier finish are not counted at all.
//! `ImportSession::repeated` reports that the counts are a lower bound.

use std::collections::VecDeque;
use std::future::Future;
use std::time::Duration;

use model::base::limits::{COMMAND_BYTES_MAX, DEADLINE_MAX_MS, IMPORT_BATCH_MAX};
use proto::v1;
use proto::v1::documents_client::DocumentsClient;
use proto::v1::imports_client::ImportsClient;
use proto::v1::loads_client::LoadsClient;
use proto::v1::papers_client::PapersClient;
use proto::v1::{feed_request, import_request, load_request, paper_feed_request};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Response, Status, Streaming};

use crate::call::{ANSWER_BYTES_MAX, Backoff};
use crate::error::Failure;
use crate::session::SESSION_NEEDED;
use crate::stream::broken_off;
use crate::{Client, ClientError};

/// Maximum bytes of entries in a batch. One log command holds them all, encrypted, and has its own size limit.
pub const IMPORT_BATCH_BYTES_MAX: usize = COMMAND_BYTES_MAX / 2;

/// A streamed entry of a source list or an issuer's feed.
pub trait Entry: prost::Message + Clone + 'static {
    /// The parameters that open the stream.
    type Begin: Clone + Send + Sync + 'static;
    /// A message of its stream.
    type Request: Send + 'static;

    /// The row number, which identifies the entry if it is rejected.
    fn row(&self) -> u64;
    /// The entry's reference in its list.
    fn reference(&self) -> &str;
    /// The first message.
    fn begin(begin: Self::Begin) -> Self::Request;
    /// The message of a batch.
    fn batch(batch: Batch<Self>) -> Self::Request;
    /// The last message.
    fn finish() -> Self::Request;
    /// Begins a stream of such messages.
    fn stream(
        channel: Channel,
        messages: Request<ReceiverStream<Self::Request>>,
    ) -> impl Future<Output = Result<Response<Streaming<v1::ImportProgress>>, Status>> + Send;
}

/// The entries of a batch, and the references of entries that could not be read.
#[derive(Debug, Clone)]
pub struct Batch<E> {
    pub entries: Vec<E>,
    pub kept: Vec<String>,
}

impl Entry for v1::ImportEntry {
    type Begin = v1::ImportBegin;
    type Request = v1::ImportRequest;

    fn row(&self) -> u64 {
        self.row
    }

    fn reference(&self) -> &str {
        &self.source_ref
    }

    fn begin(begin: v1::ImportBegin) -> v1::ImportRequest {
        v1::ImportRequest { step: Some(import_request::Step::Begin(begin)) }
    }

    fn batch(Batch { entries, kept }: Batch<Self>) -> v1::ImportRequest {
        v1::ImportRequest { step: Some(import_request::Step::Batch(v1::ImportBatch { entries, kept })) }
    }

    fn finish() -> v1::ImportRequest {
        v1::ImportRequest { step: Some(import_request::Step::Finish(v1::ImportFinish {})) }
    }

    async fn stream(
        channel: Channel,
        messages: Request<ReceiverStream<v1::ImportRequest>>,
    ) -> Result<Response<Streaming<v1::ImportProgress>>, Status> {
        ImportsClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).import(messages).await
    }
}

impl Entry for v1::DocumentEntry {
    type Begin = v1::FeedBegin;
    type Request = v1::FeedRequest;

    fn row(&self) -> u64 {
        self.row
    }

    fn reference(&self) -> &str {
        &self.source_ref
    }

    fn begin(begin: v1::FeedBegin) -> v1::FeedRequest {
        v1::FeedRequest { step: Some(feed_request::Step::Begin(begin)) }
    }

    fn batch(Batch { entries, kept }: Batch<Self>) -> v1::FeedRequest {
        v1::FeedRequest { step: Some(feed_request::Step::Batch(v1::FeedBatch { entries, kept })) }
    }

    fn finish() -> v1::FeedRequest {
        v1::FeedRequest { step: Some(feed_request::Step::Finish(v1::ImportFinish {})) }
    }

    async fn stream(
        channel: Channel,
        messages: Request<ReceiverStream<v1::FeedRequest>>,
    ) -> Result<Response<Streaming<v1::ImportProgress>>, Status> {
        DocumentsClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).feed(messages).await
    }
}

impl Entry for v1::PaperEntry {
    type Begin = v1::FeedBegin;
    type Request = v1::PaperFeedRequest;

    fn row(&self) -> u64 {
        self.row
    }

    fn reference(&self) -> &str {
        &self.source_ref
    }

    fn begin(begin: v1::FeedBegin) -> v1::PaperFeedRequest {
        v1::PaperFeedRequest { step: Some(paper_feed_request::Step::Begin(begin)) }
    }

    fn batch(Batch { entries, kept }: Batch<Self>) -> v1::PaperFeedRequest {
        v1::PaperFeedRequest { step: Some(paper_feed_request::Step::Batch(v1::PaperBatch { entries, kept })) }
    }

    fn finish() -> v1::PaperFeedRequest {
        v1::PaperFeedRequest { step: Some(paper_feed_request::Step::Finish(v1::ImportFinish {})) }
    }

    async fn stream(
        channel: Channel,
        messages: Request<ReceiverStream<v1::PaperFeedRequest>>,
    ) -> Result<Response<Streaming<v1::ImportProgress>>, Status> {
        PapersClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).feed(messages).await
    }
}

impl Entry for v1::LoadEntry {
    type Begin = v1::ImportBegin;
    type Request = v1::LoadRequest;

    fn row(&self) -> u64 {
        self.row
    }

    fn reference(&self) -> &str {
        &self.source_ref
    }

    fn begin(begin: v1::ImportBegin) -> v1::LoadRequest {
        v1::LoadRequest { step: Some(load_request::Step::Begin(begin)) }
    }

    /// A load removes nothing, so `kept`, which protects entries from removal, is ignored.
    fn batch(Batch { entries, kept: _ }: Batch<Self>) -> v1::LoadRequest {
        v1::LoadRequest { step: Some(load_request::Step::Batch(v1::LoadBatch { entries })) }
    }

    fn finish() -> v1::LoadRequest {
        v1::LoadRequest { step: Some(load_request::Step::Finish(v1::ImportFinish {})) }
    }

    async fn stream(
        channel: Channel,
        messages: Request<ReceiverStream<v1::LoadRequest>>,
    ) -> Result<Response<Streaming<v1::ImportProgress>>, Status> {
        LoadsClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).load(messages).await
    }
}

/// The bytes that an entry takes in a batch.
pub fn entry_bytes<E: Entry>(entry: &E) -> usize {
    entry.encoded_len()
}

/// Maximum batches in flight: enough that the cluster never waits for the reader, few enough to bound memory.
pub(crate) const WINDOW: usize = 4;
/// A batch is acknowledged within this time, or the stream counts as broken.
pub(crate) const BATCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout of the finish message. It is long because every records group is scanned for entries to remove.
pub(crate) const FINISH_TIMEOUT: Duration = Duration::from_secs(45);

/// A batch that the cluster has acknowledged, with its result.
#[derive(Debug, Clone, PartialEq)]
pub struct Acknowledged<E = v1::ImportEntry> {
    pub entries: Vec<E>,
    pub progress: v1::ImportProgress,
}

/// An import that is under way.
pub struct ImportSession<E: Entry = v1::ImportEntry> {
    client: Client,
    begin: E::Begin,
    waiting: VecDeque<Batch<E>>,
    /// A reference already sent for this list. A reopened stream sends it again if no batch is pending.
    known_reference: Option<String>,
    repeated: bool,
    stream: Option<Stream<E::Request>>,
}

struct Stream<M> {
    at: usize,
    requests: mpsc::Sender<M>,
    answers: Streaming<v1::ImportProgress>,
}

/// The first messages of a stream. If only the response to the finish was lost, the nodes have ended the import, and a
/// reopened stream starts a new one. Nodes refuse to finish an import without entries, so such a stream names one entry
/// again.
fn opening<E: Entry>(
    begin: &E::Begin,
    waiting: &VecDeque<Batch<E>>,
    known_reference: Option<&String>,
) -> Vec<E::Request> {
    let mut requests = vec![E::begin(begin.clone())];
    requests.extend(waiting.iter().cloned().map(E::batch));
    if let Some(known_reference) = known_reference.filter(|_| waiting.is_empty()) {
        requests.push(E::batch(Batch { entries: Vec::new(), kept: vec![known_reference.clone()] }));
    }
    requests
}

impl Client {
    /// Starts an import, or resumes one with the same source and id.
    pub async fn begin_import(&self, source: &str, import_id: &str) -> Result<ImportSession, ClientError> {
        let begin = v1::ImportBegin { source: source.to_string(), import_id: import_id.to_string() };
        ImportSession::<v1::ImportEntry>::begun(self, begin).await
    }

    /// Starts a load of subject records or crossings. Records from earlier loads of this source are left unchanged.
    pub async fn begin_load(&self, source: &str, import_id: &str) -> Result<ImportSession<v1::LoadEntry>, ClientError> {
        let begin = v1::ImportBegin { source: source.to_string(), import_id: import_id.to_string() };
        ImportSession::<v1::LoadEntry>::begun(self, begin).await
    }

    /// Starts a full feed of an issuer's travel documents, or resumes one with the same name and id. Documents that it
    /// does not name are removed when it finishes.
    pub async fn feed_documents(
        &self,
        source: &str,
        import_id: &str,
    ) -> Result<ImportSession<v1::DocumentEntry>, ClientError> {
        let (source, import_id) = (source.to_string(), import_id.to_string());
        ImportSession::<v1::DocumentEntry>::begun(self, v1::FeedBegin { source, import_id, partial: false }).await
    }

    /// Starts or resumes a feed of travel authorisations, waivers or visas: the whole list, or its changes.
    pub async fn feed_papers(&self, begin: v1::FeedBegin) -> Result<ImportSession<v1::PaperEntry>, ClientError> {
        ImportSession::<v1::PaperEntry>::begun(self, begin).await
    }

    /// As [`Self::feed_documents`], for an incremental feed: nothing is removed when it finishes.
    pub async fn feed_document_changes(
        &self,
        source: &str,
        import_id: &str,
    ) -> Result<ImportSession<v1::DocumentEntry>, ClientError> {
        let (source, import_id) = (source.to_string(), import_id.to_string());
        ImportSession::<v1::DocumentEntry>::begun(self, v1::FeedBegin { source, import_id, partial: true }).await
    }
}

impl<E: Entry> ImportSession<E> {
    async fn begun(client: &Client, begin: E::Begin) -> Result<Self, ClientError> {
        let (waiting, client) = (VecDeque::with_capacity(WINDOW), client.clone());
        let mut session = Self { client, begin, waiting, known_reference: None, repeated: false, stream: None };
        session.connected().await?;
        Ok(session)
    }

    /// Sends a batch. If the window is full, first waits for an acknowledgement and returns it.
    pub async fn send(&mut self, entries: Vec<E>) -> Result<Option<Acknowledged<E>>, ClientError> {
        self.batch(Batch { entries, kept: Vec::new() }).await
    }

    /// Names list entries that could not be read, so that the cluster keeps its existing records of them.
    pub async fn keep(&mut self, kept: Vec<String>) -> Result<Option<Acknowledged<E>>, ClientError> {
        self.batch(Batch { entries: Vec::new(), kept }).await
    }

    async fn batch(&mut self, batch: Batch<E>) -> Result<Option<Acknowledged<E>>, ClientError> {
        let count = batch.entries.len() + batch.kept.len();
        if count > IMPORT_BATCH_MAX {
            let text = format!("a batch has {count} entries, at most {IMPORT_BATCH_MAX} are allowed");
            return Err(ClientError::invalid("entries", text));
        }
        let done = if self.waiting.len() >= WINDOW { self.acknowledged().await? } else { None };
        // If the stream is broken, the batch is sent with the other pending ones when it is reopened.
        if let Some(stream) = &self.stream
            && stream.requests.send(E::batch(batch.clone())).await.is_err()
        {
            self.drop_stream();
        }
        let first = batch.entries.first().map(E::reference).or(batch.kept.first().map(String::as_str));
        self.known_reference = first.map(str::to_string).or(self.known_reference.take());
        self.waiting.push_back(batch);
        Ok(done)
    }

    /// Whether something was sent a second time, so that the counts of created, updated and removed may be too low.
    pub fn repeated(&self) -> bool {
        self.repeated
    }

    /// Waits for the oldest outstanding acknowledgement. None if no batch is in flight.
    pub async fn acknowledged(&mut self) -> Result<Option<Acknowledged<E>>, ClientError> {
        if self.waiting.is_empty() {
            return Ok(None);
        }
        let progress = self.answer(BATCH_TIMEOUT, false).await?;
        let entries = self.waiting.pop_front().map(|batch| batch.entries).unwrap_or_default();
        Ok(Some(Acknowledged { entries, progress }))
    }

    /// Ends the import: what the list no longer names is removed. Every batch must have been acknowledged.
    pub async fn finish(&mut self) -> Result<v1::ImportProgress, ClientError> {
        if !self.waiting.is_empty() {
            return Err(ClientError::invalid("entries", "batches are still in flight"));
        }
        self.send_finish().await;
        self.answer(FINISH_TIMEOUT, true).await
    }

    async fn send_finish(&mut self) {
        if let Some(stream) = &self.stream
            && stream.requests.send(E::finish()).await.is_err()
        {
            self.drop_stream();
        }
    }

    fn drop_stream(&mut self) {
        if let Some(stream) = self.stream.take() {
            self.repeated = true;
            self.client.shared.endpoints.after_failure_of(stream.at, &[]);
        }
    }

    /// The stream's next response. Reopens the stream whenever it breaks before the deadline.
    async fn answer(&mut self, timeout: Duration, finishing: bool) -> Result<v1::ImportProgress, ClientError> {
        let until = Instant::now() + timeout.max(self.client.shared.config.deadline) * 2;
        let mut backoff = Backoff::new(self.client.shared.config.backoff);
        loop {
            let fresh = self.stream.is_none();
            self.connected().await?;
            if fresh && finishing {
                self.send_finish().await;
            }
            let Some(stream) = self.stream.as_mut() else { continue };
            let address = self.client.shared.endpoints.get(stream.at).0;
            let failure = match tokio::time::timeout(timeout, stream.answers.message()).await {
                Ok(Ok(Some(progress))) => {
                    self.client.keep_receipt(&progress);
                    return Ok(progress);
                }
                Ok(Ok(None)) => broken_off(),
                Ok(Err(status)) => Failure::of(&status, &address),
                Err(_) => Failure::timed_out(&address, timeout),
            };
            self.drop_stream();
            let pause = backoff.pause(self.client.shared.entropy.sixteen()[0]);
            // An expired session is renewed when the stream is reopened.
            let retry = failure.retry || failure.error.code == SESSION_NEEDED;
            if !retry || Instant::now() + pause >= until {
                return Err(failure.error);
            }
            tracing::debug!(code = failure.error.code, "the import stream broke; reconnecting");
            tokio::time::sleep(pause).await;
        }
    }

    /// Ensures that a stream is open, the import has begun on it, and every pending batch has been sent.
    async fn connected(&mut self) -> Result<(), ClientError> {
        if self.stream.is_none() {
            let (session, until) = (&*self, Instant::now() + self.client.shared.config.deadline);
            let stream = session.client.open_stream(until, |at| session.open(at)).await?;
            self.stream = Some(stream);
        }
        Ok(())
    }

    async fn open(&self, at: usize) -> Result<Stream<E::Request>, Failure> {
        let (address, channel) = self.client.shared.endpoints.get(at);
        let attempt = self.client.shared.config.attempt_write;
        // The capacity covers the begin message, all pending batches, and one more batch or the finish, so no send
        // blocks.
        let (requests, receiver) = mpsc::channel(WINDOW + 3);
        let first = opening::<E>(&self.begin, &self.waiting, self.known_reference.as_ref());
        // Responses to pending batches are read later, one by one. The others are read while opening the stream.
        let answered = first.len() - self.waiting.len();
        for request in first {
            requests.try_send(request).map_err(|_| broken_off())?;
        }
        let mut request = self.client.request(ReceiverStream::new(receiver), Duration::from_millis(DEADLINE_MAX_MS));
        if self.repeated {
            // Acknowledged batches are not sent again, so this stream must not supersede a later import.
            request.metadata_mut().insert(proto::metadata::RESUME, MetadataValue::from_static("1"));
        }
        let start = async {
            let mut answers = E::stream(channel, request).await?.into_inner();
            for _ in 0..answered {
                if answers.message().await?.is_none() {
                    return Ok(None);
                }
            }
            Ok::<_, Status>(Some(answers))
        };
        match tokio::time::timeout(attempt, start).await {
            Ok(Ok(Some(answers))) => Ok(Stream { at, requests, answers }),
            Ok(Ok(None)) => Err(broken_off()),
            Ok(Err(status)) => Err(Failure::of(&status, &address)),
            Err(_) => Err(Failure::timed_out(&address, attempt)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::Behaviour::{BreakAfter, Work};
    use crate::fake::{Fake, client};

    fn entry(row: u64) -> v1::ImportEntry {
        v1::ImportEntry { row, source_ref: row.to_string(), lookout: None }
    }

    fn names(requests: &[v1::ImportRequest]) -> Vec<String> {
        use import_request::Step;
        let name = |request: &v1::ImportRequest| match request.step.as_ref().expect("step") {
            Step::Begin(_) => "begin".to_string(),
            Step::Batch(batch) => format!("{} entries, kept {:?}", batch.entries.len(), batch.kept),
            Step::Finish(_) => "finish".to_string(),
        };
        requests.iter().map(name).collect()
    }

    #[test]
    fn a_reopened_stream_always_names_an_entry() {
        let begin = v1::ImportBegin::default();
        let (known_reference, mut waiting) = ("r1".to_string(), VecDeque::<Batch<v1::ImportEntry>>::new());
        assert_eq!(names(&opening(&begin, &waiting, None)), ["begin"]);
        assert_eq!(names(&opening(&begin, &waiting, Some(&known_reference))), ["begin", "0 entries, kept [\"r1\"]"]);
        waiting.push_back(Batch { entries: vec![entry(1)], kept: Vec::new() });
        assert_eq!(names(&opening(&begin, &waiting, Some(&known_reference))), ["begin", "1 entries, kept []"]);
    }

    #[tokio::test]
    async fn resending_is_reported() {
        for (script, repeated) in [(Work, false), (BreakAfter(1), true)] {
            let fake = Fake::new([&[script], &[Work]]);
            let mut session = client(&fake, Duration::from_secs(5)).begin_import("list", "id").await.expect("begins");
            session.send(vec![entry(1)]).await.expect("sends");
            session.acknowledged().await.expect("acknowledged");
            session.finish().await.expect("finishes");
            assert_eq!(session.repeated(), repeated);
        }
    }

    #[tokio::test]
    async fn the_resume_header_is_sent_on_reconnect_only() {
        for (first, expected) in [(Work, vec![false]), (BreakAfter(1), vec![false, true])] {
            let fake = Fake::new([&[first], &[Work]]);
            let mut session = client(&fake, Duration::from_secs(5)).begin_import("list", "id").await.expect("begins");
            session.send(vec![entry(1)]).await.expect("sends");
            session.acknowledged().await.expect("acknowledged");
            session.finish().await.expect("finishes");
            let nodes = fake.nodes.lock().expect("lock");
            assert_eq!(nodes.values().flat_map(|node| node.resumes.clone()).collect::<Vec<_>>(), expected);
        }
    }

    #[tokio::test]
    async fn kept_references_count_as_entries_of_a_batch() {
        let fake = Fake::new([&[Work]]);
        let mut session = client(&fake, Duration::from_secs(5)).begin_import("list", "id").await.expect("begins");
        let error = session.keep(vec!["r".into(); IMPORT_BATCH_MAX + 1]).await.expect_err("too many");
        assert_eq!(error.field.as_deref(), Some("entries"));
    }
}
