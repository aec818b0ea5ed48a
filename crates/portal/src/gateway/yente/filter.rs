//! Which lookouts a request wants. Nodes search everything visible, so filters apply to their answers.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use client::Client;
use client::source_ids::reference_of;
use client::v1::{CatalogRequest, Hit, Lookout, LookoutRecord, ScreenWithRecordsRequest};
use model::base::limits::HITS_MAX;
use model::base::time::UnixMillis;

use super::catalog::{self, DEFAULT, dataset_of};
use super::entity::schema_of;
use super::example::country_code;
use super::parameters::Parameters;
use super::source;
use crate::gateway::problem::Problem;

/// Parameters of yente that are refused, because lookouts have no field that they could filter on.
const UNSUPPORTED: [&str; 2] = ["filter", "target"];

/// Kinds of lookout subjects.
pub type Subjects = &'static [&'static str];

pub fn subjects_of(schema: &str) -> Result<Subjects, Problem> {
    Ok(match schema {
        "Person" => &["person"],
        "Company" | "Organization" | "PublicBody" => &["business"],
        "LegalEntity" | "CryptoWallet" => &["person", "business"],
        "Vessel" => &["vessel"],
        "Airplane" => &["aircraft"],
        "Vehicle" => &["vehicle", "vessel", "aircraft"],
        "Thing" => &["person", "business", "vehicle", "vessel", "aircraft", "cargo"],
        _ => {
            let known = "Person, Company, Organization, PublicBody, LegalEntity, Vessel, Airplane, Vehicle, CryptoWallet or Thing";
            return Err(Problem::invalid(format!("schema: expected {known}")));
        }
    })
}

pub struct Filter<'a> {
    /// Empty: all.
    pub datasets: BTreeSet<&'a str>,
    excluded_datasets: BTreeSet<&'a str>,
    excluded_schemas: BTreeSet<&'a str>,
    excluded_ids: BTreeSet<&'a str>,
    excluded_references: BTreeSet<String>,
    topics: BTreeSet<&'a str>,
    countries: Vec<&'static str>,
    changed_since: Option<String>,
}

impl<'a> Filter<'a> {
    /// Fails with the name of a requested dataset that the caller cannot see. Nodes refuse such a query too, but do not
    /// say which dataset is at fault.
    pub async fn check_datasets(&self, client: &Client) -> Result<(), Problem> {
        if !self.datasets.is_empty() {
            let sources = client.catalog(CatalogRequest {}).await?.sources;
            if let Some(name) = self.datasets.difference(&catalog::names(&sources)).next() {
                let detail = format!("there is no dataset `{name}` that you may see: see /catalog");
                return Err(Problem::new(StatusCode::NOT_FOUND, "unknown-dataset", detail));
            }
        }
        Ok(())
    }

    /// A request for as many full records as a page is likely to need. The caller adds the entity to screen.
    pub fn wanted_records(&self, limit: usize, subjects: Subjects) -> ScreenWithRecordsRequest {
        let all = 2 * HITS_MAX;
        let filters_later = self.needs_records() || !self.excluded_datasets.is_empty();
        let count = if filters_later { all } else { all.min(limit + self.excluded_ids.len()) };
        ScreenWithRecordsRequest {
            entity: None,
            records: count as u32,
            subjects: subjects.iter().map(|kind| kind.to_string()).collect(),
            sources: self.datasets.iter().map(|name| catalog::source_of(name).to_string()).collect(),
        }
    }

    pub fn read(parameters: &'a Parameters, dataset: &'a str) -> Result<Self, Problem> {
        if let Some(name) = UNSUPPORTED.iter().find(|name| !parameters.all(name).is_empty()) {
            return Err(Problem::unsupported(name));
        }
        let mut datasets = &parameters.all("include_dataset") | &parameters.all("datasets");
        // yente-client puts the first of several datasets into the path, and the others into `include_dataset`.
        datasets.extend((dataset != DEFAULT).then_some(dataset));
        if datasets.contains(DEFAULT) {
            datasets.clear();
        }
        let excluded_datasets = parameters.all("exclude_dataset");
        if excluded_datasets.contains(DEFAULT) || (!datasets.is_empty() && datasets.is_subset(&excluded_datasets)) {
            return Err(Problem::invalid("exclude_dataset: leaves nothing to search"));
        }
        let is_and = parameters.one("filter_op")?.is_some_and(|it| it.eq_ignore_ascii_case("and"));
        if is_and && ["countries", "datasets", "topics"].iter().any(|name| parameters.all(name).len() > 1) {
            return Err(Problem::unsupported("filter_op=AND with several values"));
        }
        let time = |text: &str| UnixMillis::read("changed_since", text);
        let since = parameters.one("changed_since")?.map(|text| time(text).or_else(|_| time(&format!("{text}Z"))));
        Ok(Self {
            datasets,
            excluded_datasets,
            excluded_schemas: parameters.all("exclude_schema"),
            excluded_ids: parameters.all("exclude_entity_ids"),
            excluded_references: parameters.all("exclude_entity_ids").into_iter().map(reference_of).collect(),
            topics: parameters.all("topics"),
            countries: parameters.all("countries").into_iter().map(country_code).collect::<Result<_, _>>()?,
            changed_since: since.transpose()?.map(|at| at.rfc3339_seconds().trim_end_matches('Z').to_owned()),
        })
    }

    /// Applies the filters that do not need the hit's record.
    pub fn admits_hit(&self, hit: &Hit) -> bool {
        let dataset = dataset_of(&hit.source);
        (self.datasets.is_empty() || self.datasets.contains(dataset))
            && !self.excluded_datasets.contains(dataset)
            && (self.excluded_ids.is_empty()
                || !self.excluded_ids.contains(hit.id.as_str())
                    && !self.excluded_ids.contains(format!("{}:{}", hit.source, hit.source_ref).as_str()))
    }

    /// Whether `exclude_entity_ids` has the id that the hit's source list gives it. That alone does not exclude the
    /// hit, because another list may use the same id.
    pub fn excludes_reference(&self, hit: &Hit) -> bool {
        self.excluded_references.contains(&hit.source_ref)
    }

    /// Whether [`Self::admits_record`] can reject anything.
    pub fn needs_records(&self) -> bool {
        !(self.excluded_schemas.is_empty() && self.topics.is_empty() && self.countries.is_empty())
            || self.changed_since.is_some()
    }

    pub fn admits_record(&self, record: &LookoutRecord, lookout: &Lookout) -> bool {
        let topics = if self.topics.is_empty() { Vec::new() } else { source::topics(record, lookout) };
        !self.excluded_schemas.contains(schema_of(lookout))
            // A lookout whose topics are unknown is not excluded.
            && (topics.is_empty() || topics.iter().any(|it| self.topics.contains(it)))
            && self.changed_since.as_ref().is_none_or(|since| record.updated_at >= *since)
            && (self.countries.is_empty()
                || lookout.countries.iter().any(|it| self.countries.contains(&it.code.as_str())))
    }
}
