//! Finds the servers that hold the keys of a Redis, and checks that they hold the same ones after the scan.
//!
//! Each master is asked about itself, because what the others say about it may be late.

use std::net::{SocketAddr, ToSocketAddrs as _};

use anyhow::{Result, bail, ensure};
use ringraft_load::targets::redis_reader::{ClusterView, RedisReader, ReplyItem};
use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};
use ringraft_net::slots::SLOTS;

use super::replies::{SLOTS_HAVE_MOVED, bytes, is_forbidden, unexpected};
use crate::command::shared::outcome::Usage;

/// The fields of `INFO`, with their sections, of which one changes when a server restarts, fails over or follows
/// another master. Each of these may replace its keys.
const IDENTITY_FIELDS: [(&str, &str); 3] =
    [("server", "run_id"), ("replication", "role"), ("replication", "master_replid")];

/// The values of [`IDENTITY_FIELDS`]. A field that the server does not show is empty.
pub(super) struct Identity(Vec<String>);

impl Identity {
    fn ask(server: &mut RedisReader) -> Result<Self> {
        let mut values = Vec::new();
        for (section, name) in IDENTITY_FIELDS {
            let text = info(server, section)?;
            values.push(excerpt(field(&text, name).unwrap_or_default(), VALUE_CHARS_MAX));
        }
        Ok(Self(values))
    }

    fn ensure_unchanged(&self, server: &mut RedisReader) -> Result<()> {
        let now = Self::ask(server)?;
        for (index, (_, name)) in IDENTITY_FIELDS.into_iter().enumerate() {
            let (before, after) = (&self.0[index], &now.0[index]);
            ensure!(
                before == after,
                "{} may have restarted or failed over, so keys may be missing: its {name} was {before} and is {after}: \
                 check that it has all its keys",
                server.address()
            );
        }
        Ok(())
    }
}

/// The servers to scan, with their state before the scan.
pub(super) enum Servers {
    Alone { address: SocketAddr, identity: Identity },
    Cluster(Vec<(SocketAddr, Identity, ClusterView)>),
}

impl Servers {
    /// Asks the server that the user has named. `own_addresses` are those of the cluster that is written to.
    pub(super) fn find(named: &mut RedisReader, own_addresses: &[String]) -> Result<Self> {
        let Some(view) = cluster_view(named)? else {
            let identity = Identity::ask(named)?;
            refuse_cut_off_replica(named)?;
            return Ok(Self::Alone { address: named.address(), identity });
        };

        // ringraft answers as a Redis Cluster, so its own address is a valid source.
        let resolved = |name: &String| name.to_socket_addrs().into_iter().flatten();
        let own: Vec<SocketAddr> = own_addresses.iter().flat_map(resolved).collect();
        if view.names.iter().flat_map(resolved).chain([named.address()]).any(|address| own.contains(&address)) {
            bail!(Usage::of("the source is the cluster that would be written to: name another one"));
        }

        named.trust_nodes_of(&view);
        let mut masters = Vec::new();
        let mut owners = vec![0_usize; SLOTS.into()];
        for address in view.masters {
            let mut master = named.connect_to_peer(address)?;
            let identity = Identity::ask(&mut master)?;

            let own_view = own_view(&mut master)?;
            ensure!(!own_view.has_moving_slot, "{address} is moving a slot: wait until that has ended");
            for slot in own_view.own_slots.iter().cloned().flatten() {
                owners[usize::from(slot)] += 1;
            }
            masters.push((address, identity, own_view));
        }

        if let Some(slot) = owners.iter().position(|count| *count != 1) {
            bail!("slot {slot} has {} masters: expected one; see `redis-cli --cluster check`", owners[slot]);
        }
        Ok(Self::Cluster(masters))
    }

    pub(super) fn addresses(&self) -> Vec<SocketAddr> {
        match self {
            Self::Alone { address, .. } => vec![*address],
            Self::Cluster(masters) => masters.iter().map(|(address, ..)| *address).collect(),
        }
    }

    /// Fails if the scan may have missed keys.
    pub(super) fn ensure_unchanged(&self, named: &RedisReader) -> Result<()> {
        match self {
            Self::Alone { address, identity } => {
                let mut server = named.connect_to_peer(*address)?;
                identity.ensure_unchanged(&mut server)?;
                refuse_cut_off_replica(&mut server)?;
            }

            Self::Cluster(masters) => {
                for (address, identity, view) in masters {
                    // The epoch shows a slot that has left and come back.
                    let mut master = named.connect_to_peer(*address)?;
                    ensure!(own_view(&mut master)? == *view, SLOTS_HAVE_MOVED);

                    // A master that restarts without its keys still has its slots and its epoch.
                    identity.ensure_unchanged(&mut master)?;
                }
            }
        }
        Ok(())
    }
}

/// Fails if the server has keys outside database 0, which an import would silently leave behind.
pub(super) fn refuse_other_databases(server: &mut RedisReader) -> Result<()> {
    let keyspace = info(server, "keyspace")?;
    let databases = keyspace.lines().filter_map(|line| line.strip_prefix("db")?.split_once(':')?.0.parse().ok());
    if let Some(other) = databases.filter(|database: &u32| *database != 0).min() {
        bail!(Usage::of(format!(
            "it has keys in database {other}, and ringraft has only one database: end the address with the one to \
             import, such as /0 or /{other}"
        )));
    }
    Ok(())
}

/// `None` if the server is no node of a cluster.
fn cluster_view(server: &mut RedisReader) -> Result<Option<ClusterView>> {
    server.queue(&[b"CLUSTER", b"NODES"]);
    let reply = server.next_item()?;
    match &reply {
        ReplyItem::Bytes(text) => Ok(Some(ClusterView::parse(&String::from_utf8_lossy(text), server.address()))),

        // A node of a cluster that is taken for a single server would give only a part of the keys.
        ReplyItem::Refusal(text) if is_forbidden(text) || text.starts_with("ERR") => {
            let is_node = info(server, "cluster")?.contains("cluster_enabled:1");
            if is_node { Err(unexpected(&reply, "CLUSTER NODES")) } else { Ok(None) }
        }
        _ => Err(unexpected(&reply, "CLUSTER NODES")),
    }
}

/// What a master says about itself.
fn own_view(master: &mut RedisReader) -> Result<ClusterView> {
    let view = cluster_view(master)?.unwrap_or_default();
    Ok(ClusterView { masters: Vec::new(), names: Vec::new(), announced: Vec::new(), ..view })
}

/// Fails for a replica that may lack keys.
fn refuse_cut_off_replica(server: &mut RedisReader) -> Result<()> {
    let replication = info(server, "replication")?;
    if field(&replication, "role") == Some("slave") {
        let is_linked = field(&replication, "master_link_status") == Some("up");
        ensure!(is_linked, "this replica is cut off from its master: name the master");
    }
    Ok(())
}

/// A value in the reply to `INFO`.
fn field<'a>(info: &'a str, name: &str) -> Option<&'a str> {
    info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
}

fn info(server: &mut RedisReader, section: &str) -> Result<String> {
    server.queue(&[b"INFO", section.as_bytes()]);
    Ok(String::from_utf8_lossy(&bytes(server, "INFO")?).into_owned())
}
