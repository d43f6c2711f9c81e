"""The table "Where we lose" of performance.md. It selects ratios that `tables.py` and `matrix.py` have measured."""

from .comparison import THREE
from .lab import NAMES, Runs
from .matrix import Cell
from .pages import table

# Each row has its label, the name of its load in the throughput runs or in the matrix, and the cause of the loss.
ROWS = (
    ("puts, one client", "puts, 1 client", "Each put waits for a follower's fsync."),
    ("puts, one connection per client", "puts, 256 clients with a connection each", "Each request and reply costs a system call."),
    ("puts of 16 KiB", "puts of 16 KiB, 64 clients", "Three replicas write to one disk."),
    ("gets", "linearizable gets, 256 clients", "A linearizable read waits for a follower's reply."),
    ("Redis `GET`", "Redis protocol: gets, 256 clients", "It has the same wait."),
    ("pipelined `INCR`", "valkey-benchmark: INCR", "Every replica executes the command."),
    ("pipelined `INCR`, 64 groups", "valkey-benchmark: INCR, 64 groups", "Each group batches fewer requests."),
    ("gRPC puts", "gRPC: puts", "The gateway decodes and forwards each request."),
    ("gRPC gets", "gRPC: gets", "The gateway costs several times the CPU of the read itself."),
    ("HTTP puts", "HTTP: puts", "As with gRPC, and each request in flight needs its own connection."),
    ("HTTP gets", "HTTP: gets", "As with gRPC, and each request in flight needs its own connection."),
)


def summary(throughput: dict[str, dict[str, Runs]], cells: list[Cell], rival: str) -> str:
    """Leaves out a load that was not measured, or in which ringraft is not behind `rival`."""
    ratios = {load: runs[THREE].over(runs[rival]) for load, runs in throughput.items()}
    ratios |= {load: ratio for ratio, load, _, _ in cells}
    rows = [(label, f"{ratios[load]:.2f}", cause) for label, load, cause in ROWS if load in ratios and round(ratios[load], 2) < 1]
    return f"Throughput of three nodes with six groups, relative to one {NAMES[rival]}:\n\n{table(('load', 'ratio', 'cause'), rows)}"
