//! Faults of the archive's two object stores (places), the operator who responds to the integrity check's alerts, and
//! what must have happened before a run ends.

use model::audit::merkle::Hash;
use serde::{Deserialize, Serialize};

use super::places::{Failure, Outage};
use super::{Archive, Inner};

const BAD: &str = "portcullis_audit_archive_bad_segments";
const LOST: &str = "portcullis_audit_archive_lost_segments";

/// Whether an alert watches this gauge.
pub fn is_alert(metric: &str) -> bool {
    metric == BAD || metric == LOST
}

/// What the running nodes report.
#[derive(Debug, Clone, Copy, Default)]
pub struct Alerts {
    bad: bool,
    lost: bool,
}

impl Alerts {
    /// Adds the value of a gauge.
    pub fn add(&mut self, metric: &str, value: f64) {
        self.bad |= metric == BAD && value > 0.0;
        self.lost |= metric == LOST && value > 0.0;
    }
}

/// A fault of the unreliable place, whose index (0 or 1) is `place`. The fault begins only once a manifest lists an
/// object. `number` selects the affected object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trouble {
    /// The place fails for one node, or for all.
    Outage { place: usize, node: Option<u64>, failure: Failure, for_ms: u64 },
    /// An object is removed, or a bit of it flips.
    Damage { place: usize, number: u64, is_removed: bool },
    /// The place loses all objects.
    Emptied { place: usize },
    /// The place loses an object, and accepts no writes until the check reports that.
    ReadOnly { place: usize, number: u64 },
    /// Both places lose an object. Once the check reports that, an operator puts it back into the other place.
    Loss { place: usize, number: u64 },
}

impl Trouble {
    /// The fault's name, as `report` counts it.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Outage { failure: Failure::Down, .. } => "archive place down",
            Self::Outage { failure: Failure::Forgetful, .. } => "archive place forgets writes",
            Self::Outage { failure: Failure::Unmounted, .. } => "archive place not mounted",
            Self::Damage { is_removed: true, .. } => "archive object removed",
            Self::Damage { is_removed: false, .. } => "archive object damaged",
            Self::Emptied { .. } => "archive place emptied",
            Self::ReadOnly { .. } => "archive place read-only",
            Self::Loss { .. } => "archive object lost in both places",
        }
    }

    /// The one node that it affects.
    pub fn node(&self) -> Option<u64> {
        if let Self::Outage { node, .. } = self { *node } else { None }
    }
}

/// An object that both places lost.
struct Loss {
    digest: Hash,
    reliable_place: usize,
    from_ms: u64,
    to_ms: Option<u64>,
}

#[derive(Default)]
pub(super) struct Troubles {
    /// Faults that have not begun, each with whether it waits until the first log's year is archived.
    waiting: Vec<(Trouble, bool)>,
    losses: Vec<Loss>,
    alerts: Alerts,
    /// Since when the archive has been the only reason that the run continues.
    overdue_ms: Option<u64>,
}

impl Troubles {
    pub fn is_object_lost(&self) -> bool {
        self.losses.iter().any(|loss| loss.to_ms.is_none())
    }
}

impl Inner {
    /// Begins a fault; None if it has nothing to hit yet.
    fn begin(&mut self, trouble: Trouble, now: u64) -> Option<()> {
        let (listed, places) = (&self.listed, &mut self.places);
        let pick = |number: u64| listed.iter().nth((number % listed.len().max(1) as u64) as usize);
        match trouble {
            Trouble::Outage { place, node, failure, for_ms } => {
                listed.first()?;
                places.outages.push(Outage { place, node, failure, until_ms: now + for_ms });
            }
            Trouble::Damage { place, number, is_removed } => {
                let object = places.objects.get(pick(number)?)?;
                if is_removed {
                    places.files[place].remove(&object.name);
                } else {
                    let mut bytes = object.bytes.to_vec();
                    *bytes.get_mut((number >> 32) as usize % object.bytes.len().max(1))? ^= 1;
                    places.files[place].insert(object.name.clone(), bytes.into());
                }
            }
            Trouble::Emptied { place } => places.files[place].clear(),
            Trouble::ReadOnly { place, number } => {
                places.files[place].remove(&places.objects.get(pick(number)?)?.name);
                places.read_only = Some(place);
            }
            Trouble::Loss { place, number } => {
                let digest = *pick(number)?;
                let name = &places.objects.get(&digest)?.name;
                places.files.iter_mut().for_each(|files| drop(files.remove(name)));
                self.troubles.losses.push(Loss { digest, reliable_place: 1 - place, from_ms: now, to_ms: None });
            }
        }
        Some(())
    }

    /// What has yet to happen before the run may end.
    fn outstanding(&self, has_auditor: bool) -> Option<String> {
        if self.troubles.is_object_lost() {
            return Some("the check does not report an object that both places lost".into());
        }
        if self.places.read_only.is_some() {
            return Some("the check does not report an object that it cannot repair".into());
        }
        if let Some(group) = self.unarchived_log() {
            return Some(format!("the closed year of {group} is not archived"));
        }
        if let Some((trouble, _)) = self.troubles.waiting.first() {
            return Some(format!("{trouble:?} found no object"));
        }
        if let Some(name) = self.unsound_object() {
            return Some(format!("the check does not repair {name}"));
        }
        if self.troubles.alerts.bad || self.troubles.alerts.lost {
            return Some("a node reports damage, but both places are intact".into());
        }
        (has_auditor && !self.is_all_proven).then(|| "the archived receipts cannot be proven".into())
    }
}

/// How long the archive may take after everything else has recovered: enough to archive a year, and for one pass of the
/// integrity check that reports a loss and another that repairs it.
const OVERDUE_MAX_MS: u64 = 30_000;

impl Archive {
    /// Adds a fault that is due.
    pub fn expect(&self, trouble: Trouble, awaits_the_year: bool) {
        self.inner().troubles.waiting.push((trouble, awaits_the_year));
    }

    /// Answers the alerts, and begins the faults that have something to hit. Fails on a false alert.
    pub fn poll(&self, alerts: Alerts, now: u64) -> Result<(), String> {
        let inner = &mut *self.inner();
        let Inner { places, troubles, .. } = &mut *inner;
        troubles.alerts = alerts;
        if alerts.lost && troubles.losses.is_empty() {
            return Err("a node reports a lost object, and one place has always had them all".into());
        }
        if alerts.bad && places.read_only.take().is_some() {
            self.trace.mark("archive: the check reported an object that it cannot repair");
        }
        for loss in troubles.losses.iter_mut().filter(|loss| loss.to_ms.is_none()) {
            let Some(object) = places.objects.get(&loss.digest) else { continue };
            if alerts.lost {
                self.trace.mark("archive: the check reported a lost object");
            }
            // The loss can also end without an alert: a former leader that repeats its step writes the object again.
            if alerts.lost || places.is_intact(0, object) || places.is_intact(1, object) {
                crate::event!(self.trace, "put back {}", object.name);
                places.files[loss.reliable_place].insert(object.name.clone(), object.bytes.clone());
                loss.to_ms = Some(now);
            }
        }
        for (trouble, awaits_the_year) in std::mem::take(&mut inner.troubles.waiting) {
            if (!awaits_the_year || inner.is_year_archived()) && inner.begin(trouble, now).is_some() {
                crate::event!(self.trace, "trouble {trouble:?}");
            } else {
                inner.troubles.waiting.push((trouble, awaits_the_year));
            }
        }
        Ok(())
    }

    /// Whether a run that has otherwise recovered may end. Fails if the archive has kept it waiting for too long.
    pub fn is_at_rest(&self, has_auditor: bool, now: u64) -> Result<bool, String> {
        let mut inner = self.inner();
        let since = *inner.troubles.overdue_ms.get_or_insert(now);
        match inner.outstanding(has_auditor) {
            None => Ok(!inner.places.has_outage(now)),
            Some(what) if now > since + OVERDUE_MAX_MS => Err(format!("{what}, {} ms after all was well", now - since)),
            Some(_) => Ok(false),
        }
    }

    /// Whether both places lacked an object at some time of a span.
    pub fn had_lost_object(&self, from_ms: u64, to_ms: u64) -> bool {
        self.inner().troubles.losses.iter().any(|it| it.from_ms <= to_ms && it.to_ms.is_none_or(|end| from_ms <= end))
    }
}
