//! A connection to an AMQP 0-9-1 broker: over TLS, or in plain text on loopback.

use std::io;
use std::net::IpAddr;
use std::time::Duration;

use channel::Web;
use lapin::options::{BasicPublishOptions, QueueDeclareOptions};
use lapin::tcp::{AsyncTcpStream, RustlsConnector};
use lapin::types::ShortString;
use lapin::uri::{AMQPScheme, AMQPUri, AMQPUserInfo};
use lapin::{BasicProperties, Channel, Confirmation, Connection, Consumer};

use crate::fault::Fault;
use crate::link::Link;

const TIMEOUT: Duration = Duration::from_secs(30);
const HEARTBEAT_SECONDS: u16 = 15;
const PERSISTENT: u8 = 2;

/// A connection to a broker. Dropping it closes the connection, and the broker requeues unacknowledged messages.
pub struct Broker {
    channel: Channel,
    _connection: Connection,
}

impl Broker {
    pub async fn connect(link: &Link) -> Result<Self, Fault> {
        let uri = uri(&link.declaration.address, link.secrets.login.clone())?;
        // The library's own connector fails without system CAs.
        let tls = (uri.scheme == AMQPScheme::AMQPS).then(|| Web::trusting(link.authorities()).tls_config());
        let tls = tls.transpose().map_err(|error| Fault::Broker(error.to_string()))?.map(RustlsConnector::from);
        let connecting = Connection::connector(
            uri,
            lapin::runtime::default_runtime()?,
            async move |uri, runtime| {
                let host = uri.authority.host.trim_matches(['[', ']']);
                let open = async {
                    let address = runtime.to_socket_addrs((host.to_string(), uri.authority.port));
                    let stream = AsyncTcpStream::connect(&runtime, address).await?;
                    match &tls {
                        Some(tls) => stream.into_rustls(tls, host).await,
                        None => Ok(stream),
                    }
                };
                Ok(tokio::time::timeout(TIMEOUT, open).await.map_err(io::Error::from)??)
            },
            Default::default(),
        );
        let connection = in_time(connecting).await?;
        let channel = in_time(connection.create_channel()).await?;
        in_time(channel.confirm_select(Default::default())).await?;
        Ok(Self { channel, _connection: connection })
    }

    pub fn is_connected(&self) -> bool {
        self.channel.status().connected()
    }

    /// Delivers one message at a time, which keeps their order and bounds memory.
    pub async fn consume(&self, queue: &str) -> Result<Consumer, Fault> {
        in_time(self.channel.basic_qos(1, Default::default())).await?;
        in_time(self.channel.basic_consume(short(queue)?, "".into(), Default::default(), Default::default())).await
    }

    /// Puts a message into a queue, which is created if it does not exist.
    pub async fn store(&self, queue: &str, properties: BasicProperties, body: &[u8]) -> Result<(), Fault> {
        // Try publishing first, because declaring an existing queue fails unless its type and arguments match.
        if self.offer("", queue, properties.clone(), body).await? {
            return Ok(());
        }
        let durable = QueueDeclareOptions { durable: true, ..Default::default() };
        in_time(self.channel.queue_declare(short(queue)?, durable, Default::default())).await?;
        self.publish("", queue, properties, body).await
    }

    /// Publishes a message, and returns once the broker confirms that it reached a queue.
    pub async fn publish(
        &self,
        exchange: &str,
        key: &str,
        properties: BasicProperties,
        body: &[u8],
    ) -> Result<(), Fault> {
        match self.offer(exchange, key, properties, body).await? {
            true => Ok(()),
            false => Err(Fault::Broker(format!("no queue is bound to the routing key `{key}`"))),
        }
    }

    /// Returns whether the message reached a queue.
    async fn offer(&self, exchange: &str, key: &str, properties: BasicProperties, body: &[u8]) -> Result<bool, Fault> {
        let mandatory = BasicPublishOptions { mandatory: true, ..Default::default() };
        let properties = properties.with_delivery_mode(PERSISTENT);
        let sent =
            in_time(self.channel.basic_publish(short(exchange)?, short(key)?, mandatory, body, properties)).await?;
        match in_time(sent).await? {
            Confirmation::Ack(returned) => Ok(returned.is_none()),
            _ => Err(Fault::Broker("the message was not confirmed".into())),
        }
    }
}

pub async fn in_time<T>(call: impl Future<Output = lapin::Result<T>>) -> Result<T, Fault> {
    Ok(tokio::time::timeout(TIMEOUT, call).await.map_err(|_| Fault::Broker("no answer in time".into()))??)
}

pub fn short(name: &str) -> Result<ShortString, Fault> {
    ShortString::try_new(name).map_err(|_| Fault::Setup("an AMQP name is longer than 255 bytes"))
}

/// Checks a broker's address, and adds the login.
pub fn uri(address: &str, login: Option<(String, String)>) -> Result<AMQPUri, Fault> {
    let is_safe = |uri: &AMQPUri| {
        let host = uri.authority.host.trim_matches(['[', ']']);
        uri.scheme == AMQPScheme::AMQPS || host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    };
    let rule = "the address must be amqps://HOST[:PORT][/VHOST], or amqp:// with a loopback host";
    let mut uri = address.parse().ok().filter(is_safe).ok_or(Fault::Setup(rule))?;
    let (username, password) = login.ok_or(Fault::Setup("the secret NAME.amqp, with USER:PASSWORD, is missing"))?;
    uri.authority.userinfo = AMQPUserInfo { username, password };
    uri.query.heartbeat.get_or_insert(HEARTBEAT_SECONDS);
    if uri.vhost.is_empty() {
        uri.vhost = "/".into();
    }
    Ok(uri)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_needs_a_login_and_beyond_loopback_tls() {
        let vhost = |address| uri(address, Some(("user".into(), "password".into()))).ok().map(|uri| uri.vhost);
        assert_eq!(vhost("amqps://broker.invalid/border").as_deref(), Some("border"));
        assert_eq!(vhost("amqp://[::1]:1/").as_deref(), Some("/"));
        assert_eq!(vhost("amqp://broker.invalid"), None);
        assert!(uri("amqps://broker.invalid", None).is_err());
    }
}
