//! Reads an uploaded crew or passenger list as `manifest submit` does.

use portal::file_errors::{refusal, unusable, without_flags};
use portal::files::{FileError, Layout, ManifestList};

use super::{columns, memory};
use crate::commands::screening::manifest::list::{self, ListError};

pub fn read(file: &[u8], layout: &Layout) -> Result<ManifestList, FileError> {
    memory::redirect_temporary_files()?;
    let list = list::read(file, &columns::options(layout)?).map_err(|error| match error {
        ListError::Table(error) => refusal(error),
        error => unusable(error),
    })?;
    let traveller = |(_, traveller)| crate::messages::to_json(&traveller);
    Ok(ManifestList {
        travellers: list.travellers.into_iter().map(traveller).collect::<Result<_, _>>()?,
        warnings: list.warnings.iter().map(|warning| without_flags(warning)).collect(),
    })
}
