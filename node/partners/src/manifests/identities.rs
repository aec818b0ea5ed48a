//! Screens every identity that was sent for an entry.

use model::screening::manifest::{Passenger, Screening};
use node_core::gate::Admitted;
use node_core::runtime::error::Result;
use tokio::time::Instant;

use crate::manifests::screen::{ManifestScreening, Screened};

impl ManifestScreening {
    /// As [`Self::screen_entries`], with the findings and hits of each entry's other identities.
    pub(super) async fn screen_identities(
        &self,
        admitted: &Admitted,
        entries: &[&Passenger],
        until: Instant,
        separately: bool,
    ) -> Result<Vec<Screened>> {
        let mut all = self.screen_entries(admitted, entries, until, separately).await?;
        let (mut indexes, mut others) = (Vec::new(), Vec::new());
        for (index, entry) in entries.iter().enumerate().take(all.len()) {
            for identity in entry.other_identities() {
                indexes.push(index);
                others.push(entry.with_identity(identity));
            }
        }
        let (others, mut screened) = (Vec::from_iter(&others), Vec::new());
        while screened.len() < others.len() {
            screened.extend(self.screen_entries(admitted, &others[screened.len()..], until, separately).await?);
        }
        let mut screenings = vec![Vec::<Screening>::new(); all.len()];
        for (index, other) in indexes.into_iter().zip(screened) {
            all[index].is_searched &= other.is_searched;
            all[index].has_unreadable |= other.has_unreadable;
            let hits = &mut all[index].hits;
            for hit in other.hits {
                if hits.iter().all(|known| known.id != hit.id) {
                    hits.push(hit);
                }
            }
            screenings[index].push(other.screening);
        }
        for ((entry, main), others) in entries.iter().zip(&mut all).zip(screenings) {
            entry.combine_screenings(&mut main.screening, others);
        }
        Ok(all)
    }
}
