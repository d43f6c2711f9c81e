#!/usr/bin/env python3
"""Fails if the tree has a public item that the release lacks, unless `new_items.txt` names it.

    tools/tests/releases/new_items.py RELEASE_JSON_FOLDER TREE_JSON_FOLDER

The next release would freeze such an item. Only the client is meant to grow.
"""

import sys
from collections.abc import Iterator
from pathlib import Path

from make_signatures import Crate, Json, is_public, kind_of

CLIENT = ["ringraft_client", "ringraft_net::client_library"]
LIST = Path(__file__).with_name("new_items.txt")


def members(crate: Crate, item: Json) -> list[Json]:
    """The public items of a module or trait, or the variants, fields and own methods of a type."""
    kind, it = kind_of(item["inner"])
    if kind not in ("module", "trait", "struct", "enum", "variant"):
        return []
    _, shape = kind_of(it.get("kind", "none"))
    ids = [*it.get("items", []), *it.get("variants", []), *(shape["fields"] if isinstance(shape, dict) else shape or [])]
    for block in filter(is_public, (crate.items[id] for id in it.get("impls", []))):
        if block["inner"]["impl"]["trait"] is None:
            ids += block["inner"]["impl"]["items"]
    return [crate.items[id] for id in ids if id in crate.items and is_public(crate.items[id])]


def paths(crate: Crate, item: Json, prefix: str) -> Iterator[str]:
    """Every path below an item, also those through re-exports."""
    for member in members(crate, item):
        path = f"{prefix}::{member['name']}"
        if use := member["inner"].get("use"):
            member, path = crate.items.get(use["id"]), prefix if use["is_glob"] else f"{prefix}::{use['name']}"
        if member is None or is_public(member):
            yield path
            yield from paths(crate, member, path) if member else []


def exported(folder: str) -> set[str]:
    crates = map(Crate, Path(folder).glob("*.json"))
    return {path for crate in crates for path in paths(crate, crate.root, crate.name)}


def main() -> None:
    new = exported(sys.argv[2]) - exported(sys.argv[1])
    listed = [name for line in LIST.read_text().splitlines() if (name := line.split("#")[0].strip())]
    allowed = tuple(f"{name}::" for name in CLIENT + listed)
    problems = [f"{path} is a new public item" for path in sorted(new) if not f"{path}::".startswith(allowed)]
    problems += [f"{name} is listed, but is no new public item" for name in listed if name not in new]
    if problems:
        sys.exit("\n".join([*problems, f"Keep an item private, export it from internal.rs, or name it in {LIST.name}."]))
    print(f"{len(new)} new public items, all in the client or listed")


if __name__ == "__main__":
    main()
