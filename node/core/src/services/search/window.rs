//! The window of a screening: a short time for all its work on hidden records, chosen before that work begins. It
//! replaces the ticks if the hits were found without such work (decision 169).

use std::time::Duration;

use model::access::function::Function;
use tokio::time::Instant;

use crate::gate::Admitted;
use crate::gate::cut::Visibility;
use crate::runtime::env::Work;
use crate::screening::query::ScreeningQuery;
use crate::screening::replica::has_few_readings;
use crate::services::requests::{DENIED_TICK, tick_after};

/// The window for one reading of a short name.
const WINDOW_MIN: Duration = Duration::from_millis(1);
/// Added for each further name unit and each document, so that a caller cannot fill the window up to its edge with them.
const WINDOW_STEP: Duration = Duration::from_micros(250);
/// The window also lasts this many times as long as it took to prepare the query. That reads no record, and a slow
/// machine, cold caches or load slow it down as they do the work on hidden records.
const PREPARATIONS: u32 = 5;
/// The most that the preparation adds.
const PREPARATIONS_MAX: Duration = Duration::from_millis(8);
/// A reading of a name counts as one unit for each this many bytes, because each word is looked up among hidden words.
const NAME_UNIT_BYTES: usize = 32;
/// A query with more name units gets no window.
const NAME_UNITS_MAX: usize = 8;
/// A query with more documents gets no window.
const DOCUMENTS_MAX: usize = 4;

/// How a screening may hide its work on hidden records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Padding {
    /// In a window, if the query and the search allow it.
    Window,
    /// Only by ticks, because the request may touch hidden records outside the search and the check of documents.
    Ticks,
}

/// A window that has begun. It must be closed before the request's duration is read, even after an error.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Window {
    pub from: Instant,
    pub length: Duration,
}

/// When a window ends.
#[derive(Debug, PartialEq, Eq)]
enum End {
    InTime(Instant),
    Overrun(Instant),
}

impl Window {
    /// The length for a request, which depends on no record. None unless it is a short subject query with a name.
    pub fn length_for(queries: &[ScreeningQuery], documents: usize, preparation: Duration) -> Option<Duration> {
        let is_suited = |query: &ScreeningQuery| {
            matches!(query.visibility, Visibility::Gated { function: Function::SubjectQuery, .. }) && query.has_name()
        };
        if !queries.iter().all(is_suited) || !has_few_readings(queries) || documents > DOCUMENTS_MAX {
            return None;
        }
        let audited = queries.iter().filter(|query| query.audits_denied).flat_map(|query| &query.searches);
        let names = audited.filter_map(|search| search.query.name.as_deref());
        let units: usize = names.map(|name| name.len().div_ceil(NAME_UNIT_BYTES)).sum();
        let further = units.checked_sub(1).filter(|further| *further < NAME_UNITS_MAX)?;
        Some(
            WINDOW_MIN
                + WINDOW_STEP * (further + documents) as u32
                + (preparation * PREPARATIONS).min(PREPARATIONS_MAX),
        )
    }

    /// Waits for the end. After an overrun, the request is padded like one without a window.
    pub async fn close(self, work: Work, admitted: &Admitted) {
        // This wait does not indicate load, and must not keep other requests out.
        admitted.end_load_sample();
        let _parked = admitted.park();
        match self.end(Instant::now()) {
            End::InTime(end) => {
                work.hold_until(end).await;
                admitted.mark_padded();
            }
            End::Overrun(end) => work.hold_until(end).await,
        }
    }

    fn end(self, now: Instant) -> End {
        let end = self.from + self.length;
        if now <= end { End::InTime(end) } else { End::Overrun(tick_after(self.from, now, DENIED_TICK)) }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::access::grants::Grants;
    use model::base::ids::{AgencyId, Purpose, UserId};
    use model::base::time::UnixMillis;
    use model::screening::policy::Policies;
    use proto::v1::ScreenRequest;
    use search::Tables;

    use super::*;
    use crate::screening::query::Rules;
    use crate::services::search::input::QueryInput;

    #[test]
    fn t03_a_window_ends_at_a_fixed_time_or_else_on_a_tick() {
        let from = Instant::now();
        let end = |micros| Window { from, length: WINDOW_MIN }.end(from + Duration::from_micros(micros));
        for micros in [0, 1, 999, 1_000] {
            assert_eq!(end(micros), End::InTime(from + WINDOW_MIN), "{micros} µs");
        }
        for (micros, ticks) in [(1_001, 1), (5_000, 1), (5_001, 2)] {
            assert_eq!(end(micros), End::Overrun(from + DENIED_TICK * ticks), "{micros} µs");
        }
    }

    #[test]
    fn t03_only_a_short_subject_query_with_a_name_gets_a_window() {
        let (at, tables) = (UnixMillis(1_800_000_000_000), Tables::standard());
        let purpose = Purpose::new("vetting").expect("a code");
        let rules = Rules { policies: Policies::default(), purpose, list_size: None };
        let grants = Grants::none(UserId::new("smith").expect("a code"), AgencyId::new("CBP").expect("a code"));
        let gated = |function| Visibility::Gated { grants: Arc::new(grants.clone()), function, second: None };
        let queries = |request: &ScreenRequest, visibility: &Visibility| {
            QueryInput::read(request, at, &tables).expect("valid").for_screen(at, &rules, visibility, &tables)
        };
        let named = ScreenRequest { name: "Ambrose Fennimore".into(), ..ScreenRequest::default() };
        let numbered = ScreenRequest { document: "X1234567".into(), ..ScreenRequest::default() };
        let subject_query = gated(Function::SubjectQuery);
        let repeated = |times: usize| Vec::from_iter((0..times).flat_map(|_| queries(&named, &subject_query)));
        let length_for = |queries: &[ScreeningQuery], documents| Window::length_for(queries, documents, Duration::ZERO);

        let prepared_in = |micros| Window::length_for(&repeated(1), 0, Duration::from_micros(micros));
        assert_eq!([200, 800, 60_000].map(prepared_in), [2, 5, 9].map(|ms| Some(Duration::from_millis(ms))));
        assert_eq!(length_for(&repeated(1), 0), Some(WINDOW_MIN));
        assert_eq!(length_for(&repeated(1), 2), Some(WINDOW_MIN + WINDOW_STEP * 2));
        assert_eq!(length_for(&repeated(3), 1), Some(WINDOW_MIN + WINDOW_STEP * 3));
        assert!(length_for(&repeated(8), DOCUMENTS_MAX).is_some_and(|longest| longest < DENIED_TICK));
        assert_eq!(length_for(&repeated(9), 0), None);
        assert_eq!(length_for(&repeated(1), DOCUMENTS_MAX + 1), None);
        assert_eq!(length_for(&queries(&numbered, &subject_query), 1), None);
        let of_words = |count: usize| {
            let request = ScreenRequest { name: vec!["Fennimore"; count].join(" "), ..ScreenRequest::default() };
            length_for(&queries(&request, &subject_query), 0)
        };
        assert_eq!([3, 4, 30].map(of_words), [Some(WINDOW_MIN), Some(WINDOW_MIN + WINDOW_STEP), None]);
        for other in [gated(Function::PrimaryQuery), gated(Function::BatchVetting), Visibility::Ungated] {
            assert_eq!(length_for(&queries(&named, &other), 0), None, "{other:?}");
        }
    }
}
