//! Says which groups can hold the keys of a range or of a prefix, so that no other group is asked for them.
//!
//! The hash spreads neighbouring keys over all groups. But the first `{` of a key and the first `}` after it decide its
//! group, whatever follows. So all keys that begin with `{user:7}` are in one group, even if the cluster has 168.
//!
//! | the keys that begin with | are in | because |
//! |---|---|---|
//! | `{user:7}/`, `a}b{c}` | one group | the tag is whole |
//! | `user:7/`, `{user:7` | any group | a tag may begin or end in the rest of the key |
//! | `{}{user:7}` | any group | the first tag is empty, so the whole key is hashed |
//!
//! Invariant: every key of the range is in one of the named groups. Only the bounds decide, so a cursor needs no
//! knowledge of groups.

use std::ops::Range;

use crate::keys::prefix_end;
use crate::slots::{group_of_key, tag_position};

/// The groups that can hold a key from `start` up to, but not including, `end`. An empty `end` means no end.
#[must_use]
pub fn groups_of_range(start: &[u8], end: &[u8], groups: u32) -> Range<u32> {
    let is_one_key = end.strip_suffix(&[0]) == Some(start);

    // A client that has not reached its cluster yet knows no groups.
    if groups > 0 && (is_one_key || stays_within_tag(start, end)) {
        let group = group_of_key(start, groups);
        return group..group + 1;
    }
    0..groups
}

/// The groups that can hold a key that begins with `prefix`.
#[must_use]
pub fn groups_of_prefix(prefix: &[u8], groups: u32) -> Range<u32> {
    groups_of_range(prefix, &prefix_end(prefix), groups)
}

/// Whether all keys of the range begin as `start` does, up to the end of its tag.
///
/// Equal tags in both bounds would not be enough: `b` is between `a{t}` and `c{t}`.
fn stays_within_tag(start: &[u8], end: &[u8]) -> bool {
    let Some(tag) = tag_position(start) else { return false };
    let with_closing_brace = &start[..=tag.end];
    !end.is_empty() && end <= &prefix_end(with_closing_brace)[..]
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::keys::key_behind;

    const GROUPS: u32 = 168;

    fn only_group_of(key: &str) -> Range<u32> {
        let group = group_of_key(key.as_bytes(), GROUPS);
        group..group + 1
    }

    #[test]
    fn only_a_whole_first_tag_puts_a_prefix_into_one_group() {
        for (prefix, tag) in [("{user:7}/", "user:7"), ("{t}", "t"), ("a}b{c}", "c"), ("{{a}}", "{a"), ("{a}{b}", "a")]
        {
            assert_eq!(groups_of_prefix(prefix.as_bytes(), GROUPS), only_group_of(tag), "{prefix}");
        }
        assert_eq!(groups_of_prefix(b"{t}\xff\xff", GROUPS), only_group_of("t"));

        for prefix in ["", "user:7/", "{user:7", "}{", "{}", "{}{user:7}"] {
            assert_eq!(groups_of_prefix(prefix.as_bytes(), GROUPS), 0..GROUPS, "{prefix}");
        }
        assert_eq!(groups_of_prefix(b"{t}", 0), 0..0);
    }

    #[test]
    fn a_range_is_in_one_group_if_it_never_leaves_its_tag() {
        let of = |start: &str, end: &str| groups_of_range(start.as_bytes(), end.as_bytes(), GROUPS);
        assert_eq!(of("{t}a", "{t}m"), only_group_of("t"));
        assert_eq!(of("{t}a\0", "{t~"), only_group_of("t"), "the second page of a prefix");
        assert_eq!(of("key", "key\0"), only_group_of("key"));

        for (start, end) in [("{t}a", ""), ("{t}a", "{t~\0"), ("{t", "{t}m"), ("a{t}", "c{t}"), ("{t}", "{u}")] {
            assert_eq!(of(start, end), 0..GROUPS, "{start} to {end}");
        }
    }

    /// Few different bytes, so that braces meet in every order. `|` and `~` are the neighbours of `}`.
    fn text(length_max: usize) -> impl Strategy<Value = Vec<u8>> {
        prop::collection::vec(prop::sample::select(&b"{{{}}}ab|~\0\xff"[..]), 0..=length_max)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20_000))]

        #[test]
        fn every_key_with_the_prefix_is_in_a_named_group(prefix in text(6), rest in text(4), groups in 1..=16_384_u32) {
            let key = [&prefix[..], &rest].concat();
            prop_assert!(groups_of_prefix(&prefix, groups).contains(&group_of_key(&key, groups)));
        }

        #[test]
        fn every_key_of_the_range_is_in_a_named_group(
            common in text(4), rests in [text(3), text(3), text(3)], groups in 1..=16_384_u32,
        ) {
            let mut keys = rests.map(|rest| [&common[..], &rest].concat());
            keys.sort();
            let [start, key, last] = keys;

            for end in [key_behind(&last), prefix_end(&last), Vec::new()] {
                prop_assert!(groups_of_range(&start, &end, groups).contains(&group_of_key(&key, groups)));
            }
        }
    }
}
