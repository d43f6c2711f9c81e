#!/usr/bin/env bash
# Builds the binary of the package and the image, and prints its path: tools/scripts/optimize.sh
# It compiles ringraft twice. The first binary counts its branches under load on loopback, and the second is optimised for them.
# That needs the llvm-profdata of rustc's LLVM: `rustup component add llvm-tools`, or a package such as Debian's llvm-22.
# Without it, the script says so and compiles once, with link-time optimisation alone.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
host=$(rustc -vV | sed -n 's/^host: //p')
llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
output=$(realpath -m "${CARGO_TARGET_DIR:-target}/dist")
binary=$output/ringraft
counts=$output/counts
unset "${!RINGRAFT_@}" "${!APP_@}" # settings of a node would change the loads

# The flag reaches only the crates of this workspace, so the others are compiled once. Cargo does not see that it has changed.
build() { # build FLAG
    # shellcheck disable=SC2016 # the wrapper expands them
    printf '#!/bin/sh\nexec "$@" ${FLAG:+"$FLAG"}\n' | install -D /dev/stdin "$output/wrapper"
    cargo clean --profile dist --workspace --locked --quiet
    FLAG=$1 RUSTC_WORKSPACE_WRAPPER=$output/wrapper LLVM_PROFILE_FILE=/dev/null cargo build --profile dist --locked --quiet
}

# What no load runs is optimised for size, so these cover each protocol, TLS, snapshots and both ways to wait.
# Where io_uring is refused, as in `docker build`, all run on the fallback, which shares all but the waiting.
train() {
    local load mix='--groups 6 --read-percent 50 --keys 20000 --closed --clients 256'
    for load in '' '--groups 6 --closed --clients 1' '--groups 6 --closed --clients 1024 --keys 200000' "$mix" \
        "$mix --connections 256" "$mix --protocol redis" "$mix --protocol http" "$mix --protocol grpc" "$mix --secure" \
        "$mix -- --io-backend epoll" '--groups 64 --closed --clients 256' '--closed --clients 64 --keys 2000 --value-size 16384'; do
        # shellcheck disable=SC2086 # a load is several words
        LLVM_PROFILE_FILE=$counts/%m.profraw TMPDIR=$counts "$binary" bench --warmup 0s --duration 2s --timeout 30s $load >"$counts/log" 2>&1 ||
            { cat "$counts/log" >&2; echo "optimize.sh: this load has failed: ringraft bench $load" >&2; return 1; }
    done
}

describe() { rustc -vV; echo "${RUSTFLAGS:-}"; sha256sum <"$binary"; }

# `built` describes the last build that had a profile, and is as old as its start.
if [ -x "$binary" ] && describe | cmp --silent - "$output/built" &&
    [ -z "$(find .cargo Cargo.* bench engine net tools wal -name target -prune -o -type f -newer "$output/built" -print -quit)" ]; then
    echo "$binary"
    exit
fi
rm -rf "$counts" "$output/built"
install -D /dev/null "$counts/began"
if merge=$(command -v "$(rustc --print sysroot)/lib/rustlib/$host/bin/llvm-profdata" || command -v "llvm-profdata-$llvm"); then
    build -Cprofile-generate
    train
    "$merge" merge --output "$counts/merged.profdata" "$counts"/*.profraw
    build "-Cprofile-use=$counts/merged.profdata"
    describe >"$output/built"
    touch --reference "$counts/began" "$output/built"
else
    echo "optimize.sh: without llvm-profdata $llvm there is no profile-guided optimisation" >&2
    RUSTC_WORKSPACE_WRAPPER='' cargo build --profile dist --locked --quiet
fi
echo "$binary"
