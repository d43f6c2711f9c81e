#!/usr/bin/env bash
# Builds the Debian package and prints its path: tools/scripts/package.sh
# It packs the binary that RINGRAFT names, else that of optimize.sh. Needs dpkg-dev.
# DEBFULLNAME and DEBEMAIL name its maintainer.
set -euo pipefail
binary=${RINGRAFT:-$("$(dirname "${BASH_SOURCE[0]}")/optimize.sh")}
binary=$(realpath "$(command -v "$binary")")
tools=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
output=$(realpath -m "${CARGO_TARGET_DIR:-$tools/../target}/debian")

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$output" "$work"/{debian,root}
cd "$work/root"

# Not stripped: `ringraft profile` and perf need the symbols to name the functions of a node in production.
install -D "$binary" usr/bin/ringraft
install -D -t usr/lib/ringraft "$tools/scripts/backup.sh"
install -D -t DEBIAN "$tools"/deploy/debian/{postinst,postrm}
install -D -m 644 -t etc/ringraft "$tools/deploy/node.toml"
install -D -m 644 -t usr/lib/systemd/system "$tools"/deploy/*.{service,timer}
install -D -m 644 -t usr/share/doc/ringraft "$tools"/docs/*.{md,png,svg} "$tools/deploy/notices/THIRD-PARTY.txt"
install -D -m 644 -t usr/share/doc/ringraft/examples "$tools/deploy/profiling.conf"
install -D -m 644 -t usr/share/doc/ringraft/examples/recipes "$tools"/recipes/*.py
install -D -m 644 -t usr/share/ringraft "$tools"/deploy/{alerts.yml,seccomp.json}
install -D -m 644 -t usr/share/ringraft/dashboards "$tools"/deploy/grafana/dashboards/*
cp -r --no-preserve=mode "$tools/deploy/ansible" usr/share/ringraft
for api in kv admin; do
    install -D -m 644 -t "usr/share/ringraft/proto/$api/v1" "$tools/../engine/gateway/proto/$api/v1/$api.proto"
done
cat >usr/share/doc/ringraft/copyright <<'END'
Copyright: The ringraft authors

Licensed under the Apache License, Version 2.0. Its text is in /usr/share/common-licenses/Apache-2.0.

The binary contains code of others. THIRD-PARTY.txt in this directory has their notices and licenses.
END
install -D -m 644 /dev/stdin usr/share/lintian/overrides/ringraft <<'END'
# Profiles of a running node need the symbols.
ringraft: unstripped-binary-or-object [usr/bin/ringraft]
END

mkdir -p usr/share/{man,bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
"$binary" completions bash >usr/share/bash-completion/completions/ringraft
"$binary" completions zsh >usr/share/zsh/vendor-completions/_ringraft
"$binary" completions fish >usr/share/fish/vendor_completions.d/ringraft.fish
"$binary" man usr/share/man/man1 >/dev/null
sed -i 's/^\.SH EXTRA$/.SH NOTES\n.ad l/' usr/share/man/man1/* # do not justify command lines
gzip --best --no-name usr/share/man/man1/*

version=$("$binary" --version | awk 'NR == 1 { gsub("-", "~", $2); print $2 "-1" }')
maintainer="${DEBFULLNAME:-The ringraft maintainers} <${DEBEMAIL:-nobody@ringraft.invalid}>"
gzip --best --no-name >usr/share/doc/ringraft/changelog.Debian.gz <<END
ringraft ($version) unstable; urgency=medium

  * /usr/share/doc/ringraft/changelog.md says what differs between releases.

 -- $maintainer  $(date --utc --rfc-email --date "@${SOURCE_DATE_EPOCH:-$(date +%s)}")
END
architecture=$(dpkg --print-architecture)
touch ../debian/control # dpkg-shlibdeps does not start without it
libraries=$(cd .. && dpkg-shlibdeps -O root/usr/bin/ringraft)
find etc -type f -printf '/%p\n' >DEBIAN/conffiles
find usr -type f -exec md5sum {} + >DEBIAN/md5sums
cat >DEBIAN/control <<END
Package: ringraft
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Section: database
Priority: optional
Installed-Size: $(du -sk --apparent-size . | cut -f1)
Depends: ${libraries#shlibs:Depends=}, passwd
Suggests: linux-perf
Description: durable, linearizable, replicated key-value store
 A key-value store for data that several machines share and that must survive
 the loss of a machine. An acknowledged write is on the disks of a majority,
 and reads are linearizable. The package never starts, stops or restarts a node.
END

package=$output/ringraft_${version}_$architecture.deb
dpkg-deb --root-owner-group -Zxz -z1 --build . "$package" >/dev/null
echo "$package"
