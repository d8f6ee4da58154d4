//! Quantiles of latencies, and the median of a few figures.

use std::time::Duration;

use hdrhistogram::Histogram;

/// From 1 µs to ten minutes, with three digits. Anything beyond counts as the limit.
const NANOS: (u64, u64) = (1_000, 600_000_000_000);

#[derive(Clone, Debug)]
pub struct Latencies(Histogram<u64>);

impl Default for Latencies {
    fn default() -> Self {
        Self(
            Histogram::new_with_bounds(NANOS.0, NANOS.1, 3).expect("bounds in order, three digits"),
        )
    }
}

impl Latencies {
    pub fn record(&mut self, took: Duration) {
        let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.0.saturating_record(nanos.clamp(NANOS.0, NANOS.1));
    }

    pub fn add(&mut self, other: &Self) {
        self.0.add(&other.0).expect("histograms of the same bounds");
    }

    pub fn len(&self) -> u64 {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The `quantile` of all latencies in microseconds, or 0 if there are none.
    pub fn at(&self, quantile: f64) -> f64 {
        if self.is_empty() { 0.0 } else { micros(self.0.value_at_quantile(quantile)) }
    }

    /// The longest latency in microseconds.
    pub fn max(&self) -> f64 {
        if self.is_empty() { 0.0 } else { micros(self.0.max()) }
    }

    /// The usual quantiles in words.
    pub fn words(&self) -> String {
        let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|quantile| time(self.at(quantile)));
        format!("p50 {p50}, p99 {p99}, p999 {p999}, max {}", time(self.max()))
    }
}

#[expect(clippy::cast_precision_loss, reason = "ten minutes of nanoseconds are exact")]
fn micros(nanos: u64) -> f64 {
    nanos as f64 / 1000.0
}

/// Microseconds, with three digits.
pub fn time(micros: f64) -> String {
    match micros {
        us if us < 1e3 => format!("{us:.0} us"),
        us if us < 1e4 => format!("{:.2} ms", us / 1e3),
        us if us < 1e6 => format!("{:.0} ms", us / 1e3),
        us => format!("{:.2} s", us / 1e6),
    }
}

/// The middle of the values, or between the two that are there. `None` if there are none.
pub fn median(values: impl IntoIterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    let upper = *values.get(middle)?;
    Some(if values.len() % 2 == 1 { upper } else { f64::midpoint(values[middle - 1], upper) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_is_the_middle() {
        assert_eq!(median([]), None);
        assert_eq!(median([3.0]), Some(3.0));
        assert_eq!(median([9.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median([4.0, 1.0, 2.0, 100.0]), Some(3.0));
    }

    #[test]
    fn quantiles_are_of_what_was_recorded() {
        let mut all = Latencies::default();
        assert_eq!((all.len(), all.at(0.5), all.max()), (0, 0.0, 0.0));
        for us in 1..=1000 {
            all.record(Duration::from_micros(us));
        }
        assert!((all.at(0.5) - 500.0).abs() < 1.0, "{}", all.at(0.5));
        assert!((all.max() - 1000.0).abs() < 1.0, "{}", all.max());
        let mut more = Latencies::default();
        more.record(Duration::from_secs(3600));
        all.add(&more);
        assert_eq!(all.len(), 1001);
        assert!((all.max() / 6e8 - 1.0).abs() < 0.01, "the bound: {}", all.max());
    }

    #[test]
    fn times_have_three_digits() {
        for (us, text) in [
            (0.4, "0 us"),
            (999.0, "999 us"),
            (1234.0, "1.23 ms"),
            (45_600.0, "46 ms"),
            (2e6, "2.00 s"),
        ] {
            assert_eq!(time(us), text);
        }
    }
}
