//! Searches for an order of calls that explains their results: Wing and Gong's algorithm, with Lowe's memoization.
//!
//! The search is depth first. A call is eligible if no unplaced call returned before it began. Each step places an
//! eligible call whose results match the model, or else backtracks. No pair of placed calls and state is tried twice;
//! both are remembered as 128-bit fingerprints.
//!
//! Three rules shorten the search without missing an order:
//! * An eligible call that only observes is placed at once: postponing it cannot help.
//! * An unknown write is placed only where it makes the next known call match, because it can always be delayed until
//!   then. A call with several operations may need several such writes. If some unknown calls are entangled
//!   (compare-and-sets or several operations), unknown calls are tried anywhere.
//! * Calls are tried in the order of their positions. This is only a hint: wrong positions cost time, not correctness.
//!
//! The work is bounded. Beyond the bound, the result is undecided.

use foldhash::fast::FixedState;
use hashbrown::HashSet;
use ringraft_net::wire::Operation;
use xxhash_rust::xxh3::xxh3_128;

use super::calls::{Calls, Known, LogPosition, Unknown, is_write, key_of};
use super::model::Model;
use super::pending::Pending;

/// The ordering constraint for the known calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CallOrder {
    /// Log positions; reads at one position may come in any order. Real time constrains only unknown calls.
    Given,
    /// Real time only: a call that returned before another began comes first.
    Time,
}

/// The result of the search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SearchResult {
    /// There is an order.
    Explained,
    /// There is none. The longest attempt could place none of these calls of the history.
    Impossible(Vec<usize>),
    /// The bound on work was reached.
    Undecided,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NextCall {
    Known(u32),
    Unknown(u32),
}

/// One placed call and its alternatives. The last frame's choices are at the end of the shared list of choices.
#[derive(Debug)]
struct SearchFrame {
    first: usize,
    next: usize,
    complete: bool,
    undo_mark: usize,
    taken: Option<NextCall>,
}

/// Calls shown when there is no order.
const STUCK_MAX: usize = 6;

/// Looks for an order of `calls`, with at most `steps_max` applications of a call to the model.
pub(super) fn search(calls: &Calls<'_>, order: CallOrder, steps_max: u64) -> SearchResult {
    let mut known: Vec<Known<'_>> = calls.known.clone();
    if order == CallOrder::Time {
        known.retain(|known| !known.stale);
    }
    let mut unknown = calls.unknown.clone();
    unknown.sort_by_key(|unknown| unknown.call.invoked);
    let spans = known.iter().zip(0..).map(|(known, rank)| match order {
        CallOrder::Given => (rank, known.returned),
        CallOrder::Time => (known.call.invoked, known.returned),
    });
    let search = Search {
        pending: Pending::new(spans),
        used: vec![false; unknown.len()],
        entangled: unknown.iter().any(|unknown| is_entangled(&unknown.call.operations)),
        known,
        unknown,
        order,
        model: Model::new(),
        visited: HashSet::default(),
        placed: 0,
        steps_left: steps_max,
        frames: Vec::new(),
        choices: Vec::new(),
        window: Vec::new(),
        stuck: (usize::MAX, Vec::new()),
    };
    search.run()
}

/// Whether a call's effect depends on the state or spans several keys.
fn is_entangled(operations: &[Operation]) -> bool {
    operations.len() > 1 || matches!(operations, [Operation::CompareAndSet { .. }])
}

struct Search<'a> {
    known: Vec<Known<'a>>,
    unknown: Vec<Unknown<'a>>,
    order: CallOrder,
    entangled: bool,
    model: Model<'a>,
    pending: Pending,
    used: Vec<bool>,
    visited: HashSet<u128, FixedState>,
    placed: u128,
    steps_left: u64,
    frames: Vec<SearchFrame>,
    choices: Vec<NextCall>,
    window: Vec<u32>,
    /// Known calls left in the longest attempt, and those that could not be placed then.
    stuck: (usize, Vec<usize>),
}

impl Search<'_> {
    fn run(mut self) -> SearchResult {
        self.enter();
        while !self.pending.is_empty() {
            if self.steps_left == 0 {
                return SearchResult::Undecided;
            }
            if self.advance() {
                self.enter();
            } else if !self.leave() {
                return SearchResult::Impossible(self.stuck.1);
            }
        }
        SearchResult::Explained
    }

    /// Opens the frame of the next step with the most promising choices.
    fn enter(&mut self) {
        let (first, undo_mark) = (self.choices.len(), self.model.mark());
        let complete = self.choose_first();
        if self.choices.len() == first && self.pending.len() < self.stuck.0 {
            let stuck = self.window.iter().take(STUCK_MAX).map(|rank| self.known[*rank as usize].number);
            self.stuck = (self.pending.len(), stuck.collect());
        }
        self.frames.push(SearchFrame { first, next: first, complete, undo_mark, taken: None });
    }

    /// Undoes the last frame's choice and makes the next one. Returns false if none is left.
    fn advance(&mut self) -> bool {
        loop {
            self.take_back();
            let Some(frame) = self.frames.last_mut() else { return false };
            if frame.next == self.choices.len() {
                if frame.complete {
                    return false;
                }
                frame.complete = true;
                frame.next = frame.first;
                self.choices.truncate(frame.first);
                self.choose_all();
                continue;
            }
            let choice = self.choices[frame.next];
            frame.next += 1;
            if self.place(choice) && self.visited.insert(self.placed ^ self.model.fingerprint()) {
                return true;
            }
        }
    }

    /// Drops the last frame; false when it was the first.
    fn leave(&mut self) -> bool {
        if let Some(frame) = self.frames.pop() {
            self.choices.truncate(frame.first);
        }
        !self.frames.is_empty()
    }

    fn place(&mut self, choice: NextCall) -> bool {
        let placed = match choice {
            NextCall::Known(rank) => {
                let applied = self.fits(rank);
                if applied {
                    self.pending.remove(rank);
                }
                applied
            }
            NextCall::Unknown(number) => {
                self.used[number as usize] = true;
                self.apply_unknown(number)
            }
        };
        self.placed ^= identity(choice);
        if let Some(frame) = self.frames.last_mut() {
            frame.taken = Some(choice);
        }
        assert!(placed, "a choice was tried before it became one");
        placed
    }

    fn take_back(&mut self) {
        let Some(frame) = self.frames.last_mut() else { return };
        let Some(choice) = frame.taken.take() else { return };
        self.model.undo_to(frame.undo_mark);
        self.placed ^= identity(choice);
        match choice {
            NextCall::Known(rank) => self.pending.restore(rank),
            NextCall::Unknown(number) => self.used[number as usize] = false,
        }
    }

    /// The log position of the next known call in the order of the positions.
    fn next_position(&self) -> LogPosition {
        let next = self.pending.in_order().next();
        next.map_or((u64::MAX, u32::MAX), |rank| position_of(&self.known[rank as usize]))
    }

    /// The known calls that may be next, in the order of their ranks.
    fn fill_window(&mut self) {
        self.window.clear();
        match self.order {
            CallOrder::Given => {
                let (next, latest) = (self.next_position(), self.pending.first_return());
                let same = self.pending.in_order().take_while(|rank| position_of(&self.known[*rank as usize]) == next);
                let in_time = |rank: &u32| {
                    let known = &self.known[*rank as usize];
                    known.stale || known.call.invoked <= latest
                };
                self.window.extend(same.filter(in_time));
            }
            CallOrder::Time => {
                self.window.extend(self.pending.first());
                self.window.sort_unstable();
            }
        }
    }

    /// Chooses the first call that fits, or the unknown calls that make it fit. Returns true if it only observes, so
    /// that no other call needs to be tried.
    fn choose_first(&mut self) -> bool {
        if self.pending.is_empty() {
            return true;
        }
        self.fill_window();
        for at in 0..self.window.len() {
            let (rank, mark) = (self.window[at], self.model.mark());
            if self.fits(rank) {
                self.model.undo_to(mark);
                self.choices.push(NextCall::Known(rank));
                return !self.known[rank as usize].results.iter().any(is_write);
            }
            let before = self.choices.len();
            self.choose_helpful(rank);
            if self.choices.len() > before {
                return false;
            }
        }
        false
    }

    /// Every call that may be next.
    fn choose_all(&mut self) {
        self.fill_window();
        for at in 0..self.window.len() {
            let (rank, mark) = (self.window[at], self.model.mark());
            if self.fits(rank) {
                self.model.undo_to(mark);
                self.choices.push(NextCall::Known(rank));
            } else {
                self.choose_helpful(rank);
            }
        }
        if self.entangled {
            self.choose_unknown(Self::is_about);
        }
    }

    /// The unknown calls after which the known call at `rank` fits, or which it may need besides others.
    fn choose_helpful(&mut self, rank: u32) {
        let before = self.choices.len();
        self.choose_unknown(|search, _| search.fits(rank));
        let wanted = &self.known[rank as usize].call.operations;
        if wanted.len() > 1 && self.choices.len() == before {
            self.choose_unknown(|search, number| share_a_key(wanted, &search.unknown[number].call.operations));
        }
    }

    /// Whether an unknown call shares a key with an eligible known call or another unplaced unknown call. If not, it
    /// can be delayed.
    fn is_about(&mut self, number: usize) -> bool {
        let this = &self.unknown[number].call.operations;
        let of_known = |rank: &u32| share_a_key(this, &self.known[*rank as usize].call.operations);
        let of_unknown = |(other, unknown): (usize, &Unknown<'_>)| {
            other != number && !self.used[other] && share_a_key(this, &unknown.call.operations)
        };
        self.window.iter().any(of_known) || self.unknown.iter().enumerate().any(of_unknown)
    }

    /// Chooses the eligible unknown calls that change the state and satisfy `good`.
    fn choose_unknown(&mut self, good: impl Fn(&mut Self, usize) -> bool) {
        let latest = self.pending.first_return();
        let next = if self.order == CallOrder::Given { self.next_position() } else { (u64::MAX, u32::MAX) };
        for number in 0..self.unknown.len() {
            if self.unknown[number].call.invoked > latest {
                break;
            }
            if self.used[number] || self.unknown[number].behind > next {
                continue;
            }
            let mark = self.model.mark();
            if self.apply_unknown(number as u32) && good(self, number) {
                self.choices.push(NextCall::Unknown(number as u32));
            }
            self.model.undo_to(mark);
        }
    }

    /// Applies the known call at `rank` if the model agrees with its results.
    fn fits(&mut self, rank: u32) -> bool {
        self.steps_left = self.steps_left.saturating_sub(1);
        let known = self.known[rank as usize];
        self.model.apply(&known.call.operations, known.results).is_ok()
    }

    fn apply_unknown(&mut self, number: u32) -> bool {
        self.steps_left = self.steps_left.saturating_sub(1);
        let call = self.unknown[number as usize].call;
        self.model.apply_unknown(&call.operations)
    }
}

fn position_of(known: &Known<'_>) -> LogPosition {
    (known.position.index, known.position.position)
}

fn share_a_key(one: &[Operation], other: &[Operation]) -> bool {
    one.iter().filter_map(key_of).any(|key| other.iter().filter_map(key_of).any(|other| other == key))
}

fn identity(choice: NextCall) -> u128 {
    let (kind, number) = match choice {
        NextCall::Known(rank) => (0, rank),
        NextCall::Unknown(number) => (1, number),
    };
    xxh3_128(&(u64::from(number) << 1 | kind).to_le_bytes())
}
