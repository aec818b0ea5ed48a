//! The unary calls of the public API as typed constants, such as [`lookouts::CREATE`], and a codec for encoded messages. With
//! them the transport is compiled once instead of once per call.

use std::marker::PhantomData;

pub use bytes::Bytes;
use bytes::{Buf, BufMut};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// A call that takes `M` and returns `R`.
pub struct Rpc<M, R> {
    /// The HTTP/2 path.
    pub path: &'static str,
    messages: PhantomData<fn(M) -> R>,
}

impl<M, R> Rpc<M, R> {
    const fn new(path: &'static str) -> Self {
        Self { path, messages: PhantomData }
    }
}

include!(concat!(env!("OUT_DIR"), "/rpc.rs"));

/// Passes encoded messages through unchanged.
pub struct RawCodec;

impl Codec for RawCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
