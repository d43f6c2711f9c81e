//! The adapter for programs without async code.
//!
//! [`BlockingClient`] talks to a whole cluster. [`ShardConnection`] talks to one shard and reports exactly what it answers.

mod client;
mod lookup;
mod shard;
mod stream;

pub use self::client::{BlockingClient, BlockingListWatch, BlockingLock, BlockingWatch};
pub use self::lookup::resolve_within;
pub use self::shard::ShardConnection;
pub use self::stream::BlockingStream;
