//! A caller and its permissions.
//!
//! An unrestricted caller costs one comparison.
//! Invariant: anything that no rule allows is denied.

use std::sync::Arc;

use ringraft_net::keys::{LEADER_CHECK, key_behind, prefix_end};
use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::redis::matched_prefix;
use ringraft_net::wire::OperationRef;

use crate::document::{ClusterRight, KeyRight, UserLimits};

/// Maximum bytes of a key quoted in a denial.
const SHOWN_BYTES: usize = 64;

/// The permissions of a role.
#[derive(Debug, Default)]
pub(crate) struct Allowed {
    /// Key permissions by prefix.
    pub(crate) keys: Vec<(Box<[u8]>, Vec<KeyRight>)>,
    pub(crate) cluster: Vec<ClusterRight>,
}

/// A user's permissions: everything that any of the user's roles allows.
#[derive(Debug, Default)]
pub(crate) struct Permissions {
    pub(crate) user: String,
    pub(crate) roles: Vec<Arc<Allowed>>,
    pub(crate) limits: UserLimits,
    /// The permissions may be out of date. Cluster permissions still apply, but key permissions do not.
    pub(crate) are_old: bool,
}

impl Permissions {
    /// Whether a single prefix with this right covers all keys in `start..end`.
    fn allow(&self, right: KeyRight, start: &[u8], end: &[u8]) -> bool {
        let has = |prefix: &[u8]| {
            let behind = prefix_end(prefix);
            start.starts_with(prefix) && (behind.is_empty() || (!end.is_empty() && end <= behind.as_slice()))
        };
        self.keys().any(|(prefix, permissions)| permissions.contains(&right) && has(prefix))
    }

    fn keys(&self) -> impl Iterator<Item = &(Box<[u8]>, Vec<KeyRight>)> {
        self.roles.iter().flat_map(|role| &role.keys)
    }

    fn allow_key(&self, right: KeyRight, key: &[u8]) -> bool {
        self.keys().any(|(prefix, permissions)| permissions.contains(&right) && key.starts_with(prefix))
    }
}

/// The sender of a request, with its permissions.
#[derive(Clone, Debug, Default)]
pub struct Caller(Option<Arc<Permissions>>);

impl Caller {
    /// An unrestricted caller: a node, or a client without a token while permissions are not enforced.
    pub const UNBOUND: Self = Self(None);

    /// A caller without any permissions.
    #[must_use]
    pub fn nobody() -> Self {
        Self(Some(Arc::default()))
    }

    /// Whether this is the caller without any permissions.
    #[must_use]
    pub fn is_nobody(&self) -> bool {
        self.name() == Some("") // no user has this name
    }

    pub(crate) fn user(permissions: Arc<Permissions>) -> Self {
        Self(Some(permissions))
    }

    /// Checks that the caller may perform all these operations.
    ///
    /// # Errors
    /// The first denial.
    #[inline]
    pub fn check<'a>(&self, operations: impl IntoIterator<Item = OperationRef<'a>>) -> Result<(), Denied> {
        match &self.0 {
            None => Ok(()),
            Some(permissions) if permissions.are_old => Err(Denied::until_known()),
            Some(permissions) => operations.into_iter().try_for_each(|operation| check(permissions, &operation)),
        }
    }

    /// Checks that the caller may watch all keys with this prefix.
    ///
    /// # Errors
    /// Permission is denied.
    pub fn check_watch(&self, prefix: &[u8]) -> Result<(), Denied> {
        let Some(permissions) = &self.0 else { return Ok(()) };
        if permissions.are_old {
            return Err(Denied::until_known());
        }
        if permissions.allow_key(KeyRight::Watch, prefix) {
            Ok(())
        } else {
            Err(denied(permissions, "watch keys that begin with", prefix))
        }
    }

    /// Checks a cluster permission.
    ///
    /// # Errors
    /// The caller lacks `right`.
    pub fn check_cluster(&self, right: ClusterRight) -> Result<(), Denied> {
        match &self.0 {
            Some(permissions) if !permissions.roles.iter().any(|role| role.cluster.contains(&right)) => {
                let what = match right {
                    ClusterRight::Status => "see the status of the cluster",
                    ClusterRight::Operate => "operate the cluster",
                    ClusterRight::Nodes => "change the nodes of the cluster",
                    ClusterRight::Access => "see or change the users of the cluster",
                    ClusterRight::Backup => "make a backup of the cluster",
                };
                Err(Denied::new(format!(
                    "user {} may not {what}: the user needs a role with --cluster {}",
                    permissions.user,
                    right.name()
                )))
            }
            _ => Ok(()),
        }
    }

    /// The user's name and limits, if the user has limits.
    #[inline]
    #[must_use]
    pub fn limits(&self) -> Option<(&str, &UserLimits)> {
        let permissions = self.0.as_ref().filter(|permissions| !permissions.limits.are_none())?;
        Some((permissions.user.as_str(), &permissions.limits))
    }

    #[cfg(test)]
    pub(crate) fn limited(user: &str, limits: UserLimits) -> Self {
        Self::user(Arc::new(Permissions { user: user.to_owned(), limits, ..Permissions::default() }))
    }

    /// The user's name; `None` for an unrestricted caller.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.0.as_ref().map(|permissions| permissions.user.as_str())
    }
}

fn check(permissions: &Permissions, operation: &OperationRef<'_>) -> Result<(), Denied> {
    let (needed, verb): (&[KeyRight], _) = match *operation {
        OperationRef::Get { .. } => (&[KeyRight::Read], "read"),
        OperationRef::Put { .. } | OperationRef::Delete { .. } | OperationRef::CompareVersion { .. } => {
            (&[KeyRight::Write], "write")
        }
        OperationRef::CompareAndSet { .. } => (&[KeyRight::Read, KeyRight::Write], "read and write"),
        OperationRef::Check { key, .. } => {
            // A version check reveals no more than a conditional write does.
            let is_allowed = [KeyRight::Read, KeyRight::Write].iter().any(|right| permissions.allow_key(*right, key));
            return if is_allowed { Ok(()) } else { Err(denied(permissions, "read or write the key", key)) };
        }
        OperationRef::Command { text, .. } => return check_command(permissions, text),
        OperationRef::Clock { .. } => {
            return Err(Denied::new(String::from("only the leader of a group may set the time")));
        }
        OperationRef::OpenSession { .. } => {
            // Only writers need sessions, and opening too many evicts those of other clients.
            let writes = permissions.keys().any(|(_, permissions)| permissions.contains(&KeyRight::Write));
            let denied = || {
                Denied::new(format!("user {} may not write any key: no role of the user allows it", permissions.user))
            };
            return if writes { Ok(()) } else { Err(denied()) };
        }
        OperationRef::Range { start, end, .. } if (start, end) == LEADER_CHECK => return Ok(()),
        OperationRef::Range { start, end, .. } => {
            let is_allowed = permissions.allow(KeyRight::Read, start, end);
            if is_allowed || key_behind(start) == end {
                return if is_allowed { Ok(()) } else { Err(denied(permissions, "read the key", start)) };
            }
            let end = if end.is_empty() { String::from("the end") } else { format!("\"{}\"", shown(end)) };
            return Err(denied(permissions, &format!("read all keys up to {end} from"), start));
        }
    };
    let key = operation.key().unwrap_or_default();
    let is_allowed = needed.iter().all(|right| permissions.allow_key(*right, key));
    if is_allowed { Ok(()) } else { Err(denied(permissions, &format!("{verb} the key"), key)) }
}

/// A command needs the same permissions on each of its keys. A group-wide command needs them on all keys that it may
/// concern.
fn check_command(permissions: &Permissions, text: &[u8]) -> Result<(), Denied> {
    let parsed = commands::parse(text);
    let reads = parsed.as_ref().is_some_and(|(command, _)| command.reads());
    let is_once = parsed.is_some_and(|(command, _)| command.verb == Verb::Once);
    if is_once && ![KeyRight::Read, KeyRight::Write].iter().all(|right| permissions.allow(*right, b"", b"")) {
        return Err(denied(permissions, "read and write all keys from", b"")); // it affects other clients' replies
    }
    let (needed, verb): (&[KeyRight], _) = match (reads, commands::is_blind(text)) {
        (true, _) => (&[KeyRight::Read], "read"),
        (false, true) => (&[KeyRight::Write], "write"),
        (false, false) => (&[KeyRight::Read, KeyRight::Write], "read and write"),
    };
    let mut keys = commands::keys(text).peekable();
    if keys.peek().is_none() {
        let prefix = matched_prefix(text);
        if !needed.iter().all(|right| permissions.allow_key(*right, &prefix)) {
            let what = if prefix.is_empty() { "all keys from" } else { "all keys that begin with" };
            return Err(denied(permissions, &format!("{verb} {what}"), &prefix));
        }
    }
    if commands::parse(text).is_some_and(|(command, _)| command.verb == Verb::Copy) {
        let needed = keys.zip([(KeyRight::Read, "read the key"), (KeyRight::Write, "write the key")]);
        let mut missing = needed.filter(|(key, (right, _))| !permissions.allow_key(*right, key));
        return missing.next().map_or(Ok(()), |(key, (_, verb))| Err(denied(permissions, verb, key)));
    }
    match keys.find(|key| !needed.iter().all(|right| permissions.allow_key(*right, key))) {
        Some(key) => Err(denied(permissions, &format!("{verb} the key"), key)),
        None => Ok(()),
    }
}

fn denied(permissions: &Permissions, what: &str, key: &[u8]) -> Denied {
    Denied::new(format!("user {} may not {what} \"{}\": no role of the user allows it", permissions.user, shown(key)))
}

fn shown(key: &[u8]) -> String {
    let rest = if key.len() > SHOWN_BYTES { "..." } else { "" };
    format!("{}{rest}", key[..key.len().min(SHOWN_BYTES)].escape_ascii())
}

/// A denial, which names the user and the missing right.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct Denied {
    why: String,
    is_temporary: bool,
}

impl Denied {
    fn new(why: String) -> Self {
        Self { why, is_temporary: false }
    }

    fn until_known() -> Self {
        let why =
            "this node started a moment ago and does not know the current users yet: ask another node, or try again";
        Self { why: String::from(why), is_temporary: true }
    }

    /// Whether the same request may be allowed in a moment.
    #[must_use]
    pub fn is_temporary(&self) -> bool {
        self.is_temporary
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::redis::reply;

    use super::*;

    fn shop() -> Caller {
        use KeyRight::{Read, Watch, Write};
        let keys =
            [("shop/", vec![Read, Write]), ("prices/", vec![Read]), ("orders/", vec![Write]), ("a\u{7f}", vec![Watch])];
        let keys = keys.map(|(prefix, permissions)| (prefix.as_bytes().into(), permissions)).into();
        let allowed = Arc::new(Allowed { keys, cluster: vec![ClusterRight::Status] });
        Caller::user(Arc::new(Permissions {
            user: String::from("shop"),
            roles: vec![allowed],
            ..Permissions::default()
        }))
    }

    fn may(operation: OperationRef<'_>) -> bool {
        Caller::UNBOUND.check([operation]).expect("it may do everything");
        shop().check([operation]).is_ok()
    }

    #[test]
    fn keys_are_looked_at_by_their_prefix() {
        let value: &[u8] = b"v";
        for (key, read, write) in [
            ("shop/1", true, true),
            ("prices/1", true, false),
            ("orders/1", false, true),
            ("shop", false, false),
            ("x", false, false),
        ] {
            let key = key.as_bytes();
            assert_eq!(may(OperationRef::Get { key }), read);
            assert_eq!(may(OperationRef::Put { key, value }), write);
            assert_eq!(may(OperationRef::Delete { key }), write);
            assert_eq!(may(OperationRef::CompareVersion { key, version: 1, value: None }), write);
            // The reply of a compare-and-set reveals the value.
            assert_eq!(may(OperationRef::CompareAndSet { key, expected: None, value }), read && write);
        }
        let mixed = [OperationRef::Get { key: b"shop/1" }, OperationRef::Get { key: b"other" }];
        let message = shop().check(mixed).unwrap_err().to_string();
        assert_eq!(message, "user shop may not read the key \"other\": no role of the user allows it");
    }

    #[test]
    fn a_command_needs_its_permissions_for_each_of_its_keys() {
        let may = |line: &str| {
            let words: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
            let (text, group) =
                (reply::command(&words), commands::find(words[0]).is_some_and(|found| found.is_about_group()));
            may(OperationRef::Command { group: group.then_some(0), text: &text })
        };
        for (line, allowed) in [
            ("GET prices/1", true),
            ("GET orders/1", false),
            ("SET orders/1 x EX 5", true),
            ("SET orders/1 x GET", false),
            ("INCR orders/1", false),
            ("INCR shop/1", true),
            ("MGET shop/1 orders/1", false),
            ("COPY shop/1 prices/1", false),
            ("COPY prices/1 shop/1", true),
            ("RENAME prices/1 shop/1", false),
            ("KEYS *", false),
            ("FLUSHALL", false),
            ("ONCE shop/1 name 7 1", false),
        ] {
            assert_eq!(may(line), allowed, "{line}");
        }
    }

    #[test]
    fn sessions_are_for_those_who_write() {
        assert!(may(OperationRef::OpenSession { group: 0 }));
        let reader = Allowed { keys: vec![(Box::from(&b""[..]), vec![KeyRight::Read])], cluster: Vec::new() };
        let reader =
            Permissions { user: String::from("reader"), roles: vec![Arc::new(reader)], ..Permissions::default() };
        assert!(Caller::user(Arc::new(reader)).check([OperationRef::OpenSession { group: 0 }]).is_err());
    }

    #[test]
    fn a_range_must_lie_within_one_prefix() {
        let range = |start: &str, end: &str| {
            let (start, end) = (start.as_bytes(), end.as_bytes());
            may(OperationRef::Range { group: 0, start, end, limit: 0, keys_only: true })
        };
        for (start, end, allowed) in [
            ("shop/", "shop0", true),
            ("shop/a", "shop/b", true),
            ("shop/a", "shop/a\0", true),
            ("shop/a", "shop1", false),
            ("shop/a", "", false),
            ("shop", "shop0", false),
            ("prices/", "shop0", false),
            ("orders/", "orders0", false),
            ("", "", false),
            ("\0ringraft/leader", "\0ringraft/leader\0", true),
            ("\0ringraft/leader", "z", false),
        ] {
            assert_eq!(range(start, end), allowed, "{start} {end}");
        }
    }

    #[test]
    fn watches_and_the_cluster_have_permissions_of_their_own() {
        let caller = shop();
        assert!(caller.check_watch(b"a\x7fb").is_ok() && caller.check_watch(b"shop/").is_err());
        assert!(caller.check_watch(b"a").is_err() && caller.check_watch(b"").is_err());
        assert!(caller.check_cluster(ClusterRight::Status).is_ok());
        let message = caller.check_cluster(ClusterRight::Nodes).unwrap_err().to_string();
        assert!(message.contains("user shop") && message.contains("--cluster nodes"), "{message}");
        assert_eq!((caller.name(), Caller::UNBOUND.name()), (Some("shop"), None));
    }

    #[test]
    fn a_scan_needs_permissions_only_to_what_its_pattern_can_match() {
        let may = |line: &str| {
            let text = reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>());
            shop().check([OperationRef::Command { group: Some(0), text: &text }]).is_ok()
        };
        for line in
            ["SCAN 0 MATCH shop/*", "scan 7 count 9 match prices/a?b TYPE hash", "KEYS shop\\/[ab]", "KEYS shop/"]
        {
            assert!(may(line), "{line}");
        }
        for line in [
            "SCAN 0",
            "SCAN 0 MATCH shop*",
            "SCAN 0 MATCH sho[p]/*",
            "SCAN 0 MATCH orders/*",
            "SCAN 0 MATCH shop/* MATCH *",
            "SCAN 0 TYPE MATCH shop/* x",
            "KEYS *shop/",
            "RANDOMKEY",
            "DBSIZE",
        ] {
            assert!(!may(line), "{line}");
        }
    }
}
