#!/usr/bin/env bash
# Runs the property tests again and again, each round with a new seed. `cargo test` always uses the same one.
#   tools/scripts/explore.sh [ROUNDS [FIRST_SEED]]      default: 100 rounds, from a random seed
# A round has as many cases as `cargo test`. All rounds run; one that fails shows its smallest failing input.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
rounds=${1:-100} first=${2:-$SRANDOM}
[[ $rounds =~ ^[1-9][0-9]{0,8}$ && $first =~ ^(0|[1-9][0-9]{0,17})$ ]] ||
    { echo 'usage: tools/scripts/explore.sh [ROUNDS [FIRST_SEED]], both whole numbers' >&2; exit 2; }

# A test function with parameters is a property test.
mapfile -d '' tests < <(grep -rhzoP --include='*.rs' '#\[test\]\s*fn \K\w+(?=\(\s*\w)' bench engine net tools wal)
cargo test --workspace --tests --no-run --quiet

failed=0
for ((seed = first; seed < first + rounds; seed++)); do
    if said=$(PROPTEST_RNG_SEED=$seed PROPTEST_DISABLE_FAILURE_PERSISTENCE=1 RUST_BACKTRACE=0 \
        cargo test --workspace --tests --quiet --no-fail-fast -- "${tests[@]}" 2>&1); then
        echo "seed $seed: $(awk '/^test result/ { passed += $4 } END { print passed }' <<<"$said") tests passed"
    else
        sed -n '/^failures:/,/^test result/p; /^error/p' <<<"$said"
        echo "seed $seed FAILED; repeat it with: tools/scripts/explore.sh 1 $seed"
        failed=$((failed + 1))
    fi
done
echo "$failed of $rounds rounds failed"
[ "$failed" -eq 0 ]
