"""redis-py's own tests against a local cluster: `redis_suite.py PACKAGE FOLDER`.

PACKAGE is its source package, FOLDER that of a cluster with one group. Failing tests must be listed in redis_suite.txt.
A test with an unexpected result runs once more, alone: some depend on timing. Exit code 0: all ended as expected.
"""

import json
import pathlib
import subprocess
import sys
import xml.etree.ElementTree as xml

FILES = ["test_cluster.py", "test_cluster_transaction.py", "test_encoding.py", "test_lock.py", "test_pipeline.py"]


def run(package, cluster, tests):
    """Runs tests; returns the reason for each failure, by test name."""
    nodes = json.loads((cluster / "cluster.json").read_text())["nodes"]
    url = f"redis://127.0.0.1:{nodes[0]['addresses'][0].rsplit(':', 1)[1]}"
    report = cluster / "tests.xml"
    command = [sys.executable, "-B", "-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", "--timeout=20"]
    command += [f"--junitxml={report}", f"--redis-url={url}", f"--redis-mod-url={url}", "--redis-cluster-nodes=3"]
    output = cluster / "tests.log"
    with output.open("w") as log:
        code = subprocess.run(command + tests, cwd=package / "tests", stdout=log, stderr=log, check=False).returncode
    if code not in (0, 1):
        sys.exit(f"pytest ended with {code}:\n{output.read_text()[-4000:]}")
    failed, count = {}, 0
    for case in xml.parse(report).iter("testcase"):
        count += 1
        path = case.get("classname").removeprefix("tests.").split(".")
        for problem in [*case.iter("failure"), *case.iter("error")]:
            failed["::".join([path[0] + ".py", *path[1:], case.get("name")])] = problem.get("message")
    return failed, count


def main():
    package, cluster = (pathlib.Path(path).resolve() for path in sys.argv[1:3])
    lines = pathlib.Path(__file__).with_suffix(".txt").read_text().splitlines()
    expected = {line for line in lines if line.startswith("test_")}
    failed, count = run(package, cluster, FILES)
    surprises = sorted(expected ^ failed.keys())
    if surprises:
        again, _ = run(package, cluster, surprises)
        surprises = [test for test in surprises if (test in expected) != (test in again)]
        failed.update(again)
    for test in surprises:
        print(f"{test}: passes now; remove it from the list" if test in expected else f"{test}: {failed[test]}")
    print(f"{count} tests of redis-py, {len(expected)} of them expected to fail, {len(surprises)} not as expected")
    sys.exit(bool(surprises))


if __name__ == "__main__":
    main()
