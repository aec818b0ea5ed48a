//! Root keys, data keys, and the encryption and tokens made with them.

pub mod body;
pub mod data_key;
pub mod retired;
pub mod root_key;
pub mod root_register;
pub mod seal;
mod token_keys;
