//! Conversions to the manifests of the API, and from its answers.

use proto::v1;

use crate::{Acknowledgement, Action, Document, Journey, Notice, Outcome, Status, Traveller};

impl Notice {
    /// The manifest to submit. It has no revision and no time, so it removes nobody whom it omits, and counts as sent
    /// when it is submitted.
    pub fn into_manifest(self) -> v1::Manifest {
        let Journey { mode, carrier, number, origin, destination, departure, arrival } = self.journey;
        let action = match self.action {
            Action::List => "list",
            Action::Cancel => "cancel",
            Action::CancelJourney => "cancel-journey",
        };
        v1::Manifest {
            journey: Some(v1::Journey { mode, carrier, number, origin, destination, departure, arrival }),
            action: action.into(),
            travellers: self.travellers.into_iter().map(traveller_to).collect(),
            ..Default::default()
        }
    }
}

fn traveller_to(it: Traveller) -> v1::ManifestTraveller {
    let document = |Document { kind, number, country, expires }| v1::ManifestDocument {
        kind: kind.into(),
        number,
        country,
        expires,
    };
    v1::ManifestTraveller {
        surname: it.surname,
        given_names: it.given_names,
        other_names: it.other_names,
        birth_date: it.birth_date,
        sex: it.sex,
        nationality: it.nationality,
        documents: it.documents.into_iter().map(document).collect(),
        role: String::from(if it.is_crew { "crew" } else { "passenger" }),
        locator: it.locator,
        seat: it.cabin,
        residence: it.residence,
        embarkation: it.embarkation,
        debarkation: it.debarkation,
        address: it.address,
        problems: it.problems,
        ..Default::default()
    }
}

fn journey_from(journey: &v1::Journey) -> Journey {
    let v1::Journey { mode, carrier, number, origin, destination, departure, arrival } = journey.clone();
    Journey { mode, carrier, number, origin, destination, departure, arrival }
}

fn outcome_from(result: &v1::BoardingResult) -> Outcome {
    let v1::BoardingResult { passenger: id, surname, given_names, locator, result, problems, sequence, .. } =
        result.clone();
    Outcome { id, surname, given_names, locator, result, sequence, problems }
}

impl Acknowledgement {
    /// The answer to a notice that the cluster has stored.
    pub fn accepting(notice_id: String, response: &v1::SubmitManifestResponse) -> Self {
        Self {
            status: Status::Accepted,
            notice_id,
            warnings: response.warnings.clone(),
            journey: response.receipts.first().and_then(|it| it.journey.as_ref()).map(journey_from),
            travellers: response.receipts.iter().flat_map(|it| &it.results).map(outcome_from).collect(),
            ..Self::default()
        }
    }

    /// Tells of a result that has changed.
    pub fn of_update(update: &v1::BoardingUpdate) -> Self {
        Self {
            status: Status::Changed,
            journey: update.journey.as_ref().map(journey_from),
            travellers: update.result.iter().map(outcome_from).collect(),
            ..Self::default()
        }
    }
}
