//! Takes a partner's messages from an AMQP queue, and acknowledges each only when it is safe elsewhere.

use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use lapin::BasicProperties;

use super::{MESSAGE_BYTES_MAX, TOO_LARGE, process, report_kept};
use crate::amqp::{Broker, in_time, short};
use crate::fault::Fault;
use crate::link::{Link, id_of};
use crate::outbound::Outlet;
use crate::state::Job;

/// An empty queue counts as a recovery after this long. Connecting alone does not: its first message may keep failing.
const QUIET: Duration = Duration::from_secs(2);

pub async fn run(link: &Link) -> Result<(), Fault> {
    let broker = Broker::connect(&link.declaration.address, &link.secrets).await?;
    let (mut messages, mut outlet) = (broker.consume(&link.declaration.queue).await?, Outlet::new(link));
    while let Some(next) = link.state.stop.run_until_cancelled(tokio::time::timeout(QUIET, messages.next())).await {
        if let Ok(next) = next {
            let message = next.ok_or_else(|| Fault::Broker("the queue or the connection is gone".into()))??;
            let body = Bytes::from(message.data);
            // Retried here: a broker may drop a message that is returned to it too often.
            while let Err(fault) = take(link, &broker, &mut outlet, &body).await {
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

async fn take(link: &Link, broker: &Broker, outlet: &mut Outlet<'_>, body: &Bytes) -> Result<(), Fault> {
    let not_kept = if body.len() > MESSAGE_BYTES_MAX {
        Some(TOO_LARGE.into())
    } else {
        let _memory = link.gateway.memory.acquire_many(body.len() as u32).await;
        process(link, outlet, body.clone()).await?
    };
    let Some(reason) = not_kept else { return Ok(()) };
    let (queue, id) = (format!("{}.rejected", link.declaration.queue), id_of(body));
    report_kept(link, &format!("as message {id} in the queue {queue}"), &reason).await?;
    broker.declare(&queue).await?;
    broker.publish("", &queue, BasicProperties::default().with_message_id(short(&id)?), body).await
}
