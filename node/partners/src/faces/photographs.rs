//! Collects a traveller's photographs. One that cannot be shown is reported as a gap, and does not affect the others.

use std::time::Duration;

use futures_util::future::{join, join_all};
use model::base::error::Invalid;
use model::base::limits::IMAGE_BYTES_MAX;
use model::records::case::lane_finding::CHIP_PHOTOGRAPH;
use model::records::lookout::bounded;
use model::records::record::RecordKind;
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::images::view::View;
use node_core::services::partners::consult::term;
use node_core::services::writing::handlers::Reply;
use proto::faces::RECORDS_MAX;
use proto::v1::{self as message, Photograph, PhotographGap};
use tokio::time::timeout;

use crate::faces::{FaceService, PHOTOGRAPHS, check_encounter, id_of};

const CHIP: &str = "chip";
/// The size limits for all faces of a chip, and for all stored photographs. Together they fit one message.
const CHIP_BYTES_MAX: usize = IMAGE_BYTES_MAX;
const STORED_BYTES_MAX: usize = 4 * IMAGE_BYTES_MAX;
/// The time limit for finding a record's image, and again for reading it.
const STEP_MAX: Duration = Duration::from_secs(2);

type Outcome = Result<Photograph, PhotographGap>;

/// A record that the request names.
#[derive(Clone, PartialEq)]
struct Wanted {
    source: &'static str,
    kind: RecordKind,
    record: String,
}

/// The newest image of a visible record.
struct Found {
    view: View,
    image: message::Image,
    older: usize,
}

/// The records in the order of the answer, each once.
fn wanted(request: &message::PhotographsRequest) -> Result<Vec<Wanted>, Invalid> {
    let document = Vec::from_iter(Some(request.document.clone()).filter(|id| !id.is_empty()));
    let mut all = Vec::new();
    for (field, source, kind, ids) in [
        ("document", "issuer", RecordKind::TravelDocument, &document),
        ("lookouts", "lookout", RecordKind::Lookout, &request.lookouts),
        ("crossings", "crossing", RecordKind::Crossing, &request.crossings),
    ] {
        bounded(field, ids.len(), RECORDS_MAX)?;
        for id in ids {
            let one = Wanted { source, kind, record: id_of(field, id)?.to_string() };
            if !all.contains(&one) {
                all.push(one);
            }
        }
    }
    Ok(all)
}

fn gap(source: &str, record: &str, code: &str, text: &str) -> PhotographGap {
    PhotographGap { source: source.into(), record: record.into(), code: code.into(), text: text.into() }
}

fn gap_of(source: &str, record: &str, error: &ApiError) -> PhotographGap {
    let (code, text) = match error {
        ApiError::StepUpNeeded => ("step-up", "Confirm your identity to see a photograph of level 4."),
        ApiError::BudgetSpent { .. } | ApiError::QuotaReserved { .. } | ApiError::SlowDown { .. } => {
            ("quota", "Your daily record quota does not allow this photograph.")
        }
        _ => {
            tracing::info!(source, code = error.code(), "cannot read a photograph");
            ("unavailable", "The photographs cannot be read now. Try again.")
        }
    };
    gap(source, record, code, text)
}

fn unreadable(what: &str, reason: &str) -> PhotographGap {
    gap(CHIP, "", "unreadable", &format!("The chip's {what} {reason}."))
}

impl FaceService {
    pub(super) async fn collect_photographs(
        &self,
        admitted: &Admitted,
        request: message::PhotographsRequest,
    ) -> Reply<message::PhotographsResponse> {
        check_encounter(&request.encounter)?;
        let wanted = wanted(&request)?;
        // Release the admission permit while waiting, because inspections need the same permits.
        let _parked = admitted.park();
        let chip = Box::pin(self.chip_photographs(admitted, &request.dg2));
        let (chip, stored) = join(chip, Box::pin(self.stored_photographs(admitted, wanted))).await;
        let can_compare = !admitted.on_island && !self.face_partners()?.is_empty();
        let mut body = message::PhotographsResponse { can_compare, ..Default::default() };
        for outcome in chip.into_iter().chain(stored) {
            match outcome {
                Ok(photograph) => body.photographs.push(photograph),
                Err(gap) => body.gaps.push(gap),
            }
        }
        let mut payload = admitted.payload();
        payload.terms.push(term("photographs", body.photographs.len()));
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(PHOTOGRAPHS.kind), payload)).await
    }

    async fn chip_photographs(&self, admitted: &Admitted, dg2: &[u8]) -> Vec<Outcome> {
        if dg2.is_empty() {
            return Vec::new();
        }
        let faces = match portrait::faces(dg2) {
            Ok(faces) => faces,
            Err(error) => return vec![Err(unreadable("data group 2", &error.to_string()))],
        };
        let (mut shown, mut bytes_left) = (Vec::new(), CHIP_BYTES_MAX);
        for face in faces {
            match self.images.decoder.viewable(admitted, "dg2", face, bytes_left).await {
                Ok(portrait::Picture { media_type, content, width, height, .. }) => {
                    bytes_left -= content.len();
                    let (source, media_type) = (CHIP.to_string(), media_type.to_string());
                    shown.push(Ok(Photograph { source, media_type, content, width, height, ..Default::default() }));
                }
                Err(ApiError::Invalid(invalid)) => shown.push(Err(unreadable("photograph", &invalid.reason))),
                // The remaining faces would use up the request's time.
                Err(error) => {
                    shown.push(Err(gap_of(CHIP, "", &error)));
                    break;
                }
            }
        }
        shown
    }

    async fn stored_photographs(&self, admitted: &Admitted, wanted: Vec<Wanted>) -> Vec<Outcome> {
        if admitted.on_island {
            let text = "Stored photographs are out of reach while the port is offline.";
            return wanted.iter().map(|it| Err(gap(it.source, &it.record, "offline", text))).collect();
        }
        let within = STEP_MAX.min(admitted.left().unwrap_or_default() / 3);
        let finding = Vec::from_iter(wanted.iter().map(|it| timeout(within, self.newest_image(admitted, it))));
        let all_found = join_all(finding).await;
        let (mut showing, mut bytes_left) = (Vec::new(), STORED_BYTES_MAX);
        for (one, found) in wanted.iter().zip(all_found) {
            let found = match found.unwrap_or(Err(ApiError::Deadline)) {
                Ok(None) => continue,
                Ok(Some(found)) if found.image.bytes as usize > bytes_left => {
                    Err(gap(one.source, &one.record, "too-large", "There are too many photographs. Open the record."))
                }
                Ok(Some(found)) => {
                    bytes_left -= found.image.bytes as usize;
                    Ok(found)
                }
                Err(error) => Err(gap_of(one.source, &one.record, &error)),
            };
            // Crossings come last in `wanted`, and a photograph from one of them is enough, so stop at the first.
            let is_last = one.kind == RecordKind::Crossing && found.is_ok();
            showing.push(self.stored_photograph(one, found, within));
            if is_last {
                break;
            }
        }
        join_all(showing).await
    }

    async fn newest_image(&self, admitted: &Admitted, wanted: &Wanted) -> Result<Option<Found>, ApiError> {
        let Some(view) = self.images.view_if_visible(admitted, wanted.kind, &wanted.record).await? else {
            return Ok(None);
        };
        let mut images = self.images.images_in(&view).await?;
        images.retain(|it| it.caption != CHIP_PHOTOGRAPH);
        Ok(images.pop().map(|image| Found { view, image, older: images.len() }))
    }

    async fn stored_photograph(
        &self,
        wanted: &Wanted,
        found: Result<Found, PhotographGap>,
        within: Duration,
    ) -> Outcome {
        let Found { view, image, older } = found?;
        let shown = timeout(within, self.images.show(view, &image.id)).await.unwrap_or(Err(ApiError::Deadline));
        let (image, content) = shown.map_err(|error| gap_of(wanted.source, &wanted.record, &error))?;
        Ok(Photograph {
            source: wanted.source.into(),
            media_type: image.media_type,
            content,
            width: image.width,
            height: image.height,
            record: wanted.record.clone(),
            image: image.id,
            caption: image.caption,
            attached_at: image.attached_at,
            older: older as u32,
        })
    }
}
