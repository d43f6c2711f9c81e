//! `ringraft access token`: lets a user authenticate without a certificate.
//!
//! Invariants: the secret is written to one private file, never to a terminal or a log. The file is kept only if its
//! token is valid or may be valid.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use clap::Args;
use ringraft_access::{Document, KnownToken, NAME_RULE, is_name};
use ringraft_net::text;
use ringraft_net::tls::{Token, read_chain};
use ringraft_tools::admin::MayBeMade;
use ringraft_tools::authority::write;
use ringraft_tools::credentials::{self, Credentials};

use super::change;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft access token shop --to ./shop --dir ./cluster
  ringraft get greeting --credentials ./shop/shop.json --endpoints 10.0.0.1:7100
  jq -r '\"Authorization: Bearer \" + .token' ./shop/shop.json | curl --cacert ./shop/authority.pem -H @- https://db1.example:8080/kv/greeting
  ringraft access token shop --name laptop --to ./laptop --days 30 --dir ./cluster
  ringraft access token shop --name laptop --remove --dir ./cluster

In a browser, open https://db1.example:8080/cluster/status, and enter the token as the password. The user name does not matter.";

/// The length of a day, in seconds.
const DAY_S: u64 = 86_400;

/// Creates a token, by which a user can connect without a certificate, or removes one.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SetToken {
    /// Name of the user.
    user: String,
    /// Name of the token, if the user has several.
    #[arg(long, default_value = "main")]
    name: String,
    /// Directory for the files of the user: `USER.json` for --credentials, and `authority.pem`.
    #[arg(long, value_name = "DIR", required_unless_present = "remove")]
    to: Option<PathBuf>,
    /// Days until the token ends.
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: u32,
    /// Remove the token, and close the connections that were made with it.
    #[arg(long, conflicts_with_all = ["to", "days"])]
    remove: bool,
    #[command(flatten)]
    target: ClusterArgs,
}

impl SetToken {
    pub(super) fn run(&self) -> Result<CommandOutcome> {
        let Some(dir) = &self.to else { return self.remove() };
        if !is_name(&self.user) {
            return Err(Usage::of(format!("invalid user name {:?}: {NAME_RULE}", self.user)).into());
        }
        if !is_name(&self.name) {
            return Err(Usage::of(format!("invalid token name {:?}: {NAME_RULE}", self.name)).into());
        }
        let own = credentials::of(&self.target.endpoints()?).context(
            "tokens are for secured clusters only: give --credentials, or --dir of a cluster that is secured",
        )?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).context("the clock of this machine is wrong")?;
        let token = Token::create((now + Duration::from_secs(DAY_S * u64::from(self.days))).as_secs())?;
        let is_new = !dir.exists();
        let path = self.write_files(dir, &own, &token)?;
        let known = KnownToken { hash: token.hash(), ends: token.ends() };
        let made = change(&self.target, |document, is_first| {
            let user = document.user_mut(&self.user);
            let user =
                user.with_context(|| format!("there is no user {}: create it with `ringraft access user`", self.user))?;
            let before = user.tokens.insert(self.name.clone(), known.clone());
            ensure!(
                before.is_none() || !is_first && before.as_ref() == Some(&known),
                "user {} has a token {} already: choose another --name, or remove it first",
                self.user,
                self.name
            );
            Ok(())
        });
        let is_lost = match &made {
            Ok(outcome) => *outcome == FAILURE,
            Err(error) => !error.is::<MayBeMade>(),
        };
        if is_lost {
            fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
            if is_new {
                let _ = fs::remove_dir_all(dir); // this command created the directory
            }
        }
        made
    }

    /// Writes the user's files, and returns the path of the one for `--credentials`.
    fn write_files(&self, dir: &Path, own: &Credentials, token: &Token) -> Result<PathBuf> {
        fs::create_dir_all(dir).with_context(|| format!("cannot make {}", dir.display()))?;
        let (path, authorities) = (dir.join(format!("{}.json", self.user)), dir.join("authority.pem"));
        ensure!(!path.exists(), "{} exists already: choose another directory", path.display());
        let text = text::read(&own.authorities, text::FILE_BYTES_MAX)
            .with_context(|| format!("cannot read {}", own.authorities.display()))?;
        if authorities.exists() {
            ensure!(
                read_chain(&authorities)? == read_chain(&own.authorities)?,
                "{} belongs to another cluster: choose another directory",
                authorities.display()
            );
        } else {
            write(&authorities, &text, false)?;
        }
        let credentials = Credentials {
            cluster_id: own.cluster_id.clone(),
            certificate: None,
            key: None,
            token: Some(token.secret().to_owned()),
            authorities: PathBuf::from("authority.pem"),
        };
        write(&path, &(serde_json::to_string_pretty(&credentials)? + "\n"), false)?;
        Ok(path)
    }

    fn remove(&self) -> Result<CommandOutcome> {
        change(&self.target, |document: &mut Document, is_first| {
            let user = document.users.get_mut(&self.user);
            let was_there = user.is_some_and(|user| user.tokens.remove(&self.name).is_some());
            ensure!(was_there || !is_first, "user {} has no token {}", self.user, self.name);
            Ok(())
        })
    }
}
