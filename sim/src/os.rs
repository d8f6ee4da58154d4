//! What code asks the C library for, answered from the simulation: the time, random bytes, sleep,
//! and that a file is synced.
//!
//! The program defines these functions itself, so its calls come here instead of the C library.
//! Threads that simulate nothing get the operating system's answers.
//!
//! Simulated time stands still while code runs, and moves when the runtime has nothing else to do.

#![expect(unsafe_code, reason = "the functions belong to C")]

use std::cell::Cell;
use std::mem::transmute;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use libc::{c_int, c_uint, c_void, clockid_t, ssize_t, timespec};

/// On the clock that nobody sets, when a simulation begins.
const START: Duration = Duration::from_secs(1_000_000);
/// On the wall clock: 2026-09-21.
const WALL_START: Duration = Duration::from_secs(1_790_000_000);

thread_local! {
    static NOW: Cell<Option<Duration>> = const { Cell::new(None) };
    static MACHINE: Cell<OnThread> = const { Cell::new(OnThread::new(0)) };
}

/// What the operating system of a simulated machine has for each of its threads.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OnThread {
    /// Where the machine's random bytes come from.
    pub(crate) random: u64,
    /// How far its wall clock is wrong, in seconds.
    pub(crate) clock_error: i64,
    /// How long code that ran just now asked to sleep.
    pub(crate) slept: Duration,
}

impl OnThread {
    pub(crate) const fn new(random: u64) -> Self {
        Self { random, clock_error: 0, slept: Duration::ZERO }
    }

    /// Runs `work` with this in place.
    pub(crate) fn during<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let outer = MACHINE.replace(*self);
        let result = work();
        *self = MACHINE.replace(outer);
        result
    }
}

/// This thread is simulated from now on.
pub(crate) fn begin(random: u64) {
    NOW.set(Some(START));
    MACHINE.set(OnThread::new(random));
    let now = Instant::now();
    assert!(
        now == Instant::now(),
        "the program's clock is not the simulation's: how was it linked?"
    );
}

/// Time since this thread's simulation began.
#[must_use]
pub fn elapsed() -> Duration {
    NOW.get().map_or(Duration::ZERO, |now| now - START)
}

pub(crate) fn set_elapsed(elapsed: Duration) {
    NOW.set(Some(START + elapsed));
}

/// The C library's own function of this type.
macro_rules! real {
    ($name:literal as fn($($argument:ty),*) -> $result:ty) => {{
        type Function = unsafe extern "C" fn($($argument),*) -> $result;
        static REAL: OnceLock<Function> = OnceLock::new();
        *REAL.get_or_init(|| {
            // SAFETY: the name ends with a zero, and the function of that name has this type.
            unsafe {
                let found = libc::dlsym(libc::RTLD_NEXT, $name.as_ptr());
                assert!(!found.is_null(), "the C library has {:?}", $name);
                transmute::<*mut c_void, Function>(found)
            }
        })
    }};
}

/// Whether this thread is simulated.
pub(crate) fn is_simulated() -> bool {
    NOW.try_with(Cell::get).ok().flatten().is_some()
}

/// # Safety
/// As the C library's: `to` may be written.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn clock_gettime(clock: clockid_t, to: *mut timespec) -> c_int {
    let is_of_processor =
        matches!(clock, libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID);
    let now = NOW.try_with(Cell::get).ok().flatten().filter(|_| !is_of_processor);
    let Some(now) = now else {
        let real = real!(c"clock_gettime" as fn(clockid_t, *mut timespec) -> c_int);
        // SAFETY: the caller's.
        return unsafe { real(clock, to) };
    };
    let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
    let (now, error) =
        if is_wall { (now - START + WALL_START, MACHINE.get().clock_error) } else { (now, 0) };
    let seconds = i64::try_from(now.as_secs()).unwrap_or(i64::MAX).saturating_add(error);
    // SAFETY: the caller's.
    unsafe { to.write(timespec { tv_sec: seconds, tv_nsec: i64::from(now.subsec_nanos()) }) };
    0
}

/// # Safety
/// As the C library's: `len` bytes at `to` may be written.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn getrandom(to: *mut c_void, len: usize, flags: c_uint) -> ssize_t {
    if !is_simulated() {
        let real = real!(c"getrandom" as fn(*mut c_void, usize, c_uint) -> ssize_t);
        // SAFETY: the caller's.
        return unsafe { real(to, len, flags) };
    }
    // SAFETY: the caller's.
    let to = unsafe { std::slice::from_raw_parts_mut(to.cast::<u8>(), len) };
    let mut machine = MACHINE.get();
    for part in to.chunks_mut(8) {
        part.copy_from_slice(&split_mix(&mut machine.random).to_le_bytes()[..part.len()]);
    }
    MACHINE.set(machine);
    ssize_t::try_from(len).unwrap_or(ssize_t::MAX)
}

/// # Safety
/// As the C library's: `wanted` may be read.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn nanosleep(wanted: *const timespec, left: *mut timespec) -> c_int {
    if !is_simulated() {
        let real = real!(c"nanosleep" as fn(*const timespec, *mut timespec) -> c_int);
        // SAFETY: the caller's.
        return unsafe { real(wanted, left) };
    }
    // SAFETY: the caller's.
    sleep_later(unsafe { wanted.read() });
    0
}

/// # Safety
/// As the C library's: `wanted` may be read.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn clock_nanosleep(
    clock: clockid_t,
    flags: c_int,
    wanted: *const timespec,
    left: *mut timespec,
) -> c_int {
    // Only sleep of a given length is simulated: nothing here asks for another.
    if !is_simulated() || flags != 0 {
        let real = real!(
            c"clock_nanosleep" as fn(clockid_t, c_int, *const timespec, *mut timespec) -> c_int
        );
        // SAFETY: the caller's.
        return unsafe { real(clock, flags, wanted, left) };
    }
    // SAFETY: the caller's.
    sleep_later(unsafe { wanted.read() });
    0
}

/// # Safety
/// As the C library's.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn fsync(file: c_int) -> c_int {
    // The files of simulated programs survive these, and no real power cut.
    if is_simulated() {
        return 0;
    }
    let real = real!(c"fsync" as fn(c_int) -> c_int);
    // SAFETY: the caller's.
    unsafe { real(file) }
}

/// # Safety
/// As the C library's.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn fdatasync(file: c_int) -> c_int {
    if is_simulated() {
        return 0;
    }
    let real = real!(c"fdatasync" as fn(c_int) -> c_int);
    // SAFETY: the caller's.
    unsafe { real(file) }
}

/// A simulated thread sleeps after the code that asked for it: nothing else could run meanwhile.
fn sleep_later(wanted: timespec) {
    let mut machine = MACHINE.get();
    machine.slept += Duration::from_secs(wanted.tv_sec.unsigned_abs());
    machine.slept += Duration::from_nanos(wanted.tv_nsec.unsigned_abs());
    MACHINE.set(machine);
}

/// The next number of a small generator (Steele, Lea, Flood: "Fast splittable pseudorandom
/// number generators", 2014).
fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9E37_79B9_7F4A_7C15);
    let mixed = (*state ^ (*state >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    mixed ^ (mixed >> 31)
}
