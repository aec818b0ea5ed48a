//! Tests of complete nodes in one process, through their API. They share one binary, since linking dominates the build
//! time.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a failed expectation is the result of a test")]

mod ailments;
mod audit;
mod audit_leader;
mod audit_regions;
mod batch;
mod budgets;
mod cases;
mod clocks;
mod cluster;
mod damage;
mod entities;
mod error_codes;
mod federation;
mod feeds;
mod imports;
mod interfaces;
mod licences;
mod life;
mod lookout_edits;
mod lookouts;
mod lost_disks;
mod manifests;
mod misuse;
mod misuse_queue;
mod one_person;
mod passkeys;
mod people;
mod persons;
mod pipes;
mod power_loss;
mod promotion;
mod quorum_waits;
mod reports;
mod resets;
mod roots;
mod self_test;
mod services;
mod shards;
mod shown;
mod signed;
mod stolen_disk;
mod subjects;
mod time;
mod trust;
mod verdict;
mod visibility;

/// The same allocator as in the node's binary.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
