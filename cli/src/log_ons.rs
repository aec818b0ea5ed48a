//! Records which users this process logs on. Most log-ons happen automatically, as part of another call.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use client::{SessionFile, SessionStore};

/// A context file and one of its users.
type LogOn = (PathBuf, String);

static LOG_ONS: Mutex<BTreeSet<LogOn>> = Mutex::new(BTreeSet::new());

fn lock_log_ons() -> MutexGuard<'static, BTreeSet<LogOn>> {
    LOG_ONS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The users of a context who were logged on since the last call, and have not been logged off.
pub(crate) fn take(context: &Path) -> Vec<String> {
    let mut all = lock_log_ons();
    let users = all.iter().filter(|(file, _)| file == context).map(|(_, user)| user.clone()).collect();
    all.retain(|(file, _)| file != context);
    users
}

/// A session file whose new sessions are noted.
pub(crate) struct Watched {
    file: SessionFile,
    log_on: LogOn,
}

impl Watched {
    pub(crate) fn beside(context: &Path, agency: &str, user: &str) -> Self {
        Self { file: SessionFile::beside(context, agency, user), log_on: (context.to_path_buf(), user.to_string()) }
    }
}

impl SessionStore for Watched {
    fn load(&self) -> io::Result<Option<String>> {
        self.file.load()
    }

    fn save(&self, handle: Option<&str>) -> io::Result<()> {
        self.file.save(handle)?;
        if handle.is_some() {
            lock_log_ons().insert(self.log_on.clone());
        } else {
            lock_log_ons().remove(&self.log_on);
        }
        Ok(())
    }

    fn try_lock(&self) -> io::Result<Option<Box<dyn Send>>> {
        self.file.try_lock()
    }
}
