//! Processes an EDIFACT input message by message, and assembles its response.

use edifact::{Input, MessageType, Received};
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::screening::manifest::{Boarding, Flight, Message, Passenger};
use node_core::gate::Admitted;
use node_core::runtime::error::{ApiError, Result};
use proto::v1;

use crate::manifests::ManifestService;
use crate::manifests::answers;
use crate::manifests::answers::{answer, return_address};
use crate::manifests::submit::{BYTES_MAX, Merging, Origin};
use crate::manifests::translate::{merge, message_of};

const TEST: &str = "UNB marks the interchange as a test; nothing was stored and nobody was screened";

/// The results for a test message. They clear no traveller, and their sequence number 0 replaces no real result.
fn test_results(message: &Message) -> Vec<v1::BoardingResult> {
    let results = message.travellers.iter().map(|it| v1::BoardingResult {
        surname: it.surname.clone(),
        given_names: it.given_names.clone(),
        locator: it.locator.clone(),
        reference: it.reference.clone(),
        result: Boarding::Unchecked.to_string(),
        ..Default::default()
    });
    results.collect()
}

impl ManifestService {
    /// Takes every readable message of an input. The response's `error` names the first part that could not be read or
    /// accepted.
    pub(super) async fn take_edifact(
        &self,
        admitted: &Admitted,
        origin: &Origin<'_>,
        input: &[u8],
    ) -> Result<v1::SubmitManifestResponse> {
        if input.len() > BYTES_MAX {
            return Err(Invalid::new("edifact", format!("has more than {BYTES_MAX} bytes; send it in parts")).into());
        }
        let bytes = input.to_vec();
        let read = self.work.run(move || edifact::read_input(&bytes).map_err(|error| error.to_string())).await;
        let (input, mut errors) = match read.unwrap_or_else(|| Err("the reader failed on this input".into())) {
            Ok(input) => {
                let errors = Vec::from_iter(input.unreadable.iter().map(ToString::to_string));
                (input, errors)
            }
            Err(error) => (Input::default(), vec![error]),
        };
        let mut response = v1::SubmitManifestResponse::default();
        for (index, received) in input.messages.iter().enumerate() {
            response.warnings.extend(received.manifest.warnings.iter().map(ToString::to_string));
            match self.take_received(admitted, origin, received, &mut response).await {
                Ok(()) => {}
                Err(ApiError::Invalid(error)) => errors.push(format!("readable message {}: {error}", index + 1)),
                Err(error) => return Err(error),
            }
        }
        // Do not answer an input with only reports (CONTRL, CUSRES, ACKRES): that could start an endless exchange.
        if let Some(error) = errors.first().filter(|_| input.reports == 0 || !input.messages.is_empty()) {
            let mut unread = Received::default();
            unread.parties = input.parties.clone();
            let last = input.messages.last().unwrap_or(&unread);
            response.cusres += &answer(last, origin.sender, Err(error.as_str()), self.gate.request_id());
        }
        errors.extend(input.rejections.iter().map(ToString::to_string));
        if let Some((first, others)) = errors.split_first() {
            response.error.clone_from(first);
            response.warnings.splice(..0, others.iter().cloned());
        }
        Ok(response)
    }

    async fn take_received(
        &self,
        admitted: &Admitted,
        origin: &Origin<'_>,
        received: &Received,
        response: &mut v1::SubmitManifestResponse,
    ) -> Result<()> {
        let message = message_of(&received.manifest, origin.received)?;
        let results = if received.manifest.envelope.test {
            response.warnings.push(TEST.into());
            test_results(&message)
        } else {
            let is_upgraded =
                self.groups.get(GroupId::Directory)?.read(|state| state.level())?.has(Feature::ReturnAddresses);
            let address = return_address(&received.parties, origin.sender);
            let flight = |flight: &mut Flight| merge(flight, received, &message, admitted.at, is_upgraded);
            let entry = |entry: &mut Passenger, is_new: bool| match received.manifest.message_type {
                MessageType::Paxlst if is_upgraded => entry.add_return_address(&address),
                MessageType::Pnrgov if is_upgraded && is_new => entry.expect_no_answer(),
                _ => {}
            };
            let reaches_others = received.is_full_push || !received.cancelled.is_empty();
            let is_change = matches!(received.manifest.action, edifact::Action::Change | edifact::Action::ChangeFlight);
            let merging = Merging { flight: &flight, entry: &entry, reaches_others, is_change };
            let receipt = self.merge_message(admitted, origin, &message, merging, &mut response.warnings).await?;
            let results = receipt.results.clone();
            response.receipts.push(receipt);
            results
        };
        response.cusres += &answers::answer(received, origin.sender, Ok(&results[..]), self.gate.request_id());
        Ok(())
    }
}
