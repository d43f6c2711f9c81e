//! Finds environment variables that look like ringraft's but that no command reads.

use std::collections::BTreeSet;
use std::ffi::OsString;

use ringraft_net::internal::{VALUE_CHARS_MAX, excerpt};

const PREFIX: &str = "RINGRAFT_";
/// The file for `--credentials`. clap does not know it, because an empty one counts as absent.
pub(crate) const CREDENTIALS: &str = "RINGRAFT_CREDENTIALS";
/// A name that differs from a known one by at most this many edits is taken for a typing mistake.
const EDITS_MAX: usize = 2;

/// A warning for each of `names` that begins like the variables of `program` but is none of them.
pub(crate) fn unknown(names: impl Iterator<Item = OsString>, program: impl FnOnce() -> clap::Command) -> Vec<String> {
    let names = names.map(|name| name.to_string_lossy().into_owned());
    let own: BTreeSet<String> =
        names.filter(|name| name.to_uppercase().starts_with(PREFIX) && !is_of_service(name)).collect();
    if own.is_empty() {
        return Vec::new();
    }
    let mut known = BTreeSet::from([CREDENTIALS.to_owned()]);
    collect(&program(), &mut known);
    let warning = |name: &String| {
        let shown = excerpt(name, VALUE_CHARS_MAX);
        let edits = |known: &&String| strsim::damerau_levenshtein(&shown.to_uppercase(), known);
        let nearest = known.iter().min_by_key(edits).filter(|nearest| edits(nearest) <= EDITS_MAX);
        let hint = nearest.map(|nearest| format!("; did you mean {nearest}?")).unwrap_or_default();
        format!("the environment variable {shown} has no effect, because no command reads it{hint}")
    };
    own.difference(&known).map(warning).collect()
}

/// Whether Kubernetes sets this variable for a service whose name begins with `ringraft`.
fn is_of_service(name: &str) -> bool {
    name.ends_with("_SERVICE_HOST") || name.ends_with("_PORT") || name.contains("_PORT_")
}

fn collect(command: &clap::Command, known: &mut BTreeSet<String>) {
    known.extend(command.get_arguments().filter_map(|argument| Some(argument.get_env()?.to_str()?.to_owned())));
    command.get_subcommands().for_each(|inner| collect(inner, known));
}

#[cfg(test)]
mod tests {
    use clap::{Arg, Command};

    use super::*;

    #[test]
    fn only_a_variable_that_nobody_reads_gets_a_warning() {
        let warnings = |names: &str| {
            let node = Command::new("node").arg(Arg::new("tick").env("RINGRAFT_TICK_MS"));
            unknown(names.split(' ').map(OsString::from), || Command::new("ringraft").subcommand(node))
        };
        let of_kubernetes = "RINGRAFT_SERVICE_HOST RINGRAFT_0_SERVICE_PORT RINGRAFT_PORT_7100_TCP";
        for quiet in ["HOME RINGRAFT RINGRAFT_TICK_MS RINGRAFT_CREDENTIALS", of_kubernetes] {
            assert_eq!(warnings(quiet), Vec::<String>::new());
        }
        for misspelt in ["RINGRAFT_TIKC_MS", "RINGRAFT_TICKMS", "ringraft_tick_ms"] {
            assert!(warnings(misspelt)[0].ends_with("did you mean RINGRAFT_TICK_MS?"), "{misspelt}");
        }
        assert!(
            warnings("RINGRAFT_\nOTHER")[0].ends_with("RINGRAFT_\\nOTHER has no effect, because no command reads it")
        );
    }
}
