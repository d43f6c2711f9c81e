//! Resolves a host name on a separate thread, because a shard must not block on a slow name server.
//!
//! The shard polls for the result. The resolver thread never wakes it.

use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use super::waiting::sleep;

type LookupResult = Result<Vec<SocketAddr>, String>;

/// Polling interval for the result.
const PAUSE: Duration = Duration::from_millis(5);

/// One query to the system's resolver.
pub(super) struct Lookup(Arc<OnceLock<LookupResult>>);

impl Lookup {
    /// Asks for the addresses of `name`, which is `host:port`.
    pub(super) fn begin(name: &str) -> Self {
        if let Ok(address) = name.parse() {
            return Self(Arc::new(OnceLock::from(Ok(vec![address]))));
        }
        let (name, answer) = (name.to_owned(), Arc::new(OnceLock::new()));
        let slot = Arc::clone(&answer);
        let asked = thread::Builder::new().name(String::from("lookup")).spawn(move || slot.set(resolve(&name)));
        if let Err(error) = asked {
            let _ = answer.set(Err(format!("cannot start a thread: {error}"))); // nobody else sets it
        }
        Self(answer)
    }

    /// Waits up to `timeout` for the result. After a timeout the query continues and can be awaited again.
    pub(super) async fn answer(&self, timeout: Duration) -> Option<LookupResult> {
        let deadline = Instant::now() + timeout;
        while self.0.get().is_none() && Instant::now() < deadline {
            sleep(PAUSE).await;
        }
        self.0.get().cloned()
    }
}

fn resolve(name: &str) -> LookupResult {
    let found = name.to_socket_addrs().map_err(|error| format!("cannot resolve {name}: {error}"))?;
    let found: Vec<SocketAddr> = found.collect();
    if found.is_empty() { Err(format!("{name} resolves to no address")) } else { Ok(found) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::waiting::tests::on_epoll;

    fn answer(name: &'static str) -> LookupResult {
        on_epoll(move || async move { Lookup::begin(name).answer(Duration::from_secs(60)).await.expect("an answer") })
    }

    #[test]
    fn numbers_names_and_what_is_neither() {
        assert_eq!(answer("127.0.0.1:7100"), Ok(vec![SocketAddr::from(([127, 0, 0, 1], 7100))]));
        let local = answer("localhost:7100").expect("every machine knows it");
        assert!(local.iter().all(|address| address.ip().is_loopback() && address.port() == 7100), "{local:?}");
        assert!(answer("no port").is_err_and(|reason| reason.contains("no port")));
    }
}
