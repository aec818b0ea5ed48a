//! The preview of an import. One node keeps the counts, so after an error a preview must start over.

use std::collections::VecDeque;
use std::time::Duration;

use model::base::limits::DEADLINE_MAX_MS;
use proto::v1;
use proto::v1::preview_request::Step;
use proto::v1::sources_client::SourcesClient;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status, Streaming};

use crate::call::ANSWER_BYTES_MAX;
use crate::error::Failure;
use crate::import::{BATCH_TIMEOUT, FINISH_TIMEOUT, WINDOW};
use crate::stream::broken_off;
use crate::{Acknowledged, Batch, Client, ClientError, Entry};

/// An entry whose import can be previewed.
pub trait Previewable: Entry {
    /// Whether it belongs to a feed of travel documents.
    const OF_A_FEED: bool;
    /// Wraps a batch as a step of the preview stream.
    fn preview(batch: Batch<Self>) -> Step;
}

impl Previewable for v1::ImportEntry {
    const OF_A_FEED: bool = false;
    fn preview(Batch { entries, kept }: Batch<Self>) -> Step {
        Step::Lookouts(v1::ImportBatch { entries, kept })
    }
}

impl Previewable for v1::DocumentEntry {
    const OF_A_FEED: bool = true;
    fn preview(Batch { entries, kept }: Batch<Self>) -> Step {
        Step::Documents(v1::FeedBatch { entries, kept })
    }
}

/// A preview that has begun.
pub struct Preview<E> {
    client: Client,
    endpoint: usize,
    is_new: bool,
    /// The entries of the batches that are not answered yet.
    waiting: VecDeque<Vec<E>>,
    requests: mpsc::Sender<v1::PreviewRequest>,
    answers: Streaming<v1::PreviewResponse>,
}

impl Client {
    /// Begins the preview of the import with this source and id. None: the node is too old for previews.
    pub async fn begin_preview<E: Previewable>(
        &self,
        source: &str,
        import_id: &str,
    ) -> Result<Option<Preview<E>>, ClientError> {
        let begin = v1::ImportBegin { source: source.into(), import_id: import_id.into() };
        let until = Instant::now() + self.shared.config.deadline;
        self.open_stream(until, |endpoint| self.open_preview::<E>(endpoint, begin.clone())).await
    }

    async fn open_preview<E: Previewable>(
        &self,
        endpoint: usize,
        begin: v1::ImportBegin,
    ) -> Result<Option<Preview<E>>, Failure> {
        let ((address, channel), attempt) = (self.shared.endpoints.get(endpoint), self.shared.config.attempt_write);
        let (requests, receiver) = mpsc::channel(WINDOW);
        requests.try_send(v1::PreviewRequest { step: Some(Step::Begin(begin)) }).map_err(|_| broken_off())?;
        let request = self.request(ReceiverStream::new(receiver), Duration::from_millis(DEADLINE_MAX_MS));
        let begun = async {
            let mut sources = SourcesClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX);
            let opened =
                if E::OF_A_FEED { sources.preview_feed(request).await } else { sources.preview_list(request).await };
            let mut answers = opened?.into_inner();
            Ok::<_, Status>((answers.message().await?, answers))
        };
        match timeout(attempt, begun).await {
            Ok(Ok((Some(first), answers))) => {
                let (client, waiting) = (self.clone(), VecDeque::new());
                Ok(Some(Preview { client, waiting, endpoint, is_new: first.is_new, requests, answers }))
            }
            Ok(Ok((None, _))) => Err(broken_off()),
            Ok(Err(status)) if status.code() == Code::Unimplemented => Ok(None),
            Ok(Err(status)) => Err(Failure::of(&status, &address)),
            Err(_) => Err(Failure::timed_out(&address, attempt)),
        }
    }
}

impl<E: Previewable> Preview<E> {
    /// Whether the source has no entries, so that no import can harm it.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Sends a batch to be compared. If the window is full, first waits for the oldest answer and returns it.
    pub async fn send(&mut self, batch: Batch<E>) -> Result<Option<Acknowledged<E>>, ClientError> {
        let done = if self.waiting.len() >= WINDOW { self.acknowledged().await? } else { None };
        self.waiting.push_back(batch.entries.clone());
        self.request(E::preview(batch));
        Ok(done)
    }

    /// The oldest outstanding batch, with the entries that the import would reject.
    pub async fn acknowledged(&mut self) -> Result<Option<Acknowledged<E>>, ClientError> {
        if self.waiting.is_empty() {
            return Ok(None);
        }
        let rejected = self.answer(BATCH_TIMEOUT).await?.rejected;
        let progress = v1::ImportProgress { rejected, ..Default::default() };
        Ok(self.waiting.pop_front().map(|entries| Acknowledged { entries, progress }))
    }

    /// Returns what the import would change. Every batch must have been acknowledged.
    pub async fn finish(mut self, finish: v1::PreviewFinish) -> Result<v1::PreviewResponse, ClientError> {
        if !self.waiting.is_empty() {
            return Err(ClientError::invalid("entries", "batches are still in flight"));
        }
        self.request(Step::Finish(finish));
        self.answer(FINISH_TIMEOUT).await
    }

    fn request(&self, step: Step) {
        // The channel holds a whole window, so it is never full. A closed stream reports the cause in its response.
        drop(self.requests.try_send(v1::PreviewRequest { step: Some(step) }));
    }

    async fn answer(&mut self, within: Duration) -> Result<v1::PreviewResponse, ClientError> {
        let endpoints = &self.client.shared.endpoints;
        let address = endpoints.get(self.endpoint).0;
        let failure = match timeout(within, self.answers.message()).await {
            Ok(Ok(Some(answer))) => {
                self.client.keep_receipt(&answer);
                return Ok(answer);
            }
            Ok(Ok(None)) => broken_off(),
            Ok(Err(status)) => Failure::of(&status, &address),
            Err(_) => Failure::timed_out(&address, within),
        };
        endpoints.after_failure_of(self.endpoint, &[]);
        Err(failure.error)
    }
}
