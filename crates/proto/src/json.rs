//! Implements serde for the public messages. The JSON is that of the REST API, except that 64-bit integers are numbers.

use std::sync::LazyLock;

use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

use crate::v1;

static POOL: LazyLock<Option<DescriptorPool>> = LazyLock::new(|| DescriptorPool::decode(v1::DESCRIPTORS).ok());

const OPTIONS: SerializeOptions =
    SerializeOptions::new().use_proto_field_name(true).skip_default_fields(false).stringify_64_bit_integers(false);

fn descriptor(name: &str) -> Result<MessageDescriptor, String> {
    POOL.as_ref().and_then(|pool| pool.get_message_by_name(name)).ok_or_else(|| format!("unknown message {name}"))
}

fn serialize<S: Serializer>(name: &str, encoded: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    let descriptor = descriptor(name).map_err(ser::Error::custom)?;
    let message = DynamicMessage::decode(descriptor, encoded).map_err(ser::Error::custom)?;
    message.serialize_with_options(serializer, &OPTIONS)
}

/// Returns the message's encoding.
fn deserialize<'de, D: Deserializer<'de>>(name: &str, deserializer: D) -> Result<Vec<u8>, D::Error> {
    let descriptor = descriptor(name).map_err(de::Error::custom)?;
    Ok(DynamicMessage::deserialize(descriptor, deserializer)?.encode_to_vec())
}

macro_rules! json {
    ($message:ty, $name:literal) => {
        impl Serialize for $message {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serialize($name, &self.encode_to_vec(), serializer)
            }
        }

        impl<'de> Deserialize<'de> for $message {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Self::decode(deserialize($name, deserializer)?.as_slice()).map_err(de::Error::custom)
            }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/json.rs"));
