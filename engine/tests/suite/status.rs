//! The JSON of a shard's status.

use serde_json::Value;

use crate::cluster::{Cluster, settings_of};

/// Asserts that `whole` has every key of `part`, at any depth, with the same value.
fn assert_contains(whole: &Value, part: &Value, path: &str) {
    match part {
        Value::Object(fields) => {
            for (key, value) in fields {
                let path = format!("{path}.{key}");
                assert_contains(whole.get(key).unwrap_or_else(|| panic!("{path} is missing")), value, &path);
            }
        }
        Value::Array(items) => {
            assert_eq!(whole.as_array().map(Vec::len), Some(items.len()), "{path}");
            for (position, item) in items.iter().enumerate() {
                assert_contains(&whole[position], item, &format!("{path}[{position}]"));
            }
        }
        _ => assert_eq!(whole, part, "{path}"),
    }
}

#[test]
fn the_json_has_every_value_of_the_frozen_status() {
    let mut cluster = Cluster::of((1..=4).map(|node| settings_of(node, 4, 4)));
    cluster.leader(0);
    cluster.tick(100);

    for node in &cluster.nodes {
        let frozen = serde_json::to_value(node.shard.status()).unwrap();
        let json: Value = serde_json::from_str(&node.shard.status_json()).unwrap();
        assert_contains(&json, &frozen, "status");
    }
}
