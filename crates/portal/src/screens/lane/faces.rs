//! A traveller's photographs side by side, and their comparison by a partner. Both are loaded after the verdict.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::faces::{chip_attachment, is_chip_doubted};
use client::rpc::{faces, images};
use client::v1;
use model::access::function::Function;
use model::records::lookout::Action;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::decide::Encounter;
use super::scans;
use crate::screens::states::{ChipResult, ZoneMatch};
use crate::web::{Cx, Error, Reply};

const SEALED_AS: &str = "faces";
/// The maximum number of lookouts that `Faces.Photographs` accepts.
const LOOKOUTS_MAX: usize = 16;

/// Where one traveller's photographs are. The page carries it encrypted.
#[derive(Serialize, Deserialize)]
struct Sources {
    encounter: String,
    chip: Option<Chip>,
    /// The ID of the issuer's record.
    document: String,
    /// Pairs of ID and name.
    lookouts: Vec<(String, String)>,
    /// Pairs of ID and time, newest first.
    crossings: Vec<(String, String)>,
}

#[derive(Serialize, Deserialize)]
struct Chip {
    /// The ID of the traveller's files, which the browser sends again.
    files: String,
    /// The digest of the data group that was checked, so that no other photograph is shown with that check's result.
    digest: [u8; 32],
    is_proved: bool,
    /// Whether the chip's machine readable zone differs from the one printed in the document.
    differs: bool,
}

/// What `lane/traveller.html` needs to load the photographs.
#[derive(Serialize)]
pub struct Offer {
    sealed: String,
    files: String,
    eager: bool,
    /// Whether the chip was not proved valid, or differs from the printed zone. A referral then stores its photograph.
    is_doubted: bool,
}

#[derive(Serialize)]
struct View {
    #[serde(flatten)]
    found: v1::PhotographsResponse,
    titles: BTreeMap<String, String>,
    chip: Option<Chip>,
}

/// For each traveller, what the page needs to load their photographs; None if there are none to load.
pub fn offer(cx: &Cx, answer: &v1::InspectResponse, encounter: &Encounter) -> Result<Vec<Option<Offer>>, Error> {
    // Records are requested only if the user may view them, because a node's refusal would count towards a suspension.
    let may_view_records = !encounter.offline && cx.may(Function::RecordView);
    let mut offers = Vec::new();
    for (traveller, traveller_answer) in encounter.party.travellers.iter().zip(&answer.travellers) {
        let chip = scans::face(cx.form(), &traveller.files).map(|group| Chip {
            files: traveller.files.clone(),
            digest: Sha256::digest(group).into(),
            is_proved: traveller_answer.chip.as_ref().is_some_and(|it| ChipResult::of(&it.result) == ChipResult::Valid),
            differs: traveller_answer.chip.as_ref().is_some_and(|it| ZoneMatch::of(&it.zone) == ZoneMatch::Differs),
        });
        let warnings = traveller_answer.possible.iter().filter(|it| it.action == Action::ArmedAndDangerous.code());
        // A hit has no reason if its lookout is hidden from the user, so its photographs are not requested.
        let hits = traveller_answer.hits.iter().chain(warnings).filter(|it| may_view_records && !it.reason.is_empty());
        let crossings =
            traveller_answer.crossings.iter().filter(|_| may_view_records && cx.may(Function::QueryHistory));
        let sources = Sources {
            encounter: encounter.id.clone(),
            chip,
            document: traveller_answer
                .document
                .as_ref()
                .filter(|_| may_view_records)
                .map(|it| it.id.clone())
                .unwrap_or_default(),
            lookouts: hits.take(LOOKOUTS_MAX).map(|it| (it.id.clone(), it.name.clone())).collect(),
            crossings: crossings.filter(|it| !it.id.is_empty()).map(|it| (it.id.clone(), it.at.clone())).collect(),
        };
        let is_eager = sources.chip.is_some() || !sources.document.is_empty();
        offers.push(if is_eager || !sources.crossings.is_empty() {
            let is_doubted = sources.chip.is_some() && is_chip_doubted(traveller_answer);
            let (sealed, files) = (cx.seal(SEALED_AS, &sources)?, traveller.files.clone());
            Some(Offer { sealed, files, eager: is_eager, is_doubted })
        } else {
            None
        });
    }
    Ok(offers)
}

impl Sources {
    fn of(cx: &Cx) -> Result<Self, Error> {
        cx.unseal(SEALED_AS, cx.form().get("sources"))
    }

    /// The chip's data group 2; empty without a chip.
    fn face(&self, cx: &Cx) -> Result<Vec<u8>, Error> {
        let Some(chip) = &self.chip else { return Ok(Vec::new()) };
        let group = scans::face(cx.form(), &chip.files).filter(|group| Sha256::digest(group)[..] == chip.digest[..]);
        let changed = || Error::invalid("files", "are not those that were checked; check the traveller again");
        group.map(<[u8]>::to_vec).ok_or_else(changed)
    }
}

pub async fn show(cx: Cx) -> Reply {
    let sources = Sources::of(&cx)?;
    let ids = |pairs: &[(String, String)]| Vec::from_iter(pairs.iter().map(|(id, _)| id.clone()));
    let (dg2, lookouts, crossings) = (sources.face(&cx)?, ids(&sources.lookouts), ids(&sources.crossings));
    let request =
        v1::PhotographsRequest { encounter: sources.encounter, dg2, document: sources.document, lookouts, crossings };
    let found = cx.send(faces::PHOTOGRAPHS, request).await?;
    let titles = sources.lookouts.into_iter().chain(sources.crossings).collect();
    cx.page("lane/faces.html", View { found, titles, chip: sources.chip })
}

/// Attaches the photograph of the chip that was checked to the crossing that referred its holder.
pub async fn keep(cx: Cx) -> Reply {
    let sources = Sources::of(&cx)?;
    let dg2 = sources.face(&cx)?;
    attach_chip_photograph(&cx, &sources.encounter, cx.form().get("crossing"), dg2).await?;
    cx.page("lane/face_kept.html", ())
}

/// Attaches the photograph in a doubted chip's data group 2 to a crossing.
pub async fn attach_chip_photograph(cx: &Cx, encounter: &str, crossing: &str, dg2: Vec<u8>) -> Result<(), Error> {
    let request = v1::PhotographsRequest { dg2, encounter: encounter.into(), ..Default::default() };
    let found = cx.send(faces::PHOTOGRAPHS, request).await?;
    let attachment = chip_attachment(crossing, found).map_err(|reason| Error::invalid("files", reason))?;
    cx.send(images::ATTACH, attachment).await.map(drop)
}

pub async fn compare(cx: Cx) -> Reply {
    let template = "lane/face_comparison.html";
    match comparison(&cx).await {
        Ok(values) => cx.page(template, values),
        Err(error) => cx.page_with_error(template, (), error),
    }
}

async fn comparison(cx: &Cx) -> Result<v1::FaceComparison, Error> {
    let sources = Sources::of(cx)?;
    let [record, image] = ["record", "image"].map(|field| cx.form().get(field).to_owned());
    let dg2 = if record.is_empty() { sources.face(cx)? } else { Vec::new() };
    let live = STANDARD.decode(cx.form().get("live")).map_err(|_| Error::invalid("live", "is not base64"))?;
    let request =
        v1::CompareFacesRequest { encounter: sources.encounter, live, dg2, record, image, ..Default::default() };
    cx.send(faces::COMPARE, request).await
}
