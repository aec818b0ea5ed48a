//! Counts crossings for reports. Crossings that reports treat alike share an index token, the tally token, and are
//! counted by it without being read. Slots that may have crossings without such a token are read record by record.

use model::base::ids::{SlotId, Token};
use model::cluster::slots::SlotSet;
use model::records::case::Day;
use model::records::crossing::Crossing;
use model::records::record::{RecordHeader, StoredRecord};
use node_core::records::CROSSINGS;
use node_core::records::tallies::is_counted;
use node_core::runtime::error::ApiError;

use crate::reports::{PAGE, Run};

/// How many days are counted between two checks of the deadline.
const DAYS: u32 = 31;
const INDEXING: &str = "Crossings are still being indexed after an upgrade or a slot move. Try again later.";

impl Run {
    pub(super) async fn count_crossings(&mut self) -> Result<(), ApiError> {
        if !self.can_read_dataset(CROSSINGS) {
            return Ok(());
        }
        // Read once: a crossing that gets its token meanwhile must still count in only one of the two ways.
        let untallied = self.service.store.untallied().await?;
        let period = self.local.as_ref().map(|it| it.period.clone());
        if let Some(period) = period.filter(|it| it.is_by_lane || !untallied.is_empty()) {
            return self.count_at_port(&period).await;
        }
        let mut after = None;
        loop {
            let page = self.service.store.next_tallies(after).await?;
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
            self.count_tokens(page, untallied).await?;
        }
        for slot in untallied.iter() {
            let counted = self.count_slot(slot).await;
            counted.inspect_err(|_| self.incomplete.push(INDEXING.into()))?;
        }
        Ok(())
    }

    /// All crossings are of level 1 and a token has one owner, so the caller sees all of a token's crossings or none.
    async fn count_tokens(&mut self, page: Vec<(Token, StoredRecord)>, except: SlotSet) -> Result<(), ApiError> {
        self.in_time()?;
        let (mut tokens, mut samples) = (Vec::new(), Vec::new());
        for (token, sample) in page {
            let Some(sample) = self.decrypt_if_wanted(sample)? else { continue };
            tokens.push(token);
            samples.push(sample);
        }
        if let Some(period) = self.local.as_ref().map(|it| it.period.clone()) {
            for (token, sample) in tokens.into_iter().zip(&samples) {
                self.count_hours(&period, token, sample).await?;
            }
            return Ok(());
        }
        let (mut first, end) = (self.sheet.query.first, self.sheet.query.last.plus(1));
        while first < end {
            let mut done = 0;
            while done < tokens.len() {
                self.in_time()?;
                let days = first..end.min(first.plus(DAYS));
                for counts in self.service.store.tallies(tokens[done..].to_vec(), days, except).await? {
                    let Some((header, crossing)) = samples.get(done) else { break };
                    for (day, count) in (first.0..).zip(counts).filter(|(_, count)| *count > 0) {
                        self.sheet.add_crossings(header, crossing, Day(day), count);
                    }
                    done += 1;
                }
            }
            first = first.plus(DAYS);
        }
        Ok(())
    }

    async fn count_slot(&mut self, slot: SlotId) -> Result<(), ApiError> {
        let (days, mut after) = (self.sheet.query.first..=self.sheet.query.last, None);
        loop {
            self.in_time()?;
            let page = self.service.store.in_slot((CROSSINGS, slot), after, PAGE).await?;
            for record in page.rows {
                after = Some(record.header.id);
                let day = Day::of(record.header.created.at);
                if is_counted(&record.header)
                    && days.contains(&day)
                    && let Some((header, crossing)) = self.decrypt_if_wanted(record)?
                {
                    self.sheet.add_crossings(&header, &crossing, day, 1);
                }
            }
            if !page.cut {
                return Ok(());
            }
        }
    }

    fn decrypt_if_wanted(&self, record: StoredRecord) -> Result<Option<(RecordHeader, Crossing)>, ApiError> {
        let Some(record) = self.visible(record) else { return Ok(None) };
        let crossing: Crossing = self.service.records.decrypt_as(&record)?;
        Ok(self.sheet.wants(&crossing).then_some((record.header, crossing)))
    }
}
