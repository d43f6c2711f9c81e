//! Refuses an address with a password, before any command can repeat it in an error, a log or a report.
//!
//! People give `redis://shop:secret@db:7100` where `db:7100` belongs, because the tools of other stores take that.

use clap::ArgMatches;
use clap::error::{Error, ErrorKind};
use ringraft_net::address::{NO_PASSWORD, may_hold_password};

/// The arguments, of any command, that take addresses of ringraft's nodes. The settings of a node check their own.
const ADDRESS_ARGUMENTS: [&str; 4] = ["endpoints", "seed", "address", "join_addr"];

/// Checks the addresses of a command and of its subcommands, whether they come from flags or from variables.
pub(crate) fn check(matches: &ArgMatches) -> Result<(), Error> {
    for name in ADDRESS_ARGUMENTS {
        // Most commands lack most of these arguments, which the parser reports as an error.
        let mut values = matches.try_get_raw(name).ok().flatten().into_iter().flatten();
        if values.any(|value| may_hold_password(&value.to_string_lossy())) {
            let remedy = "expected HOST:PORT. A secured cluster takes --credentials";
            return Err(Error::raw(ErrorKind::ValueValidation, format!("--{name}: {NO_PASSWORD}: {remedy}\n")));
        }
    }

    matches.subcommand().map_or(Ok(()), |(_, inner)| check(inner))
}
