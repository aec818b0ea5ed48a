//! An officer corrects a crossing just after recording it, under two request ids at once.

use client::v1;
use futures_util::future::join;

use super::Desk;
use crate::history::{Answer, Call};

/// One request issues an I-94 and the other voids any. At most one may apply.
pub(super) async fn race(desk: &Desk, id: &str) {
    let decided = |disposition: &str, class: &str| v1::CorrectCrossingRequest {
        id: id.into(),
        expected_version: 1,
        disposition: Some(disposition.into()),
        class_of_admission: Some(class.into()),
        ..Default::default()
    };
    join(correct(desk, decided("admitted", "B2")), correct(desk, decided("refused", ""))).await;
}

/// The reason is the request id. The request is sent twice, regardless of the first outcome.
async fn correct(desk: &Desk, message: v1::CorrectCrossingRequest) {
    let request = desk.client.new_request_id().to_string();
    let message = v1::CorrectCrossingRequest { request_id: request.clone(), reason: request, ..message };
    for _ in 0..2 {
        if !desk.office.over() {
            let (call, answer) =
                (Call::Correct { message: Box::new(message.clone()) }, desk.client.correct_crossing(message.clone()));
            desk.call(&desk.client, call, answer, Answer::Changed).await;
        }
    }
}
