//! What an e-mail says, and when one is due. Its text is made only of the constants here and the portal's address.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client::v1;
use model::records::work_topic::WorkTopic;

const RETRY_MAX: Duration = Duration::from_secs(300);

/// A kind of work that can be announced by e-mail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub(crate) enum Topic {
    /// Officer safety alerts that nobody has acknowledged.
    Alerts,
    /// Journeys with hits, or with travellers who are not cleared.
    Arrivals,
    /// Escalated hits.
    Escalations,
    /// Hits found after an offline inspection.
    LateHits,
    /// Lookouts and edits to approve.
    Approvals,
    /// The account's unread notices.
    Notices,
}

impl Topic {
    /// The cluster's topic, the title and the portal's page.
    fn parts(self) -> (WorkTopic, &'static str, &'static str) {
        match self {
            Self::Alerts => (WorkTopic::Alerts, "Safety alerts", "/secondary/alerts"),
            Self::Arrivals => (WorkTopic::Flights, "Arrivals desk", "/flights"),
            Self::Escalations => (WorkTopic::Escalations, "Escalations", "/secondary/escalations"),
            Self::LateHits => (WorkTopic::LateHits, "Late hits", "/queues/late-hits"),
            Self::Approvals => (WorkTopic::Approvals, "Approvals", "/queues/approvals"),
            Self::Notices => (WorkTopic::Notices, "Notices", "/queues/notices"),
        }
    }

    pub(super) fn code(self) -> &'static str {
        self.parts().0.code()
    }

    pub(super) fn title(self) -> &'static str {
        self.parts().1
    }
}

/// The topics that have work, each with a token that changes whenever its page does.
pub(super) type Waiting = BTreeMap<Topic, String>;

pub(super) fn waiting(wanted: &[Topic], state: &[v1::WorkTopic]) -> Waiting {
    let token = |topic: &Topic| {
        let found = state.iter().find(|it| it.name == topic.code() && it.count > 0)?;
        Some((*topic, found.token.clone()))
    };
    wanted.iter().filter_map(token).collect()
}

/// The subject and the text.
pub(super) fn message(waiting: &Waiting, portal: &str) -> (String, String) {
    let titles = Vec::from_iter(waiting.keys().map(|topic| topic.title()));
    let links = Vec::from_iter(waiting.keys().map(|topic| format!("{}\n{portal}{}\n", topic.title(), topic.parts().2)));
    (
        format!("Portcullis: {}", titles.join(", ")),
        format!("Work is waiting. Sign in to see it.\n\n{}", links.join("\n")),
    )
}

/// What one recipient has been told.
#[derive(Default)]
pub(super) struct Digest {
    /// The token of each topic in its last message, and the time of that message.
    sent: BTreeMap<Topic, (String, Instant)>,
    failures: u32,
    retry_at: Option<Instant>,
}

impl Digest {
    /// Whether a topic has changed since its last message, which was at least `every` ago. Each topic has its own
    /// pause, so that a message about notices does not delay a safety alert.
    pub(super) fn is_due(&self, waiting: &Waiting, every: Duration, now: Instant) -> bool {
        let is_news = |(topic, token): (&Topic, &String)| {
            self.sent.get(topic).is_none_or(|(sent, at)| sent != token && now.duration_since(*at) >= every)
        };
        self.retry_at.is_none_or(|at| now >= at) && waiting.iter().any(is_news)
    }

    pub(super) fn delivered(&mut self, waiting: &Waiting, now: Instant) {
        for (topic, token) in waiting {
            if self.sent.get(topic).is_none_or(|(sent, _)| sent != token) {
                self.sent.insert(*topic, (token.clone(), now));
            }
        }
        (self.failures, self.retry_at) = (0, None);
    }

    pub(super) fn failed(&mut self, now: Instant) {
        self.retry_at = Some(now + retry_pause(self.failures));
        self.failures = self.failures.saturating_add(1);
    }

    /// Whether the last attempt failed, and there is still work to announce.
    pub(super) fn is_failing(&self, waiting: &Waiting) -> bool {
        self.failures > 0 && !waiting.is_empty()
    }
}

pub(super) fn retry_pause(earlier_failures: u32) -> Duration {
    Duration::from_secs(2_u64.saturating_pow(earlier_failures)).min(RETRY_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY: Duration = Duration::from_secs(60);

    fn work(topics: &[(&str, &str, u32)]) -> Waiting {
        let topic = |&(name, token, count): &(&str, &str, u32)| v1::WorkTopic {
            name: name.into(),
            token: token.into(),
            count,
            unavailable: false,
        };
        waiting(&[Topic::Notices, Topic::Alerts], &Vec::from_iter(topics.iter().map(topic)))
    }

    #[test]
    fn changes_are_gathered_for_each_topic_and_announced_until_a_message_is_delivered() {
        let (mut digest, start) = (Digest::default(), Instant::now());
        assert!(!digest.is_due(&work(&[("notices", "a", 0), ("flights", "a", 1)]), EVERY, start));

        let first = work(&[("notices", "b", 1)]);
        digest.failed(start);
        assert!(digest.is_failing(&first) && !digest.is_due(&first, EVERY, start));
        assert!(digest.is_due(&first, EVERY, start + retry_pause(0)));
        digest.delivered(&first, start);
        assert!(!digest.is_failing(&first) && !digest.is_due(&first, EVERY, start + 10 * EVERY));

        // One notice was read and another came, so the count is the same.
        let second = work(&[("notices", "c", 1)]);
        assert!(!digest.is_due(&second, EVERY, start + EVERY / 2) && digest.is_due(&second, EVERY, start + EVERY));
        assert!(digest.is_due(&work(&[("notices", "b", 1), ("alerts", "a", 1)]), EVERY, start));
        assert_eq!(retry_pause(u32::MAX), RETRY_MAX);
    }

    #[test]
    fn a_message_has_only_titles_and_links() {
        let (subject, text) = message(&work(&[("notices", "token", 7), ("alerts", "token", 3)]), "https://p.example");
        assert_eq!(subject, "Portcullis: Safety alerts, Notices");
        assert_eq!(
            text,
            "Work is waiting. Sign in to see it.\n\nSafety alerts\nhttps://p.example/secondary/alerts\n\n\
             Notices\nhttps://p.example/queues/notices\n"
        );
    }
}
