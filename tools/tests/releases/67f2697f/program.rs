//! A program for the crates of release 67f2697f. It never changes. Its argument is the address of a node.

#[cfg(feature = "signatures")]
mod signatures;

use std::error::Error;
use std::time::Duration;

use ringraft_client::tokio::Client;
use ringraft_client::{Options, Value};
use ringraft_page::html;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A limit refuses several commands whole, and the crate of the pages writes that down.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let address = std::env::args().nth(1).ok_or("name the address of a node")?;
    let client = Client::connect(&[address], Options { request_timeout: TIMEOUT, ..Options::default() }).await?;

    // The list `done` has no space for a second job of this size.
    let job = vec![b'j'; 600_000];
    client.command(&[b"RPUSH", b"{sixth}open", b"job"]).await?;
    client.command(&[b"RPUSH", b"{sixth}done", &job]).await?;
    let moved = client.commands(&[], &[&[b"LPOP", b"{sixth}open"], &[b"RPUSH", b"{sixth}done", &job]]).await?;
    let Some([Value::Error(reason), Value::Error(_)]) = moved.value.as_deref() else {
        return Err("a command of the refused request has succeeded".into());
    };
    assert!(reason.starts_with("EXECABORT"), "{reason}");
    assert_eq!(client.command(&[b"LLEN", b"{sixth}open"]).await?.value, Value::Integer(1));

    let mut body = String::new();
    html::paragraph(&mut body, "problem", reason);
    html::table(&mut body, &["list".into(), "jobs".into()], &[["open".into(), "1".into()]]);
    let page = ringraft_bench::html::document("<jobs>", &body);
    assert!(page.contains(&html::escaped("<jobs>")) && page.contains("EXECABORT"));
    Ok(())
}
