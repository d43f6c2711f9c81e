//! Finds environment variables that look like ringraft's but that no command reads.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};

use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};

const PREFIX: &str = "RINGRAFT_";
/// The variable that names the file for `--credentials`. It is not read through clap, because an empty value counts as
/// absent.
pub(crate) const CREDENTIALS: &str = "RINGRAFT_CREDENTIALS";
/// `ringraft lock` sets these for its command.
pub(crate) const LOCK_NAME: &str = "RINGRAFT_LOCK_NAME";
pub(crate) const LOCK_TOKEN: &str = "RINGRAFT_LOCK_TOKEN";
/// A name that differs from a known one by at most this many edits is taken for a typing mistake.
const EDITS_MAX: usize = 2;

/// A warning for each of `variables` whose name begins with `RINGRAFT_`, but which no command of `program` reads.
pub(crate) fn unknown(
    variables: impl Iterator<Item = (OsString, OsString)>,
    program: impl FnOnce() -> clap::Command,
) -> Vec<String> {
    let texts = variables.map(|(name, value)| (name.to_string_lossy().into_owned(), value));
    let names = texts.filter(|(name, value)| !is_of_service(name, value)).map(|(name, _)| name);
    let own: BTreeSet<String> = names.filter(|name| name.to_uppercase().starts_with(PREFIX)).collect();
    if own.is_empty() {
        return Vec::new();
    }
    let mut known = BTreeSet::from([CREDENTIALS, LOCK_NAME, LOCK_TOKEN].map(String::from));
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
fn is_of_service(name: &str, value: &OsStr) -> bool {
    let is_url = name.ends_with("_PORT") && value.to_string_lossy().contains("://");
    is_url || name.ends_with("_SERVICE_HOST") || name.contains("_SERVICE_PORT") || name.contains("_PORT_")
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
            let variables = names.split(' ').map(|name| name.split_once('=').unwrap_or((name, "1")));
            unknown(variables.map(|(name, value)| (name.into(), value.into())), || {
                Command::new("ringraft").subcommand(node)
            })
        };
        let of_kubernetes =
            "RINGRAFT_SERVICE_HOST RINGRAFT_0_SERVICE_PORT RINGRAFT_PORT_7100_TCP RINGRAFT_PORT=tcp://a:1";
        for quiet in ["HOME RINGRAFT RINGRAFT_TICK_MS RINGRAFT_CREDENTIALS", of_kubernetes] {
            assert_eq!(warnings(quiet), Vec::<String>::new());
        }
        assert_eq!(warnings("RINGRAFT_HTTP_PORT=8080").len(), 1);
        for misspelt in ["RINGRAFT_TIKC_MS", "RINGRAFT_TICKMS", "ringraft_tick_ms"] {
            assert!(warnings(misspelt)[0].ends_with("did you mean RINGRAFT_TICK_MS?"), "{misspelt}");
        }
        assert!(
            warnings("RINGRAFT_\nOTHER")[0].ends_with("RINGRAFT_\\nOTHER has no effect, because no command reads it")
        );
    }
}
