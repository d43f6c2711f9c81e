//! Fuzzes the Redis parser: input is invalid, incomplete or a command, and splitting it does not change the result.
#![no_main]

use libfuzzer_sys::fuzz_target;
use ringraft_net::redis::{self, Arguments, Read};

const BYTES_MAX: usize = 1 << 16;

fuzz_target!(|data: &[u8]| {
    let mut arguments = Arguments::default();
    let _ = redis::first_token(data);
    let Ok(Read::Whole(taken)) = arguments.read(data, BYTES_MAX) else { return };
    assert!(taken <= data.len());
    let words: Vec<Vec<u8>> = arguments.words(data).from(0).map(<[u8]>::to_vec).collect();
    for end in [0, taken / 2, taken - 1] {
        let part = arguments.read(&data[..end], BYTES_MAX);
        assert!(matches!(part, Ok(Read::Part(least)) if least <= taken), "{part:?}");
    }
    assert_eq!(arguments.read(&data[..taken], BYTES_MAX), Ok(Read::Whole(taken)));
    assert!(arguments.words(data).from(0).eq(words.iter().map(Vec::as_slice)));
});
