//! The measurements of a run: HDR histograms per kind of operation, and errors by kind.
//!
//! Two histograms per kind: *response* from the intended start, *service* from the send.
//! Values are nanoseconds with three significant digits; about 250 KB per histogram, which grows only beyond an hour.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;

use crate::targets::error_texts::ErrorTexts;
use crate::targets::operation::ErrorKind;
use crate::workload::LoadKind;

/// The initial range of a histogram, one hour, so that recording normally does not allocate.
const USUAL_NS_MAX: u64 = 3_600_000_000_000;
const SIGNIFICANT_DIGITS: u8 = 3;

/// An empty latency histogram. It grows for any value.
#[must_use]
pub fn histogram() -> Histogram<u64> {
    let mut histogram =
        Histogram::new_with_bounds(1, USUAL_NS_MAX, SIGNIFICANT_DIGITS).expect("constant bounds are valid");
    histogram.auto(true);
    histogram
}

/// Histograms of one kind of operation.
#[derive(Clone, Debug)]
pub struct KindRecorder {
    /// From the intended start to the answer.
    pub response: Histogram<u64>,
    /// From the send to the answer.
    pub service: Histogram<u64>,
}

impl KindRecorder {
    fn new() -> Self {
        Self { response: histogram(), service: histogram() }
    }
}

/// Everything measured in the window.
#[derive(Clone, Debug)]
pub struct Recorder {
    /// By [`LoadKind`]. Those of puts, gets and deletes are always there.
    kinds: [Option<KindRecorder>; LoadKind::ALL.len()],
    /// Compare-and-sets that found another value.
    pub conflicts: u64,
    errors: [u64; ErrorKind::ALL.len()],
    /// The same errors, by [`LoadKind`].
    failed: [u64; LoadKind::ALL.len()],
    /// What the server has said to the operations that it failed.
    pub error_texts: ErrorTexts,
    /// Operations of the window that succeeded.
    pub succeeded: u64,
}

impl Default for Recorder {
    fn default() -> Self {
        Self::new()
    }
}

impl Recorder {
    /// Nothing measured yet.
    #[must_use]
    pub fn new() -> Self {
        let kinds = LoadKind::ALL.map(|kind| (kind <= LoadKind::Delete).then(KindRecorder::new));
        Self {
            kinds,
            conflicts: 0,
            errors: [0; ErrorKind::ALL.len()],
            failed: [0; LoadKind::ALL.len()],
            error_texts: ErrorTexts::default(),
            succeeded: 0,
        }
    }

    /// The kinds that have latencies.
    pub fn kinds(&self) -> impl Iterator<Item = (LoadKind, &KindRecorder)> {
        let kinds = LoadKind::ALL.into_iter().filter_map(|kind| Some((kind, self.kinds[kind.number()].as_ref()?)));
        kinds.filter(|(_, recorder)| !recorder.response.is_empty())
    }

    /// The histograms of one kind, which are created when they are first needed.
    pub fn kind_mut(&mut self, kind: LoadKind) -> &mut KindRecorder {
        self.kinds[kind.number()].get_or_insert_with(KindRecorder::new)
    }

    /// Records an operation. The result of a success is its service time. The wait for a failure goes into the response
    /// histogram, unless it was a fast refusal.
    pub fn record(&mut self, kind: LoadKind, result: Result<u64, ErrorKind>, response_ns: u64) {
        match result {
            Ok(service_ns) => {
                self.succeeded += 1;
                self.kind_mut(kind).service += service_ns.max(1);
            }
            Err(error) => {
                self.errors[error as usize] += 1;
                self.failed[kind.number()] += 1;
            }
        }
        if result.err().is_none_or(|error| error.is_a_latency(response_ns)) {
            self.kind_mut(kind).response += response_ns.max(1);
        }
    }

    /// Number of failed operations.
    #[must_use]
    pub fn errors(&self) -> u64 {
        self.errors.iter().sum()
    }

    /// Number of failed operations of one kind.
    #[must_use]
    pub fn errors_of(&self, kind: LoadKind) -> u64 {
        self.failed[kind.number()]
    }

    /// Operations of the window, however they ended.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.succeeded + self.errors()
    }

    /// The kinds of errors that occurred.
    #[must_use]
    pub fn errors_by_kind(&self) -> BTreeMap<&'static str, u64> {
        ErrorKind::ALL
            .iter()
            .map(|kind| (kind.name(), self.errors[*kind as usize]))
            .filter(|(_, count)| *count > 0)
            .collect()
    }

    /// Response latencies of all kinds together.
    #[must_use]
    pub fn response(&self) -> Histogram<u64> {
        sum(self.kinds().map(|(_, recorder)| &recorder.response))
    }

    /// Service times of all kinds together.
    #[must_use]
    pub fn service(&self) -> Histogram<u64> {
        sum(self.kinds().map(|(_, recorder)| &recorder.service))
    }

    /// Adds what another round or thread measured.
    pub fn merge(&mut self, other: &Self) {
        for (kind, theirs) in other.kinds() {
            let mine = self.kind_mut(kind);
            add(&mut mine.response, &theirs.response);
            add(&mut mine.service, &theirs.service);
        }
        for (mine, theirs) in self.errors.iter_mut().zip(other.errors) {
            *mine += theirs;
        }
        for (mine, theirs) in self.failed.iter_mut().zip(other.failed) {
            *mine += theirs;
        }
        self.error_texts.merge(&other.error_texts);
        self.succeeded += other.succeeded;
        self.conflicts += other.conflicts;
    }
}

fn add(to: &mut Histogram<u64>, from: &Histogram<u64>) {
    to.add(from).expect("all histograms have the same bounds");
}

fn sum<'a>(parts: impl Iterator<Item = &'a Histogram<u64>>) -> Histogram<u64> {
    let mut total = histogram();
    parts.for_each(|part| add(&mut total, part));
    total
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_kinds_are_indexed_by_discriminant() {
        for (index, kind) in ErrorKind::ALL.iter().enumerate() {
            assert_eq!(*kind as usize, index);
        }
    }

    #[test]
    fn failures_do_not_improve_percentiles() {
        let mut recorder = Recorder::new();
        recorder.record(LoadKind::Put, Ok(900_000), 1_000_000);
        recorder.record(LoadKind::Put, Err(ErrorKind::Overloaded), 5_000);
        recorder.record(LoadKind::Get, Err(ErrorKind::Timeout), 5_000_000);
        assert_eq!(recorder.operations(), 3);
        assert_eq!(recorder.errors_by_kind(), BTreeMap::from([("overloaded", 1), ("timeout", 1)]));
        assert_eq!(recorder.response().len(), 2);
        assert!(recorder.response().max() >= 5_000_000);
        let mut total = Recorder::new();
        total.merge(&recorder);
        total.merge(&recorder);
        assert_eq!((total.operations(), total.errors(), total.response().len()), (6, 4, 4));
    }

    #[test]
    fn failures_that_users_waited_for_are_in_the_percentiles() {
        for error in ErrorKind::ALL {
            let mut recorder = Recorder::new();
            recorder.record(LoadKind::Put, Ok(900_000), 1_000_000);
            recorder.record(LoadKind::Put, Err(error), 3_000_000_000);
            assert!(recorder.response().max() >= 3_000_000_000, "{}", error.name());
            assert_eq!(recorder.service().len(), 1, "{}", error.name());
        }
    }
}
