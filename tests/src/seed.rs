//! A printed seed for random choices, so that a run can be reproduced.

use model::base::time::Clock;

use crate::system::SystemClock;

/// The environment variable that sets the seed.
const SEED: &str = "PORTCULLIS_TEST_SEED";

/// The seed of this run: from the environment, or new; it is printed.
pub fn seed() -> u64 {
    let seed = match std::env::var(SEED) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{SEED}={text} is no number")),
        Err(_) => SystemClock.now().0,
    };
    println!("seed {seed}; run it again with {SEED}={seed}");
    seed
}
