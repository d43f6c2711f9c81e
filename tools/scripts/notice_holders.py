#!/usr/bin/env python3
"""Replaces the placeholders for copyright holders in the license notices: notice_holders.py FILE

If cargo-about finds no license file that it recognizes in a crate, it prints the license's template, with a line such as
`Copyright (c) <year> <copyright holders>`. This script replaces that line by the holders of each such crate.
notices.sh runs it.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

# The line of about.hbs that begins the section of each license text.
SEPARATOR = "=" * 80 + "\n"
# The appendix of the Apache License has `[yyyy] [name of copyright owner]`. That is part of the license, and stays.
PLACEHOLDER = re.compile(r"^Copyright .*<(year|owner|copyright holders?)>.*$", re.MULTILINE | re.IGNORECASE)
CRATE = re.compile(r"^  (\S+) v(\S+)", re.MULTILINE)
# A copyright statement on a line of its own, also in a comment.
STATEMENT = re.compile(r"^[\s/*#]*(Copyright (?:\([cC]\)|©|\d{4}|[A-Z]).*?)(?: or)?\s*$", re.MULTILINE)


def statements(files: Iterable[Path]) -> list[str]:
    """Returns the distinct copyright statements in these files."""
    texts = (file.read_text(encoding="utf-8", errors="replace") for file in sorted(files) if file.is_file())
    return list(dict.fromkeys(statement for text in texts for statement in STATEMENT.findall(text)))


def holders(package: dict[str, Any]) -> list[str]:
    """Returns a crate's copyright lines: those in its license files and sources, or else one for each author."""
    root = Path(package["manifest_path"]).parent
    found = statements([*root.glob("LICEN[CS]E*"), *root.glob("src/**/*")])
    authors = (re.sub(r"\s*<.*>", "", author) for author in package["authors"])
    found = found or [f"Copyright (c) {author}" for author in authors]
    if not found:
        sys.exit(f"{package['name']} {package['version']} names no copyright holder: clarify its license in about.toml")
    return found


def fill(section: str, packages: dict[tuple[str, str], dict[str, Any]]) -> str:
    """Replaces the placeholder of one section by the holders of the crates that the section lists."""
    if not PLACEHOLDER.search(section):
        return section
    heading = section.partition("\n\n")[0]
    lines = [f"{name}: {line}" for name, version in CRATE.findall(heading) for line in holders(packages[name, version])]
    return PLACEHOLDER.sub(lambda _: "\n".join(lines), section)


def main() -> None:
    path = Path(sys.argv[1])
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--locked", "--format-version=1"]))
    packages = {(package["name"], package["version"]): package for package in metadata["packages"]}
    # Bytes keep the line endings of the license texts as they are.
    sections = path.read_bytes().decode().split(SEPARATOR)
    path.write_bytes(SEPARATOR.join(fill(section, packages) for section in sections).encode())


if __name__ == "__main__":
    main()
