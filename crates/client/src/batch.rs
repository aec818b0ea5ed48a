//! Sends many queries over one stream, for example to vet a file. Each is answered and audited separately, in order.
//!
//! A broken stream is reopened at the next endpoint with the unanswered queries. A query whose response was lost in
//! transit is therefore run and audited twice.

use std::collections::VecDeque;
use std::time::Duration;

use model::base::error::RefusalCode;
use model::base::limits::DEADLINE_MAX_MS;
use proto::v1;
use proto::v1::person_screening_client::PersonScreeningClient;
use proto::v1::screening_client::ScreeningClient;
use tokio::time::Instant;
use tonic::{Code, Streaming};

use crate::call::{ANSWER_BYTES_MAX, Backoff};
use crate::error::Failure;
use crate::session::SESSION_NEEDED;
use crate::stream::broken_off;
use crate::{Client, ClientError, ErrorKind};

/// A batch fails after this many call deadlines without a response. Several nodes may hang in succession.
const IDLE_DEADLINES_MAX: u32 = 4;

/// An endpoint's index and its response stream.
type Answers = (usize, Streaming<v1::BatchResponse>);

impl Client {
    /// Runs the queries and reports each response or refusal in order, as it arrives. The remaining queries fail if no
    /// endpoint responds for a long time.
    pub async fn batch(
        &self,
        questions: Vec<v1::ScreenRequest>,
        on_answer: impl FnMut(Result<v1::ScreenResponse, ClientError>),
    ) -> Result<(), ClientError> {
        let person = |question| v1::ScreenPersonRequest { question: Some(question), particulars: None };
        let people = Vec::from_iter(questions.into_iter().map(person));
        self.batch_people(people, on_answer).await
    }

    /// As [`Self::batch`], with a sex and places of birth. During an upgrade, an older node screens without them.
    #[doc(hidden)]
    pub async fn batch_people(
        &self,
        people: Vec<v1::ScreenPersonRequest>,
        mut on_answer: impl FnMut(Result<v1::ScreenResponse, ClientError>),
    ) -> Result<(), ClientError> {
        let mut waiting = VecDeque::new();
        for (row, v1::ScreenPersonRequest { question, particulars }) in (1..).zip(people) {
            waiting.push_back(v1::BatchPersonRequest { row, question, particulars });
        }
        let row_deadline = self.shared.config.deadline;
        let mut until = Instant::now() + row_deadline * IDLE_DEADLINES_MAX;
        let mut backoff = Backoff::new(self.shared.config.backoff);
        while !waiting.is_empty() {
            let rows = &waiting;
            let (at, mut answers) = self.open_stream(until, |at| self.ask(at, rows)).await?;
            let (address, _) = self.shared.endpoints.get(at);
            let failure = loop {
                let Some(row) = waiting.front().map(|waiting| waiting.row) else { return Ok(()) };
                let left = until.saturating_duration_since(Instant::now());
                match next(&mut answers, row, row_deadline.min(left), &address).await {
                    Ok(answer) => on_answer(answer.inspect(|answer| self.keep_receipt(answer))),
                    Err(failure) => break failure,
                }
                waiting.pop_front();
                until = Instant::now() + row_deadline * IDLE_DEADLINES_MAX;
            };
            self.shared.endpoints.after_failure_of(at, &[]);
            let pause = backoff.pause(self.shared.entropy.sixteen()[0]);
            if !failure.retry || Instant::now() + pause >= until {
                return Err(failure.error);
            }
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    /// Sends rows to an endpoint over a new stream.
    async fn ask(&self, at: usize, rows: &VecDeque<v1::BatchPersonRequest>) -> Result<Answers, Failure> {
        let (address, channel) = self.shared.endpoints.get(at);
        let attempt = self.shared.config.attempt_write;
        let deadline = Duration::from_millis(DEADLINE_MAX_MS);
        let has_particulars = rows.iter().any(|row| row.particulars.is_some());
        let open = async {
            if has_particulars {
                let request = self.request(tokio_stream::iter(Vec::from(rows.clone())), deadline);
                let mut stub = PersonScreeningClient::new(channel.clone()).max_decoding_message_size(ANSWER_BYTES_MAX);
                match stub.batch(request).await {
                    Err(status) if status.code() == Code::Unimplemented => {}
                    opened => return opened,
                }
            }
            let request = self.request(tokio_stream::iter(without_particulars(rows)), deadline);
            let mut stub = ScreeningClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX);
            stub.batch(request).await
        };
        match tokio::time::timeout(attempt, Box::pin(open)).await {
            Ok(Ok(answers)) => Ok((at, answers.into_inner())),
            Ok(Err(status)) => Err(Failure::of(&status, &address)),
            Err(_) => Err(Failure::timed_out(&address, attempt)),
        }
    }
}

fn without_particulars(rows: &VecDeque<v1::BatchPersonRequest>) -> Vec<v1::BatchRequest> {
    rows.iter().map(|it| v1::BatchRequest { row: it.row, question: it.question.clone() }).collect()
}

/// Reads the result of the stream's next row.
async fn next(
    answers: &mut Streaming<v1::BatchResponse>,
    row: u64,
    within: Duration,
    address: &str,
) -> Result<Result<v1::ScreenResponse, ClientError>, Failure> {
    match tokio::time::timeout(within, answers.message()).await {
        // An expired session is renewed when the stream is reopened.
        Ok(Ok(Some(answer))) if answer.row == row && answer.code != SESSION_NEEDED => Ok(answer_of(answer)),
        Ok(Ok(_)) => Err(broken_off()),
        Ok(Err(status)) => Err(Failure::of(&status, address)),
        Err(_) => Err(Failure::timed_out(address, within)),
    }
}

fn answer_of(row: v1::BatchResponse) -> Result<v1::ScreenResponse, ClientError> {
    let v1::BatchResponse { answer, error, code, field, .. } = row;
    let refused = || ClientError {
        kind: if code == RefusalCode::Invalid.code() { ErrorKind::Invalid } else { ErrorKind::Refused },
        code,
        field: Some(field).filter(|field| !field.is_empty()),
        text: error,
        outcome_unknown: false,
        request_id: None,
    };
    answer.ok_or_else(refused)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::Behaviour::{BreakAfter, Down, Work};
    use crate::fake::{Fake, client};

    #[tokio::test]
    async fn a_broken_batch_resumes_unanswered_rows_at_another_node() {
        let fake = Fake::new([&[BreakAfter(2)], &[Down], &[Work]]);
        let questions = vec![v1::ScreenRequest::default(); 5];
        let (client, mut answered) = (client(&fake, Duration::from_secs(5)), 0);
        let batch = client.batch(questions, |answer| answered += usize::from(answer.is_ok()));
        batch.await.expect("all are answered");
        assert_eq!(answered, 5);
        assert_eq!((fake.calls("n1:1"), fake.calls("n3:1")), (vec!["row 1".to_string()], vec!["row 3".to_string()]));
    }

    #[test]
    fn a_refused_row_says_which_field_is_wrong() {
        let row = v1::BatchResponse {
            code: "invalid".into(),
            field: "name".into(),
            error: "is missing".into(),
            ..Default::default()
        };
        let refused = answer_of(row).expect_err("refused");
        assert_eq!((refused.kind, refused.to_string().as_str()), (ErrorKind::Invalid, "name: is missing"));
    }
}
