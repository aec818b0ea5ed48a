//! The steps of an answer on its way through the audit that nobody sees from outside the process. Whoever tests that a crash at any of
//! them leaves no answer without its event (T08) is told of each; in production nobody is.

use std::sync::Arc;

/// A step that an answer has come to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Its event is sealed and in no queue.
    Drafted,
    /// Its event waits for the next entry of the log.
    Queued,
    /// Its event is durable, and the answer may leave.
    Released,
}

/// Who is told.
#[derive(Clone, Default)]
pub struct Steps(Option<Arc<dyn Fn(Step) + Send + Sync>>);

impl Steps {
    /// Tells somebody, who may end the process there and then.
    pub fn told(to: impl Fn(Step) + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(to)))
    }

    pub(crate) fn reached(&self, step: Step) {
        if let Some(tell) = &self.0 {
            tell(step);
        }
    }
}
