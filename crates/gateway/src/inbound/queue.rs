//! Takes a partner's messages from an AMQP queue. Each is acknowledged only after it has been processed, or stored in
//! the queue of rejected messages.

use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use lapin::BasicProperties;
use lapin::types::AMQPValue;

use super::{process, report_kept, too_large};
use crate::amqp::{Broker, in_time, short};
use crate::amqp1::{Content, Inbox, Next, Outbox};
use crate::fault::Fault;
use crate::link::{Link, id_of};
use crate::outbound::Outlet;
use crate::state::Job;
use crate::wire::Carriage;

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

/// AMQP 0-9-1.
pub async fn run(link: &Link) -> Result<(), Fault> {
    let broker = Broker::connect(link).await?;
    let (mut messages, mut outlet) = (broker.consume(&link.declaration.queue).await?, Outlet::new(link));
    while let Some(next) = link.state.stop.run_until_cancelled(tokio::time::timeout(QUIET, messages.next())).await {
        if let Ok(next) = next {
            let message = next.ok_or_else(|| Fault::Broker("the queue or the connection is gone".into()))??;
            let returns = requeue_count(&message.properties);
            take(link, &mut outlet, Bytes::from(message.data), returns, || broker.is_connected()).await?;
            in_time(message.acker.ack(Default::default())).await?;
        }
        link.state.succeeded(Job::Inbound);
    }
    Ok(())
}

/// AMQP 1.0.
pub async fn run_amqp1(link: &Link) -> Result<(), Fault> {
    let (mut inbox, mut outlet) = (Inbox::open(link).await?, Outlet::new(link));
    while let Some(next) = link.state.stop.run_until_cancelled(tokio::time::timeout(QUIET, inbox.next())).await {
        if let Ok(next) = next {
            let (delivery, content) = match next? {
                Next::Message(delivery, content) => (delivery, content),
                Next::Stuck(cause) => {
                    let reason = format!("the next message {cause}, and holds up the queue; move it at the broker");
                    report_kept(link, &format!("in the queue {}", link.declaration.queue), &reason).await?;
                    return Err(Fault::Broker(reason));
                }
            };
            match content {
                Content::Bytes { body, returns } => {
                    take(link, &mut outlet, body, returns.into(), || inbox.is_connected()).await?;
                    inbox.accept(delivery).await?;
                }
                Content::Other(body) => {
                    let id = id_of(format!("{body:?}").as_bytes());
                    Outbox::open(link, &rejected_queue(link)).await?.send_body(&id, None, *body).await?;
                    report(link, &id, "its body is neither data nor a string").await?;
                    inbox.accept(delivery).await?;
                }
            }
        }
        link.state.succeeded(Job::Inbound);
    }
    Ok(())
}

/// Processes a message that the broker has taken back `returns` times. After success it may be acknowledged.
async fn take(
    link: &Link,
    outlet: &mut Outlet<'_>,
    body: Bytes,
    returns: i64,
    is_connected: impl Fn() -> bool,
) -> Result<(), Fault> {
    if returns >= RETURNS_BEFORE_COPY
        && let Err(fault) = keep_copy(link, &body).await
    {
        tracing::warn!(interface = link.state.name, %fault, "the broker may soon drop a message");
    }
    let mut step = Step::Process;
    // Retried here: a broker may drop a message that is returned to it too often.
    while let Err(fault) = process_from_step(link, outlet, &body, &mut step).await {
        if !is_connected() {
            return Err(fault);
        }
        link.back_off(Job::Inbound, fault).await?;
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
            Step::Process if body.len() > link.format.bytes_max() => Step::StoreRejected(too_large(link)),
            Step::Process => {
                let _memory = link.gateway.memory.acquire_many(body.len() as u32).await;
                let Some(reason) = process(link, outlet, body.clone()).await? else { return Ok(()) };
                Step::StoreRejected(reason)
            }
            Step::StoreRejected(reason) => {
                store_rejected(link, body).await?;
                Step::Report(reason.clone())
            }
            Step::Report(reason) => return report(link, &id_of(body), reason).await,
        };
    }
}

fn rejected_queue(link: &Link) -> String {
    format!("{}.rejected", link.declaration.queue)
}

/// Stores a message in the queue of rejected ones. It uses its own connection, because a refusal closes the connection,
/// and closing the consumer's would requeue the message again.
async fn store_rejected(link: &Link, body: &[u8]) -> Result<(), Fault> {
    if link.transport == Carriage::Amqp1 {
        return Outbox::open(link, &rejected_queue(link)).await?.send(&id_of(body), None, body).await;
    }
    let properties = BasicProperties::default().with_message_id(short(&id_of(body))?);
    Broker::connect(link).await?.store(&rejected_queue(link), properties, body).await
}

async fn report(link: &Link, id: &str, reason: &str) -> Result<(), Fault> {
    report_kept(link, &format!("as message {id} in the queue {}", rejected_queue(link)), reason).await
}

async fn keep_copy(link: &Link, body: &[u8]) -> Result<(), Fault> {
    store_rejected(link, body).await?;
    report(link, &id_of(body), "it is near the broker's delivery limit; this is a copy, and processing goes on").await
}
