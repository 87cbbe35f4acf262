#!/usr/bin/env python3
"""run.py [--only SECTION,...] -- runs all tests, side by side; scripts/test calls it when everything is installed.

  sections: tidy gcc release clang asan tsan sim e2e clients history

Builds and simulators use every core, at a low priority. Tests of real processes, which mostly wait, run beside them, each with a
network of its own (as root; else one after the other). What a test prints is shown in one piece when it ends, and in full if it fails.
The last line counts: N passed, N failed[, N skipped]."""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

TOP = pathlib.Path(__file__).resolve().parent.parent
# No test uses the profiles of the developer.
NO_PROFILE = {"XDG_CONFIG_HOME": str(TOP / "build-gcc" / "config"), "JACKDAW_PROFILE": ""}
SECTIONS = ("tidy", "gcc", "release", "clang", "tsan", "asan", "sim", "clients", "history", "e2e")  # What takes long begins early.
CORES = os.cpu_count() or 1
SIDE_BY_SIDE = 2 * CORES  # Tests of real processes at once.
LIMIT_S = 2700  # For one test or build.
LINES_SHOWN = 80  # Of the end of what a failed test has printed.
COUNTS = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.MULTILINE)
CRITERION = re.compile(r"Tested: \D*(\d+)\D*\| Passing: \D*(\d+)\D*\| Failing: \D*(\d+)\D*\| Crashing: \D*(\d+)")


@dataclasses.dataclass(frozen=True)
class Counts:
    passed: int = 0
    failed: int = 0
    skipped: int = 0

    def __add__(self, other: Counts) -> Counts:
        return Counts(self.passed + other.passed, self.failed + other.failed, self.skipped + other.skipped)

    def __str__(self) -> str:
        return f"{self.passed} passed, {self.failed} failed" + (f", {self.skipped} skipped" if self.skipped else "")


@dataclasses.dataclass(frozen=True)
class Job:
    """One program. Its result is its exit status, or the counts that it prints."""

    name: str
    command: tuple[str, ...]
    after: tuple[str, ...] = ()  # Names of jobs that must have succeeded.
    environment: tuple[tuple[str, str], ...] = ()
    cores: int = 0  # That it keeps busy. 0: it mostly waits.
    needs_network: bool = False  # That of the machine; others have one of their own, where that is possible.
    counts: bool = True  # False: it is no test.
    is_alone: bool = False  # No other test of real processes runs beside it; it comes first.

    def count(self, status: int, output: str) -> Counts:
        return Counts(failed=1) if status != 0 else Counts(passed=int(self.counts))


class Script(Job):
    """A test that counts for itself, in its last line."""

    def count(self, status: int, output: str) -> Counts:
        found = COUNTS.findall(output)
        if not found:
            return Counts(failed=1)
        passed, failed, skipped = (int(n or 0) for n in found[-1])
        # A script that ends badly has failed, whatever it had counted until then.
        return Counts(passed, failed or int(status != 0), skipped)


class MesonTests(Job):
    """Tests of a build, which meson runs; Criterion's own counts are added up."""

    @property
    def log(self) -> pathlib.Path:
        return TOP / self.command[3] / "meson-logs" / f"{self.command[5]}.json"

    def count(self, status: int, output: str) -> Counts:
        logs = list(self.log.parent.glob(f"{self.log.stem}*.json"))  # With a wrapper the log is named after it.
        tests = [json.loads(line) for log in logs for line in log.read_text().splitlines()]
        for log in logs:
            log.unlink()  # It is not to be taken for the next run's.
        total = sum((self.count_one(test) for test in tests), Counts())
        return total if total != Counts() else Counts(failed=1)  # A run that ran nothing has not passed.

    @staticmethod
    def count_one(test: dict[str, str]) -> Counts:
        text = re.sub(r"\x1b\[[0-9;]*m", "", (test.get("stdout") or "") + (test.get("stderr") or ""))
        is_good = test["result"] in ("OK", "EXPECTEDFAIL")
        if test["result"] == "SKIP":
            return Counts(skipped=1)
        own = CRITERION.search(text)
        if own is None or int(own[1]) == 0:
            return Counts(passed=int(is_good), failed=int(not is_good))
        bad = int(own[3]) + int(own[4])
        return Counts(int(own[2]), bad if bad or is_good else 1)


# ---- What is run.


def meson_tests(name: str, build: str, *words: str, after: tuple[str, ...], environment: tuple[tuple[str, str], ...] = ()) -> Job:
    log = re.sub(r"\W+", "-", name)
    # Sanitizers that only print would let a test pass.
    # With the threshold, ASan faults in the shadow of a large arena once, not twice.
    strict = (("UBSAN_OPTIONS", "halt_on_error=1:print_stacktrace=1"),
              ("ASAN_OPTIONS", f"detect_leaks=1:clear_shadow_mmap_threshold={16 << 20}"))
    command = ("meson", "test", "-C", build, "--logbase", log, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier", "6", *words)
    return MesonTests(name, command, after, (*strict, *environment), cores=CORES)


BUILD = "build-gcc"
VERSION = "0.1.0+9999.g0123abcd~test"  # In the form of a package's version.
GCC = "gcc builds a release without a warning"
CLANG = "clang builds the programs with ThreadSanitizer, without a warning"
THREAD_TESTS = ("world", "world_sending", "world_short_jobs", "mailbox", "spread", "fs", "controller")
INSTALLED = "real clients are installed"
# A build links 170 programs. mold is faster still, but version 1.10 can hang.
LINKER = (("LDFLAGS", "-fuse-ld=lld"),) if shutil.which("ld.lld") else ()
ALONE = ("planned", "together")  # Of tests/e2e: they check time limits.
WITH_PROMETHEUS = ("alerts", "metrics", "quotas")
WITH_KUBERNETES = ("chart", "pods")
WITH_JAVA = ("faults", "import", "load_s3")  # These use Apache's client.


def build(name: str, directory: str, *words: str, environment: tuple[tuple[str, str], ...] = ()) -> Job:
    return Job(name, ("scripts/build", directory, *words), environment=(*LINKER, *environment), cores=CORES)


def sanitized(sanitizers: str, level: str, flags: str = "") -> tuple[str, ...]:
    """Options of a build. Reports need only the line numbers of -g1."""
    return (f"-Db_sanitize={sanitizers}", "-Db_lundef=false", f"-Doptimization={level}", "-Ddebug=false", f"-Dc_args=-g1 {flags}")


def shared_jobs() -> Iterator[Job]:
    """What tests of several sections need."""
    yield build(GCC, BUILD, "-Dwerror=true", "--buildtype=release", f"-Dbuild_version={VERSION}")
    yield Job(INSTALLED, ("tests/clients/run", BUILD, "--install"), cores=1, needs_network=True, counts=False)


def section_tidy() -> Iterator[Job]:
    yield Job("tidy", ("python3", "scripts/tidy.py", "."), cores=1)
    yield Job("shellcheck, ruff and mypy", ("scripts/lint",), cores=1, needs_network=True)


def section_gcc() -> Iterator[Job]:
    yield meson_tests("tests, gcc", BUILD, "--no-suite", "sim", after=(GCC,))


def section_release() -> Iterator[Job]:
    """What packagers do. The programs are those of the build that all tests use, so they are not compiled again."""
    check = ("rm -rf build-package && meson setup build-package -Dtests=false --buildtype=release && ninja -C build-package -n"
             " && ! grep -i -e criterion -e ' ../tests/' build-package/build.ninja")
    yield Job("a build for a package needs neither Criterion nor the tests", ("sh", "-c", check), cores=1)
    yield Job("a release is installed", ("meson", "install", "-C", BUILD, "--no-rebuild"), (GCC,),
              (("DESTDIR", str(TOP / BUILD / "root")),), cores=1)


def section_clang() -> Iterator[Job]:
    """Section tsan runs this build, too."""
    options = sanitized("thread", "0", "-D__SANITIZE_THREAD__=1")  # gcc's name; clang 14 does not define it.
    yield build(CLANG, "build-threads", "-Dwerror=true", *options, "--", "programs",
                *(f"tests/unit/test_{test}" for test in THREAD_TESTS), environment=(("CC", "clang"), ("CXX", "clang++")))


def section_asan() -> Iterator[Job]:
    """Warnings are not counted: gcc gives wrong ones with sanitizers. scripts/soak --sanitizers has all checks and all tests."""
    built = "gcc builds it with sanitizers"
    # The first report ends a test anyway, and ASan finds what UBSan's checks of pointers find, except misalignment. Without
    # them, and with -Og for -O1, the build takes much less time.
    flags = "-fno-sanitize-recover=all -fno-sanitize=object-size,pointer-overflow,null,alignment"
    yield build(built, "build-asan", *sanitized("address,undefined", "g", flags), "--", "meson-test-prereq")
    yield meson_tests("tests, ASan + UBSan", "build-asan", "--no-suite", "long", after=(built,))


def section_tsan() -> Iterator[Job]:
    """ThreadSanitizer: what threads share, alone (tests/unit) and in brokers of several shards (tests/e2e). The daemons are its own; the
    client that talks to them is not (librdkafka's threads are unknown to it)."""
    yield meson_tests("tests, TSan", "build-threads", "--wrapper", "setarch -R", *THREAD_TESTS, after=(CLANG,),
                      environment=(("TSAN_OPTIONS", "exitcode=66"),))
    copied = "the command line is beside those daemons, which it starts"
    yield Job(copied, ("cp", f"{BUILD}/cli/jackdaw", "build-threads/cli/jackdaw"), (GCC, CLANG), cores=1, counts=False)
    for name in ("replication/shards", "storage/scrub"):
        yield Script(f"e2e/{name}/tsan", (f"tests/e2e/{name}", str(TOP / BUILD), str(TOP / "build-threads")), (copied,))


def section_sim() -> Iterator[Job]:
    """The simulator as fast as it goes: many seeds, optimised."""
    yield meson_tests("simulator", BUILD, "--suite", "sim", after=(GCC,))


def section_e2e() -> Iterator[Job]:
    """Every executable in the directories of tests/e2e. Each is given the build's directory, and cleans up after itself."""
    fetched = "Prometheus is fetched"
    yield Job(fetched, ("scripts/fetch-prometheus",), needs_network=True, counts=False)
    kubernetes = "Kubernetes is fetched"
    yield Job(kubernetes, ("scripts/fetch-kubernetes",), needs_network=True, counts=False)
    servers = "the S3 servers are fetched"
    yield Job(servers, ("sh", "-c", "scripts/fetch-s3-servers || echo their tests are skipped"), needs_network=True, counts=False)
    needs = {**dict.fromkeys(WITH_PROMETHEUS, fetched), **dict.fromkeys(WITH_KUBERNETES, kubernetes), **dict.fromkeys(WITH_JAVA, INSTALLED)}
    for script in sorted((TOP / "tests/e2e").glob("*/*"), key=lambda script: (script.name not in WITH_JAVA, script.name)):
        if script.parent.name == "fixtures" or not script.is_file() or not os.access(script, os.X_OK):
            continue
        after = (GCC, needs[script.name]) if script.name in needs else (GCC,)
        after += (servers,) if script.parent.name == "tiered" else ()
        # The ports of containers are the machine's.
        yield Script(f"e2e/{script.parent.name}/{script.name}", (str(script), str(TOP / BUILD)), after,
                     needs_network=script.name == "compose", is_alone=script.name in ALONE)


def section_history() -> Iterator[Job]:
    installed = "the clients of histories are installed"
    yield Job(installed, ("tests/history/run", BUILD, "--install"), (GCC, INSTALLED), cores=1, needs_network=True, counts=False)
    yield Script("history/planted", ("tests/history/planted",))
    yield Script("history/run", ("tests/history/run", BUILD), (installed,))


def section_clients() -> Iterator[Job]:
    """Real clients, each installed by its own package manager; a line for each. Every part has a cluster of its own."""
    yield Script("clients/moving", ("tests/clients/moving/run", str(TOP / BUILD)), (GCC, INSTALLED))
    parts = subprocess.run(["tests/clients/run", "--list"], cwd=TOP, text=True, capture_output=True, check=True).stdout
    for part in parts.splitlines():
        yield Script(f"clients/{part.split(',')[0]}", ("tests/clients/run", str(TOP / BUILD), "--only", part), (GCC, INSTALLED))


# ---- How it is run.


class Running:
    def __init__(self, job: Job, has_own_network: bool) -> None:
        self.job, self.began = job, time.monotonic()
        self.output = tempfile.TemporaryFile("w+", errors="replace")
        command = list(job.command)
        if has_own_network:
            command = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", *command]
        if job.cores > 0:
            command = ["nice", "-n", "15", *command]
        # A process group, and not a session: the kernel may weigh priorities within a session only.
        self.process = subprocess.Popen(command, cwd=TOP, stdin=subprocess.DEVNULL, stdout=self.output, stderr=subprocess.STDOUT,
                                        env={**os.environ, **NO_PROFILE, **dict(job.environment)}, process_group=0)

    @property
    def seconds(self) -> float:
        return time.monotonic() - self.began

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
            print("\n".join(line for line in lines if line.startswith("FAILED")))  # The ends of logs may have pushed it out of sight.
        for line in lines:
            if re.match(r"skipped|[a-z_]+: [0-9]+ passed", line):
                print(f"        {line}")
        print(f"{'FAILED' if counts.failed else 'ok':8}{self.job.name}: {counts} ({self.seconds:.0f} s)", flush=True)
        return counts


class Runner:
    def __init__(self, jobs: list[Job]) -> None:
        self.waiting, self.running = jobs, []  # type: list[Job], list[Running]
        self.done: dict[str, bool] = {}
        self.total, self.failures = Counts(), []  # type: Counts, list[str]
        self.has_networks = os.geteuid() == 0 and subprocess.run(["unshare", "--net", "true"], capture_output=True).returncode == 0

    def may_start(self, job: Job) -> bool:
        if not all(self.done.get(name) for name in job.after):
            return False
        busy = sum(r.job.cores for r in self.running)
        if job.cores > 0:
            return busy + job.cores <= CORES + CORES // 2 or busy == 0
        tests = [r.job for r in self.running if r.job.cores == 0]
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
                self.running.append(Running(job, self.has_networks and isinstance(job, Script) and not job.needs_network))

    def count(self, job: Job, counts: Counts) -> None:
        self.total += counts
        if counts.failed:
            self.failures.append(job.name)

    def collect(self) -> None:
        for one in list(self.running):
            if one.process.poll() is None:
                if one.seconds > LIMIT_S:
                    one.end(signal.SIGTERM if one.seconds < LIMIT_S + 30 else signal.SIGKILL)
                continue
            self.running.remove(one)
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


def main() -> int:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--only", default=",".join(SECTIONS))
    sections = parser.parse_args().only.split(",")
    for section in sections:
        if section not in SECTIONS:
            print(f"test: no section {section}; there are: {' '.join(SECTIONS)}", file=sys.stderr)
            return 2
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if "tsan" in sections:
        sections.append("clang")
    jobs = [job for section in SECTIONS if section in sections for job in globals()[f"section_{section}"]()]
    needed = {name for job in jobs for name in job.after}
    jobs = [job for job in shared_jobs() if job.name in needed] + sorted(jobs, key=lambda job: not job.is_alone)
    began = time.monotonic()
    runner = Runner(jobs)
    runner.run()
    print(f"\n{time.monotonic() - began:.0f} s")
    for name in runner.failures:
        print(f"failed: {name}")
    print(runner.total)
    return 0 if runner.total.passed and not runner.total.failed else 1


if __name__ == "__main__":
    sys.exit(main())
