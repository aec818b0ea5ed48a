//! The rows of the timing test. Each defines a caller, and the hidden records of one person in each pair.

use clap::ValueEnum;

/// The flags of the phase.
#[derive(Debug, clap::Args)]
pub struct TimingFlags {
    /// For the phase timing: the rows, each measured for --seconds. All but lane-10000 if left out; control always runs.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "ROWS")]
    timing_rows: Vec<Row>,
    /// For the phase timing: restart the cluster after loading, and ask about each name at most once.
    #[arg(long)]
    pub(super) timing_cold: bool,
}

impl TimingFlags {
    pub(super) fn rows(&self) -> Vec<Row> {
        let is_chosen = |row: &Row| match self.timing_rows.as_slice() {
            [] => *row != Row::Lane10000,
            chosen => *row == Row::Control || chosen.contains(row),
        };
        Row::value_variants().iter().copied().filter(is_chosen).collect()
    }
}

/// One comparison of stored with absent records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Row {
    /// A screen of a name that has 50 visible lookouts. This difference must be detected.
    Control,
    /// A screen of a name in a lookout of level 4.
    #[value(name = "screen-level-4")]
    ScreenLevel4,
    /// The same at level 3.
    #[value(name = "screen-level-3")]
    ScreenLevel3,
    /// A screen without a name, of a document number in a lookout of level 4.
    ScreenNumber,
    /// /match of a name in a lookout of level 4.
    #[value(name = "match-level-4")]
    MatchLevel4,
    /// The same at level 3.
    #[value(name = "match-level-3")]
    MatchLevel3,
    /// /match of a name that has 50 lookouts of level 4.
    MatchNamesakes,
    /// /match of an enhanced licence's number.
    MatchEnhanced,
    /// An inspection by a caller without level 1, of a citizen with 5 hidden crossings.
    #[value(name = "lane-5")]
    Lane5,
    /// The same with 1,000.
    #[value(name = "lane-1000")]
    Lane1000,
    /// The same with 10,000, which loads 160,000 crossings.
    #[value(name = "lane-10000")]
    Lane10000,
    /// The same of a visitor with a visa and 5 crossings.
    LaneVisa,
    /// An inspection of an enhanced licence by a caller with level 1, from outside CBP.
    LaneEnhanced,
}

/// The call that is timed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Call {
    ScreenName,
    ScreenNumber,
    MatchName,
    MatchNumber,
    /// An inspection of a passport, by the caller without level 1.
    InspectPassport,
    /// An inspection of an enhanced licence, by the caller with level 1.
    InspectLicence,
}

/// The records about the stored name of a pair.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stored {
    Lookouts { level: u8, count: usize },
    Licence,
    Crossings { count: usize, has_visa: bool },
}

impl Stored {
    /// The number of pairs: few if each takes many records.
    pub fn pairs(self) -> usize {
        match self {
            Self::Lookouts { count: 50.., .. } => 24,
            Self::Crossings { count: 50.., .. } => 16,
            _ => 200,
        }
    }
}

impl Row {
    pub fn name(self) -> String {
        self.to_possible_value().map(|it| it.get_name().to_string()).unwrap_or_default()
    }

    pub fn call(self) -> Call {
        match self {
            Self::Control | Self::ScreenLevel4 | Self::ScreenLevel3 => Call::ScreenName,
            Self::ScreenNumber => Call::ScreenNumber,
            Self::MatchLevel4 | Self::MatchLevel3 | Self::MatchNamesakes => Call::MatchName,
            Self::MatchEnhanced => Call::MatchNumber,
            Self::Lane5 | Self::Lane1000 | Self::Lane10000 | Self::LaneVisa => Call::InspectPassport,
            Self::LaneEnhanced => Call::InspectLicence,
        }
    }

    pub fn stored(self) -> Stored {
        match self {
            Self::Control => Stored::Lookouts { level: 1, count: 50 },
            Self::ScreenLevel4 | Self::ScreenNumber | Self::MatchLevel4 => Stored::Lookouts { level: 4, count: 1 },
            Self::ScreenLevel3 | Self::MatchLevel3 => Stored::Lookouts { level: 3, count: 1 },
            Self::MatchNamesakes => Stored::Lookouts { level: 4, count: 50 },
            Self::MatchEnhanced | Self::LaneEnhanced => Stored::Licence,
            Self::Lane5 => Stored::Crossings { count: 5, has_visa: false },
            Self::Lane1000 => Stored::Crossings { count: 1_000, has_visa: false },
            Self::Lane10000 => Stored::Crossings { count: 10_000, has_visa: false },
            Self::LaneVisa => Stored::Crossings { count: 5, has_visa: true },
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::super::statistics::{are_enough, threshold};
    use super::*;
    use crate::args::Args;

    #[test]
    fn the_control_always_runs_and_every_row_has_enough_pairs() {
        let rows = |flags: &[&str]| Args::try_parse_from(flags).expect("parses").timing.rows();
        assert_eq!(rows(&["bench", "--timing-rows", "lane-10000,lane-10000"]), [Row::Control, Row::Lane10000]);
        let all = Row::value_variants();
        assert_eq!(rows(&["bench"]).len(), all.len() - 1);
        assert!(all.iter().all(|row| are_enough(row.stored().pairs(), threshold(all.len()))));
    }
}
