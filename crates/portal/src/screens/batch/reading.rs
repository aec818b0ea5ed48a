//! What batch jobs and list imports share: the form of a table's layout, and running the readers.

use std::time::Duration;

use axum::http::StatusCode;
use serde::Serialize;

use crate::files::{COLUMNS_MAX, FileError, Files, Layout};
use crate::web::{Cx, Error, Form, Reply};

const READER_WAIT: Duration = Duration::from_secs(10);

impl From<FileError> for Error {
    fn from(error: FileError) -> Self {
        match error {
            FileError::Unusable(text) => Self::Http(StatusCode::UNPROCESSABLE_ENTITY, text),
            FileError::Api(error) => error.into(),
            FileError::Internal(text) => Self::internal(text),
        }
    }
}

/// Runs a reader off the async threads.
pub async fn with_files<T: Send + 'static>(
    cx: &Cx,
    work: impl FnOnce(&dyn Files) -> Result<T, FileError> + Send + 'static,
) -> Result<T, Error> {
    let files = cx.portal.settings.files.clone();
    let busy = || {
        Error::Http(StatusCode::SERVICE_UNAVAILABLE, "The portal is busy with other files. Try again shortly.".into())
    };
    let permit = tokio::time::timeout(READER_WAIT, cx.portal.readers.clone().acquire_owned()).await;
    let permit = permit.map_err(|_| busy())?.map_err(Error::internal)?;
    let read = move || {
        let _permit = permit;
        work(&*files)
    };
    Ok(tokio::task::spawn_blocking(read).await.map_err(|_| Error::internal("the file reader stopped"))??)
}

/// Whether the columns in the form are those of the chosen sheet.
pub fn shows_chosen_sheet(form: &Form) -> bool {
    form.get("sheet") == form.get("shown_sheet")
}

pub fn layout(form: &Form) -> Layout {
    let chosen =
        (1..=COLUMNS_MAX).zip(form.all("column")).filter(|(_, field)| !field.is_empty() && shows_chosen_sheet(form));
    let [date_order, sheet, encoding, header_row] =
        ["date_order", "sheet", "encoding", "header_row"].map(|name| form.get(name).to_owned());
    Layout {
        columns: chosen.map(|(position, field)| (position, field.into())).collect(),
        date_order,
        sheet,
        encoding,
        header_row,
    }
}

/// A page, with an error if there is one.
pub fn page(cx: &Cx, template: &str, values: impl Serialize, error: Option<Error>) -> Reply {
    match error {
        Some(error) => cx.page_with_error(template, values, error),
        None => cx.page(template, values),
    }
}
