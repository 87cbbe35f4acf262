"""install.py -- puts each client where its agent finds it, by its own package manager, from its manifest.

Everything goes into the user's cache, under the digest of its manifest and toolchain, so all checkouts share it.
"""
import fcntl
import functools
import hashlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import threading

HERE = pathlib.Path(__file__).resolve().parent.parent
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "jackdaw-clients")
PYTHON = (HERE.parent.parent / ".python-version").read_text().strip()  # kafka-python's lz4 has no wheel for a newer one.
TOOLCHAINS = {"go": ("1.27", "version"), "java": ("25", "--version"), "javac": ("25", "--version"), "mvn": ("3.10", "--version"),
              "node": ("26", "--version")}  # The least version of each, and the argument that prints it.
SHORT_RUN = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")  # Options of a JVM.


class Missing(Exception):
    """The client cannot be had here: it is skipped, by name and with this reason."""


class Broken(Exception):
    """Our own part of it does not build: a failure."""


def need(command, *packages):
    """The path of a command; the Debian packages are asked for if there is none and we are root."""
    if shutil.which(command) is None:
        debian(*packages)
    found = shutil.which(command)
    if found is None:
        raise Missing(f"no {command} (Debian: {' '.join(packages)})")
    return found


one_apt = threading.Lock()  # It refuses to run twice at once.


def debian(*packages):
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        return
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    with one_apt:
        for words in (["update", "-q"], ["install", "-y", "-q", "--no-install-recommends", *packages]):
            subprocess.run(["apt-get", *words], env=environment, capture_output=True, check=False)


def run(*command, cwd=None, problem=Missing):
    done = subprocess.run(command, cwd=cwd, text=True, capture_output=True)
    if done.returncode:
        last = (done.stdout + done.stderr).strip().splitlines()[-6:]
        raise problem(f"{' '.join(map(str, command[:3]))} failed: {' | '.join(last)}")
    return done.stdout


@functools.cache
def toolchain(command):
    """What the command prints as its version, if that is recent enough. Debian's packages are too old, so none is installed."""
    least, argument = TOOLCHAINS[command]
    if shutil.which(command) is None:
        raise Missing(f"no {command}: install version {least} or later")
    printed = run(command, argument).strip()
    found = re.search(r"\d+(\.\d+)*", re.sub(r"\x1b\[[\d;]*m", "", printed))  # Maven prints colors.
    if found is None or [*map(int, found[0].split("."))] < [*map(int, least.split("."))]:
        raise Missing(f"{command} has version {found[0] if found else repr(printed)}: install version {least} or later")
    return printed


failures = {}  # What could not be made is not tried twice in a run.


def once(target, manifests, make, version=""):
    """Returns the directory that was made from these very files by this version of a toolchain, and makes it if there is none.

    `target` becomes a link to it.
    """
    if target in failures:
        raise failures[target]
    digest = hashlib.sha256(b"".join(f.read_bytes() for f in (pathlib.Path(__file__), *manifests)) + version.encode()).hexdigest()
    home = CACHE / f"{target.name}-{digest[:16]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{home}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "complete").exists():
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir()
            try:
                make(home)
            except (Missing, Broken) as reason:
                failures[target] = reason
                raise
            (home / "complete").touch()
        if target.resolve() != home.resolve():
            subprocess.run(["rm", "-rf", str(target)], check=True)
            target.parent.mkdir(parents=True, exist_ok=True)
            target.symlink_to(home)
    return home


def kcat(directory):
    need("kcat", "kcat")
    return ["python3", str(HERE / "kcat" / "agent.py")]


def python(client):
    """A client from PyPI, in an environment of its own."""
    def install(directory):
        manifest = HERE / client / "requirements.txt"
        if shutil.which(f"python{PYTHON}") is None:
            raise Missing(f"no python{PYTHON}, which .python-version names")
        interpreter = run(f"python{PYTHON}", "-c", "import sys; print(sys.base_prefix, sys.version)", cwd=HERE)

        def make(target):
            run(f"python{PYTHON}", "-m", "venv", str(target / "venv"), cwd=HERE)
            run(str(target / "venv/bin/pip"), "install", "-q", "--only-binary", ":all:",
                "-r", str(manifest))

        home = once(directory / client, [manifest], make, interpreter)
        return [str(home / "venv/bin/python"), str(HERE / client / "agent.py")]
    return install


def go_build(target, module, package, sources):
    """A command line of the program, with the libraries that the module pins."""
    def make(home):
        run("go", "mod", "download", cwd=module)
        run("go", "build", "-mod=readonly", "-o", str(home / "agent"), str(package), cwd=module, problem=Broken)

    return [str(once(target, [*sources, module / "go.mod", module / "go.sum"], make, toolchain("go")) / "agent")]


def go_module(client):
    return lambda directory: go_build(directory / client, HERE / client, ".", sorted((HERE / client).glob("*.go")))


def current_franz(directory, source):
    """A program of one file, with the franz-go of franz/go.mod."""
    return go_build(directory / f"franz-{source.stem}", HERE / "franz", source, [source])


def librdkafka(directory):
    """The system's library, which Jackdaw's own build needs, too."""
    source = HERE / "librdkafka/agent.c"

    def make(target):
        flags = run(need("pkg-config", "pkg-config"), "--cflags", "--libs", "rdkafka", "jansson").split()
        run(need("cc", "gcc"), "-Wall", "-Wextra", "-Werror", "-o", str(target / "agent"), str(source), *flags, problem=Broken)

    return [str(once(directory / "librdkafka", [source], make) / "agent")]


def jvm(*more):
    return ["java", *SHORT_RUN, "-Xmx256M", *more,
            "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",  # Else the codecs and Scala cause warnings.
            "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",  # It starts sooner.
            f"-Dlog4j2.configurationFile={HERE / 'java/log4j2.properties'}"]


def maven(*words):
    os.environ.setdefault("MAVEN_OPTS", " ".join(SHORT_RUN))
    toolchain("mvn")
    run("mvn", "-q", "-B", *words)


def jars(directory, pom=HERE / "java/pom.xml"):
    """What the manifest names."""
    toolchain("java")

    def fetch(target):
        maven("-f", str(pom), "dependency:copy-dependencies", "-DincludeScope=runtime", f"-DoutputDirectory={target}")

    return once(directory / "jars", [pom], fetch)


def java_tools(directory):
    """A command line that takes a class of Apache Kafka. An archive of the classes that a producer loads halves the time of a start."""
    path = f"{jars(directory)}/*"

    def make(target):
        with socket.socket() as refusing:
            refusing.bind(("127.0.0.1", 0))
            subprocess.run([*jvm(f"-XX:ArchiveClassesAtExit={target / 'classes.jsa'}"), "-cp", path, "org.apache.kafka.tools.ConsoleProducer",
                            "--bootstrap-server", f"127.0.0.1:{refusing.getsockname()[1]}", "--topic", "none", "--max-block-ms", "200"],
                           input=b"x\n", capture_output=True, check=False)

    archive = once(directory / "archive", [HERE / "java/pom.xml"], make, toolchain("java")) / "classes.jsa"
    # Java ignores an archive that does not fit, but its warning would go to standard output.
    return [*jvm(f"-XX:SharedArchiveFile={archive}", "-Xlog:disable"), "-cp", path]


def compiled(directory, pom, sources):
    """A command line that takes a class of the sources or of the manifest's jars."""
    version = toolchain("javac")
    home = jars(directory, pom)

    def compile_all(target):
        run("javac", *(f"-J{option}" for option in SHORT_RUN), "--release", TOOLCHAINS["javac"][0], "-Xlint:all,-classfile,-processing",
            "-Werror", "-d", str(target), "-cp", f"{home}/*", *map(str, sources), problem=Broken)

    classes = once(directory / "classes", [pom, *sources], compile_all, version)
    return [*jvm(), "-cp", f"{home}/*:{classes}"]  # An archive fits only if its jars come first.


def java(directory):
    path = compiled(directory, HERE / "java/pom.xml", sorted((HERE / "java").glob("*.java")))[-1]
    return [*java_tools(directory)[:-1], path]


def flink(directory):
    return compiled(directory / "flink", HERE / "pipelines/flink.pom.xml", [HERE / "pipelines/FlinkWordCount.java"])


def application(name):
    """The jars of pipelines/NAME.pom.xml."""
    pom = HERE / f"pipelines/{name}.pom.xml"
    return lambda directory: [*jvm(), "-cp", f"{jars(directory / name, pom)}/*"]


def java_agent(installer):
    return lambda directory: [*installer(directory), "clients.Agent"]


def old_java(version):
    """Our classes, with the client of that version alone, and what the newest one has beside it."""
    def install(directory):
        def fetch(target):
            maven("dependency:copy", f"-Dartifact=org.apache.kafka:kafka-clients:{version}", f"-DoutputDirectory={target}")

        classes = java(directory)[-1].split(":")[-1]
        home = once(directory / f"jars-{version}", [], fetch)
        beside = [str(jar) for jar in jars(directory).glob("*.jar") if re.match("lz4|snappy|zstd|slf4j|log4j|jackson", jar.name)]
        return [*jvm(), "-cp", ":".join([classes, f"{home}/*", *beside])]
    return install


def node(target, manifest):
    """A command line that takes a script, which finds the packages of the manifest."""
    toolchain("node")
    if shutil.which("npm") is None:
        raise Missing("no npm: install the one that comes with Node.js")

    def make(home):
        shutil.copy(manifest, home / "package.json")
        run("npm", "install", "--no-package-lock", "--no-audit", "--no-fund", "--ignore-scripts",
            "--fetch-retries=1", "--fetch-retry-mintimeout=1000", "--fetch-retry-maxtimeout=5000", cwd=home)

    return ["env", f"NODE_PATH={once(target, [manifest], make) / 'node_modules'}", "node"]


def kafkajs(directory):
    return [*node(directory / "kafkajs", HERE / "kafkajs/package.json"), str(HERE / "kafkajs/agent.js")]
