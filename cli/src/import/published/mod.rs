//! Readers of published sanctions lists. Each fills a `Party`, which turns what a lookout cannot hold into warnings.

mod dates;
mod eu;
mod ftm;
mod ftm_entity;
mod joined;
mod json_lines;
mod limits;
mod list;
mod numbers;
mod ofac_advanced;
mod ofac_classic;
mod ofac_details;
pub(super) mod ofac_files;
pub(super) mod party;
mod recognise;
mod record;
mod senzing;
mod source_name;
pub(super) mod spellings;
pub(super) mod tabular;
mod uk;
mod us_csl;

#[cfg(test)]
mod formats_test;
#[cfg(test)]
mod fuzz_test;
#[cfg(test)]
mod samples_test;
#[cfg(test)]
mod test_support;

use std::path::Path;

use model::lookout::Lookout;

use super::ofac::Ofac;
use super::reader::Entries;
use super::source::Opening;
use super::{Format, ImportError, un};

pub(super) use list::{Parties, from_xml};
pub(super) use recognise::recognise;
pub(super) use source_name::source_name;

/// Opens a list in any format but `Auto`, `Csv` and `Ndjson`.
pub(super) fn open(
    format: Format,
    path: &Path,
    opening: &mut Opening,
) -> Result<Box<dyn Entries<Lookout> + Send>, ImportError> {
    if format == Format::OfacSdn {
        return Ok(Box::new(Ofac::open(path, opening)?));
    }
    let source = opening.open(path)?;
    let file = source.name.clone();
    let mut warnings = Vec::new();
    let parties = match format {
        Format::UnXml => un::open(source),
        Format::OfacXml => ofac_classic::open(source, ofac_classic::is_non_sdn(path)),
        Format::OfacAdvancedXml => ofac_advanced::open(source)?,
        Format::EuXml => eu::open_xml(source),
        Format::EuCsv => tabular::open(source, &eu::LAYOUT, &mut warnings)?,
        Format::UkSanctionsListXml => uk::open_xml(source),
        Format::UkSanctionsListCsv => tabular::open(source, &uk::SANCTIONS_LIST, &mut warnings)?,
        Format::UkOfsiCsv => tabular::open(source, &uk::OFSI, &mut warnings)?,
        Format::UsCslCsv => tabular::open(source, &us_csl::LAYOUT, &mut warnings)?,
        Format::FtmJsonl => ftm::open(source, opening.open(path)?, &mut warnings)?,
        Format::SenzingJsonl => senzing::open(source),
        Format::OfacSdn | Format::Auto | Format::Csv | Format::Ndjson => {
            return Err(ImportError::NotThisFormat { file, reason: "is not a published list; set --format".into() });
        }
    };
    Ok(Box::new(list::List { format, file, parties, row: 0, warnings }))
}
