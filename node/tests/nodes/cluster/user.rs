//! A user who calls the API in JSON. Each test module adds the calls that it needs.

use proto::v1;
use proto::v1::paper_feed_request::Step;
use serde_json::Value;

use super::people::Person;
use super::{Cluster, new_id};

/// Calls node 1, on a new connection each time so that the node may restart in between.
pub struct User<'a>(pub &'a Cluster, pub Person);

impl<'a> User<'a> {
    pub fn signed_on(cluster: &'a Cluster, user: &str) -> Self {
        let session = cluster.signed_on(user);
        Self(cluster, Self::of(cluster, user, "CBP").1.in_session(&session, "test"))
    }

    pub fn of(cluster: &'a Cluster, user: &str, agency: &str) -> Self {
        Self(cluster, cluster.run(1, async |channel| Person::of(&channel, user, agency)))
    }

    /// Calls `Service/Method`, with a new request id unless it has one. An error is its code and its text.
    pub fn try_call(&self, call: &str, request: Value) -> Result<Value, String> {
        self.0.call_json(self.0.channel_with(1, None), &self.1, call, request)
    }

    #[track_caller]
    pub fn call(&self, call: &str, request: Value) -> Value {
        self.try_call(call, request).unwrap()
    }

    /// Sends visas or travel authorisations as changes of a feed. Returns how many were created and updated, and
    /// fails the test if one was rejected.
    pub fn feed_papers(&self, source: &str, papers: &[Value]) -> (u64, u64) {
        let progress = self.try_feed_papers(source, papers);
        assert_eq!(progress.rejected, []);
        (progress.created, progress.updated)
    }

    pub fn try_feed_papers(&self, source: &str, papers: &[Value]) -> v1::ImportProgress {
        let entry = |(row, paper): (u64, &Value)| v1::PaperEntry {
            row,
            source_ref: paper["document"]["number"].as_str().unwrap().into(),
            paper: Some(serde_json::from_value(paper.clone()).unwrap()),
        };
        let batch = v1::PaperBatch { entries: (1..).zip(papers).map(entry).collect(), kept: Vec::new() };
        let begin = v1::FeedBegin { source: source.into(), import_id: new_id().to_string(), partial: true };
        let steps = [Step::Begin(begin), Step::Batch(batch)].map(|step| v1::PaperFeedRequest { step: Some(step) });
        self.0.run(1, async |channel| {
            let mut client = v1::papers_client::PapersClient::new(channel);
            let request = self.1.request(futures_util::stream::iter(steps));
            let mut answers = client.feed(request).await.unwrap().into_inner();
            answers.message().await.unwrap();
            answers.message().await.unwrap().unwrap()
        })
    }

    #[track_caller]
    pub fn fails(&self, call: &str, request: Value, words: &str) {
        let error = self.try_call(call, request).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}
