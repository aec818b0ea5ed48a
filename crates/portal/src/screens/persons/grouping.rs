//! Explains why a person's records are together, and takes an analyst's corrections.

use axum::http::StatusCode;
use client::{rpc, v1};
use model::records::link::GroupingVerdict;

use super::{Target, View, get};
use crate::screens::search;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "persons/grouping.html";
const FORM: &str = "persons/correct.html";

pub async fn show(cx: Cx) -> Reply {
    let values = Target::of(&cx)?.load(&cx).await?;
    cx.page(PAGE, values)
}

async fn candidates(cx: &Cx) -> Result<search::Results, Error> {
    search::by_person(cx, &search::posted_terms(cx)?).await
}

/// Looks for further records of the person.
pub async fn find(cx: Cx) -> Reply {
    let mut values = Target::of(&cx)?.load(&cx).await?;
    match candidates(&cx).await {
        Ok(results) => values.results = Some(results),
        Err(error) => return cx.page_with_error(PAGE, values, error),
    }
    cx.page(PAGE, values)
}

/// The two records that a correction is about, each by itself.
async fn sides(cx: &Cx, target: &Target) -> Result<View, Error> {
    let (form, mut sides) = (cx.form(), Vec::new());
    if GroupingVerdict::from_exact_code(form.get("verdict")).is_none() {
        return Err(Error::not_found());
    }
    for (id, place) in [("record", "record_place"), ("other", "other_place")] {
        let request =
            v1::GetPersonRequest { id: form.get(id).into(), place: form.small_number(place)?, limit: 0, alone: true };
        sides.push(get(cx, request).await?);
    }
    Ok(View { sides, ..target.view() })
}

pub async fn confirm(cx: Cx) -> Reply {
    let values = sides(&cx, &Target::of(&cx)?).await?;
    cx.page(FORM, values)
}

pub async fn correct(cx: Cx) -> Reply {
    let target = Target::of(&cx)?;
    let [verdict, record, other, reason] =
        ["verdict", "record", "other", "reason"].map(|it| cx.form().get(it).to_owned());
    let is_same = verdict == GroupingVerdict::Same.code();
    let request = v1::CorrectGroupingRequest { verdict, record, other, reason, ..Default::default() };
    match cx.send(rpc::persons::CORRECT, request).await {
        Ok(_) if is_same => cx.done(&target.grouping_url(), "The records were marked as the same person."),
        Ok(_) => cx.done(&target.grouping_url(), "The records were marked as different people."),
        // After "not found", do not read the records again: that would count against the user as a second denied
        // request.
        Err(error) if error.interrupts() || error.status() == StatusCode::NOT_FOUND => Err(error),
        Err(error) => {
            let values = sides(&cx, &target).await?;
            cx.page_with_error(FORM, values, error)
        }
    }
}

pub async fn undo(cx: Cx) -> Reply {
    let target = Target::of(&cx)?;
    match cx.send(rpc::links::END, v1::EndLinkRequest { id: cx.param("link").into(), ..Default::default() }).await {
        Ok(_) => cx.done(&target.grouping_url(), "The correction was undone."),
        Err(error) if error.interrupts() || error.status() == StatusCode::NOT_FOUND => Err(error),
        Err(error) => {
            let values = target.load(&cx).await?;
            cx.page_with_error(PAGE, values, error)
        }
    }
}
