//! Finds the manifest entry of a traveller at a lane, or of a crossing (F57).

use model::access::function::Function;
use model::base::ids::{GroupId, RecordId};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::records::case::{CaseKey, Day, Person};
use model::records::crossing::{Crossing, DocumentUsed, Mode};
use model::records::record::StoredRecord;
use model::screening::manifest::{Boarding, Listing, Meeting, Passenger, Status};
use model::storage::view::Timed;
use proto::v1;
use search::presented::Presented;

use crate::gate::Admitted;
use crate::records::lane_lists::{List, may_be_current};
use crate::runtime::error::{ApiError, Result};
use crate::services::manifests::{APIS, ManifestReader, Opened, sees_results};

/// How many of a person's newest entries the first round of queries reads.
const FIRST_READ: usize = 32;
/// The maximum number of further rounds, and the entries per round: enough for four journeys a day.
pub(crate) const FURTHER_ROUNDS_MAX: usize = 10;
pub(crate) const FURTHER_READ: usize = 160;
/// The most instructions to meet a traveller on arrival that are shown. A traveller may be on several manifests.
const MEETINGS_MAX: usize = 3;

/// What an answer lists as unchecked if entries could not be read.
pub(crate) const SOME_ENTRIES: &str = "some manifest entries";

/// The entries that may be a traveller's.
pub struct Entries {
    pub records: Vec<StoredRecord>,
    /// False if older entries, which may still be current, could not be read.
    pub is_complete: bool,
}

/// An instruction to meet a traveller on arrival, with the version of the entry that it was read from.
pub struct ShownMeeting {
    pub entry: RecordId,
    pub version: u64,
    pub line: String,
}

/// A traveller's status on the manifests.
#[derive(Clone, Copy)]
pub(crate) enum MatchState {
    Listed,
    OtherJourney,
    NotListed,
    Unknown,
}

impl MatchState {
    /// The `state` of a [`v1::ManifestMatch`].
    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::Listed => "listed",
            Self::OtherJourney => "other-journey",
            Self::NotListed => "not-listed",
            Self::Unknown => "unknown",
        }
    }
}

/// What the manifests say about a traveller at a lane.
#[derive(Default)]
pub(crate) struct Announced {
    pub found: Option<v1::ManifestMatch>,
    pub meetings: Vec<ShownMeeting>,
    /// The manifest entries that the other fields are derived from.
    pub records: Vec<StoredRecord>,
    /// Whether an entry could not be opened.
    pub has_gap: bool,
}

fn person_of(presented: &Presented) -> Person {
    let query = &presented.main.query;
    let is_ordinary_licence = presented.main.issued.licence().is_some_and(|licence| !licence.is_enhanced);
    Person {
        name: query.name.clone().unwrap_or_default(),
        birth_date: query.birth_date,
        nationality: query.nationality.clone(),
        // A manifest lists travel documents, so the holder of an ordinary licence is found by name and date of birth.
        document: presented.documents.first().filter(|_| !is_ordinary_licence).map(|it| DocumentUsed {
            number: it.number.clone(),
            kind: None,
            country: it.country.clone(),
        }),
        address: String::new(),
    }
}

/// When and how a person travels.
#[derive(Clone, Copy)]
struct Trip<'a> {
    at: UnixMillis,
    mode: Mode,
    conveyance: &'a str,
}

/// Sorts a person's entries by how well they fit a time, a mode and a conveyance, the best first.
fn sort_by_fit(entries: &mut [Opened<Passenger>], Trip { at, mode, conveyance }: Trip<'_>) {
    entries.sort_by_key(|Opened { header, body }| {
        let fit = (!body.journey.fits(mode, conveyance), !body.status.is_listed(), body.status == Status::Booked);
        (fit, body.journey.last_day().0.abs_diff(Day::of(at).0), header.created.at > at)
    });
}

fn meeting_instruction(Opened { header, body: entry }: &Opened<Passenger>) -> Option<ShownMeeting> {
    let arranged = entry.arrangements()?.meeting.as_ref()?;
    let Meeting { place, note } = arranged.value.as_ref()?;
    let (name, number, day, by) = (&entry.name, &entry.journey.number, entry.journey.first_day(), &arranged.made.by);
    let note = if note.is_empty() { String::new() } else { format!(". {note}") };
    let line = format!("Meet on arrival: {name}, at {place}{note} (set by {by} for {number} of {day})");
    Some(ShownMeeting { entry: header.id, version: header.version, line })
}

impl ManifestReader {
    /// The keys that find the entries that may be a person's.
    pub fn manifest_keys(person: &Person) -> Vec<CaseKey> {
        person.ways().iter().map(|way| Listing::Person(CaseKey::traveller(way)).key()).collect()
    }

    /// Describes the list of entries that may be a person's at time `at`.
    fn list_of(&self, person: &Person, at: UnixMillis) -> List {
        let tokens = Self::manifest_keys(person).iter().map(|key| self.records.case_token(key)).collect();
        // Include entries that were stored up to a day later, because a manifest may arrive after its travellers.
        let after = Timed { at: Day::of(at).plus(2).start(), dataset: APIS, id: RecordId([u8::MAX; 16]) };
        List { dataset: APIS, tokens, after: Some(after), limit: FIRST_READ, is_by_document: false }
    }

    fn has_lane_manifests(&self, admitted: &Admitted) -> bool {
        let has_dataset = admitted.authorised.as_ref().is_none_or(|on| on.known.principal.datasets.contains(&APIS));
        has_dataset && self.groups.get(GroupId::Directory).is_ok_and(|it| it.machine().level().has(Feature::Manifests))
    }

    /// What a lane reads for [`Self::match_manifest`], if anything.
    pub(crate) fn lane_list(&self, admitted: &Admitted, presented: &Presented) -> Option<List> {
        let is_read = !admitted.on_island && self.has_lane_manifests(admitted);
        is_read.then(|| self.list_of(&person_of(presented), admitted.at)).filter(|list| !list.tokens.is_empty())
    }

    /// Among the entries of a list, the person's current ones with the best fit first, and the error of any that
    /// could not be opened.
    fn entries_among(
        &self,
        admitted: &Admitted,
        person: &Person,
        entries: &[StoredRecord],
        trip: Trip<'_>,
    ) -> (Vec<Opened<Passenger>>, Option<ApiError>) {
        let (mut found, mut failure) = (Vec::new(), None);
        for record in entries.iter().filter(|it| may_be_current(it.header.created.at, trip.at)) {
            match self.see_apis_record::<Passenger>(admitted, Some(record.clone())) {
                Ok(seen) => found.extend(seen.filter(|entry| {
                    entry.body.journey.is_current(entry.header.created.at, trip.at)
                        && entry.body.traveller().people().iter().any(|it| person.is(it))
                })),
                Err(error) => failure = Some(error),
            }
        }
        sort_by_fit(&mut found, trip);
        (found, failure)
    }

    /// Whether a carrier listed a traveller on a manifest. `entries` were read for [`Self::lane_list`], and are None if
    /// they could not be read. It never fails.
    pub(crate) fn match_manifest(
        &self,
        admitted: &Admitted,
        presented: &Presented,
        entries: Option<&Entries>,
        mode: Mode,
        conveyance: &str,
    ) -> Announced {
        let is_expected = mode != Mode::Land || !conveyance.trim().is_empty();
        let bare = |state: MatchState| {
            is_expected.then(|| v1::ManifestMatch { state: state.code().into(), ..Default::default() })
        };
        let Some(Entries { records: entries, is_complete }) = entries else {
            let found = bare(MatchState::Unknown).filter(|_| self.has_lane_manifests(admitted));
            return Announced { found, ..Announced::default() };
        };
        let (matching, failure) = match entries.is_empty() {
            true => (Vec::new(), None),
            false => {
                self.entries_among(admitted, &person_of(presented), entries, Trip { at: admitted.at, mode, conveyance })
            }
        };
        let has_gap = failure.is_some();
        // Check every current entry: the meeting may be on the booking, or on a flight that the traveller has changed
        // from.
        let mut meetings = Vec::from_iter(matching.iter().filter_map(meeting_instruction).take(MEETINGS_MAX));
        if !meetings.is_empty() && self.as_lane_officer(admitted).is_none() {
            meetings.clear();
        }
        let Some(Opened { header, body: entry }) = matching.into_iter().next() else {
            let found = bare(if *is_complete && !has_gap { MatchState::NotListed } else { MatchState::Unknown });
            return Announced { found, has_gap, ..Announced::default() };
        };
        let is_shown = |id: RecordId| id == header.id || meetings.iter().any(|it| it.entry == id);
        let records = Vec::from_iter(entries.iter().filter(|it| is_shown(it.header.id)).cloned());
        let state = match (entry.status.is_listed(), entry.journey.fits(mode, conveyance)) {
            (true, true) => MatchState::Listed,
            (true, false) => MatchState::OtherJourney,
            (false, _) => MatchState::NotListed,
        };
        let decision = entry.vetting.decision.as_ref().filter(|_| self.as_lane_officer(admitted).is_some());
        let decided = |may_board| if may_board { Boarding::Board } else { Boarding::DoNotBoard };
        let sees_results = sees_results(admitted, &header.owner);
        let safety = entry.vetting.safety().into_iter().filter(|_| sees_results);
        let found = v1::ManifestMatch {
            safety: safety.map(String::from).collect(),
            decision: decision.map(|it| decided(it.may_board).to_string()).unwrap_or_default(),
            decision_reason: decision.map(|it| it.reason.clone()).unwrap_or_default(),
            state: state.code().into(),
            passenger: header.id.to_string(),
            flight: entry.flight.to_string(),
            number: entry.journey.number,
            status: entry.status.to_string(),
            result: if sees_results { entry.vetting.result().to_string() } else { String::new() },
        };
        Announced { found: Some(found), meetings, records, has_gap }
    }

    /// The meeting in one version of an entry, without any access check. None if that version is gone.
    pub(crate) async fn meeting_in(&self, entry: RecordId, version: u64) -> Result<Option<ShownMeeting>> {
        let record = self.store.version(APIS, entry, version).await?;
        Ok(self.open_apis_record::<Passenger>(record)?.as_ref().and_then(meeting_instruction))
    }

    /// What the carrier supplied about the traveller of a crossing, if the caller may see it.
    pub(crate) async fn carrier_data_of(
        &self,
        admitted: &Admitted,
        crossing: &Crossing,
        at: UnixMillis,
    ) -> Result<Option<v1::PassengerRecord>> {
        let conveyance = crossing.conveyance.as_deref().unwrap_or_default();
        let Some(reader) = self.gate.with_function(admitted, Function::ManifestView) else { return Ok(None) };
        let person = Person::of(crossing);
        let (List { tokens, mut after, .. }, mut entries) = (self.list_of(&person, at), Vec::new());
        for _ in 0..=FURTHER_ROUNDS_MAX {
            let mut positions = self.store.timeline(&tokens, after, FURTHER_READ).await?;
            positions.retain(|position| may_be_current(position.at, at));
            let wanted = Vec::from_iter(positions.iter().map(|position| (APIS, position.id, None)));
            entries.extend(self.store.get_many(&wanted).await?.into_iter().flatten());
            if positions.len() < FURTHER_READ {
                break;
            }
            after = positions.last().copied();
        }
        let (matching, failure) =
            self.entries_among(&reader, &person, &entries, Trip { at, mode: crossing.mode, conveyance });
        match matching.first() {
            Some(entry) if entry.body.journey.fits(crossing.mode, conveyance) => {
                Ok(Some(self.carrier_data(entry).await?))
            }
            _ => failure.map_or(Ok(None), Err),
        }
    }
}
