//! Reads the scans of an examination as far as the search needs them, without any cryptography.

use emrtd::{SealKind, SealReport, TrustStore};
use model::audit::event::{TRAVELLER, Term};
use model::base::error::{Invalid, Warning};
use model::base::limits::MRZ_CHARS_MAX;
use model::base::time::UnixMillis;
use model::identity::{licence, ssn};
use model::records::travel_document::ShownDocument;
use proto::v1 as message;
use search::Tables;
use search::presented::{Input, Presented};
use serde::{Deserialize, Serialize};

use crate::services::primary::authenticity::SEALS_MAX;
use crate::services::requests::terms::primary::CHIP_ZONE;
use crate::services::requests::terms::stated;
use crate::services::stays::read_visa;

const VISA: &str = "visa";
const LEFT_OUT: &str = "scan_left_out";
const SCANS: &str = "scans";

/// What a traveller showed besides the printed zone and the typed details.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlsoShown {
    /// The chip's zone, if it is not the printed one.
    pub chip_zone: String,
    /// A zone, or `NUMBER[:COUNTRY]`.
    pub visa: String,
    /// Why a scan that may be this traveller's was not checked.
    pub left_out: String,
}

impl AlsoShown {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn terms(&self) -> Vec<Term> {
        stated([(CHIP_ZONE, self.chip_zone.clone()), (VISA, self.visa.clone()), (LEFT_OUT, self.left_out.clone())])
    }

    /// Reads one for each traveller from an event's terms.
    pub(super) fn from_terms(terms: &[Term]) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for Term { field, value } in terms {
            match (field.as_str(), all.last_mut()) {
                (TRAVELLER, _) => all.push(Self::default()),
                (CHIP_ZONE, Some(Self { chip_zone, .. })) => chip_zone.clone_from(value),
                (VISA, Some(Self { visa, .. })) => visa.clone_from(value),
                (LEFT_OUT, Some(Self { left_out, .. })) => left_out.clone_from(value),
                _ => {}
            }
        }
        all
    }

    /// Makes a traveller's search cover the chip's identity and the visa, and returns the visa.
    pub(super) fn add_to(&self, presented: &mut Presented, at: UnixMillis, tables: &Tables) -> Option<ShownDocument> {
        let read = |input: Input<'_>| Presented::read(input, at, tables).ok().filter(|it| !it.is_empty());
        if !self.left_out.is_empty() {
            presented.warnings.push(Warning::new(SCANS, format!("{}: {}", Warning::NOT_CHECKED, self.left_out)));
            presented.checklist.fail(SCANS, self.left_out.as_str());
        }
        if !self.chip_zone.is_empty() {
            match read(Input { mrz: &self.chip_zone, ..Input::default() }) {
                Some(chip) => add_chip(presented, chip),
                None => presented.checklist.fail("chip", "its zone could not be read"),
            }
        }
        if self.visa.is_empty() {
            return None;
        }
        let visa = match read_visa(&self.visa, at) {
            Ok(visa) => visa,
            Err(error) => {
                presented.warnings.push(Warning::new(VISA, format!("{}: {}", Warning::NOT_CHECKED, error.reason)));
                return None;
            }
        };
        let input = match self.visa.contains('<') {
            true => Input { mrz: &self.visa, ..Input::default() },
            false => Input { document: &self.visa, document_kind: "visa", ..Input::default() },
        };
        presented.others.extend(read(input).iter().flat_map(|it| it.probes().cloned()));
        Some(visa)
    }
}

/// Adds a chip's identity and documents. If an ordinary driver's licence was presented too, the chip's document is the
/// travel document, so it is put first: only the first document's expiry, crossings and stays count.
fn add_chip(presented: &mut Presented, chip: Presented) {
    presented.others.extend(chip.probes().cloned());
    let printed = presented.documents.len();
    for shown in chip.documents {
        let is_same = |it: &ShownDocument| {
            (&it.number, &it.country, it.is_respelt()) == (&shown.number, &shown.country, shown.is_respelt())
        };
        if !presented.documents.iter().any(is_same) {
            presented.documents.push(shown);
        }
    }
    if presented.documents.len() > printed && presented.main.issued.licence().is_some_and(|it| !it.is_enhanced) {
        presented.documents.rotate_left(printed);
        presented.expired = chip.expired;
    }
}

/// Whether a traveller's visa could not be read.
pub(super) fn has_unreadable_visa(presented: &Presented) -> bool {
    presented.warnings.iter().any(|warning| warning.field == VISA)
}

/// One traveller's scan, which is empty if there was none.
#[derive(Default)]
pub struct Scan {
    pub read: message::DocumentScan,
    /// The zone in DG1, which may be forged.
    pub chip_zone: Option<String>,
    /// The zone that the lane read from the page.
    pub printed: Option<String>,
    /// Whether the lane gave anything that the chip can be compared with.
    pub has_details: bool,
    /// As in [`AlsoShown`].
    left_out: Option<String>,
}

impl Scan {
    /// One for each traveller, in their order. A traveller without a printed zone gets the chip's. A scan with an
    /// invalid traveller number could belong to any of them, so all are marked as not fully checked.
    pub(super) fn all(
        travellers: &mut [message::Traveller],
        scans: Vec<message::DocumentScan>,
    ) -> Result<Vec<Self>, Invalid> {
        let mut all = Vec::from_iter(travellers.iter().map(|_| Self::default()));
        let mut stray: Option<Invalid> = None;
        for (index, read) in scans.into_iter().enumerate() {
            let field = || format!("scans[{index}].traveller");
            let (position, count) = (read.traveller as usize, all.len());
            let Some(at) = position.checked_sub(1).filter(|at| *at < count) else {
                stray.get_or_insert_with(|| {
                    Invalid::new(
                        field(),
                        format!("is {position}, but the party has {count} travellers, counted from 1"),
                    )
                });
                continue;
            };
            if all[at].read.traveller != 0 {
                all[at].left_out.get_or_insert_with(|| format!("{}: is {position}, which already has a scan", field()));
                continue;
            }
            let traveller = &mut travellers[at];
            let chip_zone = read.data_groups.iter().find_map(|group| emrtd::zone_in(group));
            let printed = Some(traveller.mrz.trim().to_string()).filter(|zone| !zone.is_empty());
            let given =
                [&traveller.mrz, &traveller.name, &traveller.birth_date, &traveller.nationality, &traveller.document];
            let has_details = given.iter().any(|text| !text.trim().is_empty());
            if let (None, Some(zone)) = (&printed, &chip_zone) {
                traveller.mrz.clone_from(zone);
            }
            all[at] = Self { read, chip_zone, printed, has_details, left_out: None };
        }
        match stray {
            Some(stray) if all.is_empty() => return Err(stray),
            Some(stray) => all.iter_mut().for_each(|scan| scan.left_out = Some(stray.to_string())),
            None => {}
        }
        Ok(all)
    }

    pub(super) fn has_chip(&self) -> bool {
        !self.read.sod.is_empty() || !self.read.data_groups.is_empty()
    }

    /// The chip's zone, if it is used in place of the printed one.
    pub(super) fn only_zone(&self) -> Option<&String> {
        self.chip_zone.as_ref().filter(|_| self.printed.is_none())
    }

    /// The printed zone. A licence's barcode does not count, even if it has a zone's length.
    pub(super) fn printed_zone(&self) -> Option<&str> {
        self.printed.as_deref().filter(|text| !licence::is_barcode(text))
    }

    /// The zone from the visa seal that expires last. The seals are only parsed: with an empty trust store, no
    /// signature is checked.
    fn sealed_visa(&self) -> Option<String> {
        let seals = self.read.seals.iter().take(SEALS_MAX);
        let reports = seals.filter_map(|seal| emrtd::verify_seal(&TrustStore::default(), seal, 0).ok());
        let visas = reports.filter_map(|it| Some((it.holder.as_ref()?.expiry_date.clone(), visa_zone(&it)?)));
        visas.max().map(|(_, zone)| zone)
    }

    pub(super) fn also_shown(&self) -> AlsoShown {
        let compact = |zone: &str| String::from_iter(zone.split_whitespace());
        let is_other = |zone: &String| self.printed.as_deref().is_some_and(|it| compact(it) != compact(zone));
        // One character more than a zone may have, so that an overlong one is still refused.
        let visa = String::from_iter(self.read.visa.trim().chars().take(MRZ_CHARS_MAX + 1));
        let visa = if visa.is_empty() { self.sealed_visa().unwrap_or_default() } else { visa };
        AlsoShown {
            chip_zone: self.chip_zone.clone().filter(is_other).unwrap_or_default(),
            visa: ssn::guarded(&visa),
            left_out: self.left_out.clone().unwrap_or_default(),
        }
    }
}

/// The zone in a visa's seal, with fillers for the optional data that a seal lacks.
pub(super) fn visa_zone(seal: &SealReport) -> Option<String> {
    let (first, second) = seal.zone.as_deref().filter(|_| seal.kind == SealKind::Visa)?.split_once('\n')?;
    Some(format!("{first}\n{second:<<width$}", width = first.len()))
}

#[cfg(test)]
mod tests {
    use emrtd::specimen::{Authority, ZONE};

    use super::*;
    use crate::services::requests::terms::primary::add_terms;

    const BARCODE: &str =
        "@\n\x1e\rANSI 636045090001DL00310080DLDAQWDL7X1234\nDCSOAKES\nDACHARRIET\nDBB03141979\nDBA03142099\nDBC2\r";

    /// In 2036, when the document of [`ZONE`] has expired.
    fn with_chip(printed: &str, chip_zone: &str) -> Presented {
        let (at, tables) = (UnixMillis(2_090_000_000_000), &Tables::unlearned());
        let mut presented = Presented::read(Input { mrz: printed, ..Input::default() }, at, tables).expect("valid");
        AlsoShown { chip_zone: chip_zone.into(), ..AlsoShown::default() }.add_to(&mut presented, at, tables);
        presented
    }

    #[test]
    fn beside_an_ordinary_licence_the_chip_is_the_document() {
        let presented = with_chip(BARCODE, ZONE);
        assert_eq!((presented.documents[0].number.as_str(), presented.expired), ("L898902C3", true));
        assert!(presented.documents.iter().any(|it| it.number == "WDL7X1234"));
        let enhanced = with_chip(&BARCODE.replace("DL00310080DL", "EN00310080EN"), ZONE);
        assert_eq!((enhanced.documents[0].number.as_str(), enhanced.expired), ("WDL7X1234", false));
    }

    #[test]
    fn a_chips_zone_that_cannot_be_screened_is_unchecked() {
        assert!(with_chip(BARCODE, "?").checklist.unchecked().any(|part| part.field == "chip"));
    }

    #[test]
    fn a_typed_nationality_alone_is_compared_with_the_chip() {
        let data_groups = Authority::new("UTO", 1).passport(ZONE, b"face").data_groups();
        let mut travellers = [message::Traveller { nationality: "USA".into(), ..Default::default() }];
        let read = message::DocumentScan { traveller: 1, data_groups, ..Default::default() };
        let scans = Scan::all(&mut travellers, vec![read]).expect("valid");
        assert!(scans[0].has_details && travellers[0].mrz == ZONE);
    }

    #[test]
    fn also_shown_data_is_read_from_its_travellers_terms() {
        let shown = AlsoShown { chip_zone: ZONE.into(), visa: "V1234567:USA".into(), left_out: "a second scan".into() };
        let mut terms = stated([(TRAVELLER, "1".to_string()), (TRAVELLER, "2".into()), (TRAVELLER, "3".into())]);
        add_terms(&mut terms, 2, shown.terms());
        assert_eq!(AlsoShown::from_terms(&terms), [AlsoShown::default(), shown, AlsoShown::default()]);
    }

    #[test]
    fn a_barcode_is_not_compared_as_a_zone() {
        let printed = |text: &str| Scan { printed: Some(text.into()), ..Scan::default() };
        assert_eq!(printed(&licence::condensed(BARCODE)).printed_zone(), None);
        assert_eq!(printed(ZONE).printed_zone(), Some(ZONE));
    }
}
