//! Catching: a panic becomes a value, with the place where it happened.
//!
//! Owns:   the panic hook's memory of where this thread panicked last.
//! Keeps:  the hook that was there runs as ever.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

use loglog_platform::clock::unix_ms;
use serde::Serialize;

/// One panic, as far as it could be told.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Panic {
    /// The panic's message.
    pub text: String,
    /// `file:line:column`, if the hook of `guard` was still installed.
    pub location: Option<String>,
    /// When, in milliseconds since 1970.
    pub unix_ms: u64,
}

impl fmt::Display for Panic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.location.iter().try_for_each(|location| write!(f, " (at {location})"))
    }
}

thread_local! {
    /// Where this thread panicked last, if nobody asked yet.
    static LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
    /// Whether this thread is inside [`catch`].
    static GUARDED: Cell<bool> = const { Cell::new(false) };
}

/// Has the panic hook remember where a guarded thread panics, before the hook that was there
/// runs as ever.
///
/// Only a hook sees the location. A hook set later that does not chain costs us the
/// location, no more.
pub fn note_locations() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if GUARDED.try_with(Cell::get).unwrap_or(false) {
                let location = panic.location().map(ToString::to_string);
                let _ = LOCATION.try_with(|cell| cell.replace(location));
            }
            previous(panic);
        }));
    });
}

/// Runs `f`, turning a panic into a value.
///
/// Unwind safety is the caller's: every caller here drops what `f` may have left half done.
pub fn catch<T>(f: impl FnOnce() -> T) -> Result<T, Panic> {
    let (mut f, mut value) = (Some(f), None);
    catch_any(&mut || value = f.take().map(|f| f()))?;
    Ok(value.expect("it was called, and has returned"))
}

/// Not generic, since a hundred places catch panics.
fn catch_any(f: &mut dyn FnMut()) -> Result<(), Panic> {
    LOCATION.take();
    let outer = GUARDED.replace(true);
    let result = catch_unwind(AssertUnwindSafe(f));
    GUARDED.set(outer);
    result.map_err(|payload| Panic {
        text: text_of(&*payload),
        location: LOCATION.take(),
        unix_ms: unix_ms(),
    })
}

fn text_of(payload: &(dyn Any + Send)) -> String {
    if let Some(text) = payload.downcast_ref::<&str>() {
        (*text).to_owned()
    } else if let Some(text) = payload.downcast_ref::<String>() {
        text.clone()
    } else {
        "a panic without text".to_owned()
    }
}
