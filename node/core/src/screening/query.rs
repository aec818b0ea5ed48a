//! A screening query with its match policies: the searches that they need, and each record's threshold.

use std::sync::Arc;

use model::base::date::BirthDate;
use model::base::ids::{Purpose, SourceList};
use model::base::time::UnixMillis;
use model::identity::birth_date::is_doubtful;
use model::records::lookout::Lookout;
use model::screening::calibration::ListSize;
use model::screening::loosening::{includes_default, is_exact, overlap, threshold_of_exact};
use model::screening::policy::{Pass, Policies, Weighing, threshold_safe_max};
use model::screening::screen::{Evidence, Outcome, Query, Score};
use search::entity::Alternatives;
use search::grade::{Grade, Grader};
use search::presented::Probe;
use search::{Explained, Particulars, PreparedQuery, PreparedRecord, Scored, Tables};

use crate::gate::cut::Visibility;

/// The rules that separate hits, possible matches and non-matches.
#[derive(Debug, Clone)]
pub struct Rules {
    pub policies: Policies,
    pub purpose: Purpose,
    /// The calibration of the default policy. None: its threshold alone decides.
    pub list_size: Option<ListSize>,
}

impl Rules {
    /// Whether the default policy grades every record.
    fn grade_all(&self) -> bool {
        let mut lists = self.policies.policies.iter().flat_map(|policy| &policy.lists).map(Some).chain([None]);
        self.list_size.is_some() && lists.all(|list| self.policies.is_default(list, &self.purpose))
    }
}

/// A query prepared for all replicas.
pub struct ScreeningQuery {
    pub limit: usize,
    /// The original query, including fields that are not scored.
    pub query: Query,
    /// The evaluation time.
    pub at: UnixMillis,
    pub searches: Vec<Search>,
    /// The caller's visibility filter.
    pub visibility: Visibility,
    /// Whether matches hidden from the caller are audited.
    pub audits_denied: bool,
    /// Whether only lookouts that are on primary (shown at lanes) count.
    pub primary_only: bool,
    /// Whether possible matches are wanted beside the hits.
    pub with_possible: bool,
    /// Whether the caller needs a possible match only if it carries a safety warning. Other possible matches may still
    /// be returned.
    pub(crate) only_warnings: bool,
    /// Whether each hit gets an explanatory sentence and the details of how its words matched.
    pub(crate) explains: bool,
    /// Whether its effort counts in the metrics.
    pub(crate) is_measured: bool,
    rules: Rules,
    /// The caller's own threshold.
    caller_threshold: Option<Score>,
    /// Empty unless the query is about an entity.
    alternatives: Alternatives,
    particulars: Option<Arc<Particulars>>,
}

/// One of a query's searches.
pub struct Search {
    pass: Pass,
    /// The reading to search for, including fields that are not scored.
    pub probe: Probe,
    pub query: Query,
    pub prepared: PreparedQuery,
}

/// The ways to read what a traveller presented.
pub struct Readings<'a> {
    pub main: &'a Probe,
    pub others: &'a [Probe],
}

impl ScreeningQuery {
    /// Prepares one search for each reading and each pass that the policies need. `caller_threshold`, if given, applies
    /// to all records; the readings have no threshold of their own.
    pub fn new(
        Readings { main, others }: Readings<'_>,
        at: UnixMillis,
        caller_threshold: Option<Score>,
        rules: Rules,
        visibility: Visibility,
        tables: &Tables,
    ) -> Self {
        let mut passes = rules.policies.passes(&rules.purpose, caller_threshold);
        let mut searches = Vec::with_capacity(passes.len() * (1 + others.len()));
        if caller_threshold.is_none() {
            passes.iter_mut().for_each(|pass| pass.threshold = pass.threshold.min(threshold_of_exact(pass.weighing)));
        }
        let is_graded = caller_threshold.is_none() && rules.grade_all();
        for probe in std::iter::once(main).chain(others) {
            searches.extend(passes.iter().map(|pass| {
                let query = pass.of(&probe.query);
                let prepared = PreparedQuery::new(&query, tables);
                Search {
                    pass: *pass,
                    probe: probe.clone(),
                    prepared: if is_graded { prepared.graded() } else { prepared },
                    query,
                }
            }));
        }
        let (query, primary_only) = (main.query.clone(), visibility.at_the_lane());
        Self {
            limit: query.limit,
            query,
            at,
            searches,
            visibility,
            audits_denied: false,
            primary_only,
            with_possible: false,
            only_warnings: false,
            explains: true,
            is_measured: true,
            rules,
            caller_threshold,
            alternatives: Default::default(),
            particulars: None,
        }
    }

    /// The same query for an entity: each record is scored with the date and the nationality that agree best.
    pub(crate) fn with_alternatives(self, alternatives: &Alternatives) -> Self {
        let Alternatives { birth_dates, nationalities, numbers, .. } = alternatives;
        if birth_dates.is_empty() && nationalities.is_empty() && numbers.is_empty() {
            return Self { alternatives: alternatives.clone(), ..self };
        }
        let wider = |search: Search| Search {
            prepared: search.prepared.with_alternatives(birth_dates, nationalities).with_numbers(numbers.clone()),
            ..search
        };
        Self { searches: self.searches.into_iter().map(wider).collect(), alternatives: alternatives.clone(), ..self }
    }

    /// The same query with the person's sex and places of birth.
    pub(crate) fn with_particulars(self, particulars: &Particulars) -> Self {
        if particulars.is_empty() {
            return self;
        }
        let shared = Arc::new(particulars.clone());
        let add = |search: Search| Search { prepared: search.prepared.with_particulars(shared.clone()), ..search };
        let searches = self.searches.into_iter().map(add).collect();
        Self { searches, particulars: Some(shared), ..self }
    }

    /// The number of names; 0 unless the query is about an entity.
    pub(crate) fn names_of_entity(&self) -> usize {
        self.alternatives.names.len()
    }

    /// A reading of this query, followed by its variants with each other date and nationality, and without a doubtful
    /// date.
    pub fn variants(&self, query: &Query) -> impl Iterator<Item = Query> {
        let Alternatives { birth_dates: dates, nationalities: countries, .. } = &self.alternatives;
        let dated = dates.iter().map(|date| Query { birth_date: Some(*date), ..query.clone() });
        let of_country = countries.iter().map(|code| Query { nationality: Some(code.clone()), ..query.clone() });
        let undated =
            query.birth_date.filter(|date| is_doubtful(*date)).map(|_| Query { birth_date: None, ..query.clone() });
        [query.clone()].into_iter().chain(undated).chain(dated).chain(of_country)
    }

    /// The same query, which also returns possible matches.
    pub fn with_possible(self) -> Self {
        let wider = |search: Search| Search { prepared: search.prepared.with_namesakes(), ..search };
        Self { with_possible: true, searches: self.searches.into_iter().map(wider).collect(), ..self }
    }

    /// The same query without explanations, for a caller that acts on the hits but does not display them.
    pub fn unexplained(self) -> Self {
        Self { explains: false, ..self }
    }

    /// The same query without metrics, for the self-test.
    pub(crate) fn unmeasured(self) -> Self {
        Self { is_measured: false, ..self }
    }

    /// The same query for a boarding decision: the hits on primary and the safety warnings, without explanations.
    pub fn for_boarding(self) -> Self {
        Self { only_warnings: true, ..self.with_possible().on_primary().unexplained() }
    }

    /// The same query with room for every hit.
    pub fn unlimited(self) -> Self {
        Self { limit: usize::MAX, ..self }
    }

    /// The same query, with hidden matches audited if the filter hides anything.
    pub fn auditing_denied(self) -> Self {
        Self { audits_denied: self.visibility.leaves_out(), ..self }
    }

    /// The same query, limited to lookouts on primary even if the visibility filter does not mark the caller as a
    /// lane, as on a node without authentication.
    pub fn on_primary(self) -> Self {
        Self { primary_only: true, ..self }
    }

    /// Whether it needs the index of names.
    pub fn has_name(&self) -> bool {
        self.searches.iter().any(|search| search.query.name.is_some())
    }

    /// The calibration of the default policy, if that may apply.
    pub fn calibration(&self) -> Option<ListSize> {
        self.rules.list_size.filter(|_| self.caller_threshold.is_none())
    }

    /// The version of its policies.
    pub fn policy_version(&self) -> u64 {
        self.rules.policies.version
    }

    /// The query as it applies to the records of one list, and the fields that are scored.
    pub fn for_list(&self, list: Option<&SourceList>) -> (Query, Weighing) {
        let (weighing, threshold) = self.rules.policies.hold(list, &self.rules.purpose);
        (
            Pass { weighing, threshold: self.caller_threshold.unwrap_or(capped(threshold, weighing)) }.of(&self.query),
            weighing,
        )
    }

    /// Whether this is the search that judges the records of a list.
    pub fn is_judged_by(&self, search: &Search, list: Option<&SourceList>) -> bool {
        self.rules.policies.hold(list, &self.rules.purpose).0 == search.pass.weighing
    }

    /// Grades a scored record of a list.
    pub fn grade(
        &self,
        search: &Search,
        list: Option<&SourceList>,
        lookout: &Lookout,
        record: &PreparedRecord,
        scored: &Scored,
        tables: &Tables,
    ) -> Grade {
        self.grade_with(search, list, lookout, scored, tables, |grader| grader.grade(lookout, record, scored))
    }

    /// Like `grade`, with `by_default` applying the default policy.
    pub(crate) fn grade_with(
        &self,
        search: &Search,
        list: Option<&SourceList>,
        lookout: &Lookout,
        scored: &Scored,
        tables: &Tables,
        by_default: impl FnOnce(Grader<'_>) -> Grade,
    ) -> Grade {
        let Rules { policies, purpose, list_size } = &self.rules;
        let grader = |list_size| Grader { prepared: &search.prepared, issued: &search.probe.issued, list_size, tables };
        match list_size.filter(|_| self.caller_threshold.is_none() && policies.is_default(list, purpose)) {
            _ if !search.probe.covers(lookout.subject) => Grade::Nothing,
            Some(list_size) => by_default(grader(list_size)),
            None if scored.score == Score::default() => Grade::Nothing,
            None if scored.score >= self.threshold(search, list, lookout, scored) => Grade::Hit,
            None => match self.calibration().filter(|_| includes_default(policies.hold(list, purpose))) {
                Some(list_size) => by_default(grader(list_size)),
                None => Grade::Nothing,
            },
        }
    }

    /// The score that a record needs.
    fn threshold(&self, search: &Search, list: Option<&SourceList>, lookout: &Lookout, scored: &Scored) -> Score {
        self.caller_threshold.unwrap_or_else(|| self.policy_threshold(search, list, lookout, &scored.evidence))
    }

    /// The score that the policy requires of a record, capped so that no policy can reject an exact match of a number,
    /// or of name and birth date. Nor can a policy reject an exact match of the name alone: the part of its threshold
    /// above the cap applies only if the birth dates differ.
    pub(crate) fn policy_threshold(
        &self,
        search: &Search,
        list: Option<&SourceList>,
        lookout: &Lookout,
        evidence: &[Evidence],
    ) -> Score {
        let (weighing, threshold) = self.rules.policies.hold(list, &self.rules.purpose);
        let floor = threshold_of_exact(weighing);
        if threshold > floor && self.variants(&search.probe.query).any(|query| is_exact(&query, lookout, evidence)) {
            return floor;
        }
        let is_listed = |date: &BirthDate| lookout.birth_dates.iter().any(|listed| overlap(*date, *listed));
        let birth_dates_differ = search.query.birth_date.is_some_and(|date| !is_listed(&date))
            && !lookout.birth_dates.is_empty()
            && !self.alternatives.birth_dates.iter().any(is_listed);
        if birth_dates_differ { threshold } else { capped(threshold, weighing) }
    }

    /// The threshold for a record of a list, and why the record is a hit, a possible match or neither.
    pub fn explain(
        &self,
        list: Option<&SourceList>,
        lookout: &Lookout,
        record: &PreparedRecord,
        tables: &Tables,
    ) -> (Score, Explained) {
        let graded = self.searches.iter().filter(|search| self.is_judged_by(search, list)).map(|search| {
            let scored = search::score(&search.query, &search.prepared, lookout, record, tables);
            let threshold = self.threshold(search, list, lookout, &scored);
            (search, threshold, self.grade(search, list, lookout, record, &scored, tables))
        });
        let best = graded.min_by_key(|(.., grade)| *grade != Grade::Hit);
        let (main, weighing) = self.for_list(list);
        let query = best.map_or(main, |(search, threshold, _)| Query { threshold, ..search.query.clone() });
        let mut prepared = PreparedQuery::new(&query, tables);
        if let Some(particulars) = &self.particulars {
            prepared = prepared.with_particulars(particulars.clone());
        }
        let mut explained = search::explain(&query, &prepared, (lookout, record), weighing, tables);
        match best.map(|(.., grade)| grade) {
            Some(Grade::Possible(doubt)) => {
                explained.outcome = Outcome::Possible;
                explained.reason += &format!("; the default policy shows it as possible: {}", doubt.text());
            }
            Some(Grade::Nothing) if explained.outcome == Outcome::Found => {
                explained.outcome = Outcome::BelowThreshold;
                explained.reason += "; the default policy rejects it, because both name and birth date differ";
            }
            _ => {}
        }
        (query.threshold, explained)
    }

    /// Whether only the caller's own low threshold makes this score a hit. Such a hit must not reveal a hidden lookout.
    pub fn is_below_policy(&self, list: Option<&SourceList>, score: Score) -> bool {
        self.caller_threshold.is_some() && score < self.rules.policies.hold(list, &self.rules.purpose).1
    }
}

fn capped(threshold: Score, weighing: Weighing) -> Score {
    threshold.min(threshold_safe_max(!weighing.birth_date))
}
