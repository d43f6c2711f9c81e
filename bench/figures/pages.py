"""Formats figures, and puts blocks of them between the markers `<!-- figures: NAME -->` and `<!-- end -->` of the pages."""

import os
import platform
import re
from collections.abc import Iterable, Sequence
from pathlib import Path

from .lab import CHECKOUT, Failure

DOCS = CHECKOUT / "tools/docs"
PAGES = (CHECKOUT / "README.md", *(DOCS / f"{name}.md" for name in ("performance", "results", "operate", "recovery")))
# The beginnings of the names of blocks that a whole run may leave out: they take long, or need root, much memory or much disk.
OPTIONAL = ("size-", "faults", "headline-faults", "failover-large", "cores-", "move")
BLOCK = re.compile(r"(<!-- figures: ([a-z-]+) -->\n).*?(<!-- end -->)", re.DOTALL)


def number(value: float) -> str:
    """Three digits at most: more would be noise."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if abs(rounded) >= 10 else f"{rounded:.1f}" if abs(rounded) >= 1 else f"{rounded:.2f}"


def ratio(value: float) -> str:
    """Our rate divided by a rival's. A loss is bold."""
    text = f"{value:.2f}" if value < 10 else f"{value:.0f}"
    return f"**{text}**" if float(text) < 1 else text


def interval(low: float, high: float) -> str:
    return f"{low:.2f} to {high:.2f}"


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [f"| {' | '.join(cells)} |" for cells in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]])


def host() -> str:
    """The processor and the kernel, for a block that can be measured alone, and so on another machine than the others."""
    model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    kernel = ".".join(platform.release().split(".")[:2])
    return f"{model[1] if model else platform.machine()}, {len(os.sched_getaffinity(0))} cores; Linux {kernel}"


def filled(blocks: dict[str, str], are_all: bool) -> dict[Path, str]:
    """The new text of each page.

    Every block must have exactly one marker. With `are_all`, every marker must also have a block, except the `OPTIONAL` ones.
    """
    texts = {page: page.read_text(encoding="utf-8") for page in PAGES}
    names = (found[2] for text in texts.values() for found in BLOCK.finditer(text))
    markers = sorted(name for name in names if name in blocks or (are_all and not name.startswith(OPTIONAL)))
    if markers != sorted(blocks):
        raise Failure(f"the pages have markers for {markers}, but the figures are {sorted(blocks)}")
    return {page: BLOCK.sub(lambda at: f"{at[1]}{blocks[at[2]]}\n{at[3]}" if at[2] in blocks else at[0], text) for page, text in texts.items()}
