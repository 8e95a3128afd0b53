#!/usr/bin/env python3
"""The broker's part of a Spring test, with kraft's @EmbeddedKafka over that with Spring's. The target is at most 0.1.

    tests/bench/spring.py [--runs 7] [VERSION OF SPRING BOOT]...

It is the time to open and close a context with one broker, two topics and no beans. Each run is a new JVM that has loaded
Spring, and does this twice: the first context also loads the broker's classes. The two sides alternate, and a row has the
median of their ratios. The kit is installed in the local Maven repository.
"""

import argparse
import os
import shutil
import statistics

from harness import CACHE, KRAFT, ROOT, run, run_main
from harness.paths import existing

WORK = CACHE / "spring-bench"


def class_path(boot: str) -> str:
    project = WORK / f"boot-{boot}"
    shutil.copytree(ROOT / "kits/java/spring-tests", project, ignore=shutil.ignore_patterns("shop"), dirs_exist_ok=True)
    run("mvn", "-q", "-B", f"-Dboot={boot}", "test-compile", "dependency:build-classpath", "-Dmdep.outputFile=jars",
        cwd=project, timeout=900)
    return f"{project}/target/test-classes:{(project / 'jars').read_text()}"


def seconds(classes: str, side: str) -> list[float]:
    output = run("java", "-XX:TieredStopAtLevel=1", "-cp", classes, "bench.BrokerTime", side,
                 env={**os.environ, "KRAFT": str(existing(KRAFT))})
    line = next(line for line in output.decode().splitlines() if line.startswith("seconds "))
    return [float(word) for word in line.split()[1:]]


def compare(boot: str, runs: int) -> None:
    classes = class_path(boot)
    times: dict[str, list[list[float]]] = {"kraft": [], "spring": []}
    for turn in range(runs):
        for side in sorted(times, reverse=turn % 2 == 1):
            times[side].append(seconds(classes, side))
    for index, context in enumerate(["first", "second"]):
        ours, theirs = ([both[index] for both in side] for side in times.values())
        ratios = sorted(one / other for one, other in zip(ours, theirs, strict=True))
        print(f"Boot {boot}, {context} context: {statistics.median(ratios):.3f} ({ratios[0]:.3f} to {ratios[-1]:.3f}), "
              f"{statistics.median(ours):.3f} s over {statistics.median(theirs):.3f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("versions", nargs="*", default=["3.5.6", "4.1.0"])
    parser.add_argument("--runs", type=int, default=7)
    options = parser.parse_args()
    run("mvn", "-q", "-B", "-f", ROOT / "kits/java/pom.xml", f"-DbuildDirectory={WORK}/kit", "-Dmaven.test.skip", "install",
        timeout=900)
    for boot in options.versions:
        compare(boot, options.runs)


if __name__ == "__main__":
    run_main(main)
