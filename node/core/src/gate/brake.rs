//! Throttles the connections of a certificate that ignores retry-after, since refusals also cost CPU. Those connections
//! are read more slowly, so the backlog stays in the client's buffers.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use model::access::admission::Debts;
use prometheus::IntCounter;
use proto::transport::{Remote, Stream};
use tokio::io::{AsyncRead, ReadBuf, ReadHalf};
use tokio::time::{Instant, Sleep};

use super::admission::{lock, nanos};

/// Bytes read between pauses: a request or two, so that a backlog never arrives at once.
const READ_CHUNK_BYTES: usize = 128;

/// The throttles of all certificates. Clones share state.
#[derive(Clone)]
pub struct Brakes {
    began: Instant,
    debts: Arc<Mutex<Debts<[u8; 32]>>>,
    pauses: IntCounter,
}

impl Brakes {
    pub(super) fn new(pauses: IntCounter) -> Self {
        Self { began: Instant::now(), debts: Arc::default(), pauses }
    }

    /// Counts a request that was refused before authorisation.
    pub(super) fn refused(&self, remote: Option<&Remote>) {
        if let Some(certificate) = remote.and_then(|remote| remote.certificate.as_ref()) {
            lock(&self.debts).refused(&certificate.fingerprint, nanos(self.began.elapsed()));
        }
    }

    /// Wraps a connection in the throttle of its certificate, if it has one.
    pub fn on(&self, stream: Box<dyn Stream>, remote: &Remote) -> Box<dyn Stream> {
        let Some(certificate) = &remote.certificate else { return stream };
        let (stream, writer) = tokio::io::split(stream);
        let read = Braked { stream, brakes: self.clone(), certificate: certificate.fingerprint, pause: None };
        Box::new(tokio::io::join(read, writer))
    }

    fn pause(&self, certificate: &[u8; 32]) -> Duration {
        Duration::from_nanos(lock(&self.debts).pause(certificate, nanos(self.began.elapsed())))
    }
}

struct Braked {
    stream: ReadHalf<Box<dyn Stream>>,
    brakes: Brakes,
    certificate: [u8; 32],
    pause: Option<Pin<Box<Sleep>>>,
}

impl AsyncRead for Braked {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if let Some(pause) = &mut self.pause {
            ready!(pause.as_mut().poll(cx));
            self.pause = None;
        }
        let pause = self.brakes.pause(&self.certificate);
        if pause.is_zero() {
            return Pin::new(&mut self.stream).poll_read(cx, buffer);
        }
        let mut chunk = ReadBuf::new(buffer.initialize_unfilled_to(buffer.remaining().min(READ_CHUNK_BYTES)));
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut chunk))?;
        let read = chunk.filled().len();
        buffer.advance(read);
        self.brakes.pauses.inc();
        self.pause = Some(Box::pin(tokio::time::sleep(pause * read as u32 / READ_CHUNK_BYTES as u32)));
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use model::base::time::UnixMillis;
    use proto::transport::Certificate;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    fn holder(of: u8) -> Remote {
        let certificate =
            Certificate { names: Vec::new(), fingerprint: [of; 32], not_after: UnixMillis(0), policies: Vec::new() };
        Remote { address: "test".into(), certificate: Some(Arc::new(certificate)) }
    }

    #[tokio::test]
    async fn t07_a_flooding_client_is_throttled_across_connections_without_data_loss() {
        let brakes = Brakes::new(IntCounter::new("pauses", "Pauses.").expect("a name"));
        (0..2_000).for_each(|_| brakes.refused(Some(&holder(1))));
        let sent: Vec<u8> = (0..200).collect();
        for (who, first_read_bytes, at_least) in
            [(1, READ_CHUNK_BYTES, Duration::from_millis(100)), (2, sent.len(), Duration::ZERO)]
        {
            let (mut client, server) = tokio::io::duplex(1_024);
            client.write_all(&sent).await.expect("has room");
            let (mut server, mut read, begun) = (brakes.on(Box::new(server), &holder(who)), [0; 200], Instant::now());
            assert_eq!(server.read(&mut read).await.expect("reads"), first_read_bytes);
            server.read_exact(&mut read[first_read_bytes..]).await.expect("reads");
            assert!(read[..] == sent && begun.elapsed() >= at_least);
        }
    }
}
