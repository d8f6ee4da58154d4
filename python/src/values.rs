//! Payloads, entries and packs, as Python sees them.

use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use loglog::{Compression, Offset, PackBuilder, PackOptions, Sequence, TermTag, WriterId};
use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::types::{PyBytes, PyList, PyMemoryView, PyType};

/// Smaller payloads are copied, which costs less than keeping their Python object alive.
const SHARED_FROM_BYTES: usize = 16 << 10;

/// Other buffers than `bytes` are copied, since they may change while they are sent.
fn immutable<'py>(value: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyBytes>> {
    if let Ok(bytes) = value.cast::<PyBytes>() {
        return Ok(bytes.clone());
    }
    let Ok(view) = PyMemoryView::from(value) else {
        let kind = value.get_type().name()?;
        return Err(PyTypeError::new_err(format!("expected bytes, not {kind}: encode it first")));
    };
    Ok(view.call_method0("tobytes")?.cast_into()?)
}

pub(crate) fn payload(value: &Bound<'_, PyAny>) -> PyResult<Bytes> {
    let bytes = immutable(value)?;
    Ok(match bytes.as_bytes().len() {
        ..SHARED_FROM_BYTES => Bytes::copy_from_slice(bytes.as_bytes()),
        _ => Bytes::from_owner(PyBackedBytes::from(bytes)),
    })
}

#[pyfunction]
pub(crate) fn pack<'py>(
    events: &Bound<'py, PyList>,
    compress: bool,
    checksums: bool,
) -> PyResult<Bound<'py, PyBytes>> {
    let options = PackOptions::default().compression(if compress {
        Compression::Lz4
    } else {
        Compression::None
    });
    let mut pack = PackBuilder::with(if checksums { options.checksums() } else { options });
    for event in events {
        pack.push(immutable(&event)?.as_bytes())
            .map_err(|it| PyValueError::new_err(it.to_string()))?;
    }
    let py = events.py();
    Ok(PyBytes::new(py, &if compress { py.detach(|| pack.finish()) } else { pack.finish() }))
}

/// The place of an entry that is committed.
#[pyclass(frozen, get_all, eq, hash, module = "loglog")]
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct Appended {
    /// The entry's first byte in the log.
    offset: u64,
    /// The byte after the entry.
    end: u64,
}

impl From<loglog::Appended> for Appended {
    fn from(place: loglog::Appended) -> Self {
        Self { offset: place.offset.get(), end: place.end.get() }
    }
}

#[pymethods]
impl Appended {
    #[new]
    const fn new(offset: u64, end: u64) -> Self {
        Self { offset, end }
    }

    fn __reduce__<'py>(&self, py: Python<'py>) -> (Bound<'py, PyType>, (u64, u64)) {
        (py.get_type::<Self>(), (self.offset, self.end))
    }

    fn __repr__(&self) -> String {
        format!("Appended(offset={}, end={})", self.offset, self.end)
    }
}

/// What a pickle has of an entry beside its payload: offset, end, term, writer, sequence, and the
/// time in nanoseconds since 1970. Pickles are stored, so this shape must stay readable.
type Pickled = (u64, u64, u32, u64, u64, Option<u64>);

/// An entry of the log. Two are equal wherever reading began: `time` is not compared.
#[pyclass(frozen, module = "loglog")]
pub(crate) struct Entry {
    /// Without its payload, which would keep a whole read in memory.
    pub(crate) place: loglog::Entry,
    /// What was appended.
    #[pyo3(get)]
    payload: Py<PyBytes>,
}

/// Becomes an [`Entry`] once the GIL is held.
pub(crate) struct Received(pub(crate) loglog::Entry);

impl<'py> IntoPyObject<'py> for Received {
    type Target = Entry;
    type Output = Bound<'py, Entry>;
    type Error = PyErr;

    fn into_pyobject(mut self, py: Python<'py>) -> PyResult<Self::Output> {
        let payload = PyBytes::new(py, &std::mem::take(&mut self.0.payload)).unbind();
        Bound::new(py, Entry { place: self.0, payload })
    }
}

#[pymethods]
impl Entry {
    /// For `pickle` and `copy`.
    #[new]
    fn new(pickled: Pickled, payload: Py<PyBytes>) -> Self {
        let (offset, end, term, writer, sequence, time) = pickled;
        let place = loglog::Entry {
            offset: Offset::new(offset),
            end: Offset::new(end),
            term: TermTag::new(term),
            writer: WriterId::new(writer),
            sequence: Sequence::new(sequence),
            time: time.map(|nanos| UNIX_EPOCH + Duration::from_nanos(nanos)),
            payload: Bytes::new(),
        };
        Self { place, payload }
    }

    fn __reduce__<'py>(&self, py: Python<'py>) -> (Bound<'py, PyType>, (Pickled, Py<PyBytes>)) {
        let time = self.place.time.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let nanos = time.and_then(|time| time.as_nanos().try_into().ok());
        let term = self.place.term.get();
        let pickled = (self.offset(), self.end(), term, self.writer(), self.sequence(), nanos);
        (py.get_type::<Self>(), (pickled, self.payload.clone_ref(py)))
    }

    fn __eq__(&self, other: &Self, py: Python<'_>) -> bool {
        self.place == other.place && self.payload.as_bytes(py) == other.payload.as_bytes(py)
    }

    const fn __hash__(&self) -> u64 {
        self.offset()
    }

    /// Whether it takes, renews or releases a lease. Such entries reach every reader.
    #[getter]
    fn is_lease(&self, py: Python<'_>) -> PyResult<bool> {
        let payload = payload(self.payload.bind(py))?;
        Ok(loglog::Entry { payload, ..self.place.clone() }.is_lease())
    }

    /// Its first byte in the log.
    #[getter]
    const fn offset(&self) -> u64 {
        self.place.offset.get()
    }

    /// Where reading continues after it.
    #[getter]
    const fn end(&self) -> u64 {
        self.place.end.get()
    }

    /// The id of the writer that appended it.
    #[getter]
    const fn writer(&self) -> u64 {
        self.place.writer.get()
    }

    /// That writer's number for it: under a name, its position.
    #[getter]
    const fn sequence(&self) -> u64 {
        self.place.sequence.get()
    }

    /// Seconds since 1970, up to a minute before it was appended. `None` until the reader has
    /// passed a time mark.
    #[getter]
    fn time(&self) -> Option<f64> {
        Some(self.place.time?.duration_since(UNIX_EPOCH).ok()?.as_secs_f64())
    }

    /// The events that `pack` has put into it. Raises `ValueError` if it is no pack.
    fn events<'py>(&self, py: Python<'py>) -> PyResult<Vec<Bound<'py, PyBytes>>> {
        let events = loglog::Pack::events(self.place.offset, &payload(self.payload.bind(py))?);
        let events = events.map_err(|error| PyValueError::new_err(error.to_string()))?;
        Ok(events.map(|(_, event)| PyBytes::new(py, &event)).collect())
    }

    fn __repr__(&self, py: Python<'_>) -> String {
        format!("Entry(offset={}, {} bytes)", self.offset(), self.payload.as_bytes(py).len())
    }
}
