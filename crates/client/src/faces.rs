//! A traveller's photographs and their comparison, for users and for gateways.

use model::records::case::lane_finding::CHIP_PHOTOGRAPH;
pub use proto::faces::{LIVE_BYTES_MAX, RECORDS_MAX};
use proto::{rpc, v1};

use crate::federation::VERIFICATION_WAIT_MS;
use crate::lookouts::ensure_request_id;
use crate::macros::calls;
use crate::{Client, ClientError};

/// Builds the request for the photographs of one traveller of an inspection. `dg2` is the passport chip's face image
/// (data group 2), or empty if no chip was read. The request names the first [`RECORDS_MAX`] lookouts, hits before
/// possible matches.
pub fn photographs_of(encounter: &str, answer: &v1::TravellerAnswer, dg2: Vec<u8>) -> v1::PhotographsRequest {
    let lookouts = answer.hits.iter().chain(&answer.possible).map(|hit| hit.id.clone());
    let crossings = answer.crossings.iter().map(|crossing| crossing.id.clone());
    v1::PhotographsRequest {
        dg2,
        document: answer.document.as_ref().map(|document| document.id.clone()).unwrap_or_default(),
        lookouts: lookouts.filter(|id| !id.is_empty()).take(RECORDS_MAX).collect(),
        crossings: crossings.take(RECORDS_MAX).collect(),
        encounter: encounter.into(),
    }
}

/// Whether a chip's file is data group 2, which holds the photograph.
#[doc(hidden)]
pub fn is_dg2(file: &[u8]) -> bool {
    file.first() == Some(&0x75)
}

/// Whether a traveller's chip was not proved valid, or differs from the printed zone. A referral keeps the photograph
/// of such a chip.
#[doc(hidden)]
pub fn is_chip_doubted(answer: &v1::TravellerAnswer) -> bool {
    answer.chip.as_ref().is_none_or(|chip| chip.result != "valid" || chip.zone == "differs")
}

/// The request that attaches a doubted chip's photograph to the referring crossing, or a sentence on why there is none.
/// `found` is the answer of `Faces.Photographs` for the chip's data group 2 alone.
#[doc(hidden)]
pub fn chip_attachment(crossing: &str, found: v1::PhotographsResponse) -> Result<v1::AttachImageRequest, String> {
    let Some(v1::Photograph { content, .. }) = found.photographs.into_iter().next() else {
        return Err(found.gaps.into_iter().next().map_or_else(|| "The chip has no photograph.".into(), |gap| gap.text));
    };
    Ok(v1::AttachImageRequest {
        record: crossing.into(),
        caption: CHIP_PHOTOGRAPH.into(),
        content,
        ..Default::default()
    })
}

impl Client {
    /// Asks a partner to compare two faces, and waits for the result. An empty request id is filled in.
    pub async fn compare_faces(&self, mut request: v1::CompareFacesRequest) -> Result<v1::FaceComparison, ClientError> {
        let plan = self.write(ensure_request_id(self, &mut request.request_id)?).after_waiting(VERIFICATION_WAIT_MS);
        self.unary(plan, request, rpc::faces::COMPARE).await
    }

    /// A partner's oldest unanswered comparison.
    pub async fn take_face_task(
        &self,
        request: v1::TakeFaceTaskRequest,
    ) -> Result<v1::TakeFaceTaskResponse, ClientError> {
        self.unary(self.read().after_waiting(request.wait_ms), request, rpc::face_relay::TAKE).await
    }

    /// The photographs to show side by side. The chip's photograph is not authenticated.
    pub async fn photographs(&self, request: v1::PhotographsRequest) -> Result<v1::PhotographsResponse, ClientError> {
        self.unary(self.read().after_waiting(PHOTOGRAPHS_WAIT_MS), request, rpc::faces::PHOTOGRAPHS).await
    }
}

/// The extra time allowed for decoding a photograph, or for finding that a record is unavailable.
pub(crate) const PHOTOGRAPHS_WAIT_MS: u32 = 5_000;

calls! { face_relay:
    writes {
        /// Stores a partner's answer.
        answer_face_task = ANSWER(AnswerFaceTaskRequest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chip_is_doubted_unless_it_is_valid_and_does_not_differ() {
        for (result, zone, expected) in [
            ("valid", "matches", false),
            ("valid", "not-compared", false),
            ("valid", "differs", true),
            ("invalid", "matches", true),
            ("undetermined", "matches", true),
            ("of-a-later-release", "matches", true),
        ] {
            let chip = Some(v1::ChipCheck { result: result.into(), zone: zone.into(), ..Default::default() });
            let answer = v1::TravellerAnswer { chip, ..Default::default() };
            assert_eq!(is_chip_doubted(&answer), expected, "{result}, {zone}");
        }
    }
}
