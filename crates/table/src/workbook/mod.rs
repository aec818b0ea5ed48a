//! Reads xlsx, xls and ods within limits. A sheet is converted cell by cell to CSV, so that one reader serves all tables.

mod archive;
mod biff;
mod ods;
mod rows;
mod value;
mod xls;
mod xlsx;

use crate::date::Epoch;
use crate::error::{listed, shown};
use crate::limits::TABLES_MAX;
use crate::{Error, Input};

/// A worksheet, hidden or not.
pub(crate) struct Sheet {
    pub(crate) name: String,
    pub(crate) csv: Input,
    pub(crate) epoch: Epoch,
}

/// Chooses the sheets to convert, and remembers the names of all.
struct Choice<'a> {
    /// The sheet that the user asked for: a name, or a position from 1.
    asked: Option<&'a str>,
    names: Vec<String>,
}

impl Choice<'_> {
    fn is_named(&self, name: &str) -> bool {
        self.asked.is_some_and(|asked| name.trim().to_lowercase() == asked.trim().to_lowercase())
    }

    /// Whether the next sheet of the workbook may be wanted.
    fn wants(&mut self, name: &str) -> Result<bool, Error> {
        self.names.push(name.to_string());
        if self.names.len() > TABLES_MAX {
            return Err(Error::TooLarge { what: "the workbook", limit: format!("{TABLES_MAX} sheets") });
        }
        Ok(self.is_named(name) || self.asked.is_none_or(|asked| asked.parse() == Ok(self.names.len())))
    }
}

/// All sheets, or the one that was asked for. None if the input is not a workbook.
pub(crate) fn sheets(input: &Input, asked: Option<&str>) -> Result<Option<Vec<Sheet>>, Error> {
    let mut choice = Choice { asked, names: Vec::new() };
    let mut sheets = if input.is_zip()? {
        let archive = archive::check(input)?;
        match archive.index_for_name(ods::CONTENT) {
            Some(_) => ods::read(archive, &mut choice)?,
            None => xlsx::read(input, &mut choice)?,
        }
    } else if input.is_compound_file()? {
        xls::read(input, &mut choice)?
    } else {
        return Ok(None);
    };
    if let Some(asked) = asked {
        if sheets.iter().any(|sheet| choice.is_named(&sheet.name)) {
            sheets.retain(|sheet| choice.is_named(&sheet.name));
        }
        if sheets.is_empty() {
            return Err(Error::NoSuchSheet { asked: shown(asked), sheets: listed(&choice.names) });
        }
    }
    Ok(Some(sheets))
}

fn damaged(error: impl std::fmt::Display) -> Error {
    Error::Workbook(shown(&error.to_string()))
}

fn within(what: &'static str, bytes: u64, limit: u64) -> Result<(), Error> {
    if bytes > limit { Err(Error::TooLarge { what, limit: format!("{} MiB", limit >> 20) }) } else { Ok(()) }
}
