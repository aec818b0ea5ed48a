//! Management reports over a month of crossings at 60 ports, on RocksDB. `bench/run reports` runs it with a million
//! crossings and shows the times.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use model::cluster::level::Level;
use model::records::case::secondary::Secondary;
use model::records::case::{Case, Details, Person};
use model::records::crossing::{Crossing, Mode};
use model::records::record::{Draft, RecordKind};
use portcullis_node::env::{Env, Tcp};
use raft::storage::MEMORY_DEFAULT_MIB;

use super::bulk::{crossing, draft, new_draft};
use super::site::{CHIEF, OFFICER, Site, time};
use crate::cluster::{free_address, keyring, until};

const BATCH: u64 = 100;
const MONTH_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

/// A hundred crossings, of which two are referrals with an inspection.
fn batch(site: &Site, number: u64) -> Vec<Draft> {
    let (ring, mut ids, mut drafts) = (keyring(), site.ids(), Vec::new());
    for index in 0..BATCH {
        let disposition = match index {
            0 | 1 => "referred",
            2 => "refused",
            3..33 => "departed",
            _ => "admitted",
        };
        let (id, mode) = (ids.next().unwrap(), Mode::ALL[(number / 60 % 3) as usize]);
        let body = Crossing { mode, ..crossing(id, &(1_000 + (number + index) % 60).to_string(), disposition) };
        drafts.push(new_draft(&ring, id, &body));
        if disposition == "referred" {
            let (case_id, port, people) = (ids.next().unwrap(), body.port.clone(), vec![Person::of(&body)]);
            let case = Case::new(case_id, port, people, Details::Secondary(Secondary::new(id, body)));
            let tokens = case.keys().iter().map(|key| ring.case(key)).collect();
            drafts.push(draft(&ring, case_id, RecordKind::Secondary, &case, tokens));
        }
    }
    drafts
}

async fn time_the_lane(site: &Site, inspections: usize, when: &str) {
    let mut times = Vec::new();
    for _ in 0..inspections {
        tokio::time::sleep(Duration::from_millis(10)).await;
        let begun = Instant::now();
        assert_eq!(site.inspect(OFFICER, "Ann Lee").await.advice, "go");
        times.push(begun.elapsed());
    }
    times.sort();
    eprintln!("primary {when}: p50 {:.2?}, p99 {:.2?}", times[inspections / 2], times[inspections * 99 / 100]);
}

#[test]
fn a_month_of_crossings_is_counted_exactly_after_a_restart() {
    let crossings: u64 = std::env::var("PORTCULLIS_CROSSINGS").map_or(1_000, |it| it.parse().unwrap());
    let (batches, address) = (crossings.div_ceil(BATCH).max(1), free_address());
    let dir = tempfile::tempdir().unwrap();
    let start = |day: &str| {
        let env = Env::production((dir.path(), &[]), MEMORY_DEFAULT_MIB, Arc::new(Tcp)).unwrap();
        Site::start(env, address.clone(), Level::NEWEST, time(day))
    };
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let site = start("2026-04-01").await;
        until("the index is complete", async || site.is_tallied()).await;
        let (begun, first) = (Instant::now(), time("2026-04-01"));
        for number in 0..batches {
            site.set_time(first.after(MONTH_MS * number / batches));
            site.write(batch(&site, number)).await;
        }
        eprintln!("wrote {} crossings and {} inspections in {:.1?}", batches * BATCH, batches * 2, begun.elapsed());
        drop(site.channel);
        site.node.stop().await.unwrap();
    });
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let site = start("2026-05-01").await;
        let report = async |words: &str, expected: &[u64]| {
            let begun = Instant::now();
            let report = site.report(CHIEF, &format!("{words} last=2026-04-30")).await.unwrap();
            assert_eq!(
                report.total[..expected.len()],
                Vec::from_iter(expected.iter().map(|it| (it * batches).to_string()))
            );
            begun.elapsed()
        };
        eprintln!("traffic, first request: {:.2?}", report("traffic", &[100, 70, 30, 2]).await);
        eprintln!("traffic by day: {:.2?}", report("traffic by=day", &[100, 70, 30, 2]).await);
        eprintln!("referrals, first request: {:.2?}", report("referrals", &[2, 2, 2]).await);
        eprintln!("waits: {:.2?}", report("waits", &[2, 2]).await);

        let (inspections, is_done) = (batches.min(1_000) as usize, AtomicBool::new(false));
        time_the_lane(&site, inspections, "alone").await;
        let lane = async {
            time_the_lane(&site, inspections, "beside continuous reports").await;
            is_done.store(true, Ordering::SeqCst);
        };
        let reports = async {
            while !is_done.load(Ordering::SeqCst) {
                report("traffic", &[100]).await;
                report("referrals", &[2]).await;
            }
        };
        tokio::join!(lane, reports);
    });
}
