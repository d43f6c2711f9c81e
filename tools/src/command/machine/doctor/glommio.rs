//! The probe of `ringraft doctor`: starts the executors of a node, and writes a small file to each of its disks.
//!
//! Invariant: it leaves no file behind when it succeeds.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use glommio::io::{DmaFile, OpenOptions};
use ringraft_bench::scratch::Scratch;
use ringraft_engine::config::NodeConfig;
use ringraft_engine::host::{raise_limit, try_executors};
use rustix::fs::OFlags;
use rustix::process::Resource;

use crate::command::shared::own_addresses;

/// The size of the block that the probe writes and reads back, in bytes.
const BLOCK_BYTES: usize = 4096;
/// The longest wait for the probe of an executor.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn probe(node: &NodeConfig, dirs: &[PathBuf]) -> Result<()> {
    raise_limit(Resource::Nofile);
    let (mut node, dirs, (done, is_done)) = (node.clone(), dirs.to_vec(), mpsc::channel());
    if is_running(&node) {
        node.shards = 1; // it holds the locked memory of its shards
    }
    let trial = async move || {
        for dir in dirs {
            let scratch = Scratch::create(&dir, "executor", OFlags::empty(), 0).map_err(|error| error.to_string())?;
            write_and_read(&scratch.path).await.map_err(|error| format!("{error:#}"))?;
        }
        Ok(())
    };
    thread::Builder::new().spawn(move || done.send(try_executors(&node, trial)))?;
    Ok(is_done
        .recv_timeout(TIMEOUT)
        .map_err(|_| anyhow!("an executor did not finish a small file within {TIMEOUT:?}"))??)
}

/// Whether the port of the node's first shard is taken.
fn is_running(node: &NodeConfig) -> bool {
    let address = node.listen.as_ref().or(node.peers.0.get(&node.id));
    address.is_some_and(|address| {
        own_addresses::listen_as_shard(&address.of_shard(0)).is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
    })
}

async fn write_and_read(path: &Path) -> Result<()> {
    let file = OpenOptions::new().write(true).dma_open(path).await.map_err(|error| anyhow!("cannot open: {error}"))?;
    let mut buffer = file.alloc_dma_buffer(BLOCK_BYTES);
    buffer.as_bytes_mut().fill(7);
    let written = file.write_at(buffer, 0).await.map_err(|error| anyhow!("cannot write: {error}"))?;
    ensure!(written == BLOCK_BYTES, "wrote {written} of {BLOCK_BYTES} bytes");
    file.fdatasync().await.map_err(|error| anyhow!("cannot sync: {error}"))?;
    file.close().await.map_err(|error| anyhow!("cannot close: {error}"))?;
    let file = DmaFile::open(path).await.map_err(|error| anyhow!("cannot open: {error}"))?;
    let read = file.read_at_aligned(0, BLOCK_BYTES).await.map_err(|error| anyhow!("cannot read: {error}"))?;
    ensure!(
        read.len() == BLOCK_BYTES && read.iter().all(|byte| *byte == 7),
        "the bytes read differ from those written"
    );
    file.close().await.map_err(|error| anyhow!("{error}")).context("cannot close")
}
