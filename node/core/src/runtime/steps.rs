//! Hooks at an answer's internal audit steps, for testing that a crash at any of them leaves no answer without its
//! event. Production installs none.

use std::sync::Arc;

/// A step that an answer has reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Its event is encrypted but not queued.
    Drafted,
    /// Its event waits for the next entry of the log.
    Queued,
    /// Its event is durable, and the answer may leave.
    Released,
}

/// An optional observer of steps.
#[derive(Clone, Default)]
pub struct Steps(Option<Arc<dyn Fn(Step) + Send + Sync>>);

impl Steps {
    /// Installs an observer, which may end the process at any step.
    pub fn told(to: impl Fn(Step) + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(to)))
    }

    pub(crate) fn reached(&self, step: Step) {
        if let Some(observer) = &self.0 {
            observer(step);
        }
    }
}
