//! Who may do what in a cluster: its users, their roles, and what each role allows.
//!
//! ```text
//!   Document (JSON, in group 0) ──▶ Access ── names of a certificate ──▶ Caller ── operation ──▶ allowed, or Denied
//! ```
//! Shards and gateways ask the same rules.
//! Invariants: the certificate of a node may do everything, so nobody is locked out who has one; while users are not known, or
//! cannot be read, nobody else is let in; whoever is refused hears who he is and what he lacks.
//! It does no I/O, and nothing here depends on a clock.

mod audit;
mod caller;
mod document;
mod rules;
mod time;
mod usage;

pub use audit::{AuditEvent, Refusals, change, changes, identity};
pub use caller::{Caller, Denied};
pub use document::{
    ADMIN, AccessRole, ClusterRight, Document, DocumentError, KeyRight, KnownToken, NAME_RULE, User, UserLimits,
    is_name,
};
pub use rules::{Access, Refusal};
pub use time::rfc3339;
pub use usage::Usages;
