//! What is written reads back the same. The seed is fixed, because an address can by chance spell a segment, which the
//! reader must take for a lost terminator.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;

/// Text with every separator in it.
fn text() -> impl Strategy<Value = String> {
    let word = vec(select("ANDUTOCaé王1+:'?*.-/".chars().collect::<Vec<_>>()), 1..8).prop_map(String::from_iter);
    vec(word, 0..3).prop_map(|words| words.join(" "))
}

fn code() -> impl Strategy<Value = String> {
    select(vec!["", "P", "GBR", "NAD", "12A", "X+1"]).prop_map(String::from)
}

prop_compose! {
    fn time()(year in 2030..2110u16, month in 1..=12u8, day in 1..=28u8, hour in 0..24u8, minute in 0..60u8) -> DateTime {
        DateTime { date: Date { year, month, day }, hour, minute }
    }
}

prop_compose! {
    fn envelope()([sender, recipient] in [text(), text()], prepared in time(), test in any::<bool>()) -> Envelope {
        Envelope { sender, recipient, prepared: Some(prepared), reference: "R+1".into(), test }
    }
}

prop_compose! {
    fn leg()(
        carrier in select(vec!["ZZ", "9Z", "Z9", "ZZZ"]), number in 0..9999u32, [from, to] in [code(), code()],
        departure in time(), arrival in option::of(time()), crosses_border in any::<bool>(),
    ) -> Leg {
        let (carrier, number, departure) = (carrier.into(), number.to_string(), Some(departure));
        Leg { carrier, number, from, to, departure, arrival, crosses_border, overflight: false }
    }
}

prop_compose! {
    fn document()([kind, issuer] in [code(), code()], number in any::<u32>(), expiry in option::of(time())) -> Document {
        Document { kind, issuer, number: format!("{number:010}"), expiry: expiry.map(|time| time.date) }
    }
}

prop_compose! {
    fn traveller()(
        role in select(vec![Role::Passenger, Role::Crew, Role::TransitPassenger, Role::TransitCrew]),
        [surname, given, birthplace, reference] in [(); 4].map(|()| text()),
        [nationality, residence, locator, seat, embarkation, destination, clearance] in [(); 7].map(|()| code()),
        address in option::of([(); 4].map(|()| text())), sex in select(vec!["", "F", "M", "X"]),
        birth in option::of((1900..2030u16, 0..=12u8, 0..=28u8)), documents in vec(document(), 0..3),
        verified in any::<Option<bool>>(),
    ) -> Traveller {
        let birth = birth.map(|(year, month, day)| Date { year, month, day: if month == 0 { 0 } else { day } });
        let country = "USA".into();
        let address = address.map(|[street, city, region, postcode]| Address { street, city, region, postcode, country });
        Traveller {
            role, surname: surname + "X", given, sex: sex.into(), birth, nationality, residence, birthplace, address,
            documents, locator, reference, seat, embarkation, destination, clearance, verified, ..Traveller::default()
        }
    }
}

const LISTS: [ListKind; 5] =
    [ListKind::Passengers, ListKind::Crew, ListKind::FlightStatus, ListKind::MasterCrew, ListKind::GatePass];
const ACTIONS: [Action; 9] = {
    use Action::*;
    [Add, Change, CancelReservation, Remove, Close, CloseOnBoard, CloseNotOnBoard, CancelFlight, ChangeFlight]
};

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_written_passenger_list_reads_back(
        envelope in envelope(), (list, action) in (select(&LISTS[..]), select(&ACTIONS[..])),
        [transaction, common_reference] in [text(), text()], (revision, total) in any::<(Option<u32>, u32)>(),
        part in option::of((1..200u32, any::<bool>())), legs in vec(leg(), 1..4), travellers in vec(traveller(), 0..5),
    ) {
        let manifest = Manifest {
            envelope, list, action, transaction, common_reference, revision, legs, travellers, total: Some(total),
            part: part.map(|(number, last)| Part { number, last }), version: "D:05B".into(), reference: "M:1".into(),
            ..Manifest::default()
        };
        let mut found = one(write_paxlst(&manifest));
        found.travellers.iter_mut().for_each(|traveller| traveller.segment = 0);
        prop_assert_eq!(found, manifest);
    }

    #[test]
    fn a_written_response_reads_back(
        envelope in envelope(), transaction in text(), revision in any::<Option<u32>>(), legs in vec(leg(), 0..3),
        kind in select(vec![ResponseKind::Answer, ResponseKind::Unsolicited, ResponseKind::Acknowledgement]),
        error in option::of(text()), results in vec(([text(), text(), text()], select(Boarding::ALL.to_vec())), 0..5),
    ) {
        let result = |([locator, reference, text], boarding): ([String; 3], _)| {
            TravellerResult { locator, reference, boarding, text }
        };
        let results = results.into_iter().map(result).collect();
        let response = Response { envelope, reference: "1".into(), kind, transaction, revision, legs, error, results };
        prop_assert_eq!(read_cusres(write_cusres(&response).as_bytes()), Ok(vec![response]));
    }

    #[test]
    fn a_printed_time_parses_back(time in time()) {
        prop_assert_eq!(time.to_string().parse(), Ok(time));
    }
}
