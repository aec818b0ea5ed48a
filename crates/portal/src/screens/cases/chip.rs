//! Attaches the photograph of a chip that secondary read again, because the referral did not keep it.

use client::faces::is_dg2;
use client::v1;
use model::access::function::Function;

use super::page::{self, PAGE};
use super::{Case, details};
use crate::screens::lane::attach_chip_photograph;
use crate::screens::records::require;
use crate::web::{Cx, Error, Reply};

pub async fn attach(cx: Cx) -> Reply {
    require(&cx, Function::PrimaryQuery)?;
    let case = Case::of(&cx)?;
    let record = case.get(&cx, 0).await?;
    let Some(v1::case_details::Of::Secondary(inspection)) = details(&record) else { return Err(Error::not_found()) };
    match attach_posted(&cx, &record.encounter, &inspection.crossing).await {
        Ok(()) => cx.done(&case.url(), "The photograph was attached."),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => cx.page_with_error(PAGE, page::load(&cx, &case, 0).await?, error),
    }
}

async fn attach_posted(cx: &Cx, encounter: &str, crossing: &str) -> Result<(), Error> {
    let groups = Vec::from_iter(cx.form().files.iter().filter(|file| is_dg2(&file.content)));
    let [dg2] = groups.as_slice() else {
        return Err(Error::invalid("files", "choose the files of one chip, including its data group 2"));
    };
    attach_chip_photograph(cx, encounter, crossing, dg2.content.to_vec()).await
}
