//! What the allocator takes from the system: resident memory and mappings.

use std::hint::black_box;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{fs, thread};

#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

/// Each test measures the whole process, so only one may run at a time.
static PROCESS: Mutex<()> = Mutex::new(());

const MIB: usize = 1 << 20;

fn number_in(path: &str, name: &str) -> usize {
    let text = fs::read_to_string(path).expect("/proc is mounted");
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok());
    value.expect("Linux reports it")
}

fn resident_bytes() -> usize {
    number_in("/proc/self/smaps_rollup", "Anonymous:") << 10
}

#[test]
fn blocks_of_every_size_are_packed_tightly_and_go_back_to_the_system() {
    let _alone = PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    assert_eq!(number_in("/proc/self/status", "THP_enabled:"), 0);
    ringraft_heap::start_purging().expect("a thread");
    let at_start = resident_bytes();
    let mut kept = Vec::new();
    // The engine counts on four sizes between two powers of two.
    for block_bytes in (4..=16).flat_map(|shift| [4, 5, 6, 7].map(|quarters| quarters << shift)) {
        assert_eq!(mimalloc::good_size(block_bytes / 8 * 7 + 1), block_bytes);
        let mut blocks = vec![Vec::new(); 8 * MIB / block_bytes];
        let before = resident_bytes();
        blocks.fill_with(|| vec![1_u8; block_bytes]);
        let percent = (resident_bytes() - before) * 100 / (blocks.len() * block_bytes);
        assert!(percent < 105, "blocks of {block_bytes} bytes take {percent}% of their size");
        kept.push(blocks);
    }
    drop(black_box(kept));
    let has_shrunk = |_| {
        thread::sleep(Duration::from_millis(10));
        resident_bytes() < at_start + 100 * MIB
    };
    assert!((0..6_000).any(has_shrunk), "{} bytes stay resident", resident_bytes());
}

/// Linux allows a process 65,530 mappings by default. The large blocks are never written, so they need no real memory.
#[test]
#[ignore = "needs 600 GiB of address space, and a kernel that overcommits: bash .ci/run campaigns"]
fn campaign_of_allocations_fills_512_gib_with_few_mappings() {
    let _alone = PROCESS.lock().unwrap_or_else(PoisonError::into_inner);
    let mut blocks = Vec::new();
    for gib in 1..=512 {
        blocks.extend((0..64).map(|_| black_box(Vec::<u8>::with_capacity(16 * MIB))));
        blocks.extend((0..32).map(|_| black_box(Vec::<u8>::with_capacity(8_000))));
        let mappings = fs::read_to_string("/proc/self/maps").expect("/proc is mounted").lines().count();
        assert!(mappings < 1_000, "{mappings} mappings for {gib} GiB");
    }
}
