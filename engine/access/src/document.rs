//! The document that says who may do what, as group 0 keeps it.
//!
//! ```json
//! {"format":1,"epoch":3,"enforced":true,
//!  "users":{"ada":{"roles":["admin"]},"shop":{"roles":["shop"],"certificates":["shop.example.com"],
//!                                            "tokens":{"laptop":{"hash":"9c41...","ends":1830000000}}}},
//!  "roles":{"shop":{"keys":{"prices/":["read"],"shop/":["read","write","watch"]},"cluster":["status"]}}}
//! ```
//! Invariants: a document that was read is valid; two that are equal have the same text.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::limits::ACCESS_BYTES_MAX;
use serde::{Deserialize, Serialize};

/// The role that exists in every cluster and allows everything.
pub const ADMIN: &str = "admin";
/// The role that a new cluster has for its monitoring. It allows to see the status and the metrics.
pub const MONITOR: &str = "monitor";

/// The document format that this release writes, and the only one it reads.
const FORMAT: u32 = 1;
/// Maximum users per cluster.
const USERS_MAX: usize = 1_024;
/// Maximum roles per cluster.
const ROLES_MAX: usize = 256;
/// Maximum prefixes per role.
const PREFIXES_MAX: usize = 64;
/// Maximum roles per user. Each request may have to scan all their prefixes.
const USER_ROLES_MAX: usize = 16;
/// Maximum certificate names per user.
const CERTIFICATES_MAX: usize = 8;
/// Maximum tokens per user.
const TOKENS_MAX: usize = 16;
/// SHA-256, in hexadecimal digits.
const HASH_DIGITS: usize = 64;
/// The maximum length of a DNS name.
const CERTIFICATE_BYTES_MAX: usize = 253;
/// A name plus the prefix `user-` must fit in one DNS label.
const NAME_BYTES_MAX: usize = 58;
/// Maximum length of a role's key prefix, in bytes.
const PREFIX_BYTES_MAX: usize = 4_096;
/// Names with this suffix are reserved for the cluster's own certificates.
const OWN_NAMES_END: &str = ".ringraft.internal";

/// A right on keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyRight {
    /// Gets and ranges.
    Read,
    /// Puts and deletes, also conditional ones. Comparing values needs `Read` too, since the reply reveals the value.
    Write,
    /// Watches.
    Watch,
}

impl KeyRight {
    /// All key permissions.
    pub const ALL: [Self; 3] = [Self::Read, Self::Write, Self::Watch];

    /// The permission's name in the document.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Watch => "watch",
        }
    }
}

/// A right on the cluster itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClusterRight {
    /// To see the state of nodes and groups, and their metrics.
    Status,
    /// To move leadership, take snapshots, and let nodes read their configuration again.
    Operate,
    /// To add, remove and replace nodes.
    Nodes,
    /// To see and change users and roles.
    Access,
    /// To read everything: all keys, and snapshots with the users in them.
    Backup,
}

impl ClusterRight {
    /// All cluster permissions.
    pub const ALL: [Self; 5] = [Self::Status, Self::Operate, Self::Nodes, Self::Access, Self::Backup];

    /// The permission's name in the document.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::Operate => "operate",
            Self::Nodes => "nodes",
            Self::Access => "access",
            Self::Backup => "backup",
        }
    }
}

/// A user's limits. They apply separately at each shard and each gateway; `None` means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserLimits {
    /// Operations per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations: Option<u32>,
    /// Bytes per second, counting requests and the values read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// Concurrent connections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connections: Option<u32>,
}

impl UserLimits {
    /// Whether no limit is set.
    #[must_use]
    pub fn are_none(&self) -> bool {
        *self == Self::default()
    }
}

/// The stored record of a user's token.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KnownToken {
    /// See `ringraft_net::tls::Token::hash`.
    pub hash: String,
    /// The expiry time in Unix seconds. For display only: the token carries its own expiry.
    pub ends: u64,
}

/// A user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// The user has the permissions of all these roles. A user without any was removed; see [`User::is_removed`].
    pub roles: BTreeSet<String>,
    /// DNS names of the user's certificates, in addition to those that `ringraft tls user` creates.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub certificates: BTreeSet<String>,
    /// The user's tokens, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tokens: BTreeMap<String, KnownToken>,
    /// See [`UserLimits`].
    #[serde(default, skip_serializing_if = "UserLimits::are_none")]
    pub limits: UserLimits,
}

impl User {
    /// Whether the user was removed. Its record stays without roles, because its certificates are still valid: while
    /// permissions are off, only the record tells them from those that may do everything.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.roles.is_empty()
    }

    /// Takes everything from the user but the names of its certificates.
    pub fn remove(&mut self) {
        *self = Self { certificates: std::mem::take(&mut self.certificates), ..Self::default() };
    }
}

/// A role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccessRole {
    /// Key permissions by prefix. The empty prefix matches all keys.
    #[serde(default)]
    pub keys: BTreeMap<String, BTreeSet<KeyRight>>,
    /// Permissions on the cluster.
    #[serde(default)]
    pub cluster: BTreeSet<ClusterRight>,
}

/// The users and roles of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Document {
    /// The format version.
    pub format: u32,
    /// Grows by one with each change.
    pub epoch: u64,
    /// Whether roles bind everybody. If not, they bind only tokens, and any certificate but that of a removed user may
    /// do everything.
    pub enforced: bool,
    /// By name.
    pub users: BTreeMap<String, User>,
    /// By name; [`ADMIN`] is not among them.
    pub roles: BTreeMap<String, AccessRole>,
}

impl Default for Document {
    /// The document of a cluster that has never stored one.
    fn default() -> Self {
        Self { format: FORMAT, epoch: 0, enforced: false, users: BTreeMap::new(), roles: BTreeMap::new() }
    }
}

/// Why a text is not a valid document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DocumentError {
    /// The text is not JSON, or has the wrong members.
    #[error("the users of the cluster cannot be read: {0}")]
    Text(String),
    /// Another release wrote it.
    #[error(
        "the users of the cluster have format {0}, and this release reads format {FORMAT} only: run a newer release"
    )]
    Format(u32),
    /// The content fails validation.
    #[error("{0}")]
    Content(String),
}

fn content(problem: impl Into<String>) -> Result<(), DocumentError> {
    Err(DocumentError::Content(problem.into()))
}

fn check_count(what: &str, count: usize, max: usize) -> Result<(), DocumentError> {
    if count <= max { Ok(()) } else { content(format!("{count} {what}: at most {max} are allowed")) }
}

/// Whether this is a valid user or role name. Such names become part of certificate names.
#[must_use]
pub fn is_name(name: &str) -> bool {
    let is_character = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_character) && !name.ends_with('-')
}

/// The rule that [`is_name`] checks, for error messages.
pub const NAME_RULE: &str = "use 1 to 58 lower-case letters, digits and dashes, with no dash at the end";

fn check_name(what: &str, name: &str) -> Result<(), DocumentError> {
    if is_name(name) { Ok(()) } else { content(format!("{name:?} cannot name a {what}: {NAME_RULE}")) }
}

impl Document {
    /// The first document of a cluster whose permissions are on from its start. `roles` has the role of each user, which
    /// is [`ADMIN`] or [`MONITOR`].
    #[must_use]
    pub fn first(roles: &BTreeMap<String, String>) -> Self {
        let mut document = Self { epoch: 1, enforced: true, ..Self::default() };
        for (name, role) in roles {
            document.users.insert(name.clone(), User { roles: [role.clone()].into(), ..User::default() });
        }

        if roles.values().any(|role| role == MONITOR) {
            let monitor = AccessRole { cluster: [ClusterRight::Status].into(), ..AccessRole::default() };
            document.roles.insert(String::from(MONITOR), monitor);
        }
        document
    }

    /// The user of this name, unless it was removed.
    pub fn user_mut(&mut self, name: &str) -> Option<&mut User> {
        self.users.get_mut(name).filter(|user| !user.is_removed())
    }

    /// Parses and validates a document.
    ///
    /// # Errors
    /// [`DocumentError`]
    pub fn decode(text: &[u8]) -> Result<Self, DocumentError> {
        #[derive(Deserialize)]
        struct Format {
            format: u32,
        }
        let problem = |error: serde_json::Error| DocumentError::Text(error.to_string());
        let Format { format } = serde_json::from_slice(text).map_err(problem)?;
        if format != FORMAT {
            return Err(DocumentError::Format(format));
        }
        let document: Self = serde_json::from_slice(text).map_err(problem)?;
        document.check()?;
        Ok(document)
    }

    /// Serializes the document to JSON.
    ///
    /// # Panics
    /// Never: it has only strings and numbers.
    #[must_use]
    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers")
    }

    /// Validates the document.
    ///
    /// # Errors
    /// The first violation.
    pub fn check(&self) -> Result<(), DocumentError> {
        if self.users.len() > USERS_MAX {
            return content(format!(
                "{} users: at most {USERS_MAX} are allowed, the removed ones included. `ringraft access user NAME --forget` \
                 frees the place of a removed one",
                self.users.len()
            ));
        }
        check_count("roles", self.roles.len(), ROLES_MAX)?;
        self.roles.iter().try_for_each(|(name, role)| check_role(name, role))?;
        let (mut certificates, mut hashes) = (BTreeSet::new(), BTreeSet::new());
        for (name, user) in &self.users {
            self.check_user(name, user)?;
            if user.tokens.values().any(|token| !hashes.insert(&token.hash)) {
                return content(format!("user {name} has a token that is known already"));
            }
            if let Some(twice) = user.certificates.iter().find(|certificate| !certificates.insert(*certificate)) {
                return content(format!("two users have the certificate name {twice}"));
            }
        }
        let length = self.encode().len();
        if length > ACCESS_BYTES_MAX {
            return content(format!("users and roles take {length} bytes: at most {ACCESS_BYTES_MAX} are allowed"));
        }
        Ok(())
    }

    fn check_user(&self, name: &str, user: &User) -> Result<(), DocumentError> {
        check_name("user", name)?;
        check_count("roles of one user", user.roles.len(), USER_ROLES_MAX)?;
        check_count("certificate names of one user", user.certificates.len(), CERTIFICATES_MAX)?;
        if let Some(unknown) = user.roles.iter().find(|role| *role != ADMIN && !self.roles.contains_key(*role)) {
            return content(format!(
                "user {name} has the role {unknown}, which does not exist: create it with `ringraft access role`"
            ));
        }
        let UserLimits { operations, bytes, connections } = user.limits;
        if operations == Some(0) || bytes == Some(0) || connections == Some(0) {
            return content(format!("user {name} has a limit of 0: remove the user, or the limit"));
        }
        check_tokens(name, &user.tokens)?;
        let is_dns = |name: &str| {
            let is_character = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-._".contains(&byte);
            (1..=CERTIFICATE_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_character)
        };
        match user.certificates.iter().find(|name| !is_dns(name) || name.ends_with(OWN_NAMES_END)) {
            Some(wrong) => content(format!(
                "{wrong:?} cannot be a certificate name of user {name}: use a DNS name in lower case that does not end with \
                 {OWN_NAMES_END}"
            )),
            None => Ok(()),
        }
    }
}

fn check_tokens(user: &str, tokens: &BTreeMap<String, KnownToken>) -> Result<(), DocumentError> {
    check_count("tokens of one user", tokens.len(), TOKENS_MAX)?;
    let is_hash =
        |text: &str| text.len() == HASH_DIGITS && text.bytes().all(|byte| b"0123456789abcdef".contains(&byte));
    for (name, token) in tokens {
        check_name("token", name)?;
        if !is_hash(&token.hash) {
            return content(format!(
                "invalid hash of token {name} of user {user}: expected a SHA-256 in hexadecimal digits"
            ));
        }
    }
    Ok(())
}

fn check_role(name: &str, role: &AccessRole) -> Result<(), DocumentError> {
    check_name("role", name)?;
    if name == ADMIN {
        return content(format!("the role {ADMIN} exists in every cluster and allows everything: choose another name"));
    }
    check_count("prefixes of one role", role.keys.len(), PREFIXES_MAX)?;
    match role.keys.keys().find(|prefix| prefix.len() > PREFIX_BYTES_MAX) {
        Some(_) => content(format!("role {name} has a prefix of more than {PREFIX_BYTES_MAX} bytes")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"{"format":1,"epoch":3,"enforced":true,"users":{"ada":{"roles":["admin"]},"shop":{"roles":["shop"],"certificates":["shop.example.com"]}},"roles":{"shop":{"keys":{"prices/":["read"],"shop/":["read","write","watch"]},"cluster":["status"]}}}"#;

    #[test]
    fn a_document_comes_out_as_it_went_in() {
        assert_eq!(Document::decode(TEXT.as_bytes()).unwrap().encode(), TEXT);
        let none = Document::default();
        assert_eq!(Document::decode(none.encode().as_bytes()), Ok(none));
    }

    #[test]
    fn what_is_not_allowed_is_named() {
        let long = "x".repeat(59);
        for (from, to, expected) in [
            (r#""roles":["shop"]"#, r#""roles":["sale"]"#, "has the role sale, which does not exist"),
            (r#""ada""#, r#""ada lovelace""#, "cannot name a user"),
            (r#""ada""#, &format!("{long:?}"), "cannot name a user"),
            (r#""ada""#, r#""Ada""#, "lower-case"),
            (r#""ada""#, r#""ada-""#, "cannot name a user"),
            (r#"{"shop":{"keys""#, r#"{"admin":{"keys""#, "the role admin exists in every cluster"),
            ("shop.example.com", "Shop.example.com", "cannot be a certificate name"),
            ("shop.example.com", "node-1.ab.ringraft.internal", "cannot be a certificate name"),
            (
                r#"["admin"]}"#,
                r#"["admin"],"certificates":["shop.example.com"]}"#,
                "two users have the certificate name",
            ),
            (r#"["status"]"#, r#"["everything"]"#, "unknown variant `everything`"),
            (r#""enforced":true"#, r#""enforced":true,"more":1"#, "unknown field `more`"),
            (r#"["admin"]}"#, r#"["admin"],"tokens":{"a":{"hash":"12","ends":1}}}"#, "expected a SHA-256"),
            (r#""format":1"#, r#""format":2,"more":1"#, "run a newer release"),
        ] {
            let text = TEXT.replacen(from, to, 1);
            assert_ne!(text, TEXT, "{from}");
            let problem = Document::decode(text.as_bytes()).unwrap_err().to_string();
            assert!(problem.contains(expected), "{to}: {problem}");
        }
        for text in ["", "{}", "[]", "{\"format\":1}"] {
            assert!(Document::decode(text.as_bytes()).is_err(), "{text}");
        }
    }

    #[test]
    fn there_are_not_too_many() {
        let mut document = Document::decode(TEXT.as_bytes()).unwrap();
        document.users = (0..=USERS_MAX).map(|number| (format!("u{number}"), User::default())).collect();
        assert!(document.check().unwrap_err().to_string().contains("1025 users: at most 1024"));
        document.users.pop_first();
        assert_eq!(document.check(), Ok(()));
        document.roles = (0..=ROLES_MAX).map(|number| (format!("r{number}"), AccessRole::default())).collect();
        assert!(document.check().is_err());
        document.roles.pop_first();
        let long = |number: usize| (format!("{number:04}").repeat(1_000), BTreeSet::new());
        document.roles.values_mut().for_each(|role| role.keys = (0..PREFIXES_MAX).map(long).collect());
        assert!(document.check().unwrap_err().to_string().contains("bytes: at most"));
    }
}
