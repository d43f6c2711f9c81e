//! A program for the crates of release 48d8481. It never changes. Its argument is the address of a node.

#[cfg(feature = "signatures")]
mod signatures;

use std::error::Error;
use std::time::Duration;

use ringraft_client::blocking::{BlockingClient, resolve_within};
use ringraft_client::{Options, addresses};

const PATIENCE: Duration = Duration::from_secs(30);

fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::args().nth(1).ok_or("name the address of a node")?;
    assert!(!resolve_within(&address, PATIENCE)?.is_empty());
    let options = Options { request_timeout: PATIENCE, ..Options::default() };
    let client = BlockingClient::connect(&addresses(&[address.clone()])?, options)?;
    client.put("third/a", "1")?;
    assert_eq!(client.get("third/a")?.value, Some(b"1".to_vec()));
    Ok(())
}

/// What `signatures.rs` lacks: old paths, and items that one crate exports from another.
#[cfg(feature = "signatures")]
#[allow(dead_code, unused_imports)]
fn other_paths(mutant: ringraft_sim::mutation::Mutant) -> ringraft_mutants::Mutant {
    use ringraft_client::{ExplainedError, Limits, Value, key_behind, prefix_end, tls, wire};
    use ringraft_engine::node::ShardServer;
    use ringraft_engine::shard::{life::NodeLife, live};

    let _: ringraft_engine::config::DocumentFlags = ringraft_engine::config::ForeignFlags::default();
    let _: ringraft_net::socket::Options = ringraft_net::socket::SocketOptions::default();
    let _: Option<ringraft_engine::server::Guest<()>> = None::<ringraft_engine::server::AcceptedConnection<()>>;
    let _: Option<ringraft_engine::server::Parcel<()>> = None::<ringraft_engine::server::OutgoingBuffer<()>>;
    let _: Option<ringraft_engine::state_machine::Trial<'_>> = None::<ringraft_engine::state_machine::DryRun<'_>>;
    mutant
}
