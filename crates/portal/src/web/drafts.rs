//! The key with which a page encrypts unsent input for its tab's storage.

use serde_json::{Value, json};

use super::Cx;

impl Cx {
    /// The draft key for a new session. The previous key is reused only for the same user, and only if they did not
    /// sign out, so unsent input survives a session timeout but not a sign-out or a change of user.
    pub fn draft_key_for(&self, user: &str, agency: &str) -> String {
        let same_user =
            self.session().ok().filter(|it| it.user == user && it.agency == agency && !it.draft_key.is_empty());
        same_user.map_or_else(|| self.portal.random(), |it| it.draft_key)
    }

    /// The values of `drafts.html`. The key is withheld from a locked or idle session. Idle time is checked here
    /// because pages that need no session never lock one.
    pub(super) fn drafts(&self) -> Value {
        let limit = self.portal.settings.idle_lock.as_millis();
        let active = self.session().ok().filter(|it| !it.locked && u128::from(self.now().since(it.seen)) < limit);
        json!({ "key": active.map(|it| it.draft_key), "posted": !self.head.method.is_safe() })
    }
}
