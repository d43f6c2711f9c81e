//! The help texts that a newcomer reads first: the daily commands, all commands in groups, and the main flags of `bench`.
//!
//! clap has no groups of subcommands, and one layout for `-h` and `--help`. So the arguments decide which text is prepared.

use std::ffi::OsString;

use clap::Command;

/// The groups of `ringraft --help`, each with its title and its commands. Every command that is not hidden is in one
/// group.
const GROUPS: [(&str, &str); 6] = [
    ("Keys", "put get delete cas list watch lock put-batch get-batch delete-batch shell"),
    ("Cluster", "cluster status dashboard top wait node join format config tls access transfer snapshot"),
    ("Backups and recovery", "backup restore import repair recover wal"),
    ("Measure", "bench profile doctor tune"),
    ("Test", "sim sim-matrix chaos"),
    ("Other", "completions version"),
];

/// The text of `ringraft -h`, and of `ringraft` without arguments.
const DAILY: &str = "\
ringraft: a durable, linearizable, replicated key-value store

Usage: ringraft <COMMAND> [OPTIONS]

  put, get, delete   Write, read and delete a key
  list, watch        List keys, and follow their changes
  lock               Run a command while holding a lock
  shell              Open an interactive shell
  cluster            Start or stop a local cluster, or prepare one on machines
  status, dashboard  Show the state of a cluster, once or live
  top                Show hot keys, busy clients and slow requests
  node               Run a node, or list, add and remove nodes
  backup, restore    Write a backup, and create a cluster from one
  bench              Measure throughput and latency
  doctor             Check whether this machine can run a node

Name a cluster with --endpoints HOST:PORT, RINGRAFT_ENDPOINTS or --dir DIR.

Examples:
  ringraft cluster start --dir ./cluster
  ringraft put --dir ./cluster greeting hello
  ringraft get --dir ./cluster greeting

`ringraft --help` lists all commands, and `ringraft COMMAND -h` describes one.
";

/// The text of `ringraft bench -h`.
const BENCH: &str = "\
Loads a cluster, by default a temporary one of three nodes, and reports throughput and latency

Usage: ringraft bench [OPTIONS]

      --rate <N>                Operations per second [default: 10000]
      --closed                  As fast as the clients get replies, in place of --rate
      --clients <N>             Clients of --closed [default: 256]
      --duration <TIME>         How long to measure [default: 30s]
      --read-percent <PERCENT>  Share of gets; the others are puts [default: 0]
      --workload <NAME|FILE>    A workload of YCSB, from a to f
      --endpoints <ADDRESSES>   Measure this running cluster
      --etcd, --redis, --valkey <ADDRESSES>  Measure that system too
      --verify                  Check that the replies are linearizable
      --output <DIR>            Write report.html and other files to this directory
      --json                    Print the report as JSON

Examples:
  ringraft bench --duration 10s --output results
  ringraft bench --closed --valkey 127.0.0.1:6379

`ringraft bench --help` has all flags, and the commands compare, merge, suite, sweep and turns.
";

/// Prepares the help that these arguments ask for, if any.
pub(crate) fn for_arguments(command: Command, arguments: &[OsString]) -> Command {
    let words: Vec<_> = arguments.iter().skip(1).take(3).map(|word| word.to_str().unwrap_or_default()).collect();
    match words[..] {
        [] | ["-h"] => command.override_help(DAILY),
        ["--help" | "help"] => {
            let groups: String = GROUPS.iter().map(|(title, names)| group(&command, title, names)).collect();
            command.help_template(format!(
                "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}Options:\n{{options}}{{after-help}}"
            ))
        }
        ["bench", "-h"] => command.mut_subcommand("bench", |bench| bench.override_help(BENCH)),
        _ => command,
    }
}

fn group(all: &Command, title: &str, names: &str) -> String {
    let members = names.split(' ').filter_map(|name| all.find_subcommand(name).cloned());
    let members = members.enumerate().map(|(position, member)| member.display_order(position));
    let mut list =
        Command::new("ringraft").subcommands(members).disable_help_subcommand(true).help_template("{subcommands}");
    format!("{title}:\n{}\n", list.render_help())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::command::Cli;

    #[test]
    fn every_command_is_in_one_group() {
        let command = Cli::command();
        let mut shown: Vec<&str> =
            command.get_subcommands().filter(|inner| !inner.is_hide_set()).map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.split(' ')).collect();
        shown.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, shown);
    }

    /// What `ringraft` prints for these arguments, which must ask for help.
    fn help(words: &[&str]) -> String {
        let arguments: Vec<OsString> = ["ringraft"].iter().chain(words).map(OsString::from).collect();
        for_arguments(Cli::command(), &arguments).try_get_matches_from(&arguments).unwrap_err().to_string()
    }

    #[test]
    fn the_short_help_fits_on_a_screen_and_the_long_one_has_the_rest() {
        assert_eq!(help(&["-h"]), DAILY);
        assert_eq!(help(&[]), DAILY);
        assert!(DAILY.lines().count() <= 24 && DAILY.lines().all(|line| line.len() <= 80));
        let command = Cli::command();
        for line in DAILY.lines().filter_map(|line| line.strip_prefix("  ")) {
            if line.starts_with("ringraft ") {
                assert!(Cli::command().try_get_matches_from(line.split(' ')).is_ok(), "{line}");
            } else {
                let (names, _) = line.split_once("  ").expect(line);
                assert!(names.split(", ").all(|name| command.find_subcommand(name).is_some()), "{line}");
            }
        }
        let long = help(&["--help"]);
        for name in GROUPS.iter().flat_map(|(_, names)| names.split(' ')) {
            assert!(long.contains(&format!("\n  {name} ")), "{name} is missing: {long}");
        }
        assert!(long.contains("Exit codes") && long.contains("--credentials"), "{long}");
    }

    #[test]
    fn only_the_help_of_node_describes_every_setting() {
        assert!(help(&["node", "--help"]).contains("--tick-ms"));
        for words in [&["format"][..], &["restore", "today.backup"], &["config", "show"]] {
            for flag in ["-h", "--help"] {
                let text = help(&[words, &[flag]].concat());
                let unwrapped = text.split_whitespace().collect::<Vec<_>>().join(" ");
                assert!(text.contains("--data-dir") && !text.contains("--tick-ms"), "{text}");
                assert!(unwrapped.contains("`ringraft node --help`") && text.lines().count() < 200, "{text}");
            }
            let line = [&["ringraft"][..], words, &["--tick-ms", "10"]].concat();
            assert!(Cli::command().try_get_matches_from(line).is_ok(), "{words:?} takes every setting");
        }
    }

    #[test]
    fn the_short_help_of_bench_fits_on_a_screen_and_agrees_with_the_long_one() {
        let command = Cli::command();
        let bench = command.find_subcommand("bench").unwrap();
        assert!(BENCH.lines().count() <= 24 && bench.get_subcommands().all(|inner| BENCH.contains(inner.get_name())));
        for line in BENCH.lines().filter(|line| line.starts_with("      --")) {
            let name = line.trim_start_matches([' ', '-']).split([' ', ',']).next();
            let flag = bench.get_arguments().find(|flag| flag.get_long() == name).expect(line);
            if let Some((_, default)) = line.split_once("[default: ") {
                let defaults = flag.get_default_values().iter().map(|value| format!("{}]", value.display()));
                assert!(
                    defaults.chain(flag.get_help().map(ToString::to_string)).any(|text| text.ends_with(default)),
                    "{line}"
                );
            }
        }
    }
}
