//! Names the shared settings in which two nodes differ.
//!
//! A `Hello` has only their digest. So the node that refuses it lists its own values, and the dialer compares them.

use std::fmt::Write as _;

const BEFORE_VALUES: &str = ". The refusing node has ";

/// Adds the own values to a refusal.
pub(crate) fn append(refusal: &mut String, own: &[(String, String)]) {
    if !own.is_empty() {
        let values: Vec<String> = own.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let _ = write!(refusal, "{BEFORE_VALUES}{}", values.join(" "));
    }
}

/// The message that a dialer reports after a refusal: the settings that differ, or the unchanged refusal if it reveals
/// no difference.
#[must_use]
pub fn with_differences(refusal: String, own: &[(String, String)]) -> String {
    let theirs = refusal.split_once(BEFORE_VALUES).map_or("", |(_, values)| values);
    let differences = theirs.split(' ').filter_map(|pair| {
        let (key, there) = pair.split_once('=')?;
        let (_, here) = own.iter().find(|(own, here)| own == key && here != there)?;
        let key = if key == "nodes" { "the ids in peers" } else { key };
        Some(format!("{key} = {here} here, but {there} there"))
    });
    let differences = differences.collect::<Vec<_>>().join("; ");
    if differences.is_empty() { refusal } else { format!("settings that all nodes must share differ: {differences}") }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn values(groups: u32, shards: u16) -> Vec<(String, String)> {
        let values = [("groups", groups.to_string()), ("shards", shards.to_string()), ("nodes", "1,2".to_owned())];
        values.map(|(key, value)| (key.to_owned(), value)).into()
    }

    #[test]
    fn only_what_differs_is_named() {
        let mut refusal = String::from("digests differ");
        append(&mut refusal, &values(6, 1));
        assert!(with_differences(refusal.clone(), &values(6, 2)).ends_with("differ: shards = 2 here, but 1 there"));
        assert_eq!(with_differences(refusal.clone(), &values(6, 1)), refusal);
    }

    proptest! {
        #[test]
        fn a_refusal_without_known_values_stays(text in ".*", rest in "[a-f= ,]*") {
            let refusal = format!("{text}{BEFORE_VALUES}{rest}");
            prop_assert_eq!(with_differences(refusal.clone(), &values(6, 1)), refusal);
        }
    }
}
