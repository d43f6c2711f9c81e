//! The one set of arguments of a run: all flags, and what a workload file adds to them.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::ops::Deref;
use std::path::PathBuf;

use clap::builder::{ArgPredicate, EnumValueParser, PossibleValue, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, ValueEnum};
use ringraft_load::arrivals::Arrivals;
use ringraft_load::workload::Mix;
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};

use crate::flags::BenchArgs;
use crate::flags::ycsb::WorkloadFile;

/// The flags that the user has left to the generator. A program that fills in the arguments itself leaves none.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Unset {
    pub(crate) threads: bool,
    pub(crate) clients: bool,
    pub(crate) connections: bool,
}

/// All that describes a run. Call [`prepare`](Self::prepare) after parsing.
#[derive(Clone, Debug)]
pub struct Arguments {
    /// The flags.
    pub bench: BenchArgs,
    /// Whether every single operation is kept.
    pub keeps_samples: bool,
    /// What the user must know about this run. They become warnings of its report.
    pub warnings: Vec<String>,
    /// The flags that a workload file does not replace.
    pub given: BTreeSet<String>,
    /// What `sizing.rs` may choose. Without `--connections`, HTTP also uses a growing pool of connections.
    pub(crate) unset: Unset,
    file: Option<PathBuf>,
}

impl Arguments {
    /// The arguments that these flags stand for, without a file or variables.
    #[must_use]
    pub fn of(mut bench: BenchArgs) -> Self {
        bench.take_logins_from_addresses();
        Self {
            bench,
            keeps_samples: false,
            warnings: Vec::new(),
            given: BTreeSet::new(),
            unset: Unset::default(),
            file: None,
        }
    }

    /// Sets the clients as `--clients` does, so that they do not grow with the shards.
    pub fn set_clients(&mut self, clients: u32) {
        self.bench.clients = clients;
        self.unset.clients = false;
    }

    /// Whether this is an open loop with Poisson arrivals.
    pub(crate) fn has_random_arrivals(&self) -> bool {
        !self.closed && self.arrivals == Arrivals::Poisson
    }

    /// Reads the workload file, if there is one, and finds contradictions.
    ///
    /// # Errors
    /// A message for the user.
    pub fn prepare(&mut self) -> Result<(), String> {
        if let Some(path) = self.file.take() {
            let name = excerpt(path.display(), MESSAGE_CHARS_MAX);
            let names = if path.exists() { "" } else { "; give a, b, c, d, e, f, cas or a file" };
            let refused = |problem: String| format!("--workload {name}: {problem}{names}");
            let mut file = WorkloadFile::read(&path).map_err(refused)?;
            self.unset.clients &= !file.has_clients();
            self.bench.of_file = Some(file.apply(&mut self.bench, &|flag| self.given.contains(flag)).map_err(refused)?);
            let ignored = file.ignored().join(", ");
            self.warnings.extend((!ignored.is_empty()).then(|| format!("{name}: ignored properties: {ignored}")));
        }
        if self.has_random_arrivals() && !self.wake.is_zero() {
            let effect = "so operations that are due within that time arrive together, and not at random";
            self.warnings.push(format!("--wake lets the generator sleep for at least {:?}, {effect}", self.wake));
        }
        if self.wait_replicas.is_some() && self.redis.is_none() && self.valkey.is_none() {
            return Err("--wait-replicas needs --redis or --valkey; ringraft always waits for a majority".to_owned());
        }
        self.warnings.extend(self.bench.check_rivals()?);
        self.validate().map_err(|error| error.to_string())
    }
}

impl Default for Arguments {
    fn default() -> Self {
        Self::of(BenchArgs::defaults())
    }
}

impl Deref for Arguments {
    type Target = BenchArgs;

    fn deref(&self) -> &BenchArgs {
        &self.bench
    }
}

/// Reads the name of a workload, and takes anything else for a file.
#[derive(Clone)]
struct NameOrFile;

impl TypedValueParser for NameOrFile {
    type Value = Mix;

    fn parse_ref(&self, command: &Command, flag: Option<&Arg>, value: &OsStr) -> Result<Mix, clap::Error> {
        Ok(EnumValueParser::new().parse_ref(command, flag, value).unwrap_or(Mix::File))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Mix::value_variants().iter().filter_map(Mix::to_possible_value)))
    }
}

const WORKLOAD_HELP: &str = "A workload file of YCSB, or one of the names below. With a name, keys are zipfian as in \
    YCSB, and values have 1000 bytes unless --value-size is given";

impl Args for Arguments {
    fn augment_args(command: Command) -> Command {
        // The first that applies counts. A shortest sleep would send random arrivals in evenly spaced bunches.
        let wakes = [("arrivals", "poisson", "0s"), ("protocol", "http", "400us"), ("protocol", "grpc", "400us")];

        BenchArgs::augment_args(command)
            .mut_arg("value_size", |size| size.default_value_if("workload", ArgPredicate::IsPresent, "1000"))
            .mut_arg("wake", |wake| wake.default_value_ifs(wakes))
            .mut_arg("workload", |name| name.value_parser(NameOrFile).value_name("NAME|FILE").help(WORKLOAD_HELP))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for Arguments {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut all = Self::of(BenchArgs::from_arg_matches(matches)?);
        let given = matches.ids().filter(|id| matches.value_source(id.as_str()) == Some(ValueSource::CommandLine));
        all.given = given.map(ToString::to_string).collect();
        all.unset = Unset {
            threads: !all.given.contains("threads"),
            clients: !all.given.contains("clients"),
            connections: !all.given.contains("connections"),
        };
        if all.workload == Some(Mix::File) {
            all.file = matches.get_raw("workload").and_then(|mut values| values.next()).map(PathBuf::from);
        }
        Ok(all)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|new| *self = new)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_shortest_sleep_bunches_random_arrivals_only_if_it_is_given_and_then_with_a_warning() {
        for (line, wake_us, warnings) in [
            ("bench", 100, 0),
            ("bench --protocol http", 400, 0),
            ("bench --arrivals poisson", 0, 0),
            ("bench --arrivals poisson --protocol grpc", 0, 0),
            ("bench --arrivals poisson --wake 50us", 50, 1),
        ] {
            let matches = Arguments::augment_args(Command::new("bench")).get_matches_from(line.split(' '));
            let mut arguments = Arguments::from_arg_matches(&matches).unwrap();
            arguments.prepare().unwrap();
            assert_eq!(
                (arguments.wake, arguments.warnings.len()),
                (Duration::from_micros(wake_us), warnings),
                "{line}"
            );
        }
    }
}
