#!/usr/bin/env bash
# Starts three nodes, writes 100 keys, kills the leader, waits for an election, reads the keys and writes more. Then it
# restarts the old leader, which catches up. Clients run throughout, and their history is checked.
#   tools/scripts/chaos_test.sh [ARGUMENTS of `ringraft chaos`]
# Environment: RINGRAFT (the binary; default: the release build of this tree).
set -euo pipefail
# shellcheck source=tools/scripts/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

exec "$RINGRAFT" chaos --scenario leader-kill-catchup "$@"
