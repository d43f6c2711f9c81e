//! What `cluster prepare --restore` checks in the backups, and tells the operator before the steps.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use ringraft_engine::host::restore::Origin;
use ringraft_tools::authority::Authority;

use super::Prepare;
use super::plan::{PreparedNode, usual_groups};
use crate::command::admin::backup::verify;
use crate::command::shared::outcome::Usage;

const UNDER_OLD_AUTHORITY: &str = "\
First stop the old nodes, and move their data away from the machines that you use again.
Clients keep their certificates, and the tokens that the backup knows.
";
const UNDER_NEW_AUTHORITY: &str = "\
On machines that you use again, first stop the old node and move its data away.
Without --authority, no certificate or token file of the old cluster works with the new one.
";
const OPENED: &str = "\
WARNING: THE RESTORED KEYS ARE NOT PROTECTED. The backup is of a secured cluster, and --open gives its data to whoever can connect.
";
const OTHER_GROUPS: &str =
    "keys without a common {tag} may then be in different groups, and a request with both is refused";

pub(super) fn old_authority(directory: &Path) -> Result<Authority> {
    let remedy = "name the directory with the old cluster's authority.json and authority.key, such as prod/operator";
    let problem = || Usage::of(format_args!("--authority: {} has no authority: {remedy}", directory.display()));
    if directory.join("authority.json").exists() { Authority::open(directory) } else { Err(problem().into()) }
}

/// Checks that the backups are whole, and of a cluster of the `old` authority. Returns that cluster, or `None`
/// if there is no backup.
pub(super) fn check_backups(backups: &[PathBuf], old: Option<&Authority>) -> Result<Option<Origin>> {
    let mut needed_parts = BTreeSet::new();
    let mut given_parts = BTreeSet::new();
    for path in backups {
        ensure!(
            path.is_file() || !path.exists() && path != Path::new("-"),
            "{} is not a regular file: write the backup to a file first, because the steps copy it",
            path.display()
        );
        let (head, _) = verify(path)?;
        if old.is_some_and(|old| old.cluster_ids().all(|id| id != head.cluster_id)) {
            let problem = format!(
                "{} belongs to cluster {}, for which --authority has never signed",
                path.display(),
                head.cluster_id
            );
            return Err(Usage::of(problem).into());
        }
        if let Some(part) = head.part {
            needed_parts.extend(part.nodes);
            given_parts.insert(part.node);
        }
    }

    // The restore would say so too, but only after the machines have been set up.
    for node in needed_parts.difference(&given_parts) {
        eprintln!(
            "ringraft: warning: the backup of node {node} is missing, so the restore will fail: delete the new \
             directory, and give --restore for each file of `ringraft recover backup`"
        );
    }
    Ok(Origin::of(backups))
}

/// The lines before the steps: what to do with the old cluster, and what becomes of its groups, replicas and protection.
pub(super) fn preface(arguments: &Prepare, origin: Origin, nodes: &[PreparedNode]) -> String {
    let mut text = String::from(if arguments.authority.is_some() { UNDER_OLD_AUTHORITY } else { UNDER_NEW_AUTHORITY });

    let config = &nodes[0].config;
    let old_groups = origin.groups;
    let usual = usual_groups(config.shards, nodes.len());
    let is_chosen = arguments.given("groups").is_some();
    if config.groups != old_groups {
        let reason = if is_chosen { String::new() } else { format!(", too few for {} shards", config.shards) };
        let _ = writeln!(
            text,
            "The backup has {old_groups} groups{reason}, and the new cluster gets {}: {OTHER_GROUPS}.",
            config.groups
        );
    } else if old_groups < usual && !is_chosen {
        let _ = writeln!(
            text,
            "The new cluster keeps the backup's {old_groups} groups, although {usual} would let it spread over more \
             cores and nodes. For those, end this command with `-- --groups {usual}`; {OTHER_GROUPS}."
        );
    }

    if arguments.given("replication_factor").is_none() {
        let factor = config.replication_factor;
        let reason =
            if origin.replication_factor.is_some() { "as in the backup" } else { "since the backup records none" };
        let _ = writeln!(
            text,
            "The replication factor is {factor}, {reason}. For another, end this command with `-- --replication-factor N`."
        );
    }
    if origin.was_secured && arguments.open {
        text.push_str(OPENED);
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use ringraft_engine::topology::Placement;

    use super::super::host::Host;
    use super::super::plan::Plan;
    use super::super::tests::arguments;
    use super::*;

    /// The groups of the new cluster, and the preface.
    fn restored(old_groups: u32, flags: &str) -> (u32, String) {
        let given = arguments(&format!("--cores 32 --restore b a b c{flags}"));
        let hosts = Host::read_all(&given.hosts, given.cores).unwrap();
        let origin = Origin { groups: old_groups, replication_factor: None, was_secured: false };
        let nodes = Plan::new(&given, &hosts, Some(origin)).unwrap().nodes(hosts, 1).unwrap();
        assert!(nodes.iter().all(|node| node.config.placement == Placement::Even));
        (nodes[0].config.groups, preface(&given, origin, &nodes))
    }

    #[test]
    fn the_factor_of_the_backup_wins_over_the_number_of_machines() {
        let given = arguments("--cores 1 --restore b a b c d e");
        for (recorded, factor) in [(Some(3), 3), (None, 5)] {
            let hosts = Host::read_all(&given.hosts, given.cores).unwrap();
            let origin = Origin { groups: 6, replication_factor: recorded, was_secured: false };
            let nodes = Plan::new(&given, &hosts, Some(origin)).unwrap().nodes(hosts, 1).unwrap();
            assert!(nodes.iter().all(|node| node.text.contains(&format!("\nreplication_factor = {factor}\n"))));
        }
    }

    #[test]
    fn fewer_groups_than_shards_become_as_many_as_in_a_new_cluster() {
        let (groups, said) = restored(27, "");
        assert_eq!(groups, 168);
        assert!(said.contains("27 groups, too few for 28 shards") && said.contains("{tag}"), "{said}");
    }

    #[test]
    fn other_numbers_stay_and_the_flag_is_named_if_a_new_cluster_would_get_more() {
        for (old_groups, is_named) in [(28, true), (167, true), (168, false), (200, false)] {
            let (groups, said) = restored(old_groups, "");
            assert_eq!((groups, said.contains("`-- --groups 168`")), (old_groups, is_named), "{said}");
        }
    }

    #[test]
    fn a_chosen_number_wins_and_is_not_questioned() {
        let (groups, said) = restored(42, " -- --groups 56");
        assert!(groups == 56 && said.contains("has 42 groups, and the new cluster gets 56"), "{said}");

        let (groups, said) = restored(42, " -- --groups=42");
        assert!(groups == 42 && !said.contains("groups"), "{said}");
    }
}
