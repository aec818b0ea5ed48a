//! The earlier crossings and issuer records of a whole party, from one parallel round to the groups.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::LazyLock;

use futures_util::future::join_all;
use model::base::ids::Token;
use model::base::limits::CROSSINGS_AT_THE_LANE_MAX;
use model::base::time::UnixMillis;
use model::records::crossing::Wanted;
use model::screening::verdict::history_flags;
use model::storage::Recent;
use search::presented::Presented;

use crate::gate::Admitted;
use crate::records::lane_queries::PartyRows;
use crate::runtime::error::ApiError;
use crate::services::documents::IssuerRecords;
use crate::services::primary::crossings::VisibleCrossing;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::Party;
use crate::services::shards::reach::Reach;

/// What the groups returned about a party.
pub struct Round {
    /// Its missing groups include those that failed.
    pub reach: Reach,
    pub documents: IssuerRecords,
    recent: Vec<Recent>,
}

/// A party's history.
pub struct Histories {
    /// Of each traveller, then of the vehicle. None: it could not be read, and the lane must ask again.
    pub crossings: Vec<Option<Vec<VisibleCrossing>>>,
    /// What the answer names as missing.
    pub missing: Vec<String>,
}

/// A traveller is known by the document shown, or else by name and date of birth.
pub(super) fn wanted(presented: &Presented) -> Wanted {
    let query = &presented.main.query;
    match presented.documents.first() {
        Some(shown) => {
            let issuer = shown.country.as_deref().and_then(model::identity::country::code_of).unwrap_or_default();
            Wanted { document: Some(format!("{}:{issuer}", shown.number)), ..Wanted::default() }
        }
        None => {
            Wanted { person: query.name.clone().zip(query.birth_date), plate: query.plate.clone(), ..Wanted::default() }
        }
    }
}

/// A traveller with a document is also looked up as a person, or a second passport would hide a referral or refusal.
pub(super) fn wanted_as_person(presented: &Presented) -> Option<Wanted> {
    let query = presented.documents.first().map(|_| &presented.main.query)?;
    Some(Wanted { person: Some(query.name.clone().zip(query.birth_date)?), ..Wanted::default() })
}

/// Adds the crossings that a traveller made with other documents, if they raise a further flag.
fn add_if_flagged(found: &mut Vec<VisibleCrossing>, mut others: Vec<VisibleCrossing>, now: UnixMillis) {
    others.retain(|other| found.iter().all(|it| it.header.id != other.header.id));
    let flags = |others: &[VisibleCrossing]| {
        history_flags(&Vec::from_iter(found.iter().chain(others).map(|it| (it.header.created.at, &it.crossing))), now)
    };
    if !flags(&others).is_subset(&flags(&[])) {
        found.append(&mut others);
        found.sort_by_key(|it| Reverse(it.header.created.at));
    }
}

impl Inspector {
    /// Sends one query to each group in reach.
    pub(super) async fn fetch_round(
        &self,
        mut reach: Reach,
        all: Vec<&Presented>,
        histories: Vec<Vec<Token>>,
    ) -> Round {
        let (routing, mut calls) = (reach.routing.clone(), Vec::new());
        let shares = routing.shares().filter(|share| !histories.is_empty() || !share.group().has_all_documents());
        let shares = Vec::from_iter(shares);
        for share in &shares {
            let shown = all.iter().filter_map(|presented| presented.documents.first());
            let shown = shown.filter(|_| !share.group().has_all_documents());
            let numbers = shown.filter_map(|shown| self.documents.document_number_token(&shown.number)).collect();
            calls.push(reach.query(share, PartyRows { histories: histories.clone(), numbers }));
        }
        let answers = join_all(calls).await;
        let (mut recent, mut documents) = (vec![Recent::default(); histories.len()], IssuerRecords::new());
        for (share, answer) in shares.into_iter().zip(answers) {
            match answer {
                Ok((rows, found)) => {
                    recent.iter_mut().zip(rows).for_each(|(all, row)| all.merge(row));
                    documents.insert(share.id(), (share.slots(), found));
                }
                Err(error) => {
                    tracing::debug!(group = %share.id(), code = error.code(), "an inspection lacks a group");
                    reach.missing.insert(share.id());
                }
            }
        }
        Round { reach, documents, recent }
    }

    /// The newest visible crossings of a party.
    pub(super) async fn party_history(&self, admitted: &Admitted, reach: Reach, party: &Party) -> (Round, Histories) {
        let ring = self.records.keys().ring();
        let all: Vec<Wanted> = party.all().map(|input| wanted(&input.presented)).collect();
        let people = Vec::from_iter(party.all().map(|input| wanted_as_person(&input.presented)));
        let tokens: Vec<Vec<Token>> = all
            .iter()
            .chain(people.iter().flatten())
            .map(|it| BTreeSet::from_iter(it.ways()).iter().map(|way| ring.crossing(way)).collect())
            .collect();
        let mut round = self.fetch_round(reach, party.presented(), tokens).await;
        let (mut rows, reach) = (std::mem::take(&mut round.recent), &round.reach);
        let mut rows_of_people = rows.split_off(all.len().min(rows.len())).into_iter();
        let mut missing = Vec::from_iter(reach.missing.iter().filter(|_| reach.is_sharded()).map(ToString::to_string));
        let (with_enhanced, mut crossings) =
            (LazyLock::new(|| self.crossings.sees_enhanced_documents(admitted)), Vec::new());
        for ((wanted, person), recent) in all.iter().zip(&people).zip(rows) {
            let (reader, mut found) = ((admitted, !recent.crossings.is_empty() && *with_enhanced), Vec::new());
            let mut read = self.visible_history(reader, &round, (wanted, recent), &mut found).await;
            if let Some(person) = person
                && let Some(recent) = rows_of_people.next()
                && recent.crossings.iter().any(|row| found.iter().all(|it| it.header.id != row.header.id))
            {
                let (reader, mut others) = ((admitted, *with_enhanced), Vec::new());
                read = read.and(Box::pin(self.visible_history(reader, &round, (person, recent), &mut others)).await);
                add_if_flagged(&mut found, others, admitted.at);
            }
            let read = read.inspect_err(|error| tracing::debug!(code = error.code(), "cannot read a crossing history"));
            if read.is_err() && reach.may_defer && missing.is_empty() {
                missing.push("some crossings".into());
            }
            crossings.push((reach.may_defer || (read.is_ok() && reach.missing.is_empty())).then_some(found));
        }
        (round, Histories { crossings, missing })
    }

    /// Filters before the limit: if hidden or unrelated crossings fill the rows, it continues in the timeline.
    async fn visible_history(
        &self,
        (admitted, with_enhanced): (&Admitted, bool),
        round: &Round,
        (wanted, Recent { crossings, continues_after }): (&Wanted, Recent),
        found: &mut Vec<VisibleCrossing>,
    ) -> Result<(), ApiError> {
        for record in crossings {
            let Some(mut seen) = self.crossings.open_crossing(admitted, Some(record), true).await? else { continue };
            if !with_enhanced {
                seen.crossing = seen.crossing.without_enhanced_document();
                if let Some(document) = &seen.crossing.document
                    && self.is_enhanced_within(&round.reach, &round.documents, &document.number).await?
                {
                    seen.crossing.document = None;
                }
            }
            found.extend(wanted.is(&seen.crossing).then_some(seen));
            if found.len() == CROSSINGS_AT_THE_LANE_MAX {
                return Ok(());
            }
        }
        if continues_after.is_some() {
            let missing = CROSSINGS_AT_THE_LANE_MAX - found.len();
            let older = Box::pin(self.crossings.crossings_after(admitted, wanted, (None, continues_after), missing));
            found.extend(round.reach.of_all(older).await?.0);
        }
        Ok(())
    }

    /// [`Self::is_primary_only`], asking other nodes only if the documents at hand cannot tell.
    pub(super) async fn is_enhanced_within(
        &self,
        reach: &Reach,
        fetched: &IssuerRecords,
        number: &str,
    ) -> Result<bool, ApiError> {
        let known = self.documents.known_documents(number, None, fetched)?;
        if known.unchecked.is_none() && reach.routing.whole().is_ok() {
            return known.has_enhanced();
        }
        reach.of_all(Box::pin(self.documents.is_primary_only(number))).await
    }
}
