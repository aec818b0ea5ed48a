//! The work of the phase `users`, at the usual rate limits, with all `--accounts` signed in.

use std::time::{Duration, Instant};

use super::Build;
use super::figures::Quantity::{Cores, Failed, OthersFailed, P50Ms, P99Ms};
use super::inspections::{border_of, load_border};
use super::lists::Lists;
use crate::error::BenchError;
use crate::growth::{leaders, restore_leaders};
use crate::output::{by_code, measuring, note};
use crate::phases::users::sessions::SignIns;
use crate::phases::users::shift::{self, Calls, DISPOSITION, INSPECTION, Shift};
use crate::phases::users::{Roster, accounts};
use crate::prepared::Recipe;
use crate::settle::{rest, settle};
use crate::work::Supply;

pub(super) async fn measure(build: &mut Build<'_>, lists: &mut Lists<'_>, supply: &Supply) -> Result<(), BenchError> {
    let (args, active) = (build.args, build.args.users.active.min(build.args.accounts));
    let roster = Roster { accounts: args.accounts, active, ports: 1 };
    let contents = format!("{active} of {} users, list {}, {}", args.accounts, args.people, border_of(args));
    let recipe = Recipe::new("users", contents);
    let (cluster, readable) = match build.store.resume::<Vec<String>>(&recipe).await? {
        Some(resumed) => resumed,
        None => {
            let cluster = build.store.start(&recipe).await?;
            lists.of(args.people)?.import(&cluster).await?.require_created(args.people)?;
            let readable = shift::create_readable(&cluster, supply).await?;
            accounts::create(&cluster, roster).await?;
            load_border(&cluster, args).await?;
            let leaders_before = leaders(&cluster).await?;
            let cluster = cluster.with_usual_rates().await?;
            restore_leaders(&cluster, &leaders_before).await?;
            build.store.keep(&recipe, &cluster, &readable).await?;
            (cluster, readable)
        }
    };
    settle(&cluster).await?;
    let (work, day) = (format!("users-{active}"), Shift::new(args.small_border(), readable, supply));
    let sign_ins = SignIns::new(&cluster, roster)?;
    let oldest = sign_ins.sign_in_idle().await?;
    let users = sign_ins.sign_in_active(shift::purpose).await?;
    rest(&cluster).await?;
    tokio::time::sleep(Duration::from_secs(args.warm_up)).await;

    let (window, begun, before) = (measuring(&build.named(&work)), Instant::now(), cluster.cpu_seconds()?);
    let calls = day.work(&users, shift::schedule(args.seed, active, args.users.period, args.seconds)).await?;
    let cores = (cluster.cpu_seconds()? - before) / begun.elapsed().as_secs_f64();
    drop(window);
    if let Some(oldest) = oldest
        && !oldest.who_am_i().await.is_ok_and(|it| it.lacks.is_empty())
    {
        return Err(BenchError::Cluster("the first sessions ended before the measurement did".into()));
    }
    for kind in calls.iter().filter(|kind| kind.errors() > 0) {
        note(format!("{} failed: {}", kind.name, by_code(&kind.failed)));
    }
    let (lanes, other_calls): (Vec<&Calls>, Vec<&Calls>) =
        calls.iter().partition(|kind| [INSPECTION, DISPOSITION].contains(&kind.name));
    let errors = |kinds: &[&Calls]| kinds.iter().map(|kind| kind.errors()).sum::<u64>() as f64;
    build.record(&work, [(Cores, cores), (Failed, errors(&lanes)), (OthersFailed, errors(&other_calls))])?;
    for kind in &calls {
        let name = if kind.name == INSPECTION { work.clone() } else { format!("{work}, {}", kind.name) };
        build.record(&name, [(P50Ms, kind.latency_ms.p50), (P99Ms, kind.latency_ms.p99)])?;
    }
    Ok(())
}
