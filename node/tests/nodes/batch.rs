//! Batches through the public API with authentication enabled: each row is a separate query with its own event.

use std::time::Instant;

use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, steps};
use model::access::function::Function;
use proto::v1;

const VETTING: &[Function] = &[Function::BatchVetting, Function::AuditRead];
const ROWS: u64 = 20;

/// Each row is sent after the previous one was answered, so a duration measured from the start of the stream would grow
/// with each row.
#[test]
fn a_rows_event_records_the_duration_of_the_row_not_the_stream() {
    let cluster = Cluster::gated_with(&[("vetter", VETTING)]);
    let session = cluster.signed_on("vetter");
    cluster.run(1, async |channel| {
        let vetter = Person::new(&channel, "vetter").in_session(&session, "vetting");
        let (send, rows) = steps();
        let mut answers = call!(&vetter, screening_client::ScreeningClient.batch(rows)).unwrap();
        let mut answered = Vec::new();
        for row in 1..=ROWS {
            let query = Some(v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() });
            let sent = Instant::now();
            send.send(v1::BatchRequest { row, question: query }).await.unwrap();
            let answer = answers.message().await.unwrap().unwrap();
            let took = sent.elapsed().as_micros() as u64;
            assert_eq!((answer.row, answer.error.as_str()), (row, ""));
            answered.push((answer.answer.unwrap().audit.unwrap().receipt, took));
        }
        for (receipt, took) in answered {
            let read = v1::ReadAuditRequest { receipt, ..Default::default() };
            let event = call!(&vetter, audit_client::AuditClient.read(read)).unwrap().events.remove(0);
            assert_eq!(event.kind, "batch-row");
            assert!((1..=took).contains(&event.micros), "{} of {took} µs", event.micros);
        }
    });
}

#[test]
fn a_rows_particulars_are_checked_under_the_function_for_batches() {
    let cluster = Cluster::gated_with(&[("vetter", VETTING)]);
    let session = cluster.signed_on("vetter");
    cluster.run(1, async |channel| {
        let vetter = Person::new(&channel, "vetter").in_session(&session, "vetting");
        let (send, rows) = steps();
        let mut answers = call!(&vetter, person_screening_client::PersonScreeningClient.batch(rows)).unwrap();
        for (row, sex, refused) in [(1, "F", ""), (2, "neither", "sex")] {
            let query = Some(v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() });
            let particulars = Some(v1::Particulars { sex: sex.into(), birth_places: vec!["Graz".into()] });
            send.send(v1::BatchPersonRequest { row, question: query, particulars }).await.unwrap();
            let answer = answers.message().await.unwrap().unwrap();
            assert_eq!(
                (answer.row, answer.field.as_str(), answer.answer.is_some()),
                (row, refused, refused.is_empty())
            );
        }
    });
}
