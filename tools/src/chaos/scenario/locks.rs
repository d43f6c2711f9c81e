//! Several holders compete for one lock and write with their tokens, also long after they have lost it.
//!
//! Each write appends its token to a list, so the list shows every write that was accepted, even if its answer was lost.
//! Invariants checked: the tokens in the list never fall; no write is accepted once a higher token was given out; a holder
//! that was paused for longer than its time knows that it has lost the lock.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use ringraft_client::blocking::BlockingClient;
use ringraft_client::tokio::{Client, token_key};
use ringraft_client::{Options, Value};
use ringraft_net::wire::items::version_at;

use crate::chaos::clocks;
use crate::chaos::network::NetworkMember;
use crate::chaos::stage::{ChaosStage, TIMEOUT};

const LOCK: &[u8] = b"{fenced}lock";
const WRITTEN: &[u8] = b"{fenced}tokens";
const TTL: Duration = Duration::from_secs(1);
const HOLDERS: u64 = 4;
const ROUNDS: u32 = 18;
/// The offsets by which a node's clock may be set wrong, in seconds.
const OFFSETS: [i64; 6] = [0, 3, -3, 3_600, -3_600, 30 * 86_400];

/// What holders have seen.
#[derive(Default)]
struct Holdings {
    tokens: Vec<u64>,
    /// The token and the version of each write that was acknowledged.
    accepted: Vec<(u64, u64)>,
    refused: u64,
}

pub(super) fn fenced(stage: &mut ChaosStage<'_>) -> Result<()> {
    for id in stage.ids() {
        let variables = clocks::variables(&stage.cluster.node_directory(id).join("clock"))?;
        stage.cluster.variables.insert(id, variables);
        stage.kill(id)?;
        stage.start(id)?;
        stage.serve()?;
    }
    let (endpoints, stop, seed) = (&stage.cluster.file().endpoints(), &AtomicBool::new(false), stage.seed());
    let mut all = Holdings::default();
    thread::scope(|scope| {
        let holders: Vec<_> =
            (1..=HOLDERS).map(|number| scope.spawn(move || compete(endpoints, seed ^ number << 32, stop))).collect();
        let faults = faults(stage, &mut SmallRng::seed_from_u64(seed));
        stop.store(true, Ordering::Relaxed);
        for holder in holders {
            let own = holder.join().map_err(|_| anyhow!("a holder panicked"))??;
            all.tokens.extend(own.tokens);
            all.accepted.extend(own.accepted);
            all.refused += own.refused;
        }
        faults
    })?;
    let written = written_tokens(endpoints)?;
    judge(&mut all, &written)?;
    let (holders, writes, refused) = (all.tokens.len(), written.len(), all.refused);
    stage.note(format!(
        "{holders} holders; {writes} writes accepted, all with the newest token; {refused} with an old one refused"
    ));
    Ok(())
}

/// Each round gives one node's clock a random offset, injects a fault into one node or all, and heals that fault.
fn faults(stage: &mut ChaosStage<'_>, random: &mut SmallRng) -> Result<()> {
    for round in 0..ROUNDS {
        let ids = stage.ids();
        let (wrong, seconds) = (*ids.choose(random).context("no node")?, *OFFSETS.choose(random).context("no offset")?);
        clocks::set(&stage.cluster.node_directory(wrong).join("clock"), seconds)?;
        let node = if random.random() { stage.leader()? } else { *ids.choose(random).context("no node")? };
        let what = match round % 6 {
            0 | 3 => stage.kill(node).map(|_| format!("node {node} is killed"))?,
            1 => stage.pause(node).map(|_| format!("node {node} sleeps"))?,
            2 => stage.split(&[node], &stage.others(&[node])).map(|_| format!("node {node} is cut off"))?,
            4 => {
                stage.network()?.split(&[NetworkMember::Clients], &[NetworkMember::Node(node)])?;
                format!("clients do not reach node {node}")
            }
            _ => ids
                .iter()
                .try_for_each(|id| stage.kill(*id).map(drop))
                .map(|()| String::from("all nodes are killed"))?,
        };
        stage.note(format!("the clock of node {wrong} is wrong by {seconds} s; {what}"));
        stage.sleep(Duration::from_millis(random.random_range(200..2_000)))?;
        stage.heal()?;
        stage.sleep(2 * TTL)?;
    }
    Ok(())
}

/// Runs one holder, which takes the lock again and again. Its runtime has one thread, so a blocking sleep also pauses
/// the renewals of the lock.
fn compete(endpoints: &[String], seed: u64, stop: &AtomicBool) -> Result<Holdings> {
    let (mut random, mut seen) = (SmallRng::seed_from_u64(seed), Holdings::default());
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let client = Client::connect(endpoints, Options { seed, ..Options::default() }).await?;
        while !stop.load(Ordering::Relaxed) {
            // All holders have the same value, so only the token tells them apart.
            let lock = match client.lock(LOCK, "holder", TTL, TTL).await {
                Ok(Some(lock)) => lock,
                Err(error) if !error.is_retryable() && !error.is_outcome_unknown() => bail!(error),
                _ => continue,
            };
            seen.tokens.push(lock.token());
            for _ in 0..random.random_range(1..6) {
                write(&client, lock.token(), &mut seen).await?;
                tokio::time::sleep(Duration::from_millis(random.random_range(0..150))).await;
            }
            if random.random_ratio(1, 4) {
                thread::sleep(TTL + TTL / 2);
                ensure!(
                    !lock.is_held(),
                    "the holder of token {} slept past its expiry, and was not notified",
                    lock.token()
                );
            }
            write(&client, lock.token(), &mut seen).await?;
            let earlier = seen.tokens.choose(&mut random).copied().unwrap_or(lock.token());
            write(&client, earlier, &mut seen).await?;
            _ = lock.release().await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok(seen)
    })
}

async fn write(client: &Client, token: u64, seen: &mut Holdings) -> Result<()> {
    let (key, text) = (token_key(LOCK)?, token.to_string());
    match client.commands(&[(&key, token)], &[&[b"RPUSH", WRITTEN, text.as_bytes()]]).await {
        Ok(answer) if answer.value.is_some() => {
            seen.accepted.push((token, version_at(answer.position.index, answer.position.position)));
        }
        Ok(_) => seen.refused += 1,
        Err(_) => {} // the list shows whether it was accepted
    }
    Ok(())
}

fn written_tokens(endpoints: &[String]) -> Result<Vec<u64>> {
    let client = BlockingClient::connect(endpoints, Options { request_timeout: TIMEOUT, ..Options::default() })?;
    let Value::List(list) = client.command(&[b"LRANGE", WRITTEN, b"0", b"-1"])?.value else {
        bail!("there is no list of tokens")
    };
    let token =
        |value: &Value| if let Value::Bytes(text) = value { str::from_utf8(text).ok()?.parse().ok() } else { None };
    list.iter().map(|value| token(value).with_context(|| format!("invalid token {value:?}"))).collect()
}

fn judge(all: &mut Holdings, written: &[u64]) -> Result<()> {
    all.tokens.sort_unstable();
    ensure!(all.tokens.windows(2).all(|pair| pair[0] < pair[1]), "two holders got the same token");
    if let Some(pair) = written.windows(2).find(|pair| pair[0] > pair[1]) {
        bail!("a write with token {} was accepted after one with {}", pair[1], pair[0]);
    }
    // A token is the version of the write that took the lock, so it also shows when that was.
    for (token, version) in &all.accepted {
        let newer = all.tokens.iter().find(|newer| *newer > token).filter(|newer| *newer < version);
        ensure!(newer.is_none(), "a write with token {token} was accepted at {version}, after {newer:?} was given out");
    }
    ensure!(all.accepted.len() <= written.len(), "the list lacks writes that were acknowledged");
    ensure!(
        all.tokens.len() >= 10 && all.refused > 0,
        "too little was tried: {} holders, {} old tokens",
        all.tokens.len(),
        all.refused
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_with_an_old_token_is_found() {
        let judged = |accepted: &[(u64, u64)], written: &[u64]| {
            let tokens = (1..=10).map(|number| number * 10).collect();
            judge(&mut Holdings { tokens, accepted: accepted.to_vec(), refused: 1 }, written).is_ok()
        };
        assert!(judged(&[(10, 19), (20, 21)], &[10, 20, 20]));
        assert!(!judged(&[(10, 21)], &[10]), "the next holder had not written yet");
        assert!(!judged(&[], &[20, 10]), "its answer was lost");
    }
}
