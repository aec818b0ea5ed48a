//! A user who calls the API in JSON. Each test module adds the calls that it needs.

use serde_json::Value;

use super::Cluster;
use super::people::Person;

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

    #[track_caller]
    pub fn fails(&self, call: &str, request: Value, words: &str) {
        let error = self.try_call(call, request).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}
