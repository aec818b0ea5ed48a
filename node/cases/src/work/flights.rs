//! Reads the flights and travellers that wait for an officer. A flight's version and its stored counts of findings
//! reflect hits that a caller may not see, so hits are read from its manifest entries instead.

use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::labels::Labels;
use model::records::record::StoredRecord;
use model::screening::manifest::{Count, Flight, Listing, Meeting, Passenger};
use node_core::records::RecordType;
use node_core::runtime::error::ApiError;
use prost::Message;

use super::Scanner;
use super::snapshot::{Facts, Item, OpenFinding, Source};

/// A meeting (an arrangement to meet an arriving traveller) stays listed for fewer days than this after the arrival;
/// see `Journey::over_on`.
const LATE_DAYS: u32 = 3;

impl Scanner {
    pub(super) fn flight_facts(&self, record: &StoredRecord) -> Result<Facts, ApiError> {
        let flight: Flight = self.records.decrypt_as(record)?;
        let (counts, is_expected) = (flight.counts.clone(), flight.plan().is_cancelled != Some(true));
        let mut shown = flight.message(&record.header).encode_to_vec();
        for count in Count::ALL.iter().filter(|count| !matches!(count, Count::OpenHits | Count::WithFindings)) {
            shown.extend(counts.get(*count).to_be_bytes());
        }
        Ok(Facts::Flight {
            digest: self.records.keys().ring().position(&shown),
            not_cleared: counts.get(Count::DoNotBoard) + counts.get(Count::Review),
            is_expected,
        })
    }

    /// The entries with an open hit or a meeting, by id.
    pub(super) async fn travellers(&self) -> Result<Vec<Item>, ApiError> {
        let meetings = Meeting::keys_from(Day(Day::of(self.now()).0.saturating_sub(LATE_DAYS)));
        let meetings = Vec::from_iter(meetings.iter().map(|key| self.records.case_token(key)));
        let hits = [self.records.case_token(&Listing::Hits.key())];
        let mut rows = self.rows(&hits, UnixMillis(0)).await?;
        let to_meet = self.rows(&meetings, UnixMillis(0)).await?;
        rows.extend(to_meet);
        rows.sort_by_key(|row| row.id);
        rows.dedup_by_key(|row| row.id);
        self.items(&Source::Travellers, &rows).await
    }

    pub(super) fn traveller_facts(&self, record: &StoredRecord) -> Result<Facts, ApiError> {
        let entry: Passenger = self.records.decrypt_as(record)?;
        let (is_open, now, mut findings) = (entry.is_open(), self.now(), Vec::new());
        for finding in entry.vetting.undecided().filter(|_| is_open) {
            let lookout = match finding.lookout {
                Some(id) => {
                    let Some(StoredRecord { header, .. }) = self.store.watched(id, None)? else { continue };
                    Some((Labels::of(&header), header.life.presence(now).on_primary))
                }
                None => None,
            };
            findings.push(OpenFinding { content: finding.content, lookout });
        }
        let shown = format!("{} {} {}", entry.stated_in, entry.status, entry.vetting.result());
        let arranged = entry.arrangements();
        Ok(Facts::Traveller {
            flight: entry.flight,
            digest: self.records.keys().ring().position(shown.as_bytes()),
            findings,
            assignment: arranged.and_then(|it| it.officer.as_ref()).map_or(0, |it| it.version),
            meeting: arranged.and_then(|it| it.meeting.as_ref()).filter(|it| it.value.is_some()).map(|it| it.version),
        })
    }
}
