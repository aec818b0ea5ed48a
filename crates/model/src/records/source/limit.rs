//! How many entries of a source one person may remove or weaken in a day (decision 142).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::review::{Approval, SourceReview, Weakenings};
use super::{HOUR_MS, ImportChange, LARGE_PERCENT, Plan, SourceState};
use crate::base::codec::Stored;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{ImportId, RequestId, UserId};
use crate::base::time::UnixMillis;
use crate::records::record::Stamp;

/// The percentage that means "no limit": no change is held for approval.
pub const NO_LIMIT: u8 = 100;
/// The `field` of the rejection of a row whose weakening is held.
pub const HELD_FIELD: &str = "change_limit";
/// The default limit of a source that has had a URL, and so changes unattended.
const PUBLISHED_PERCENT: u8 = 2;
/// A source that never had a URL has no default limit until it has had more entries than this.
const SMALL_ENTRIES: u64 = 50;
/// Once a source has a default limit, the limit allows at least this many entries.
const LEAST_ENTRIES: u64 = 10;
const DAY_MS: u64 = 24 * HOUR_MS;
/// How long a [`Loss`] stays visible to supervisors.
const NOTICE_MS: u64 = 7 * DAY_MS;

/// How many entries of a source of this size may be weakened in a day by a sender that has no limit of its own.
pub fn default_allowance(size: u64) -> u64 {
    if size > SMALL_ENTRIES { (size * u64::from(LARGE_PERCENT) / 100).max(LEAST_ENTRIES) } else { u64::MAX }
}

fn loses_too_much(&ImportChange { before, removed, replaced, downgraded, lifted, .. }: &ImportChange) -> bool {
    ImportChange { before, harmed: removed + replaced + downgraded + lifted, ..ImportChange::default() }
        .exceeds(LARGE_PERCENT)
}

/// What the limit of a source depends on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceGuard {
    /// The size that the limit is a share of; 0 until it is known. Only an approval raises it.
    pub base: u64,
    /// Whether an import has ever found the source too large to be exempt.
    pub is_large: bool,
    /// Whether a person set the limit. If not, any limit was set automatically by an import.
    pub is_limit_chosen: bool,
    pub url_set_by: Option<UserId>,
    pub losses: Vec<Loss>,
    /// Set while the source's plan is held.
    pub hold: Option<Hold>,
    /// The id of the last request that [`LimitedSource::claim`] allowed, so that a retry is not counted again.
    pub granted: Option<RequestId>,
}

impl Stored for SourceGuard {
    const TAG: u16 = 650;
    const VERSION: u8 = 1;
}

/// The entries that one user removed or weakened without approval within one hour.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    pub last: Stamp,
    pub entries: u64,
}

/// How a change came to be held. Stored by position: add variants at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hold {
    /// A preview counted the whole change and found it above the limit.
    Previewed,
    /// A running import reached the limit. Each further batch adds to the held change.
    Streamed,
}

/// Why a source may lack what its publisher lists, or keep what was delisted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trouble {
    Held,
    Failed,
    Stale,
}

impl Trouble {
    pub const ALL: [Self; 3] = [Self::Held, Self::Failed, Self::Stale];

    /// Its name in metrics and in the API.
    pub fn code(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Failed => "failed",
            Self::Stale => "stale",
        }
    }
}

/// A source with its limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LimitedSource {
    pub state: SourceState,
    pub guard: SourceGuard,
    /// False below feature level 15, where only a limit that was set applies, to each import by itself.
    pub is_guarded: bool,
}

impl LimitedSource {
    fn is_published(&self) -> bool {
        self.guard.url_set_by.is_some() || !self.state.urls.is_empty()
    }

    /// Whether the source is small, and its only limit is the one that an import sets automatically to catch a misread
    /// file. That limit holds a previewed import that loses too many entries, but lets corrections pass.
    fn limits_only_losses(&self) -> bool {
        self.state.limit_percent == Some(LARGE_PERCENT)
            && !(self.guard.is_limit_chosen || self.guard.is_large || self.is_published())
    }

    /// The limit that was set, or else the default.
    pub fn percent(&self) -> u8 {
        match self.state.limit_percent {
            Some(percent) => percent,
            None if !self.is_guarded => NO_LIMIT,
            None if self.is_published() => PUBLISHED_PERCENT,
            None => LARGE_PERCENT,
        }
    }

    /// The plan that waits for approval.
    pub fn held(&self) -> Option<&Plan> {
        let is_held = self.guard.hold.is_some() && self.percent() < NO_LIMIT;
        let by_counts = self.state.held().filter(|plan| !self.limits_only_losses() || loses_too_much(&plan.change));
        self.state.plan.as_ref().filter(|_| is_held).or(by_counts)
    }

    /// The plan that is approved, and waits to be run again.
    pub fn approved(&self) -> Option<&Plan> {
        self.state.plan.as_ref().filter(|plan| plan.approved.is_some() && !plan.begun)
    }

    /// Who may not approve the held change.
    pub fn responsible_users(&self) -> BTreeSet<UserId> {
        let Some(plan) = self.held() else { return BTreeSet::new() };
        self.guard.url_set_by.iter().chain([&plan.requested.by]).cloned().collect()
    }

    /// Whether everyone responsible for the source's changes is on record. False below feature level 15, and if the
    /// URLs were set before `url_set_by` existed.
    pub fn knows_causers(&self) -> bool {
        self.is_guarded && (self.state.urls.is_empty() || self.guard.url_set_by.is_some())
    }

    pub fn has(&self, trouble: Trouble, now: UnixMillis) -> bool {
        match trouble {
            Trouble::Held => self.held().is_some(),
            // A refresh that is held also records a failure.
            Trouble::Failed => self.state.refresh_error.is_some() && self.held().or(self.approved()).is_none(),
            Trouble::Stale => self.state.is_stale(now),
        }
    }

    /// The losses that supervisors are shown.
    pub fn losses(&self, now: UnixMillis) -> impl Iterator<Item = &Loss> {
        self.guard.losses.iter().filter(move |loss| now.since(loss.last.at) < NOTICE_MS)
    }

    /// How many more entries may be weakened now without approval.
    pub fn allowance(&self, size: u64, now: UnixMillis) -> u64 {
        let today = self.losses(now).filter(|loss| now.since(loss.last.at) < DAY_MS);
        let spent: u64 = today.map(|loss| loss.entries).sum();
        let hundredths = self.guard.base.min(size.saturating_add(spent)).saturating_mul(self.percent().into());
        let total = match self.state.limit_percent {
            Some(NO_LIMIT..) => u64::MAX,
            Some(_) if self.limits_only_losses() => u64::MAX,
            Some(_) => hundredths / 100,
            None if self.is_published() => hundredths.div_ceil(100),
            None if self.guard.is_large => (hundredths / 100).max(LEAST_ENTRIES),
            None => u64::MAX,
        };
        total.saturating_sub(spent)
    }

    /// Notes the size of the source before an import adds to it.
    pub fn measure(&mut self, size: u64) {
        self.guard.is_large |= size > SMALL_ENTRIES;
        if self.guard.base == 0 {
            self.guard.base = size;
        }
    }

    /// The refusal for an import whose weakenings are held.
    pub fn refusal(&self, import: ImportId, now: UnixMillis) -> Option<Refusal> {
        let change = self.held().filter(|plan| plan.import == import)?.change;
        let (source, percent, left) = (&self.state.source, self.percent(), self.allowance(change.before, now));
        let left = if self.limits_only_losses() { String::new() } else { format!(", which allows {left} more") };
        let text = format!(
            "held for approval: {change} is above the limit of {percent} % a day for `{source}`{left}; only additions \
             apply. After another user has run `portcullis source approve {source}`, repeat this command"
        );
        Some(Refusal::new(RefusalCode::ImportHeld, text))
    }

    /// Replaces the plan with a preview. If the limit does not allow all of its weakenings, it holds them all.
    pub fn preview(&mut self, review: &mut SourceReview, plan: Plan, weakenings: Weakenings) {
        self.measure(plan.change.before);
        let covered = review.covers(plan.import, &plan.requested, &weakenings);
        let unapproved = weakenings.count.saturating_sub(covered);
        let is_held = if self.limits_only_losses() {
            unapproved > 0 && loses_too_much(&plan.change)
        } else {
            unapproved > self.allowance(plan.change.before, plan.requested.at)
        };
        let approval = review.approval.as_ref().filter(|_| covered > 0 && !is_held);
        self.state.plan = Some(Plan { approved: approval.map(|it| it.given.clone()), ..plan });
        self.guard.hold = is_held.then_some(Hold::Previewed);
        review.held = if is_held { weakenings } else { Weakenings::default() };
    }

    /// Charges weakenings to the approval and the day's allowance before they are written. If they do not fit, all of
    /// them are held. `change` counts only these weakenings, and has the source's size.
    pub fn claim(
        &mut self,
        review: &mut SourceReview,
        import: ImportId,
        stamp: Stamp,
        change: ImportChange,
        weakenings: Weakenings,
    ) {
        self.measure(change.before);
        let held_for = self.held().filter(|plan| plan.import == import).map(|plan| plan.requested.by.clone());
        let covered = review.covers(import, &stamp, &weakenings);
        let unapproved = weakenings.count.saturating_sub(covered);
        match held_for {
            // Do not add to another user's held change, because the user who adds to it could then approve it.
            Some(by) if by != stamp.by || self.guard.hold != Some(Hold::Streamed) => {}
            Some(_) if review.held.contains(&weakenings) => {}
            Some(_) => {
                review.held.merge(weakenings);
                if let Some(plan) = &mut self.state.plan {
                    plan.change.merge(&change);
                }
            }
            None if unapproved > self.allowance(change.before, stamp.at) => {
                let fields = self.state.fields.clone();
                self.state.plan = Some(Plan { import, change, fields, requested: stamp, approved: None, begun: false });
                (self.guard.hold, review.held) = (Some(Hold::Streamed), weakenings);
            }
            None => {
                review.spend(import, covered);
                self.record_loss(stamp, unapproved);
            }
        }
    }

    fn record_loss(&mut self, stamp: Stamp, entries: u64) {
        let losses = &mut self.guard.losses;
        losses.retain(|loss| stamp.at.since(loss.last.at) < NOTICE_MS);
        if entries == 0 {
            return;
        }
        let is_same = |loss: &Loss| loss.last.by == stamp.by && loss.last.at.0 / HOUR_MS == stamp.at.0 / HOUR_MS;
        let earlier = losses.iter().position(is_same).map_or(0, |at| losses.remove(at).entries);
        losses.push(Loss { last: stamp, entries: earlier + entries });
    }

    /// Approves the held plan. The approver has seen the source's size, so the limit is a share of that from now on.
    pub fn approve(&mut self, review: &mut SourceReview, plan: Plan, given: Stamp) {
        let ImportChange { before, created, removed, harmed, .. } = plan.change;
        // A plan from below feature level 15, or one that a lowered limit holds, has only its counts.
        let weakenings = if review.held.count == harmed { review.held.clone() } else { Weakenings::counted(harmed) };
        self.release(review);
        review.approval = Some(Approval { import: plan.import, given: given.clone(), weakenings });
        self.guard.base = before.saturating_sub(removed.saturating_sub(created)).max(1);
        self.state.plan = Some(Plan { approved: Some(given), ..plan });
    }

    /// Discards the plan and the weakenings that were held for approval.
    pub fn release(&mut self, review: &mut SourceReview) {
        (self.state.plan, self.guard.hold, review.held) = (None, None, Weakenings::default());
    }
}
