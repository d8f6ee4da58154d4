//! Decisions: appends that depend on the state.

use bytes::Bytes;
use loglog_proto::response::Appended;

use super::error::DecideError;
use super::{Replica, StateMachine};
use crate::append_error::AppendError;
use crate::log::Log;
use crate::pipeline::AppendOptions;

impl<L: Log, S: StateMachine> Replica<L, S> {
    /// Appends the event that `decide` makes of the newest state, with no other entry in between,
    /// and applies it. If another append comes first, `decide` is called again with the newer
    /// state. An error of `decide` ends this, and nothing is appended.
    ///
    /// ```
    /// # use std::io::{Read, Write};
    /// # use loglog_client::{ApplyError, DecideError, Entry, MemoryLog, Replica, ReplicaOptions};
    /// # #[derive(Default)]
    /// # struct Balance(i64);
    /// # impl loglog_client::StateMachine for Balance {
    /// #     fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
    /// #         self.0 += std::str::from_utf8(&entry.payload)?.parse::<i64>()?;
    /// #         Ok(())
    /// #     }
    /// #     fn snapshot(&self, _: &mut dyn Write) -> std::io::Result<()> { Ok(()) }
    /// #     fn restore(&mut self, _: &mut dyn Read) -> std::io::Result<()> { Ok(()) }
    /// # }
    /// # loglog_client::block_on(async {
    /// # let options = ReplicaOptions::default();
    /// let mut account = Replica::open(MemoryLog::new(), Balance(100), options).await?;
    /// let withdraw = |balance: &Balance| match balance.0 {
    ///     70.. => Ok("-70"),
    ///     _ => Err("too little money"),
    /// };
    /// account.decide(withdraw).await?;
    /// assert_eq!(account.state().0, 30);
    /// assert!(matches!(account.decide(withdraw).await, Err(DecideError::Refused(_))));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # }).unwrap();
    /// ```
    ///
    /// In a log that others append to all the time, another append nearly always comes first. Then
    /// use a [`Service`](crate::Service), whose proposals never conflict.
    ///
    /// Cancelling the call does not undo the append, as with
    /// [`Client::append`](crate::Client::append).
    ///
    /// # Errors
    /// [`DecideError`] says whether the event may be in the log all the same. If so, try again only
    /// if `decide` can see in the state that the event is there: else it may be appended twice.
    pub async fn decide<P, E>(
        &mut self,
        mut decide: impl FnMut(&S) -> Result<P, E>,
    ) -> Result<Appended, DecideError<E>>
    where
        P: Into<Bytes>,
    {
        loop {
            let end = self.catch_up().await?;
            // If a due snapshot fails, that is known before anything is appended.
            self.save()?;
            let event = decide(self.state()).map_err(DecideError::Refused)?.into();
            let options = AppendOptions::default().expect_end(end);
            match self.log().append_with(event, options).await {
                Ok(appended) => {
                    return match self.catch_up_to(appended.end).await {
                        Ok(_) => Ok(appended),
                        Err(source) => Err(DecideError::Unapplied { appended, source }),
                    };
                }
                Err(AppendError::Conflict { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Read, Write};

    use super::*;
    use crate::memory::MemoryLog;
    use crate::read::Entry;
    use crate::state_machine::{ApplyError, ReplicaOptions};

    /// Counts as long as each entry is the next number.
    #[derive(Default)]
    struct Count(u64);

    impl StateMachine for Count {
        fn apply(&mut self, entry: &Entry) -> Result<(), ApplyError> {
            let number: u64 = std::str::from_utf8(&entry.payload)?.parse()?;
            self.0 += 1;
            if number == self.0 { Ok(()) } else { Err("decided on an old state".into()) }
        }

        fn snapshot(&self, _: &mut dyn Write) -> io::Result<()> {
            Ok(())
        }

        fn restore(&mut self, _: &mut dyn Read) -> io::Result<()> {
            Ok(())
        }
    }

    async fn open(log: &MemoryLog) -> Replica<MemoryLog, Count> {
        Replica::open(log.clone(), Count::default(), ReplicaOptions::default()).await.unwrap()
    }

    #[tokio::test]
    async fn decisions_of_many_are_each_made_on_the_newest_state() {
        let log = MemoryLog::new();
        let count = async || {
            let (mut replica, mut calls) = (open(&log).await, 0);
            for _ in 0..20 {
                let next = |count: &Count| {
                    calls += 1;
                    Ok::<_, &str>((count.0 + 1).to_string())
                };
                let appended = replica.decide(next).await.unwrap();
                assert_eq!(replica.at(), appended.end, "it is applied");
            }
            calls
        };
        let (one, two, three) = tokio::join!(count(), count(), count());
        assert!(one + two + three > 60, "there were conflicts");
        assert_eq!(open(&log).await.state().0, 60);
    }

    #[tokio::test]
    async fn what_is_refused_was_refused_on_the_newest_state_and_is_not_appended() {
        let log = MemoryLog::new();
        let mut replica = open(&log).await;
        let end = log.append("1").await.unwrap().end;
        let refuse = |count: &Count| Err::<&str, _>(count.0);
        let error = replica.decide(refuse).await.unwrap_err();
        assert!(matches!(error, DecideError::Refused(1)) && !error.may_have_happened());
        assert_eq!(log.end().await.unwrap(), end);
    }

    #[tokio::test]
    async fn an_event_that_cannot_be_applied_is_said_to_be_in_the_log() {
        let log = MemoryLog::new();
        let mut replica = open(&log).await;
        let error = replica.decide(|_| Ok::<_, &str>("7")).await.unwrap_err();
        assert!(matches!(error, DecideError::Unapplied { .. }) && error.may_have_happened());
        let error = replica.decide(|_| Ok::<_, &str>("2")).await.unwrap_err();
        assert!(matches!(error, DecideError::Behind(_)) && !error.may_have_happened());
    }
}
