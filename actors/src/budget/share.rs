//! Share: what one connection holds of something that all share, beyond what is its own.

use std::sync::Arc;

use tokio::sync::Semaphore;

/// Something that all connections share: bytes, or places.
#[derive(Clone, Debug)]
pub struct Pool(Arc<Semaphore>);

/// One connection's share.
#[derive(Debug)]
pub struct Share {
    pool: Pool,
    /// How much is its own, and never taken from the pool.
    own: usize,
    taken: usize,
    /// The same amount of what all connections of the client's name may hold.
    of_name: Option<Box<Self>>,
}

impl Pool {
    /// So much to share.
    #[must_use]
    pub fn new(units: usize) -> Self {
        Self(Arc::new(Semaphore::new(units.min(Semaphore::MAX_PERMITS))))
    }

    /// A connection's share, of which `own` is always there.
    #[must_use]
    pub fn share(&self, own: usize) -> Share {
        Share { pool: self.clone(), own, taken: 0, of_name: None }
    }
}

impl Share {
    /// From now on it is also taken from `pool`.
    pub fn limit_by(&mut self, pool: &Pool) {
        self.of_name = Some(Box::new(pool.share(self.own + self.taken)));
    }

    /// How much it could hold just now.
    #[must_use]
    pub fn room(&self) -> usize {
        let of_name = self.of_name.as_ref().map_or(usize::MAX, |share| share.room());
        of_name.min(self.own + self.taken + self.pool.0.available_permits())
    }

    /// Makes it as large as `wanted`, or returns what is not wanted any more. False: there is not
    /// so much, and it stays as it was.
    #[must_use]
    pub fn resize(&mut self, wanted: usize) -> bool {
        // All connections share a thread, so what `room` says is there.
        if wanted > self.room() || self.of_name.as_mut().is_some_and(|it| !it.resize(wanted)) {
            return false;
        }
        let wanted = wanted.saturating_sub(self.own);
        if let Some(more) = wanted.checked_sub(self.taken).filter(|more| *more > 0) {
            let Ok(permits) = u32::try_from(more) else { return false };
            match self.pool.0.try_acquire_many(permits) {
                Ok(taken) => taken.forget(),
                Err(_) => return false,
            }
        } else if self.taken > wanted {
            self.pool.0.add_permits(self.taken - wanted);
        }
        self.taken = wanted;
        true
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.pool.0.add_permits(self.taken);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_its_own_is_there_when_the_pool_is_empty() {
        let pool = Pool::new(100);
        let (mut greedy, mut modest) = (pool.share(10), pool.share(10));
        assert!(greedy.resize(110));
        assert!(!greedy.resize(111));
        assert!(modest.resize(10));
        assert!(!modest.resize(11));
        assert_eq!((greedy.room(), modest.room()), (110, 10));
        assert!(greedy.resize(50));
        assert!(modest.resize(70));
        drop(greedy);
        assert_eq!(modest.room(), 110);
        assert!(modest.resize(0));
        assert_eq!(pool.share(0).room(), 100);
    }
}
