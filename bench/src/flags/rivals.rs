//! The flags and variables with the credentials of etcd, Redis and Valkey.
//!
//! Their names are those of `etcdctl` and `redis-cli`, behind the system's: `--etcd-cacert`, `--redis-user`. A user and
//! a password come from a flag, or else from the address, or else from the environment.
//!
//! Invariant: a variable never turns TLS on, and an empty one counts as absent. A shell may have those of `etcdctl`
//! and `redis-cli` set for another server, and a run against one that demands nothing must work there too.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;
use std::path::PathBuf;

use clap::builder::FalseyValueParser;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches, value_parser};
use percent_encoding::percent_decode_str;
use ringraft_client::listed;
use ringraft_load::targets::access::{Access, Login, RivalNames, Secret};
use ringraft_load::targets::tls::{TlsClient, TlsOptions};

use super::rival_address::{RivalAddress, split_userinfo, urls};
use super::{BenchArgs, TargetName};

const HEADING: &str = "Credentials of other systems";

const RIVALS: [(TargetName, RivalNames); 3] = [
    (TargetName::Etcd, RivalNames { flag: "etcd", tls_scheme: "https", password_variable: "ETCDCTL_PASSWORD" }),
    (TargetName::Redis, RivalNames { flag: "redis", tls_scheme: "rediss", password_variable: "REDISCLI_AUTH" }),
    (TargetName::Valkey, RivalNames { flag: "valkey", tls_scheme: "valkeys", password_variable: "VALKEYCLI_AUTH" }),
];

/// The flags that every rival has, by the ends of their names.
const SETTINGS: [&str; 6] = ["user", "password", "cacert", "cert", "key", "insecure"];
const TLS_SETTINGS: [&str; 4] = ["cacert", "cert", "key", "insecure"];

/// The credentials of all rivals, in the order of [`RIVALS`].
#[derive(Clone, Debug)]
pub(crate) struct RivalArgs([Credentials; 3]);

#[derive(Clone, Debug, Default)]
struct Credentials {
    of_flags: PartialLogin,
    of_address: PartialLogin,
    of_environment: PartialLogin,
    tls: TlsOptions,
    /// The settings that flags have given, not variables.
    given: BTreeSet<&'static str>,
}

/// What one source says about the login.
#[derive(Clone, Debug, Default)]
struct PartialLogin {
    user: Option<Secret>,
    password: Option<Secret>,
}

impl PartialLogin {
    /// Reads `USER:PASSWORD` of a URL. One word alone is a password, as for `redis-cli`.
    fn of_userinfo(userinfo: &str) -> Self {
        let (user, password) = userinfo.split_once(':').unwrap_or(("", userinfo));
        let decoded = |text| Secret::new(percent_decode_str(text).collect::<Vec<u8>>());
        Self { user: decoded(user), password: decoded(password) }
    }

    /// Without a password of its own, the user of `etcdctl` may be `USER:PASSWORD`.
    fn split_user(&mut self) {
        if self.password.is_none()
            && let Some(both) = self.user.take()
        {
            let mut parts = both.exposed().splitn(2, |byte| *byte == b':');
            self.user = parts.next().and_then(Secret::new);
            self.password = parts.next().and_then(Secret::new);
        }
    }
}

/// A rival as the generator reaches it.
pub(crate) struct Rival {
    /// Each is `HOST:PORT`.
    pub(crate) endpoints: Vec<String>,
    pub(crate) access: Access,
}

/// The same flags and variables for a command that names one system by a URL, as `ringraft import` does.
#[derive(Clone, Debug)]
pub struct SourceCredentials(RivalArgs);

/// The server that a URL names.
pub struct SourceServer {
    /// Etcd, Redis or Valkey.
    pub system: TargetName,
    /// `HOST:PORT`.
    pub endpoint: String,
    /// Whether the URL has the number of a database.
    pub names_database: bool,
    /// Its login, TLS and database.
    pub access: Access,
}

impl SourceCredentials {
    /// Reads a URL, and the files that the flags name. No error repeats the URL.
    pub fn server(&self, url: &str) -> Result<SourceServer, String> {
        let scheme = url.split_once("://").map_or("", |(scheme, _)| scheme).to_ascii_lowercase();
        let is_named = |(_, names): &(TargetName, RivalNames)| {
            scheme.strip_prefix(names.flag).is_some_and(|rest| matches!(rest, "" | "s"))
        };
        let Some(number) = RIVALS.iter().position(is_named) else {
            return Err(
                "unknown scheme: expected redis://, rediss://, valkey://, valkeys://, etcd:// or etcds://".into()
            );
        };
        let (system, mut names) = RIVALS[number];
        self.refuse_flags_except(Some(system))?;

        let mut credentials = self.0.0[number].clone();
        let url = credentials.take_from(url);
        let address = if system == TargetName::Etcd {
            names.tls_scheme = "etcds";
            RivalAddress::of_etcd_source(&url)?
        } else {
            RivalAddress::of_redis(&url)?
        };

        let access = credentials.access(system, names, std::slice::from_ref(&address))?;
        let names_database = url.trim_end_matches('/').matches('/').count() > "//".len();
        Ok(SourceServer { system, endpoint: address.endpoint, names_database, access })
    }

    /// Fails if a flag is given for another system than `used`, because its user counts on an effect.
    pub fn refuse_flags_except(&self, used: Option<TargetName>) -> Result<(), String> {
        for ((system, RivalNames { flag, .. }), credentials) in RIVALS.into_iter().zip(&self.0.0) {
            if let Some(setting) = credentials.given.first().filter(|_| Some(system) != used) {
                return Err(format!("--{flag}-{setting} is for a source that begins with {flag}:// or {flag}s://"));
            }
        }
        Ok(())
    }
}

impl BenchArgs {
    /// Moves users and passwords out of the addresses, which messages may then show.
    pub(crate) fn take_logins_from_addresses(&mut self) {
        let [etcd, redis, valkey] = &mut self.rivals.0;
        for (credentials, address) in [(redis, &mut self.redis), (valkey, &mut self.valkey)] {
            if let Some(address) = address {
                *address = Vec::from_iter(urls(address).into_iter().map(|url| credentials.take_from(url))).join(",");
            }
        }

        // The list was split at every comma, also at one within a password.
        let list = self.etcd.join(",");
        if list.contains('@') {
            self.etcd = listed(&urls(&list).into_iter().map(|url| etcd.take_from(url)).collect::<Vec<_>>());
        }
    }

    /// Checks the addresses and the files before anything starts. Returns a warning for each flag without effect.
    pub(crate) fn check_rivals(&self) -> Result<Vec<String>, String> {
        let mut warnings = Vec::new();
        for ((system, RivalNames { flag, .. }), credentials) in RIVALS.into_iter().zip(&self.rivals.0) {
            if self.systems().contains(&system) {
                self.rival(system)?;
            } else {
                let warning = |setting| format!("--{flag}-{setting} has no effect without --{flag}");
                warnings.extend(credentials.given.iter().map(warning));
            }
        }
        Ok(warnings)
    }

    /// Reads the addresses and the files of a system. `None` for ringraft.
    pub(crate) fn rival(&self, system: TargetName) -> Result<Option<Rival>, String> {
        let Some(((_, names), credentials)) =
            RIVALS.into_iter().zip(&self.rivals.0).find(|(rival, _)| rival.0 == system)
        else {
            return Ok(None);
        };
        let flag = names.flag;
        let wrong = |problem: String| format!("--{flag}: {problem}");

        let texts = match system {
            TargetName::Etcd => listed(&self.etcd),
            TargetName::Redis => listed(self.redis.as_slice()),
            _ => listed(self.valkey.as_slice()),
        };
        let parse = if system == TargetName::Etcd { RivalAddress::of_etcd } else { RivalAddress::of_redis };
        let addresses = texts.iter().map(|text| parse(text)).collect::<Result<Vec<_>, _>>().map_err(wrong)?;

        let access = credentials.access(system, names, &addresses).map_err(wrong)?;
        let endpoints = addresses.into_iter().map(|address| address.endpoint).collect();
        Ok(Some(Rival { endpoints, access }))
    }
}

impl Credentials {
    fn of(system: TargetName, flag: &str, matches: &ArgMatches) -> Self {
        let id = |setting: &str| format!("{flag}_{setting}");
        let is_given = |setting: &&str| matches.value_source(&id(setting)) == Some(ValueSource::CommandLine);
        let value = |setting| matches.get_one::<OsString>(&id(setting)).filter(|value| !value.is_empty()).cloned();
        let secret = |setting| Secret::new(value(setting)?.into_vec());

        // A flag wins over a variable, so authorities that a flag names are really asked.
        let is_insecure = matches.get_flag(&id("insecure")) && (is_given(&"insecure") || !is_given(&"cacert"));
        let tls = TlsOptions {
            authorities: value("cacert").map(PathBuf::from),
            certificate: value("cert").map(PathBuf::from),
            key: value("key").map(PathBuf::from),
            is_insecure,
        };
        let mut all = Self { tls, given: SETTINGS.into_iter().filter(is_given).collect(), ..Self::default() };
        all.source_of("user").user = secret("user");
        all.source_of("password").password = secret("password");

        if system == TargetName::Etcd {
            all.of_flags.split_user();
            all.of_environment.split_user();
        }

        // `valkey-cli` also reads the variable of Redis.
        if system == TargetName::Valkey && all.of_environment.password.is_none() {
            all.of_environment.password = std::env::var_os("REDISCLI_AUTH").and_then(|it| Secret::new(it.into_vec()));
        }
        all
    }

    fn source_of(&mut self, setting: &str) -> &mut PartialLogin {
        if self.given.contains(setting) { &mut self.of_flags } else { &mut self.of_environment }
    }

    /// Keeps the user and the password of an address, and returns the address without them.
    fn take_from(&mut self, address: &str) -> String {
        let Some((scheme, userinfo, rest)) = split_userinfo(address) else { return address.to_owned() };
        self.of_address = PartialLogin::of_userinfo(userinfo);
        format!("{scheme}{rest}")
    }

    /// Reads the files, and decides how to get into the system at these addresses.
    fn access(&self, system: TargetName, names: RivalNames, addresses: &[RivalAddress]) -> Result<Access, String> {
        let tls = if self.uses_tls(names, addresses)? {
            let cluster_host = addresses.first().filter(|_| system != TargetName::Etcd).map(RivalAddress::host);
            Some(TlsClient::load(&self.tls, cluster_host)?)
        } else {
            None
        };

        let login = self.login(system)?;
        let database = addresses.first().map_or(0, |address| address.database);
        Ok(Access { names: Some(names), login, authorization: None, tls, database })
    }

    /// The scheme decides. Without one, a flag for TLS does.
    fn uses_tls(&self, names: RivalNames, addresses: &[RivalAddress]) -> Result<bool, String> {
        let RivalNames { flag, tls_scheme, .. } = names;
        let any_has = |uses_tls| addresses.iter().any(|address| address.uses_tls == Some(uses_tls));
        let tls_flag = TLS_SETTINGS.into_iter().find(|setting| self.given.contains(setting));

        match tls_flag {
            _ if !any_has(false) => Ok(any_has(true) || tls_flag.is_some()),
            _ if any_has(true) => Err(format!("only some addresses begin with {tls_scheme}://: expected all or none")),
            Some(setting) => {
                Err(format!("the address has no TLS, but --{flag}-{setting} is given: write {tls_scheme}://"))
            }
            None => Ok(false),
        }
    }

    fn login(&self, system: TargetName) -> Result<Option<Login>, String> {
        let sources = [&self.of_flags, &self.of_address, &self.of_environment];
        let user = sources.iter().find_map(|source| source.user.clone());
        let password = sources.iter().find_map(|source| source.password.clone());

        // A user of Redis may need no password, and its default user needs no name.
        let is_whole = user.is_some() && password.is_some();
        if is_whole || (system != TargetName::Etcd && (user.is_some() || password.is_some())) {
            return Ok(Some(Login { user, password: password.unwrap_or_default() }));
        }

        // Half a login in the environment is left to the server, which may need none.
        if sources[..2].iter().any(|source| source.user.is_some() || source.password.is_some()) {
            return Err("a login needs both --etcd-user and --etcd-password, or their variables".to_owned());
        }
        Ok(None)
    }
}

/// The variable of a flag: that of the system's own client, if it has one.
fn variable(system: TargetName, names: RivalNames, setting: &str) -> String {
    let name = match (system, setting) {
        (_, "password") => names.password_variable.to_owned(),
        (TargetName::Etcd, "insecure") => "ETCDCTL_INSECURE_SKIP_TLS_VERIFY".to_owned(),
        (TargetName::Etcd, _) => format!("ETCDCTL_{setting}"),
        _ => format!("RINGRAFT_BENCH_{}_{setting}", names.flag),
    };
    name.to_uppercase()
}

fn argument(system: TargetName, names: RivalNames, setting: &str) -> Arg {
    let flag = names.flag;
    let named = Arg::new(format!("{flag}_{setting}")).long(format!("{flag}-{setting}")).help_heading(HEADING);
    let named = named.env(variable(system, names, setting)).hide_env_values(true);

    // The parser accepts any value, because its errors would repeat one that it refuses.
    let with_value = |name| named.clone().value_name(name).value_parser(value_parser!(OsString));
    let secret = |name| with_value(name).allow_hyphen_values(true);

    match setting {
        "user" if system == TargetName::Etcd => secret("USER[:PASSWORD]").help("The user for --etcd"),
        "user" => secret("USER").help(format!("The user for --{flag}")),
        "password" => secret("PASSWORD")
            .help(format!("The password for --{flag}. Prefer the variable: other users of the machine see flags")),
        "cacert" => with_value("FILE")
            .help(format!("Use TLS for --{flag}, and trust these authorities instead of those of this machine")),
        "cert" => with_value("FILE").help(format!("Use TLS for --{flag}, with this client certificate")),
        "key" => with_value("FILE").help(format!("The key of --{flag}-cert, unless it is in the same file")),
        _ => named
            .action(ArgAction::SetTrue)
            .value_parser(FalseyValueParser::new())
            .help(format!("Use TLS for --{flag}, and accept any certificate of the server")),
    }
}

impl Args for RivalArgs {
    fn augment_args(command: Command) -> Command {
        // The help names these 18 flags in one sentence.
        let of_rival = |(system, names)| {
            SETTINGS.map(|setting| argument(system, names, setting).hide_long_help(true).hide_short_help(true))
        };
        command.args(RIVALS.into_iter().flat_map(of_rival))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for RivalArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(RIVALS.map(|(system, names)| Credentials::of(system, names.flag, matches))))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|new| *self = new)
    }
}

/// The flag for a source, where the scheme alone turns TLS on.
fn source_argument(system: TargetName, names: RivalNames, setting: &str) -> Arg {
    let flag = names.flag;
    let help = match setting {
        "user" => format!("The user for {flag}://"),
        "password" => format!("The password for {flag}://. Prefer the variable: other users of the machine see flags"),
        "cacert" => format!("For {flag}s://, trust these authorities instead of those of this machine"),
        "cert" => format!("The client certificate for {flag}s://"),
        "key" => format!("The key of --{flag}-cert, unless it is in the same file"),
        _ => format!("For {flag}s://, accept any certificate of the server"),
    };
    argument(system, names, setting).help(help).help_heading("Credentials of the source")
}

impl Args for SourceCredentials {
    fn augment_args(command: Command) -> Command {
        let of_system = |(system, names)| SETTINGS.map(|setting| source_argument(system, names, setting));
        command.args(RIVALS.into_iter().flat_map(of_system))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for SourceCredentials {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        RivalArgs::from_arg_matches(matches).map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.update_from_arg_matches(matches)
    }
}

/// The arguments of `ringraft bench` without the credentials of the rivals, except those of the system `kept`.
#[must_use]
pub fn with_credentials_of(kept: &str, arguments: &[String]) -> Vec<String> {
    let setting_of = |name: &str| {
        let (flag, setting) = name.strip_prefix("--")?.split_once('-')?;
        let is_of_other_rival = flag != kept && RIVALS.iter().any(|(_, names)| names.flag == flag);
        SETTINGS.into_iter().find(|known| is_of_other_rival && *known == setting)
    };

    let mut words = arguments.iter();
    let mut left = Vec::new();
    while let Some(word) = words.next() {
        let name = word.split_once('=').map_or(word.as_str(), |(name, _)| name);
        match setting_of(name) {
            Some(setting) if setting != "insecure" && name == word => _ = words.next(),
            Some(_) => {}
            None => left.push(word.clone()),
        }
    }
    left
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runner::command_line::Arguments;

    /// Parses a command line as if no variable were set.
    fn parsed(line: &str) -> Arguments {
        let command = Arguments::augment_args(Command::new("bench")).no_binary_name(true).mut_args(|it| it.env(None));
        Arguments::from_arg_matches(&command.get_matches_from(line.split(' '))).unwrap()
    }

    fn rival_of(system: TargetName, line: &str) -> Rival {
        parsed(line).rival(system).unwrap().unwrap()
    }

    #[test]
    fn a_login_may_have_any_form_of_the_usual_clients_and_is_not_in_debug_output() {
        use TargetName::{Etcd, Redis};

        for (system, line, user, password) in [
            (Redis, "--redis h:1 --redis-password -hunter2", "", "-hunter2"),
            (Redis, "--redis redis://hunter2@h:1", "", "hunter2"),
            (Redis, "--redis redis://:hunter2@h:1", "", "hunter2"),
            (Redis, "--redis alice:hunter2,/@:%40%20@h:1", "alice", "hunter2,/@:@ "),
            (Redis, "--redis redis://alice:old@h:1 --redis-password=hunter2", "alice", "hunter2"),
            (Redis, "--redis redis://:hunter2@h:1,redis://:hunter2@h:1", "", "hunter2"),
            (Etcd, "--etcd h:1 --etcd-user alice:hunter2:x", "alice", "hunter2:x"),
            (Etcd, "--etcd h:1 --etcd-user alice:x --etcd-password hunter2", "alice:x", "hunter2"),
            (Etcd, "--etcd http://alice:hunter2,x@h:1,http://alice:hunter2,x@h:1", "alice", "hunter2,x"),
        ] {
            let Rival { endpoints, access } = rival_of(system, line);
            let expected = Login { user: Secret::new(user), password: Secret::new(password).unwrap() };
            assert_eq!(access.login, Some(expected), "{line}");
            assert!(!endpoints.is_empty() && endpoints.iter().all(|endpoint| endpoint == "h:1"), "{line}");

            let debug = format!("{:?}", parsed(line));
            assert!(!debug.contains("hunter2") && !debug.contains("alice"), "{debug}");
        }
    }

    #[test]
    fn a_scheme_or_a_flag_turns_tls_on() {
        assert!(rival_of(TargetName::Valkey, "--valkey h:1 --valkey-insecure").access.tls.is_some());
        assert!(rival_of(TargetName::Etcd, "--etcd https://h:1 --etcd-insecure").access.tls.is_some());
        assert!(rival_of(TargetName::Etcd, "--etcd h:1 --redis-insecure").access.tls.is_none());
    }

    #[test]
    fn a_mistake_is_named_before_the_run() {
        for (line, expected) in [
            ("--etcd h:1 --etcd-user alice", "needs both --etcd-user and --etcd-password"),
            ("--etcd https://h:1,http://h:2", "only some addresses begin with https://"),
            ("--redis redis://h --redis-insecure", "write rediss://"),
            ("--redis h:1 --redis-cacert /no/such/file", "/no/such/file"),
            ("--redis h:1 --redis-insecure --redis-key key.pem", "a key needs its certificate"),
        ] {
            let message = parsed(line).prepare().unwrap_err();
            assert!(message.contains(expected), "{line}: {message}");
        }

        let mut unused = parsed("--valkey-password hunter2");
        unused.prepare().unwrap();
        assert_eq!(unused.warnings, ["--valkey-password has no effect without --valkey"]);
    }

    #[test]
    fn a_run_of_one_system_gets_only_its_credentials() {
        let line = "--redis-password --x --etcd-user=a:b --redis-insecure --keys 5 --valkey-key k";
        let words: Vec<String> = line.split(' ').map(String::from).collect();
        assert_eq!(with_credentials_of("ringraft", &words), ["--keys", "5"]);
        assert_eq!(with_credentials_of("etcd", &words), ["--etcd-user=a:b", "--keys", "5"]);
    }
}
