"""The measurements. Each function returns a table, with the command that it ran."""

import json
import os
import re
import shutil
import socket
import statistics
import time
from contextlib import ExitStack
from pathlib import Path

from . import (
    comparison,
    cores,
    failover,
    faults,
    features,
    gateway,
    losses,
    matrix,
    move,
    scaling,
)
from .comparison import SHAPES, WARM_SECONDS
from .lab import (
    CHECKOUT,
    CLOSE_ROUNDS,
    NAMES,
    PROBE,
    WAL_BENCH,
    WAL_RIVAL,
    Cluster,
    Command,
    Failure,
    Lab,
    Report,
    Runs,
    target,
)
from .pages import interval, number, ratio, table

LOADS = {
    "puts, 1 client": "--clients 1",
    "puts, 64 clients": "--clients 64",
    "puts, 1,024 clients": "--clients 1024",
    "puts, 256 clients with a connection each": "--clients 256 --connections 256",
    "linearizable gets, 256 clients": "--clients 256 --read-percent 100 --keys 2000",
}
REDIS_LOADS = {
    "Redis protocol: puts, 256 clients": "--clients 256",
    "Redis protocol: the same with a connection each": "--clients 256 --connections 256",
    "Redis protocol: gets, 256 clients": "--clients 256 --read-percent 100 --keys 2000",
    "Redis protocol: half gets, 256 clients": "--clients 256 --read-percent 50 --keys 2000",
}
LARGE_LOADS = {
    "gets of 16 KiB, 64 clients": "--clients 64 --read-percent 100 --keys 100 --value-size 16384",
    "puts of 16 KiB, 64 clients": "--clients 64 --keys 100 --value-size 16384",
}
CLOSE = "puts, 256 clients with a connection each"
VARIANTS = (
    "--nodes 5",
    "--nodes 7",
    "--groups 6",
    "--groups 6 -- --spread-leaders on",
    "--secure",
    "-- --commit-delay-max-us 0",
    "--rate 2000",
    "--rate 2000 -- --commit-delay-max-us 0",
)
STOLEN = ("--steal 5", "--steal 10")
LATENCY_HEAD = ("p50, ms", "p99, ms", "range of p99", "CPU per put, us", "steal")


def measure(lab: Lab) -> dict[str, str]:
    """All blocks, by the name of their marker."""
    for wanted, is_there in (
        ("etcd", shutil.which("etcd")),
        ("Valkey or Redis", shutil.which(os.environ.get("VALKEY_SERVER", "valkey-server")) or shutil.which("redis-server")),
        ("permission for real-time threads", can_steal()),
    ):
        if not is_there:
            lab.say(f"warning: without {wanted} some figures are left out")
    main, blocks = main_job(lab)
    lab.run([*lab.when_quiet, lab.binary, "bench", "--output", lab.directory / "main", *main_job_length(lab).split()])
    with lab.rivals() as rivals:
        with ExitStack() as running:
            lab.say("warming up")
            clusters = {name: running.enter_context(lab.cluster(*shape, WARM_SECONDS)) for name, shape in SHAPES.items()}
            for name in rivals:
                lab.warm(target(name, rivals), WARM_SECONDS)
            blocks |= comparison.measure(lab, clusters, rivals)
            runs = throughput(lab, clusters, rivals)
            blocks["throughput"] = throughput_tables(lab, runs, rivals)
            name = "valkey" if "valkey" in rivals else "redis"
            blocks["redis-benchmark"] = scaling.redis_benchmark(lab, clusters["one node"], NAMES[name], rivals.get(name))
            blocks["gateway"] = gateway.measure(lab, clusters["three nodes, 1 group"], rivals)
            blocks["capacity"] = capacity(lab, clusters["three nodes, 1 group"])
            blocks["sweep"] = sweep(lab, clusters["three nodes, 1 group"], rivals)
        cells = matrix.measure(lab, rivals["valkey"]) if "valkey" in rivals and matrix.has_clients(lab) else []
        blocks["matrix"] = matrix.summary(cells)
        blocks["features"] = matrix.summary(features.measure(lab, rivals["valkey"]) if cells else [])
        blocks["losses"] = losses.summary(runs, cells, name) if name in rivals else "This needs Valkey or Redis."
        blocks["variants"] = variants(lab, rivals)
    blocks["protocols"] = protocols(lab)
    blocks["fallback"] = fallback(lab)
    blocks |= {"groups": groups(lab), "wal": wal(lab), "restart": restart(lab), "backup": backup(lab)}
    blocks |= {"resharding": resharding(lab)} | failover.measure(lab)

    # These free gigabytes, after which some hosts stall their disk, so they come last.
    blocks |= cores.measure(lab) | faults.measure(lab) | failover.measure_large(lab) | move.measure(lab)

    blocks["machine"] = machine(lab, main, [runs[CLOSE][name].reports[0] for name in rivals])
    lab.say("done")
    return blocks


def main_job_length(lab: Lab) -> str:
    return "--duration 1s --warmup 0s" if lab.is_check else ""


def main_job(lab: Lab) -> tuple[Runs, dict[str, str]]:
    """The runs of the default benchmark, and the blocks that show them beside those with Poisson arrivals."""
    lab.say("the main job")
    length = main_job_length(lab)
    runs = lab.in_turns({"even": length, "poisson": f"{length} --arrivals poisson"}, 3)
    even, poisson = runs["even"], runs["poisson"]
    if (steal := even.median("steal_percent")) >= 5:
        lab.say(f"warning: the host takes {steal:.0f}% of the CPU away, and the latencies will show that")

    rows = [("`ringraft bench`, 3 runs", *latencies(even)), ("`ringraft bench --arrivals poisson`, 3 runs", *latencies(poisson))]
    p50, p99, p99_range, *_ = latencies(even)
    poisson_p50, poisson_p99, *_ = latencies(poisson)
    headline = (
        f"At 10,000 puts/s, three nodes reply in {p50} ms (median), and 99% within {p99} ms. "
        f"Those are medians of the runs; in single runs the p99 was {p99_range} ms. "
        f"If the puts arrive at random, the median is {poisson_p50} ms and the p99 {poisson_p99} ms."
    )
    return even, {"main-job": table(("command", *LATENCY_HEAD), rows), "headline-latency": headline}


def measure_main_job(lab: Lab) -> dict[str, str]:
    return main_job(lab)[1]


def latencies(runs: Runs) -> list[str]:
    tails = [number(us / 1000) for us in sorted(runs.each("latency_us.p99"))]
    medians = [number(runs.median(f"latency_us.{name}") / 1000) for name in ("p50", "p99")]
    cpu, steal = runs.median("server_cpu_us_per_op"), runs.median("steal_percent")
    return [*medians, f"{tails[0]} to {tails[-1]}", number(cpu), f"{steal:.0f}%"]


def closed(lab: Lab) -> str:
    return f"--closed --warmup 200ms --duration {lab.size(800, 200)}ms"


def throughput(lab: Lab, clusters: dict[str, Cluster], rivals: dict[str, str]) -> dict[str, dict[str, Runs]]:
    systems = {name: cluster.flags for name, cluster in clusters.items()} | {name: target(name, rivals) for name in rivals}
    runs = {}
    for load, flags in LOADS.items():
        lab.say(load)
        rounds = CLOSE_ROUNDS if load == CLOSE else 5
        runs[load] = lab.in_turns({name: f"{system} {closed(lab)} {flags}" for name, system in systems.items()}, rounds)
    systems.pop("etcd", None)
    for load, flags in LARGE_LOADS.items():
        lab.say(load)
        runs[load] = lab.in_turns({name: f"{system} {closed(lab)} {flags}" for name, system in systems.items()}, 5)
    systems = {name: f"{cluster.flags} --protocol redis" for name, cluster in clusters.items()}
    systems |= {name: target(name, rivals) for name in rivals.keys() - {"etcd"}}
    for load, flags in REDIS_LOADS.items():
        lab.say(load)
        runs[load] = lab.in_turns({name: f"{system} {closed(lab)} {flags}" for name, system in systems.items()}, 5)
    return runs


def throughput_tables(lab: Lab, runs: dict[str, dict[str, Runs]], rivals: dict[str, str]) -> str:
    systems = [*SHAPES, *rivals]
    rates = [(load, *(number(of[name].rate) if name in of else "" for name in systems)) for load, of in runs.items()]
    parts = [
        f"`ringraft bench --endpoints NODES --keep-keys {closed(lab)} --clients N`, 5 rounds, after {WARM_SECONDS} s of "
        "full load for each system. A rival has `--target NAME --NAME ADDRESSES` in place of `--endpoints`. Depending on the load, "
        "a row adds `--connections 256`, `--read-percent N --keys 2000`, `--value-size 16384 --keys 100` or `--protocol redis`. "
        "Operations per second:",
        table(("load", *(NAMES.get(name, name) for name in systems)), rates),
    ]
    # A single node does not promise what three nodes of etcd do.
    pairs = [(shape, name) for name in rivals for shape in SHAPES if (shape, name) != ("one node", "etcd")]
    if pairs:
        rows = [
            (load, *(ratio(of[shape].over(of[name])) if {shape, name} <= of.keys() else "" for shape, name in pairs))
            for load, of in runs.items()
        ]
        parts.append("The rate of ringraft divided by the rival's. A loss is **bold**.")
        parts.append(table(("load", *(f"{shape} / {NAMES[name]}" for shape, name in pairs)), rows))
    note = f"The row *{CLOSE}* has {CLOSE_ROUNDS} rounds."
    for name in rivals.keys() - {"etcd"}:
        bounds = interval(*runs[CLOSE]["one node"].interval_over(runs[CLOSE][name]))
        note += f" Its 95% interval for one node / {NAMES[name]} is {bounds}."
    return "\n\n".join([*parts, note])


def protocols(lab: Lab) -> str:
    lab.say("the main job in every protocol")
    short = f"--warmup {lab.size(2, 0)}s --duration {lab.size(6, 1)}s --protocol"
    runs = lab.in_turns({name: f"{short} {protocol}" for name, protocol in matrix.SPEAKERS.items()}, 5)
    rows = [(name, *latencies(of)) for name, of in runs.items()]
    return f"`ringraft bench {short} PROTOCOL`, 5 rounds:\n\n{table(('protocol', *LATENCY_HEAD), rows)}"


def measure_gateway(lab: Lab, release: Path | None) -> dict[str, str]:
    with lab.rivals() as rivals, lab.cluster(3, 1, 1) as cluster:
        blocks = {"gateway": gateway.measure(lab, cluster, rivals, release)}
    return blocks if release else blocks | {"protocols": protocols(lab)}


def run_sweep(lab: Lab, cluster: Cluster, rivals: dict[str, str], flags: Command, load: str) -> None:
    # etcd would still work off the higher rates while the next system is measured.
    systems = " ".join([cluster.flags, *(f"--{name} {rivals[name]}" for name in rivals.keys() - {"etcd"})])
    lab.run([*lab.when_quiet, lab.binary, "bench", "sweep", *flags, "--", *f"{systems} {load}".split()])


def sweep(lab: Lab, cluster: Cluster, rivals: dict[str, str]) -> str:
    lab.say("rising rates")
    load = f"--warmup 300ms --duration {lab.size(2000, 200)}ms --timeout 1s"
    rates = ["--rates", "1000,2000"] if lab.is_check else []
    run_sweep(lab, cluster, rivals, [*rates, "--output", lab.directory / "sweep"], load)
    return f"`ringraft bench sweep --output DIR -- --endpoints NODES --keep-keys {load} RIVAL`, one run for each point."


def capacity(lab: Lab, cluster: Cluster) -> str:
    """No rival takes part: where the generator shares the cores, a ratio of such rates tells more about the host."""
    lab.say("the highest rate within 10 ms")
    load = f"--warmup 500ms --duration {lab.size(3000, 200)}ms --timeout 1s"
    rates = ["--rates", "1000"] if lab.is_check else []
    output = lab.directory / "search"
    run_sweep(lab, cluster, {}, ["--search", *rates, "--output", output], load)
    curve = json.loads((output / "sweep.json").read_text(encoding="utf-8"))
    longer = [point["systems"][0] for point in curve["points"] if point["confirms"]]
    caveats = sorted({f"In a longer run of {run['target']}, {text}." for run in longer for text in run["warnings"]})
    verdict = " ".join([curve["verdict"], *caveats])
    return f"`ringraft bench sweep --search -- --endpoints NODES --keep-keys {load}`:\n\n> {verdict}"


def measure_capacity(lab: Lab) -> dict[str, str]:
    with lab.cluster(3, 1, WARM_SECONDS) as cluster:
        return {"capacity": capacity(lab, cluster)}


def variants(lab: Lab, rivals: dict[str, str]) -> str:
    lab.say("variants of the main job")
    short = f"--warmup 500ms --duration {lab.size(2500, 300)}ms"
    loads = {"none (the baseline)": short} | {f"`{flags}`": f"{short} {flags}" for flags in VARIANTS}
    if can_steal():
        loads |= {f"`{flags}`": f"{short} {flags}" for flags in STOLEN}
        for name in rivals.keys() - {"etcd"}:
            stop_flushing(rivals[name])
            loads[f"`{STOLEN[-1]} --target {name}`, with `appendonly no`"] = f"{short} {STOLEN[-1]} {target(name, rivals)}"
    rows = [(name, *latencies(runs)) for name, runs in lab.in_turns(loads, 3).items()]
    return f"`ringraft bench {short} ARGUMENTS`, 3 rounds:\n\n{table(('arguments', *LATENCY_HEAD), rows)}"


def fallback(lab: Lab) -> str:
    lab.say("the main job without io_uring")
    short = f"--warmup 500ms --duration {lab.size(4000, 300)}ms -- --io-backend"
    runs = lab.in_turns({backend: f"{short} {backend}" for backend in ("io_uring", "epoll")}, 5)
    rows = [(f"`{backend}`", *latencies(of)) for backend, of in runs.items()]
    return f"`ringraft bench {short} BACKEND`, 5 rounds:\n\n{table(('backend', *LATENCY_HEAD), rows)}"


def can_steal() -> bool:
    """`--steal` needs real-time threads."""
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    except PermissionError:
        return False
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    return True


def stop_flushing(address: str) -> None:
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=30) as connection:
        connection.sendall(b"CONFIG SET appendonly no\r\n")
        if (answer := connection.recv(256)) != b"+OK\r\n":
            raise Failure(f"{address} does not switch its log off: {answer!r}")


def groups(lab: Lab) -> str:
    lab.say("many groups")
    load = f"--closed --clients 64 --warmup 0s --duration {lab.size(800, 200)}ms"
    with lab.cluster(1, 1, 2) as one, lab.cluster(1, 64, 2) as many:
        loads = {"1": f"{one.endpoints} --keep-keys {load}", "64": f"{many.endpoints} --keep-keys {load}"}
        runs = lab.in_turns(loads, 5, [PROBE, "entries", lab.binary])
    paths = ("entries_per_put", "server_cpu_us_per_op")
    more_entries, more_cpu = (runs["64"].median(path) - runs["1"].median(path) for path in paths)

    idle = f"--idle --warmup 1s --duration {lab.size(4, 1)}s"
    few, thousand = (lab.bench(f"{idle} --groups {count}")["idle"][0] for count in (1, 1000))
    memory, cpu = ((thousand[key] - few[key]) / 999 / 3 for key in ("rss_bytes", "cpu_percent"))

    # The CPU time is near the noise of the two runs, so their difference can be negative.
    cpu_text = f"{number(cpu * 10_000)} us of CPU per second" if cpu > 0 else "too little CPU time to measure"
    return (
        f"On one node, 64 groups reach {runs['64'].over(runs['1']):.2f} of the puts/s of one group. They write "
        f"{number(more_entries)} more entries per put, and each costs about {number(more_cpu / more_entries)} us of CPU "
        f"(`ringraft bench --endpoints NODE --keep-keys {load}`, 5 rounds).\n\n"
        f"An idle group costs a node {number(memory / 1024)} KiB, and {cpu_text} "
        f"(`ringraft bench {idle} --groups N`, from the difference between 1 and 1,000 groups)."
    )


def wal(lab: Lab) -> str:
    lab.say("the log alone")
    short = f"--rounds {lab.size(5, 1)} --milliseconds {lab.size(150, 50)}"
    flags: Command = [*short.split(), "--directory", lab.directory]
    bare = []
    for kibibytes in (4, 256):
        rows = {row["name"]: row for row in lab.json([*WAL_BENCH, *flags, "--kibibytes", str(kibibytes)])["rows"]}
        ours = rows["wal, 2 overlapping, O_DSYNC"]
        loop = max((row for name, row in rows.items() if name.startswith("system")), key=lambda row: row["to_system_calls"])
        rates = (number(row["batches_per_s"]) for row in (ours, loop))
        bare.append((f"{kibibytes} KiB", *rates, ratio(ours["to_system_calls"] / loop["to_system_calls"])))
    engine = []
    for load in lab.json([*WAL_RIVAL, *flags])["loads"]:
        shape = (str(load[key]) for key in ("groups", "entries", "bytes"))
        rates = (number(load[name]["entries_per_s"]) for name in ("ringraft-wal", "raft-engine"))
        engine.append((*shape, *rates, ratio(load["ratio"])))
    head = ("groups", "entries per batch", "bytes per entry", "ringraft", "raft-engine", "ratio")
    return (
        f"`cargo bench -p ringraft-engine --bench device -- {short} --directory DIR --kibibytes N`. Batches per second:\n\n"
        f"{table(('batch', 'ringraft', 'bare loop', 'ratio'), bare)}\n\n"
        f"`cargo run --release --manifest-path bench/rivals/Cargo.toml -- {short} --directory DIR`. Entries per second:\n\n"
        f"{table(head, engine)}"
    )


def restart(lab: Lab) -> str:
    lab.say("restarts")
    puts, rows = lab.size(1_000_000, 10_000), []
    for count in (6, 64):
        output = lab.run([CHECKOUT / "bench/restart.sh", lab.binary, str(count), str(puts)])
        one, everyone = re.findall(r"healthy after (\S+) s;.* (\d+) MiB of memory", output)
        rows.append((f"{count:,}", f"{one[0]} s", f"{everyone[0]} s", f"{max(int(one[1]), int(everyone[1]))} MiB"))
    head = ("groups", f"one node returns after {puts:,} puts", "all nodes restart", "memory of a node")
    return f"`bench/restart.sh target/release/ringraft GROUPS`, until the cluster is healthy:\n\n{table(head, rows)}"


def resharding(lab: Lab) -> str:
    lab.say("another number of shards")
    keys = lab.size(100_000, 1_000)
    output = lab.run([CHECKOUT / "bench/shards.sh", lab.binary, str(keys)])
    ways = re.findall(r"to (\d) shard\(s\): (\d+) s in all, the longest request took (\S+) s", output)
    rows = [(f"{3 - int(shards)} to {shards}", f"{took} s", f"{longest} s") for shards, took, longest in ways]
    method = f"`bench/shards.sh target/release/ringraft`: three nodes with {keys:,} keys, under `bench --verify --rate 1000`."
    return f"{method} No request fails.\n\n{table(('shards', 'the whole change', 'the longest request'), rows)}"


def backup(lab: Lab) -> str:
    lab.say("a backup")
    keys, file = lab.size(500_000, 5_000), lab.directory / "measured.backup"
    with lab.cluster(3, 1, 0) as cluster:
        data = f"{cluster.flags} --keys {keys} --value-size 1000 --warmup 0s"
        lab.bench(f"{data} --closed --preload always --duration 100ms")
        load = f"{data} --rate 5000 --duration {lab.size(3000, 300)}ms"
        alone = lab.bench(load)
        with lab.started([lab.binary, "bench", "--json", *load.split()]) as loading:
            saved = timed(lab, [lab.binary, "backup", "--dir", cluster.directory, "--to", file])
            beside = json.loads(lab.finish(loading))
    node = f"--id 1 --cluster-id {'5' * 32} --peers 1=127.0.0.1:7100".split()  # this node is never started
    restored = timed(lab, [lab.binary, "restore", file, "--data-dir", lab.directory / "restored", *node])
    before, during = (number(report["latency_us"]["p99"] / 1000) for report in (alone, beside))
    rows = [("`ringraft backup`", *saved), ("`ringraft restore`", *restored)]
    return (
        f"{table((f'{keys:,} values of 1,000 bytes', 'time', 'memory of the command'), rows)}\n\n"
        f"`ringraft bench --rate 5000 --duration 3s` on these keys has a p99 of {before} ms alone, and of {during} ms "
        "when it starts together with the backup."
    )


def timed(lab: Lab, command: Command) -> tuple[str, str]:
    """The duration of a command, and the peak of its memory."""
    began, peak_kib = time.monotonic(), 0
    with lab.started(command) as process:
        while process.poll() is None:
            if time.monotonic() > began + 120:
                raise Failure(f"this takes more than two minutes: {command!r}")
            found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())
            peak_kib = int(found[1]) if found else peak_kib
            time.sleep(0.02)
        seconds = time.monotonic() - began
        lab.finish(process)
    return f"{number(seconds)} s", f"{number(peak_kib / 1024)} MiB"


def machine(lab: Lab, main: Runs, rivals: list[Report]) -> str:
    host = main.reports[0]["host"]
    kernel = ".".join(host["kernel"].split(".")[:2])
    versions = ", ".join(
        f"{NAMES[report['settings'].get('server', report['target'])]} {report['settings']['version']}" for report in rivals
    )
    flush_us = number(main.median("machine.before_load.flush_p50_us"))
    rows = [
        ("processor", f"{host['processor']}, {host['processors']} cores; Linux {kernel}"),
        ("disk", f"{', '.join(disk['filesystem'] for disk in host['disks'])}; a flush of 4 KiB takes {flush_us} us"),
        ("steal", f"{statistics.median(lab.steal):.0f}% in the median run, {max(lab.steal):.0f}% in the worst"),
        ("rivals", versions or "none is installed"),
    ]
    return table(("the machine", ""), rows)
