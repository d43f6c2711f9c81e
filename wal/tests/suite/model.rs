//! Random appends, truncations, reclaims, restarts and crashes against a model made of plain vectors.

use proptest::prelude::*;

use crate::common::steps::{apply, step};
use crate::common::{Tracked, check_bytes, small};

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 2000, ..ProptestConfig::default() })]

    #[test]
    fn the_log_is_what_the_model_is(
        steps in prop::collection::vec(step(), 1..160),
        cache_blocks in 0..40_usize,
        flushes in 1..5_usize,
        files in 3..8_u32,
    ) {
        let mut config = small();
        config.cache_bytes_max = cache_blocks * crate::common::BLOCK;
        config.flushes_in_flight_max = flushes;
        let mut tracked = Tracked::new(config.validate(crate::common::identity()).unwrap());
        tracked.log.disk.files_max = Some(files);
        for (number, step) in steps.iter().enumerate() {
            apply(&mut tracked, step, number as u64 + 1);
            prop_assert!(tracked.log.wal.accepted_sequence() >= tracked.log.wal.submitted_sequence());
            prop_assert!(tracked.log.wal.submitted_sequence() >= tracked.log.wal.durable_sequence());
        }
        tracked.log.flush();
        let model = tracked.model.clone().wanted_from(&tracked.first);
        check_bytes(&mut tracked.log, &model);
        tracked.check(&tracked.log.crashed());
    }
}
