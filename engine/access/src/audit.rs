//! The audit log: records who made administrative changes and who was refused.
//!
//! ```json
//! {"time":"2026-02-28T10:30:00Z","node":1,"from":"10.0.0.9","user":"ada","action":"remove node 3"}
//! {"time":"2026-02-28T10:30:02Z","node":1,"from":"10.0.0.7","user":"shop","action":"request","refused":"user shop may not ..."}
//! ```
//! Invariants: lines never contain values, and contain keys only for refusals; repeated refusals of a user produce one
//! line per second, with a count.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::SystemTime;

use ringraft_net::tls::token_of_name;
use ringraft_net::wire::{AdminCommand, AdminRequest, BackupStep};
use serde::Serialize;

use crate::caller::Caller;
use crate::document::{Document, User};
use crate::time::rfc3339;

/// Number of hash digits shown to identify a token.
const SHOWN_DIGITS: usize = 8;
const SECOND_US: u64 = 1_000_000;
/// Maximum number of user and role changes that are listed individually.
const CHANGES_MAX: usize = 20;
/// Maximum tracked refusals. At the limit, only those of the last second are kept.
const REFUSED_MAX: usize = 1_024;

/// An action that was performed or refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditEvent {
    /// The caller's address.
    pub from: Option<IpAddr>,
    /// The caller's identity, as far as known.
    pub user: String,
    /// A description of the action.
    pub action: String,
    /// The reason for a refusal; `None` if the request was let through.
    pub refused: Option<String>,
    /// Number of refusals of the same user and kind that were suppressed since the previous line.
    pub more: u64,
}

/// A line of the log.
#[derive(Serialize)]
struct AuditLine<'a> {
    time: String,
    node: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<IpAddr>,
    user: &'a str,
    action: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    refused: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    more: Option<u64>,
}

impl AuditEvent {
    /// Formats the log line, without a newline.
    ///
    /// # Panics
    /// Never: the event has only strings and numbers.
    #[must_use]
    pub fn line(&self, at: SystemTime, node: u64) -> String {
        let Self { from, user, action, refused, more } = self;
        let (refused, more) = (refused.as_deref(), Some(*more).filter(|more| *more > 0));
        let line = AuditLine { time: rfc3339(at), node, from: *from, user, action, refused, more };
        serde_json::to_string(&line).expect("texts and numbers")
    }
}

/// The caller's identity for the log: the user name, the certificate name, or a prefix of the token hash. All unknown
/// tokens share one identity, however many are tried.
#[must_use]
pub fn identity(caller: &Caller, names: &[String]) -> String {
    if let Some(user) = caller.name().filter(|user| !user.is_empty()) {
        return user.to_owned();
    }
    let Some(name) = names.first() else { return String::from("-") };
    if let Some(hash) = token_of_name(name) {
        let shown = if caller.is_nobody() { "that is not known" } else { hash.get(..SHOWN_DIGITS).unwrap_or(hash) };
        return format!("token {shown}");
    }
    match name.strip_suffix(".ringraft.internal").and_then(|own| own.split('.').next()) {
        Some(own) => own.strip_prefix("user-").unwrap_or(own).to_owned(),
        None => name.clone(),
    }
}

/// Describes an admin request; `None` if it only reads and needs no audit line.
#[must_use]
pub fn change(request: &AdminRequest) -> Option<String> {
    Some(match AdminCommand::of(request.clone(), |_| false) {
        AdminCommand::Drain => String::from("drain this node"),
        AdminCommand::Undrain(_) => String::from("let this node lead again"),
        AdminCommand::Unpin(group) => format!("let the cluster choose the leader of group {group}"),
        AdminCommand::BeginResharding(shards) => format!("change the number of shards to {shards}"),
        AdminCommand::EndResharding => String::from("end the change of the number of shards"),
        AdminCommand::ReplicationFactor(factor) => format!("change the replication factor to {factor}"),
        AdminCommand::KeepNode(node) => format!("take back the removal of node {node}"),
        AdminCommand::Plain(request) => return plain_change(&request),
    })
}

fn plain_change(request: &AdminRequest) -> Option<String> {
    Some(match request {
        AdminRequest::Topology | AdminRequest::Times | AdminRequest::Access => return None,
        AdminRequest::Backup(BackupStep::Survey | BackupStep::Progress) => return None,
        AdminRequest::Backup(BackupStep::Hold { .. }) => String::from("hold the writes for a backup"),
        AdminRequest::Backup(BackupStep::Pin { snapshots }) => format!("make a backup of {} group(s)", snapshots.len()),
        AdminRequest::ReadSnapshot { .. } => return None, // only a snapshot that was pinned can be read
        AdminRequest::Transfer { group, to: 0 } => format!("move the leadership of group {group}"),
        AdminRequest::Transfer { group, to } => format!("move the leadership of group {group} to node {to}"),
        AdminRequest::Snapshot { group } => format!("take a snapshot of group {group}"),
        AdminRequest::AddNode { node, addresses, .. } => format!("add node {node} at {}", addresses.join(",")),
        AdminRequest::RemoveNode { node } => format!("remove node {node}"),
        AdminRequest::ReplaceNode { old, node, .. } => format!("replace node {old} by node {node}"),
        AdminRequest::Reload => String::from("reload the configuration"),
        AdminRequest::SetAccess { .. } => String::from("change the users"),
    })
}

/// Describes how users and roles differ between two documents. A long list is truncated.
#[must_use]
pub fn changes(before: &Document, after: &Document) -> String {
    let mut changes = Vec::new();
    if before.enforced != after.enforced {
        let switched = if after.enforced { "on" } else { "off: everybody may do everything" };
        changes.push(format!("switch access {switched}"));
    }
    compare("role", &before.roles, &after.roles, &mut changes);
    compare_users(&before.users, &after.users, &mut changes);
    let more = changes.len().saturating_sub(CHANGES_MAX);
    changes.truncate(CHANGES_MAX);
    if more > 0 {
        changes.push(format!("{more} more changes"));
    }
    if changes.is_empty() { String::from("change the users") } else { changes.join("; ") }
}

/// Like `compare`, but the record of a removed user stays in the document until it is forgotten.
fn compare_users(before: &BTreeMap<String, User>, after: &BTreeMap<String, User>, changes: &mut Vec<String>) {
    let mut before = before.clone();
    let mut after = after.clone();

    for (name, _) in after.extract_if(.., |_, user| user.is_removed()) {
        if !before.remove(&name).is_some_and(|user| user.is_removed()) {
            changes.push(format!("remove user {name}"));
        }
    }
    for (name, _) in before.extract_if(.., |name, user| user.is_removed() && !after.contains_key(name)) {
        changes.push(format!("forget the removed user {name}"));
    }

    compare("user", &before, &after, changes);
}

fn compare<T: PartialEq + Serialize>(
    what: &str,
    before: &BTreeMap<String, T>,
    after: &BTreeMap<String, T>,
    changes: &mut Vec<String>,
) {
    let removed = before.keys().filter(|name| !after.contains_key(*name));
    changes.extend(removed.map(|name| format!("remove {what} {name}")));
    for (name, next) in after.iter().filter(|(name, next)| before.get(*name) != Some(next)) {
        let text = serde_json::to_string(next).unwrap_or_default(); // strings and numbers always serialize
        changes.push(format!("set {what} {name} to {text}"));
    }
}

/// Recent refusals by user and kind. The kinds are a small fixed set that request contents cannot extend.
#[derive(Debug, Default)]
pub struct Refusals(BTreeMap<(String, &'static str), (u64, u64)>);

impl Refusals {
    /// Records a refusal. Returns `None` to suppress its line, or else the number suppressed since the previous line.
    pub fn note(&mut self, user: &str, kind: &'static str, now_us: u64) -> Option<u64> {
        if self.0.len() >= REFUSED_MAX {
            self.0.retain(|_, (logged_us, _)| now_us < *logged_us + SECOND_US);
        }
        let is_full = self.0.len() >= REFUSED_MAX;
        let key = (user.to_owned(), kind);
        match self.0.get_mut(&key) {
            Some((logged_us, more)) if now_us < *logged_us + SECOND_US => {
                *more += 1;
                None
            }
            Some((logged_us, more)) => {
                *logged_us = now_us;
                Some(std::mem::take(more))
            }
            None if is_full => None,
            None => {
                self.0.insert(key, (now_us, 0));
                Some(0)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn a_line_says_who_what_and_why_not() {
        let event = AuditEvent {
            from: "10.0.0.7".parse().ok(),
            user: String::from("shop"),
            action: String::from("remove node 3"),
            refused: Some(String::from("no\n\"right\"")),
            more: 2,
        };
        let at = UNIX_EPOCH + Duration::from_secs(1_772_274_600);
        let expected = r#"{"time":"2026-02-28T10:30:00Z","node":1,"from":"10.0.0.7","user":"shop","action":"remove node 3","refused":"no\n\"right\"","more":2}"#;
        assert_eq!(event.line(at, 1), expected);
        let done = AuditEvent { from: None, refused: None, more: 0, ..event };
        assert_eq!(
            done.line(at, 1),
            r#"{"time":"2026-02-28T10:30:00Z","node":1,"user":"shop","action":"remove node 3"}"#
        );
    }

    #[test]
    fn a_change_of_the_users_is_logged_one_by_one() {
        let user = |role: &str| User { roles: [String::from(role)].into(), ..User::default() };
        let before = Document { users: [(String::from("eve"), user("admin"))].into(), ..Document::default() };
        let after = Document { enforced: true, users: [(String::from("bob"), user("shop"))].into(), ..before.clone() };
        let logged = r#"switch access on; remove user eve; set user bob to {"roles":["shop"]}"#;
        assert_eq!(changes(&before, &after), logged);
        assert_eq!(changes(&after, &after), "change the users");
        let removed = Document { users: [(String::from("eve"), User::default())].into(), ..Document::default() };
        assert_eq!(changes(&before, &removed), "remove user eve");
        assert_eq!(changes(&removed, &removed), "change the users");
        assert_eq!(changes(&removed, &Document::default()), "forget the removed user eve");
        let many = (0..50).map(|user| (user.to_string(), User::default())).collect();
        assert!(changes(&before, &Document { users: many, ..Document::default() }).ends_with("; 31 more changes"));
    }

    #[test]
    fn whoever_is_refused_again_and_again_gets_a_line_a_second() {
        let mut refusals = Refusals::default();
        let logged =
            [0, 10, 20, SECOND_US, SECOND_US + 1, 9 * SECOND_US].map(|now_us| refusals.note("shop", "request", now_us));
        assert_eq!(logged, [Some(0), None, None, Some(2), None, Some(1)]);
        assert_eq!(refusals.note("bob", "request", 0), Some(0));
        assert_eq!(refusals.note("bob", "change", 1), Some(0), "nothing hides behind something else");
        for user in 0..2 * REFUSED_MAX {
            refusals.note(&user.to_string(), "request", 9 * SECOND_US);
        }
        assert_eq!(refusals.0.len(), REFUSED_MAX);
        assert_eq!(refusals.note("late", "request", 20 * SECOND_US), Some(0));
    }

    #[test]
    fn people_and_nodes_have_short_names() {
        let who =
            |names: &[&str]| identity(&Caller::UNBOUND, &names.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert_eq!(who(&["user-ada.ab.ringraft.internal"]), "ada");
        assert_eq!(who(&["node-3.ab.ringraft.internal", "ab.ringraft.internal"]), "node-3");
        assert_eq!(who(&["token:0123456789ab"]), "token 01234567");
        assert_eq!(identity(&Caller::nobody(), &[String::from("token:0123456789ab")]), "token that is not known");
        assert_eq!((who(&["shop.example.com"]), who(&[])), (String::from("shop.example.com"), String::from("-")));
    }
}
