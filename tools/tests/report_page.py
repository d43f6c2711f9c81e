#!/usr/bin/env python3
"""Opens the pages of real runs in Chromium, and uses them: tools/tests/report_page.sh BINARY [DIRECTORY]

The runs are a calm one, one with a killed leader, one with a frozen leader, one beside a Redis that is paused, a sweep and a comparison.
DIRECTORY keeps their pages, and a screenshot of each.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from playwright.sync_api import sync_playwright

BINARY = sys.argv[1]
RIVALS = Path(__file__).resolve().parents[2] / "bench/rivals.sh"
LOAD = ["--rate", "2000", "--warmup", "1s"]
MARKUP = '<a href="//example.invalid">x</a><img src=x onerror=alert(1)></script>'


def run(*command):
    return subprocess.run(list(map(str, command)), check=True, stdout=subprocess.PIPE, text=True).stdout


def bench_during(arguments, line, act):
    """Acts when the line of progress begins like this."""
    with subprocess.Popen([BINARY, "bench", "--progress", *LOAD, *map(str, arguments)], stderr=subprocess.PIPE, text=True) as bench:
        next(said for said in bench.stderr if " ".join(said.split()).startswith(line))
        act()
        rest = bench.stderr.read()
    assert bench.returncode == 0, rest


def signal_leader(cluster, out, number):
    """Returns the node that got the signal."""
    started = json.loads(run(BINARY, "cluster", "start", "--json", "--dir", cluster, "--groups", "1"))
    try:
        shards = json.loads(run(BINARY, "status", "--json", "--dir", cluster))["shards"]
        leader = next(shard["node"] for shard in shards if shard["groups"][0]["role"] == "leader")
        pid = next(node["pid"] for node in json.loads((cluster / "cluster.json").read_text())["nodes"] if node["id"] == leader)
        arguments = ["--endpoints", ",".join(started["endpoints"]), "--duration", "10s", "--keep-keys", "--output", out]
        bench_during(arguments, "ringraft 4 s", lambda: os.kill(pid, number))
        return leader
    finally:
        run(BINARY, "cluster", "stop", "--dir", cluster)


def pause_rival(work, out):
    flags = run(RIVALS, "start", work / "rivals").split()
    try:
        port = flags[flags.index("--redis") + 1].split(":")[1]
        pid = next(int(line.split()[0]) for line in (work / "rivals/pids").read_text().splitlines() if line.endswith(port))

        def pause():
            os.kill(pid, signal.SIGSTOP)
            time.sleep(0.5)
            os.kill(pid, signal.SIGCONT)

        bench_during([*flags, "--duration", "6s", "--output", out], "redis 2 s", pause)
    finally:
        run(RIVALS, "stop", work / "rivals")


def opened(browser, path, width=1200):
    page, trouble = browser.new_page(viewport={"width": width, "height": 900}), []
    page.on("pageerror", trouble.append)
    page.on("dialog", trouble.append)
    page.on("console", lambda message: message.type == "error" and trouble.append(message.text))
    page.on("request", lambda request: request.url.startswith(("file:", "data:")) or trouble.append(request.url))
    page.goto(path.as_uri())
    page.wait_for_selector("body[data-drawn]")
    assert not trouble, trouble
    assert page.locator(".plot").count() == page.locator(".plot .cartesianlayer").count() > 0
    assert page.evaluate("document.documentElement.scrollWidth") <= width, "the page is wider than the window"
    page.screenshot(path=path.parent.with_name(f"{path.parent.name}-{width}.png"), full_page=True)
    return page


def traces(page):
    return page.evaluate("[...document.querySelectorAll('.plot')].map(plot => plot.data)")


def check_calm(page):
    assert page.locator(".tiles dt").all_inner_texts() == ["ringraft ops/s", "p50", "p99", "p99.9", "errors"]
    assert " up with 2,000 ops/s" in page.locator(".headline").last.inner_text()
    assert {"heatmap", "bar"} <= {trace.get("type") for plot in traces(page) for trace in plot}
    plot = page.locator(".plot").first
    plot.scroll_into_view_if_needed()
    box = plot.locator(".nsewdrag").first.bounding_box()
    left, right, middle = box["x"] + box["width"] * 0.3, box["x"] + box["width"] * 0.6, box["y"] + box["height"] / 2
    page.mouse.move(left, middle, steps=3)
    plot.locator(".hoverlayer", has_text=re.compile(r"ringraft p99 : [\d.,]+ (µs|ms|s)")).wait_for(state="attached")

    def until_all_begin(condition):
        # The page's policy forbids what `wait_for_function` does.
        for _ in range(200):
            starts = page.evaluate("[...document.querySelectorAll('.plot')].slice(0, 3).map(it => it.layout.xaxis.range[0])")
            if len(set(starts)) == 1 and condition(starts[0]):
                return
            page.wait_for_timeout(50)
        raise AssertionError(starts)

    page.mouse.down()
    page.mouse.move(right, middle, steps=5)
    page.mouse.up()
    until_all_begin(lambda start: start > 1)
    page.wait_for_timeout(500)
    page.mouse.dblclick(left, middle)
    until_all_begin(lambda start: start == 0)
    plot.locator(".legendtoggle").first.click()
    plot.locator(".legend .traces[style*='opacity: 0.5']").first.wait_for()
    assert traces(page)[0][0]["visible"] == "legendonly"


def names_failover(text, leader):
    return re.match(rf"node {leader} went silent at [\d.]+ s, and nodes? .* took over at [\d.]+ s", text)


def check_killed(page, leader):
    """The page names the failover, although that is usually too short to count as a stall."""
    texts = page.locator(".headline, .warning").all_inner_texts()
    assert any(names_failover(text, leader) for text in texts), texts


def check_frozen(page, leader):
    first = page.locator(".headline").first.inner_text()
    assert names_failover(first, leader), first
    assert "way to node" not in " ".join(page.locator(".headline, .warning").all_inner_texts())
    assert None in traces(page)[0][0]["y"], "the line has no gap"


def check_rivals(page):
    assert "p99 / redis" in page.locator(".tiles dt").all_inner_texts()
    assert any(text.startswith("redis: answers stalled") for text in page.locator(".warning").all_inner_texts())
    lines = [trace for plot in traces(page) for trace in plot if "line" in trace and "yaxis" not in trace]
    colours = {(line["name"].split()[0], line["line"]["color"]) for line in lines}
    assert len(colours) == len({system for system, _ in colours}) == len({colour for _, colour in colours}) > 1, colours


def with_markup(out):
    """The report of the killed leader, with markup in every text that a server can supply."""
    shutil.copytree(out / "killed", out / "edited")
    report = json.loads((out / "edited/report.json").read_text())
    report["warnings"], report["settings"]["version"], report["run"]["command"] = [MARKUP], MARKUP, [MARKUP]
    report["events"] = [{"at_s": 1.0, "kind": "members", "text": MARKUP}]
    (out / "edited/report.json").write_text(json.dumps(report))
    run(BINARY, "bench", "merge", out / "edited", "--output", out / "markup")


def check_markup(page):
    plot = page.locator(".plot").first
    plot.scroll_into_view_if_needed()
    box = plot.locator(".nsewdrag").first.bounding_box()
    page.mouse.move(box["x"] + box["width"] * 0.1, box["y"] + 5, steps=3)
    plot.locator(".hoverlayer", has_text=MARKUP).wait_for(state="attached")
    assert page.locator("img, a:not(nav a)").count() == 0 and page.inner_text("body").count(MARKUP) >= 4


with tempfile.TemporaryDirectory(prefix="ringraft-page-", dir="/var/tmp") as name, sync_playwright() as playwright:
    work = Path(name)
    out = Path(sys.argv[2]).resolve() if len(sys.argv) > 2 else work
    short = ["--nodes", "1", "--warmup", "0s", "--duration", "500ms"]
    run(BINARY, "bench", *LOAD, "--duration", "6s", "--output", out / "calm")
    killed = signal_leader(work / "killed-cluster", out / "killed", signal.SIGKILL)
    frozen = signal_leader(work / "frozen-cluster", out / "frozen", signal.SIGSTOP)
    pause_rival(work, out / "rivals-paused")
    with_markup(out)
    run(BINARY, "bench", "sweep", "--rates", "200,500,2000", "--before", BINARY, "--output", out / "sweep", "--", *short)
    # Equal builds differ by chance, which gives exit code 1.
    subprocess.run([BINARY, "bench", "compare", BINARY, BINARY, "--rounds", "5", "--output", out / "compare", "--", "--rate", "500", *short], check=False)
    chromium = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    check_calm(opened(chromium, out / "calm/report.html"))
    check_killed(opened(chromium, out / "killed/report.html"), killed)
    check_frozen(opened(chromium, out / "frozen/report.html"), frozen)
    check_rivals(opened(chromium, out / "rivals-paused/report.html"))
    check_markup(opened(chromium, out / "markup/report.html"))
    opened(chromium, out / "killed/report.html", width=400)
    assert opened(chromium, out / "sweep/sweep.html").locator(".tiles div").count() == 2
    assert opened(chromium, out / "compare/compare.html").locator(".tiles div").count() >= 3
print("the pages draw, show values, zoom, hide series, and tell what happened")
