//! Decides what kind of source the user has named, and reads it.
//!
//! Invariant: no message repeats the argument unless it is the name of a file, because it may hold a password.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::AsFd as _;
use std::path::Path;

use anyhow::{Context, Result, bail};
use ringraft_bench::{SourceCredentials, SourceServer, TargetName};
use ringraft_load::targets::etcd::reader::{EtcdKey, EtcdReader};
use ringraft_net::address::may_hold_password;
use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};

use super::found::{End, Entry, Found, Sink};
use super::{backup_file, redis};
use crate::command::shared::outcome::Usage;

const EXPECTED: &str = "expected a backup file, redis://HOST:PORT or etcd://HOST:PORT";

/// Where the keys come from.
pub(super) enum Source {
    Backup { file: File, name: String },
    Redis(SourceServer),
    Etcd(SourceServer),
}

impl Source {
    /// Reads the argument, and opens the files that it and the flags name.
    pub(super) fn of(argument: &OsStr, login: &SourceCredentials) -> Result<Self> {
        let text = argument.to_string_lossy();
        if text.contains("://") {
            let server = login.server(&text).map_err(Usage::of)?;
            return Ok(if server.system == TargetName::Etcd { Self::Etcd(server) } else { Self::Redis(server) });
        }
        login.refuse_flags_except(None).map_err(Usage::of)?;

        if argument == "-" {
            if io::IsTerminal::is_terminal(&io::stdin()) {
                bail!(Usage::of("standard input is a terminal: pipe a backup into the command, or name its file"));
            }
            let file = io::stdin().as_fd().try_clone_to_owned().context("cannot read standard input")?.into();
            return Ok(Self::Backup { file, name: String::from("standard input") });
        }

        let name = excerpt(&text, VALUE_CHARS_MAX);
        match File::open(Path::new(argument)) {
            Ok(file) => Ok(Self::Backup { file, name }),
            Err(error) if may_hold_password(&text) => bail!(Usage::of(format!("the source: {error}: {EXPECTED}"))),
            Err(error) => bail!(Usage::of(format!("{name}: {error}: {EXPECTED}"))),
        }
    }

    /// Passes all keys with the prefix to `sink`. `own_addresses` are those of the cluster that is written to.
    pub(super) fn read(self, mut sink: Sink, own_addresses: &[String]) -> Result<()> {
        match self {
            Self::Backup { file, name } => backup_file::read(file, &mut sink).context(name)?,
            Self::Redis(server) => redis::read(&server, own_addresses, &mut sink).context("cannot read the source")?,
            Self::Etcd(server) => read_etcd(&server, &mut sink).context("cannot read the source")?,
        }
        sink.flush()
    }
}

fn read_etcd(server: &SourceServer, sink: &mut Sink) -> Result<()> {
    let mut reader = EtcdReader::connect(&server.endpoint, &server.access, &sink.prefix)?;
    while let Some(page) = reader.next_page()? {
        for EtcdKey { key, value, ends } in page {
            sink.push(match value {
                Some(value) => Found::string(Entry { key, value, end: ends.map(End::Counted) }),
                None => Found::too_large(key),
            })?;
        }
    }
    Ok(())
}
