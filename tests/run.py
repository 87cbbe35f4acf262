#!/usr/bin/env python3
"""run.py [--all | --only SECTION,... | --changed [COMMIT]] [--list] -- runs the tests side by side; scripts/test calls it and describes it.

What a test prints is shown in one piece when it ends, if it fails. The last line counts: N passed, N failed[, N skipped]."""

import argparse
import signal
import subprocess
import sys

sys.path.insert(0, f"{sys.path[0]}/runner")
sys.path.insert(1, f"{sys.path[0]}/../clients/lib")
import changes
import install
from jobs import TOP
from schedule import Runner
from sections import SECTIONS, jobs_of, short_run, with_prerequisites

GCC_MIN = 16


def outdated_tools(has_clients: bool) -> list[str]:
    """What the whole run needs beyond Debian's packages. Without its toolchain, a client would only be skipped."""
    python = (TOP / ".python-version").read_text().strip()
    gcc = subprocess.run(["gcc", "-dumpversion"], capture_output=True, text=True, check=True).stdout.strip()
    outdated = []
    if sys.version_info < tuple(map(int, python.split("."))):
        outdated.append(f"python3 has version {sys.version.split()[0]}: install version {python} or later")
    if int(gcc.split(".")[0]) < GCC_MIN:
        outdated.append(f"gcc has version {gcc}: install version {GCC_MIN} or later")
    for command in install.TOOLCHAINS if has_clients else ():
        try:
            install.toolchain(command)
        except install.Missing as reason:
            outdated.append(str(reason))
    return outdated


def main() -> int:
    parser = argparse.ArgumentParser(usage=__doc__, allow_abbrev=False)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--all", dest="only", action="store_const", const=",".join(SECTIONS))
    choice.add_argument("--only")
    choice.add_argument("--changed", nargs="?", const="")
    parser.add_argument("--list", action="store_true")
    options = parser.parse_args()
    sections = [] if options.only is None else options.only.split(",")
    for section in sections:
        if section not in SECTIONS:
            print(f"test: no section {section}; there are: {' '.join(SECTIONS)}", file=sys.stderr)
            return 2

    if options.changed is not None:
        jobs = with_prerequisites(changes.jobs_for(changes.paths_since(options.changed)))
    else:
        jobs = with_prerequisites(jobs_of(sections)) if sections else list(short_run())
    if options.list:
        print(*(job.name for job in jobs), sep="\n")
        return 0
    if (sections or options.changed is not None) and (outdated := outdated_tools("clients" in sections)):
        print(*(f"test: {need}" for need in outdated), "test: the short run, without options, works with Debian's own tools",
              sep="\n", file=sys.stderr)
        return 2

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    runner = Runner(jobs)
    runner.run()
    runner.print_summary()
    return 0 if runner.total.passed and not runner.total.failed else 1


if __name__ == "__main__":
    sys.exit(main())
