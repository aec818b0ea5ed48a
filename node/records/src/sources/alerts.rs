//! The sources that need attention, for the start page.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use model::base::ids::Purpose;
use model::base::time::UnixMillis;
use model::records::source::limit::{LimitedSource, Trouble};
use model::records::travel_document::feed_of;
use model::screening::loosening::includes_default;
use node_core::audit::{Released, Unreleased};
use node_core::gate::{Admitted, PRIMARY};
use node_core::runtime::error::ApiError;
use proto::v1 as message;

use crate::sources::{ALERTS, SourceService};

const ALERTS_MAX: usize = 1000;

impl SourceService {
    /// A caller who may not read sources gets an empty list. That is not a denial, so a page can call this without
    /// checking access.
    pub(super) async fn source_alerts(
        &self,
        admitted: &Admitted,
    ) -> Result<Released<message::SourceAlertsResponse>, ApiError> {
        let mut alerts = Vec::<message::SourceAlert>::new();
        if self.may_read_sources(admitted) {
            let read = self.shards.directory(admitted, |state| Ok((state.limited_sources()?, state.policies()?)));
            let (sources, policies) = read.await?;
            let own_sources = sources.iter().filter(|source| source.state.agency == admitted.caller.agency);
            alerts.extend(own_sources.clone().flat_map(|source| alerts_of(source, admitted.at)));
            let (policies, lanes) = (policies.unwrap_or_default(), Purpose::new(PRIMARY)?);
            let lists =
                own_sources.map(|it| Some(&it.state.source)).filter(|it| it.and_then(feed_of).is_none()).chain([None]);
            alerts.extend(lists.filter(|list| !includes_default(policies.hold(*list, &lanes))).map(|list| {
                let source = list.map(ToString::to_string).unwrap_or_default();
                message::SourceAlert { source, kind: "policy".into(), ..Default::default() }
            }));
        }
        alerts.sort_by_key(|alert| (alert.entries > 0, Reverse(alert.entries)));
        let more = alerts.len().saturating_sub(ALERTS_MAX) as u64;
        alerts.truncate(ALERTS_MAX);
        let answer = message::SourceAlertsResponse { alerts, more, audit: None };
        self.requests
            .release(admitted, Unreleased::new(answer, None, admitted.event(ALERTS.kind), admitted.payload()))
            .await
    }
}

fn alerts_of(source: &LimitedSource, now: UnixMillis) -> Vec<message::SourceAlert> {
    let alert = |kind: &str| message::SourceAlert {
        source: source.state.source.to_string(),
        kind: kind.into(),
        ..Default::default()
    };
    let troubles = Trouble::ALL.into_iter().filter(|trouble| source.has(*trouble, now));
    let weakened = source.losses(now).map(|loss| loss.last.at).max().map(|at| message::SourceAlert {
        entries: source.losses(now).map(|loss| loss.entries).sum(),
        users: BTreeSet::from_iter(source.losses(now).map(|loss| loss.last.by.to_string())).into_iter().collect(),
        at: at.rfc3339(),
        ..alert("weakened")
    });
    let approved = source.approved().map(|_| alert("approved"));
    troubles.map(|trouble| alert(trouble.code())).chain(approved).chain(weakened).collect()
}
