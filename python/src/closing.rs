//! Ends the calls of a log, and of all objects that were made from it, when that log is closed.

use std::pin::pin;
use std::sync::Arc;

use futures_util::future::{Either, select};
use pyo3::prelude::*;
use tokio::sync::watch;

use crate::call::Call;
use crate::error::Failure;
use crate::process::Owned;

/// What a call may have done if it is ended while it waits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Reads,
    Writes,
}

/// Whether a log is closed. Its objects share this.
#[derive(Clone)]
pub(crate) struct Closing(Arc<Owned<watch::Sender<bool>>>);

impl Closing {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Owned::new(watch::Sender::new(false))))
    }

    /// In the child of a fork it does nothing.
    pub(crate) fn close(&self) {
        if let Ok(is_closed) = self.0.get() {
            is_closed.send_replace(true);
        }
    }

    /// A call that does not begin once the log is closed, and stops waiting then.
    pub(crate) fn call<T>(
        &self,
        access: Access,
        work: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> PyResult<Call>
    where
        T: for<'py> IntoPyObject<'py> + Send + 'static,
    {
        if *self.0.get()?.borrow() {
            return Err(Failure::closed(Access::Reads).into());
        }
        Ok(self.wait(access, work))
    }

    /// A call for the `outcome` of something that has begun. It returns one that is there already,
    /// also if the log is closed.
    pub(crate) fn wait<T>(
        &self,
        access: Access,
        outcome: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Call
    where
        T: for<'py> IntoPyObject<'py> + Send + 'static,
    {
        let this = self.clone();
        Call::new(async move {
            let closed = async {
                // Cannot fail: `this` owns the sender.
                drop(this.0.get()?.subscribe().wait_for(|it| *it).await);
                Err(Failure::closed(access))
            };
            match select(pin!(outcome), pin!(closed)).await {
                Either::Left((result, _)) | Either::Right((result, _)) => result,
            }
        })
    }
}
