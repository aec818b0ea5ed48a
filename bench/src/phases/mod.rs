//! The phases other than load, a file each.

pub mod audit;
pub mod chips;
pub mod day;
pub mod etcd;
pub mod failover;
pub mod flood;
pub mod gate;
pub mod idle;
pub mod import;
pub mod lane;
pub mod manifest;
pub mod memory;
pub mod names;
pub mod national;
pub mod overload;
pub mod people;
pub mod purge;
pub mod scale;
pub mod self_test;
pub mod sign_on;
pub mod slots;
pub mod targets;
pub mod timing;
pub mod users;
