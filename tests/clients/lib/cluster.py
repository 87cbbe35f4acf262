"""cluster.py -- a local cluster under test, driven by the subcommands of `jackdaw` or a compatible program."""
import os
import pathlib
import shlex
import socket
import subprocess
import time

from lib import wire


def free_port(base, blocks=1):
    """The first base, in steps of 10, whose ports for brokers and controllers are all free. Each further block is 10 higher."""
    while base < 31690:
        ports = [base + 10 * block + off + i for block in range(blocks) for off in (0, 100, 200, 300) for i in range(5)]
        if not any(answers(port) for port in ports):
            return base
        base += 10
    raise RuntimeError("no free range of ports below 32000")


def answers(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


class Cluster:
    def __init__(self, command, directory, port, sets=()):
        self.command = shlex.split(command)
        self.directory = pathlib.Path(directory)
        self.port = port
        self.spare_port = port + 4  # Checked by free_port(), and not used by three brokers.
        self.sets = [word for pair in sets for word in ("--set", pair)]
        self.bootstrap = ""

    def do(self, verb, *args):
        done = subprocess.run([*self.command, verb, "--dir", str(self.directory), *args],
                              text=True, capture_output=True, timeout=180)
        if done.returncode:
            raise RuntimeError(f"{verb} {' '.join(args)}: {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def up(self, *options):
        self.do("up", "--port", str(self.port), *self.sets, *options)
        self.bootstrap = self.do("bootstrap")

    def down(self):
        subprocess.run([*self.command, "down", "--dir", str(self.directory)], capture_output=True, timeout=180)

    def kill(self, name, signal="KILL"):
        self.do("kill", name, "-s", signal)

    def start(self, name):
        self.do("start", name)

    def create_topic(self, name, partitions, replicas=3, configs=()):
        wire.create_topic(self.bootstrap, name, partitions, replicas, configs)
        time.sleep(int(os.environ.get("SETTLE_MS", "0")) / 1000)

    def nodes(self):
        """The name, state, pid and address of each node."""
        return [line.split() for line in self.do("ps").splitlines()]

    def leader(self, topic):
        """The name of the broker that leads partition 0."""
        address = wire.leader(self.bootstrap, topic)[1]
        return next(name for name, _, _, at in self.nodes() if at == address)

    def is_in_sync(self):
        return all(map(wire.is_in_sync, self.bootstrap.split(",")))

    def environment(self):
        """The command with which a test in another language controls the cluster."""
        return {**os.environ, "CLUSTER": shlex.join(self.command), "CLUSTER_DIR": str(self.directory)}


def wait_for(what, condition, seconds=60.0):
    """Waits until the condition is true. On timeout, raises an error that names the condition."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        got = condition()
        if got:
            return got
        time.sleep(0.02)
    raise TimeoutError(f"{what}: not within {seconds:.0f} s")
