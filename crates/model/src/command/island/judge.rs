//! Record what came of holding an island's answers against what it had missed: each once, and with an event where somebody
//! must hear of it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::cluster::island::Unjudged;
use crate::command::Outcome;
use crate::command::append::{append, refused_elsewhere};
use crate::command::decide::Context;
use crate::storage::view::{Effects, Read, View, Write};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JudgeAnswers {
    pub answers: Vec<Judged>,
}

/// What came of one answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Judged {
    /// Where its event stands.
    pub index: u64,
    pub late_hits: u32,
    pub revoked: bool,
    /// It could not be judged in full.
    pub unjudgeable: bool,
    /// Of its late hits, and that its officer was revoked.
    pub event: Option<EventDraft>,
}

pub fn decide(view: &dyn View, context: Context, command: &JudgeAnswers) -> Read<Effects> {
    if let Some(refused) = refused_elsewhere(view, context)? {
        return Ok(refused);
    }
    let (mut episodes, mut done, mut events) = (BTreeMap::new(), BTreeSet::new(), Vec::new());
    for judged in &command.answers {
        // Another node, or an earlier attempt, was first.
        let Some(Unjudged { node, episode: number }) = view.unjudged(judged.index)? else { continue };
        if !done.insert(judged.index) {
            continue;
        }
        events.extend(judged.event.clone());
        let episode = match episodes.remove(&(node, number)) {
            Some(episode) => Some(episode),
            None => view.episode(node, number)?,
        };
        let Some(mut episode) = episode else { continue };
        episode.judged += 1;
        episode.late_hits += u64::from(judged.late_hits);
        episode.revoked += u64::from(judged.revoked);
        episode.unjudgeable += u64::from(judged.unjudgeable);
        episodes.insert((node, number), episode);
    }
    let (mut writes, _) = append(view, context, &events)?;
    writes.extend(done.into_iter().map(Write::DeleteUnjudged));
    writes.extend(episodes.into_values().map(Write::PutEpisode));
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
