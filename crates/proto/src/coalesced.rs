//! Sends an HTTP/2 DATA frame in one write with the frame that follows it, usually the trailers of a call.
//!
//! `h2` does not copy a payload of 256 bytes or more. It writes it as a further slice and flushes before it takes the
//! next frame, which costs most calls a second TLS record, system call and wake-up of the receiver. `h2` then always
//! flushes again before it waits, so the first flush can be skipped. If a release of `h2` dropped that second flush,
//! every streaming call in the tests would stall.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// What a client of HTTP/2 sends first.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The maximum number of bytes held back: the plaintext of one TLS record.
const HELD_BYTES_MAX: usize = 16 * 1024;
/// Room for the trailers.
const SPARE_BYTES: usize = 64;

pub(crate) struct Coalesced<S> {
    stream: S,
    /// The unread part of the preface. None if the connection carries another protocol; nothing is held back then.
    preface: Option<&'static [u8]>,
    held: Vec<u8>,
    skips_flush: bool,
}

impl<S> Coalesced<S> {
    /// A connection over which this side speaks HTTP/2.
    pub fn of_client(stream: S) -> Self {
        Self { preface: Some(&[]), ..Self::of_server(stream) }
    }

    /// A connection whose client chooses the protocol.
    pub fn of_server(stream: S) -> Self {
        Self { stream, preface: Some(PREFACE), held: Vec::new(), skips_flush: false }
    }
}

impl<S: AsyncWrite + Unpin> Coalesced<S> {
    /// Keeps a write that carries a payload or follows one, if it fits, and returns its length.
    fn hold(&mut self, slices: &[IoSlice<'_>]) -> Option<usize> {
        let has_payload = slices.len() > 1 && self.preface.is_some_and(<[u8]>::is_empty);
        let bytes: usize = slices.iter().map(|slice| slice.len()).sum();
        let is_held = (has_payload || !self.held.is_empty()) && self.held.len() + bytes <= HELD_BYTES_MAX;
        self.skips_flush = is_held && has_payload;
        is_held.then(|| {
            self.held.reserve(if has_payload { bytes + SPARE_BYTES } else { bytes });
            slices.iter().for_each(|slice| self.held.extend_from_slice(slice));
            bytes
        })
    }

    fn poll_held(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.held.is_empty() {
            match ready!(Pin::new(&mut self.stream).poll_write(cx, &self.held))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                // An idle connection keeps no buffer.
                written => self.held = self.held.split_off(written),
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Coalesced<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        let read = &buffer.filled()[before..];
        self.preface = self.preface.and_then(|rest| rest.strip_prefix(&read[..read.len().min(rest.len())]));
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Coalesced<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if let Some(held) = self.hold(&[IoSlice::new(bytes)]) {
            return Poll::Ready(Ok(held));
        }
        ready!(self.poll_held(cx))?;
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if let Some(held) = self.hold(slices) {
            return Poll::Ready(Ok(held));
        }
        ready!(self.poll_held(cx))?;
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.skips_flush) {
            return Poll::Ready(Ok(()));
        }
        ready!(self.poll_held(cx))?;
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_held(cx))?;
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// The bytes that have left after a flushed write of two slices, after a flushed write of one, and after shutdown.
    async fn sent(request: &'static [u8], payload: &[u8]) -> [usize; 3] {
        let mut stream = Coalesced::of_server(tokio::io::join(request, Vec::<u8>::new()));
        while stream.read(&mut [0; 5]).await.expect("reads") > 0 {}
        let (frame, mut sent) = ([IoSlice::new(b"head"), IoSlice::new(payload)], [0; 3]);
        assert_eq!(stream.write_vectored(&frame).await.expect("writes"), 4 + payload.len());
        stream.flush().await.expect("flushes");
        sent[0] = stream.stream.writer().len();
        stream.write_all(b"end").await.expect("writes");
        stream.flush().await.expect("flushes");
        sent[1] = stream.stream.writer().len();
        assert_eq!(stream.write_vectored(&frame).await.expect("writes"), 4 + payload.len());
        stream.shutdown().await.expect("ends");
        sent[2] = stream.stream.writer().len();
        assert_eq!(*stream.stream.writer(), [&b"head"[..], payload, b"end", b"head", payload].concat());
        sent
    }

    #[tokio::test]
    async fn only_a_small_payload_of_http_2_waits_for_the_next_frame() {
        assert_eq!(sent(PREFACE, b"data").await, [0, 11, 19]);
        assert_eq!(sent(b"PRI * HTTP/1.1\r\nHost: node\r\n\r\n", b"data").await, [8, 11, 19]);
        assert_eq!(sent(PREFACE, &[7; HELD_BYTES_MAX]).await[0], 4 + HELD_BYTES_MAX);
    }
}
