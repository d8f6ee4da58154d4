//! The terms of the batches that were trimmed, by which logs are compared that no longer overlap
//! (S40).

use loglog_proto::{Index, Term};

/// So many of the newest terms are remembered. They fit into a slot of `meta` beside the members.
const TERMS_MAX: usize = 256;

/// The terms of trimmed batches, as far as they are known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrimmedTerms(Vec<TermRun>);

/// Committed batches of one term, both ends included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TermRun {
    term: Term,
    first: Index,
    last: Index,
}

impl TrimmedTerms {
    /// Notes that the committed batches from `first` to `last` have this term. Older ones were
    /// noted before.
    pub fn note(&mut self, term: Term, first: Index, last: Index) {
        match self.0.last_mut() {
            Some(run) if run.term == term => run.last = last,
            _ => self.0.push(TermRun { term, first, last }),
        }
        self.0.drain(..self.0.len().saturating_sub(TERMS_MAX));
    }

    /// The term of a trimmed batch, unless it is forgotten.
    #[must_use]
    pub fn term_of(&self, index: Index) -> Option<Term> {
        self.0.iter().find(|run| (run.first..=run.last).contains(&index)).map(|run| run.term)
    }

    /// Returns the oldest kept term, if newer ones have displaced this batch's lower term.
    #[must_use]
    pub fn displaced_by(&self, index: Index) -> Option<Term> {
        let oldest = self.0.first().filter(|_| self.0.len() == TERMS_MAX)?;
        (index < oldest.first).then_some(oldest.term)
    }

    /// Term, first and last index of each run, as little-endian u64
    /// (docs/reference/format.md#meta).
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let numbers = self.0.iter().flat_map(|it| [it.term.get(), it.first.get(), it.last.get()]);
        numbers.flat_map(u64::to_le_bytes).collect()
    }

    /// Reads what [`TrimmedTerms::encode`] wrote. `None` for anything else.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (numbers, []) = bytes.as_chunks() else { return None };
        let (runs, []) = numbers.as_chunks() else { return None };
        let run = |run: &[[u8; 8]; 3]| {
            let [term, first, last] = run.map(u64::from_le_bytes);
            TermRun { term: Term::new(term), first: Index::new(first), last: Index::new(last) }
        };
        (runs.len() <= TERMS_MAX).then(|| Self(runs.iter().map(run).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s40_the_newest_terms_are_remembered_and_gaps_stay_unknown() {
        let mut terms = TrimmedTerms::default();
        for term in 1..=300 {
            terms.note(Term::new(term), Index::new(10 * term), Index::new(10 * term + 2));
            terms.note(Term::new(term), Index::new(10 * term + 3), Index::new(10 * term + 5));
        }
        let term_of = |index| terms.term_of(Index::new(index)).map(Term::get);
        assert_eq!([445, 450, 455, 456].map(term_of), [None, Some(45), Some(45), None]);
        let displaced_by = |index| terms.displaced_by(Index::new(index)).map(Term::get);
        assert_eq!([445, 450, 456].map(displaced_by), [Some(45), None, None]);
        let bytes = terms.encode();
        assert_eq!(TrimmedTerms::decode(&bytes[8..]), None);
        assert_eq!(TrimmedTerms::decode(&bytes.repeat(2)), None);
        assert_eq!(TrimmedTerms::decode(&bytes), Some(terms));
    }
}
