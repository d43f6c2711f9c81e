#!/usr/bin/env python3
"""Writes Rust code that compiles only while the functions, fields and constants of a release keep their types.

    tools/tests/releases/make_signatures.py JSON_DIRECTORY EARLIER_SIGNATURES... > signatures.rs

JSON_DIRECTORY has rustdoc's JSON of the release, as `interface.sh` leaves it. That script sees that an item is gone,
but not that a type has changed. So the code calls each function with values of its parameters' types, and names the type
of each result, field and constant. It is never run. An item is left out if no concrete type is known for a generic one,
or if the file of an earlier release has the same statement.
"""

import json
import sys
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = Any
# A concrete type for a generic one with this bound. `{0}` is the first type in the bound's arguments.
STAND_INS = {
    "Disk": "ringraft_wal::mem::MemDisk",
    "AsRef": "&{0}",
    "Into": "{0}",
    "Iterator": "std::vec::IntoIter<{0}>",
    "IntoIterator": "Vec<{0}>",
    "Display": "String",
    "Read": "std::fs::File",
    "Write": "std::fs::File",
    "Board": "ringraft_engine::shard::board::NodeBoard",
}
MARKERS = {"Clone", "Copy", "Debug", "Send", "Sized", "Sync"}
# The crates that the program depends on, beside ringraft's. A type of any other one is left to the compiler.
FOREIGN = {"anyhow", "axum"}

HEAD = """\
//! The types of what the release adds to the exports. `make_signatures.py` wrote this file, and it never changes.

#![allow(warnings)]

fn any<T>() -> T {
    unreachable!("this code is only compiled")
}
"""


class NoStandIn(Exception):
    """A generic type for which no concrete one is known."""


def kind_of(tagged: Json) -> tuple[str, Json]:
    return (tagged, None) if isinstance(tagged, str) else next(iter(tagged.items()))


def is_public(item: Json) -> bool:
    return item["visibility"] in ("public", "default") and "doc(hidden)" not in json.dumps(item["attrs"])


class Crate:
    """The JSON of one crate."""

    def __init__(self, path: Path) -> None:
        self.name = path.stem
        described = json.loads(path.read_text())
        self.items: dict[int, Json] = {item["id"]: item for item in described["index"].values()}
        self.defined: dict[int, tuple[str, ...]] = {int(id): tuple(it["path"]) for id, it in described["paths"].items()}
        # The shortest public path of each item.
        self.exported: dict[int, str] = {}
        self.root: Json = self.items[described["root"]]
        modules = deque([(self.root, self.name)])
        while modules:
            module, prefix = modules.popleft()
            for item in filter(is_public, (self.items[id] for id in module["inner"]["module"]["items"])):
                name = item["name"]
                if use := item["inner"].get("use"):
                    item, name = self.items.get(use["id"]), None if use["is_glob"] else use["name"]
                if item and name and item["id"] not in self.exported:
                    self.exported[item["id"]] = f"{prefix}::{name}"
                    if "module" in item["inner"]:
                        modules.append((item, f"{prefix}::{name}"))


class Writer:
    """Writes the statements of one crate. `public` has the public path of each definition in any of the crates."""

    def __init__(self, crate: Crate, public: dict[tuple[str, ...], str]) -> None:
        self.crate, self.public = crate, public
        self.generics: dict[str, str] = {}

    def path(self, path: Json) -> str:
        defined = self.crate.defined.get(path["id"], ("", ""))
        if defined[0] in ("std", "core", "alloc"):
            name = "::".join(["std", *defined[1 : 3 if defined[2] in ("atomic", "mpsc", "fd") else 2], defined[-1]])
        elif defined[0] in FOREIGN:
            name = f"{defined[0]}::{defined[-1]}"
        elif not (name := self.public.get(defined, "")):
            return "_"
        kind, given = kind_of(path["args"] or "none")
        if kind == "parenthesized":
            return name + self.call(given["inputs"], given["output"])
        arguments = [self.type(each["type"]) for each in (given["args"] if given else []) if "type" in each]
        arguments += [each["const"]["expr"] for each in (given["args"] if given else []) if "const" in each]
        return f"{name}<{', '.join(arguments)}>" if arguments else name

    def call(self, inputs: list[Json], output: Json) -> str:
        return f"({', '.join(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def type(self, type: Json, is_result: bool = False) -> str:
        kind, it = kind_of(type)
        match kind:
            case "primitive":
                return "_" if it == "never" else str(it)
            case "resolved_path":
                return self.path(it)
            case "borrowed_ref":
                return f"&{'mut ' if it['is_mutable'] else ''}{self.type(it['type'])}"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len'] if it['len'].isdigit() else '_'}]"
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' if len(it) == 1 else ''})"
            case "function_pointer":
                return "fn" + self.call([type for _, type in it["sig"]["inputs"]], it["sig"]["output"])
            case "dyn_trait":
                traits = [self.path(each["trait"]) for each in it["traits"]]
                return "_" if "_" in traits else f"(dyn {' + '.join(traits)})"
            case "generic" if it in self.generics:
                return self.generics[it]
            case "impl_trait" if not is_result:
                return self.stand_in(it)
            case "impl_trait" | "qualified_path":
                return "_"
        raise NoStandIn

    def stand_in(self, bounds: list[Json]) -> str:
        traits = [each["trait_bound"]["trait"] for each in bounds if "trait_bound" in each]
        for trait in traits:
            name, (kind, given) = trait["path"].split("::")[-1], kind_of(trait["args"] or "none")
            if name.startswith("AsyncFn"):
                result = self.type(given["output"] or {"tuple": []})
                return f"fn{self.call(given['inputs'], None)} -> std::future::Ready<{result}>"
            if kind == "parenthesized":
                return "fn" + self.call(given["inputs"], given["output"])
            if name in STAND_INS:
                inner = [*given["args"], *(each["binding"]["equality"] for each in given["constraints"])] if given else []
                return STAND_INS[name].format(*(self.type(each["type"]) for each in inner if "type" in each))
            if name not in MARKERS:
                raise NoStandIn
        return "()"

    def declare(self, generics: Json) -> list[str]:
        """Gives each generic parameter its stand-in, and returns these."""
        clauses = [each["bound_predicate"] for each in generics["where_predicates"] if "bound_predicate" in each]
        declared = []
        for parameter in generics["params"]:
            kind, it = kind_of(parameter["kind"])
            if kind == "const":
                raise NoStandIn
            if kind == "type" and not it["is_synthetic"]:
                further = [each["bounds"] for each in clauses if each["type"] == {"generic": parameter["name"]}]
                self.generics[parameter["name"]] = self.stand_in(sum(further, it["bounds"]))
                declared.append(self.generics[parameter["name"]])
        return declared

    def member(self, path: str, item: Json) -> Iterator[str]:
        """A function or a constant."""
        kind, it = kind_of(item["inner"])
        if kind != "function":
            yield f"let _: &{self.type(it['type'])} = &{path};"
            return
        self.declare(it["generics"])
        arguments = ", ".join(f"any::<{self.type(type)}>()" for _, type in it["sig"]["inputs"])
        result = self.type(it["sig"]["output"] or {"tuple": []}, is_result=True)
        if it["header"]["is_async"]:
            yield f"async {{ let _: {result} = {path}({arguments}).await; }};"
        else:
            yield f"|| {{ let _: {result} = {path}({arguments}); }};"

    def fields(self, owner: str, pattern: str, shape: Json, is_variant: bool) -> Iterator[str]:
        _, it = kind_of(shape)
        for id in filter(None, (it["fields"] if isinstance(it, dict) else it) or []):
            field = self.crate.items[id]
            if is_public(field) and (is_variant or field["visibility"] == "public"):
                type = self.type(field["inner"]["struct_field"])
                yield f"if let {pattern} {{ {field['name']}: it, .. }} = any::<&{owner}>() {{ let _: *const {type} = it; }}"

    def of_type(self, path: str, kind: str, it: Json) -> Iterator[str]:
        declared = self.declare(it["generics"])
        owner = f"{path}<{', '.join(declared)}>" if declared else path
        if kind == "struct":
            yield from self.fields(owner, path, it["kind"], False)
        for variant in (self.crate.items[id] for id in it.get("variants", [])):
            yield from self.fields(owner, f"{path}::{variant['name']}", variant["inner"]["variant"]["kind"], True)

    def of_methods(self, block: Json) -> Iterator[str]:
        self.declare(block["generics"])
        self.generics["Self"] = owner = self.type(block["for"])
        for item in filter(is_public, (self.crate.items[id] for id in block["items"])):
            if item["visibility"] == "public":
                yield from self.attempt(self.member(f"<{owner}>::{item['name']}", item))

    def attempt(self, statements: Iterator[str]) -> Iterator[str]:
        outer = dict(self.generics)
        try:
            yield from statements
        except NoStandIn:
            yield "// left out"
        self.generics = outer

    def statements(self, id: int, path: str) -> Iterator[str]:
        item = self.crate.items[id]
        kind, it = kind_of(item["inner"])
        if kind in ("function", "constant", "static"):
            yield from self.attempt(self.member(path, item))
        elif kind in ("struct", "enum"):
            yield from self.attempt(self.of_type(path, kind, it))
            for block in (self.crate.items[id]["inner"]["impl"] for id in it["impls"]):
                if block["trait"] is None:
                    yield from self.attempt(self.of_methods(block))


def main() -> None:
    crates = [Crate(path) for path in sorted(Path(sys.argv[1]).glob("*.json"))]
    public = {crate.defined[id]: path for crate in crates for id, path in crate.exported.items() if id in crate.defined}
    earlier = {line.strip() for path in sys.argv[2:] for line in Path(path).read_text().splitlines()}
    print(HEAD, end="")
    written = left_out = 0
    for crate in crates:
        for number, (id, path) in enumerate(sorted(crate.exported.items(), key=lambda pair: pair[1])):
            every = [line for line in Writer(crate, public).statements(id, path) if line not in earlier]
            lines = [line for line in every if not line.startswith("//")]
            written, left_out = written + len(lines), left_out + len(every) - len(lines)
            if lines:
                print(f"\nfn {crate.name}_{number}() {{", *(f"    {line}" for line in lines), "}", sep="\n")
    print(f"{written} items, {left_out} left out", file=sys.stderr)


if __name__ == "__main__":
    main()
