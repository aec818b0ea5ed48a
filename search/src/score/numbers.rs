//! The evidence from document, plate and registration numbers. Part of `scorer.rs`.
//!
//! `prepared` must come from `query`. The weights were chosen by hand, because there are no labelled pairs of numbers
//! to fit them on.

use std::borrow::Cow;

use model::identity::number::{Likeness, Number, NumberKind};
use model::records::lookout::{DocumentState, Lookout};
use model::screening::screen::Query;

use crate::query::prepared::PreparedQuery;
use crate::score::evidence::{Field, Tally};

/// The weight of an equal number, and of one too short to be unique.
const NUMBER: i32 = 1_600;
const SHORT_NUMBER: i32 = 840;
const SHORT_NUMBER_CHARS: usize = 4;
/// The same plate with the same state, with one state missing, and with another state. The last is another vehicle,
/// shown only at a low threshold.
const NUMBER_SAME_STATE: i32 = 1_550;
const NUMBER_WITHOUT_STATE: i32 = 1_450;
const NUMBER_OTHER_STATE: i32 = 400;
const NUMBER_WITHOUT_LABEL: i32 = 1_590;
const NUMBER_WITHOUT_ZEROS: i32 = 1_550;
/// A look-alike number weighs about as much as a short one: a hit at the default threshold, unless the names differ.
/// Each further confused character lowers it, up to a limit.
const NUMBER_ALIKE: i32 = 870;
const NUMBER_ALIKE_MORE: i32 = -12;
const NUMBER_ALIKE_PAIRS: usize = 4;
/// The weight of a second equal number, and the percentage of its own weight that a second inexact match keeps.
const NUMBER_MORE: i32 = 800;
const NUMBER_MORE_SHARE: i32 = 50;
/// A person has several documents, so a different number is weak evidence.
const NUMBER_OTHER: i32 = -20;

/// A number of a record.
struct ListedNumber<'a> {
    text: Cow<'a, str>,
    number: Number,
    state: Option<DocumentState>,
}

/// A record's numbers of one kind.
fn listed(kind: NumberKind, lookout: &Lookout) -> Vec<ListedNumber<'_>> {
    match kind {
        NumberKind::Document => lookout
            .documents
            .iter()
            .flat_map(|it| it.readings().map(|number| ListedNumber { text: it.shown(), number, state: it.state }))
            .collect(),
        NumberKind::Plate => lookout
            .plates
            .iter()
            .flat_map(|it| std::iter::once(it.clone()).chain(it.reversed()))
            .flat_map(|it| {
                it.readings().map(move |number| ListedNumber { number, text: it.number.clone().into(), state: None })
            })
            .collect(),
        NumberKind::Registration => lookout
            .registrations
            .iter()
            .flat_map(|it| {
                it.readings().map(|number| ListedNumber { text: Cow::Borrowed(&it.number), number, state: None })
            })
            .collect(),
    }
}

/// For the way in which two numbers match: its weight, its agreement in millionths, and its note.
fn describe_likeness(likeness: &Likeness, queried: &Number) -> (i32, u32, String) {
    match likeness {
        Likeness::Same if queried.written().chars().count() < SHORT_NUMBER_CHARS => {
            (SHORT_NUMBER, 1_000_000, "same number, but a short one".into())
        }
        Likeness::Same => (NUMBER, 1_000_000, "same number".into()),
        Likeness::WithoutLabel => (NUMBER_WITHOUT_LABEL, 1_000_000, "the same without `IMO`".into()),
        Likeness::SameState => (NUMBER_SAME_STATE, 1_000_000, "the same, with the same state".into()),
        Likeness::StateLeftOut => (NUMBER_WITHOUT_STATE, 950_000, "the same without the state".into()),
        Likeness::OtherState => (NUMBER_OTHER_STATE, 500_000, "the same number of another state".into()),
        Likeness::LeadingZeros => (NUMBER_WITHOUT_ZEROS, 950_000, "the same but for leading zeros".into()),
        Likeness::Alike(pairs) => {
            let extra_confusions = pairs.len().clamp(1, NUMBER_ALIKE_PAIRS) - 1;
            let bits = NUMBER_ALIKE + NUMBER_ALIKE_MORE * extra_confusions as i32;
            (bits, 800_000, format!("reads alike: {}", confusions(pairs)))
        }
    }
}

/// Lists the confused characters, the query's first: `O for 0, I for 1`. Letters of another alphabet look identical, so
/// they are not spelt out.
fn confusions(pairs: &[(char, char)]) -> String {
    let (latin, others): (Vec<_>, Vec<_>) = pairs.iter().partition(|(one, two)| one.is_ascii() && two.is_ascii());
    let mut notes: Vec<String> = latin.iter().map(|(queried, listed)| format!("{queried} for {listed}")).collect();
    if !others.is_empty() {
        notes.push("letters of another alphabet".to_string());
    }
    notes.join(", ")
}

/// A queried number, which matches none of the record's numbers of its kind. `found` is the first of those.
pub(crate) struct Missing<'a> {
    kind: NumberKind,
    asked: &'a str,
    found: Cow<'a, str>,
}

/// Adds the best match of each queried number. Returns the reported state of an exactly matching document, and the
/// kinds of which the record has only other numbers.
pub(crate) fn add<'a>(
    query: &'a Query,
    prepared: &PreparedQuery,
    lookout: &'a Lookout,
    tally: &mut Tally,
) -> (Option<DocumentState>, Vec<Missing<'a>>) {
    let (mut reported, mut missing) = (None, Vec::new());
    for ((kind, text), queried) in query.numbers().into_iter().zip(&prepared.numbers) {
        let listed = listed(kind, lookout);
        let likenesses = listed.iter().filter_map(|listed| Some((listed, queried.likeness(&listed.number)?)));
        let described = likenesses.map(|(listed, likeness)| (listed, describe_likeness(&likeness, queried), likeness));
        // On a tie, prefer a reported document, then the record's first.
        let best = described.reduce(|best, next| {
            let order = |(listed, (bits, ..), _): &(&ListedNumber<'_>, (i32, u32, String), Likeness)| {
                (*bits, listed.state.is_some())
            };
            if order(&next) > order(&best) { next } else { best }
        });
        let Some((found, (alone, agreement, mut note), likeness)) = best else {
            let first = listed.first().filter(|_| !queried.written().is_empty());
            missing.extend(first.map(|first| Missing { kind, asked: text, found: first.text.clone() }));
            continue;
        };
        match found.state {
            Some(state) if likeness == Likeness::Same => {
                note = format!("{note}, document reported {state}");
                reported = reported.or(Some(state));
            }
            Some(state) => note = format!("{note}; that document is reported {state}"),
            None => {}
        }
        let bits = match likeness {
            _ if tally.bits() == 0 => alone,
            Likeness::Same => NUMBER_MORE,
            _ => alone * NUMBER_MORE_SHARE / 100,
        };
        tally.add(bits, Field { name: kind.code(), asked: text, found: &found.text, agreement, note });
        // The holder of a listed number is referred, whatever the other fields say.
        if alone >= NUMBER_SAME_STATE
            && matches!(
                likeness,
                Likeness::Same | Likeness::WithoutLabel | Likeness::SameState | Likeness::LeadingZeros
            )
        {
            tally.hold();
        }
    }
    (reported, missing)
}

/// A bit for each kind of number that a lookout has.
pub(crate) fn listed_kinds(lookout: &Lookout) -> u8 {
    u8::from(!lookout.documents.is_empty()) << NumberKind::Document as u8
        | u8::from(!lookout.plates.is_empty()) << NumberKind::Plate as u8
        | u8::from(!lookout.registrations.is_empty()) << NumberKind::Registration as u8
}

/// Like [`listed_kinds`], for a query and its prepared numbers.
pub(crate) fn query_kinds(query: &Query, prepared: &[Number]) -> u8 {
    let queried = query.numbers().into_iter().zip(prepared).filter(|(_, number)| !number.written().is_empty());
    queried.fold(0, |kinds, ((kind, _), _)| kinds | 1 << kind as u8)
}

/// What [`add_missing`] adds if the query and the record both have these kinds of number, and none agrees.
pub(crate) fn all_missing(kinds: u8) -> i32 {
    NUMBER_OTHER * kinds.count_ones() as i32
}

/// Adds a penalty for each queried kind of which the record has only other numbers.
pub(crate) fn add_missing(missing: &[Missing<'_>], tally: &mut Tally) {
    for Missing { kind, asked, found } in missing {
        let note = "another number".to_string();
        tally.add(NUMBER_OTHER, Field { name: kind.code(), asked, found, agreement: 0, note });
    }
}
