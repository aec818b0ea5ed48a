//! Reads the travellers and vehicle of a lane request: a query for each, and the presented documents.

use model::base::error::Invalid;
use model::base::ids::check_code;
use model::base::limits::{NUMBER_CHARS_MAX, TRAVELLERS_MAX};
use model::base::time::UnixMillis;
use model::identity::mrz;
use model::records::crossing::{Direction, Mode};
use model::records::lookout::{number, text};
use model::records::travel_document::ShownDocument;
use proto::v1 as message;
use search::Tables;
use search::presented::{Input, Presented};

use crate::audit::ReadZone;
use crate::services::primary::scans::AlsoShown;
use crate::services::requests::fields::given;
use crate::services::search::input::QueryInput;
use crate::services::writing::codes;

/// A lane's location and direction.
pub struct Lane {
    pub lane: String,
    pub direction: Direction,
    pub mode: Mode,
}

impl Lane {
    pub fn read(lane: &str, direction: &str, mode: &str) -> Result<Self, Invalid> {
        check_code("lane", lane)?;
        let direction = match direction {
            "" => Direction::Inbound,
            code => Direction::from_code(code)
                .ok_or_else(|| codes("direction", Direction::ALL.iter().map(|it| it.code())))?,
        };
        let mode = match mode {
            "" => Mode::Land,
            code => Mode::from_code(code).ok_or_else(|| codes("mode", Mode::ALL.iter().map(|it| it.code())))?,
        };
        Ok(Self { lane: lane.to_string(), direction, mode })
    }
}

/// The devices that read documents and tags.
const DEVICES: [&str; 5] = ["reader", "kiosk", "rfid", "scanner", "keyboard"];

/// Rejects an unknown device. The device is optional.
pub(super) fn check_device(device: &str) -> Result<(), Invalid> {
    if device.is_empty() || DEVICES.contains(&device) {
        return Ok(());
    }
    Err(codes("device", DEVICES.into_iter()))
}

/// Validates optional text that is stored verbatim.
pub(super) fn check_typed(field: &str, value: &str) -> Result<(), Invalid> {
    given(value).map_or(Ok(()), |value| text(field, value, NUMBER_CHARS_MAX, true))
}

/// The field of a traveller in a request.
pub(super) fn field_of(index: usize) -> String {
    format!("travellers[{index}]")
}

/// Rejects a party with too many travellers.
pub(super) fn check_count(travellers: usize) -> Result<(), Invalid> {
    if travellers > TRAVELLERS_MAX {
        let reason = format!("has {travellers} entries, at most {TRAVELLERS_MAX} are allowed");
        return Err(Invalid::new("travellers", reason));
    }
    Ok(())
}

/// Reads one traveller as of a time.
pub(super) fn traveller(
    traveller: &message::Traveller,
    at: UnixMillis,
    tables: &Tables,
) -> Result<QueryInput, Invalid> {
    // Without `..`, so that a new field cannot go unscreened.
    let message::Traveller {
        mrz,
        name,
        birth_date,
        nationality,
        document,
        document_kind,
        document_country,
        redress_number: _,
    } = traveller;
    let input =
        Input { mrz, name, birth_date, nationality, document, document_kind, document_country, ..Input::default() };
    let mut presented = Presented::read(input, at, tables)?;
    presented.expect_person();
    Ok(QueryInput::from(presented).with_typed_nationality(nationality))
}

/// What a party travels in. Either may be empty.
#[derive(Clone, Copy)]
pub(super) struct Vehicle<'a> {
    pub plate: &'a str,
    pub conveyance: &'a str,
}

/// The travellers who cross together, and their vehicle.
pub struct Party {
    pub travellers: Vec<QueryInput>,
    pub vehicle: Option<QueryInput>,
    /// `also_shown` and `visas` have one entry for each traveller. Both are empty until [`Self::also_screen`] is
    /// called.
    pub also_shown: Vec<AlsoShown>,
    pub visas: Vec<Option<ShownDocument>>,
}

impl Party {
    /// Reads a request as of a time. What is unreadable is reported in the answer, unless nothing at all can be
    /// checked.
    pub fn read(request: &message::InspectRequest, at: UnixMillis, tables: &Tables) -> Result<Self, Invalid> {
        let message::InspectRequest { travellers, plate, rfid, conveyance, lane: _, direction: _, mode: _, device: _ } =
            request;
        let read = |(index, one)| traveller(one, at, tables).map_err(|error| error.within(&field_of(index)));
        let travellers: Vec<QueryInput> = travellers.iter().enumerate().map(read).collect::<Result<_, _>>()?;
        // A misread tag must not stop the check of the travellers.
        if travellers.is_empty() && given(plate).is_none() || rfid.chars().count() > NUMBER_CHARS_MAX {
            given(rfid).map_or(Ok(()), |tag| number("rfid", tag))?;
        }
        let input = Input { plate, registration: rfid, conveyance, ..Input::default() };
        let has_vehicle = [plate, rfid, conveyance].into_iter().any(|text| given(text).is_some());
        let vehicle = has_vehicle.then(|| Presented::read(input, at, tables)).transpose()?.map(QueryInput::from);
        let party = Self { travellers, vehicle, also_shown: Vec::new(), visas: Vec::new() };
        if party.all().any(|member| !member.presented.is_empty()) {
            return Ok(party);
        }
        Err(match party.all().find_map(|member| member.presented.errors.first().cloned()) {
            Some(error) if party.travellers.is_empty() => error,
            Some(error) => error.within(&field_of(0)),
            None => Invalid::new("travellers", "is empty: give at least one traveller or a plate".into()),
        })
    }

    /// Adds the chips' identities and the visas to the travellers' searches.
    pub(super) fn also_screen(&mut self, also_shown: Vec<AlsoShown>, at: UnixMillis, tables: &Tables) {
        let each = self.travellers.iter_mut().zip(&also_shown);
        self.visas = each.map(|(input, shown)| shown.add_to(&mut input.presented, at, tables)).collect();
        for (input, shown) in self.travellers.iter_mut().zip(&also_shown) {
            let zones = [&shown.chip_zone, &shown.visa].into_iter().filter(|text| text.contains('<'));
            zones.filter_map(|zone| mrz::read(zone, at).ok()?.sex).for_each(|sex| input.particulars.add_sex(sex));
        }
        self.also_shown = also_shown;
    }

    /// The zones that were read from `request` as of `at`. There are none if chips or visas may have added to them.
    pub(super) fn zones(&self, request: &message::InspectRequest, at: UnixMillis) -> Vec<ReadZone> {
        if !self.also_shown.is_empty() {
            return Vec::new();
        }
        let each = request.travellers.iter().zip(&self.travellers);
        each.filter_map(|(traveller, input)| ReadZone::of(traveller, &input.presented, at)).collect()
    }

    /// The position of the member that the query with this index, from 0, is about: a traveller's position from 1, or
    /// `VEHICLE`.
    pub fn whom(&self, query: usize) -> u16 {
        if query < self.travellers.len() { query as u16 + 1 } else { model::screening::primary::VEHICLE }
    }

    /// What was presented for each traveller, then for the vehicle.
    pub fn presented(&self) -> Vec<&Presented> {
        self.all().map(|member| &member.presented).collect()
    }

    /// Each traveller, then the vehicle.
    pub fn all(&self) -> impl Iterator<Item = &QueryInput> {
        self.travellers.iter().chain(&self.vehicle)
    }
}
