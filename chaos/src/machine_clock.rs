//! The machine's monotonic clock, as the thread of a run reads it: it shows simulated time.
//!
//! Our own code takes its time from tokio, but libraries read `std::time::Instant`. For example, h2 forgets a reset
//! stream after a second, and then answers a late frame differently. With the real clock, a run's traffic would depend
//! on the machine's speed. These libraries accept no custom clock, so this program overrides the C library's
//! `clock_gettime`.

use std::cell::Cell;
use std::marker::PhantomData;
use std::time::Duration;

thread_local! {
    /// The time that this thread reads; None for the real clock, which index threads keep using.
    static SHOWN: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// While this exists, the thread's monotonic clock advances only when it is set.
pub struct MachineClock {
    began: Duration,
    of_this_thread: PhantomData<*const ()>,
}

impl MachineClock {
    /// Freezes the clock at its current value.
    pub fn take_over() -> Self {
        let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        real(libc::CLOCK_MONOTONIC, &mut now);
        let clock = Self { began: Duration::new(now.tv_sec as u64, now.tv_nsec as u32), of_this_thread: PhantomData };
        clock.set_now_ms(0);
        clock
    }

    /// Sets the elapsed simulated time.
    pub fn set_now_ms(&self, now_ms: u64) {
        SHOWN.set(Some(self.began + Duration::from_millis(now_ms)));
    }
}

impl Drop for MachineClock {
    fn drop(&mut self) {
        SHOWN.set(None);
    }
}

#[allow(unsafe_code, reason = "the C library's function cannot be called by its name any more")]
fn real(clock: libc::clockid_t, time: &mut libc::timespec) -> libc::c_int {
    // SAFETY: the kernel writes one `timespec`, to which this is the only reference.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock, std::ptr::from_mut(time)) as libc::c_int }
}

#[allow(unsafe_code, reason = "it takes the place of clock_gettime(3), with the same signature")]
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> libc::c_int {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    let result = match SHOWN.get().filter(|_| clock == libc::CLOCK_MONOTONIC) {
        Some(shown) => {
            (now.tv_sec, now.tv_nsec) = (shown.as_secs() as libc::time_t, shown.subsec_nanos() as libc::c_long);
            0
        }
        None => real(clock, &mut now),
    };
    // SAFETY: callers pass space for one `timespec`, as the C library requires.
    unsafe { time.write(now) };
    result
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    fn moves() -> bool {
        let first = Instant::now();
        (0..10_000_000).any(|_| Instant::now() > first)
    }

    #[test]
    fn a_library_that_reads_the_machines_clock_reads_simulated_time_on_the_thread_of_a_run_alone() {
        let clock = MachineClock::take_over();
        let began = Instant::now();
        assert!(std::thread::spawn(moves).join().expect("ends"), "other threads keep the real clock");
        assert_eq!(began.elapsed(), Duration::ZERO);
        clock.set_now_ms(3_600_000);
        assert_eq!(began.elapsed(), Duration::from_secs(3_600));
        drop(clock);
        assert!(moves() && began.elapsed() < Duration::from_secs(3_600));
    }
}
