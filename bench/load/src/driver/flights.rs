//! The operations in flight: sends their requests, and turns the answers into results.
//!
//! Invariants: an operation holds one slot from its first request to its last answer; a tag names one use of a slot, so
//! a late answer is ignored; slots are made once.

use std::collections::VecDeque;

use ringraft_checker::linearizability::stream::{ABSENT, KeyCall, KeyEffect, NEVER};

use crate::targets::operation::ErrorKind;
use crate::targets::{Busy, LoadTarget, Observation};
use crate::workload::{LoadKind, Workload};

/// The mark that the checker gets for a value with a wrong key or length. No write has it, since the mark of a numbered
/// value is odd.
const NOT_WRITTEN: u64 = 2;

/// One operation in flight. A value's *mark* is its first eight bytes, which identify the value.
#[derive(Clone, Copy)]
pub(super) struct Flight {
    /// The operation's intended start. In a free slot, the time when it became free, which a closed loop takes as the
    /// next intended start.
    pub(super) intended_ns: u64,
    /// When its first request was sent.
    pub(super) sent_ns: u64,
    /// When its latest request was sent.
    invoked_ns: u64,
    pub(super) key_number: u64,
    /// The mark of the value that it writes.
    written: u64,
    /// The mark of the value that its first step read.
    read: u64,
    pub(super) kind: LoadKind,
    is_at_second_step: bool,
    generation: u32,
    in_use: bool,
}

impl Flight {
    /// Whether the operation goes on after this answer.
    fn goes_on(&self, seen: Observation) -> bool {
        let has_nothing_to_compare = self.kind == LoadKind::CompareAndSet && seen == Observation::Missing;
        self.kind.has_two_steps() && !self.is_at_second_step && !has_nothing_to_compare
    }

    /// Whether a compare-and-set found another value.
    pub(super) fn is_conflict(&self, seen: Observation) -> bool {
        self.kind == LoadKind::CompareAndSet && seen != Observation::Written
    }

    /// Turns an answer with a wrong or missing value into an error.
    pub(super) fn judge(&self, seen: Observation, workload: &Workload) -> Result<(), ErrorKind> {
        match seen {
            Observation::Missing => Err(ErrorKind::MissingValue),
            Observation::Value { mark, .. } if self.is_at_second_step && mark == self.read => {
                Err(ErrorKind::WrongValue)
            }
            Observation::Value { length, mark } if !workload.fits(self.key_number, length, mark) => {
                Err(ErrorKind::WrongValue)
            }
            Observation::Written | Observation::Deleted | Observation::Value { .. } => Ok(()),
        }
    }

    /// Describes the operation's latest request to the linearizability checker. A failed write is reported as never
    /// returning, since it may still take effect. A failed read gives `None`.
    pub(super) fn call(
        &self,
        result: Result<Observation, ErrorKind>,
        returned: u64,
        workload: &Workload,
    ) -> Option<KeyCall> {
        let write = match self.kind {
            LoadKind::CompareAndSet if self.is_at_second_step => Some(KeyEffect::Swap(self.read)),
            kind => (kind.is_one_write() || self.is_at_second_step).then_some(KeyEffect::Put),
        };
        let (effect, value, returned) = match result {
            Ok(Observation::Value { length, mark }) => (
                KeyEffect::Read,
                if workload.fits(self.key_number, length, mark) { mark } else { NOT_WRITTEN },
                returned,
            ),
            Ok(Observation::Missing) => (KeyEffect::Read, ABSENT, returned),
            Ok(Observation::Written | Observation::Deleted) => (write?, self.written, returned),
            Err(_) => (write?, self.written, NEVER),
        };
        Some(KeyCall { key: self.key_number, invoked: self.invoked_ns, returned, value, effect })
    }
}

/// All slots of a thread.
pub(super) struct Flights {
    slots: Vec<Flight>,
    /// The free slots. They are reused in FIFO order, so that operations spread over all slots and thus all
    /// connections.
    free: VecDeque<u32>,
    /// The tags of operations whose second request is not yet sent.
    halfway: VecDeque<u64>,
}

/// Maximum slots skipped per turn because their connections are busy. The next turn continues after them.
const PASSED_OVER_MAX: usize = 256;

/// The tag of a request: the slot's generation in the upper 32 bits, and its number in the lower.
fn tag_of(number: usize, slot: &Flight) -> u64 {
    u64::from(slot.generation) << 32 | number as u64
}

impl Flights {
    pub(super) fn new(count: usize, start_ns: u64, generation: u32) -> Self {
        let slot = Flight {
            intended_ns: start_ns,
            sent_ns: 0,
            invoked_ns: 0,
            key_number: 0,
            written: 0,
            read: 0,
            kind: LoadKind::Put,
            is_at_second_step: false,
            generation,
            in_use: false,
        };
        Self { slots: vec![slot; count], free: (0..count as u32).collect(), halfway: VecDeque::new() }
    }

    pub(super) fn capacity(&self) -> usize {
        self.slots.len()
    }

    pub(super) fn outstanding(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    pub(super) fn is_full(&self) -> bool {
        self.free.is_empty()
    }

    /// Tag and time of the first request of the operation in a slot.
    pub(super) fn sent(&self, number: usize) -> Option<(u64, u64)> {
        let slot = &self.slots[number];
        slot.in_use.then(|| (tag_of(number, slot), slot.sent_ns))
    }

    /// When the oldest unanswered request began.
    pub(super) fn oldest_request_ns(&self) -> Option<u64> {
        self.slots.iter().filter(|slot| slot.in_use).map(|slot| slot.invoked_ns).min()
    }

    /// The operation with this tag; `None` if it has ended.
    pub(super) fn get(&self, tag: u64) -> Option<Flight> {
        let number = tag as u32 as usize;
        self.slots.get(number).filter(|slot| slot.in_use && tag_of(number, slot) == tag).copied()
    }

    /// Sends the workload's current operation in the first free slot whose connection accepts it, and returns its
    /// intended start. Without `intended_ns`, that is the time the slot became free.
    pub(super) fn send<T: LoadTarget + ?Sized>(
        &mut self,
        target: &mut T,
        workload: &Workload,
        intended_ns: Option<u64>,
        now_ns: u64,
        passed_over: &mut usize,
    ) -> Result<u64, Busy> {
        let (operation, planned) = (workload.current(), workload.planned());
        while let Some(&number) = self.free.front()
            && *passed_over < self.free.len().min(PASSED_OVER_MAX)
        {
            let slot = &mut self.slots[number as usize];
            let tag = tag_of(number as usize, slot);
            let submitted = match planned.kind {
                LoadKind::Scan => target.scan(&operation, planned.scan_keys, tag, now_ns),
                LoadKind::Command(_) => target.command(&workload.command, tag),
                _ => target.submit(&operation, tag, now_ns),
            };
            if submitted.is_ok() {
                slot.intended_ns = intended_ns.unwrap_or(slot.intended_ns);
                (slot.sent_ns, slot.invoked_ns) = (now_ns, now_ns);
                (slot.kind, slot.key_number, slot.written) = (planned.kind, planned.key_number, planned.mark);
                (slot.is_at_second_step, slot.in_use) = (false, true);
                self.free.pop_front();
                return Ok(slot.intended_ns);
            }
            *passed_over += 1;
            self.free.rotate_left(1);
        }
        Err(Busy)
    }

    /// Notes a good answer. Returns whether the operation needs a second request.
    pub(super) fn go_on(&mut self, tag: u64, seen: Observation) -> bool {
        let slot = &mut self.slots[tag as u32 as usize];
        if !slot.goes_on(seen) {
            return false;
        }
        slot.read = if let Observation::Value { mark, .. } = seen { mark } else { ABSENT };
        self.halfway.push_back(tag);
        true
    }

    pub(super) fn has_second_steps(&self) -> bool {
        !self.halfway.is_empty()
    }

    /// Sends the second requests that their connections accept.
    pub(super) fn send_second_steps<T: LoadTarget + ?Sized>(
        &mut self,
        target: &mut T,
        workload: &mut Workload,
        now_ns: u64,
    ) {
        for _ in 0..self.halfway.len() {
            let Some((tag, flight)) = self.halfway.pop_front().and_then(|tag| Some((tag, self.get(tag)?))) else {
                continue;
            };
            let expected = (flight.kind == LoadKind::CompareAndSet).then_some(flight.read);
            let (written, put, expected) = workload.second_step(flight.key_number, expected);
            let submitted = match expected {
                Some(expected) => target.compare_and_set(&put, expected, tag, now_ns),
                None => target.submit(&put, tag, now_ns),
            };
            match submitted {
                // Add 1 ns: the checker must see the write begin after its get, even if the clock has not advanced.
                Ok(()) => {
                    let second = Flight { written, invoked_ns: now_ns + 1, is_at_second_step: true, ..flight };
                    self.slots[tag as u32 as usize] = second;
                }
                Err(Busy) => self.halfway.push_back(tag),
            }
        }
    }

    /// Frees the slot of an operation that has ended.
    pub(super) fn end(&mut self, tag: u64, at_ns: u64) {
        let slot = &mut self.slots[tag as u32 as usize];
        slot.in_use = false;
        slot.generation = slot.generation.wrapping_add(1);
        slot.intended_ns = at_ns;
        self.free.push_back(tag as u32);
    }
}
