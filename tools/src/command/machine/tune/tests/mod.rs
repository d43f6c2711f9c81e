//! Tests the advice on fake machines.

mod made_up;

use std::fs;
use std::path::PathBuf;

use self::made_up::{CARD_INTERRUPTS, MadeUp, SATA_INTERRUPT};
use super::advice::{Advice, Remedy, Requires, SettingVerdict, TunedNode};
use super::apply::{apply, lines};
use super::cores::show;
use crate::command::machine::cores::shards_for;
use crate::command::machine::place::read;

/// A node with a shard on each of these cores.
fn node(dirs: &[&str], cpus: &[u16]) -> TunedNode {
    let shards = u16::try_from(cpus.len().max(1)).expect("few");
    TunedNode { dirs: dirs.iter().map(PathBuf::from).collect(), shards, cpus: cpus.to_vec(), spin_us: 0 }
}

#[track_caller]
fn on<'a>(check: &str, advice: &'a [Advice]) -> &'a Advice {
    advice.iter().find(|one| one.check == check).unwrap_or_else(|| panic!("nothing on {check}"))
}

#[track_caller]
fn remedy<'a>(check: &str, advice: &'a [Advice]) -> &'a Remedy {
    on(check, advice).remedy.as_ref().unwrap_or_else(|| panic!("{:?}", on(check, advice)))
}

/// The verdict and the current value of one check.
#[track_caller]
fn now(check: &str, machine: &MadeUp, node: &TunedNode) -> (SettingVerdict, String) {
    let advice = machine.advise(node);
    let one = on(check, &advice);
    (one.verdict, one.now.clone())
}

#[test]
fn a_server_is_tuned_once_and_then_stays_as_it_is() {
    let (machine, node) = (MadeUp::server(), node(&["/data", "/log/wal"], &[1, 2]));
    let advice = machine.advise(&node);
    let costly: Vec<_> =
        advice.iter().filter(|one| one.verdict == SettingVerdict::Costly).map(|one| one.check).collect();
    assert_eq!(costly, ["network interrupts", "disk interrupts", "governor", "I/O scheduler", "clock source", "swap"]);
    let applied = apply(&machine.tree(), &advice);
    let said = lines(&applied);
    assert!(!applied.iter().any(super::apply::Applied::is_failure), "{said:?}");
    assert!(
        said.iter()
            .any(|line| line.starts_with("changed governor: powersave -> performance") && line.contains("and 15 more"))
    );
    for (path, value) in [
        ("/proc/irq/50/smp_affinity_list", "0,3-4,7"),
        ("/proc/irq/70/smp_affinity_list", "0,3-4,7"),
        ("/proc/irq/60/smp_affinity_list", "8-15"),
        ("/sys/devices/system/cpu/cpu9/cpufreq/scaling_governor", "performance"),
        ("/sys/block/sda/queue/scheduler", "none"),
        ("/sys/devices/system/clocksource/clocksource0/current_clocksource", "tsc"),
        ("/proc/sys/vm/swappiness", "1"),
    ] {
        assert_eq!(machine.read(path), value, "{path}");
    }
    // The kernel shows all schedulers again.
    machine.file("/sys/block/sda/queue/scheduler", "[none] mq-deadline");
    let advice = machine.advise(&node);
    assert!(advice.iter().all(|one| one.verdict != SettingVerdict::Costly), "{advice:#?}");
    assert!(apply(&machine.tree(), &advice).is_empty());
    assert_eq!(remedy("isolated cores", &advice).takes, Requires::Reboot);
}

#[test]
fn what_is_applied_and_what_is_not_are_told_apart() {
    let machine = MadeUp::server();
    for advice in [machine.advise(&node(&["/data"], &[])), machine.advise(&node(&["/log"], &[1, 9]))] {
        for one in &advice {
            let has_remedy = matches!(one.verdict, SettingVerdict::Costly | SettingVerdict::Optional);
            assert_eq!(one.remedy.is_some(), has_remedy, "{one:?}");
            let Some(remedy) = &one.remedy else { continue };
            assert_eq!(remedy.takes == Requires::Apply, !remedy.changes.is_empty(), "{one:?}");
            assert!(remedy.changes.is_empty() || one.verdict == SettingVerdict::Costly, "{one:?}");
        }
    }
}

#[test]
fn nothing_is_guessed() {
    for advice in [MadeUp::blank().advise(&node(&["/data"], &[])), MadeUp::blank().advise(&node(&["/data"], &[1]))] {
        for one in &advice {
            assert_eq!(one.verdict, SettingVerdict::NotMeasured, "{one:?}");
            assert!(one.now.starts_with("not measured here: "), "{one:?}");
        }
    }
}

/// Replaces each file in turn with odd contents, or removes it.
#[test]
fn odd_and_missing_files_do_no_harm() {
    fn files(dir: PathBuf, found: &mut Vec<PathBuf>) {
        for entry in fs::read_dir(dir).expect("a directory").flatten() {
            match entry.file_type().expect("a type") {
                kind if kind.is_dir() => files(entry.path(), found),
                kind if kind.is_file() => found.push(entry.path()),
                _ => {}
            }
        }
    }
    let (machine, node) = (MadeUp::server(), node(&["/data", "/log"], &[1, 9]));
    let mut found = Vec::new();
    files(machine.root(), &mut found);
    assert!(found.len() > 60, "{}", found.len());
    let known = machine.advise(&node).len();
    for path in found {
        let before = fs::read(&path).expect("a file");
        let huge = "18446744073709551616 ".repeat(20);
        for odd in
            [&b""[..], b"\0\xff\xfe", b"[", b"[] []", b"-1", b"9-1,,", b"a\n: :\ncpu \nFilename", huge.as_bytes()]
        {
            fs::write(&path, odd).expect("a file");
            assert_eq!(machine.advise(&node).len(), known, "{}", path.display());
        }
        fs::remove_file(&path).expect("a file");
        assert_eq!(machine.advise(&node).len(), known, "{}", path.display());
        fs::write(&path, before).expect("a file");
    }
}

#[test]
fn a_change_that_fails_keeps_no_other_from_being_made() {
    let (machine, node) = (MadeUp::server(), node(&["/log"], &[1]));
    let advice = machine.advise(&node);
    machine.remove("/sys/block/sda/queue/scheduler");
    let applied = apply(&machine.tree(), &advice);
    assert_eq!(applied.iter().filter(|one| one.is_failure()).count(), 1);
    let said = lines(&applied);
    assert!(said.iter().any(|line| line.starts_with("NOT changed I/O scheduler: No such file")), "{said:?}");
    assert_eq!(machine.read("/proc/sys/vm/swappiness"), "1");
}

#[test]
fn each_kind_of_directory_leads_to_its_disks() {
    let machine = MadeUp::server();
    let schedulers = |dirs: &[&str]| now("I/O scheduler", &machine, &node(dirs, &[])).1;
    assert_eq!(schedulers(&["/data"]), "nvme0n1: none", "a partition");
    assert_eq!(schedulers(&["/log/not/there/yet"]), "sda: mq-deadline");
    assert_eq!(schedulers(&["/data", "/log", "/data/wal"]), "nvme0n1: none, sda: mq-deadline");

    machine.disk("8:16", "1/ata2/sdb", "[mq-deadline] none", "write back", "1");
    machine.file("/sys/devices/virtual/block/dm-0/queue/scheduler", "none");
    machine.link("/sys/devices/virtual/block/dm-0/slaves/nvme0n1p1", "/sys/dev/block/259:1");
    machine.link("/sys/devices/virtual/block/dm-0/slaves/sdb", "/sys/devices/pci/1/ata2/sdb");
    machine.link("/sys/dev/block/253:0", "/sys/devices/virtual/block/dm-0");
    let mounts = "1 0 253:0 / / rw - ext4 /dev/dm-0 rw\n2 1 0:30 / /tmp rw - tmpfs tmpfs rw\n3 1 0:31 / /var rw - overlay o rw\n";
    machine.file("/proc/self/mountinfo", mounts);
    assert_eq!(schedulers(&["/data"]), "nvme0n1: none, sdb: mq-deadline", "a volume on two disks");
    assert_eq!(
        now("I/O scheduler", &machine, &node(&["/data"], &[])).0,
        SettingVerdict::Good,
        "a disk with heads needs it"
    );

    for dir in ["/tmp/data", "/var/lib"] {
        for check in ["I/O scheduler", "write cache", "power-loss protection"] {
            let expected = format!("not measured here: the machine shows no disk below {dir}");
            assert_eq!(now(check, &machine, &node(&[dir], &[])), (SettingVerdict::NotMeasured, expected));
        }
    }
    assert!(schedulers(&["/data", "/tmp/wal"]).ends_with("/tmp/wal: not measured here"));

    // A volume that lists itself as its member.
    machine.remove("/sys/devices/virtual/block/dm-0/slaves");
    machine.link("/sys/devices/virtual/block/dm-0/slaves/dm-0", "/sys/devices/virtual/block/dm-0");
    assert_eq!(now("I/O scheduler", &machine, &node(&["/data"], &[])).0, SettingVerdict::NotMeasured);
}

#[test]
fn lazytime_is_advised_where_the_log_has_a_journal() {
    let machine = MadeUp::server();
    let verdict = |dirs: &[&str]| now("file times", &machine, &node(dirs, &[])).0;
    assert_eq!(verdict(&["/data"]), SettingVerdict::NotMeasured);

    machine.file("/sys/dev/block/259:1/uevent", "MAJOR=259\nDEVNAME=nvme0n1p1\n");
    machine.file("/sys/fs/ext4/nvme0n1p1/journal_task", "<none>\n");
    assert_eq!(verdict(&["/data"]), SettingVerdict::Good);
    machine.file("/sys/fs/ext4/nvme0n1p1/journal_task", "412\n");
    assert_eq!(verdict(&["/data"]), SettingVerdict::Costly);
    assert_eq!(verdict(&["/log/wal", "/data"]), SettingVerdict::Good, "only the log counts, and it has lazytime");

    machine.file("/proc/self/mountinfo", "2 1 8:0 / /log rw - xfs /dev/sda rw\n");
    let advice = machine.advise(&node(&["/log/wal"], &[]));
    let remedy = remedy("file times", &advice);
    assert!(remedy.command.starts_with("mount -o remount,lazytime /log  #"), "{remedy:?}");
    assert_eq!(remedy.takes, Requires::Operator);
}

#[test]
fn lazytime_is_neither_advised_nor_trusted_on_a_kernel_where_it_spares_nothing() {
    let machine = MadeUp::server();
    machine.file("/sys/dev/block/259:1/uevent", "MAJOR=259\nDEVNAME=nvme0n1p1\n");
    machine.file("/sys/fs/ext4/nvme0n1p1/journal_task", "412\n");

    for (release, mount) in [
        ("6.12.124", "ext4 /dev/x rw"),
        ("6.12.124", "ext4 /dev/x rw,lazytime"),
        ("6.12.124", "xfs /dev/x rw"),
        ("6.1.0", "xfs /dev/x rw,lazytime"),
    ] {
        machine.file("/proc/sys/kernel/osrelease", release);
        machine.file("/proc/self/mountinfo", format!("1 0 259:1 / / rw - {mount}\n"));
        let (verdict, said) = now("file times", &machine, &node(&["/data"], &[]));
        assert!(verdict == SettingVerdict::Good && said.contains("does not spare"), "{release} {mount}: {said}");
    }
}

#[test]
fn caches_are_named_and_a_host_is_not_trusted() {
    let machine = MadeUp::server();
    let (ssd, sata) = (node(&["/data"], &[]), node(&["/log"], &[]));
    assert_eq!(now("power-loss protection", &machine, &ssd).0, SettingVerdict::Good);
    assert_eq!(now("power-loss protection", &machine, &sata).0, SettingVerdict::NotMeasured);
    assert_eq!(now("write cache", &machine, &ssd), (SettingVerdict::Good, String::from("nvme0n1: write through")));
    let advice = machine.advise(&sata);
    let cache = remedy("write cache", &advice);
    assert_eq!((cache.command.as_str(), cache.takes), ("hdparm -W 0 /dev/sda", Requires::Operator));
    machine.file("/proc/cpuinfo", "processor : 0\nflags : fpu hypervisor sse\n");
    let (verdict, said) = now("power-loss protection", &machine, &ssd);
    assert!(verdict == SettingVerdict::NotMeasured && said.contains("only the host"), "{said}");
}

#[test]
fn interrupts_leave_the_cores_of_shards_if_they_can() {
    let check = "network interrupts";
    let (machine, node) = (MadeUp::server(), node(&["/data"], &[1, 2]));
    let advice = machine.advise(&node);
    // Interrupts move neither to the siblings of the shards' cores nor to the other socket.
    assert_eq!(
        remedy(check, &advice).command,
        "for i in 50 51; do echo 0,3-4,7 > /proc/irq/$i/smp_affinity_list; done"
    );
    assert_eq!(now(check, &machine, &TunedNode { cpus: Vec::new(), ..node.clone() }).0, SettingVerdict::Good);

    machine.file("/proc/812/comm", "irqbalance\n");
    let advice = machine.advise(&node);
    assert!(remedy(check, &advice).command.contains("disable --now irqbalance"));
    assert!(remedy(check, &advice).changes.is_empty(), "they would be moved back");
    machine.remove("/proc/812");

    let all: Vec<u16> = (0..16).collect();
    let (verdict, said) = now(check, &machine, &self::node(&["/data"], &all));
    assert!(verdict == SettingVerdict::Good && said.ends_with("there are too few other cores for them"), "{said}");
    CARD_INTERRUPTS.iter().for_each(|number| machine.fix(*number));
    let (verdict, said) = now(check, &machine, &node);
    assert!(
        verdict == SettingVerdict::Good && said.ends_with("the driver keeps some of them on the cores of shards"),
        "{said}"
    );
    machine.file("/sys/devices/pci/0/net/eth0/operstate", "down");
    assert_eq!(now(check, &machine, &node).0, SettingVerdict::NotMeasured);
}

#[test]
fn a_disk_with_a_queue_for_each_core_is_left_alone() {
    let check = "disk interrupts";
    let (machine, node) = (MadeUp::server(), node(&["/log"], &[8, 9]));
    let advice = machine.advise(&node);
    assert_eq!(remedy(check, &advice).changes[0].path, format!("/proc/irq/{SATA_INTERRUPT}/smp_affinity_list"));
    assert_eq!(remedy(check, &advice).changes[0].value, "10-11,14-15");

    machine.file("/proc/interrupts", " 70: 1\n 71: 1\n 72: 1\n");
    machine.interrupt("2", 71, "8").interrupt("2", 72, "9");
    let (verdict, said) = now(check, &machine, &TunedNode { dirs: vec!["/data".into()], ..node });
    assert_eq!((verdict, said.as_str()), (SettingVerdict::Good, "nvme0n1: 2 of 2 cores have a queue of their own"));
}

#[test]
fn shards_get_cores_that_suit_them() {
    let machine = MadeUp::server();
    let cpus = |shards: u16, dir: &str| {
        let advice = machine.advise(&TunedNode { shards, ..node(&[dir], &[]) });
        on("cpus", &advice).remedy.as_ref().map(|remedy| remedy.better.clone())
    };
    assert_eq!(cpus(3, "/data").as_deref(), Some("1,2,3"), "one thread of each core, and not the first core");
    assert_eq!(cpus(3, "/log").as_deref(), Some("8,9,10"), "where the disk is");
    assert_eq!(cpus(5, "/data").as_deref(), Some("1,2,3,8,9"));

    let far = machine.advise(&node(&["/data"], &[8, 9]));
    assert_eq!(
        (on("NUMA", &far).verdict, remedy("NUMA", &far).better.as_str()),
        (SettingVerdict::Costly, "shards on cores 1,2")
    );

    machine.file("/sys/devices/system/cpu/isolated", "2-3");
    let advice = machine.advise(&TunedNode { shards: 2, ..node(&["/data"], &[]) });
    assert_eq!((on("cpus", &advice).verdict, remedy("cpus", &advice).better.as_str()), (SettingVerdict::Costly, "2,3"));

    machine.file("/proc/self/status", "Cpus_allowed_list:\t4-7\n");
    let advice = machine.advise(&node(&["/data"], &[1, 4]));
    assert!(remedy("cpus", &advice).why.ends_with("may not use core 1"), "a container with four cores");
}

/// The `cpus` that are proposed for this many shards. Once they are set, no other ones may be proposed.
#[track_caller]
fn proposed_cpus(machine: &MadeUp, shards: u16) -> Option<String> {
    let advice = machine.advise(&TunedNode { shards, ..node(&["/data"], &[]) });
    let proposed = on("cpus", &advice).remedy.as_ref()?;
    let cpus: Vec<u16> = proposed.better.split(',').map(|core| core.parse().expect("a number")).collect();
    assert_eq!(cpus.len(), usize::from(shards));

    for check in ["cpus", "NUMA"] {
        assert_eq!(now(check, machine, &node(&["/data"], &cpus)).0, SettingVerdict::Good, "{check} with {cpus:?}");
    }
    Some(show(&cpus.into_iter().collect()))
}

#[test]
fn more_shards_than_physical_cores_get_a_thread_each() {
    let machine = MadeUp::server();
    let cpus = |shards| proposed_cpus(&machine, shards);
    assert_eq!(cpus(shards_for(16)).as_deref(), Some("1-14"), "what `cluster prepare` chooses");
    assert_eq!(cpus(8).as_deref(), Some("1-4,8-11"), "a thread of every core, on both sockets");
    assert_eq!(cpus(15).as_deref(), Some("1-15"));
    assert_eq!(cpus(16), None, "no thread would be left for the kernel");
    assert_eq!(cpus(28), None);

    machine.file("/proc/self/status", "Cpus_allowed_list:\t0-7\n");
    assert_eq!(cpus(shards_for(8)).as_deref(), Some("1-7"), "one socket");
    machine.file("/proc/self/status", "Cpus_allowed_list:\t0-1,4-5\n");
    assert_eq!((cpus(1), cpus(shards_for(4)).as_deref()), (None, Some("1,4-5")), "two cores");
    machine.file("/proc/self/status", "Cpus_allowed_list:\t0,4\n");
    assert_eq!(cpus(1), None, "one core");
}

#[test]
fn threads_are_chosen_by_their_cores_and_not_by_their_numbers() {
    let machine = MadeUp::server();
    let set_siblings = |siblings: fn(u16) -> String| {
        for core in 0..16 {
            machine.file(&format!("/sys/devices/system/cpu/cpu{core}/topology/thread_siblings_list"), siblings(core));
        }
    };

    set_siblings(|core| format!("{}-{}", core & !1, core | 1));
    assert_eq!(proposed_cpus(&machine, 9).as_deref(), Some("1-4,6,8,10,12,14"), "neighbours share a core");

    set_siblings(|core| core.to_string());
    assert_eq!(proposed_cpus(&machine, 14).as_deref(), Some("1-14"), "no SMT");
    assert_eq!(proposed_cpus(&machine, 16), None);
}

#[test]
fn isolated_threads_are_used_first() {
    let machine = MadeUp::server();
    machine.file("/sys/devices/system/cpu/isolated", "1-3,5-15");
    assert_eq!(proposed_cpus(&machine, 14).as_deref(), Some("1-3,5-15"));

    machine.file("/sys/devices/system/cpu/isolated", "8-15");
    assert_eq!(proposed_cpus(&machine, 11).as_deref(), Some("1-3,8-15"), "too few are isolated");
    let unpinned = TunedNode { shards: 11, ..node(&["/data"], &[]) };
    assert_eq!(now("cpus", &machine, &unpinned).0, SettingVerdict::Costly, "half of the machine would be idle");
}

#[test]
fn shards_should_share_no_core_while_another_is_free() {
    assert_eq!(now("cpus", &MadeUp::server(), &node(&["/data"], &[1, 5])).0, SettingVerdict::Costly);
}

#[test]
fn only_shards_with_cores_of_their_own_should_spin() {
    let (machine, quiet) = (MadeUp::server(), node(&["/data"], &[2, 3]));
    let (check, spinning) = ("spin_before_park_us", TunedNode { spin_us: 50, ..quiet.clone() });
    assert_eq!(now(check, &machine, &quiet).0, SettingVerdict::Good);
    assert_eq!(now(check, &machine, &spinning).0, SettingVerdict::Costly);
    machine.file("/sys/devices/system/cpu/isolated", "2-3");
    assert_eq!(now(check, &machine, &quiet).0, SettingVerdict::Optional);
    assert_eq!(now(check, &machine, &spinning).0, SettingVerdict::Good);
    machine.file("/proc/stat", "cpu  10 0 10 880 0 0 0 100 0 0\n");
    assert_eq!(now(check, &machine, &spinning).0, SettingVerdict::Costly, "the host takes a tenth of the time");
}

#[test]
fn a_node_takes_the_proposed_settings() {
    let machine = MadeUp::server();
    machine.file("/sys/devices/system/cpu/isolated", "2-3");
    let advice = machine.advise(&TunedNode { shards: 2, ..node(&["/data"], &[]) });
    let settings = ["cpus", "spin_before_park_us"].map(|check| {
        let command = &remedy(check, &advice).command;
        command.split(" in the node's configuration").next().unwrap_or_default().to_owned()
    });
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("node.toml");
    let text = format!(
        "id = 1\ncluster_id = \"{}\"\npeers = \"1=127.0.0.1:7100\"\nshards = 2\ngroups = 2\ndata_dir = \"/data\"\n",
        "07".repeat(16)
    );
    fs::write(&path, text + &settings.join("\n")).expect("a file");
    let config = read(&path).unwrap_or_else(|error| panic!("{error:#}"));
    assert_eq!((config.cpus.0.as_slice(), config.spin_before_park_us), (&[2, 3][..], 100));
}

#[test]
fn clock_memory_and_governor() {
    let (machine, node) = (MadeUp::server(), node(&["/data"], &[]));
    let verdict = |check: &str| now(check, &machine, &node).0;
    machine.file("/sys/devices/system/clocksource/clocksource0/available_clocksource", "hpet acpi_pm");
    let advice = machine.advise(&node);
    assert!(remedy("clock source", &advice).command.contains("dmesg"), "the kernel offers no better one");

    assert_eq!(verdict("transparent huge pages"), SettingVerdict::Good);
    machine.remove("/proc/sys/vm/swappiness");
    assert!(now("swap", &machine, &node).1.ends_with("vm.swappiness is not measured here"));
    machine.file("/proc/swaps", "Filename\tType\tSize\n");
    assert_eq!(now("swap", &machine, &node), (SettingVerdict::Good, String::from("none")));
    machine.file("/proc/meminfo", "HugePages_Free:   512\nHugepagesize: 2048 kB\n");
    assert_eq!(
        now("huge pages", &machine, &node),
        (SettingVerdict::Optional, String::from("1024 MiB are reserved and unused"))
    );

    for core in 0..16 {
        machine.file(&format!("/sys/devices/system/cpu/cpu{core}/cpufreq/scaling_available_governors"), "powersave");
    }
    assert_eq!(verdict("governor"), SettingVerdict::Optional, "the firmware decides");
}
