//! The steps on an account that add to its personnel file.

use client::v1;
use client::v1::personnel_fact::Fact;

use crate::web::{Cx, Error};

/// The `PersonnelFact` of the posted step, if it is one of these.
pub fn fact_of(cx: &Cx) -> Result<Option<Fact>, Error> {
    let form = cx.form();
    let extension = || v1::AccountExtension { datasets: form.strings("datasets"), role: form.get("role").into() };
    Ok(Some(match cx.param("step") {
        "justify" => Fact::Justification(form.get("justification").into()),
        "position" => Fact::Position(form.get("position").into()),
        "exception" => Fact::Exception(v1::NationalityException {
            authority: form.get("authority").into(),
            until: form.get("until").into(),
        }),
        "end-exception" => Fact::EndException(v1::Nothing {}),
        "test" => Fact::Test(v1::TestResult {
            course: form.get("course").into(),
            taken: form.get("taken").into(),
            score: Some(form.small_number("score")?),
            passed: form.get("result") == "passed",
            course_version: 0,
        }),
        "extend" => Fact::ProposeExtension(extension()),
        "confirm-extension" => Fact::ConfirmExtension(extension()),
        "remove-datasets" => Fact::RemoveDatasets(v1::DatasetList { datasets: form.strings("datasets") }),
        _ => return Ok(None),
    }))
}
