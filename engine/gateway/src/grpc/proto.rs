//! The messages and services that `tests/generated.rs` generates from the `.proto` files.

#![allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic, reason = "generated")]

/// `kv.v1`.
pub mod kv {
    include!("../../proto/generated/kv.v1.rs");
}

/// `admin.v1`.
pub mod admin {
    include!("../../proto/generated/admin.v1.rs");
}
