//! How many threads serve a port's sockets.

use rustix::process::{Resource, getrlimit};

/// Cores that are left to consensus and the segment writer.
const OTHER_CORES: usize = 2;
/// With fewer, the threads' own file descriptors would be missed.
const DESCRIPTORS_PER_CORE: u64 = 64;
/// More threads would wait for the one that orders their work.
const AUTOMATIC_THREADS_MAX: usize = 12;

/// How many threads of their own the sockets get, by a `setting` like `network.threads`. With none,
/// they share that of their owner. Without `uses_cores`, 0 means one thread.
#[must_use]
pub fn socket_threads(setting: u32, uses_cores: bool) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let descriptors = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let cores = cores.min(usize::try_from(descriptors / DESCRIPTORS_PER_CORE).unwrap_or(cores));
    count(setting, if uses_cores { cores } else { 1 })
}

fn count(setting: u32, cores: usize) -> usize {
    let wanted = match setting {
        0 => cores.saturating_sub(OTHER_CORES).min(AUTOMATIC_THREADS_MAX),
        set => set as usize,
    };
    if wanted > 1 { wanted } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_threads_follows_the_cores_unless_it_is_set() {
        assert_eq!([1, 2, 3, 4, 8, 64].map(|cores| count(0, cores)), [0, 0, 0, 2, 6, 12]);
        assert_eq!((count(1, 64), count(4, 2)), (0, 4));
    }
}
