//! The users of a cluster, found by the names in their certificates, or by their tokens.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ringraft_net::tls;

use crate::caller::{Allowed, Caller, Permissions};
use crate::document::{ADMIN, AccessRole, ClusterRight, Document, KeyRight, User};

/// The access rules as this node knows them.
#[derive(Clone, Debug)]
pub struct Access {
    /// The document; `None`: it is not known whether there is one.
    text: Option<Vec<u8>>,
    epoch: u64,
    rule: Rule,
    /// Names in the certificates of nodes that were removed.
    removed: Vec<String>,
}

#[derive(Clone, Debug)]
enum Rule {
    /// Permissions are off, so a certificate may do everything, unless it has a name of `removed_users`. A token must be
    /// one of `tokens`, and may do what its user's roles allow.
    Open {
        node: String,
        tokens: BTreeMap<String, Arc<Permissions>>,
        removed_users: BTreeSet<String>,
        old: Option<Arc<Permissions>>,
    },
    /// Only nodes may do anything.
    Closed { node: String, reason: &'static str },
    /// Users may do what their roles allow.
    Enforced { node: String, by_name: BTreeMap<String, Arc<Permissions>> },
}

/// Why a client has no access at all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The client presented no user's certificate.
    #[error(
        "only users of this cluster may connect: connect with the certificate of one, or create the user with `ringraft access user`"
    )]
    NoUser,
    /// The client's token belongs to no user.
    #[error("no user of this cluster has this token: it was removed, or belongs to another cluster")]
    NoToken,
    /// The certificate belongs to a removed node.
    #[error("this certificate belongs to a node that was removed from the cluster")]
    Removed,
    /// This node does not know the users.
    #[error("{0}")]
    NotKnown(&'static str),
}

impl Default for Access {
    /// The rules of a cluster without restrictions.
    fn default() -> Self {
        let text = Some(Document::default().encode().into_bytes());
        Self {
            text,
            epoch: 0,
            rule: Rule::Open {
                node: String::new(),
                tokens: BTreeMap::new(),
                removed_users: BTreeSet::new(),
                old: None,
            },
            removed: Vec::new(),
        }
    }
}

impl Rule {
    /// The rule of a document. `node` is the name that the certificates of all nodes have.
    fn of(document: &Document, node: String) -> Self {
        let roles = roles(document);
        let mut by_name = BTreeMap::new();
        let mut removed_users = BTreeSet::new();
        for (name, user) in &document.users {
            let certificates = user.certificates.iter().cloned().chain([format!("user-{name}.{node}")]);
            if user.is_removed() {
                removed_users.extend(certificates);
                continue;
            }

            let own_roles = user.roles.iter().filter_map(|role| roles.get(role.as_str())).cloned().collect();
            let permissions =
                Arc::new(Permissions { user: name.clone(), roles: own_roles, limits: user.limits, are_old: false });
            by_name.extend(tokens(user).map(|token| (token, Arc::clone(&permissions))));
            if document.enforced {
                by_name.extend(certificates.map(|certificate| (certificate, Arc::clone(&permissions))));
            }
        }

        if document.enforced {
            Self::Enforced { node, by_name }
        } else {
            Self::Open { node, tokens: by_name, removed_users, old: None }
        }
    }
}

impl Access {
    /// The rules while this node does not yet know whether the cluster has users.
    #[must_use]
    pub fn unknown(cluster: [u8; 16]) -> Self {
        let reason = "this node does not know the users of the cluster yet: use another node, or try again later";
        let rule = Rule::Closed { node: tls::name(cluster, None), reason };
        Self { text: None, epoch: 0, rule, removed: Vec::new() }
    }

    /// Builds the rules from a document. An unreadable document may contain restrictions, so it admits only nodes.
    #[must_use]
    pub fn read(text: &[u8], cluster: [u8; 16]) -> Self {
        let node = tls::name(cluster, None);
        let (epoch, rule) = match Document::decode(text) {
            Ok(document) => (document.epoch, Rule::of(&document, node)),
            Err(_) => {
                let reason = "this node cannot read the users of the cluster: run the release of the other nodes on it";
                (0, Rule::Closed { node, reason })
            }
        };
        Self { text: Some(text.to_vec()), epoch, rule, removed: Vec::new() }
    }

    /// Marks the rules as possibly out of date: users keep their cluster permissions but cannot access keys. A cluster that
    /// never had users is unaffected.
    #[must_use]
    pub fn of_old(mut self) -> Self {
        if let Rule::Open { old, .. } = &mut self.rule
            && self.epoch > 0
        {
            let everything = AccessRole { cluster: ClusterRight::ALL.into(), ..AccessRole::default() };
            let (user, roles) = (String::from("(not known yet)"), vec![allowed(&everything)]);
            *old = Some(Arc::new(Permissions { user, roles, are_old: true, ..Permissions::default() }));
        }
        if let Rule::Enforced { by_name, .. } | Rule::Open { tokens: by_name, .. } = &mut self.rule {
            for permissions in by_name.values_mut() {
                let Permissions { user, roles, limits, .. } = &**permissions;
                let (user, roles, limits) = (user.clone(), roles.clone(), *limits);
                *permissions = Arc::new(Permissions { user, roles, limits, are_old: true });
            }
        }
        self
    }

    /// Rejects the certificates of these removed nodes.
    #[must_use]
    pub fn without(self, cluster: [u8; 16], removed: &[u64]) -> Self {
        Self { removed: removed.iter().map(|node| tls::name(cluster, Some(*node))).collect(), ..self }
    }

    /// The document; `None`: it is not known whether there is one.
    #[must_use]
    pub fn text(&self) -> Option<&[u8]> {
        self.text.as_deref()
    }

    /// See [`Document::epoch`]; 0 without a document that can be read.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Whether permissions are on, or may be: then no certificate but a node's is unrestricted.
    #[must_use]
    pub fn is_enforced(&self) -> bool {
        !matches!(self.rule, Rule::Open { .. })
    }

    /// Whether valid tokens may exist, so that clients without a certificate must be allowed to connect.
    #[must_use]
    pub fn may_know_tokens(&self) -> bool {
        match &self.rule {
            Rule::Open { tokens, .. } => !tokens.is_empty(),
            Rule::Closed { .. } => true,
            Rule::Enforced { by_name, .. } => by_name.keys().any(|name| tls::token_of_name(name).is_some()),
        }
    }

    /// Looks up the caller by lower-case certificate names or by token name. `names` is empty if the client presented
    /// no credentials and did not have to.
    ///
    /// # Errors
    /// The client has no access at all.
    pub fn caller(&self, names: &[String]) -> Result<Caller, Refusal> {
        if names.iter().any(|name| self.removed.contains(name)) {
            return Err(Refusal::Removed);
        }
        let is_token = names.iter().any(|name| tls::token_of_name(name).is_some());
        let user_in = |by_name: &BTreeMap<String, Arc<Permissions>>| {
            let permissions = names.iter().find_map(|name| by_name.get(name));
            let nobody = if is_token { Refusal::NoToken } else { Refusal::NoUser };
            permissions.map(|permissions| Caller::user(Arc::clone(permissions))).ok_or(nobody)
        };

        match &self.rule {
            Rule::Open { node, .. } | Rule::Closed { node, .. } | Rule::Enforced { node, .. }
                if names.contains(node) =>
            {
                Ok(Caller::UNBOUND)
            }
            Rule::Open { tokens, .. } if is_token => user_in(tokens),
            Rule::Open { removed_users, .. } if names.iter().any(|name| removed_users.contains(name)) => {
                Err(Refusal::NoUser)
            }
            Rule::Open { old, .. } => Ok(old.clone().map_or(Caller::UNBOUND, Caller::user)),
            Rule::Closed { reason, .. } => Err(Refusal::NotKnown(reason)),
            Rule::Enforced { by_name, .. } => user_in(by_name),
        }
    }
}

/// The identity names of a user's tokens.
fn tokens(user: &User) -> impl Iterator<Item = String> + '_ {
    user.tokens.values().map(|token| tls::name_of_token(&token.hash))
}

fn allowed(role: &AccessRole) -> Arc<Allowed> {
    let keys =
        role.keys.iter().map(|(prefix, permissions)| (prefix.as_bytes().into(), permissions.iter().copied().collect()));

    // A backup has every key, and takes the replication factor and the use of TLS from the status.
    let makes_backups = role.cluster.contains(&ClusterRight::Backup);
    let all = makes_backups.then(|| (Box::default(), vec![KeyRight::Read]));

    // Only the status shows when a change of the users holds on every node. Who may make one could grant this anyway.
    let needs_status = makes_backups || role.cluster.contains(&ClusterRight::Access);
    let cluster = role.cluster.iter().copied().chain(needs_status.then_some(ClusterRight::Status));
    Arc::new(Allowed { keys: keys.chain(all).collect(), cluster: cluster.collect() })
}

/// The permissions of each role, including [`ADMIN`].
fn roles(document: &Document) -> BTreeMap<&str, Arc<Allowed>> {
    let everything =
        AccessRole { keys: [(String::new(), KeyRight::ALL.into())].into(), cluster: ClusterRight::ALL.into() };
    let roles = document.roles.iter().map(|(name, role)| (name.as_str(), allowed(role)));
    roles.chain([(ADMIN, allowed(&everything))]).collect()
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::OperationRef;

    use super::*;
    use crate::document::KnownToken;

    const CLUSTER: [u8; 16] = [0xab; 16];

    fn document(enforced: bool) -> Document {
        let role = |prefix: &str, permissions: &[KeyRight]| AccessRole {
            keys: [(String::from(prefix), permissions.iter().copied().collect())].into(),
            cluster: [ClusterRight::Status].into(),
        };
        let user = |roles: &[&str], certificates: &[&str]| User {
            roles: roles.iter().copied().map(String::from).collect(),
            certificates: certificates.iter().copied().map(String::from).collect(),
            ..User::default()
        };
        Document {
            epoch: 4,
            enforced,
            users: [
                (String::from("ada"), user(&[ADMIN], &[])),
                (String::from("shop"), user(&["reads", "writes"], &["shop.example.com"])),
                (String::from("idle"), user(&["reads"], &[])),
                (String::from("gone"), user(&[], &["gone.example.com"])),
            ]
            .into(),
            roles: [
                (String::from("reads"), role("shop/", &[KeyRight::Read])),
                (String::from("writes"), role("shop/", &[KeyRight::Write])),
            ]
            .into(),
            ..Document::default()
        }
    }

    fn caller(access: &Access, names: &[&str]) -> Result<Option<String>, Refusal> {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        access.caller(&names).map(|caller| caller.name().map(String::from))
    }

    #[test]
    fn users_are_known_by_their_certificates() {
        let access = Access::read(document(true).encode().as_bytes(), CLUSTER);
        let node = tls::name(CLUSTER, None);
        let own = |name: &str| format!("user-{name}.{node}");
        assert_eq!(caller(&access, &["any.example", "shop.example.com"]), Ok(Some(String::from("shop"))));
        assert_eq!(caller(&access, &[&own("ada")]), Ok(Some(String::from("ada"))));
        assert_eq!(caller(&access, &[&tls::name(CLUSTER, Some(3)), &node]), Ok(None), "a node may do everything");
        let strangers = ["", &own("bob"), &tls::name([1; 16], None), "example.com"];
        assert_eq!(caller(&access, &[]), Err(Refusal::NoUser));
        for name in strangers {
            assert_eq!(caller(&access, &[name]), Err(Refusal::NoUser), "{name:?}");
        }
        assert!(access.is_enforced() && access.epoch() == 4);
    }

    #[test]
    fn a_token_is_its_user_whether_permissions_count_or_not() {
        let [hash, other] = ["a", "b"].map(|digit| digit.repeat(64));
        for enforced in [false, true] {
            let mut document = document(enforced);
            assert!(!Access::read(document.encode().as_bytes(), CLUSTER).may_know_tokens());
            let token = KnownToken { hash: hash.clone(), ends: 1 };
            document.users.get_mut("shop").unwrap().tokens.insert(String::from("laptop"), token);
            let access = Access::read(document.encode().as_bytes(), CLUSTER);
            assert!(access.may_know_tokens());
            assert_eq!(caller(&access, &[&tls::name_of_token(&hash)]), Ok(Some(String::from("shop"))));
            for access in [access.clone(), access.clone().of_old()] {
                let shop = access.caller(&[tls::name_of_token(&hash)]).unwrap();
                assert!(shop.check([OperationRef::Get { key: b"other" }]).is_err());
                assert!(shop.check_cluster(ClusterRight::Access).is_err());
            }
            assert_eq!(caller(&access, &[&tls::name_of_token(&other)]), Err(Refusal::NoToken));
        }
        assert_eq!(caller(&Access::default(), &[&tls::name_of_token(&hash)]), Err(Refusal::NoToken));
        assert!(Access::unknown(CLUSTER).may_know_tokens() && !Access::default().may_know_tokens());
    }

    #[test]
    fn a_removed_user_is_refused_whether_permissions_count_or_not() {
        let own = format!("user-gone.{}", tls::name(CLUSTER, None));
        for enforced in [false, true] {
            let access = Access::read(document(enforced).encode().as_bytes(), CLUSTER);
            for access in [access.clone(), access.of_old()] {
                assert_eq!(caller(&access, &[&own]), Err(Refusal::NoUser));
                assert_eq!(caller(&access, &["any.example", "gone.example.com"]), Err(Refusal::NoUser));
            }
        }
    }

    #[test]
    fn what_any_role_allows_is_allowed() {
        let access = Access::read(document(true).encode().as_bytes(), CLUSTER);
        let may = |certificate: &str, key: &[u8]| {
            let caller = access.caller(&[certificate.replace('*', &tls::name(CLUSTER, None))]).unwrap();
            caller.check([OperationRef::CompareAndSet { key, expected: None, value: b"" }]).is_ok()
        };
        assert!(may("shop.example.com", b"shop/1") && !may("shop.example.com", b"else"));
        assert!(may("user-ada.*", b"else") && !may("user-idle.*", b"shop/1"));
    }

    #[test]
    fn permissions_that_may_be_gone_do_not_count_for_keys() {
        let access = Access::read(document(true).encode().as_bytes(), CLUSTER);
        let names = [format!("user-ada.{}", tls::name(CLUSTER, None))];
        let get = || [OperationRef::Get { key: b"k" }];
        access.caller(&names).unwrap().check(get()).expect("an administrator");
        let caller = access.of_old().caller(&names).unwrap();
        assert!(caller.check(get()).unwrap_err().is_temporary() && caller.check_watch(b"").unwrap_err().is_temporary());
        caller.check_cluster(ClusterRight::Access).expect("he may have to repair the cluster");
        // Permissions may be enforced by now.
        let off = Access::read(document(false).encode().as_bytes(), CLUSTER).of_old();
        assert!(off.caller(&names).unwrap().check(get()).unwrap_err().is_temporary());
        let node = [tls::name(CLUSTER, None)];
        assert!(off.caller(&node).unwrap().check(get()).is_ok());
        assert!(Access::default().of_old().caller(&[]).unwrap().check(get()).is_ok(), "it never had users");
    }

    #[test]
    fn the_certificate_of_a_removed_node_counts_for_nothing() {
        let (all, own) = (tls::name(CLUSTER, None), |node| tls::name(CLUSTER, Some(node)));
        for access in [Access::default(), Access::read(document(true).encode().as_bytes(), CLUSTER)] {
            let access = access.without(CLUSTER, &[3, 4]);
            assert_eq!(caller(&access, &[&own(3), &all]), Err(Refusal::Removed));
            assert_eq!(caller(&access, &[&own(5), &all]), Ok(None));
        }
    }

    #[test]
    fn nobody_is_let_in_by_what_is_not_known() {
        let node = tls::name(CLUSTER, None);
        for access in [Access::unknown(CLUSTER), Access::read(b"{\"format\":9}", CLUSTER)] {
            assert!(matches!(caller(&access, &["shop.example.com"]), Err(Refusal::NotKnown(_))));
            assert_eq!(caller(&access, &[&node]), Ok(None));
        }
        for access in [Access::default(), Access::read(document(false).encode().as_bytes(), CLUSTER)] {
            assert_eq!((caller(&access, &[]), access.is_enforced()), (Ok(None), false));
        }
    }
}
