//! What a lane is told about a traveller's visa and stays. The "first round" is the one batch of reads that an
//! inspection sends to the groups for the whole party; further reads are made only where that is not enough.

use std::collections::BTreeSet;

use model::base::date::PartialDate;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::identity::number::normalise_number;
use model::identity::ssn;
use model::records::admission::is_entry;
use model::records::case::Day;
use model::records::crossing::{Direction, Way};
use model::records::record::{Dataset, StoredRecord};
use model::records::stay_limit::StayLimit;
use model::records::travel_document::{ShownDocument, TravelDocumentKind};
use model::screening::stays::{Issuer, Stay, Terms, Travels, VisaCheck, VisaState, entries_allowed};
use model::screening::verdict::Flag;
use proto::v1 as message;
use search::presented::Presented;

use super::facts::{History, KnownPaper};
use super::travels::{Current, Gathered};
use super::visas::SeenVisa;
use super::{StayReader, person_of};
use crate::gate::Admitted;
use crate::records::CROSSINGS;
use crate::records::lane_lists::{List, Listed};
use crate::runtime::error::ApiError;
use crate::services::crossings::VisibleCrossing;
use crate::services::crossings::sight::has_dataset;
use crate::services::documents::{Earlier, FoundPaper, Held, IssuerRecords, Papers};
use crate::services::shards::reach::Reach;

/// How many of a traveller's I-94s the first round reads.
const FIRST_READ: usize = 32;
/// The most open stays that are shown, and likewise the most overstays.
const LINES_MAX: usize = 8;

/// The encounter in which a party is checked, and its direction of travel.
#[derive(Clone, Copy)]
pub struct Occasion {
    pub encounter: RequestId,
    pub direction: Direction,
}

/// What the first round has for the check of one traveller.
#[derive(Default)]
pub struct StayRows {
    /// The visa that was shown beside the document.
    pub visa: Option<ShownDocument>,
    /// The traveller's I-94s. None if they were not requested.
    pub i94s: Option<Listed>,
    /// The newest crossings with other documents.
    pub other_crossings: Vec<VisibleCrossing>,
    /// Whether a group or a slot is missing from the lists.
    pub has_gap: bool,
}

/// The result for one traveller.
#[derive(Default)]
pub struct TravellerStay {
    pub visa: Option<message::VisaStanding>,
    /// Whether `visa` rests on a record that the officer may not read.
    pub is_visa_hidden: bool,
    pub stay: Option<message::StayStanding>,
    pub flags: BTreeSet<Flag>,
    /// Whether a read beyond the first round failed, or the visa's record was out of reach.
    pub has_failed: bool,
    /// Whether a record that could refer the traveller is damaged or cannot be decrypted.
    pub has_unreadable: bool,
    /// The records that the two messages refer to.
    pub records: Vec<StoredRecord>,
    /// For the entry rules.
    pub history: History,
}

impl TravellerStay {
    /// Lists the stays that a later admission ended among the overstays, without a day of departure.
    fn add_unended(&mut self, travels: &Travels) {
        for (stay, days_over) in travels.unended().into_iter().take(LINES_MAX) {
            self.flags.insert(Flag::UnendedStay);
            let unended = message::StayLine { departed: String::new(), days_left: 0, days_over, ..line(stay) };
            self.stay.get_or_insert_default().overstays.push(unended);
        }
    }

    /// Reports a revoked or denied visa or travel authorisation that the traveller did not show. It replaces the result
    /// for any visa that they did show.
    pub(crate) fn add_revoked(&mut self, found: &FoundPaper) {
        if !self.flags.insert(found.flag()) {
            return;
        }
        let (document, record) = (&found.paper.document, &found.record);
        let checked = VisaCheck { state: VisaState::Revoked, entries_used: 0, flags: BTreeSet::new() };
        let (issuer, number) = match record {
            Some(_) => (Issuer::Visible(document), document.number.clone()),
            None => (Issuer::NoRecord, String::new()),
        };
        let shown = ShownDocument { number, ..ShownDocument::default() };
        let mut visa = visa_message(&shown, issuer, record.as_ref().map(|it| it.header.id), &checked);
        if !found.paper.is_visa() {
            visa.state = found.flag().to_string();
        }
        self.visa = Some(visa);
        self.is_visa_hidden |= record.is_none();
        self.records.extend(record.clone());
    }
}

/// The records that an answer shows.
pub fn shown_ids(visa: Option<&message::VisaStanding>, stay: Option<&message::StayStanding>) -> Vec<RecordId> {
    let lines = stay.into_iter().flat_map(|it| it.open.iter().chain(&it.overstays));
    visa.map(|it| &it.id).into_iter().chain(lines.map(|it| &it.id)).filter_map(|id| id.parse().ok()).collect()
}

/// One traveller of an inspection.
#[derive(Clone, Copy)]
pub(crate) struct LaneTraveller<'a> {
    pub presented: &'a Presented,
    pub standing: Option<&'a message::DocumentStanding>,
    pub crossings: &'a [VisibleCrossing],
    pub rows: &'a StayRows,
    pub reach: &'a Reach,
    pub documents: &'a IssuerRecords,
    pub papers: &'a Papers,
    pub occasion: Occasion,
}

impl<'a> LaneTraveller<'a> {
    /// The visa beside the document, or else the document if the reader or its issuer says that it is a visa.
    fn visa(self) -> Option<&'a ShownDocument> {
        let (visa, first_document) = (TravelDocumentKind::Visa.code(), self.presented.documents.first());
        let is_on_record = self.standing.is_some_and(|it| it.kind == visa);
        self.rows.visa.as_ref().or(first_document.filter(|it| is_on_record || it.kind.as_deref() == Some(visa)))
    }

    /// Whether a visa's machine readable zone holds the passport's number instead of the visa's own. ICAO Doc 9303 lets
    /// the issuer choose.
    fn is_by_passport(self, visa: &ShownDocument) -> bool {
        let is_passport = |it: &ShownDocument| {
            it.kind.as_deref() == Some(TravelDocumentKind::Passport.code())
                && normalise_number(&it.number) == normalise_number(&visa.number)
        };
        visa.has_passport_number() || (visa.holder.is_some() && self.presented.documents.iter().any(is_passport))
    }

    fn all_crossings(self) -> Vec<&'a VisibleCrossing> {
        self.crossings.iter().chain(&self.rows.other_crossings).collect()
    }

    /// The class of each admission among the newest crossings.
    fn classes(self) -> Vec<&'a str> {
        let entries = self.all_crossings().into_iter().map(|it| &it.crossing).filter(|it| is_entry(it));
        entries.filter_map(|it| it.class_of_admission.as_deref()).collect()
    }
}

/// Why the issuer's record of a visa is not known.
enum Unread {
    OutOfReach,
    /// It is damaged, or cannot be decrypted.
    Unreadable,
}

/// The rules that a traveller's stays are counted by.
#[derive(Clone, Copy)]
struct CountingRules<'a> {
    terms: &'a Terms,
    /// The classes that the visa allows.
    of_visa: &'a [&'a str],
    today: Day,
}

fn incomplete() -> Option<message::StayStanding> {
    Some(message::StayStanding { incomplete: true, ..Default::default() })
}

fn text(value: Option<impl ToString>) -> String {
    value.map(|it| it.to_string()).unwrap_or_default()
}

fn first_day(date: PartialDate) -> Option<Day> {
    let (year, month, day) = date.first_day();
    UnixMillis::of_day(&format!("{year:04}-{month:02}-{day:02}")).map(Day::of)
}

impl StayReader {
    /// The list of a traveller's I-94s for the first round. It is cheap for a traveller without I-94s, because groups
    /// can tell that from memory. `family` is the traveller's `family_way`, if the caller has already computed it.
    pub(crate) fn lane_list(&self, admitted: &Admitted, presented: &Presented, family: Option<Way>) -> Option<List> {
        if self.is_citizen(presented) || !has_dataset(admitted, Dataset::Niis) {
            return None;
        }
        let person = person_of(presented);
        let tokens = self.records.stay_tokens_with(&person, family.or_else(|| person.family_way()));
        let list = List { dataset: Dataset::Niis, tokens, after: None, limit: FIRST_READ, is_by_document: false };
        (!list.tokens.is_empty()).then_some(list)
    }

    /// The result for a traveller who needs no further reads: one who shows no visa, and has no I-94 and no admission
    /// under a day limit. None for any other traveller.
    pub(crate) fn without_reading(&self, admitted: &Admitted, traveller: LaneTraveller<'_>) -> Option<TravellerStay> {
        if traveller.visa().is_some() {
            return None;
        }
        // I-94s are requested only for a traveller who is not a citizen.
        if traveller.rows.i94s.is_none() && self.is_citizen(traveller.presented) {
            return Some(TravellerStay::default());
        }
        if traveller.rows.i94s.as_ref().is_some_and(|it| *it != Listed::default()) {
            return None;
        }
        let classes = traveller.classes();
        if !classes.is_empty() {
            let terms = self.terms().ok()?;
            if classes.iter().any(|class| terms.limit(class).is_some()) {
                return None;
            }
        }
        let could_see = traveller.rows.i94s.is_some() || has_dataset(admitted, CROSSINGS);
        let has_gap = admitted.on_island || (traveller.rows.has_gap && could_see);
        let has_entries = traveller.all_crossings().iter().any(|it| is_entry(&it.crossing));
        let history = History { has_entries, has_gap, ..History::default() };
        Some(TravellerStay { stay: incomplete().filter(|_| has_gap), history, ..TravellerStay::default() })
    }

    /// Checks a traveller's visa and stays. A failure is reported as a gap.
    pub(crate) async fn check(&self, admitted: &Admitted, traveller: LaneTraveller<'_>) -> TravellerStay {
        self.try_check(admitted, traveller).await.unwrap_or_else(|error| {
            tracing::debug!(code = error.code(), "cannot check a visa or a stay");
            let flags = [Flag::StayUnchecked].into();
            TravellerStay {
                stay: incomplete(),
                flags,
                has_failed: true,
                has_unreadable: error.is_storage_failure() && traveller.visa().is_some(),
                history: History::unread(),
                ..TravellerStay::default()
            }
        })
    }

    /// The issuer's record of a visa, from the first round. The stored record comes only if the caller may read it.
    fn issuer_record(
        &self,
        admitted: &Admitted,
        traveller: LaneTraveller<'_>,
        shown: &ShownDocument,
    ) -> Result<Option<(Held, Option<StoredRecord>)>, Unread> {
        if traveller.is_by_passport(shown)
            && let Some(FoundPaper { paper, record, .. }) = traveller.papers.of_zone(shown)
        {
            let held = Held { id: record.as_ref().map(|it| it.header.id), document: paper.document.clone() };
            return Ok(Some((held, record.clone())));
        }
        let earlier = Earlier { fresh: traveller.reach.fresh.as_ref(), read: &[] };
        let unread = |is_unreadable: bool| if is_unreadable { Unread::Unreadable } else { Unread::OutOfReach };
        let known = self.documents.known_documents_after(&shown.number, Some(admitted), traveller.documents, earlier);
        let known = known.map_err(|error| unread(error.is_storage_failure()))?;
        let held = self.documents.visa_among(admitted, shown, &known);
        let held = held.map_err(|_| unread(self.documents.has_unreadable(admitted, &known)))?;
        let Some(held) = held else { return Ok(None) };
        let record = known.records.into_iter().find(|it| Some(it.header.id) == held.id);
        Ok(Some((held, record)))
    }

    async fn try_check(&self, admitted: &Admitted, traveller: LaneTraveller<'_>) -> Result<TravellerStay, ApiError> {
        let LaneTraveller { presented, occasion, .. } = traveller;
        let (terms, shown) = (self.terms()?, traveller.visa());
        let clock = self.case_reader.port_zones()?.wall_clock(&admitted.caller.port, admitted.at);
        let lookup = shown.map(|shown| self.issuer_record(admitted, traveller, shown));
        let is_by_passport = shown.is_some_and(|it| traveller.is_by_passport(it));
        let (issuer, record) = match &lookup {
            Some(Ok(None)) if is_by_passport && traveller.papers.has_gap => (Issuer::OutOfReach, None),
            Some(Ok(Some((held, Some(record))))) => (Issuer::Visible(&held.document), Some(record)),
            Some(Ok(Some((held, None)))) => (Issuer::Hidden(&held.document), None),
            Some(Err(_)) => (Issuer::OutOfReach, None),
            Some(Ok(None)) | None => (Issuer::NoRecord, None),
        };
        let class = issuer.visible().and_then(|visa| visa.visa_class.as_deref());
        // The answer and the I-94 must not give a passport's number as the visa's.
        let number = if is_by_passport { issuer.visible().map(|it| &it.number) } else { shown.map(|it| &it.number) };
        let shown = shown.map(|it| ShownDocument { number: number.cloned().unwrap_or_default(), ..it.clone() });
        let shown = shown.as_ref();
        let of_visa = class.map(|class| terms.classes_of_visa(class)).unwrap_or_default();

        let counting = CountingRules { terms: &terms, of_visa: &of_visa, today: Day::of(clock) };
        let gathered = self.gather(admitted, traveller, counting, issuer).await?;
        let is_complete = gathered.is_complete();
        let has_failed = gathered.has_failed() || matches!(issuer, Issuer::OutOfReach);
        let has_unreadable_travels = gathered.has_unreadable();
        let until = admitted.recheck.map_or(UnixMillis(u64::MAX), |_| admitted.at);
        let (travels, mut records) = gathered.finish(until, Current::Encounter(occasion.encounter)).await;

        let (mut checked, is_visitor) = (TravellerStay::default(), !self.is_citizen(presented));
        if is_visitor {
            checked = stays_of(&travels, counting, occasion.direction, is_complete);
            if self.groups.get(GroupId::Directory)?.machine().level().has(Feature::LastingFindings) {
                checked.add_unended(&travels);
            }
        }
        checked.history = History::of(&travels, &terms, counting.today, !is_complete);
        // Without a visa, a visible I-94 or a day limit, a gap raises no flag: it may stem from a namesake's or a
        // hidden I-94.
        if shown.is_none() && records.is_empty() && checked.stay.as_ref().is_none_or(|it| it.allowances.is_empty()) {
            checked.flags.remove(&Flag::StayUnchecked);
        }
        if let Some(shown) = shown {
            let is_needed = is_visitor && occasion.direction == Direction::Inbound;
            let visa = travels.check_visa(&terms, shown, issuer, clock, is_needed);
            checked.visa = Some(visa_message(shown, issuer, record.map(|it| it.header.id), &visa));
            checked.is_visa_hidden = matches!(issuer, Issuer::Hidden(_));
            checked.history.visa = Some(KnownPaper::shown(shown, issuer, record, &visa));
            // Stays refer nobody, except by using up a visa's entries.
            let lacks_entries = issuer.visible().is_some() && visa.flags.contains(&Flag::StayUnchecked);
            checked.has_unreadable =
                matches!(lookup, Some(Err(Unread::Unreadable))) || (lacks_entries && has_unreadable_travels);
            checked.flags.extend(visa.flags);
        }
        if let Some(shown) = shown.filter(|_| admitted.recheck.is_none()) {
            let officer = admitted.caller.user.clone();
            let seen = SeenVisa { officer, number: shown.number.clone(), class: class.map(String::from) };
            // Remember the visa under the printed document's number, because the officer's decision will name that one
            // even if the chip's document comes first here.
            let mut decided = person_of(presented);
            if let (Some(used), Some(number)) = (&mut decided.document, &presented.main.query.document) {
                used.number.clone_from(number);
            }
            self.remember_visa(occasion.encounter, &decided, seen);
        }
        let ids = shown_ids(None, checked.stay.as_ref());
        records.retain(|it| ids.contains(&it.header.id));
        records.extend(record.cloned());
        Ok(TravellerStay { records, has_failed, ..checked })
    }

    /// Reads the records that the first round lacks, as far back as is needed to count the visa's entries and the days
    /// used under each class's limit.
    async fn gather<'a>(
        &'a self,
        admitted: &'a Admitted,
        traveller: LaneTraveller<'a>,
        CountingRules { terms, of_visa, today }: CountingRules<'_>,
        issuer: Issuer<'_>,
    ) -> Result<Gathered<'a>, ApiError> {
        let mut gathered = Gathered::new(self, admitted, traveller.reach, person_of(traveller.presented))?;
        if traveller.rows.has_gap {
            gathered.mark_incomplete();
        }
        gathered.forget_restricted_document().await;
        for seen in traveller.all_crossings() {
            gathered.add_crossing(seen);
        }
        if let Some(listed) = &traveller.rows.i94s {
            gathered.add_i94s(&listed.records);
            if listed.is_unknown || listed.continues_after.is_some() {
                gathered.read_i94s().await;
            }
        }
        let counted = issuer.visible().filter(|visa| entries_allowed(visa).is_some());
        let mut starts = Vec::from_iter(counted.map(|visa| visa.issued.and_then(first_day).unwrap_or(Day(0))));
        for class in gathered.classes().iter().chain(of_visa) {
            starts.extend(terms.limit(class).map(|limit| limit.window_start(today)));
        }
        if let Some(since) = starts.iter().min().copied() {
            gathered.read_crossings(since, counted.map(|visa| visa.number.as_str())).await;
        }
        gathered.confirm_overdue().await;
        Ok(gathered)
    }
}

/// A visitor's stays and their flags.
fn stays_of(
    travels: &Travels,
    CountingRules { terms, of_visa, today }: CountingRules<'_>,
    direction: Direction,
    is_complete: bool,
) -> TravellerStay {
    let (open, overstays, mut flags) = (travels.open(), travels.overstays(), BTreeSet::new());
    flags.extend(open.iter().any(|it| it.days_over() > 0).then_some(Flag::OpenOverstay));
    flags.extend((!overstays.is_empty()).then_some(Flag::EarlierOverstay));
    let mut stay = message::StayStanding {
        open: open.into_iter().take(LINES_MAX).map(line).collect(),
        overstays: overstays.into_iter().take(LINES_MAX).map(line).collect(),
        allowances: Vec::new(),
        incomplete: !is_complete,
    };
    let offered = Vec::from_iter(of_visa.iter().filter_map(|class| Some((*class, terms.limit(class)?))));
    let mut limits = BTreeSet::<StayLimit>::new();
    for (class, limit) in travels.limited_classes(terms).into_iter().chain(offered.iter().copied()) {
        if !limits.insert(limit) {
            continue;
        }
        let (allowance, is_offered) =
            (travels.allowance(terms, limit, today, direction), offered.iter().any(|it| it.1 == limit));
        stay.incomplete |= !allowance.is_exact;
        // The earlier class's day limit does not apply to someone who now has a visa for another class.
        flags.extend((allowance.left == 0 && (is_offered || of_visa.is_empty())).then_some(Flag::StayExhausted));
        stay.allowances.push(message::StayAllowance {
            class_of_admission: class.into(),
            days: limit.days,
            window_days: limit.window,
            days_used: allowance.used,
            days_left: allowance.left,
            last_day: text(allowance.last_day()),
        });
    }
    flags.extend(stay.incomplete.then_some(Flag::StayUnchecked));
    let stay = Some(stay).filter(|it| *it != message::StayStanding::default());
    TravellerStay { stay, flags, ..TravellerStay::default() }
}

fn line(stay: &Stay) -> message::StayLine {
    message::StayLine {
        id: stay.id.to_string(),
        number: stay.number.clone(),
        class_of_admission: stay.i94.class.clone(),
        admitted: stay.i94.arrived.to_string(),
        admit_until: text(stay.i94.until),
        departed: text(stay.i94.departure.map(|(day, _)| day)),
        days_left: stay.days_left(),
        days_over: stay.days_over(),
    }
}

fn visa_message(
    shown: &ShownDocument,
    issuer: Issuer<'_>,
    id: Option<RecordId>,
    checked: &VisaCheck,
) -> message::VisaStanding {
    let visible = issuer.visible();
    message::VisaStanding {
        state: checked.state.to_string(),
        id: text(id),
        number: ssn::guarded(&shown.number),
        visa_class: text(visible.and_then(|it| it.visa_class.as_ref())),
        valid_from: text(visible.and_then(|it| it.issued)),
        expires: text(issuer.record().and_then(|it| it.expires).or(shown.expires)),
        entries: text(visible.and_then(|it| it.visa_entries)),
        entries_used: checked.entries_used,
    }
}
