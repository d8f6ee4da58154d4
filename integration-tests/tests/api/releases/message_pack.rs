//! MessagePack as JSON values, read without the code that is being tested.

use serde_json::{Value, json};

use super::to_hex;

/// The key of the object that stands for a value of type bin, in hex.
const BINARY: &str = "(bin)";

/// Takes one value from the front. Nodes send no floats and no negative numbers.
pub(super) fn decode(bytes: &mut &[u8]) -> Value {
    let marker = number(bytes, 1) as u8;
    let size = match marker {
        0x00..=0x7f => u64::from(marker),
        0x80..=0x9f => u64::from(marker & 0x0f),
        0xa0..=0xbf => u64::from(marker & 0x1f),
        0xc4 | 0xcc | 0xd9 => number(bytes, 1),
        0xc5 | 0xcd | 0xda | 0xdc | 0xde => number(bytes, 2),
        0xc6 | 0xce | 0xdb | 0xdd | 0xdf => number(bytes, 4),
        0xcf => number(bytes, 8),
        _ => 0,
    };
    match marker {
        0xc0 => Value::Null,
        0xc2 | 0xc3 => json!(marker == 0xc3),
        0x00..=0x7f | 0xcc..=0xcf => json!(size),
        0xa0..=0xbf | 0xd9..=0xdb => json!(str::from_utf8(take(bytes, size)).unwrap()),
        0xc4..=0xc6 => json!({ BINARY: to_hex(take(bytes, size)) }),
        0x90..=0x9f | 0xdc | 0xdd => (0..size).map(|_| decode(bytes)).collect(),
        0x80..=0x8f | 0xde | 0xdf => {
            (0..size).map(|_| (super::text(&decode(bytes)).to_owned(), decode(bytes))).collect()
        }
        _ => panic!("a value begins with {marker:#x}"),
    }
}

fn take<'a>(bytes: &mut &'a [u8], length: u64) -> &'a [u8] {
    bytes.split_off(..length as usize).unwrap()
}

fn number(bytes: &mut &[u8], width: u64) -> u64 {
    take(bytes, width).iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}
