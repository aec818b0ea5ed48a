//! Notices: what whoever created a lookout is told of it (F46, F50), in a box of his in the record's own group. He
//! reads them there, and so do his supervisors. They hold codes, ids and times, and nothing of anybody who is looked
//! for.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{AgencyId, PortId, RecordId, RequestId, UserId};
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::{CODE_CHARS_MAX, NOTICES_MAX};
use crate::base::time::UnixMillis;
use crate::records::change::ChangeKind;
use crate::records::record::Dataset;

crate::coded! {
    /// What a notice is about.
    pub enum NoticeKind {
        /// Somebody's question met it.
        1 "queried" => Queried,
        /// It came up at a lane.
        2 "encountered" => Encountered,
        /// Somebody else changed it; which change it was stands beside.
        3 "changed" => Changed,
        4 "expires-soon" => ExpiresSoon,
        /// Nobody approved it within a day. It is off primary, or back at its approved version.
        5 "approval-missing" => ApprovalMissing,
        /// Its term is over, and it is off primary.
        6 "expired" => Expired,
        /// Somebody like its subject stood at a lane in the days before it was there.
        7 "met-before" => MetBefore,
        /// Somebody like its subject was let pass by a port that was cut off and had not heard of it.
        8 "late-hit" => LateHit,
        /// The automatic look-back stopped at its limit: there may be more encounters than it reported.
        9 "look-back-incomplete" => LookBackIncomplete,
        /// Secondary inspection confirmed that a traveller is its subject.
        10 "match-confirmed" => MatchConfirmed,
    }
}

crate::coded! {
    /// A notice of a step that could clear a listed traveller. From feature level 15.
    #[doc(hidden)]
    pub enum Review {
        1 "override-recorded" => OverrideRecorded,
        2 "override-submitted" => OverrideSubmitted,
        3 "override-approved" => OverrideApproved,
        4 "release-requested" => ReleaseRequested,
        5 "lift-requested" => LiftRequested,
    }
}

impl Review {
    /// [`NoticeKind`] is released and cannot grow. No other notice of this kind has a change.
    pub(crate) fn stored(self) -> (NoticeKind, ChangeKind) {
        let change = match self {
            Self::OverrideRecorded => ChangeKind::Created,
            Self::OverrideSubmitted => ChangeKind::Submitted,
            Self::OverrideApproved => ChangeKind::Approved,
            Self::ReleaseRequested => ChangeKind::Released,
            Self::LiftRequested => ChangeKind::Updated,
        };
        (NoticeKind::Queried, change)
    }

    /// What a notice tells, if it is one of these.
    pub fn of(notice: &Notice) -> Option<Self> {
        Self::ALL.iter().copied().find(|it| Some(it.stored()) == notice.change.map(|change| (notice.kind, change)))
    }

    /// The name of the mailbox that an agency's approvers share. Its notices are of requests that wait for them.
    pub fn approvers(agency: &AgencyId) -> Option<UserId> {
        UserId::new(&String::from_iter(format!("approvers@{agency}").chars().take(CODE_CHARS_MAX))).ok()
    }

    /// Whether a second person has to act.
    pub(crate) fn waits(self) -> bool {
        !matches!(self, Self::OverrideRecorded | Self::OverrideApproved)
    }
}

/// Of which questions whoever created a lookout wishes to hear (F46).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Wishes {
    pub queries: bool,
    pub encounters: bool,
}

impl Wishes {
    /// Whether he is told of a question that met it.
    pub fn hold_of(self, at_the_lane: bool) -> bool {
        self.queries || (self.encounters && at_the_lane)
    }
}

/// One notice.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Counted up in its box from 1; set where it is put in.
    pub number: u64,
    pub kind: NoticeKind,
    pub change: Option<ChangeKind>,
    pub dataset: Dataset,
    pub record: RecordId,
    pub version: u64,
    pub at: UnixMillis,
    /// Where it happened, if somewhere.
    pub port: Option<PortId>,
    /// Who changed it. Who asked is told to nobody but the audit.
    pub by: Option<UserId>,
    /// The event that it comes from, so that it is told once.
    pub cause: RequestId,
    pub read: bool,
}

/// The notices for one person from one group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mailbox {
    pub owner: UserId,
    /// In the order of their numbers, at most `NOTICES_MAX`.
    pub notices: Vec<Notice>,
    /// How many there ever were.
    pub posted: u64,
    /// Those that went unread, since there were too many.
    pub dropped: u64,
}

impl Stored for Mailbox {
    const TAG: u16 = 130;
    const VERSION: u8 = 1;
}

impl Mailbox {
    /// A box without anything in it.
    pub fn empty(owner: UserId) -> Self {
        Self { owner, notices: Vec::new(), posted: 0, dropped: 0 }
    }

    /// Puts a notice in, unless it is there already. Of too many the oldest goes that is least missed.
    pub fn put(&mut self, notice: Notice) {
        // Each version looks back anew, at the same days; and an island's answer may be judged by two.
        let same = |there: &Notice| {
            (there.cause, there.record, there.kind) == (notice.cause, notice.record, notice.kind)
                && (there.version == notice.version
                    || matches!(notice.kind, NoticeKind::MetBefore | NoticeKind::LateHit))
        };
        if self.notices.iter().any(same) && !planted(KnownBug::NoticePutInAgain) {
            return;
        }
        self.posted += 1;
        self.notices.push(Notice { number: self.posted, read: false, ..notice });
        if self.notices.len() > NOTICES_MAX {
            // What a look back told can be asked for again.
            let goes = self.notices.iter().position(|notice| notice.read || notice.kind == NoticeKind::MetBefore);
            self.dropped += u64::from(!self.notices.remove(goes.unwrap_or(0)).read);
        }
    }

    /// Takes note that these were read.
    pub fn mark_read(&mut self, numbers: &[u64]) {
        self.notices.iter_mut().filter(|notice| numbers.contains(&notice.number)).for_each(|notice| notice.read = true);
    }
}
