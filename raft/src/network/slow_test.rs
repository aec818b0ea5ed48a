//! Counts the connections that a router opens to a slow or dead peer on loopback.

use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::StreamExt;
use model::base::ids::{ClusterId, Token};
use model::base::time::{Clock, UnixMillis};
use proto::peer::{self, call, reply};
use proto::transport::{Network, Stream, Tcp};
use tokio::io::AsyncReadExt;
use tokio::time::{sleep, timeout};

use super::*;
use crate::metrics::{PeerMetrics, Registry};
use crate::network::{Ground, frames};

const ROUNDS: usize = 3;
const LONG: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(1);
const STALL: Duration = Duration::from_secs(2);

struct Noon;

impl Clock for Noon {
    fn now(&self) -> UnixMillis {
        UnixMillis(1_800_000_000_000)
    }
}

/// What the peer does with a proposal. It answers other calls and pings at once.
#[derive(Clone, Copy)]
enum Trouble {
    /// Never answers it, but goes on serving the connection.
    SlowCall,
    /// Serves nothing on the connection for a while.
    Stall,
    /// Never serves the connection again, and leaves it open.
    Silence,
}

async fn answer(trouble: Trouble, call: peer::Call) -> Option<peer::Reply> {
    if matches!(call.body, Some(call::Body::Propose(_))) {
        match trouble {
            Trouble::SlowCall => return None,
            Trouble::Stall => sleep(STALL).await,
            Trouble::Silence => std::future::pending::<()>().await,
        }
    }
    Some(peer::Reply { id: call.id, body: Some(reply::Body::ReadIndex(Default::default())) })
}

async fn serve(trouble: Trouble, mut stream: Box<dyn Stream>) {
    let mut opening = [9; 2];
    stream.read_exact(&mut opening).await.expect("opens");
    let (from, to) = tokio::io::split(stream);
    let calls = frames::received::<peer::Call, _>(from).boxed();
    let replies = calls.filter_map(move |call| async move { answer(trouble, call.ok()?).await }).boxed();
    // The router may close the connection.
    drop(frames::send(to, replies).await);
}

struct Pair {
    router: Router,
    address: String,
    accepted: Arc<AtomicUsize>,
}

impl Pair {
    async fn new(trouble: Trouble) -> Self {
        let mut listener = Tcp.listen("127.0.0.1:0").await.expect("listens");
        let (address, accepted) = (listener.address().expect("an address"), Arc::new(AtomicUsize::new(0)));
        let count = accepted.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                count.fetch_add(1, Ordering::Relaxed);
                tokio::spawn(serve(trouble, stream));
            }
        });
        let metrics = PeerMetrics::new(&Registry::default()).expect("registers");
        let ground = Ground { network: Arc::new(Tcp), clock: Arc::new(Noon), metrics, start: 1 };
        let cluster = (ClusterId([1; 16]), Default::default());
        let router = Router::new(cluster, NodeId(1), Token([1; 16]), "n1:1".to_string(), ground);
        router.use_direct_pipes();
        Self { router: router.with_connect_timeout(LONG), address, accepted }
    }

    async fn call(&self, body: call::Body, deadline: Duration) -> bool {
        self.router.call_piped("query", (self.address.as_str(), None), deadline, body, |_| Some(())).await.is_ok()
    }

    /// A call that is answered, and then one that meets the peer's trouble.
    async fn round(&self) {
        assert!(self.call(call::Body::ReadIndex(Default::default()), LONG).await);
        let deadline = DEADLINE.max(self.router.link(&self.address, None).connect_allowance);
        self.call(call::Body::Propose(Default::default()), deadline).await;
    }

    fn is_slow(&self) -> bool {
        !self.router.channels().slow.patience(&self.address, Instant::now()).is_zero()
    }

    fn accepted(&self) -> usize {
        self.accepted.load(Ordering::Relaxed)
    }
}

#[tokio::test]
async fn calls_that_time_out_do_not_replace_a_connection_that_answers_pings() {
    let pair = Pair::new(Trouble::SlowCall).await;
    for _ in 0..ROUNDS {
        pair.round().await;
    }
    assert_eq!(pair.accepted(), 1);
}

#[tokio::test]
async fn a_peer_that_keeps_stalling_gets_only_one_new_connection() {
    let pair = Pair::new(Trouble::Stall).await;
    pair.round().await;
    let found_slow = async {
        while !pair.is_slow() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(LONG, found_slow).await.expect("the old connection answers");
    for _ in 1..ROUNDS {
        pair.round().await;
    }
    assert_eq!(pair.accepted(), 2);
}

#[tokio::test]
async fn each_dead_connection_is_replaced_after_one_call_times_out() {
    let pair = Pair::new(Trouble::Silence).await;
    for _ in 0..ROUNDS {
        pair.round().await;
    }
    assert_eq!((pair.accepted(), pair.is_slow()), (ROUNDS, false));
}

#[test]
fn a_peer_counts_as_slow_only_for_a_while() {
    let (mut slow, now) = (SlowPeers::default(), Instant::now());
    slow.note("n2:1".to_string(), STALL, now);
    assert_eq!([now, now + SLOW_FOR].map(|at| slow.patience("n2:1", at)), [STALL, Duration::ZERO]);
    assert_eq!(slow.patience("n3:1", now), Duration::ZERO);
}
