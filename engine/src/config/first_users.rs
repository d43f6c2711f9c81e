//! The value of the setting `first_users`, such as `ada=admin,prometheus=monitor`.

use std::collections::BTreeMap;

use ringraft_access::{ADMIN, Document, MONITOR};

use super::values::SettingText;

/// The value with which a secured cluster begins with permissions off.
const NONE: &str = "none";

/// The users with which a cluster begins, and the role of each: no users for `none`, and `None` if the setting is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FirstUsers(Option<BTreeMap<String, String>>);

impl FirstUsers {
    /// The document that the cluster stores first, if there are users.
    #[must_use]
    pub fn document(&self) -> Option<Document> {
        self.0.as_ref().filter(|roles| !roles.is_empty()).map(Document::first)
    }

    /// Whether the operator has named the users, or has said that there are none.
    pub(crate) fn are_chosen(&self) -> bool {
        self.0.is_some()
    }
}

impl SettingText for FirstUsers {
    fn read(text: &str) -> Result<Self, String> {
        let mut roles = BTreeMap::new();
        if text.trim().eq_ignore_ascii_case(NONE) {
            return Ok(Self(Some(roles)));
        }

        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let (name, role) = part.split_once('=').ok_or_else(|| format!("`{part}` is not name=role"))?;
            if ![ADMIN, MONITOR].contains(&role) {
                return Err(format!("invalid role `{role}`: expected {ADMIN} or {MONITOR}"));
            }
            if roles.insert(name.to_owned(), role.to_owned()).is_some() {
                return Err(format!("{name} is named twice"));
            }
        }

        if roles.is_empty() {
            return Ok(Self(None));
        }
        if !roles.values().any(|role| role == ADMIN) {
            return Err(format!("no user has the role {ADMIN}, so none could create other users"));
        }
        Document::first(&roles).check().map_err(|error| error.to_string())?;
        Ok(Self(Some(roles)))
    }

    fn show(&self) -> String {
        let Some(roles) = &self.0 else { return String::new() };
        if roles.is_empty() {
            return String::from(NONE);
        }

        let parts: Vec<String> = roles.iter().map(|(name, role)| format!("{name}={role}")).collect();
        parts.join(",")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_users_are_valid_and_one_is_an_administrator() {
        let users = FirstUsers::read("prometheus=monitor, ada=admin").unwrap();
        assert_eq!(users.show(), "ada=admin,prometheus=monitor");
        assert!(users.document().is_some_and(|document| document.enforced));
        for (text, are_chosen) in [("", false), ("none", true)] {
            let users = FirstUsers::read(text).unwrap();
            assert_eq!((users.document(), users.are_chosen(), users.show().as_str()), (None, are_chosen, text));
        }

        for (text, problem) in [
            ("ada", "is not name=role"),
            ("ada=shop", "invalid role"),
            ("ada=admin,ada=monitor", "named twice"),
            ("prometheus=monitor", "no user has the role admin"),
            ("Ada=admin", "cannot name a user"),
        ] {
            assert!(FirstUsers::read(text).unwrap_err().contains(problem), "{text}");
        }
    }
}
