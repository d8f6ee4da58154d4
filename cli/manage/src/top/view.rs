//! What is known of each node, and which one is selected. Rates use the nodes' own clocks.

use std::collections::BTreeMap;

use super::sample::{Actors, Sample};

#[derive(Debug)]
pub(super) struct View {
    nodes: Vec<Known>,
    chosen: usize,
}

#[derive(Debug)]
pub(super) struct Known {
    pub(super) admin: String,
    /// Its last answer.
    pub(super) sample: Option<Sample>,
    /// Why there is no newer one.
    pub(super) error: Option<String>,
    rates: BTreeMap<String, f64>,
}

impl View {
    pub(super) fn new(admins: &[String]) -> Self {
        let known = |admin: &String| Known {
            admin: admin.clone(),
            sample: None,
            error: None,
            rates: BTreeMap::new(),
        };
        Self { nodes: admins.iter().map(known).collect(), chosen: 0 }
    }

    /// Adds the answer of the node with index `at`.
    pub(super) fn take(&mut self, at: usize, answer: Result<Sample, String>) {
        let node = &mut self.nodes[at];
        match answer {
            Ok(sample) => {
                if let Some(before) = &node.sample {
                    node.rates = rates(&before.actors, &sample.actors);
                }
                node.sample = Some(sample);
                node.error = None;
            }
            Err(error) => node.error = Some(error),
        }
    }

    pub(super) fn nodes(&self) -> &[Known] {
        &self.nodes
    }

    /// The selected node.
    pub(super) fn chosen(&self) -> &Known {
        &self.nodes[self.chosen]
    }

    pub(super) fn next(&mut self) {
        self.chosen = (self.chosen + 1) % self.nodes.len();
    }

    pub(super) fn previous(&mut self) {
        self.chosen = (self.chosen + self.nodes.len() - 1) % self.nodes.len();
    }
}

impl Known {
    /// An actor's messages a second; `None` if it was seen only once.
    pub(super) fn rate(&self, actor: &str) -> Option<f64> {
        self.rates.get(actor).copied()
    }
}

fn rates(before: &Actors, now: &Actors) -> BTreeMap<String, f64> {
    let Some(ms) = now.unix_ms.checked_sub(before.unix_ms).filter(|ms| *ms > 0) else {
        return BTreeMap::new();
    };
    let old: BTreeMap<&str, u64> =
        before.actors.iter().map(|actor| (actor.name.as_str(), actor.handled)).collect();
    let rate = |name: &str, handled: u64| {
        // After a restart, the count begins at zero.
        let handled = handled.checked_sub(*old.get(name)?)?;
        Some((name.to_owned(), handled as f64 * 1000.0 / ms as f64))
    };
    now.actors.iter().filter_map(|actor| rate(&actor.name, actor.handled)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::sample::Actor;
    use super::*;

    fn sample(unix_ms: u64, handled: &[(&str, u64)]) -> Sample {
        let actor = |(name, handled): &(&str, u64)| Actor {
            name: (*name).to_owned(),
            handled: *handled,
            ..Actor::default()
        };
        let actors = Actors { node: 1, unix_ms, actors: handled.iter().map(actor).collect() };
        Sample { actors, ..Sample::default() }
    }

    #[test]
    fn rates_follow_from_two_samples_and_a_new_life_has_none() {
        let mut view = View::new(&["a:1".to_owned(), "b:2".to_owned()]);
        view.take(0, Ok(sample(1000, &[("x", 10), ("y", 50)])));
        assert_eq!(view.chosen().rate("x"), None);
        view.take(0, Ok(sample(3000, &[("x", 30), ("y", 5), ("z", 9)])));
        assert_eq!(view.chosen().rate("x"), Some(10.0));
        assert_eq!((view.chosen().rate("y"), view.chosen().rate("z")), (None, None));
        view.take(0, Err("gone".to_owned()));
        assert_eq!(view.chosen().error.as_deref(), Some("gone"));
        assert!(view.chosen().sample.is_some(), "what it said last stays");
        view.previous();
        assert_eq!(view.chosen().admin, "b:2");
        view.next();
        assert_eq!(view.chosen().admin, "a:1");
    }
}
