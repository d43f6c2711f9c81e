//! Access control: a cluster's users, their roles, and the permissions of each role.
//!
//! ```text
//!   Document (JSON, in group 0) ──▶ Access ── names of a certificate ──▶ Caller ── operation ──▶ allowed, or Denied
//! ```
//! Shards and gateways use the same rules.
//!
//! Invariants: a node's certificate has all permissions, so its holder is never locked out; while the users are unknown or
//! unreadable, only nodes are admitted; a denial names the user and the missing right. Even while permissions are off, a
//! token is held to the roles of its user, and a removed user is refused.
//!
//! This crate does no I/O and reads no clock.

mod audit;
mod caller;
mod document;
mod rules;
mod time;
mod usage;

pub use audit::{AuditEvent, Refusals, change, changes, identity};
pub use caller::{Caller, Denied};
pub use document::{
    ADMIN, AccessRole, ClusterRight, Document, DocumentError, KeyRight, KnownToken, MONITOR, NAME_RULE, User,
    UserLimits, is_name,
};
pub use rules::{Access, Refusal};
pub use time::rfc3339;
pub use usage::Usages;
