//! Turns the client's errors into the exceptions of `loglog/_errors.py`.

use std::fmt::Display;

use loglog::{
    AppendAtError, AppendError, Code, Effect, Error, LeaseError, ProposeError, ReplicaError,
    ServiceError,
};
use loglog_archive::ArchiveError;
use pyo3::prelude::*;

use crate::closing::Access;

/// An exception that can be made without the GIL.
pub(crate) struct Failure {
    class: &'static str,
    message: String,
    is_retryable: bool,
    may_have_happened: bool,
    has_happened: bool,
    /// The start, end or position that the class names.
    number: u64,
}

impl Failure {
    /// Nothing has happened, and a retry would fail again.
    pub(crate) fn new(message: impl Display) -> Self {
        Self::of("Error", 0, message)
    }

    pub(crate) fn of(class: &'static str, number: u64, message: impl Display) -> Self {
        Self {
            class,
            message: message.to_string(),
            is_retryable: false,
            may_have_happened: false,
            has_happened: false,
            number,
        }
    }

    pub(crate) fn interrupted() -> Self {
        let message = "a signal handler has used this object while it waited: call it again";
        Self { is_retryable: true, may_have_happened: true, ..Self::new(message) }
    }

    pub(crate) fn closed(access: Access) -> Self {
        match access {
            Access::Reads => Self::new("the log is closed: connect again"),
            Access::Writes => Self {
                may_have_happened: true,
                ..Self::new("the log was closed while this call waited: it may have happened")
            },
        }
    }

    fn retryable_if(is_retryable: bool, message: impl Display) -> Self {
        let class = if is_retryable { "Unavailable" } else { "Error" };
        Self { is_retryable, ..Self::of(class, 0, message) }
    }

    /// For a change that the client repeats by itself: an earlier attempt may have been made.
    pub(crate) fn of_change(error: Error) -> Self {
        let is_open = matches!(&error, Error::Refused(refusal) if refusal.code.may_have_happened());
        let may_have_happened = is_open || error.is_retryable() || error == Error::Ended;
        Self { may_have_happened, ..error.into() }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match &error {
            Error::Trimmed { start, .. } => Self::of("Trimmed", start.get(), error),
            Error::Damaged { .. } => Self::of("Damaged", 0, error),
            Error::Refused(refusal) if is_denied(refusal.code) => Self::of("Forbidden", 0, error),
            _ => Self::retryable_if(error.is_retryable(), error),
        }
    }
}

const fn is_denied(code: Code) -> bool {
    matches!(code, Code::Forbidden | Code::Unknown)
}

impl From<AppendError> for Failure {
    fn from(error: AppendError) -> Self {
        let failure = match &error {
            AppendError::Conflict { end, .. } => Self::of("Conflict", end.get(), &error),
            AppendError::Refused { refusal, .. } if is_denied(refusal.code) => {
                Self::of("Forbidden", 0, &error)
            }
            _ => Self::retryable_if(error.is_retryable(), &error),
        };
        Self { may_have_happened: error.may_have_happened(), ..failure }
    }
}

impl From<AppendAtError> for Failure {
    fn from(error: AppendAtError) -> Self {
        match error {
            AppendAtError::Failed(error) => Self::of_change(error),
            AppendAtError::Overtaken { last } => Self::of("Overtaken", last, error),
            AppendAtError::SetBack { .. } => Self::new(error),
        }
    }
}

impl From<LeaseError> for Failure {
    fn from(error: LeaseError) -> Self {
        match error {
            LeaseError::Append(error) => error.into(),
            LeaseError::Read(ReplicaError::Log(error)) => error.into(),
            error => Self::new(error),
        }
    }
}

impl From<ReplicaError> for Failure {
    fn from(error: ReplicaError) -> Self {
        match error {
            ReplicaError::Log(error) => error.into(),
            ReplicaError::Trimmed { start, .. } => Self::of("Trimmed", start.get(), error),
            error => Self { is_retryable: error.is_retryable(), ..Self::new(error) },
        }
    }
}

impl From<ServiceError> for Failure {
    fn from(error: ServiceError) -> Self {
        match error {
            ServiceError::Log(error) => error.into(),
            ServiceError::Append(error) => error.into(),
            error => Self::retryable_if(error.is_retryable(), error),
        }
    }
}

impl From<ProposeError> for Failure {
    fn from(error: ProposeError) -> Self {
        Self {
            message: error.to_string(),
            may_have_happened: error.may_have_happened(),
            has_happened: error.effect == Effect::Once,
            ..error.cause.into()
        }
    }
}

impl From<ArchiveError> for Failure {
    fn from(error: ArchiveError) -> Self {
        match error {
            ArchiveError::Log(error) => error.into(),
            error => Self::retryable_if(error.is_retryable(), error),
        }
    }
}

impl From<Failure> for PyErr {
    fn from(failure: Failure) -> Self {
        let Failure { class, message, is_retryable, may_have_happened, has_happened, number } =
            failure;
        let raised = Python::attach(|py| {
            let class = py.import("loglog._errors")?.getattr(class)?;
            let error = class.call1((message,))?;
            error.setattr("retryable", is_retryable)?;
            error.setattr("may_have_happened", may_have_happened)?;
            error.setattr("has_happened", has_happened)?;
            error.setattr("_number", number)?;
            Ok(Self::from_value(error))
        });
        raised.unwrap_or_else(|error| error)
    }
}
