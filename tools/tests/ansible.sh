#!/usr/bin/env bash
# Runs the playbooks over SSH against containers with systemd: deploy, upgrade, add, replace, change the shards, and restore.
#   tools/tests/ansible.sh PACKAGE
# The containers and their network exist only in namespaces of this script. Needs root, and ansible-playbook in PATH.
set -euo pipefail
package=$(realpath "$1")
tools=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
mapfile -t cgroups < <(findmnt --noheadings --list --types cgroup,cgroup2 --output TARGET,FSTYPE,OPTIONS | awk '/cgroup2|name=systemd/ { print $1 }')

if [ -z "${DEBIAN_ROOT:-}" ]; then
    DEBIAN_ROOT=$("$tools/tests/debian_root.sh")
    WORK=$(mktemp -d /var/tmp/ringraft-ansible-XXXXXX)
    export DEBIAN_ROOT WORK
    trap 'rm -rf "$WORK"; find "${cgroups[@]}" -depth -type d -path "*/ringraft-test-${WORK##*-}-*" -delete' EXIT
    setpriv --pdeathsig KILL unshare --net --mount --pid --kill-child --mount-proc bash "$0" "$package"
    exit
fi

cd "$WORK"
export ANSIBLE_PIPELINING=1 ANSIBLE_PRIVATE_KEY_FILE=$WORK/key ANSIBLE_HOME=$WORK/ansible ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3
ssh_options=(-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR)
export ANSIBLE_SSH_COMMON_ARGS=${ssh_options[*]} PATH=$WORK/unpacked/usr/bin:$PATH LC_ALL=C.UTF-8
export RINGRAFT_ENDPOINTS=10.0.0.1:7100,10.0.0.2:7100,10.0.0.3:7100
small=(-- --segment-bytes 32MiB --segment-pool 1)

fail() {
    printf 'tools/tests/ansible.sh: %s\n' "$*" >&2
    exit 1
}

eventually() { # eventually WHAT COMMAND...
    local deadline=$((SECONDS + 120))
    until "${@:2}" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "it never happened that $1"
        sleep 0.5
    done
}

on() { ssh -n -i key "${ssh_options[@]}" "root@10.0.0.$1" "$2"; }

boot() { # boot NUMBER
    mkdir -p "machine-$1"/{root,upper,work,disk}
    mount -t overlay overlay -o "lowerdir=$DEBIAN_ROOT,upperdir=machine-$1/upper,workdir=machine-$1/work" "machine-$1/root"
    install -D -m 600 key.pub "machine-$1/root/root/.ssh/authorized_keys"
    ip netns add "machine-$1"
    ip link add "to-$1" up master between type veth peer name eth0 netns "machine-$1"
    ip -n "machine-$1" address add "10.0.0.$1/24" dev eth0
    ip -n "machine-$1" link set eth0 up
    ip -n "machine-$1" link set lo up
    # Each systemd needs a cgroup of its own.
    mkdir "${cgroups[@]/%//ringraft-test-${WORK##*-}-$1}"
    (
        for cgroup in "${cgroups[@]}"; do echo 0 >"$cgroup/ringraft-test-${WORK##*-}-$1/cgroup.procs"; done
        exec systemd-nspawn --boot --register=no --keep-unit --console=passive --resolv-conf=off --directory "machine-$1/root" \
            --machine "machine-$1" --network-namespace-path "/run/netns/machine-$1" --bind "$WORK/machine-$1/disk:/var/lib/ringraft-disk"
    ) >"machine-$1/log" 2>&1 &
}

play() { # play FOLDER PLAYBOOK ARGUMENT...
    echo "$SECONDS s: ansible-playbook $*"
    ansible-playbook -u root -i "$1/inventory.yml" "unpacked/usr/share/ringraft/ansible/$2" "${@:3}" >play.log 2>&1 </dev/null
}

refused() { # refused REASON FOLDER PLAYBOOK ARGUMENT...
    if play "${@:2}" || ! grep -q "$1" play.log; then fail "the playbook was not refused with: $1"; fi
}

load() {
    until [ -e enough ]; do
        ringraft bench --endpoints "$RINGRAFT_ENDPOINTS" --verify --rate 200 --duration 10s --warmup 0s >bench.log 2>&1 || return
    done
}

trap '[ $? -eq 0 ] || tail -n 30 machine-*/log play.log >&2' EXIT
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add between up type bridge
ip address add 10.0.0.100/24 dev between
ssh-keygen -q -t ed25519 -N '' -f key
dpkg-deb --raw-extract "$package" unpacked
sed -i 's/^Version: .*/Version: 999/' unpacked/DEBIAN/control
dpkg-deb -Znone --build unpacked next.deb >/dev/null
for machine in 1 2 3 4; do boot $machine; done
for machine in 1 2 3 4; do eventually "machine $machine takes SSH" on $machine true; done

ringraft cluster prepare --dir prod --cores 1 --data-dir /var/lib/ringraft-disk/data 10.0.0.{1,2,3} "${small[@]}" >/dev/null
export RINGRAFT_CREDENTIALS=prod/operator/admin.json
play prod deploy.yml -e "ringraft_package=$package"
ringraft access user admin --role admin
ringraft access role monitor --cluster status
ringraft access user prometheus --role monitor
ringraft access on
ringraft access token admin --to token
ringraft put kept yes

load &
loading=$!
play prod deploy.yml -e "ringraft_package=$package"
! grep 'changed=[1-9]' play.log || fail 'the second run has changed something'
play prod restart.yml -e ringraft_package=next.deb
[ "$(on 3 "dpkg-query -Wf '\${Version}' ringraft")" = 999 ] || fail 'node 3 is not upgraded'
on 3 'journalctl -u ringraft | grep -q stopped' || fail 'node 3 was not restarted'
ringraft cluster prepare --dir prod --add 10.0.0.4=1 >/dev/null
play prod deploy.yml -e ringraft_package=next.deb
[ "$(on 4 'echo /etc/ringraft/*.key')" = /etc/ringraft/node-4.key ] || fail 'node 4 has another key than its own'
touch enough
wait $loading || fail "an operation has failed: $(cat bench.log)"

prometheus --config.file=prod/prometheus/prometheus.yml --web.listen-address=127.0.0.1:9090 --storage.tsdb.path=samples 2>prometheus.log &
are_scraped() { [[ $(curl -s --noproxy '*' '127.0.0.1:9090/api/v1/query?query=sum(up)') == *'"4"]'* ]]; }
eventually 'Prometheus scrapes four nodes' are_scraped
kill $!

sed -i 's/^shards = 1/shards = 2/' prod/node-1/node.toml
refused 'would not start' prod restart.yml
on 1 'grep -qx "shards = 1" /etc/ringraft/node.toml' || fail 'the refused configuration was installed'
sed -i 's/^shards = 2/shards = 1/' prod/node-1/node.toml

on 2 'systemctl stop ringraft && rm -r /var/lib/ringraft-disk/data'
rm prod/operator/node-2.created
refused 'Node 2 has no data' prod deploy.yml
on 2 'systemctl disable --quiet ringraft'
refused 'Node 2 has no data' prod deploy.yml
on 1 'journalctl -u ringraft -p warning | grep -q WARN' || fail 'the journal has no warning of the lost node'
sed -i '/^    node-2:/d' prod/inventory.yml
ringraft cluster prepare --dir prod --add 10.0.0.2=1 >/dev/null
play prod deploy.yml -e ringraft_replaces=2

sed -i 's/^shards = 1/shards = 2/' prod/node-*/node.toml
play prod shards.yml -e ringraft_shards=2
[ "$(ringraft status --json | grep -c '"shard": 1')" = 4 ] || fail 'not every node has a second shard'
play prod shards.yml -e ringraft_shards=2
! grep 'changed=[1-9]' play.log || fail 'the second run has changed something'

ringraft backup --to today.backup
for machine in 1 2 3 4; do on $machine 'systemctl stop ringraft'; done
for machine in 1 2 3; do on $machine 'rm -r /var/lib/ringraft-disk/data'; done
ringraft cluster prepare --dir next --restore today.backup --authority prod/operator --cores 1 \
    --data-dir /var/lib/ringraft-disk/data 10.0.0.{1,2,3} "${small[@]}" >/dev/null
play next deploy.yml
on 4 'systemctl start ringraft'
eventually 'the old node is refused' on 4 'journalctl -u ringraft | grep -q "another node or cluster"'
for credentials in prod/operator/admin.json token/admin.json; do
    [ "$(ringraft get kept --credentials $credentials)" = yes ] || fail "$credentials does not work on the restored cluster"
done
echo 'the playbooks have deployed, upgraded, added, replaced, resharded and restored, and no operation has failed'
