#!/usr/bin/env python3
"""Compares the public items of the tree with those of a release.

    tools/tests/releases/new_items.py RELEASE_JSON_DIRECTORY TREE_JSON_DIRECTORY

It fails if an item is gone, a type has lost a trait, or an exhaustive type has changed its fields or variants.
It also fails for a new item, unless `new_items.txt` names it: the next release would freeze it. Only the client is meant to grow.
"""

import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from make_signatures import Crate, Json, is_public, kind_of

CLIENT = ["ringraft_client", "ringraft_net::client_library"]
LIST = Path(__file__).with_name("new_items.txt")
# rustdoc lists these, but no program on stable Rust can name them.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
# For each kind of item in a trait, the key of rustdoc's JSON that is set if the item has a default.
DEFAULT_OF = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}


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


@dataclass
class Export:
    """What a program may rely on in an item, beside the types that `signatures.rs` checks."""

    traits: set[str]
    # What a program must name in full: the fields or variants of an exhaustive type, or the required items of a trait.
    exhaustive: set[str] | None


def traits(crate: Crate, item: Json) -> set[str]:
    """The traits that a type implements, also automatic ones such as `Send`."""
    kind, it = kind_of(item["inner"])
    blocks = [crate.items[id]["inner"]["impl"] for id in it["impls"]] if kind in ("struct", "enum") else []
    # rustdoc also lists `impl From<This> for Other` here.
    blocks = [block for block in blocks if block["for"].get("resolved_path", {}).get("id") == item["id"]]
    own = [block["trait"] for block in blocks if block["trait"] and not block["is_negative"] and not block["blanket_impl"]]
    public = [trait for trait in own if trait["id"] in crate.exported or crate.defined.get(trait["id"], ("",))[0] != crate.name]
    return {trait["path"].split("::")[-1] for trait in public} - UNSTABLE_TRAITS


def exhaustive(crate: Crate, item: Json) -> set[str] | None:
    kind, it = kind_of(item["inner"])
    if kind == "trait":
        parts = {crate.items[id]["name"]: kind_of(crate.items[id]["inner"]) for id in it["items"]}
        return {name for name, (part_kind, part) in parts.items() if not part[DEFAULT_OF[part_kind]]}
    if kind not in ("struct", "enum", "variant") or "non_exhaustive" in item["attrs"]:
        return None
    if kind == "enum":
        return {crate.items[id]["name"] for id in it["variants"]}
    _, shape = kind_of(it["kind"])
    fields = [crate.items[id] for id in (shape["fields"] if isinstance(shape, dict) else shape or [])]
    return {field["name"] for field in fields} if all(map(is_public, fields)) else None


def exported(directory: str) -> dict[str, Export]:
    """Every public path of the crates in a directory, also those through re-exports from one crate to another."""
    crates = [Crate(path) for path in Path(directory).glob("*.json")]
    definitions = {crate.defined[id]: (crate, item) for crate in crates for id, item in crate.items.items() if id in crate.defined}

    def below(crate: Crate, item: Json, prefix: str) -> Iterator[tuple[str, Export]]:
        for member in members(crate, item):
            home, path = crate, f"{prefix}::{member['name']}"
            if use := member["inner"].get("use"):
                path = prefix if use["is_glob"] else f"{prefix}::{use['name']}"
                member = crate.items.get(use["id"])
                if member is None:
                    home, member = definitions.get(crate.defined.get(use["id"], ()), (crate, None))
            if member is None:  # an item of a dependency
                yield path, Export(set(), None)
            elif is_public(member) or path == prefix:
                yield path, Export(traits(home, member), exhaustive(home, member))
                yield from below(home, member, path)

    return {path: export for crate in crates for path, export in below(crate, crate.root, crate.name)}


def breaks(release: dict[str, Export], tree: dict[str, Export]) -> Iterator[str]:
    for path, before in sorted(release.items()):
        if path not in tree:
            yield f"{path} is gone"
            continue
        for trait in sorted(before.traits - tree[path].traits):
            yield f"{path} no longer implements {trait}"
        now = tree[path].exhaustive
        if before.exhaustive is not None and now is None:
            yield f"{path} is no longer exhaustive"
        elif before.exhaustive is not None and now is not None:
            yield from (f"{path} is frozen, but has gained {name}" for name in sorted(now - before.exhaustive))


def main() -> None:
    release, tree = map(exported, sys.argv[1:3])
    new = tree.keys() - release.keys()
    listed = [name for line in LIST.read_text().splitlines() if (name := line.split("#")[0].strip())]
    allowed = tuple(f"{name}::" for name in CLIENT + listed)
    problems = list(breaks(release, tree))
    problems += [f"{path} is a new public item" for path in sorted(new) if not f"{path}::".startswith(allowed)]
    problems += [f"{name} is listed in {LIST.name}, but is not a new public item" for name in listed if name not in new]
    if problems:
        sys.exit("\n".join([*problems, 'See "Extend what is frozen" in tools/docs/contributing.md.']))
    print(f"all {len(release)} public items of the release are kept; {len(new)} are new, all in the client or listed")


if __name__ == "__main__":
    main()
