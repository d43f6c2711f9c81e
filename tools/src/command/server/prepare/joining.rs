//! `cluster prepare --add` and `--replace`: the files of nodes that join a prepared cluster.
//!
//! The command asks no node, so it knows the cluster only from the directory. A node is *present* if it has a directory
//! there and a line in the inventory. One that has only the directory has *left*: the operator has removed it from the
//! cluster, or has lost it.
//!
//! Invariants: no id is given twice. A new node at the address of a node that has left replaces that node, because the
//! cluster accepts no two members at one address.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io, slice};

use anyhow::{Context, Result};
use ringraft_engine::config::SETTINGS;
use ringraft_engine::topology::NODES_MAX;
use ringraft_net::text;
use ringraft_tools::authority::{self, Authority};

use super::host::Host;
use super::inventory::Inventory;
use super::plan::{Plan, Predecessor, PreparedNode};
use super::present::{PresentNode, common, differences};
use super::steps::steps;
use super::{INVENTORY, PLAN, Prepare, SCRAPE, files, insert, warn, write_node};
use crate::command::shared::outcome::Usage;

/// The settings that a new node does not copy from the existing nodes, because the plan decides them.
const PLANNED: [&str; 5] = ["cluster_id", "shards", "tls", "tls_authorities", "open_network"];

/// The nodes that a prepared directory knows.
struct KnownNodes {
    inventory: Inventory,
    /// Every id that has been used.
    ids: BTreeSet<u64>,
    /// The nodes that stay, by id.
    present: Vec<PresentNode>,
    /// The nodes that have left, by id.
    left: Vec<PresentNode>,
    /// The node of `--replace`, if it has a `node.toml` here.
    replaced: Option<PresentNode>,
}

/// Writes the files of further nodes, or of one that replaces another. Returns what remains to do.
pub(super) fn add(arguments: &Prepare, hosts: Vec<Host>) -> Result<String> {
    let dir = &arguments.dir;
    let mut plan = read_plan(dir)?;
    let known = KnownNodes::read(dir, &plan, arguments.replace)?;
    check_arguments(arguments, hosts.len(), &known).map_err(Usage::of)?;
    check_size(known.present.len(), hosts.len(), arguments.replace).map_err(Usage::of)?;

    plan.disk_shards = arguments.disk_shards;
    plan.shards = arguments.shards.or_else(|| common(known.models(), "shards")?.parse().ok()).unwrap_or(plan.shards);
    let first_id = known.ids.last().map_or(1, |id| id + 1);
    let mut nodes = Vec::new();
    for (host, id) in hosts.into_iter().zip(first_id..) {
        nodes.push(known.configure(arguments, &plan, host, id).map_err(Usage::of)?);
    }
    warn(arguments, &known.present, &nodes);
    if let Some(old) = arguments.replace.filter(|_| known.replaced.is_none()) {
        eprintln!(
            "ringraft: warning: node {old} has no node.toml here, so its machine is not known. If the new node is on \
             that machine, first stop node {old} there, and move its data directory away"
        );
    }

    let signer = (!plan.open).then(|| Authority::open(&dir.join("operator"))).transpose()?;
    for node in &nodes {
        write_node(dir, signer.as_ref(), node)?;
        insert::insert(&dir.join(INVENTORY), &files::inventory_line(&plan, node), insert::hosts);

        // After the insertion, which needs another node's line as its model.
        if let Some(old) = &node.replaces {
            known.unlist(dir, old)?;
        }
    }

    // If the only node is replaced, the new one must ask that node, which need not be one of the first.
    if let ([], Some(old)) = (&known.present[..], &known.replaced) {
        plan.endpoints = vec![old.address.clone()];
    }
    let steps = steps(dir, &plan, &known.present, &nodes, arguments.replicas);
    authority::write(&dir.join(format!("operator/steps-{first_id}.txt")), &steps, true)?;
    Ok(steps)
}

fn read_plan(dir: &Path) -> Result<Plan> {
    let path = dir.join(PLAN);
    let remedy = "give the directory of the first `cluster prepare`, or use `ringraft join`";
    let text =
        text::read(&path, text::FILE_BYTES_MAX).with_context(|| format!("cannot read {}: {remedy}", path.display()))?;
    serde_json::from_str(&text).with_context(|| format!("{} is damaged", path.display()))
}

fn check_arguments(arguments: &Prepare, hosts: usize, known: &KnownNodes) -> Result<(), String> {
    if let Some(given) = arguments.given("replication_factor") {
        return Err(format!(
            "{given} is the same on all nodes, and keeps its first value: `ringraft cluster replicas` changes the \
             factor of a running cluster"
        ));
    }
    if let Some(given) = SETTINGS.iter().filter(|info| info.shared).find_map(|info| arguments.given(info.key)) {
        return Err(format!("{given} is the same on all nodes, so a node that joins cannot change it"));
    }

    let Some(old) = arguments.replace else { return Ok(()) };
    if hosts != 1 {
        return Err(format!("--replace takes one machine, not {hosts}: replace one node at a time"));
    }
    if !known.ids.contains(&old) {
        return Err(format!(
            "{} knows no node {old}: `ringraft node list` shows the ids. If that node joined without prepared files, \
             replace it with `ringraft join --replace {old}`",
            arguments.dir.display()
        ));
    }
    match known.inventory.successor_of(old) {
        Some(new) if known.inventory.lacks(old) => Err(format!(
            "node {new} already replaces node {old}: follow its steps in the directory operator, or give --replace {new} \
             if it has failed too. If it never joined, delete its line in {INVENTORY} first"
        )),
        _ => Ok(()),
    }
}

/// Refuses more members than a cluster accepts. `staying` does not count the node that is `replaced`.
fn check_size(staying: usize, new: usize, replaced: Option<u64>) -> Result<(), String> {
    match replaced {
        // The old node is a member until its groups have moved.
        Some(old) if staying + 1 + new > NODES_MAX => Err(format!(
            "a cluster has at most {NODES_MAX} nodes, and node {old} counts until its successor has its groups: run \
             `ringraft node remove {old}`, delete its line in {INVENTORY}, and give --add instead of --replace"
        )),
        None if staying + new > NODES_MAX => Err(format!(
            "a cluster has at most {NODES_MAX} nodes, and {INVENTORY} has {staying}, so {new} more are too many: name \
             fewer machines, or delete the lines of nodes that have been removed"
        )),
        _ => Ok(()),
    }
}

impl KnownNodes {
    fn read(dir: &Path, plan: &Plan, replaced_id: Option<u64>) -> Result<Self> {
        let inventory = Inventory::read(dir)?;
        let with_files = ids_in(dir)?;

        // A node that joined without prepared files has only a certificate.
        let mut ids = ids_in(&dir.join("operator"))?;
        ids.extend(&with_files);
        ids.extend(1..=plan.endpoints.len() as u64);

        let mut known = Self { inventory, ids, present: Vec::new(), left: Vec::new(), replaced: None };
        for node in with_files.into_iter().filter_map(|id| PresentNode::read(dir, id)) {
            if Some(node.id) == replaced_id {
                known.replaced = Some(node);
            } else if known.inventory.lacks(node.id) {
                known.left.push(node);
            } else {
                known.present.push(node);
            }
        }
        Ok(known)
    }

    /// The nodes whose settings a node on a new machine takes.
    fn models(&self) -> &[PresentNode] {
        if self.present.is_empty() { self.replaced.as_slice() } else { &self.present }
    }

    /// Configures the node `id` on this machine.
    fn configure(&self, arguments: &Prepare, plan: &Plan, mut host: Host, id: u64) -> Result<PreparedNode, String> {
        let address = host.at(plan.port);
        let former = self.former_at(&address, arguments.replace)?;

        // A machine keeps its zone and its own settings, such as its disks. The files of a node that left earlier are
        // no model, because the operator has not kept them up to date.
        let own_model = former.filter(|_| arguments.replace.is_some());
        if let Some(model) = own_model {
            host.zone = host.zone.or_else(|| Some(model.values["zone"].clone()).filter(|zone| !zone.is_empty()));
        }
        let models = own_model.map_or_else(|| self.models(), slice::from_ref);

        let with = |flags: &[String]| plan.node(host.clone(), id, &[flags, &arguments.node_arguments].concat());
        let mut flags = Vec::new();
        for (key, value) in differences(models, &with(&[])?) {
            let suits_the_machine = key != "cpus" || own_model.is_some();
            if let Some(value) = value.filter(|_| suits_the_machine && !PLANNED.contains(&key)) {
                flags.push(format!("--{}={value}", key.replace('_', "-")));
            }
        }
        let mut node = with(&flags)?;
        for (key, _) in differences(models, &node).into_iter().filter(|(key, _)| arguments.given(key).is_none()) {
            node.warnings.push(format!("other nodes have another value for {key}: check it in node-{id}/node.toml"));
        }

        node.replaces = arguments.replace.or(former.map(|former| former.id)).map(|old| Predecessor {
            id: old,
            leftovers: former.map(directories_of).unwrap_or_default(),
            may_be_removed: arguments.replace.is_none(),
        });
        Ok(node)
    }

    /// The node at this address that a new one replaces: that of `--replace`, or else the last one that has left.
    /// Fails if a node that stays has the address.
    fn former_at(&self, address: &str, replaced_id: Option<u64>) -> Result<Option<&PresentNode>, String> {
        let listed = self.inventory.node_at(address);
        let replaced = self.replaced.as_ref().filter(|old| old.address == address || listed == Some(old.id));
        let is_of_replaced = replaced_id.is_some() && listed == replaced_id || listed.is_none() && replaced.is_some();
        if self.inventory.has_address(address) && !is_of_replaced {
            let id = listed.map_or_else(|| String::from("ID"), |id| id.to_string());
            return Err(format!(
                "{INVENTORY} has a node at {address} already: name another machine, or replace that node with \
                 --replace {id}"
            ));
        }
        Ok(if replaced_id.is_some() { replaced } else { self.left.iter().rfind(|node| node.address == address) })
    }

    /// Takes a replaced node out of the lists of Ansible and Prometheus.
    fn unlist(&self, dir: &Path, old: &Predecessor) -> Result<()> {
        if !self.inventory.lacks(old.id) {
            let name = self.inventory.name_of(old.id).map_or_else(|| format!("node-{}", old.id), str::to_owned);
            insert::comment_out(&dir.join(INVENTORY), &name);
        }

        let target = dir.join(format!("prometheus/node-{}.json", old.id));
        match fs::remove_file(&target) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            removed => return removed.with_context(|| format!("cannot remove {}", target.display())),
        }

        // The prometheus.yml of 0.1.1 lists the nodes itself. On the same machine, the old target is the new one.
        let scrape = text::read(&dir.join(SCRAPE), text::FILE_BYTES_MAX);
        if old.leftovers.is_empty() && scrape.is_ok_and(|scrape| !scrape.contains(files::TARGETS)) {
            eprintln!("ringraft: warning: {SCRAPE} may still list node {}. Delete it there", old.id);
        }
        Ok(())
    }
}

/// The directories that hold a node's data. A `wal_dir` inside the data directory goes with that.
fn directories_of(node: &PresentNode) -> Vec<PathBuf> {
    let data_dir = PathBuf::from(&node.values["data_dir"]);
    let wal_dir = PathBuf::from(&node.values["wal_dir"]);
    let is_apart = wal_dir.is_absolute() && !wal_dir.starts_with(&data_dir);
    if is_apart { vec![data_dir, wal_dir] } else { vec![data_dir] }
}

/// The ids in the names `node-N` and `node-N.*` in `dir`: node directories, certificates and the playbook's notes.
fn ids_in(dir: &Path) -> io::Result<BTreeSet<u64>> {
    let id = |entry: fs::DirEntry| entry.path().file_stem()?.to_str()?.strip_prefix("node-")?.parse::<u32>().ok();
    Ok(fs::read_dir(dir)?.flatten().filter_map(id).map(u64::from).collect())
}

#[cfg(test)]
mod tests {
    use super::super::tests::prepare_in;
    use super::*;

    /// The directory of a prepared cluster.
    struct Prepared(tempfile::TempDir);

    impl Prepared {
        fn new(line: &str) -> Self {
            let prepared = Self(tempfile::tempdir().unwrap());
            prepared.steps(&format!("--open --cores 2 {line}"));
            prepared
        }

        fn steps(&self, line: &str) -> String {
            prepare_in(self.0.path(), line).unwrap()
        }

        fn refusal(&self, line: &str) -> String {
            prepare_in(self.0.path(), line).unwrap_err().to_string()
        }

        fn read(&self, file: &str) -> String {
            fs::read_to_string(self.0.path().join(file)).unwrap()
        }

        fn edit(&self, file: &str, change: impl Fn(String) -> String) {
            fs::write(self.0.path().join(file), change(self.read(file))).unwrap();
        }

        fn listed_ids(&self) -> Vec<u64> {
            let inventory = Inventory::read(self.0.path()).unwrap();
            (1..10).filter(|id| !inventory.lacks(*id)).collect()
        }
    }

    #[test]
    fn a_replacement_on_the_same_machine_clears_it_and_keeps_its_settings() {
        let prepared = Prepared::new("a@x b@y c@z");
        prepared.edit("node-3/node.toml", |text| text + "wal_dir = '/fast/my wal/'\ncpus = '0,1'\n");

        let steps = prepared.steps("--replace 3 c");
        for wanted in [
            "c is node 4 and replaces node 3.\n",
            "1. On c, ",
            "mv -T /var/lib/ringraft/data /var/lib/ringraft/data.node-3\n",
            "mv -T '/fast/my wal' '/fast/my wal.node-3'\n",
            "--seed 'a:7100,b:7100' --replace 3\n",
            "With 3 node(s) ",
        ] {
            assert!(steps.contains(wanted), "{wanted}: {steps}");
        }
        let written = prepared.read("node-4/node.toml");
        assert!(["zone = \"z\"", "/fast/my wal", "cpus = \"0"].iter().all(|line| written.contains(line)), "{written}");

        assert_eq!(prepared.listed_ids(), [1, 2, 4]);
        assert!(prepared.read(INVENTORY).ends_with(", ringraft_replaces: 3 }\n"));
        assert!(!prepared.0.path().join("prometheus/node-3.json").exists());
    }

    #[test]
    fn after_all_first_machines_are_replaced_no_step_names_them() {
        let prepared = Prepared::new("a b c");
        prepared.steps("--replace 1 d");
        prepared.steps("--replace 2 e");

        let steps = prepared.steps("--replace 3 f");
        assert!(steps.contains("--seed 'd:7100,e:7100' --replace 3\n") && !steps.contains("mv -T"), "{steps}");
        assert!(steps.contains("RINGRAFT_ENDPOINTS='d:7100,e:7100,f:7100'\n"), "{steps}");
        assert_eq!(prepared.listed_ids(), [4, 5, 6]);

        let alone = Prepared::new("a");
        alone.steps("--replace 1 b");
        assert!(alone.steps("--replace 2 c").contains("--seed b:7100 --replace 2\n"));
    }

    #[test]
    fn a_node_at_the_address_of_a_deleted_line_replaces_that_node() {
        let prepared = Prepared::new("a b c");
        prepared.edit(INVENTORY, |text| text.replace("    node-3:", "#"));

        let steps = prepared.steps("--add --cores 2 c d");
        let (on_c, on_d) = steps.split_once("then on c:\n").unwrap().1.split_once("then on d:\n").unwrap();
        assert!(on_c.contains(" --replace 3 --or-add\n") && !on_d.contains("--replace"), "{steps}");
        assert_eq!(prepared.read(INVENTORY).matches("ringraft_replaces: 3, ringraft_or_add: true").count(), 1);
    }

    #[test]
    fn a_replacement_that_cannot_work_is_refused_and_changes_nothing() {
        let prepared = Prepared::new("a b c");
        prepared.steps("--replace 3 d");

        let inventory = prepared.read(INVENTORY);
        for (line, cause) in [
            ("--replace 9 e", "knows no node 9"),
            ("--replace 3 e", "node 4 already replaces node 3"),
            ("--replace 1 e f", "one machine, not 2"),
            ("--replace 1 b", "a node at b:7100 already"),
            ("--replace 1 e=1", "only 1 core(s)"),
            ("--replace 1 e -- --replication-factor 5", "cluster replicas"),
            ("--add b=2", "--replace 2"),
        ] {
            assert!(prepared.refusal(line).contains(cause), "{line}: {}", prepared.refusal(line));
        }
        assert!(prepared.read(INVENTORY) == inventory && !prepared.0.path().join("node-5").exists());
    }

    #[test]
    fn stopping_a_node_that_the_cluster_needs_gets_a_warning() {
        assert!(Prepared::new("a b").steps("--replace 2 b").contains("WARNING: without node 2"));
        assert!(!Prepared::new("a b").steps("--replace 2 c").contains("WARNING"));
        assert!(!Prepared::new("a b c").steps("--replace 2 b").contains("WARNING"));
    }

    #[test]
    fn a_node_that_joins_keeps_the_placement_of_the_others() {
        let even = Prepared::new("a b c");
        assert!(!even.steps("--add d=2").contains("placement"));
        assert!(even.steps("--add e=2 -- --placement ring").contains("differ in the setting `placement`"));

        let ring = Prepared::new("a b c");
        for id in 1..=3 {
            ring.edit(&format!("node-{id}/node.toml"), |text| text + "placement = 'ring'\n");
        }
        assert!(!ring.steps("--add d=2").contains("differ in the setting"));
        assert!(ring.read("node-4/node.toml").contains("\nplacement = \"ring\"\n"));
    }

    #[test]
    fn a_node_that_joins_states_the_factor_of_the_founders() {
        for (founders, factor) in [("a b c d", 3), ("a b c d e", 5), ("a b c d e -- --replication-factor 3", 3)] {
            let prepared = Prepared::new(founders);
            prepared.steps("--add f=2 g=2");
            prepared.steps("--replace 1 h");
            for id in 1..=7 {
                let written = prepared.read(&format!("node-{id}/node.toml"));
                assert!(written.contains(&format!("\nreplication_factor = {factor}\n")), "{founders}: {written}");
            }
        }
    }

    #[test]
    fn five_founders_whose_files_state_no_factor_keep_three_replicas() {
        let prepared = Prepared::new("a b c d e");
        prepared.edit(PLAN, |text| text.replace("\"replication_factor\"", "\"unknown\""));
        for id in 1..=5 {
            prepared.edit(&format!("node-{id}/node.toml"), |text| text.replace("\nreplication_factor = 5\n", "\n"));
        }

        for (line, id) in [("--add f=2", 6), ("--replace 2 b", 7), ("--replace 3 g", 8)] {
            let steps = prepared.steps(line);
            assert!(steps.contains("a replication factor of 3,"), "{steps}");
            assert!(!prepared.read(&format!("node-{id}/node.toml")).contains("\nreplication_factor"), "{line}");
        }
    }

    #[test]
    fn no_more_nodes_are_prepared_than_a_cluster_accepts() {
        let founders = Vec::from_iter((1..NODES_MAX).map(|id| format!("host{id}"))).join(" ");
        let prepared = Prepared::new(&format!("--shards 1 {founders} -- --groups 1"));
        assert!(prepared.refusal("--add a=2 b=2").contains("at most 64 nodes, and inventory.yml has 63"));
        assert!(!prepared.0.path().join("node-64").exists());

        prepared.steps("--replace 1 a");
        prepared.steps("--add b=2");
        assert!(prepared.refusal("--add c=2").contains("at most 64 nodes"));
        assert!(prepared.refusal("--replace 2 c").contains("`ringraft node remove 2`"));

        // The remedy of that refusal.
        prepared.edit(INVENTORY, |text| text.replace("    node-2:", "#"));
        prepared.steps("--add host2=2");
    }

    #[test]
    fn a_changed_factor_corrects_the_predictions_but_not_the_files() {
        let prepared = Prepared::new("a b c d");
        let steps = prepared.steps("--add --replicas 5 e=2");
        assert!(steps.contains("survives two failed nodes") && steps.contains("Every node holds all"), "{steps}");
        assert!(!prepared.read("node-5/node.toml").contains("replication_factor = 5"));

        let steps = prepared.steps("--add f=2");
        assert!(steps.contains("run `ringraft cluster replicas 5`") && steps.contains("--replicas"), "{steps}");
    }
}
