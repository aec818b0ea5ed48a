//! The transport between HTTP and the services. It decodes requests and can encode only released answers. All unary
//! calls share one instance.

use std::marker::PhantomData;

use bytes::{Buf, BufMut};
use futures_util::Stream;
use futures_util::future::BoxFuture;
use model::base::limits::MESSAGE_BYTES_MAX;
use prost::Message;
use proto::rpc::{Bytes, RawCodec};
use tonic::body::Body;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http;
use tonic::server::Grpc;
use tonic::{Request, Response, Status, Streaming};
use tower::service_fn;

use crate::audit::Released;

/// Serves one kind of call with the services `A`.
pub type Route<A> = fn(A, http::Request<Body>) -> Reply;
type Reply = BoxFuture<'static, http::Response<Body>>;
type Handled<'a, T> = BoxFuture<'a, Result<Response<T>, Status>>;

/// The bytes of a released answer.
pub struct Encoded(Bytes);

fn bounded<C: Codec>(codec: C) -> Grpc<C> {
    Grpc::new(codec).max_decoding_message_size(MESSAGE_BYTES_MAX).max_encoding_message_size(MESSAGE_BYTES_MAX)
}

/// Serves a call of one request and one answer.
pub fn unary<A: Send + Sync + 'static>(
    api: A,
    request: http::Request<Body>,
    handler: fn(&A, Request<Bytes>) -> Handled<'_, Encoded>,
) -> Reply {
    Box::pin(async move {
        let api = &api;
        let handle = |request| async move { Ok::<_, Status>(handler(api, request).await?.map(|Encoded(bytes)| bytes)) };
        bounded(RawCodec).unary(service_fn(handle), request).await
    })
}

/// Decodes a request for its handler and encodes the answer.
pub fn typed<'a, Q: Message + Default, T: Message + 'a>(
    request: Request<Bytes>,
    handler: impl FnOnce(Request<Q>) -> Handled<'a, Released<T>>,
) -> Handled<'a, Encoded> {
    let (metadata, extensions, bytes) = request.into_parts();
    match Q::decode(&*bytes) {
        Ok(message) => encoded(handler(Request::from_parts(metadata, extensions, message))),
        Err(error) => undecodable(&error),
    }
}

fn encoded<'a, T: Message + 'a>(answer: Handled<'a, Released<T>>) -> Handled<'a, Encoded> {
    Box::pin(async { Ok(answer.await?.map(|answer| Encoded(answer.into_body().encode_to_vec().into()))) })
}

fn undecodable(error: &prost::DecodeError) -> Handled<'static, Encoded> {
    Box::pin(std::future::ready(Err(Status::invalid_argument(error.to_string()))))
}

/// Serves a call that streams in both directions.
pub fn streaming<A, Q, T, S>(
    api: A,
    request: http::Request<Body>,
    handler: fn(&A, Request<Streaming<Q>>) -> Handled<'_, S>,
) -> Reply
where
    A: Clone + Send + Sync + 'static,
    Q: Message + Default + 'static,
    T: Message + 'static,
    S: Stream<Item = Result<Released<T>, Status>> + Send + 'static,
{
    let service = service_fn(move |request| {
        let api = api.clone();
        async move { handler(&api, request).await }
    });
    Box::pin(async move { bounded(ReleasedCodec::<T, Q>::default()).streaming(service, request).await })
}

/// Answers a call that this release does not have.
pub fn unknown<A>(_: A, _: http::Request<Body>) -> Reply {
    Box::pin(std::future::ready(Status::unimplemented("").into_http()))
}

/// A protobuf codec that encodes only released answers.
#[derive(Debug, Clone)]
pub struct ReleasedCodec<M, D>(PhantomData<(M, D)>);

impl<M, D> Default for ReleasedCodec<M, D> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<M: Message + 'static, D: Message + Default + 'static> Codec for ReleasedCodec<M, D> {
    type Encode = Released<M>;
    type Decode = D;
    type Encoder = ReleasedEncoder<M>;
    type Decoder = RequestDecoder<D>;

    fn encoder(&mut self) -> Self::Encoder {
        ReleasedEncoder(PhantomData)
    }

    fn decoder(&mut self) -> Self::Decoder {
        RequestDecoder(PhantomData)
    }
}

/// Encodes released answers.
pub struct ReleasedEncoder<M>(PhantomData<M>);

impl<M: Message> Encoder for ReleasedEncoder<M> {
    type Item = Released<M>;
    type Error = Status;

    fn encode(&mut self, item: Released<M>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&item.into_body().encode_to_vec());
        Ok(())
    }
}

/// Decodes requests.
pub struct RequestDecoder<D>(PhantomData<D>);

impl<D: Message + Default> Decoder for RequestDecoder<D> {
    type Item = D;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<D>, Status> {
        D::decode(&*buffer.copy_to_bytes(buffer.remaining()))
            .map(Some)
            .map_err(|error| Status::invalid_argument(error.to_string()))
    }
}
