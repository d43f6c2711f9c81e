//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::grpc::generated::{admin, kv};
pub use crate::running::{Launch, launch};
pub use crate::settings::OwnNode;
pub use crate::shared_port::SharedPort;
