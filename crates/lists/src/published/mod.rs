//! Readers of published sanctions lists. Each fills a `Party`, which turns what a lookout cannot hold into warnings.

mod australia;
mod canada;
mod dates;
mod eu;
mod ftm;
mod ftm_entity;
mod further;
pub mod interpol;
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
mod simple_csv;
mod source_name;
pub(super) mod spellings;
mod switzerland;
pub(super) mod tabular;
mod uk;
mod us_csl;
mod wallets;

#[cfg(test)]
mod formats_test;
#[cfg(test)]
mod further_test;
#[cfg(test)]
mod fuzz_test;
#[cfg(test)]
mod places_test;
#[cfg(test)]
mod samples_test;
#[cfg(test)]
mod test_support;

use std::path::Path;

use model::records::lookout::Lookout;

use super::ofac::Ofac;
use super::reader::Entries;
use super::source::Opening;
use super::{Format, ImportError, un};

pub(super) use limits::shortened;
pub(super) use list::{Parties, from_xml};
pub(super) use party::WALLET_CHARS_MIN;
pub(super) use recognise::recognise;
pub(super) use source_name::source_name;

/// Opens a list in any format but `Csv` and `Ndjson`. `Auto` stands for the lists that have no `Format` variant of
/// their own.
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
    let (mut warnings, mut incomplete) = (Vec::new(), None);
    if format == Format::UkOfsiCsv {
        warnings
            .push(format!("{file}: OFSI closed this list on 28 January 2026; import the UK Sanctions List instead"));
    }
    let mut joined = |source, layout| tabular::open(source, layout, &mut warnings, &mut incomplete);
    let parties = match format {
        Format::UnXml => un::open(source),
        Format::OfacXml => ofac_classic::open(source, ofac_classic::is_non_sdn(path)),
        Format::OfacAdvancedXml => ofac_advanced::open(source)?,
        Format::EuXml => eu::open_xml(source),
        Format::EuCsv => joined(source, &eu::LAYOUT)?,
        Format::UkSanctionsListXml => uk::open_xml(source),
        Format::UkSanctionsListCsv => joined(source, &uk::SANCTIONS_LIST)?,
        Format::UkOfsiCsv => joined(source, &uk::OFSI)?,
        Format::UsCslCsv => joined(source, &us_csl::LAYOUT)?,
        Format::FtmJsonl => ftm::open(source, &mut warnings)?,
        Format::SenzingJsonl => senzing::open(source),
        Format::OfacSdn | Format::Auto | Format::Csv | Format::Ndjson => {
            let reason = "is not a published list; set --format".into();
            let further =
                further::Further::of(path).ok_or(ImportError::NotThisFormat { file: file.clone(), reason })?;
            further.open(source, &mut warnings, &mut incomplete)?
        }
    };
    let pending = party::Pending { warnings, ..Default::default() };
    Ok(Box::new(list::List { format, file, parties, row: 0, pending, incomplete }))
}
