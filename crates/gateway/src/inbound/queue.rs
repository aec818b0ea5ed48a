//! Takes a partner's messages from an AMQP queue. Each is acknowledged only after it has been processed, or stored in
//! the queue of rejected messages.

use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use lapin::BasicProperties;
use lapin::types::AMQPValue;

use super::{MESSAGE_BYTES_MAX, TOO_LARGE, process, report_kept};
use crate::amqp::{Broker, in_time, short};
use crate::fault::Fault;
use crate::link::{Link, id_of};
use crate::outbound::Outlet;
use crate::state::Job;

/// A failed job counts as recovered once the queue has been empty for this long. A successful connection is not enough,
/// because the queue's first message may keep failing.
const QUIET: Duration = Duration::from_secs(2);
/// A message that was returned to its queue this often is copied to the queue of rejected messages before it is
/// processed. Quorum queues drop it after 20 by default.
const RETURNS_BEFORE_COPY: i64 = 10;

/// How far a message has come, so that a retry repeats only the step that failed.
enum Step {
    Process,
    StoreRejected(String),
    Report(String),
}

pub async fn run(link: &Link) -> Result<(), Fault> {
    let broker = Broker::connect(link).await?;
    let (mut messages, mut outlet) = (broker.consume(&link.declaration.queue).await?, Outlet::new(link));
    while let Some(next) = link.state.stop.run_until_cancelled(tokio::time::timeout(QUIET, messages.next())).await {
        if let Ok(next) = next {
            let message = next.ok_or_else(|| Fault::Broker("the queue or the connection is gone".into()))??;
            let (body, mut step) = (Bytes::from(message.data), Step::Process);
            if requeue_count(&message.properties) >= RETURNS_BEFORE_COPY
                && let Err(fault) = keep_copy(link, &body).await
            {
                tracing::warn!(interface = link.state.name, %fault, "the broker may soon drop a message");
            }
            // Retried here: a broker may drop a message that is returned to it too often.
            while let Err(fault) = process_from_step(link, &mut outlet, &body, &mut step).await {
                if !broker.is_connected() {
                    return Err(fault);
                }
                link.back_off(Job::Inbound, fault).await?;
            }
            in_time(message.acker.ack(Default::default())).await?;
        }
        link.state.succeeded(Job::Inbound);
    }
    Ok(())
}

/// How often a quorum queue has requeued a message.
fn requeue_count(properties: &BasicProperties) -> i64 {
    let count = properties.headers().as_ref().and_then(|headers| headers.inner().get("x-delivery-count"));
    count.and_then(AMQPValue::as_long_long_int).unwrap_or(0)
}

async fn process_from_step(link: &Link, outlet: &mut Outlet<'_>, body: &Bytes, step: &mut Step) -> Result<(), Fault> {
    loop {
        *step = match &*step {
            Step::Process if body.len() > MESSAGE_BYTES_MAX => Step::StoreRejected(TOO_LARGE.into()),
            Step::Process => {
                let _memory = link.gateway.memory.acquire_many(body.len() as u32).await;
                let Some(reason) = process(link, outlet, body.clone()).await? else { return Ok(()) };
                Step::StoreRejected(reason)
            }
            Step::StoreRejected(reason) => {
                store_rejected(link, body).await?;
                Step::Report(reason.clone())
            }
            Step::Report(reason) => return report(link, body, reason).await,
        };
    }
}

fn rejected_queue(link: &Link) -> String {
    format!("{}.rejected", link.declaration.queue)
}

/// Stores a message in the queue of rejected ones. It uses its own connection, because a refusal closes the connection,
/// and closing the consumer's would requeue the message again.
async fn store_rejected(link: &Link, body: &[u8]) -> Result<(), Fault> {
    let properties = BasicProperties::default().with_message_id(short(&id_of(body))?);
    Broker::connect(link).await?.store(&rejected_queue(link), properties, body).await
}

async fn report(link: &Link, body: &[u8], reason: &str) -> Result<(), Fault> {
    report_kept(link, &format!("as message {} in the queue {}", id_of(body), rejected_queue(link)), reason).await
}

async fn keep_copy(link: &Link, body: &[u8]) -> Result<(), Fault> {
    store_rejected(link, body).await?;
    report(link, body, "it is near the broker's delivery limit; this is a copy, and processing goes on").await
}
