//! The kinds of record, and what the shared rules must know about each.

use crate::records::record::Dataset;

crate::coded! {
    /// What sort of record it is, and so what its body holds.
    pub enum RecordKind {
        1 "lookout" => Lookout,
        2 "subject" => Subject,
        3 "travel-document" => TravelDocument,
        4 "crossing" => Crossing,
        5 "link" => Link,
        /// What somebody saw that differs from a record, for its owner (F10).
        6 "note" => Note,
        /// A travel document for CBP at primary alone (R19), of the same body: that must be known before it is opened.
        7 "enhanced-document" => EnhancedDocument,
        /// What is said of an image of a record (F19.5).
        8 "image" => Image,
        10 "secondary" => Secondary,
        /// A memorandum of information received.
        11 "moir" => Moir,
        /// A currency or monetary instruments report.
        12 "cmir" => Cmir,
        13 "seizure" => Seizure,
        /// A warning in lieu of penalty.
        14 "warning" => Warning,
        15 "i94" => I94,
        16 "redress" => Redress,
        /// A record check for a benefit, a visa or a background investigation.
        17 "check" => Check,
        /// A reference from a crossing to biometrics in another system.
        18 "biometric" => Biometric,
        /// A journey that a carrier has announced, by any mode of transport.
        19 "flight" => Flight,
        /// One traveller's entry on the manifest of a flight.
        20 "manifest" => Manifest,
    }
}

/// How the shared rules treat a kind of record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KindSpec {
    /// An image is in the dataset of its record instead.
    pub dataset: Dataset,
    /// The number of the feature level from which it may be written.
    pub since: u16,
    /// Whether its tokens list records by time rather than by id.
    pub newest_first: bool,
    pub has_images: bool,
    pub linkable: bool,
    pub removal: Removal,
}

/// How many people must agree to remove a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Removal {
    One,
    Two,
    /// One if a source list names the record, otherwise two.
    TwoUnlessListed,
}

impl RecordKind {
    /// The kinds whose body is a [`crate::records::case::Case`].
    pub const CASES: [Self; 8] =
        [Self::Secondary, Self::Moir, Self::Cmir, Self::Seizure, Self::Warning, Self::I94, Self::Redress, Self::Check];

    /// Whether it is one of [`Self::CASES`].
    pub fn is_case(self) -> bool {
        Self::CASES.contains(&self)
    }

    /// The kind's specification. There is no default.
    pub const fn spec(self) -> KindSpec {
        use Dataset::{Apis, Bci, Niis, Seacats, Tecs};
        use Removal::{One, Two, TwoUnlessListed};
        let (dataset, since, newest_first, has_images, linkable, removal) = match self {
            Self::Lookout => (Tecs, 1, false, true, true, TwoUnlessListed),
            Self::Subject => (Tecs, 1, false, true, true, Two),
            Self::TravelDocument => (Tecs, 1, false, true, true, One),
            Self::Crossing => (Bci, 1, true, true, true, One),
            Self::Biometric => (Bci, 8, false, false, false, One),
            Self::Link | Self::Note | Self::EnhancedDocument | Self::Image => (Tecs, 1, false, false, false, One),
            Self::Secondary | Self::Cmir | Self::Warning | Self::Check => (Tecs, 8, true, false, true, Two),
            Self::Moir => (Tecs, 8, true, true, true, Two),
            Self::Seizure => (Seacats, 8, true, true, true, Two),
            Self::I94 => (Niis, 8, true, false, true, Two),
            Self::Flight | Self::Manifest => (Apis, 9, true, false, false, Two),
            Self::Redress => (Tecs, 8, true, false, false, Two),
        };
        KindSpec { dataset, since, newest_first, has_images, linkable, removal }
    }
}

impl Dataset {
    /// The datasets that some kind of record belongs to.
    pub fn in_use() -> impl Iterator<Item = Self> + Clone {
        Self::ALL.iter().copied().filter(|dataset| RecordKind::ALL.iter().any(|kind| kind.spec().dataset == *dataset))
    }
}
