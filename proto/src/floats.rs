//! Takes whole floats for integers. JavaScript's MessagePack libraries write every number above
//! 2^32 as a float 64. This runs only after a value has failed to be read as it is.

use rmp::Marker;

/// Above this, a float may have been rounded.
const EXACT_MAX: f64 = (1_u64 << 53) as f64;

/// Reads a float 64 that is a whole number from 0 to 2^53.
#[expect(clippy::cast_possible_truncation, reason = "it is whole and in range")]
pub(crate) fn read_whole(rest: &mut &[u8]) -> Option<u64> {
    let mut behind = *rest;
    let float = rmp::decode::read_f64(&mut behind).ok()?;
    ((0.0..=EXACT_MAX).contains(&float) && float.fract() == 0.0).then(|| {
        *rest = behind;
        float as u64
    })
}

/// The same MessagePack with integers in place of whole floats. `None` if it is cut short.
pub(crate) fn as_integers(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(rest.len());
    while !rest.is_empty() {
        if let Some(whole) = read_whole(&mut rest) {
            rmp::encode::write_uint(&mut out, whole).ok()?;
        } else {
            let (item, behind) = rest.split_at_checked(item_bytes(rest)?)?;
            out.extend_from_slice(item);
            rest = behind;
        }
    }
    Some(out)
}

/// The length of the first item. The elements of an array or map are items of their own.
fn item_bytes(bytes: &[u8]) -> Option<usize> {
    // Bytes of the length after the marker, and bytes of a fixed number after those.
    let (length_bytes, fixed) = match Marker::from_u8(*bytes.first()?) {
        Marker::FixStr(length) => (0, usize::from(length)),
        Marker::U8 | Marker::I8 => (0, 1),
        Marker::U16 | Marker::I16 | Marker::Array16 | Marker::Map16 | Marker::FixExt1 => (0, 2),
        Marker::FixExt2 => (0, 3),
        Marker::U32 | Marker::I32 | Marker::F32 | Marker::Array32 | Marker::Map32 => (0, 4),
        Marker::FixExt4 => (0, 5),
        Marker::U64 | Marker::I64 | Marker::F64 => (0, 8),
        Marker::FixExt8 => (0, 9),
        Marker::FixExt16 => (0, 17),
        Marker::Str8 | Marker::Bin8 => (1, 0),
        Marker::Str16 | Marker::Bin16 => (2, 0),
        Marker::Str32 | Marker::Bin32 => (4, 0),
        Marker::Ext8 => (1, 1),
        Marker::Ext16 => (2, 1),
        Marker::Ext32 => (4, 1),
        _ => (0, 0),
    };
    let length = bytes.get(1..1 + length_bytes)?;
    let length = length.iter().fold(0_usize, |sum, byte| sum << 8 | usize::from(*byte));
    length.checked_add(1 + length_bytes + fixed)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;

    use super::*;
    use crate::Offset;
    use crate::frame::Reader;
    use crate::manage::{Change, Manage, NameChange};

    /// A frame with one field: `float` between `before` and `after`.
    fn frame(before: &[u8], float: f64, after: &[u8]) -> Bytes {
        [b"\x93\x04\x01", before, b"\xcb", &float.to_be_bytes(), after].concat().into()
    }

    #[test]
    fn a_field_may_be_a_whole_float_that_is_exact() {
        let read = |float| Reader::begin(&frame(b"", float, b"")).unwrap().2.uint("offset").ok();
        assert_eq!([read(5e9), read(EXACT_MAX)], [Some(5_000_000_000), Some(1 << 53)]);
        for float in [0.5, -1.0, EXACT_MAX + 2.0, f64::NAN, f64::INFINITY] {
            assert_eq!(read(float), None, "{float}");
        }
    }

    #[test]
    fn a_value_in_a_map_may_be_one_too() {
        // The name has the first byte of a float.
        let before = b"\x81\xa4what\x81\xa4name\x81\xa6cursor\x82\xa4name\xa2\xcb\x86\xa6offset";
        let read = |float, after: &[u8]| {
            let frame = frame(before, float, after);
            Reader::begin(&frame).unwrap().2.map::<Manage>("manage").ok().map(|it| it.what)
        };
        let cursor = NameChange::Cursor { name: "\u{2c6}".into(), offset: Offset::new(5 << 32) };
        assert_eq!(read(21_474_836_480.0, b""), Some(Change::Name(cursor)));
        assert_eq!([read(0.5, b""), read(5e9, b"\x01")], [None, None]);
    }

    proptest! {
        #[test]
        fn nothing_but_floats_is_changed(value: Vec<(String, u64, i32, Option<bool>, f32)>) {
            let bytes = rmp_serde::to_vec(&value).unwrap();
            prop_assert_eq!(as_integers(&bytes), Some(bytes));
        }

        #[test]
        fn no_bytes_cause_a_panic(bytes: Vec<u8>) {
            prop_assert!(as_integers(&bytes).is_none_or(|out| out.len() <= bytes.len()));
        }
    }
}
