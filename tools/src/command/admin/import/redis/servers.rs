//! Finds the servers that hold the keys of a Redis, and checks that they hold the same ones after the scan.
//!
//! Each master is asked about itself, because what the others say about it may be late.

use std::net::{SocketAddr, ToSocketAddrs as _};

use anyhow::{Result, bail, ensure};
use ringraft_load::targets::redis_reader::{ClusterView, RedisReader, ReplyItem};
use ringraft_net::slots::SLOTS;

use super::replies::{SLOTS_HAVE_MOVED, bytes, is_forbidden, unexpected};
use crate::command::shared::outcome::Usage;

/// The servers to scan, with their state before the scan.
pub(super) enum Servers {
    Alone {
        address: SocketAddr,
        /// If it is a replica, the id of the history that it follows.
        followed: Option<String>,
    },
    Cluster(Vec<(SocketAddr, ClusterView)>),
}

impl Servers {
    /// Asks the server that the user has named. `own_addresses` are those of the cluster that is written to.
    pub(super) fn find(named: &mut RedisReader, own_addresses: &[String]) -> Result<Self> {
        let Some(view) = cluster_view(named)? else {
            return Ok(Self::Alone { address: named.address(), followed: followed_history(named)? });
        };

        // ringraft answers as a Redis Cluster, so its own address is a valid source.
        let resolved = |name: &String| name.to_socket_addrs().into_iter().flatten();
        let own: Vec<SocketAddr> = own_addresses.iter().flat_map(resolved).collect();
        if view.names.iter().flat_map(resolved).chain([named.address()]).any(|address| own.contains(&address)) {
            bail!(Usage::of("the source is the cluster that would be written to: name another one"));
        }

        let mut masters = Vec::new();
        let mut owners = vec![0_usize; SLOTS.into()];
        for address in view.masters {
            let own_view = own_view(named, address)?;
            ensure!(!own_view.has_moving_slot, "{address} is moving a slot: wait until that has ended");
            for slot in own_view.own_slots.iter().cloned().flatten() {
                owners[usize::from(slot)] += 1;
            }
            masters.push((address, own_view));
        }

        if let Some(slot) = owners.iter().position(|count| *count != 1) {
            bail!("slot {slot} has {} masters: expected one; see `redis-cli --cluster check`", owners[slot]);
        }
        Ok(Self::Cluster(masters))
    }

    pub(super) fn addresses(&self) -> Vec<SocketAddr> {
        match self {
            Self::Alone { address, .. } => vec![*address],
            Self::Cluster(masters) => masters.iter().map(|(address, _)| *address).collect(),
        }
    }

    /// Fails if the scan may have missed keys. A restart needs no check: it breaks the connection of the scan.
    pub(super) fn ensure_unchanged(&self, named: &RedisReader) -> Result<()> {
        match self {
            Self::Alone { followed: None, .. } => {}
            Self::Alone { address, followed } => {
                let now = followed_history(&mut named.connect_to_peer(*address)?)?;
                ensure!(now == *followed, "this replica has changed its master, so keys may be missing");
            }

            // The epoch shows a slot that has left and come back.
            Self::Cluster(masters) => {
                for (address, before) in masters {
                    ensure!(own_view(named, *address)? == *before, SLOTS_HAVE_MOVED);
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

/// What the master at `address` says about itself.
fn own_view(named: &RedisReader, address: SocketAddr) -> Result<ClusterView> {
    let view = cluster_view(&mut named.connect_to_peer(address)?)?.unwrap_or_default();
    Ok(ClusterView { masters: Vec::new(), names: Vec::new(), ..view })
}

/// `None` for a master. Fails for a replica that may lack keys.
fn followed_history(server: &mut RedisReader) -> Result<Option<String>> {
    let replication = info(server, "replication")?;
    let field = |name: &str| replication.lines().find_map(|line| line.strip_prefix(name));
    if field("role:") != Some("slave") {
        return Ok(None);
    }

    ensure!(field("master_link_status:") == Some("up"), "this replica is cut off from its master: name the master");
    Ok(field("master_replid:").map(str::to_owned))
}

fn info(server: &mut RedisReader, section: &str) -> Result<String> {
    server.queue(&[b"INFO", section.as_bytes()]);
    Ok(String::from_utf8_lossy(&bytes(server, "INFO")?).into_owned())
}
