#!/usr/bin/env bash
# Prints this tree's dev profile, without the lines for its own crates.
# Another workspace that is built with it reuses the dependencies that this tree has compiled.
set -euo pipefail
awk '/^\[/ { is_dev = /^\[profile\.dev[].]/ } is_dev && !/^(#|ringraft-)/' "$(dirname "${BASH_SOURCE[0]}")/../../../Cargo.toml"
