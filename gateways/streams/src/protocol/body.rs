//! Cuts a request's body into pieces as it arrives. A piece ends with a whole JSON message, or with
//! a whole character of text.

use memchr::{memchr, memrchr};

use crate::failure::Failure;
use crate::protocol::json::{MESSAGE_BYTES_MAX, Splitter};
use crate::state::command::{DATA_BYTES_MAX, Format};

/// Just below a power of two, in which the store allocates.
pub(crate) const PIECE_BYTES: usize = 62 << 10;
// Gateways ignore larger entries. The other half is for the bytes that arrive with a message.
const _: () = assert!(MESSAGE_BYTES_MAX <= DATA_BYTES_MAX / 2);

pub(crate) struct Cutter {
    format: Format,
    /// Data as it is stored.
    ready: Vec<u8>,
    json: Splitter,
}

impl Cutter {
    pub(crate) fn new(format: Format) -> Self {
        Self { format, ready: Vec::new(), json: Splitter::default() }
    }

    pub(crate) fn feed(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        if self.format == Format::Json {
            return self.json.feed(bytes, &mut self.ready);
        }
        self.ready.extend_from_slice(bytes);
        Ok(())
    }

    /// A body that is not empty has ended. Further pieces may be ready then.
    pub(crate) fn end(&mut self) -> Result<(), Failure> {
        if self.format == Format::Json { self.json.end(&mut self.ready) } else { Ok(()) }
    }

    /// The bytes that are in no piece yet.
    pub(crate) const fn held(&self) -> usize {
        self.ready.len() + self.json.held()
    }

    /// The next piece, if more than that has arrived.
    pub(crate) fn piece(&mut self) -> Option<Vec<u8>> {
        let (piece, beyond) = self.ready.split_at_checked(PIECE_BYTES)?;
        beyond.first()?;
        let may_begin = |at: &usize| !matches!(self.ready[*at], 0x80..0xc0 | b'\n');
        let length = match self.format {
            Format::Json => {
                memrchr(b'\n', piece).or_else(|| Some(PIECE_BYTES + memchr(b'\n', beyond)?))? + 1
            }
            _ => (PIECE_BYTES - 3..=PIECE_BYTES).rfind(may_begin).unwrap_or(PIECE_BYTES),
        };
        // A long message may be the body's last, and then needs no entry of its own.
        (length < self.held()).then_some(())?;
        let rest = self.ready.split_off(length);
        Some(std::mem::replace(&mut self.ready, rest))
    }

    /// What is left after the [end](Self::end) and the last piece.
    pub(crate) fn rest(self) -> Vec<u8> {
        self.ready
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::Value;

    use super::*;

    fn cut(format: Format, body: &str) -> Result<Vec<String>, Failure> {
        cut_frames(format, body, 7)
    }

    fn cut_frames(format: Format, body: &str, frame_bytes: usize) -> Result<Vec<String>, Failure> {
        let (mut cutter, mut pieces) = (Cutter::new(format), Vec::new());
        for bytes in body.as_bytes().chunks(frame_bytes) {
            cutter.feed(bytes)?;
            pieces.extend(cutter.piece());
        }
        cutter.end()?;
        pieces.extend(std::iter::from_fn(|| cutter.piece()));
        pieces.push(cutter.rest());
        Ok(pieces.into_iter().map(|piece| String::from_utf8(piece).unwrap()).collect())
    }

    #[test]
    fn pieces_end_with_whole_characters_and_messages() {
        let text = "€".repeat(200_000);
        let pieces = cut(Format::Text, &text).unwrap();
        assert!(pieces.len() == 10 && pieces.concat() == text);
        let pieces =
            cut(Format::Json, &format!("[{}\"{text}\",1]", "123456,".repeat(50_000))).unwrap();
        assert!(pieces.len() > 2 && pieces.iter().all(|it| it.is_empty() || it.ends_with('\n')));
        assert_eq!(pieces.concat().lines().count(), 50_002);
    }

    #[test]
    fn a_byte_order_mark_is_skipped_only_before_json() {
        for frame_bytes in 1..9 {
            assert_eq!(
                cut_frames(Format::Json, "\u{feff} [1,2]", frame_bytes).unwrap(),
                ["1\n2\n"]
            );
            assert_eq!(cut_frames(Format::Json, "\u{feff}1", frame_bytes).unwrap(), ["1\n"]);
        }
        assert_eq!(cut(Format::Json, "\u{feff}\"\u{feff}\"").unwrap(), ["\"\u{feff}\"\n"]);
        assert_eq!(cut(Format::Text, "\u{feff}a").unwrap(), ["\u{feff}a"]);
        for wrong in ["\u{feff}", "[\u{feff}1]", "1\u{feff}"] {
            assert!(cut(Format::Json, wrong).is_err(), "{wrong:?}");
        }
    }

    #[test]
    fn a_message_may_have_its_limit_and_no_byte_more() {
        for (extra, status) in [(0, None), (1, Some(413))] {
            let message = format!("\"{}\"", "x".repeat(MESSAGE_BYTES_MAX - 2 + extra));
            for body in [format!("[1, {message},2]"), format!(" {message}")] {
                for frame_bytes in [1000, 1 << 16, 2 << 20] {
                    let refusal = cut_frames(Format::Json, &body, frame_bytes).err();
                    assert_eq!(refusal.map(|it| it.status.as_u16()), status);
                }
            }
        }
    }

    #[test]
    fn a_long_message_does_not_wait_for_the_next() {
        let message = format!("\"{}\"", "x".repeat(MESSAGE_BYTES_MAX * 9 / 10));
        let mut cutter = Cutter::new(Format::Json);
        for frame in format!("[{message},{message},{message}]").as_bytes().chunks(1 << 16) {
            cutter.feed(frame).unwrap();
            assert!(cutter.held() <= MESSAGE_BYTES_MAX + PIECE_BYTES + frame.len());
            while cutter.piece().is_some() {}
        }
    }

    #[test]
    fn a_message_that_is_no_utf_8_is_refused_by_its_number() {
        for (body, number) in [(&b"[1,\"\xff\"]"[..], 2), (b"\"\xff\"", 1)] {
            let mut cutter = Cutter::new(Format::Json);
            let refusal = cutter.feed(body).and_then(|()| cutter.end()).unwrap_err().to_string();
            assert!(refusal.starts_with(&format!("message {number} is not JSON")), "{refusal}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(5000))]
        #[test]
        fn messages_are_those_that_a_parser_of_the_whole_body_finds(
            body in r#"\[?(\[|\]|,|,|1|-2\.5e-3|true|\n|"|\\|\}|\[1,2\]|\{"a":\n\[\]\}|"\],\\""){1,5}\]?"#,
            frame_bytes in 1..9usize,
        ) {
            let expected = serde_json::from_str(&body).ok().map(|whole| match whole {
                Value::Array(messages) => messages,
                message => vec![message],
            });
            let parse = |lines: String| -> Vec<Value> {
                lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
            };
            let found = cut_frames(Format::Json, &body, frame_bytes).ok();
            prop_assert_eq!(found.map(|it| parse(it.concat())), expected);
        }
    }
}
