//! Tells the user of a large machine that a run has left cores unused, and which flags would use them.
//!
//! A temporary cluster has one shard for each node, whatever the machine. On 32 cores, three nodes and the generator
//! thus use four. Eight shards would use them all: 24 cores for the nodes, and 8 for the generator's threads.
//!
//! Invariant: each proposed shard gets a core and a group.

use ringraft_load::share::THREADS_MAX;

/// The most shards that `--shards` of `ringraft bench` takes.
pub const SHARDS_MAX: u16 = 64;

/// A temporary cluster and its load, as the flags ask for them.
#[derive(Clone, Copy, Debug)]
pub struct LocalRun {
    /// The number of nodes.
    pub nodes: u32,
    /// The shards of each node.
    pub shards: u32,
    /// `--groups`, if it is given. Otherwise each shard has one group.
    pub groups: Option<u32>,
    /// Whether the load is an open loop at the default rate, which keeps no further core busy.
    pub has_default_rate: bool,
}

/// The advice for a run with this many threads of the generator; `None` if the cores have no room for more shards.
pub(crate) fn advice(run: LocalRun, threads: u32, cores: u32) -> Option<String> {
    // A shard without a group has nothing to do.
    let busy_shards = run.shards.min(run.groups.unwrap_or(run.shards));
    let unused = cores.saturating_sub(run.nodes * busy_shards + threads);

    // The generator needs a thread for each shard of a node, up to its own limit.
    let cores_for = |shards: u32| run.nodes * shards + shards.min(THREADS_MAX);
    let fitting = (1..=u32::from(SHARDS_MAX)).rfind(|&shards| cores_for(shards) <= cores)?;
    if unused == 0 || fitting <= busy_shards {
        return None;
    }

    // The groups that the user has chosen stay, unless they allow no further shard.
    let mut flags = match run.groups {
        Some(groups) if groups <= busy_shards => format!("--shards {fitting} --groups {fitting}"),
        Some(groups) => format!("--shards {}", fitting.min(groups)),
        None => format!("--shards {fitting}"),
    };
    if run.has_default_rate {
        flags += " --closed";
    }

    Some(format!(
        "this run left {unused} of {cores} cores unused. To use more, run it with `{flags}`. Each shard flushes a log \
         of its own, so the disk must keep up: `ringraft doctor` names the most shards that a disk holds"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: LocalRun = LocalRun { nodes: 3, shards: 1, groups: None, has_default_rate: true };

    /// The flags in the advice for a generator with one thread.
    fn flags(run: LocalRun, cores: u32) -> Option<String> {
        advice(run, 1, cores).map(|text| text.split('`').nth(1).unwrap().to_owned())
    }

    #[test]
    fn a_machine_without_room_for_another_shard_gets_no_advice() {
        for cores in [0, 1, 2, 4, 7] {
            assert_eq!(advice(DEFAULT, 1, cores), None, "{cores} cores");
        }
        assert_eq!(advice(LocalRun { nodes: 1, ..DEFAULT }, 1, 2), None);
        assert_eq!(advice(LocalRun { shards: 8, ..DEFAULT }, 1, 32), None);
        assert_eq!(advice(DEFAULT, 29, 32), None, "the threads of the generator have used them");
    }

    #[test]
    fn a_larger_machine_gets_its_unused_cores_the_flags_and_the_caveat_of_the_disk() {
        for (cores, unused, shards) in [(8, 4, 2), (32, 28, 8)] {
            let text = advice(DEFAULT, 1, cores).unwrap();
            assert!(text.contains(&format!("left {unused} of {cores} cores unused")), "{text}");
            assert!(text.contains(&format!("`--shards {shards} --closed`")), "{text}");
            assert!(text.contains("the disk must keep up: `ringraft doctor`"), "{text}");
        }
    }

    #[test]
    fn the_flags_fit_the_nodes_and_the_load() {
        let own_load = LocalRun { has_default_rate: false, ..DEFAULT };
        assert_eq!(flags(own_load, 32).unwrap(), "--shards 8", "--closed would conflict with --rate");
        assert_eq!(flags(LocalRun { nodes: 1, ..own_load }, 32).unwrap(), "--shards 16");
        assert_eq!(flags(LocalRun { nodes: 7, ..own_load }, 32).unwrap(), "--shards 4");
        assert_eq!(flags(own_load, 1_024).unwrap(), "--shards 64", "the flag takes no more");
    }

    #[test]
    fn no_shard_is_proposed_without_a_group() {
        let with = |shards, groups| LocalRun { shards, groups: Some(groups), has_default_rate: false, ..DEFAULT };
        assert_eq!(flags(with(1, 6), 32).unwrap(), "--shards 6");
        assert_eq!(flags(with(1, 48), 32).unwrap(), "--shards 8");
        assert_eq!(flags(with(1, 1), 32).unwrap(), "--shards 8 --groups 8");
        assert_eq!(flags(with(8, 2), 32).unwrap(), "--shards 8 --groups 8");
    }
}
