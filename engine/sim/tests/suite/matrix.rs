//! Runs a sample of the storage fault matrix: every single fault and some of the pairs.

use ringraft_sim::matrix::{ClusterEnding, MatrixOptions, run};

#[test]
fn storage_faults_are_survived_or_stop_the_node() {
    let all = !cfg!(debug_assertions);
    let options = MatrixOptions { pair_stride: if all { 1 } else { 151 }, threads: 2 };
    let report = run(&options).expect("the undamaged cluster works");
    println!("{report}");
    for (row, counts) in report.rows.iter().filter(|(row, _)| row.replicas == 1) {
        assert_eq!(counts.stopped + counts.lost, 0, "{row:?}");
    }
    for part in ["block", "file", "whole file", "end of the log", "wal.meta", "snapshot", "pair"] {
        let mut rows = report.rows.iter().filter(|(row, _)| row.replicas == 1 && row.damage.starts_with(part));
        assert!(rows.any(|(_, counts)| counts.repaired > 0), "{part}");
    }
    assert_eq!(report.violation_count, 0, "{report}");
    assert!(report.cluster_runs > 20, "{report}");
    for replicas in 1..=3 {
        let rows = || report.rows.iter().filter(|(row, _)| row.replicas == replicas);
        assert!(rows().map(|(_, counts)| counts.total()).sum::<u64>() > 1_000, "{report}");
        assert!(
            rows().map(|(_, counts)| counts.stopped + counts.serves + counts.repaired).sum::<u64>() > 100,
            "{report}"
        );
    }
    // One fault on each disk of an idle cluster loses nothing.
    let singles =
        report.rows.iter().filter(|(row, _)| row.ending == ClusterEnding::Idle && !row.damage.starts_with("pair"));
    assert_eq!(singles.map(|(_, counts)| counts.lost).sum::<u64>(), 0, "{report}");
}
