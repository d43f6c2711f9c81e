#!/usr/bin/env bash
# Runs tools/deploy/docker-compose.yml with Docker, kills its leader, and takes it down and up again:
#   tools/tests/compose.sh BINARY    the image gets this binary in place of a build
#   tools/tests/compose.sh           the image is built with this machine's Rust and the crates that cargo has fetched
# It pulls nothing. Base images that Docker lacks get stand-ins from this machine, which are removed at the end.
# Grafana and Jaeger have none, and do not run. Needs root, and the ports of the compose file. COMPOSE is the command.
set -euo pipefail
binary=${1:+$(realpath "$1")}
cd "$(dirname "${BASH_SOURCE[0]}")/../deploy"
export COMPOSE_PROJECT_NAME=ringraft-test-$$
[ -n "${COMPOSE:-}" ] || if docker compose version >/dev/null 2>&1; then COMPOSE='docker compose'; else COMPOSE=docker-compose; fi
services=(node{1..5} prometheus)
made=()
work=$(mktemp -d /var/tmp/ringraft-compose-XXXXXX)

# shellcheck disable=SC2086 # it may be two words
compose() { $COMPOSE "$@"; }

finish() {
    [ $? -eq 0 ] || compose logs --tail 20 >&2
    compose down --volumes --timeout 5 >/dev/null 2>&1 || true
    [ ${#made[@]} -eq 0 ] || docker rmi --force "${made[@]}" >/dev/null
    rm -rf "$work"
}
trap finish EXIT

fail() {
    printf 'tools/tests/compose.sh: %s\n' "$*" >&2
    exit 1
}

eventually() { # eventually WHAT COMMAND...
    local deadline=$((SECONDS + 120))
    until "${@:2}" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "it never happened that $1"
        sleep 0.5
    done
}

is_missing() { ! docker image inspect "$1" >/dev/null 2>&1; }

# An image of the files in $work/NAME on top of Debian.
stand_in() { # stand_in IMAGE NAME INSTRUCTION
    printf 'FROM %s\nCOPY . /\n%s\n' "$debian" "$3" >"$work/$2/Dockerfile"
    docker build --quiet --tag "$1" "$work/$2" >"$work/log" 2>&1 || fail "$(cat "$work/log")"
    made=("$1" "${made[@]}")
}

make_rust() {
    local to=$work/rust
    mkdir -p "$to/usr/local/bin"
    if [ -n "$binary" ]; then
        cp "$binary" "$to/usr/local/bin/built"
        # The build context must not have brought a build directory along.
        # shellcheck disable=SC2016 # the stand-in expands it
        printf '#!/bin/sh -e\n[ "$(ls target)" = dist ]\ninstall /usr/local/bin/built target/dist/ringraft\n' >"$to/usr/local/bin/cargo"
        printf '#!/bin/sh\n' >"$to/usr/local/bin/rustc"
        chmod 755 "$to/usr/local/bin/"{cargo,rustc}
    else
        cp -a "$(rustc --print sysroot)"/{bin,lib} "$to/usr/local"
        mkdir -p "$to/root/.cargo" "$to/debs"
        cp -a "${CARGO_HOME:-$HOME/.cargo}/registry" "$to/root/.cargo"
        cp -a "$(../tests/debian_root.sh)" "$work/compiler"
        chroot "$work/compiler" sh -c 'apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev' >/dev/null
        cp -a "$work/compiler/usr" "$work/compiler/etc" "$to"
    fi
    stand_in "$rust" rust 'ENV CARGO_NET_OFFLINE=true'
}

make_images() {
    rust=$(sed -n 's/^FROM \(rust:[^ ]*\).*/\1/p' Dockerfile)
    debian=$(sed -n 's/^FROM \(debian:[^ ]*\).*/\1/p' Dockerfile)
    prometheus=$(sed -n 's/.*image: \(prom\/.*\)/\1/p' docker-compose.yml)
    is_missing ringraft || fail 'the test would replace your image ringraft: remove or rename it'
    if is_missing "$debian"; then
        root=$(../tests/debian_root.sh)
        tar -C "$root" -c . | docker import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' - "$debian" >/dev/null
        made=("$debian")
    fi
    ! is_missing "$rust" || make_rust
    if is_missing "$prometheus"; then
        install -D -t "$work/prometheus/usr/local/bin" "$(command -v prometheus)"
        stand_in "$prometheus" prometheus 'ENTRYPOINT ["prometheus"]'
    fi
    made=(ringraft "${made[@]}")
}

ask() { curl --silent --show-error --fail --noproxy '*' --max-time 10 "$@"; }
container() { compose ps --quiet "node$1"; }
is_healthy() { [ "$(docker inspect --format '{{.State.Health.Status}}' "$(container "$1")")" = healthy ]; }
are_scraped() { [[ $(ask '127.0.0.1:9090/api/v1/query?query=sum(up)') == *'"5"]'* ]]; }
put() { ask -X PUT "127.0.0.1:808$1/kv/$2" -d "{\"value\": \"$3\"}" >/dev/null; }
expect() { [ "$(ask "127.0.0.1:808$1/kv/$2")" = "$3" ] || fail "node $1 does not have $2 = $3"; }

put_by_grpc() { # put_by_grpc NODE, a kv.v1.PutRequest of g = NODE
    printf '\0\0\0\0\6\n\1g\022\1%s' "$1" |
        ask --http2-prior-knowledge -H 'content-type: application/grpc' --data-binary @- -o /dev/null "127.0.0.1:808$1/kv.v1.KVService/Put"
}

up() {
    compose up --detach "$@" "${services[@]}" >"$work/log" 2>&1 || fail "$(tail -30 "$work/log")"
    for node in {1..5}; do eventually "node $node is healthy" is_healthy "$node"; done
    eventually 'Prometheus scrapes five nodes' are_scraped
}

make_images
up --build
for node in {1..5}; do
    put "$node" "key$node" "$node"
    expect $((node % 5 + 1)) "key$node" "$node"
    put_by_grpc "$node"
    expect $((node % 5 + 1)) g "$node"
done
docker cp "$(container 1):/usr/local/bin/ringraft" "$work"
from_host() { "$work/ringraft" "${@:2}" --endpoints "127.0.0.1:710$1"; }
for node in {1..5}; do
    from_host "$node" put native "$node" >/dev/null
    [ "$(redis-cli -c -p "710$node" get native)" = "$node" ] || fail "redis-cli does not work at node $node"
done
[[ $(from_host 1 dashboard --once || echo SILENT) != *SILENT* ]] || fail 'the dashboard misses a node'
from_host 2 bench --rate 200 --duration 1s --warmup 0s >/dev/null || fail 'bench does not work from the host'
docker exec "$(container 3)" ringraft status >/dev/null || fail 'status does not find the node of its container'
process=$(docker exec "$(container 1)" cat /proc/1/status)
[[ $process == *$'Uid:\t7100\t'* && $process == *$'Seccomp:\t2'* ]] || fail "the node runs as root or unconfined: $process"
! docker exec "$(container 1)" unshare --user true 2>/dev/null || fail 'the profile allows new namespaces'
! docker exec --env RINGRAFT_HTTP_ADDRESS=:8 "$(container 1)" bash /usr/local/bin/health.sh 2>/dev/null || fail 'the health check cannot fail'
inside() { docker exec "$(container 1)" "$@"; }
for family in 38 40; do # AF_ALG, AF_VSOCK
    [ "$(inside perl -e "socket(S, $family, 5, 0); print \$! + 0")" = 1 ] || fail "the profile allows sockets of family $family"
done
[ -z "$(inside timeout 5 true 2>&1)" ] || fail 'the profile refuses timers'
inside grep -q 'Mozilla Public License' /usr/share/doc/ringraft/THIRD-PARTY.txt || fail 'the image has no notices'
bench=(bench --rate 200 --duration 1s --warmup 0s)
said=$(inside ringraft "${bench[@]}") || fail 'bench does not run beside a node'
[[ $said != *fallback* ]] || fail "the profile refuses io_uring: $said"
sed 's/"io_uring_setup"/"io_uring_enter"/' seccomp.json >"$work/refusing.json"
said=$(docker run --rm --network none --security-opt "seccomp=$work/refusing.json" ringraft "${bench[@]}") || fail 'bench needs io_uring'
[[ $said == *fallback* ]] || fail "bench does not name the fallback: $said"

leader=$(ask 127.0.0.1:8081/cluster/status | sed 's/.*"leader": *\([0-9]\).*/\1/')
docker kill "$(container "$leader")" >/dev/null
eventually 'the others serve' put $((leader % 5 + 1)) killed "$leader"
compose down >/dev/null 2>&1
volume=(--rm --network none --volume "${COMPOSE_PROJECT_NAME}_node1:/data")
docker run "${volume[@]}" --user 0 --entrypoint chown ringraft -R 0:0 /data # as an image that ran as root leaves it
said=$(compose run --rm --no-deps -T node1 2>&1) && fail 'a node has opened the files of root'
[[ $said == *'chown -R 7100:7100'* ]] || fail "the error names no remedy: $said"
up
for node in {1..5}; do
    expect "$node" "key$node" "$node"
    expect "$node" killed "$leader"
done
echo 'five nodes have served the host, were scraped, and have survived a killed leader and down and up'
