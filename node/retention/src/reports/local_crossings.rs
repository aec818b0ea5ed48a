//! Counts one port's crossings by hour or lane. Crossings that count alike in reports share an index key, their tally
//! token. Its index rows hold each crossing's time, so counting by hour needs no decryption. Counting by lane does,
//! because the lane is only in the encrypted crossing.

use std::collections::BTreeMap;

use model::base::ids::{RecordId, Token};
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::crossing::{Crossing, Way};
use model::records::record::RecordHeader;
use model::storage::view::Timed;
use node_core::records::CROSSINGS;
use node_core::records::tallies::is_counted;
use node_core::runtime::error::ApiError;

use crate::reports::local::{LocalPeriod, QUARTER_MS};
use crate::reports::{PAGE, Run};

/// Crossings that one report decrypts.
const DECRYPTED_MAX: usize = 200_000;

impl Run {
    /// Counts the crossings that share a tally token with this one.
    pub(super) async fn count_hours(
        &mut self,
        period: &LocalPeriod,
        token: Token,
        (header, crossing): &(RecordHeader, Crossing),
    ) -> Result<(), ApiError> {
        let mut after = Timed { at: period.to, dataset: CROSSINGS, id: RecordId([u8::MAX; 16]) };
        loop {
            self.in_time()?;
            let rows = self.service.store.timeline(&[token], Some(after), PAGE).await?;
            let mut quarters = BTreeMap::<u64, u64>::new();
            for row in rows.iter().filter(|row| row.at >= period.from) {
                *quarters.entry(row.at.0 / QUARTER_MS).or_default() += 1;
            }
            for (quarter, count) in quarters {
                let at = UnixMillis(quarter * QUARTER_MS);
                self.add(at, "", |sheet| sheet.add_crossings(header, crossing, Day::of(at), count));
            }
            match rows.last() {
                Some(last) if rows.len() == PAGE && last.at >= period.from => after = *last,
                _ => return Ok(()),
            }
        }
    }

    /// Reads the port's crossings one by one, newest first.
    pub(super) async fn count_at_port(&mut self, period: &LocalPeriod) -> Result<(), ApiError> {
        let (service, admitted, mut decrypted) = (self.service.clone(), self.admitted.clone(), 0);
        let mut walk = service.case_reader.walk_cases(&admitted, &[], (Some(period.from), Some(period.to)));
        walk.tokens.push(service.records.keys().ring().crossing(&Way::Port(period.port.clone())));
        while let Some(row) = walk.next_row().await? {
            self.in_time()?;
            let record = walk.record(row).await?.filter(|it| is_counted(&it.header));
            let Some(record) = record.and_then(|it| self.visible(it)) else { continue };
            if decrypted == DECRYPTED_MAX {
                let reason = format!("Only the newest {DECRYPTED_MAX} crossings are counted. Choose a shorter period.");
                self.incomplete.push(reason);
                break;
            }
            decrypted += 1;
            let crossing: Crossing = service.records.decrypt_as(&record)?;
            if self.sheet.wants(&crossing) {
                let day = Day::of(row.at);
                self.add(row.at, &crossing.lane, |sheet| sheet.add_crossings(&record.header, &crossing, day, 1));
            }
        }
        Ok(())
    }
}
