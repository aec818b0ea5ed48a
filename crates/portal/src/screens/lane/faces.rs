//! A traveller's photographs side by side, and their comparison by a partner. Both are loaded after the verdict.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::rpc::faces;
use model::access::function::Function;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::decide::Encounter;
use super::scans;
use crate::screens::records::{items, text};
use crate::web::{Cx, Error, Reply};

const SEALED_AS: &str = "faces";
/// What `Faces.Photographs` takes.
const LOOKOUTS_MAX: usize = 16;

/// Where one traveller's photographs are. The page carries it sealed.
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
    /// The digest of the data group that was checked, so that no other is shown under its result.
    digest: [u8; 32],
    is_proved: bool,
    /// Whether the chip is of another document than the page.
    differs: bool,
}

/// For each traveller, what `lane/traveller.html` needs to load the photographs; null if there can be none.
pub fn offer(cx: &Cx, answer: &Value, encounter: &Encounter) -> Result<Vec<Value>, Error> {
    // A node's refusal would count towards a suspension.
    let opens = !encounter.offline && cx.may(Function::RecordView);
    let pair = |it: &Value, field: &str| (text(&it["id"]).to_owned(), text(&it[field]).to_owned());
    let mut offers = Vec::new();
    for (traveller, own) in encounter.party.travellers.iter().zip(items(&answer["travellers"])) {
        let chip = scans::face(cx.form(), &traveller.files).map(|group| Chip {
            files: traveller.files.clone(),
            digest: Sha256::digest(group).into(),
            is_proved: own["chip"]["result"] == "valid",
            differs: own["chip"]["zone"] == "differs",
        });
        let warnings = items(&own["possible"]).iter().filter(|it| it["action"] == "armed-and-dangerous");
        // A hit without a reason is withheld.
        let hits = items(&own["hits"]).iter().chain(warnings).filter(|it| opens && !text(&it["reason"]).is_empty());
        let crossings = items(&own["crossings"]).iter().filter(|_| opens && cx.may(Function::QueryHistory));
        let sources = Sources {
            encounter: encounter.id.clone(),
            chip,
            document: if opens { text(&own["document"]["id"]).into() } else { String::new() },
            lookouts: hits.take(LOOKOUTS_MAX).map(|it| pair(it, "name")).collect(),
            crossings: crossings.map(|it| pair(it, "at")).filter(|(id, _)| !id.is_empty()).collect(),
        };
        let is_eager = sources.chip.is_some() || !sources.document.is_empty();
        offers.push(if is_eager || !sources.crossings.is_empty() {
            json!({ "sealed": cx.seal(SEALED_AS, &sources)?, "files": traveller.files, "eager": is_eager })
        } else {
            Value::Null
        });
    }
    Ok(offers)
}

impl Sources {
    fn of(cx: &Cx) -> Result<Self, Error> {
        cx.unseal(SEALED_AS, cx.form().get("sources"))
    }

    /// The chip's data group 2 in base64; empty without a chip.
    fn face(&self, cx: &Cx) -> Result<String, Error> {
        let Some(chip) = &self.chip else { return Ok(String::new()) };
        let group = scans::face(cx.form(), &chip.files).filter(|group| Sha256::digest(group)[..] == chip.digest[..]);
        let changed = || Error::invalid("files", "are not those that were checked; check the traveller again");
        group.map(|group| STANDARD.encode(group)).ok_or_else(changed)
    }
}

pub async fn show(cx: Cx) -> Reply {
    let sources = Sources::of(&cx)?;
    let ids = |pairs: &[(String, String)]| Vec::from_iter(pairs.iter().map(|(id, _)| id.clone()));
    let request = json!({
        "encounter": sources.encounter, "dg2": sources.face(&cx)?, "document": sources.document,
        "lookouts": ids(&sources.lookouts), "crossings": ids(&sources.crossings),
    });
    let mut values = cx.call(faces::PHOTOGRAPHS, request).await?;
    values["titles"] = sources.lookouts.iter().chain(&sources.crossings).cloned().collect();
    values["chip"] = json!(sources.chip);
    cx.page("lane/faces.html", values)
}

pub async fn compare(cx: Cx) -> Reply {
    let template = "lane/face_comparison.html";
    match comparison(&cx).await {
        Ok(values) => cx.page(template, values),
        Err(error) => cx.page_with_error(template, json!({}), error),
    }
}

async fn comparison(cx: &Cx) -> Result<Value, Error> {
    let sources = Sources::of(cx)?;
    let [live, record, image] = ["live", "record", "image"].map(|field| cx.form().get(field));
    let chip = if record.is_empty() { sources.face(cx)? } else { String::new() };
    let request =
        json!({ "encounter": sources.encounter, "live": live, "dg2": chip, "record": record, "image": image });
    cx.call(faces::COMPARE, request).await
}
