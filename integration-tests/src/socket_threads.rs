//! Which fault tests run their nodes with socket threads, as machines from four cores on do.

/// The variable for `network.threads`. A test's own `--set` wins over it.
pub(crate) const VARIABLE: &str = "LOGLOGD_NETWORK__THREADS";

/// `network.threads` for the nodes of the calling test, if it is a fault test. The test's name
/// decides, unless the variable is set. A failure shows the choice.
pub(crate) fn choose() -> Option<String> {
    let program = std::env::current_exe().ok()?;
    if !program.file_name()?.to_str()?.starts_with("faults-") {
        return None;
    }
    let threads = std::env::var(VARIABLE).unwrap_or_else(|_| {
        let name = loglog_proto::crc32c(std::thread::current().name().unwrap_or("").as_bytes());
        ["1", "2", "2", "3"][name as usize % 4].to_owned()
    });
    println!("nodes run with network.threads={threads}");
    Some(threads)
}
