//! The trait of everything that is a log. All implementations pass the
//! tests in `integration-tests/tests/kit/conformance.rs`.

use std::ops::RangeBounds;

use bytes::Bytes;
use loglog_proto::response::{Appended, Data};
use loglog_proto::{ClusterId, Length, Offset};

use crate::append_error::AppendError;
use crate::client::{Client, Ends};
use crate::error::Error;
use crate::pipeline::{AppendOptions, Pipeline, PipelineOptions};
use crate::read::{Entries, EntriesOptions, Follow, ReadOptions};

/// A strictly ordered, append-only log: a [`Client`] or a [`MemoryLog`](crate::MemoryLog). Clones
/// are handles of the same log.
///
/// Each method is described at the method of [`Client`] with the same name.
pub trait Log: Clone + Send + Sync + 'static {
    /// See [`Client::cluster`].
    ///
    /// # Errors
    /// [`Error`] if no node answers.
    fn cluster(&self) -> impl Future<Output = Result<ClusterId, Error>> + Send;

    /// See [`Client::append_with`].
    ///
    /// # Errors
    /// [`AppendError`] says whether to try again, and whether the entry may be in the log all the
    /// same.
    fn append_with(
        &self,
        payload: impl Into<Bytes> + Send,
        options: AppendOptions,
    ) -> impl Future<Output = Result<Appended, AppendError>> + Send;

    /// See [`Client::append`].
    ///
    /// # Errors
    /// As [`Log::append_with`].
    fn append(
        &self,
        payload: impl Into<Bytes> + Send,
    ) -> impl Future<Output = Result<Appended, AppendError>> + Send {
        self.append_with(payload, AppendOptions::default())
    }

    /// See [`Client::pipeline`].
    #[must_use]
    fn pipeline(&self, options: PipelineOptions) -> Pipeline;

    /// See [`Client::read_with`].
    ///
    /// # Errors
    /// [`Error::Trimmed`], [`Error::BeyondEnd`], or if no node answers.
    fn read_with(&self, options: ReadOptions) -> impl Future<Output = Result<Data, Error>> + Send;

    /// See [`Client::read`].
    ///
    /// # Errors
    /// As [`Log::read_with`].
    fn read(
        &self,
        offset: Offset,
        limit: Length,
    ) -> impl Future<Output = Result<Data, Error>> + Send {
        self.read_with(ReadOptions::at(offset).limit(limit))
    }

    /// See [`Client::ends`].
    ///
    /// # Errors
    /// [`Error`] if the leader does not answer.
    fn ends(&self) -> impl Future<Output = Result<Ends, Error>> + Send;

    /// See [`Client::end`].
    ///
    /// # Errors
    /// As [`Log::ends`].
    fn end(&self) -> impl Future<Output = Result<Offset, Error>> + Send {
        async move { Ok(self.ends().await?.end) }
    }

    /// See [`Client::known_ends`].
    ///
    /// # Errors
    /// [`Error`] if no node answers.
    fn known_ends(&self) -> impl Future<Output = Result<Ends, Error>> + Send;

    /// See [`Client::entries_with`].
    fn entries_with(&self, range: impl RangeBounds<Offset>, options: EntriesOptions) -> Entries;

    /// See [`Client::entries`].
    fn entries(&self, range: impl RangeBounds<Offset>) -> Entries {
        self.entries_with(range, EntriesOptions::default())
    }

    /// See [`Client::follow_with`].
    fn follow_with(&self, from: Offset, options: EntriesOptions) -> Follow;

    /// See [`Client::follow`].
    fn follow(&self, from: Offset) -> Follow {
        self.follow_with(from, EntriesOptions::default())
    }

    /// See [`Client::tail_start`].
    ///
    /// # Errors
    /// [`Error`] if no node answers, or if entries are damaged.
    fn tail_start(&self, count: u64) -> impl Future<Output = Result<Offset, Error>> + Send;

    /// See [`Client::trim`]. Returns the new start of the log.
    ///
    /// # Errors
    /// [`Error::Refused`] if the log cannot be trimmed there.
    fn trim(&self, before: Offset) -> impl Future<Output = Result<Offset, Error>> + Send;
}

impl Log for Client {
    fn cluster(&self) -> impl Future<Output = Result<ClusterId, Error>> + Send {
        Self::cluster(self)
    }

    fn append_with(
        &self,
        payload: impl Into<Bytes> + Send,
        options: AppendOptions,
    ) -> impl Future<Output = Result<Appended, AppendError>> + Send {
        Self::append_with(self, payload, options)
    }

    fn pipeline(&self, options: PipelineOptions) -> Pipeline {
        Self::pipeline(self, options)
    }

    fn read_with(&self, options: ReadOptions) -> impl Future<Output = Result<Data, Error>> + Send {
        Self::read_with(self, options)
    }

    fn ends(&self) -> impl Future<Output = Result<Ends, Error>> + Send {
        Self::ends(self)
    }

    fn known_ends(&self) -> impl Future<Output = Result<Ends, Error>> + Send {
        Self::known_ends(self)
    }

    fn entries_with(&self, range: impl RangeBounds<Offset>, options: EntriesOptions) -> Entries {
        Self::entries_with(self, range, options)
    }

    fn follow_with(&self, from: Offset, options: EntriesOptions) -> Follow {
        Self::follow_with(self, from, options)
    }

    fn tail_start(&self, count: u64) -> impl Future<Output = Result<Offset, Error>> + Send {
        Self::tail_start(self, count)
    }

    async fn trim(&self, before: Offset) -> Result<Offset, Error> {
        Ok(Offset::new(Self::trim(self, before).await?.start))
    }
}
