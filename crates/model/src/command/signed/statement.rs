//! What a person signs: a text that he can read, made by one function where it is signed and where it is checked.

use crate::access::people::SigningKey;
use crate::base::ids::{AgencyId, ClusterId, RequestId, UserId};
use crate::base::time::UnixMillis;
use crate::command::signed::{Act, Signature};
use crate::crypto::note;

/// Who does what, once, in which cluster.
#[derive(Debug, Clone, Copy)]
pub struct Statement<'a> {
    /// None: of a founding ceremony, whose secret is of one cluster alone.
    pub cluster: Option<ClusterId>,
    pub request: RequestId,
    pub user: &'a UserId,
    pub agency: &'a AgencyId,
    pub act: &'a Act,
}

impl Statement<'_> {
    /// The text as it is signed at a time. Its form is for ever: entries of the log are checked again whenever they are applied again.
    pub fn text(&self, at: UnixMillis) -> String {
        let Self { cluster, request, user, agency, act } = self;
        let cluster = cluster.map(|cluster| format!("cluster: {cluster}\n")).unwrap_or_default();
        format!(
            "portcullis statement 1\n{cluster}request: {request}\ntime: {at}\nby: {user} of {agency}\n{}",
            act.lines()
        )
    }

    /// The statement with its signature as a signed note (C2SP), which stock tools check; without the signature where the key has no name.
    pub fn note(&self, signature: &Signature, key: &SigningKey) -> String {
        let text = self.text(signature.at);
        let Some(verifier) = self.cluster.and_then(|cluster| key.verifier(cluster)) else { return text };
        let line =
            note::Signature { name: verifier.name().to_string(), id: verifier.id(), bytes: signature.bytes().to_vec() };
        note::Note { text, signatures: vec![line] }.to_string()
    }
}
