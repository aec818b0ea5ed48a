//! Fills the trust store for tests of other areas, by log entries of the founders `desk` and `opr`.

use emrtd::{Item, ItemKind};
use model::access::proposal::Bundle;
use model::access::trust_roots::Root;
use model::audit::event::EventDraft;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use model::command::Outcome;
use model::command::envelope::Envelope;
use model::command::later::Later;
use model::command::proposal::{ApproveProposal, Propose, Signing};
use model::command::signed::Act;
use model::command::trust::{Addition, Change, ChangeTrust, FUNCTION};
use model::records::record::Stamp;
use model::storage::proposals::Proposal;
use model::storage::trust::{Edition, Kind, Material};

use crate::cluster::people::{caller, event};
use crate::cluster::{Cluster, new_id};

/// Stores certificates and revocation lists in DER, and approves the roots among them.
pub async fn load(cluster: &Cluster, ders: &[Vec<u8>]) {
    let (mut additions, mut roots) = (Vec::new(), Vec::new());
    for der in ders {
        let Item { kind, state, subject: name, fingerprint, .. } = Item::from_der(der).unwrap();
        if kind == ItemKind::Root {
            roots.push(Root { fingerprint, state: state.clone(), name: name.clone(), reinstates: false });
        }
        let kind = match kind {
            ItemKind::Crl => Kind::RevocationList(Edition { series: fingerprint, issued: UnixMillis(0) }),
            ItemKind::Signer => Kind::Signer(()),
            _ => Kind::Authority(()),
        };
        additions.push(Addition { material: Material { kind, state, name, der: der.clone() }, replaces: Vec::new() });
    }
    let change = Change::Store(additions);
    apply(cluster, "desk", |_, event| Later::ChangeTrust(Box::new(ChangeTrust { change, event }))).await;

    let bundle = Bundle::TrustRoots(roots);
    let propose = |signing, event| {
        Later::Propose(Box::new(Propose { bundle: bundle.clone(), personal: Vec::new(), signing, event }))
    };
    let id = apply(cluster, "desk", propose).await;
    let proposed = Stamp { by: caller("desk").user, at: UnixMillis(0) };
    let proposal =
        Proposal { id, proposed, expires: UnixMillis(0), bundle, signers: Vec::new(), closed: None, version: 1 };
    let text = Act::proposal_text(&proposal, Level::NEWEST);
    let approve = |signing, event| Later::ApproveProposal(Box::new(ApproveProposal { id, text, signing, event }));
    apply(cluster, "opr", approve).await;
}

async fn apply(cluster: &Cluster, who: &str, command: impl FnOnce(Signing, EventDraft) -> Later) -> RecordId {
    let (request, caller) = (new_id(), caller(who));
    let event = event(request, &caller, request.time());
    let command = command(Signing { functions: [FUNCTION].into(), step_event: event.clone() }, event).into();
    let envelope =
        Envelope { request, caller: Some(caller), decision: None, time: UnixMillis(0), command, signature: None };
    match cluster.inject(&envelope).await {
        Outcome::Changed(changed) => changed.id,
        other => panic!("{other:?}"),
    }
}
