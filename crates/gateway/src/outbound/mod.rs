//! Sends messages to a partner over the declared transport.

pub mod boarding;
pub mod feed;

use std::time::Duration;

use lapin::BasicProperties;

use crate::amqp::{Broker, short};
use crate::amqp1::Outbox;
use crate::fault::Fault;
use crate::folder::Folder;
use crate::https::Endpoint;
use crate::link::Link;
use crate::wire::Carriage;

/// The pause after a read that found nothing to send.
const POLL_EVERY: Duration = Duration::from_millis(500);
const POST_TIMEOUT: Duration = Duration::from_secs(60);

/// Connects on first use, and again after a failure.
pub struct Outlet<'a> {
    link: &'a Link,
    endpoint: Option<Endpoint>,
    broker: Option<Broker>,
    outbox: Option<Box<Outbox>>,
    folder: Option<Folder>,
}

impl<'a> Outlet<'a> {
    pub fn new(link: &'a Link) -> Self {
        Self { link, endpoint: None, broker: None, outbox: None, folder: None }
    }

    /// Sends a message of `items` items, and returns once the partner's side has it.
    pub async fn send(&mut self, id: &str, body: &[u8], items: usize) -> Result<(), Fault> {
        let link = self.link;
        match link.transport {
            Carriage::Https => self.post(id, body).await?,
            Carriage::Amqp => self.publish(id, body).await?,
            Carriage::Amqp1 => self.transfer(id, body).await?,
            Carriage::Folder | Carriage::Sftp => self.drop_file(id, body).await?,
        }
        link.state.current().counts.sent += items;
        Ok(())
    }

    async fn post(&mut self, id: &str, body: &[u8]) -> Result<(), Fault> {
        let endpoint = self.endpoint.take().map_or_else(|| self.link.endpoint(), Ok)?;
        let headers = [("content-type", self.link.format.content_type()), ("idempotency-key", id)];
        let reply = endpoint.post("", &headers, body.to_vec(), POST_TIMEOUT).await?;
        self.endpoint = Some(endpoint);
        match reply.status {
            200..300 => Ok(()),
            status => Err(Fault::Status { status, retry_after: reply.retry_after }),
        }
    }

    async fn drop_file(&mut self, id: &str, body: &[u8]) -> Result<(), Fault> {
        let link = self.link;
        let folder = match self.folder.take().filter(Folder::is_open) {
            Some(folder) => folder,
            None => link.folder().await?,
        };
        let name = format!("{id}.{}", link.format.extension());
        folder.send(&name, body, link.gateway.stamp()).await?;
        self.folder = Some(folder);
        Ok(())
    }

    async fn transfer(&mut self, id: &str, body: &[u8]) -> Result<(), Fault> {
        let link = self.link;
        let mut outbox = match self.outbox.take().filter(|outbox| outbox.is_connected()) {
            Some(outbox) => outbox,
            None => Box::new(Outbox::open(link, &link.declaration.routing_key).await?),
        };
        outbox.send(id, Some(link.format.content_type()), body).await?;
        self.outbox = Some(outbox);
        Ok(())
    }

    async fn publish(&mut self, id: &str, body: &[u8]) -> Result<(), Fault> {
        let Link { declaration, format, .. } = self.link;
        let broker = match self.broker.take() {
            Some(broker) => broker,
            None => Broker::connect(self.link).await?,
        };
        let properties =
            BasicProperties::default().with_message_id(short(id)?).with_content_type(short(format.content_type())?);
        broker.publish(&declaration.exchange, &declaration.routing_key, properties, body).await?;
        self.broker = Some(broker);
        Ok(())
    }
}
