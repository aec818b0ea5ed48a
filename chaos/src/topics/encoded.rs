//! Calls for which the client has no typed method.

use client::rpc::Rpc;
use client::{Client, ClientError};
use model::base::ids::RequestId;
use prost::Message;

/// `write` is the request id in the message, if the call changes something.
pub(super) async fn send<M: Message, R: Message + Default>(
    client: &Client,
    rpc: Rpc<M, R>,
    message: M,
    write: Option<RequestId>,
) -> Result<R, ClientError> {
    let bytes = client.call_encoded(rpc.path, message.encode_to_vec().into(), write, None).await?;
    Ok(R::decode(bytes.as_slice()).unwrap_or_default())
}
