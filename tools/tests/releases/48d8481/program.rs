//! A program for the crates of release 48d8481. It never changes. Its argument is the address of a node.

mod signatures;

use std::error::Error;
use std::time::Duration;

use ringraft_client::blocking::{BlockingClient, resolve_within};
use ringraft_client::{Options, addresses};
use ringraft_engine::config::NodeConfig;
use ringraft_engine::metrics::counters::Counters;
use ringraft_engine::metrics::{NodeSample, ProcessSample, render};
use ringraft_sim::mutation::Mutant;

const PATIENCE: Duration = Duration::from_secs(30);

fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::args().nth(1).ok_or("name the address of a node")?;
    assert!(!resolve_within(&address, PATIENCE)?.is_empty());
    let options = Options { request_timeout: PATIENCE, ..Options::default() };
    let client = BlockingClient::connect(&addresses(&[address.clone()])?, options)?;
    client.put("third/a", "1")?;
    assert_eq!(client.get("third/a")?.value, Some(b"1".to_vec()));
    assert!(!ringraft_tools::status::shard(&address)?.groups.is_empty());

    let mut config = NodeConfig { id: 1, data_dir: "data".into(), ..NodeConfig::default() };
    let file = "cluster_id = '000102030405060708090a0b0c0d0e0f'\npeers = '1=127.0.0.1:7100'";
    config.assign_file("node.toml".as_ref(), file)?;
    assert_eq!(config.validate()?.live().proposals_max, 65_536);
    assert_eq!(Counters { reads: 1, ..Counters::default() }.turns, 0);
    assert!(render(NodeSample::new(Vec::new(), ProcessSample::default())).contains("\nraft_commits_total 0\n"));
    let mutant: ringraft_mutants::Mutant = Mutant::ALL[0];
    assert_eq!(mutant.name(), "own-vote-before-flush");
    assert!(ringraft_sim::mutation::score(mutant, 0, 1).caught_by.is_empty());
    Ok(())
}
