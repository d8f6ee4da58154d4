//! Turns plain Python values into MessagePack and back, which is how the log has commands and
//! states.

use std::fmt;

use bytes::Bytes;
use pyo3::IntoPyObjectExt as _;
use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyDict, PyFloat, PyInt, PyList, PyString, PyTuple};
use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde::ser::{self, Serialize, Serializer};

/// It also ends a value that contains itself.
const DEPTH_MAX: usize = 100;

pub(crate) fn encode(value: &Bound<'_, PyAny>) -> PyResult<Bytes> {
    let encoded = rmp_serde::to_vec(&Nested { value: value.clone(), depth: 0 });
    encoded.map(Bytes::from).map_err(|error| PyTypeError::new_err(error.to_string()))
}

pub(crate) fn decode<'py>(py: Python<'py>, bytes: &[u8]) -> PyResult<Bound<'py, PyAny>> {
    let mut rest = bytes;
    let decoded = Builder(py).deserialize(&mut rmp_serde::Deserializer::new(&mut rest));
    let decoded = decoded.map_err(|error| PyValueError::new_err(error.to_string()))?;
    // A pickle, for one, begins like an empty map.
    let why = || PyValueError::new_err("the bytes are not one value of MessagePack");
    rest.is_empty().then_some(decoded).ok_or_else(why)
}

struct Nested<'py> {
    value: Bound<'py, PyAny>,
    depth: usize,
}

impl Serialize for Nested<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (value, wrong) = (&self.value, <S::Error as ser::Error>::custom::<String>);
        let inner = |value| Nested { value, depth: self.depth + 1 };
        if self.depth > DEPTH_MAX {
            Err(wrong(format!("a value is nested more than {DEPTH_MAX} times")))
        } else if value.is_none() {
            to.serialize_none()
        } else if let Ok(value) = value.cast::<PyBool>() {
            to.serialize_bool(value.is_true())
        } else if value.is_instance_of::<PyInt>() {
            match (value.extract(), value.extract()) {
                (Ok(number), _) => to.serialize_i64(number),
                (_, Ok(number)) => to.serialize_u64(number),
                _ => Err(wrong("an int has more than 64 bits: use a str".to_owned())),
            }
        } else if let Ok(value) = value.cast::<PyFloat>() {
            to.serialize_f64(value.value())
        } else if let Ok(value) = value.cast::<PyString>() {
            let broken = |_| wrong("a str has a lone surrogate: use bytes".to_owned());
            to.serialize_str(&value.to_cow().map_err(broken)?)
        } else if let Ok(value) = value.cast::<PyBytes>() {
            to.serialize_bytes(value.as_bytes())
        } else if let Ok(value) = value.cast::<PyList>() {
            to.collect_seq(value.iter().map(inner))
        } else if let Ok(value) = value.cast::<PyTuple>() {
            to.collect_seq(value.iter().map(inner))
        } else if let Ok(value) = value.cast_exact::<PyDict>() {
            to.collect_map(value.iter().map(|(key, value)| (inner(key), inner(value))))
        } else {
            let kind = value.get_type().name().map_err(ser::Error::custom)?;
            Err(wrong(format!(
                "a command cannot contain a {kind}, but only None, bool, int, float, str, bytes, \
                 list and dict. The command itself may be a dataclass that the state lists in \
                 `commands`"
            )))
        }
    }
}

#[derive(Clone, Copy)]
struct Builder<'py>(Python<'py>);

impl<'py> Builder<'py> {
    fn object<E: de::Error>(self, value: impl IntoPyObject<'py>) -> Result<Bound<'py, PyAny>, E> {
        value.into_bound_py_any(self.0).map_err(E::custom)
    }
}

impl<'de, 'py> DeserializeSeed<'de> for Builder<'py> {
    type Value = Bound<'py, PyAny>;

    fn deserialize<D: de::Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de, 'py> Visitor<'de> for Builder<'py> {
    type Value = Bound<'py, PyAny>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a plain value")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
        self.object(self.0.None())
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Self::Value, E> {
        self.object(value)
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<Self::Value, E> {
        self.object(value)
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Self::Value, E> {
        self.object(value)
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Self::Value, E> {
        self.object(value)
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<Self::Value, E> {
        self.object(value)
    }

    fn visit_bytes<E: de::Error>(self, value: &[u8]) -> Result<Self::Value, E> {
        self.object(PyBytes::new(self.0, value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let list = PyList::empty(self.0);
        while let Some(item) = items.next_element_seed(self)? {
            list.append(item).map_err(de::Error::custom)?;
        }
        Ok(list.into_any())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut pairs: A) -> Result<Self::Value, A::Error> {
        let dict = PyDict::new(self.0);
        while let Some((key, value)) = pairs.next_entry_seed(self, self)? {
            let nested = |_| de::Error::custom("a key of a dict is a list, a tuple or a dict");
            dict.set_item(key, value).map_err(nested)?;
        }
        Ok(dict.into_any())
    }
}
