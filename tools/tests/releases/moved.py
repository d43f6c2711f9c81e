#!/usr/bin/env python3
"""Splits rustdoc's JSON of a release as its items are split among today's crates: moved.py JSON_DIRECTORY

cargo-semver-checks does not follow a re-export into another crate. So what has moved is compared with its new crate, and
`signatures.rs` of the release checks that the old paths still lead there.
"""

import json
import sys
from pathlib import Path

# The old crate, the new one, and the items that both export at their root, such as
# ("ringraft_sim", "ringraft_checker", {"history"}). Empty it with each release.
MOVED: list[tuple[str, str, set[str]]] = []


def keep(text, names, are_kept, path):
    crate = json.loads(text)
    root = crate["index"][str(crate["root"])]["inner"]["module"]

    def name(number):
        item = crate["index"][str(number)]
        return item["name"] or item["inner"].get("use", {}).get("name")

    root["items"] = [number for number in root["items"] if (name(number) in names) == are_kept]
    path.write_text(json.dumps(crate))


directory = Path(sys.argv[1])
for old, new, names in MOVED:
    text = (directory / f"{old}.json").read_text()
    keep(text, names, False, directory / f"{old}.json")
    keep(text.replace(old, new), names, True, directory / f"{new}.from-{old}.json")
