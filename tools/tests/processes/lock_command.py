"""The processes and signals of `ringraft lock`, for lock_command.rs: lock_command.py BINARY ENDPOINTS CASE

It runs in an empty directory.
"""

import contextlib
import fcntl
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import termios
import time
from pathlib import Path
from signal import (
    SIGCHLD,
    SIGCONT,
    SIGHUP,
    SIGINT,
    SIGKILL,
    SIGPIPE,
    SIGQUIT,
    SIGSTOP,
    SIGTERM,
    SIGTSTP,
    SIGUSR1,
)

BINARY, os.environ["RINGRAFT_ENDPOINTS"], CASE = sys.argv[1:]
TIMEOUT_S = 60
NUMBERS = itertools.count()
LAST = signal.SIGRTMAX
SHORT = ("--ttl-ms", "4000")

# A server with one worker. Both note each signal that they get, until the signal LAST.
SERVER = """
import os, signal, sys
signals = signal.valid_signals() - {signal.SIGCHLD}
signal.pthread_sigmask(signal.SIG_BLOCK, signals)
worker = os.fork()
notes = open(sys.argv[1] + (".server" if worker else ".worker"), "w", 1)
print(os.getpid(), file=notes)
while (number := signal.sigwait(signals)) != signal.SIGRTMAX:
    print(int(number), file=notes)
if worker:
    os.kill(worker, number)
    os.wait()
"""
# The monotonic clock loses as many seconds as the file `asleep` has bytes.
SUSPEND = """
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *time) {
    struct stat file;
    int has_slept = id == CLOCK_MONOTONIC && !stat("asleep", &file), result = syscall(SYS_clock_gettime, id, time);
    if (has_slept) time->tv_sec -= file.st_size;
    return result;
}
"""


def until(condition):
    end = time.monotonic() + TIMEOUT_S
    while not (found := condition()):
        assert time.monotonic() < end, "it has not happened"
        time.sleep(0.01)
    return found


def numbers(path):
    return [int(word) for word in Path(path).read_text().split()] if Path(path).exists() else []


def stat(pid):
    """The fields from the state on."""
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return ["Z", "0"]


def runs(pid):
    return stat(pid)[0] not in "ZX"


def children(pid):
    return [int(name) for name in os.listdir("/proc") if name.isdigit() and stat(name)[1] == str(pid)]


def lock(name, *flags):
    return [BINARY, "lock", name, *flags, "--"]


def wrappers():
    """(what it is called, a new name, the words before a command)"""
    for kind in "bare", "flock", "lock", "lock for a server":
        name = f"job{next(NUMBERS)}"
        words = {"bare": [], "flock": ["flock", name + ".lock"], "lock": lock(name)}
        yield kind, name, words.get(kind, lock(name, "--signals", "command"))


@contextlib.contextmanager
def started(words, is_piped=False, prepare=lambda: None, **options):
    """A process that leads a session with a terminal."""

    def begin():
        fcntl.ioctl(slave, termios.TIOCSCTTY, 0)
        for number in SIGHUP, SIGINT, SIGQUIT, SIGTSTP:
            signal.signal(number, signal.SIG_DFL)
        prepare()

    master, slave = os.openpty()
    options = {"stdin": subprocess.PIPE if is_piped else slave, "stdout": slave, "text": True, **options}
    with subprocess.Popen(words, start_new_session=True, preexec_fn=begin, **options) as process:
        process.terminal = master
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, SIGKILL)
    os.close(master)
    os.close(slave)


def send(process, how, number):
    if how == "typed":
        os.write(process.terminal, {SIGINT: b"\x03", SIGQUIT: b"\x1c", SIGTSTP: b"\x1a"}[number])
    else:
        os.kill(-process.pid if how == "group" else process.pid, number)


def who_gets(name, words, how, number, is_piped):
    """How often the server and its worker get a signal."""
    notes = [f"{name}.server", f"{name}.worker"]
    # flock would die of the signal, and the terminal would then hang up.
    is_flock = words[:1] == ["flock"]
    spare = (lambda: signal.pthread_sigmask(signal.SIG_BLOCK, [number])) if is_flock else (lambda: None)
    with started([*words, sys.executable, "-S", "-c", SERVER, name], is_piped, spare) as process:
        until(lambda: all(map(numbers, notes)))
        send(process, how, number)
        if not (is_flock and how == "process"):
            until(lambda: numbers(notes[0])[1:])
        # Signals are passed on in order, so a second copy would come before this one.
        os.kill(numbers(notes[0])[0] if is_flock else process.pid, LAST)
        assert process.wait(TIMEOUT_S) == 0
    got = [numbers(path)[1:] for path in notes]
    assert set(got[0] + got[1]) <= {number}, got
    return tuple(map(len, got))


def end_of(name, words, how, number):
    """What the caller sees of a command that a signal ends."""
    with started([*words, "sh", "-c", f"ulimit -c 0; echo $$ > {name}; exec sleep 600"]) as process:
        command = until(lambda: numbers(name))[0]
        os.kill(command, number) if how == "command" else send(process, how, number)
        return process.wait(TIMEOUT_S)


def inheritance(words, prepare, is_piped):
    """What a command finds in its process."""
    with open(os.devnull) as extra:
        options = {"stdout": subprocess.PIPE, "pass_fds": [extra.fileno()]}
        show = ["grep", "-hE", "^(Sig(Blk|Ign)|ShdPnd|THP|Umask|NSpgid|NSsid|Cpus_allowed|Max)", "/proc/self/status", "/proc/self/limits"]
        files = "ls -l /proc/self/fd | grep -o '>.*' | grep -v '[.]lock' | tr -d 0-9; pwd; env | grep -v RINGRAFT_LOCK | sort; exit 42"
        found = []
        for command in show, ["sh", "-c", files]:
            with started([*words, *command], is_piped, prepare, **options) as process:
                found += process.stdout.read().replace(f"\t{process.pid}\n", " the caller's child\n").splitlines()
                found.append(process.wait(TIMEOUT_S))
        return found


def compare():
    """The same cases bare, under flock and under lock. Each difference from the bare command is named here."""
    every = signal.valid_signals() - {SIGKILL, SIGSTOP, SIGCHLD, signal.SIGTTIN, signal.SIGTTOU}
    cases = [(how, number, how == "group") for how in ("process", "group") for number in every if number <= signal.SIGRTMIN]
    cases += itertools.product(["typed"], [SIGINT, SIGQUIT, SIGTSTP], [False, True])
    for how, number, is_piped in [*cases, ("process", SIGINT, True), ("group", SIGINT, False)]:
        found = {kind: who_gets(name, words, how, number, is_piped) for kind, name, words in wrappers()}
        expected = dict.fromkeys(found, found["bare"])
        if how == "process":
            expected["flock"] = (0, 0)
            expected["lock"] = (1, int(number in (SIGTERM, SIGINT, SIGHUP)))
        assert found == expected, (how, number, is_piped, found)

    cases = itertools.product(["process", "group", "command"], [SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGPIPE, SIGKILL])
    for how, number in [*cases, ("typed", SIGINT)]:
        found = {kind: end_of(name, words, how, number) for kind, name, words in wrappers()}
        expected = dict.fromkeys(found, found["bare"])
        if how == "command":
            expected["flock"] = 128 + number
        if how == "command" or number in (SIGTERM, SIGHUP) or (how, number) == ("process", SIGINT):
            expected["lock"] = 128 + number
        assert found == expected, (how, number, found)

    def unusual():
        for number in SIGCHLD, SIGPIPE, SIGHUP, SIGINT:
            signal.signal(number, signal.SIG_IGN)
        signal.pthread_sigmask(signal.SIG_BLOCK, [SIGUSR1, SIGTERM])
        os.umask(0o027)

    for prepare, is_piped in (lambda: None, False), (unusual, True):
        found = {kind: inheritance(words, prepare, is_piped) for kind, _, words in wrappers()}
        for kind, lines in found.items():
            # flock does not pass on that SIGCHLD is ignored.
            others = [line for line in set(lines) ^ set(found["bare"]) if kind != "flock" or "SigIgn" not in line]
            assert not others and len(lines) == len(found["bare"]), (kind, others)


@contextlib.contextmanager
def holder(before="", **options):
    """A script with two workers, one in a session of its own. Yields lock, its supervisor, and a check for the next holder."""
    name = f"job{next(NUMBERS)}"
    script = f"ulimit -c 0; sleep 100 & first=$!; setsid sleep 100 & echo $PPID $$ $first $! > {name}; wait"
    with started([*lock(name, *SHORT), *before.split(), "sh", "-c", script], **options) as process:
        supervisor, *work = until(lambda: numbers(name))
        until(lambda: stat(work[2])[3] == str(work[2]))

        def passes_on(is_work_over=True):
            states = " ".join(f"/proc/{pid}/stat" for pid in work)
            seen = subprocess.check_output([*lock(name), "sh", "-c", f"cat {states} 2>&-; true"], text=True, timeout=TIMEOUT_S)
            assert all(") Z" in line for line in seen.splitlines()) == is_work_over, seen

        process.name, process.work = name, work
        yield process, supervisor, passes_on


def endings():
    """However lock ends or stands still, the next holder finds none of the work."""
    cases = [("process", number) for number in (SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, signal.SIGALRM, SIGKILL, SIGSTOP)]
    for how, number in [*cases, ("group", SIGTERM), ("group", SIGKILL), ("group", SIGSTOP), ("typed", SIGQUIT), ("typed", SIGINT)]:
        with holder() as (process, _, passes_on):
            send(process, how, number)
            passes_on()
    with holder() as (process, supervisor, passes_on):
        assert b"ringraft" not in Path(f"/proc/{supervisor}/cmdline").read_bytes(), "pkill -f must spare it"
        os.kill(supervisor, SIGKILL)
        passes_on()
    with holder() as (process, _, passes_on):
        for pid in [*children(process.pid), process.pid]:  # as `kill $(pidof ringraft)` does
            os.kill(pid, SIGTERM)
        passes_on()
    with holder() as (process, _, passes_on):
        os.kill(process.work[0], SIGKILL)
        passes_on()
    with holder() as (process, supervisor, _):
        os.kill(supervisor, SIGSTOP)
        subprocess.check_output([BINARY, "delete", process.name])
        assert process.wait(TIMEOUT_S) == 6 and not any(map(runs, process.work))


def suspend():
    """The work ends by the holder's own clock: lock stays stopped, so no answer of the cluster can tell of the loss."""
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", "suspend.so"], input=SUSPEND, text=True, check=True)
    with holder(env={**os.environ, "LD_PRELOAD": os.path.abspath("suspend.so")}) as (process, supervisor, passes_on):
        os.kill(supervisor, SIGSTOP)
        send(process, "group", SIGSTOP)
        passes_on(is_work_over=False)
        Path("asleep").write_bytes(bytes(2 * TIMEOUT_S))
        os.kill(supervisor, SIGCONT)
        until(lambda: not any(map(runs, process.work)))
        Path("asleep").unlink()
        send(process, "group", SIGCONT)
        assert process.wait(TIMEOUT_S) == 6


def other_commands():
    """They restore the terminal, and wait for their children, in the same places."""
    with started([BINARY, "dashboard"]) as process:
        until(lambda: not termios.tcgetattr(process.terminal)[3] & termios.ECHO)
        process.terminate()
        assert process.wait(TIMEOUT_S) == -SIGTERM and termios.tcgetattr(process.terminal)[3] & termios.ECHO
    environment = {name: value for name, value in os.environ.items() if name != "RINGRAFT_ENDPOINTS"}
    bench = [BINARY, "bench", "--nodes", "1", "--rate", "50", "--duration", "1s", "--json", "--", "--segment-bytes=32MiB"]
    with started(bench, prepare=lambda: signal.signal(SIGCHLD, signal.SIG_IGN), env=environment, stdout=subprocess.PIPE) as process:
        assert json.load(process.stdout) and process.wait(TIMEOUT_S) == 0


def other_users():
    os.chmod(".", 0o777)
    with holder("setpriv --reuid 65534") as (process, _, passes_on):
        process.kill()
        passes_on()
    # Without this capability, root may not kill the processes of another user.
    words = ["setpriv", "--bounding-set", "-kill", *lock("denied", *SHORT), "setpriv", "--reuid", "65534"]
    with open("said", "w") as said, started([*words, "sh", "-c", "echo $$ > pid; exec sleep 100"], stderr=said) as process:
        pid = until(lambda: numbers("pid"))[0]
        subprocess.check_output([BINARY, "delete", "denied"])
        assert process.wait(TIMEOUT_S) == 6
    text = Path("said").read_text()
    assert f"may not kill them: [{pid}]" in text and "was ended" not in text, text


def first_process():
    """As process 1 of a container, every command that waits ends on SIGTERM."""

    def is_connected(pid):
        with contextlib.suppress(OSError):
            return any("socket" in os.readlink(path) for path in Path(f"/proc/{pid}/fd").iterdir())

    def terminated(words, is_ready=is_connected):
        with started(["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", *words], is_piped=True) as process:
            os.kill(until(lambda: [*filter(is_ready, children(process.pid))])[0], SIGTERM)
            return process.wait(TIMEOUT_S)

    with holder() as (process, _, _):
        for words in [*lock(process.name), "true"], [BINARY, "watch", "a"], [BINARY, "shell"], [BINARY, "dashboard"]:
            assert terminated(words) == 128 + SIGTERM, words
    assert terminated([*lock("free"), "sh", "-c", "echo 1 > held; sleep 600"], lambda _: numbers("held")) == 128 + SIGTERM


assert shutil.which("flock"), "this test needs util-linux"
globals()[CASE]()
