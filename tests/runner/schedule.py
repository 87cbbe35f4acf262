"""schedule.py -- runs jobs side by side, and prints their results and costs."""

from __future__ import annotations

import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

from jobs import CORES, PYTHON_HOME, TOP, Counts, Job, Script

ENVIRONMENT = {
    # No test uses the profiles of the developer.
    "XDG_CONFIG_HOME": str(TOP / "build-gcc" / "config"),
    "JACKDAW_PROFILE": "",
    # ccache serves every checkout, and does not run the preprocessor twice for a file that it lacks.
    "CCACHE_NOHASHDIR": "1",
    "CCACHE_DEPEND": "1",
}
# Mounts are private, too. A build's new mount namespace would copy a test's disk, and keep it in use.
OWN_NETWORK = ("unshare", "--net", "--mount", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")
SIDE_BY_SIDE = 2 * CORES  # Tests of real processes at once, ...
HEAVY_SIDE_BY_SIDE = CORES + CORES // 2  # ... and heavy ones among them.
LIMIT_S = 2700  # For one test or build.
LINES_SHOWN = 80  # Of the end of what a failed test has printed.
LINES_BEFORE = 8  # The summary repeats this many lines before a test's first failure, and this many failures.


def python_environment() -> dict[str, str]:
    """Tests start Python hundreds of times. A link to this interpreter starts in a tenth of the time that a version manager needs, and
    the tests share their compiled modules."""
    link = PYTHON_HOME / "bin/python3"
    link.parent.mkdir(parents=True, exist_ok=True)
    if link.resolve() != (interpreter := pathlib.Path(sys.executable).resolve()):  # A runner within a test must not touch the link.
        link.unlink(missing_ok=True)
        link.symlink_to(interpreter)
    return {"PATH": f"{link.parent}:{os.environ['PATH']}", "PYTHONPYCACHEPREFIX": str(PYTHON_HOME / "cache"), "PYTHONDONTWRITEBYTECODE": ""}


class Running:
    def __init__(self, job: Job, has_own_network: bool, python: dict[str, str]) -> None:
        self.job, self.began = job, time.monotonic()
        self.cpu_s, self.skips, self.failures = 0.0, [], []  # type: float, list[str], list[str]
        self.kept: list[str] = []  # The lines that name the directories of a failed test.
        self.output = tempfile.TemporaryFile("w+", errors="replace")
        command = list(job.command)
        if has_own_network:
            command = [*OWN_NETWORK, *command]
        if job.cores > 0:
            command = ["nice", "-n", "15", *command]
        command = [sys.executable, "-S", str(TOP / "tests/runner/reaper.py"), *command]
        # Installers keep the user's Python, which may have settings for its package sources.
        environment = {**os.environ, **ENVIRONMENT, **({} if job.needs_network else python), **dict(job.environment)}
        # A process group, and not a session: the kernel may weigh priorities within a session only.
        self.process = subprocess.Popen(command, cwd=TOP, stdin=subprocess.DEVNULL, stdout=self.output, stderr=subprocess.STDOUT,
                                        env=environment, process_group=0)

    @property
    def seconds(self) -> float:
        return time.monotonic() - self.began

    def has_ended(self) -> bool:
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if pid != 0:
            self.process.returncode, self.cpu_s = os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime
        return pid != 0

    def end(self, number: int) -> None:
        try:
            os.killpg(self.process.pid, number)
        except ProcessLookupError:
            pass

    def result(self) -> Counts:
        """Prints the job's result, in one piece."""
        status = self.process.wait()
        self.output.seek(0)
        text = self.output.read()
        self.output.close()
        counts = self.job.count(status, text)
        lines = text.splitlines()
        if counts.failed:
            print("\n".join(lines[-LINES_SHOWN:]))
            self.failures = [line for line in lines if line.startswith("FAILED")]
            print("\n".join(self.failures))  # The ends of logs may have pushed them out of sight.
            first = next((i for i, line in enumerate(lines) if line.startswith("FAILED")), len(lines))
            self.failures = lines[max(0, first - LINES_BEFORE):first] + self.failures[:LINES_BEFORE]
            self.kept = [line.strip() for line in lines if line.lstrip().startswith("kept: ")]
        for line in lines:
            if re.match(r"skipped|measured: |[a-z_]+: [0-9]+ passed", line):
                print(f"        {line}")
        self.skips = [line for line in lines if line.startswith("skipped")] or [f"skipped: {self.job.name}"] * (counts.skipped > 0)
        print(f"{'FAILED' if counts.failed else 'ok':8}{self.job.name}: {counts} ({self.seconds:.0f} s, CPU {self.cpu_s:.0f} s)", flush=True)
        return counts


class Runner:
    def __init__(self, jobs: list[Job]) -> None:
        self.waiting, self.running = jobs, []  # type: list[Job], list[Running]
        self.done: dict[str, bool] = {}
        self.total, self.failures = Counts(), []  # type: Counts, list[str]
        self.ended: list[Running] = []
        self.began = time.monotonic()
        self.python = python_environment()
        self.has_networks = os.geteuid() == 0 and subprocess.run([*OWN_NETWORK, "true"], capture_output=True).returncode == 0

    def may_start(self, job: Job) -> bool:
        if not all(self.done.get(name) for name in job.after):
            return False
        busy = sum(r.job.cores for r in self.running)
        if job.cores > 0:
            return busy + job.cores <= CORES + CORES // 2 or busy == 0
        tests = [r.job for r in self.running if r.job.cores == 0]
        if job.is_heavy and sum(test.is_heavy for test in tests) >= HEAVY_SIDE_BY_SIDE:
            return False
        at_once = SIDE_BY_SIDE if self.has_networks and not job.is_alone else 1
        return len(tests) < at_once and not any(test.is_alone for test in tests)

    def start(self) -> None:
        is_held = False  # One that has to be alone waits for those that run, and the others wait for it.
        for job in list(self.waiting):
            if any(self.done.get(name) is False for name in job.after):
                self.waiting.remove(job)
                self.done[job.name] = False
                self.count(job, Counts(failed=1))
                print(f"FAILED  {job.name}: not run, because a prerequisite failed", flush=True)
            elif (is_held and job.cores == 0) or not self.may_start(job):
                is_held |= job.is_alone and all(self.done.get(name) for name in job.after)
            else:
                self.waiting.remove(job)
                self.running.append(Running(job, self.has_networks and isinstance(job, Script) and not job.needs_network, self.python))

    def count(self, job: Job, counts: Counts) -> None:
        self.total += counts
        if counts.failed:
            self.failures.append(job.name)

    def collect(self) -> None:
        for one in list(self.running):
            if not one.has_ended():
                if one.seconds > LIMIT_S:
                    one.end(signal.SIGTERM if one.seconds < LIMIT_S + 30 else signal.SIGKILL)
                continue
            self.running.remove(one)
            self.ended.append(one)
            counts = one.result()
            self.done[one.job.name] = not counts.failed
            self.count(one.job, counts)

    def run(self) -> None:
        try:
            while self.waiting or self.running:
                self.start()
                time.sleep(0.1)
                self.collect()
        finally:
            for one in self.running:  # Interrupted: the tests clean up after themselves.
                one.end(signal.SIGTERM)
            for one in self.running:
                one.process.wait()

    def print_summary(self) -> None:
        print("\nthe most CPU seconds:")
        for one in sorted(self.ended, key=lambda one: -one.cpu_s)[:10]:
            print(f"{one.cpu_s:6.0f}  {one.job.name}")
        print(f"{time.monotonic() - self.began:.0f} s, CPU {sum(one.cpu_s for one in self.ended):.0f} s, {CORES} cores")
        for line in dict.fromkeys(line for one in self.ended for line in one.skips):
            print(line)
        for name in self.failures:
            print(f"failed: {name}")
            for line in (line for one in self.ended if one.job.name == name for line in one.failures):
                print(f"    | {line[:200]}")
            for line in (line for one in self.ended if one.job.name == name for line in one.kept):
                print(f"    {line}")
        print(self.total)
