//! The data types that interfaces carry, and the records that belong to each.

use crate::base::error::Invalid;
use crate::base::ids::SourceList;
use crate::records::record::{Dataset, RecordKind};

/// The prefix of the source name of every record that arrived through an interface.
const SOURCE_PREFIX: &str = "interface:";

crate::coded! {
    /// Which way data moves, seen from the cluster.
    pub enum Direction {
        1 "inbound" => Inbound,
        2 "outbound" => Outbound,
    }
}

crate::coded! {
    /// A data type of a declaration.
    pub enum DataType {
        1 "apis" => Apis,
        2 "lookout" => Lookout,
        3 "screening" => Screening,
        4 "travel-document" => TravelDocument,
        5 "certificate-of-eligibility" => CertificateOfEligibility,
        6 "encounter" => Encounter,
        7 "primary" => Primary,
        8 "secondary" => Secondary,
        9 "nlets" => Nlets,
        10 "sar" => Sar,
    }
}

crate::coded! {
    /// What the data of an item describes.
    pub enum ItemKind {
        1 "lookout" => Lookout,
        2 "subject" => Subject,
        3 "travel-document" => TravelDocument,
        4 "crossing" => Crossing,
        5 "secondary" => Secondary,
        6 "moir" => Moir,
        7 "cmir" => Cmir,
        8 "i94" => I94,
        9 "manifest" => Manifest,
    }
}

impl ItemKind {
    /// The kind under which a record is sent. Enhanced licences and tribal cards have none (F55).
    pub fn of(kind: RecordKind) -> Option<Self> {
        Self::ALL.iter().copied().find(|it| it.code() == kind.code())
    }

    /// The API message that holds its data.
    pub fn message(self) -> &'static str {
        match self {
            Self::Lookout => "Lookout",
            Self::Subject => "Subject",
            Self::TravelDocument => "TravelDocument",
            Self::Crossing => "CrossingRecord",
            Self::Secondary | Self::Moir | Self::Cmir | Self::I94 => "CaseRecord",
            Self::Manifest => "Manifest",
        }
    }

    /// The dataset of its records.
    pub fn dataset(self) -> Dataset {
        match self {
            Self::Manifest => Dataset::Apis,
            Self::Crossing => Dataset::Bci,
            Self::I94 => Dataset::Niis,
            Self::Lookout | Self::Subject | Self::TravelDocument | Self::Secondary | Self::Moir | Self::Cmir => {
                Dataset::Tecs
            }
        }
    }
}

impl DataType {
    /// The kinds of its items. The first is the default.
    pub fn kinds(self) -> &'static [ItemKind] {
        match self {
            Self::Apis => &[ItemKind::Manifest],
            Self::Lookout => &[ItemKind::Lookout],
            Self::Screening | Self::Nlets => &[ItemKind::Subject],
            Self::TravelDocument | Self::CertificateOfEligibility => &[ItemKind::TravelDocument],
            Self::Encounter => &[ItemKind::Crossing, ItemKind::Cmir, ItemKind::I94],
            Self::Primary => &[ItemKind::Crossing],
            Self::Secondary => &[ItemKind::Secondary],
            Self::Sar => &[ItemKind::Moir],
        }
    }

    /// The suffix of the source name, for a type whose records would otherwise look like those of another type.
    fn suffix(self) -> &'static str {
        match self {
            Self::Nlets => ":nlets",
            Self::CertificateOfEligibility => ":eligibility",
            _ => "",
        }
    }

    /// The source of the records of this type that arrive through an interface.
    pub fn source(self, interface: &str) -> Result<SourceList, Invalid> {
        SourceList::new(&format!("{SOURCE_PREFIX}{interface}{}", self.suffix()))
    }

    /// Whether a record of this kind and source is of this type.
    pub fn includes(self, kind: ItemKind, source: Option<&SourceList>) -> bool {
        self.kinds().contains(&kind) && source.and_then(split).map_or("", |(_, suffix)| suffix) == self.suffix()
    }
}

/// The interface through which the records of a source arrived, if any.
pub fn interface_of(source: &SourceList) -> Option<&str> {
    split(source).map(|(name, _)| name)
}

fn split(source: &SourceList) -> Option<(&str, &str)> {
    let rest = source.as_str().strip_prefix(SOURCE_PREFIX)?;
    Some(rest.split_at(rest.find(':').unwrap_or(rest.len())))
}
