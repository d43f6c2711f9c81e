//! Heap profiles of this test's own process, whose allocations are known.

use std::hint::black_box;

#[global_allocator]
static ALLOCATOR: ringraft_heap::Allocator = ringraft_heap::Allocator;

const MIB: usize = 1 << 20;

/// MiB that functions with this name have allocated.
fn mib_of(name: &str) -> usize {
    let profile = ringraft_heap::profile();
    let own = profile.iter().filter(|stack| stack.functions.first().is_some_and(|function| function.contains(name)));
    own.map(|stack| stack.bytes as usize).sum::<usize>() / MIB
}

#[inline(never)]
fn many_small(mib: usize) -> Vec<Vec<u8>> {
    (0..mib * MIB / 4_096).map(|_| black_box(Vec::with_capacity(4_096))).collect()
}

#[inline(never)]
fn grow(bytes: &mut Vec<u8>, mib: usize) {
    bytes.reserve_exact(mib * MIB);
    black_box(bytes);
}

#[test]
fn a_profile_has_what_is_in_use_and_nothing_that_was_freed() {
    let earlier = many_small(16);
    ringraft_heap::start_sampling();
    assert_eq!(mib_of("many_small"), 0);
    drop(earlier);

    let threads = [(); 4].map(|()| std::thread::spawn(|| many_small(64)));
    let small = threads.map(|thread| thread.join().expect("it ends"));
    let estimate = mib_of("many_small");
    assert!((192..320).contains(&estimate), "{estimate} of 256 MiB, with a standard deviation of 11");
    drop(small); // by another thread
    assert_eq!(mib_of("many_small"), 0);

    let mut large = Vec::new();
    for mib in [32, 96] {
        grow(&mut large, mib);
        assert_eq!(mib_of("grow"), mib);
    }
}
