//! An application that uses the client builds nothing that only a node needs.

use std::collections::BTreeSet;
use std::process::Command;

/// Returns the packages that cargo builds for `package` alone.
fn built_for(package: &str) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--edges=normal,build", "--prefix=none", "--package", package])
        // This setting could add the features that other members of the workspace turn on.
        .env_remove("CARGO_RESOLVER_FEATURE_UNIFICATION")
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter_map(|line| line.split(' ').next())
        .map(String::from)
        .collect()
}

#[test]
fn the_client_needs_neither_glommio_nor_the_code_of_a_node() {
    let packages = built_for("ringraft-client");
    assert!(!packages.iter().any(|name| name.contains("glommio") || name.contains("uring")), "{packages:?}");
    let own: Vec<_> = packages.iter().filter(|name| name.starts_with("ringraft")).collect();
    assert_eq!(own, ["ringraft-client", "ringraft-net"]);
}
