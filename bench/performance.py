#!/usr/bin/env python3
"""Measures every figure of the manual with the current build, and rewrites the tables and plots that show them.

It compares with the rivals that are installed (bench/rivals.sh): etcd, and Valkey or else Redis. Apart from the builds it
takes about an hour; run nothing else meanwhile. If a measurement fails, no page is changed.

The main tables are in tools/docs/performance.md and the README, and the others in tools/docs/results.md.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from figures import (
    comparison,
    cores,
    failover,
    faults,
    features,
    matrix,
    move,
    pages,
    size,
    tables,
)
from figures.lab import CHECKOUT, WAL_BENCH, WAL_RIVAL, Failure, Lab
from figures.quiet import disk_gate

# The plots that only a whole run draws, and their names in the manual.
PLOTS = {"sweep/latency.svg": "latency.svg", "sweep/cpu.svg": "cpu.svg", "main/latency-over-time.svg": "latency-over-time.svg"}
STOPS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def interrupt(*_: object) -> None:
    """Unwinds, which stops the servers. A second signal must not interrupt that."""
    for stop in STOPS:
        signal.signal(stop, lambda *_: None)  # unlike SIG_IGN, children do not inherit this
    raise KeyboardInterrupt


def build(binary: Path | None, benchmarks: list[list[str]]) -> Path:
    """Builds what is measured, and returns the binary."""
    if binary is None:
        subprocess.run(["cargo", "build", "--release", "--locked"], cwd=CHECKOUT, check=True)
    for program in benchmarks:  # a short run compiles each
        subprocess.run([*program, "--test"], cwd=CHECKOUT, check=True, stdout=subprocess.DEVNULL)
    return binary.resolve(strict=True) if binary else CHECKOUT / os.environ.get("CARGO_TARGET_DIR", "target") / "release/ringraft"


def print_matrix(lab: Lab, pattern: str) -> None:
    with lab.rivals() as rivals:
        if "valkey" not in rivals or not matrix.has_clients(lab):
            raise Failure("the matrix needs h2load, and valkey-server, valkey-cli and valkey-benchmark of Valkey 9 or later")
        parts = [part.measure(lab, rivals["valkey"], pattern) for part in (matrix, features)]
    if not any(parts):
        raise Failure(f"no load has {pattern!r} in its name")
    print("\n\n".join(matrix.as_table(cells) for cells in parts if cells))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--dir", type=Path, default=Path("/var/tmp"), help="a directory on the disk to measure (/var/tmp)")
    parser.add_argument("--check", action="store_true", help="one short round of each; print the tables, and change no page")
    parser.add_argument("--comparison", action="store_true", help="only print the comparison that the README shows, in 10 minutes")
    parser.add_argument("--gateway", action="store_true", help="only print the figures of HTTP and gRPC, in 10 minutes")
    parser.add_argument(
        "--matrix", nargs="?", const="", metavar="PATTERN",
        help="only print many loads beside Valkey, the worst first, in 15 minutes; or those that match a regular expression",
    )
    parser.add_argument("--main-job", action="store_true", help="only the default benchmark, with even and with Poisson arrivals, in 4 minutes")
    parser.add_argument("--capacity", action="store_true", help="only the highest rate within 10 ms, in 3 minutes")
    parser.add_argument("--cores", action="store_true", help="only the rate, the p99 and the costs by the number of shards, in 4 minutes")
    parser.add_argument("--failover", action="store_true", help="only the time without a leader, in 3 minutes")
    parser.add_argument("--large-failover", action="store_true", help="only a kill of a leader with 3 GiB, in a minute or two; needs 12 GiB")
    parser.add_argument("--faults", action="store_true", help="only the p99 with a bad disk or link, in 5 minutes; needs root")
    parser.add_argument("--move", action="store_true", help="only the pause of a move to more groups, with a gigabyte; needs 8 GiB")
    parser.add_argument("--binary", type=Path, help="measure this binary in place of the release build")
    parser.add_argument("--size", action="store_true", help="only the figures for millions of keys, which are left out otherwise")
    parser.add_argument("--release", type=Path, help="with --size or --gateway: the binary of a release to compare with; the comparison is only printed")
    arguments = parser.parse_args()
    parts = (
        arguments.comparison, arguments.gateway, arguments.main_job, arguments.capacity, arguments.cores,
        arguments.failover, arguments.large_failover, arguments.faults, arguments.move, arguments.size,
    )
    is_part = any(parts) or arguments.matrix is not None
    try:
        re.compile(arguments.matrix or "")
    except re.error as error:
        parser.error(f"--matrix: {error}")
    if not arguments.dir.is_dir():
        parser.error(f"{arguments.dir} is not a directory")
    for stop in STOPS:
        signal.signal(stop, interrupt)

    binary = build(arguments.binary, [] if is_part else [WAL_BENCH, WAL_RIVAL])
    with tempfile.TemporaryDirectory(prefix="ringraft-", dir=arguments.dir.resolve()) as name, disk_gate(Path(name)) as when_quiet:
        directory = Path(name)
        measure = comparison.measure_alone if arguments.comparison else tables.measure
        measure = tables.measure_main_job if arguments.main_job else measure
        measure = tables.measure_capacity if arguments.capacity else measure
        measure = cores.measure if arguments.cores else measure
        measure = failover.measure if arguments.failover else measure
        measure = failover.measure_large if arguments.large_failover else measure
        measure = faults.measure if arguments.faults else measure
        measure = move.measure if arguments.move else measure
        lab = Lab(binary, directory, arguments.check, () if arguments.check else when_quiet)
        if arguments.gateway:
            print("\n\n".join(tables.measure_gateway(lab, arguments.release).values()))
            return
        if arguments.matrix is not None:
            print_matrix(lab, arguments.matrix)
            return
        blocks = size.measure(lab, arguments.release) if arguments.size else measure(lab)
        if not blocks:  # a warning has said why
            return
        texts = pages.filled(blocks, are_all=not is_part)

        # The plots are read before any page changes, so that a missing one changes none, and so that --check notices it.
        plots = ({} if is_part else PLOTS) | (cores.PLOTS if "cores-curve" in blocks else {})
        texts |= {pages.DOCS / name: (directory / plot).read_text(encoding="utf-8") for plot, name in plots.items()}

        if arguments.check or arguments.comparison:
            print("\n\n".join(blocks.values()))
            return
        for page, text in texts.items():
            page.write_text(text, encoding="utf-8")
        print("rewritten:", *(page.relative_to(CHECKOUT) for page in texts))


if __name__ == "__main__":
    try:
        main()
    except (Failure, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"performance.py: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
