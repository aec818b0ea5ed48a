//! Examine: an inspection with chips, seals and visas. They are checked while the search runs, and what they add to the
//! verdict is kept in the inspection's one audit event.

use std::sync::Arc;

use futures_util::future::join;
use model::audit::event::Term;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{GroupId, Purpose};
use model::cluster::feature::Feature;
use model::screening::verdict::{Flag, State};
use proto::v1 as message;
use tokio::time::Instant;

use crate::audit::Released;
use crate::gate::{Admitted, PRIMARY};
use crate::runtime::error::ApiError;
use crate::services::primary::authenticity::{Checked, Verifier};
use crate::services::primary::evidence::Evidence;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::{Party, check_count};
use crate::services::primary::recall::{EXAMINATION, Mark, Noted};
use crate::services::primary::scans::{Scan, has_unreadable_visa};
use crate::services::requests::terms::primary::add_terms;
use crate::services::requests::terms::stated;

const TRUST_STORE: &str = "trust_store_version";

impl Inspector {
    pub(super) async fn examine(
        &self,
        admitted: &Admitted,
        message::ExamineRequest { inspection, scans }: message::ExamineRequest,
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        // A node of an earlier release would take the decision without the findings, and would not redact their terms.
        if !scans.is_empty() && !self.groups.get(GroupId::Directory)?.machine().level().has(Feature::DocumentScans) {
            let text = format!(
                "chips, seals and visas need feature level {}: check the party without them, and finish the upgrade",
                Feature::DocumentScans.level()
            );
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        let mut request = inspection.unwrap_or_default();
        check_count(request.travellers.len())?;
        let scans = Arc::new(Scan::all(&mut request.travellers, scans)?);
        let (lane, mut party) = self.read_party(admitted, &request)?;
        party.also_screen(scans.iter().map(Scan::also_shown).collect(), admitted.at, &self.tables);
        let rules = self.searcher.rules(Purpose::new(PRIMARY)?)?;
        // The checks come first, so that they are under way before the search takes this thread.
        let checks = Box::pin(self.check_scans(admitted, &party, &scans));
        let search = Box::pin(self.search_party(admitted, &party, &rules, (&lane, &request.conveyance)));
        let ((checked, trust_version), searched) = join(checks, search).await;
        let searched = searched?;

        let (mut examining, mut mark) = (Box::new(admitted.clone()), None);
        let (mut evidence, mut noted) = (Vec::new(), Vec::new());
        for (at, checked) in checked.into_iter().enumerate() {
            let (presented, also_shown) = (&party.travellers[at].presented, &party.also_shown[at]);
            let mut terms = stated(scans[at].only_zone().map(|zone| ("mrz", zone.clone())));
            terms.extend(also_shown.terms().into_iter().chain(checked.terms()));
            add_terms(&mut examining.terms, party.whom(at), terms);

            let Checked { chip, seals, mut flags, .. } = checked;
            flags.extend(has_unreadable_visa(presented).then_some(Flag::ScanUnreadable));
            if flags.iter().any(|flag| flag.state() == State::Refer) {
                mark = Some(Mark::Referred);
            } else if !flags.is_empty() || !also_shown.is_empty() {
                mark = mark.or(Some(Mark::Noted));
            }
            noted.push(Noted::new(presented, also_shown.clone(), flags.clone()));
            evidence.push(Evidence { chip, seals, flags: flags.into_iter().collect(), ..Evidence::default() });
        }
        examining.terms.extend(trust_version.map(|it| Term { field: TRUST_STORE.into(), value: it.to_string() }));
        if let Some(mark) = mark {
            examining.request = self.marked(admitted.request, mark);
            examining.terms.push(Term { field: EXAMINATION.into(), value: examining.request.to_string() });
            self.examinations.remember(examining.request, noted);
        }
        Box::pin(self.conclude(&examining, (request, lane.direction), (&party, &rules), (searched, evidence))).await
    }

    /// One result for each traveller, and the version of the trust store if it was used. It never fails.
    async fn check_scans(
        &self,
        admitted: &Admitted,
        party: &Party,
        scans: &Arc<Vec<Scan>>,
    ) -> (Vec<Checked>, Option<u64>) {
        if scans.iter().all(|scan| !scan.has_chip() && scan.read.seals.is_empty()) {
            return (scans.iter().map(|_| Checked::default()).collect(), None);
        }
        let begun = Instant::now();
        let trust = self.trust.current().await;
        let trust = trust.inspect_err(|error| tracing::warn!(code = error.code(), "cannot read the trust store")).ok();
        let version = trust.as_ref().map(|trust| trust.version);
        let shown = Vec::from_iter(party.travellers.iter().map(|it| it.presented.main.clone()));
        let (all, at, tables) = (scans.clone(), admitted.at, self.tables.clone());
        let work = self.work.run(move || {
            let verifier = Verifier { store: trust.as_ref().map(|trust| &*trust.store), at, tables: &tables };
            Vec::from_iter(all.iter().zip(&shown).map(|(scan, shown)| verifier.check(scan, shown)))
        });
        let checked = work.await.unwrap_or_else(|| scans.iter().map(Checked::failed).collect());
        let metrics = &self.metrics.scans;
        metrics.seconds.observe(begun.elapsed().as_secs_f64());
        for Checked { chip, seals, .. } in &checked {
            chip.iter().for_each(|chip| metrics.count("chip", &chip.result, &chip.zone));
            seals.iter().for_each(|seal| metrics.count("seal", &seal.result, &seal.holder));
        }
        (checked, version)
    }
}
