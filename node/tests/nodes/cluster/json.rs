//! Calls of the API that are written as JSON.

use std::sync::LazyLock;

use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, SerializeOptions};
use proto::rpc::{Bytes, RawCodec};
use serde_json::Value;
use tonic::transport::Channel;

use super::Cluster;
use super::people::Person;

pub static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| DescriptorPool::decode(proto::v1::DESCRIPTORS).unwrap());

/// The calls that read their node's own copies, which may follow a write by a moment.
const LOCAL_READS: [&str; 4] = ["Primary/Inspect", "Primary/Examine", "Screening/Screen", "Entities/Screen"];

impl Cluster {
    /// A call to one node by a user of CBP without a session.
    pub fn call_at(&self, node: usize, user: &str, call: &str, request: Value) -> Result<Value, String> {
        let channel = self.run(node, async |channel| channel);
        self.call_json(channel.clone(), &Person::new(&channel, user), call, request)
    }

    /// Calls `Service/Method`, with a new request id unless it has one. An error is its code and its text. In a
    /// cluster without faults, a screening or an inspection sees all earlier writes.
    pub fn call_json(&self, channel: Channel, who: &Person, call: &str, mut request: Value) -> Result<Value, String> {
        // A linearizable query must see them without help.
        if LOCAL_READS.contains(&call) && request["freshness"] != "linearizable" {
            self.await_copies();
        }
        let (service, method) = call.split_once('/').unwrap();
        let service = POOL.get_service_by_name(&format!("portcullis.v1.{service}")).unwrap();
        let method = service.methods().find(|it| it.name() == method).unwrap();
        if method.input().get_field_by_name("request_id").is_some() && request.get("request_id").is_none() {
            request["request_id"] = self.clock(1).new_id().into();
        }
        let request = Bytes::from(DynamicMessage::deserialize(method.input(), request).unwrap().encode_to_vec());
        let answer = self.runtime.block_on(async {
            let mut client = tonic::client::Grpc::new(channel);
            client.ready().await.unwrap();
            client.unary(who.request(request), format!("/portcullis.v1.{call}").parse().unwrap(), RawCodec).await
        });
        let answer = answer.map_err(|it| format!("{:?} {}", it.metadata().get(proto::metadata::CODE), it.message()))?;
        let options = SerializeOptions::new()
            .use_proto_field_name(true)
            .skip_default_fields(false)
            .stringify_64_bit_integers(false);
        let answer = DynamicMessage::decode(method.output(), answer.into_inner()).unwrap();
        Ok(answer.serialize_with_options(serde_json::value::Serializer, &options).unwrap())
    }
}
