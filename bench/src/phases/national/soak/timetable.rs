//! The spans of a soak, and the spans in which each job starts.

use std::time::Duration;

use serde::Serialize;

use super::flat::judged_thirds;
use crate::error::BenchError;
use crate::phases::national::NationalFlags;

/// With three spans in a third, its median ignores one unusual span.
const SPANS_MIN: u64 = 9;
const JOB_LIMIT_MIN: Duration = Duration::from_secs(600);

/// Work beside the inspections.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Job {
    Refresh,
    Backup,
    Purge,
}

impl Job {
    pub fn name(self) -> &'static str {
        match self {
            Self::Refresh => "refresh",
            Self::Backup => "backup",
            Self::Purge => "purge",
        }
    }
}

/// Spans of equal length.
#[derive(Debug, Clone, Copy)]
pub struct Timetable {
    pub spans: usize,
    pub span: Duration,
}

impl Timetable {
    /// None without `--soak`. Time that does not fill a span is left out.
    pub fn of(flags: &NationalFlags) -> Result<Option<Self>, BenchError> {
        let Some(minutes) = flags.soak else { return Ok(None) };
        let spans = minutes * 60 / flags.soak_span;
        if spans < SPANS_MIN {
            let reason = format!("needs {SPANS_MIN} spans and has {spans}; give more minutes or a shorter --soak-span");
            return Err(BenchError::read("--soak", reason));
        }
        Ok(Some(Self { spans: spans as usize, span: Duration::from_secs(flags.soak_span) }))
    }

    /// The time at which a span starts. Spans are numbered from 0.
    pub fn start_of(self, span: usize) -> Duration {
        self.span * span as u32
    }

    /// The time after which a job counts as stuck: half of the run. The commands themselves would wait for a day.
    pub fn job_limit(self) -> Duration {
        (self.start_of(self.spans) / 2).max(JOB_LIMIT_MIN)
    }

    /// The spans at whose start a job is due. The two thirds that are compared get the same jobs, so the only purge is
    /// in the first third.
    pub fn due(self, job: Job) -> Vec<usize> {
        let [middle, last] = judged_thirds(self.spans);
        match job {
            Job::Refresh => (0..self.spans).collect(),
            Job::Backup => vec![0, middle.start, last.start],
            Job::Purge => vec![1],
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::Args;
    use crate::names::Names;

    fn args(flags: &str) -> Args {
        Args::try_parse_from(flags.split(' ')).expect("parses")
    }

    #[test]
    fn the_default_is_an_hour_in_spans_of_five_minutes_on_realistic_names() {
        let (soak, usual) = (args("bench --soak --phase national"), args("bench --phase national"));
        let hour = Timetable::of(&soak.national).expect("is long enough").expect("is asked for");
        assert_eq!((hour.spans, hour.start_of(12)), (12, Duration::from_secs(3_600)));
        assert_eq!(hour.due(Job::Refresh).len(), 12);
        assert_eq!(hour.job_limit(), Duration::from_secs(1_800));
        assert_eq!((hour.due(Job::Backup), hour.due(Job::Purge)), (vec![0, 4, 8], vec![1]));
        assert_eq!((soak.names, usual.names), (Names::Realistic, Names::Generated));
        assert!(soak.border >= soak.national.travellers * 3_600, "no traveller crosses twice");
        assert!(matches!(Timetable::of(&usual.national), Ok(None)));
    }

    #[test]
    fn a_soak_that_is_too_short_to_judge_is_refused() {
        assert!(Timetable::of(&args("bench --soak 44").national).is_err());
        let small = Timetable::of(&args("bench --soak --soak 1 --soak-span 5").national);
        assert!(matches!(small, Ok(Some(Timetable { spans: 12, .. }))));
    }
}
