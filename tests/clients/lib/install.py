"""install.py -- puts each client where its agent finds it, by its own package manager, from its manifest.

Everything goes below one directory (a part of the build's); a stamp with the manifest's digest says what is there.
"""
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import threading

HERE = pathlib.Path(__file__).resolve().parent.parent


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


failures = {}  # What could not be made is not tried twice in a run.


def once(target, manifests, make):
    """Makes target again unless it was made from these very files."""
    if target in failures:
        raise failures[target]
    digest = hashlib.sha256(b"".join(f.read_bytes() for f in manifests)).hexdigest()
    stamp = target / "made-from"
    if not stamp.exists() or stamp.read_text() != digest:
        shutil.rmtree(target, ignore_errors=True)
        target.mkdir(parents=True)
        try:
            make(target)
        except (Missing, Broken) as reason:
            failures[target] = reason
            raise
        stamp.write_text(digest)
    return target


def kcat(directory):
    need("kcat", "kcat")
    return ["python3", str(HERE / "kcat" / "agent.py")]


def python(client):
    """A client from PyPI, in an environment of its own."""
    def install(directory):
        manifest = HERE / client / "requirements.txt"

        def make(target):
            try:
                run("python3", "-c", "import ensurepip, venv")
            except Missing:
                debian("python3-venv", "ca-certificates")
            run("python3", "-m", "venv", str(target / "venv"))
            run(str(target / "venv/bin/pip"), "install", "-q", "--only-binary", ":all:",
                "-r", str(manifest))

        home = once(directory / client, [manifest], make)
        return [str(home / "venv/bin/python"), str(HERE / client / "agent.py")]
    return install


def go_since(minor):
    go = need("go", "golang-go", "ca-certificates")
    version = re.search(r"go1\.(\d+)", run(go, "version"))
    if version is None or int(version[1]) < minor:
        raise Missing(f"go is older than 1.{minor}")
    return go


def go_module(client):
    def install(directory):
        module = HERE / client
        sources = sorted(module.glob("*.go")) + [module / "go.mod", module / "go.sum"]

        def make(target):
            go = go_since(19)
            run(go, "mod", "download", cwd=module)
            run(go, "build", "-mod=readonly", "-o", str(target / "agent"), ".", cwd=module, problem=Broken)

        return [str(once(directory / client, sources, make) / "agent")]
    return install


def librdkafka(directory):
    """The system's library, which Jackdaw's own build needs, too."""
    source = HERE / "librdkafka/agent.c"

    def make(target):
        flags = run(need("pkg-config", "pkg-config"), "--cflags", "--libs", "rdkafka", "jansson").split()
        run(need("cc", "gcc"), "-Wall", "-Wextra", "-Werror", "-o", str(target / "agent"), str(source), *flags, problem=Broken)

    return [str(once(directory / "librdkafka", [source], make) / "agent")]


def jvm(*more):
    return ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256M", *more,
            "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",  # It starts sooner.
            f"-Dlog4j2.configurationFile={HERE / 'java/log4j2.properties'}"]


def jars(directory, pom=HERE / "java/pom.xml"):
    """What the manifest names."""
    need("java", "default-jre-headless")

    def fetch(target):
        mvn = need("mvn", "maven", "ca-certificates")
        run(mvn, "-q", "-B", "-f", str(pom), "dependency:copy-dependencies",
            "-DincludeScope=runtime", f"-DoutputDirectory={target}")

    return once(directory / "jars", [pom], fetch)


def java_tools(directory):
    """A command line that takes a tool's class, and the archive that has Java start in half the time, once made."""
    home = jars(directory)
    return [*jvm(f"-XX:SharedArchiveFile={home / 'tools.jsa'}"), "-cp", f"{home}/*"], home / "tools.jsa"


def compiled(directory, pom, sources):
    """A command line that takes a class of the sources or of the manifest's jars."""
    need("javac", "default-jdk-headless")
    home = jars(directory, pom)

    def compile_all(target):
        run("javac", "-Xlint:all,-classfile,-processing", "-Werror", "-d", str(target),
            "-cp", f"{home}/*", *map(str, sources), problem=Broken)

    classes = once(directory / "classes", [pom, *sources], compile_all)
    return [*jvm(), "-cp", f"{classes}:{home}/*"]


def java(directory):
    return compiled(directory, HERE / "java/pom.xml", sorted((HERE / "java").glob("*.java")))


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
            mvn = need("mvn", "maven", "ca-certificates")
            run(mvn, "-q", "-B", "dependency:copy", f"-Dartifact=org.apache.kafka:kafka-clients:{version}", f"-DoutputDirectory={target}")

        newest = java(directory)
        home = once(directory / f"jars-{version}", [], fetch)
        beside = [str(jar) for jar in jars(directory).glob("*.jar") if re.match("lz4|snappy|zstd|slf4j|log4j|jackson", jar.name)]
        return [*newest[:-1], ":".join([newest[-1].split(":")[0], f"{home}/*", *beside])]
    return install


def kafkajs(directory):
    manifest = HERE / "kafkajs/package.json"

    def make(target):
        npm, _ = need("npm", "npm", "ca-certificates"), need("node", "nodejs")
        shutil.copy(manifest, target / "package.json")
        run(npm, "install", "--no-package-lock", "--no-audit", "--no-fund", "--ignore-scripts",
            "--fetch-retries=1", "--fetch-retry-mintimeout=1000", "--fetch-retry-maxtimeout=5000",
            cwd=target)

    home = once(directory / "kafkajs", [manifest], make)
    return ["env", f"NODE_PATH={home / 'node_modules'}", "node", str(HERE / "kafkajs/agent.js")]


def current_franz(directory, source):
    """A program with a franz-go that has transaction protocol 2. Go 1.21 and later fetch the toolchain that it needs."""
    module = HERE.parent / "history/franz"

    def make(target):
        go = go_since(21)
        run(go, "mod", "download", cwd=module)
        run(go, "build", "-mod=readonly", "-o", str(target / "program"), str(source), cwd=module, problem=Broken)

    return [str(once(directory / f"franz-{source.stem}", [source, module / "go.mod", module / "go.sum"], make) / "program")]
