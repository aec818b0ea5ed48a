//! Texts of policies that were checked and parsed, each once: that takes far longer than a decision by them, and
//! whoever puts policies in force reads one text several times. In the simulation all nodes share a library, as they
//! share the tables of names.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::access::policy_bundle::PolicyBundle;

use crate::bundle::{Bundle, digest};
use crate::error::BundleError;
use crate::nesting;

/// Texts that are kept: those in force, those proposed, and some of before. Beyond it all are forgotten.
const TEXTS_MAX: usize = 16;

/// Policies, by the digest of their text.
#[derive(Debug, Default)]
pub struct Library(Mutex<BTreeMap<[u8; 32], Arc<Bundle>>>);

impl Library {
    /// The policies that hold as long as nobody has put any.
    pub fn built_in(&self) -> Result<Arc<Bundle>, BundleError> {
        self.load(&Bundle::built_in_text())
    }

    /// Checks and takes a text of policies, or gives what it was before.
    pub fn load(&self, text: &str) -> Result<Arc<Bundle>, BundleError> {
        nesting::check(text)?;
        self.load_at_any_depth(text)
    }

    fn load_at_any_depth(&self, text: &str) -> Result<Arc<Bundle>, BundleError> {
        let key = digest(&[text]);
        if let Some(known) = self.known().get(&key) {
            return Ok(known.clone());
        }
        // Nobody waits for it: whoever loads the same text meanwhile comes to the same.
        let bundle = Arc::new(Bundle::load_at_any_depth(text)?);
        let mut known = self.known();
        if known.len() >= TEXTS_MAX {
            known.clear();
        }
        known.insert(key, bundle.clone());
        Ok(bundle)
    }

    /// Takes policies of the directory that were in force already.
    pub fn of(&self, stored: &PolicyBundle) -> Result<Arc<Bundle>, BundleError> {
        Bundle::check_stored(stored)?;
        self.load_at_any_depth(&stored.text)
    }

    /// Takes policies that are to come into force: they must decide every case of this program's corpus as it says.
    pub fn for_activation(&self, stored: &PolicyBundle) -> Result<Arc<Bundle>, BundleError> {
        nesting::check(&stored.text)?;
        let bundle = self.of(stored)?;
        bundle.check_activation(stored)?;
        Ok(bundle)
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<[u8; 32], Arc<Bundle>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
