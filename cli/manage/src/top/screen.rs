//! The terminal of `top`. Its mode and content are restored when this is dropped, also after a
//! panic.

use std::io::{self, IsTerminal, Read, Write};

use loglog_cli_common::exit::{Outcome, Stop};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
use tokio::sync::mpsc;

use super::frame::{Line, Size};

const ENTER: &str = "\x1b[?1049h\x1b[?25l";
const LEAVE: &str = "\x1b[?25h\x1b[?1049l";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Key {
    Quit,
    Next,
    Previous,
    Other,
}

pub(super) struct Screen {
    /// The mode to restore; `None` if keys come from elsewhere.
    before: Option<Termios>,
    has_colours: bool,
}

impl Screen {
    /// Takes over the terminal.
    pub(super) fn enter() -> Outcome<Self> {
        let before = if io::stdin().is_terminal() { raw()? } else { None };
        let screen = Self {
            before,
            has_colours: std::env::var_os("NO_COLOR").is_none_or(|it| it.is_empty()),
        };
        write(ENTER)?;
        Ok(screen)
    }

    pub(super) fn size(&self) -> Size {
        match tcgetwinsize(io::stdout()) {
            Ok(size) if size.ws_col > 0 && size.ws_row > 0 => {
                Size { columns: size.ws_col.into(), rows: size.ws_row.into() }
            }
            _ => Size { columns: 80, rows: 24 },
        }
    }

    /// Shows `lines`, in one write.
    pub(super) fn show(&mut self, lines: &[Line], size: Size) -> Outcome {
        let mut text = String::from("\x1b[H");
        for (row, line) in lines.iter().take(size.rows).enumerate() {
            if row > 0 {
                text.push_str("\r\n");
            }
            text.push_str(&line.ansi(size.columns, self.has_colours));
            text.push_str("\x1b[K");
        }
        // Removes the rest of a longer picture.
        text.push_str("\x1b[J");
        write(&text)
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        // If the terminal cannot be written to, there is nothing to restore.
        let _ = write(LEAVE);
        if let Some(before) = &self.before {
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, before);
        }
    }
}

/// Reads single keys without showing them. Returns the old mode.
fn raw() -> Outcome<Option<Termios>> {
    let cannot =
        |error: rustix::io::Errno| Stop::failed(format!("cannot set the terminal's mode: {error}"));
    let before = tcgetattr(io::stdin()).map_err(cannot)?;
    let mut mode = before.clone();
    mode.make_raw();
    tcsetattr(io::stdin(), OptionalActions::Now, &mode).map_err(cannot)?;
    Ok(Some(before))
}

fn write(text: &str) -> Outcome {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes()).and_then(|()| out.flush()).map_err(|error| Stop::output(&error))
}

/// Keys as they are typed. The thread ends with the process, since nothing else can wake it.
pub(super) fn keys() -> mpsc::Receiver<Key> {
    let (tell, told) = mpsc::channel(16);
    std::thread::spawn(move || {
        let mut typed = [0; 64];
        while let Ok(count @ 1..) = io::stdin().read(&mut typed) {
            if tell.blocking_send(key(&typed[..count])).is_err() {
                break;
            }
        }
    });
    told
}

/// Bytes that arrive together are one key.
fn key(typed: &[u8]) -> Key {
    match typed {
        // In this mode the terminal sends Ctrl-C as a byte.
        b"q" | b"Q" | b"\x1b" | b"\x03" => Key::Quit,
        b"\t" | b"\x1b[C" | b"\x1bOC" | b"n" => Key::Next,
        b"\x1b[Z" | b"\x1b[D" | b"\x1bOD" | b"p" => Key::Previous,
        _ => Key::Other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arrow_is_no_escape() {
        let keys = [&b"\x1b"[..], b"\x03", b"q", b"\x1b[C", b"\t", b"\x1b[Z", b"x"].map(key);
        assert_eq!(
            keys,
            [Key::Quit, Key::Quit, Key::Quit, Key::Next, Key::Next, Key::Previous, Key::Other]
        );
    }
}
