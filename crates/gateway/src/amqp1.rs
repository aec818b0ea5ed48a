//! Connections to an AMQP 1.0 broker: over TLS, or in plain text on loopback.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use std::{fmt, io};

use bytes::Bytes;
use channel::Web;
use fe2o3_amqp::connection::ConnectionHandle;
use fe2o3_amqp::link::delivery::DeliveryInfo;
use fe2o3_amqp::link::{CreditMode, RecvError};
use fe2o3_amqp::sasl_profile::SaslProfile;
use fe2o3_amqp::session::SessionHandle;
use fe2o3_amqp::types::definitions::SenderSettleMode;
use fe2o3_amqp::types::messaging::{
    AmqpValue, Body, Data, Header, Message, Outcome, Properties, Source, Target, TerminusDurability,
};
use fe2o3_amqp::types::primitives::{Symbol, Value};
use fe2o3_amqp::{Connection, Receiver, Sendable, Sender, Session};
use lapin::uri::{AMQPScheme, AMQPUserInfo};
use model::base::ids::to_hex;
use proto::transport::{Network, Stream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::amqp::uri;
use crate::fault::Fault;
use crate::link::Link;

const TIMEOUT: Duration = Duration::from_secs(30);
const IDLE_TIMEOUT_MS: u32 = 60_000;
/// Tells brokers that also have topics, such as IBM MQ, that an address is a queue.
const QUEUE: &str = "queue";
/// The most that is buffered. It is above every format's limit, so that most oversized messages can be set aside.
const RECEIVED_BYTES_MAX: u64 = 32 << 20;

/// Dropping it closes the connection, and the broker takes back unsettled messages.
struct Broker {
    session: SessionHandle<()>,
    connection: ConnectionHandle<()>,
}

impl Broker {
    async fn connect(link: &Link) -> Result<Self, Fault> {
        let uri = uri(&link.declaration.address, link.secrets.login.clone())?;
        let (host, web) = (uri.authority.host, Web::trusting(link.authorities()));
        let address = format!("{host}:{}", uri.authority.port);
        let stream = match uri.scheme {
            AMQPScheme::AMQPS => in_time(web.connect_https(&address)).await?,
            AMQPScheme::AMQP => in_time(web.connect(&address)).await?,
        };
        // RabbitMQ takes the virtual host from this field.
        let hostname = if uri.vhost == "/" { host } else { format!("vhost:{}", uri.vhost) };
        let AMQPUserInfo { username, password } = uri.authority.userinfo;
        // IBM MQ closes a connection when another one has the same id.
        let opening = Connection::builder()
            .container_id(unique_name(link))
            .hostname(hostname.as_str())
            .idle_time_out(IDLE_TIMEOUT_MS)
            .sasl_profile(SaslProfile::Plain { username, password })
            .open_with_stream(Socket(stream));
        let mut connection = in_time(opening).await?;
        let session = in_time(Session::begin(&mut connection)).await?;
        Ok(Self { session, connection })
    }

    fn is_connected(&self) -> bool {
        !self.connection.is_closed() && !self.session.is_ended()
    }
}

/// The content of a received message.
pub enum Content {
    /// Data sections, binary or a string. `returns` counts the earlier deliveries that failed.
    Bytes {
        body: Bytes,
        returns: u32,
    },
    Other(Box<Body<Value>>),
}

/// What a queue holds next.
pub enum Next {
    Message(DeliveryInfo, Content),
    /// Why the message cannot be received. The library does not give its bytes, so it stays with the broker.
    Stuck(String),
}

impl Content {
    fn of(message: Message<Body<Value>>) -> Self {
        let body: Vec<u8> = match message.body {
            Body::Data(sections) => sections.into_iter().flat_map(|section| section.0.into_vec()).collect(),
            Body::Value(AmqpValue(Value::Binary(bytes))) => bytes.into_vec(),
            Body::Value(AmqpValue(Value::String(text))) => text.into_bytes(),
            other => return Self::Other(Box::new(other)),
        };
        Self::Bytes { body: body.into(), returns: message.header.map_or(0, |header| header.delivery_count) }
    }
}

/// Receives from the declared queue, one message at a time, which keeps their order and bounds memory.
pub struct Inbox {
    receiver: Receiver,
    broker: Broker,
}

impl Inbox {
    pub async fn open(link: &Link) -> Result<Self, Fault> {
        let mut broker = Box::pin(Broker::connect(link)).await?;
        let source = Source::builder()
            .address(link.declaration.queue.clone())
            .durable(TerminusDurability::Configuration)
            .capabilities(vec![Symbol::from(QUEUE)])
            .build();
        let attaching = Receiver::builder()
            .name(unique_name(link))
            .source(source)
            .sender_settle_mode(SenderSettleMode::Unsettled)
            .max_message_size(RECEIVED_BYTES_MAX)
            .auto_accept(false)
            .credit_mode(CreditMode::Auto(1))
            .attach(&mut broker.session);
        let receiver = in_time(Box::pin(attaching)).await?;
        Ok(Self { receiver, broker })
    }

    pub fn is_connected(&self) -> bool {
        self.broker.is_connected()
    }

    /// Waits for a message. It may be cancelled without losing one.
    pub async fn next(&mut self) -> Result<Next, Fault> {
        match self.receiver.recv::<Body<Value>>().await {
            Ok(delivery) => {
                let (delivery, message) = delivery.into_parts();
                Ok(Next::Message(delivery, Content::of(message)))
            }
            Err(RecvError::MessageDecode(error)) => {
                // Unlike a lost connection, a release does not count as a failed delivery.
                in_time(self.receiver.release(error.info)).await?;
                Ok(Next::Stuck("is not valid AMQP 1.0".into()))
            }
            Err(RecvError::MessageSizeExceeded(_)) => {
                Ok(Next::Stuck(format!("is larger than {} MiB", RECEIVED_BYTES_MAX >> 20)))
            }
            Err(error) => Err(Fault::Broker(error.to_string())),
        }
    }

    pub async fn accept(&self, delivery: DeliveryInfo) -> Result<(), Fault> {
        in_time(self.receiver.accept(delivery)).await
    }
}

/// Sends durable messages to a queue.
pub struct Outbox {
    sender: Sender,
    broker: Broker,
}

impl Outbox {
    pub async fn open(link: &Link, address: &str) -> Result<Self, Fault> {
        let mut broker = Box::pin(Broker::connect(link)).await?;
        let target = Target::builder()
            .address(address.to_string())
            .durable(TerminusDurability::Configuration)
            .capabilities(vec![Symbol::from(QUEUE)])
            .build();
        let attaching = Sender::builder()
            .name(unique_name(link))
            .target(target)
            .sender_settle_mode(SenderSettleMode::Unsettled)
            .attach(&mut broker.session);
        let sender = in_time(Box::pin(attaching)).await?;
        Ok(Self { sender, broker })
    }

    pub fn is_connected(&self) -> bool {
        self.broker.is_connected()
    }

    /// Sends one data section, and returns once the broker has accepted it.
    pub async fn send(&mut self, id: &str, content_type: Option<&str>, body: &[u8]) -> Result<(), Fault> {
        self.send_body(id, content_type, Body::Data(vec![Data::from(body)].into())).await
    }

    pub async fn send_body(&mut self, id: &str, content_type: Option<&str>, body: Body<Value>) -> Result<(), Fault> {
        let mut properties = Properties::builder().message_id(id.to_string()).build();
        properties.content_type = content_type.map(Symbol::from);
        let header = Header::builder().durable(true).build();
        let message = Message::builder().header(header).properties(properties).body(body).build();
        let sendable = Sendable { message, message_format: 0, settled: None };
        match in_time(Box::pin(self.sender.send_ref(&sendable))).await? {
            Outcome::Accepted(_) => Ok(()),
            _ => Err(Fault::Broker("the message was not accepted; check that its queue exists and has space".into())),
        }
    }
}

fn unique_name(link: &Link) -> String {
    format!("portcullis_{}", to_hex(&link.gateway.settings.entropy.sixteen()[..8]))
}

async fn in_time<T, E: fmt::Display>(call: impl Future<Output = Result<T, E>>) -> Result<T, Fault> {
    let answer = tokio::time::timeout(TIMEOUT, call).await.map_err(|_| Fault::Broker("no answer in time".into()))?;
    answer.map_err(|error| Fault::Broker(error.to_string()))
}

/// The library takes only streams that implement `Debug`.
struct Socket(Box<dyn Stream>);

impl fmt::Debug for Socket {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Socket")
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_sections_binary_and_strings_give_their_bytes() {
        let bytes = |body: Body<Value>| match Content::of(Message::builder().body(body).build()) {
            Content::Bytes { body, .. } => Some(body.to_vec()),
            Content::Other(_) => None,
        };
        for body in [
            Body::Data(vec![Data::from(b"a".to_vec()), Data::from(b"b".to_vec())].into()),
            Body::Value(AmqpValue(Value::Binary(b"ab".to_vec().into()))),
            Body::Value(AmqpValue(Value::String("ab".into()))),
        ] {
            assert_eq!(bytes(body), Some(b"ab".to_vec()));
        }
        assert_eq!([Body::Value(AmqpValue(Value::Int(1))), Body::Empty].map(bytes), [None, None]);
    }
}
