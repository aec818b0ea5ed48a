//! The topics of pending work, such as referrals or approvals: who may follow each topic, and which items it counts.
//! Only records that the caller may see are counted.

use std::collections::BTreeSet;

use model::access::admit::{Hidden, Labelled, Seen};
use model::access::function::Function;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::command::envelope::Caller;
use model::records::case::CaseState;
use model::records::labels::Labels;
use model::records::life::Stage;
use model::records::work_topic::WorkTopic as Topic;
use node_core::gate::cut::Visibility;
use node_core::gate::{Admitted, Gate};
use node_core::services::manifests::is_operator;
use node_core::services::offline::late_hits::Basis;

use super::snapshot::{CHANGED_MS, Facts, Item, LANES_MS, LAPSING_MS, MINUTE_MS, OpenFinding, Snapshot, Source};

/// A redress case is due if it must be decided within this time.
const REDRESS_DUE_MS: u64 = 7 * 24 * 60 * MINUTE_MS;

/// The topics with these names. Unknown ones are left out, so that a newer portal can use this node.
pub(super) fn topics_named(names: BTreeSet<&str>) -> Vec<Topic> {
    Topic::ALL.iter().copied().filter(|topic| names.contains(topic.code())).collect()
}

/// The functions of which a caller needs one to follow the topic.
fn required_functions(topic: Topic) -> &'static [Function] {
    match topic {
        Topic::Secondary | Topic::Escalations | Topic::Alerts => &[Function::SecondaryInspect, Function::CaseApprove],
        Topic::SignOffs | Topic::Reviews => &[Function::CaseApprove],
        Topic::Drafts => &[Function::CaseWrite],
        Topic::Approvals | Topic::Lapsing | Topic::Expiring | Topic::Lookouts | Topic::Notices => {
            &[Function::RecordList]
        }
        Topic::Imports => &[Function::LookoutApprove],
        Topic::LateHits => &[Function::IslandAuthorise],
        Topic::Redress | Topic::RedressDue => &[Function::RedressCase],
        Topic::Flights => &[Function::ManifestView],
        Topic::Lanes => &[Function::QueryHistory],
    }
}

/// A function that shows more of the topic.
fn further_function(topic: Topic) -> Option<Function> {
    match topic {
        Topic::Escalations => Some(Function::NcicQuery),
        Topic::Approvals | Topic::Lapsing | Topic::Expiring => Some(Function::LookoutApprove),
        Topic::Notices => Some(Function::QueryHistory),
        _ => None,
    }
}

/// The function that decides which of the lookouts behind the topic's hits a caller sees.
fn lookout_function(topic: Topic) -> Option<Function> {
    match topic {
        Topic::Escalations => Some(Function::RecordView),
        Topic::Flights => Some(Function::PrimaryQuery),
        _ => None,
    }
}

struct Guarded<'a>(&'a Labels);

impl Labelled for Guarded<'_> {
    fn labels(&self) -> Labels {
        self.0.clone()
    }
}

fn sees(visibility: &Visibility, labels: &Labels) -> bool {
    visibility.admit(Hidden::new(Guarded(labels))).is_ok()
}

/// What a caller sees of a topic.
#[derive(Default)]
pub(super) struct Tally {
    /// Changes whenever the topic's page would.
    pub content: Vec<u8>,
    pub count: u32,
    pub due: Option<UnixMillis>,
}

impl Tally {
    fn add(&mut self, parts: &[&[u8]], counts: bool) {
        self.content.extend(parts.concat());
        self.count += u32::from(counts);
    }

    fn add_item(&mut self, item: &Item, counts: bool) {
        self.add(&[&item.id.0, &item.version.to_be_bytes()], counts);
    }

    fn add_deadline(&mut self, item: &Item, at: UnixMillis) {
        self.add_item(item, true);
        self.due = Some(self.due.map_or(at, |due| due.min(at)));
    }
}

/// A caller who may follow a topic.
pub(super) struct Viewer {
    pub topic: Topic,
    caller: Caller,
    /// In whole minutes, so that periods do not move with every call.
    now: UnixMillis,
    visibility: Visibility,
    has_further_function: bool,
    /// For the lookouts behind escalations and the hits of flights.
    lookouts: Option<Visibility>,
}

impl Viewer {
    /// None if the caller may not follow the topic. That does not count as a denial.
    pub fn new(gate: &Gate, admitted: &Admitted, topic: Topic) -> Option<Self> {
        // Boarding results can reveal a hidden lookout to other agencies.
        if topic == Topic::Flights && !is_operator(admitted) {
            return None;
        }
        // A system may have the same name as a user, and must not see that user's notices.
        if topic == Topic::Notices && admitted.is_system() {
            return None;
        }
        let visibility_of = |function: Function| gate.with_function(admitted, function).map(|it| it.visibility);
        Some(Self {
            topic,
            visibility: required_functions(topic).iter().copied().find_map(visibility_of)?,
            caller: admitted.caller.clone(),
            now: admitted.at.before(admitted.at.0 % MINUTE_MS),
            has_further_function: further_function(topic).and_then(visibility_of).is_some(),
            lookouts: lookout_function(topic).and_then(visibility_of),
        })
    }

    /// The topic's main source, and any second source that its tally needs, such as the acknowledgements of alerts.
    pub fn sources(&self) -> (Source, Option<Source>) {
        let port = self.caller.port.clone();
        match self.topic {
            Topic::Secondary | Topic::SignOffs => (Source::Inspections(port), None),
            Topic::Alerts => (Source::Inspections(port.clone()), Some(Source::Acknowledgements(port))),
            Topic::Escalations => (Source::Escalations, None),
            Topic::Drafts | Topic::Reviews => (Source::Moirs(port), None),
            Topic::Approvals | Topic::Lapsing | Topic::Expiring => (Source::DueLookouts, None),
            Topic::Lookouts => (Source::ChangedLookouts, None),
            Topic::Imports => (Source::HeldImports(self.caller.agency.clone()), None),
            Topic::Notices => (Source::Notices(self.caller.user.clone()), None),
            Topic::LateHits => {
                (Source::LateHits(port.clone(), Basis::open_to(&self.visibility)), Some(Source::HandledLateHits(port)))
            }
            Topic::Redress | Topic::RedressDue => (Source::Redress, None),
            Topic::Flights => (Source::Flights, self.lookouts.is_some().then_some(Source::Travellers)),
            Topic::Lanes => (Source::Crossings(port), None),
        }
    }

    /// The visible items of a snapshot. As for any read, other agencies see nothing of the work on a case.
    pub fn visible<'a>(&'a self, snapshot: &'a Snapshot) -> impl Iterator<Item = &'a Item> {
        snapshot.items.iter().filter(move |item| {
            let is_in_scope = match item.facts {
                Facts::Inspection { .. } | Facts::Escalation { .. } | Facts::Moir { .. } | Facts::Redress { .. } => {
                    item.labels.owner == self.caller.agency
                }
                Facts::Crossing { at, .. } => self.now.since(at) < LANES_MS,
                Facts::Changed { at } => self.now.since(at) < CHANGED_MS,
                _ => true,
            };
            is_in_scope && sees(&self.visibility, &item.labels)
        })
    }

    pub fn tally(&self, main: &Snapshot, second_snapshot: &Snapshot) -> Tally {
        let (mut tally, mut alerted) = (Tally::default(), BTreeSet::new());
        let with_hits = self.tally_travellers(second_snapshot, &mut tally);
        for item in self.visible(main) {
            match (self.topic, &item.facts) {
                (Topic::Alerts, Facts::Inspection { party, warnings, .. }) if *warnings > 0 => {
                    let is_open =
                        second_snapshot.marks.get(&item.id.to_string()).is_none_or(|covered| covered < warnings);
                    let is_new_party = is_open && alerted.insert(party.map_or(item.id.0, |party| party.0));
                    tally.add(&[&item.id.0, &warnings.to_be_bytes(), &[u8::from(is_open)]], is_new_party);
                }
                (Topic::Flights, Facts::Flight { digest, not_cleared, is_expected }) => {
                    tally.add(&[&digest.0], *is_expected && (*not_cleared > 0 || with_hits.contains(&item.id)));
                }
                (_, Facts::Lookout { .. }) => self.tally_lookout(item, &mut tally),
                _ => self.tally_other(item, &mut tally),
            }
        }
        for (key, value) in &main.marks {
            let (value, counts) = match self.topic {
                Topic::LateHits => second_snapshot.marks.get(key).map_or((0, true), |version| (*version, false)),
                _ => (*value, *value > 0),
            };
            tally.add(&[key.as_bytes(), &value.to_be_bytes()], counts);
        }
        tally
    }

    /// Adds the hits, assignments and meetings that the arrivals desk shows, and returns the flights with hits.
    fn tally_travellers(&self, travellers: &Snapshot, tally: &mut Tally) -> BTreeSet<RecordId> {
        let mut with_hits = BTreeSet::new();
        for item in self.visible(travellers) {
            let Facts::Traveller { flight, digest, findings, assignment, meeting } = &item.facts else { continue };
            for finding in findings.iter().filter(|finding| self.sees_finding(finding)) {
                with_hits.insert(*flight);
                tally.add(&[&item.id.0, &digest.0, &finding.content.0, &assignment.to_be_bytes()], false);
            }
            if let Some(version) = meeting {
                tally.add(&[&item.id.0, &digest.0, &version.to_be_bytes()], false);
            }
        }
        with_hits
    }

    /// Whether the caller may know of a hit. A hit on a hidden lookout is revealed only while that lookout is shown at
    /// primary inspection.
    fn sees_finding(&self, finding: &OpenFinding) -> bool {
        let Some(visibility) = &self.lookouts else { return false };
        finding.lookout.as_ref().is_none_or(|(labels, on_primary)| {
            !matches!(visibility.show(Hidden::new(Guarded(labels)), *on_primary), Seen::Nothing)
        })
    }

    /// Deadlines are those of the caller's own lookouts or, for an approver, of the agency's.
    fn tally_lookout(&self, item: &Item, tally: &mut Tally) {
        let Facts::Lookout { stage, until, writers, editor } = &item.facts else { return };
        let (user, is_ours) = (&self.caller.user, item.labels.owner == self.caller.agency);
        let (approves, wrote) = (is_ours && self.has_further_function, writers.contains(user));
        let editor = editor.as_ref().filter(|_| is_ours);
        match (self.topic, *stage, *until) {
            (Topic::Approvals, stage, _) if stage == Stage::Provisional || editor.is_some() => {
                tally.add_item(item, approves && !wrote && editor != Some(user));
            }
            (Topic::Lapsing, Stage::Provisional, Some(until)) if approves || wrote => tally.add_deadline(item, until),
            (Topic::Expiring, Stage::Approved, Some(until))
                if (approves || wrote) && until.since(self.now) <= LAPSING_MS =>
            {
                tally.add_deadline(item, until);
            }
            _ => {}
        }
    }

    fn tally_other(&self, item: &Item, tally: &mut Tally) {
        let sees_more = self.has_further_function;
        match (self.topic, &item.facts) {
            (Topic::Secondary, Facts::Inspection { state, .. }) => tally.add_item(item, *state == CaseState::Waiting),
            (Topic::SignOffs, Facts::Inspection { state: CaseState::Submitted, .. })
            | (Topic::Reviews, Facts::Moir { state: CaseState::Submitted, .. })
            | (Topic::Lanes, Facts::Crossing { .. }) => tally.add_item(item, true),
            (Topic::Escalations, Facts::Escalation { lookouts, has_partner_hit })
                if (*has_partner_hit && sees_more) || self.sees_any(lookouts) =>
            {
                tally.add_item(item, true);
            }
            (Topic::Drafts, Facts::Moir { state: CaseState::Draft, author }) if *author == self.caller.user => {
                tally.add_item(item, true);
            }
            (Topic::Redress, Facts::Redress { due }) => tally.add_deadline(item, *due),
            (Topic::RedressDue, Facts::Redress { due }) if due.since(self.now) <= REDRESS_DUE_MS => {
                tally.add_deadline(item, *due);
            }
            (Topic::Lookouts, Facts::Changed { .. }) => tally.add_item(item, false),
            (Topic::Notices, Facts::Notice { number, is_own, is_read, needs_history })
                if sees_more || !needs_history =>
            {
                tally.add(&[&item.id.0, &number.to_be_bytes(), &[u8::from(*is_read)]], *is_own);
            }
            _ => {}
        }
    }

    fn sees_any(&self, lookouts: &[Labels]) -> bool {
        self.lookouts.as_ref().is_some_and(|visibility| lookouts.iter().any(|labels| sees(visibility, labels)))
    }
}
