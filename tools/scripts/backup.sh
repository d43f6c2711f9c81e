#!/usr/bin/env bash
# Writes a backup into a directory, then removes the oldest ones.
#   tools/scripts/backup.sh DIRECTORY [KEEP]
# KEEP: the number of backups to keep (default 14). RINGRAFT_ENDPOINTS names the cluster, RINGRAFT_CREDENTIALS the file of a user with
# the right `--cluster backup`. RINGRAFT is the program, if it is not in PATH.
set -euo pipefail
directory=$1
keep=${2:-14}
[[ $keep =~ ^[1-9][0-9]*$ ]] || { echo "backup.sh: KEEP must be 1 or more, not $keep" >&2; exit 2; }

# Only one run at a time: the cleanup below would remove another run's unfinished backup.
exec 9>"$directory/.lock"
# Any other failure means that the file system has no locks.
flock --nonblock --conflict-exit-code 100 9 || (($? != 100)) || { echo "backup.sh: another backup is being written to $directory" >&2; exit 1; }
rm -f -- "$directory"/ringraft-*.backup.part
"${RINGRAFT:-ringraft}" backup --to "$directory/ringraft-$(date --utc +%Y%m%dT%H%M%S.%NZ).backup"

# The names sort by time. Nothing is removed unless a newer backup is complete.
backups=("$directory"/ringraft-*.backup)
for ((oldest = 0; oldest < ${#backups[@]} - keep; oldest++)); do
    rm -- "${backups[oldest]}"
done
