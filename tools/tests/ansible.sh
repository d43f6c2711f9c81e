#!/usr/bin/env bash
# Runs the playbooks over SSH against containers with systemd. The newest release prepares and runs a cluster. Under load, that
# is upgraded, gets a new setting and new certificates, grows, and has a node replaced. Then it changes its shards, and is restored.
#   tools/tests/ansible.sh PACKAGE
# The containers and their network exist only in namespaces of this script. Needs root, and ansible-playbook in PATH.
# The steps up to the renewal use the oldest ansible-core that the manual names, which needs Python 3.9 to 3.11.
set -euo pipefail
package=$(realpath "$1")
tools=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
mapfile -t cgroups < <(findmnt --noheadings --list --types cgroup,cgroup2 --output TARGET,FSTYPE,OPTIONS | awk '/cgroup2|name=systemd/ { print $1 }')

if [ -z "${DEBIAN_ROOT:-}" ]; then
    DEBIAN_ROOT=$("$tools/tests/debian_root.sh")
    RELEASE=$("$tools/tests/releases/build.sh")
    OLDEST=$(dirname "$DEBIAN_ROOT")/ansible-oldest
    if [ ! -x "$OLDEST/bin/ansible-playbook" ]; then
        "$(PATH=/usr/bin:$PATH command -v python3.11 || echo python3)" -m venv "$OLDEST"
        "$OLDEST/bin/pip" install --quiet ansible-core==2.14.18
    fi
    WORK=$(mktemp -d /var/tmp/ringraft-ansible-XXXXXX)
    export DEBIAN_ROOT RELEASE OLDEST WORK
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

play() { # play DIRECTORY PLAYBOOK ARGUMENT...
    echo "$SECONDS s: ansible-playbook $*"
    "$playbook" -u root -i "$1/inventory.yml" "unpacked/usr/share/ringraft/ansible/$2" "${@:3}" >play.log 2>&1 </dev/null
}

refused() { # refused REASON DIRECTORY PLAYBOOK ARGUMENT...
    if play "${@:2}" || ! grep -q "$1" play.log; then fail "the playbook was not refused with: $1"; fi
}

changes_nothing() { # changes_nothing DIRECTORY PLAYBOOK ARGUMENT...
    play "$@"
    ! grep 'changed=[1-9]' play.log || fail 'the playbook has changed something'
}

listed() { [ "$(on 1 'ringraft node list' | grep -c "$2")" = "$1" ] || fail "node list has not $1 times $2: $(ringraft node list)"; }

are_scraped() { [[ $(curl -s --noproxy '*' '127.0.0.1:9090/api/v1/query?query=sum(up)') == *"\"$1\"]"* ]]; }
scrapes() { # scrapes DIRECTORY NODES
    prometheus --config.file="$1/prometheus/prometheus.yml" --web.listen-address=127.0.0.1:9090 --storage.tsdb.path="samples-$1" 2>prometheus.log &
    eventually "Prometheus scrapes $2 nodes" are_scraped "$2"
    kill $!
}

load() {
    local -x RINGRAFT_CREDENTIALS=token/admin.json # no renewal replaces it while a run reads it
    until [ -e enough ]; do
        ringraft bench --endpoints "$RINGRAFT_ENDPOINTS" --verify --rate 200 --duration 10s --warmup 0s >bench.log 2>&1 || return
    done
}

trap '[ $? -eq 0 ] || { on 1 "journalctl -u ringraft" >journal.log || true; tail -n 30 machine-*/log journal.log play.log >&2; }' EXIT
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add between up type bridge
ip address add 10.0.0.100/24 dev between
ssh-keygen -q -t ed25519 -N '' -f key
dpkg-deb --raw-extract "$package" unpacked
cp -a unpacked released
install "$RELEASE" released/usr/bin/ringraft
# That build is not optimised, and needs larger stacks.
find released -name ringraft.service -type f -exec sed -i '/^\[Service]/a Environment=RUST_MIN_STACK=8388608' {} +
(cd released && md5sum usr/bin/ringraft >DEBIAN/md5sums)
sed -i 's/^Version: .*/Version: 0.0/' released/DEBIAN/control
dpkg-deb -Znone --build released released.deb >/dev/null
for machine in 1 2 3 4; do boot $machine; done
for machine in 1 2 3 4; do eventually "machine $machine takes SSH" on $machine true; done

"$RELEASE" cluster prepare --dir prod --cores 1 --data-dir /var/lib/ringraft-disk/data 10.0.0.{1,2,3} "${small[@]}" >/dev/null
export RINGRAFT_CREDENTIALS=prod/operator/admin.json
playbook=$OLDEST/bin/ansible-playbook
play prod deploy.yml --check -e ringraft_package=released.deb
on 1 '[ ! -e /usr/bin/ringraft ]' || fail '--check has installed the package'
echo 'log_levle = "info"' >>prod/node-3/node.toml
refused log_levle prod deploy.yml -e ringraft_package=released.deb
on 1 '[ ! -e /var/lib/ringraft-disk/data/identity.json ]' || fail 'a founder was created although another has failed its check'
sed -i /log_levle/d prod/node-3/node.toml
play prod deploy.yml -e ringraft_package=released.deb
[ "$(nproc)" = 1 ] || grep -q 'item=warn: ' play.log || fail 'the playbook does not show the warnings of doctor'
ringraft access user admin --role admin
ringraft access role monitor --cluster status
ringraft access user prometheus --role monitor
ringraft access on
ringraft access token admin --to token
ringraft put kept yes

load &
loading=$!
listed_by_release=$(ringraft node list)
[[ $listed_by_release == *" $("$RELEASE" -V | cut -d' ' -f2) "* ]] || fail "node list lacks the old version: $listed_by_release"
play prod restart.yml -e "ringraft_package=$package"
listed 3 " $(ringraft -V | cut -d' ' -f2) .* no"

echo 'stop_delay_ms = 100' | tee -a prod/node-*/node.toml >/dev/null
play prod deploy.yml --check
grep -q 'changed=1' play.log || fail '--check does not show the new setting'
listed 0 stop_delay_ms
play prod deploy.yml
grep -q 'restarts: stop_delay_ms' play.log || fail 'the playbook does not say that a setting waits'
listed 3 stop_delay_ms
play prod restart.yml
listed 0 stop_delay_ms

# 0.1.1 kept each certificate twice, and renewed only the operator's copy. Later releases have a link there.
cp -p prod/node-1/node-1.{pem,key} .
"$RELEASE" tls node --dir prod/operator --id 1 --renew
cp --remove-destination prod/node-1/node-1.{pem,key} prod/operator
mv node-1.{pem,key} prod/node-1
scp -q -i key "${ssh_options[@]}" prod/operator/node-1.{pem,key} root@10.0.0.1:/etc/ringraft
refused 'ringraft tls renew' prod deploy.yml
playbook=ansible-playbook
ringraft tls renew --dir prod/operator --days 100
ends=$(date -u -d "$(openssl x509 -noout -enddate -in prod/node-3/node-3.pem | cut -d= -f2)" +%F)
play prod deploy.yml
[ "$(ringraft tls status | grep -c "$ends")" = 3 ] || fail 'not every node has its new certificate'

printf 'all:\n  vars:\n    ansible_user: root\n' >>prod/inventory.yml
printf 'alerting:\n  alertmanagers: []\n' >>prod/prometheus/prometheus.yml
ringraft cluster prepare --dir prod --add 10.0.0.4=1 >/dev/null
play prod deploy.yml --check -e "ringraft_package=$package"
play prod deploy.yml -e "ringraft_package=$package"
[ "$(on 4 'echo /etc/ringraft/*.key')" = /etc/ringraft/node-4.key ] || fail 'node 4 has another key than its own'
on 4 'grep -q stop_delay_ms /etc/ringraft/node.toml' || fail 'node 4 lacks a setting of the others'

on 2 'systemctl stop ringraft && rm -r /var/lib/ringraft-disk/data'
rm prod/operator/node-2.created
refused 'Node 2 has no data' prod deploy.yml
on 2 'systemctl disable --quiet ringraft'
refused 'Node 2 has no data' prod deploy.yml
on 1 'journalctl -u ringraft -p warning | grep -q WARN' || fail 'the journal has no warning of the lost node'
ringraft cluster prepare --dir prod --replace 2 10.0.0.2 >/dev/null
play prod deploy.yml
listed 4 ' active '

changes_nothing prod deploy.yml -e "ringraft_package=$package"
touch enough
wait $loading || fail "an operation has failed: $(cat bench.log)"

scrapes prod 4

sed -i 's/^shards = 1/shards = 2/' prod/node-1/node.toml
refused 'would not start' prod restart.yml
on 1 'grep -qx "shards = 1" /etc/ringraft/node.toml' || fail 'the refused configuration was installed'
sed -i 's/^shards = 2/shards = 1/' prod/node-1/node.toml

sed -i 's/^shards = 1/shards = 2/' prod/node-*/node.toml
play prod shards.yml -e ringraft_shards=2
[ "$(ringraft status --json | grep -c '"shard": 1')" = 4 ] || fail 'not every node has a second shard'
on 1 'journalctl -u ringraft -p info..info | grep -q "has 2 shard"' || fail 'the journal does not have the change as news'
changes_nothing prod shards.yml -e ringraft_shards=2

ringraft backup --to today.backup
for machine in 1 2 3 4; do on $machine 'systemctl stop ringraft'; done
for machine in 1 2 3; do on $machine 'rm -r /var/lib/ringraft-disk/data'; done
ringraft cluster prepare --dir next --restore today.backup --authority prod/operator --cores 1 \
    --data-dir /var/lib/ringraft-disk/data 10.0.0.{1,2,3} "${small[@]}" >/dev/null
play next deploy.yml -e ringraft_versions_above=1000000000000
scrapes next 3
on 4 'systemctl start ringraft'
eventually 'the old node is refused' on 4 'journalctl -u ringraft | grep -q "another node or cluster"'
for credentials in prod/operator/admin.json token/admin.json; do
    [ "$(ringraft get kept --credentials $credentials)" = yes ] || fail "$credentials does not work on the restored cluster"
done
echo 'the playbooks have deployed, upgraded, reconfigured, renewed, added, replaced, resharded and restored, and no operation has failed'
