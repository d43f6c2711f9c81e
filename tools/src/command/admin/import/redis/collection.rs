//! Makes one value of ringraft out of the members of a hash, list, set or sorted set, as Redis sends them.

use anyhow::{Context, Result, ensure};
use ringraft_net::redis::collection::{Built, Kind};

/// `parts` are the items of the reply to `HGETALL`, `LRANGE`, `SMEMBERS` or `ZRANGE ... WITHSCORES`.
pub(super) fn encode(kind: Kind, parts: &[Vec<u8>]) -> Result<Vec<u8>> {
    let has_pairs = matches!(kind, Kind::Hash | Kind::Sorted);
    ensure!(!has_pairs || parts.len().is_multiple_of(2), "a {} has an odd number of parts", kind.name());

    let mut built = Built::new(kind);
    if kind == Kind::Sorted {
        // Redis sends the members in the order in which ringraft keeps them: by score, and then by their bytes.
        for [member, score] in parts.as_chunks().0 {
            built.push(member);
            built.push(&score_of(score).context("a sorted set has a score that is not a number")?.to_le_bytes());
        }
    } else {
        built.extend(parts.iter().map(Vec::as_slice));
    }
    Ok(built.value().to_vec())
}

fn score_of(text: &[u8]) -> Option<f64> {
    let score: f64 = str::from_utf8(text).ok()?.parse().ok()?;

    // The addition makes 0 of -0, which Redis orders as equal.
    (!score.is_nan()).then_some(score + 0.0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ringraft_net::redis::collection::Parts;

    use super::*;

    proptest! {
        #[test]
        fn a_score_keeps_its_value(score in any::<f64>().prop_filter("Redis has no NaN", |score| !score.is_nan())) {
            for text in [format!("{score}"), format!("{score:e}")] {
                let value = encode(Kind::Sorted, &[b"member".to_vec(), text.into_bytes()]).unwrap();
                let (member, stored) = Parts::of(&value).pairs().next().unwrap();
                prop_assert_eq!((member, f64::from_le_bytes(stored.try_into().unwrap())), (&b"member"[..], score));
            }
        }

        #[test]
        fn any_parts_are_kept_or_refused(parts in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..200), 0..6)) {
            let list = encode(Kind::List, &parts).unwrap();
            prop_assert_eq!(Vec::from_iter(Parts::of(&list)), parts.clone());
            prop_assert_eq!(encode(Kind::Hash, &parts).is_ok(), parts.len() % 2 == 0);
            if let Ok(sorted) = encode(Kind::Sorted, &parts) {
                prop_assert_eq!(Parts::of(&sorted).count(), parts.len());
            }
        }
    }

    #[test]
    fn infinite_scores_are_numbers() {
        let scores = ["inf", "-inf", "nan", ""].map(|text| score_of(text.as_bytes()));
        assert_eq!(scores, [Some(f64::INFINITY), Some(f64::NEG_INFINITY), None, None]);
    }
}
