//! The allocator of the binary: mimalloc, and on request a sample of the memory that is in use.
//!
//! After [`start_sampling`] each thread records the stack of one allocation in about [`SAMPLE_BYTES`] allocated bytes.
//! The distances are exponentially distributed, as in tcmalloc and Go, so no pattern of allocations can hide from them.
//!
//! ```text
//!   address ──hash──> a row of 8 slots       FREE ──allocated──> WRITING ──> the address ──freed──> FREE
//! ```
//! Invariants: the allocator itself allocates nothing and has no lock (the unwinder of glibc before 2.35 has one); a
//! sample is removed before its memory
//! is freed, so two samples never have the same address; a sample whose row is full is dropped.
//!
//! `unsafe`: an allocator is an unsafe trait. All memory comes from mimalloc, and goes back to it.

mod names;
mod purge;

use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};

use mimalloc::MiMalloc;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

pub use self::purge::purge_at_once;
pub use self::purge::start_purging;

/// Mean number of allocated bytes between two samples.
pub const SAMPLE_BYTES: u32 = 512 << 10;
/// The table of samples has 2 to this power rows. With 16 GiB in use it is half full, and drops one sample in a
/// hundred.
const ROW_BITS: u32 = 13;
/// Slots per row. An address selects a row, and its sample takes any free slot there.
const ROW_SLOTS: usize = 8;
/// Slots in the whole table.
const SLOTS: usize = ROW_SLOTS << ROW_BITS;
/// A sample keeps at most this many of its innermost frames.
const FRAMES_MAX: usize = 47;
/// The value in `ADDRESSES` of a slot that holds no sample.
const FREE: usize = 0;
/// The value in `ADDRESSES` of a slot whose sample is being written.
const WRITING: usize = 1;

/// An estimate of the memory that one stack has allocated and that is still in use.
#[derive(Clone, Debug)]
pub struct Allocations {
    /// Names of functions, the innermost first.
    pub functions: Vec<String>,
    /// Number of allocations.
    pub objects: i64,
    /// Their total size.
    pub bytes: i64,
}

struct SampledAllocation {
    bytes: AtomicUsize,
    /// Return addresses, innermost first, padded with zeros.
    frames: [AtomicUsize; FRAMES_MAX],
}

static IS_SAMPLING: AtomicBool = AtomicBool::new(false);
static DRAWS: AtomicU64 = AtomicU64::new(0);
// Both tables are zero-initialized, so they use no memory until they are written.
static ADDRESSES: [AtomicUsize; SLOTS] = [const { AtomicUsize::new(FREE) }; SLOTS];
static SAMPLES: [SampledAllocation; SLOTS] =
    [const { SampledAllocation { bytes: AtomicUsize::new(0), frames: [const { AtomicUsize::new(0) }; FRAMES_MAX] } };
        SLOTS];

thread_local! {
    /// Bytes that this thread allocates before its next sample.
    static BYTES_LEFT: Cell<usize> = const { Cell::new(SAMPLE_BYTES as usize) };
}

/// The global allocator. Until [`start_sampling`] it adds a jump and a comparison to each call of mimalloc.
#[derive(Clone, Copy, Debug)]
pub struct Allocator;

#[allow(unsafe_code)]
// SAFETY: each method hands its arguments to the same method of mimalloc, and returns its result. A block that grows may be
// moved by those methods, as in the default of `realloc`. Samples hold addresses only as numbers.
unsafe impl GlobalAlloc for Allocator {
    // Neither this nor `dealloc` has `#[inline]`. The crate of the binary is hardly optimised, and would make a call for
    // each atomic load.
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        allocated(unsafe { MiMalloc.alloc(layout) }, layout.size())
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        allocated(unsafe { MiMalloc.alloc_zeroed(layout) }, layout.size())
    }

    unsafe fn realloc(&self, memory: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        if purge::is_released(layout.size()) && bytes > layout.size() {
            let larger = unsafe { self.alloc(Layout::from_size_align_unchecked(bytes, layout.align())) };
            if !larger.is_null() {
                unsafe { larger.copy_from_nonoverlapping(memory, layout.size()) };
                unsafe { self.dealloc(memory, layout) };
            }
            return larger;
        }
        freeing(memory);
        allocated(unsafe { MiMalloc.realloc(memory, layout, bytes) }, bytes)
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        freeing(memory);
        if purge::is_released(layout.size()) {
            unsafe { purge::release(memory, layout.size()) };
        }
        unsafe { MiMalloc.dealloc(memory, layout) }
    }
}

#[inline]
fn allocated(memory: *mut u8, bytes: usize) -> *mut u8 {
    if IS_SAMPLING.load(Relaxed) && !memory.is_null() {
        match BYTES_LEFT.get().checked_sub(bytes) {
            Some(left) => BYTES_LEFT.set(left),
            None => add_sample(memory.addr(), bytes),
        }
    }
    memory
}

#[inline]
fn freeing(memory: *mut u8) {
    if IS_SAMPLING.load(Relaxed) {
        remove_sample(memory.addr());
    }
}

/// The table slots that can hold an address (Fibonacci hashing).
fn row(address: usize) -> std::ops::Range<usize> {
    let row = ((address as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - ROW_BITS)) as usize;
    row * ROW_SLOTS..(row + 1) * ROW_SLOTS
}

#[cold]
#[allow(unsafe_code)]
fn add_sample(address: usize, bytes: usize) {
    let uniform: f64 = SmallRng::seed_from_u64(DRAWS.fetch_add(1, Relaxed)).random();
    BYTES_LEFT.set((-(1.0 - uniform).ln() * f64::from(SAMPLE_BYTES)) as usize);
    let take = |slot: &usize| ADDRESSES[*slot].compare_exchange(FREE, WRITING, Acquire, Relaxed).is_ok();
    let Some(slot) = row(address).find(take) else { return };
    let sample = &SAMPLES[slot];
    sample.bytes.store(bytes, Relaxed);
    let mut frames = sample.frames.iter();
    let note = |frame: &backtrace::Frame| frames.next().map(|next| next.store(frame.ip().addr(), Relaxed)).is_some();
    // SAFETY: on Linux this is `_Unwind_Backtrace`, which threads may call at once. Only Windows needs the crate's lock.
    unsafe { backtrace::trace_unsynchronized(note) };
    frames.for_each(|unused| unused.store(0, Relaxed));
    ADDRESSES[slot].store(address, Release);
}

fn remove_sample(address: usize) {
    if let Some(slot) = ADDRESSES[row(address)].iter().find(|slot| slot.load(Relaxed) == address) {
        slot.store(FREE, Release);
    }
}

/// Samples allocations from now on. Earlier allocations are in no profile.
pub fn start_sampling() {
    IS_SAMPLING.store(true, Relaxed);
}

/// Estimates the memory in use, by the stacks that allocated it. It reads the symbols of the binary, so it blocks.
#[must_use]
pub fn profile() -> Vec<Allocations> {
    let mut totals: BTreeMap<Vec<usize>, (f64, f64)> = BTreeMap::new();
    for (slot, sample) in ADDRESSES.iter().zip(&SAMPLES) {
        let address = slot.load(Acquire);
        if address <= WRITING {
            continue;
        }
        let bytes = sample.bytes.load(Acquire) as f64;
        let frames = sample.frames.iter().map(|frame| frame.load(Acquire)).take_while(|frame| *frame != 0).collect();
        if slot.load(Acquire) == address {
            // Weight each sample by the inverse of the probability that an allocation of its size is sampled.
            let objects = -1.0 / (-bytes / f64::from(SAMPLE_BYTES)).exp_m1();
            let total = totals.entry(frames).or_default();
            *total = (total.0 + objects, total.1 + objects * bytes);
        }
    }
    let stacks = names::of_stacks(totals.keys());
    let samples = stacks.into_iter().zip(totals.values()).map(|(functions, (objects, bytes))| Allocations {
        functions,
        objects: objects.round() as i64,
        bytes: bytes.round() as i64,
    });
    samples.collect()
}
