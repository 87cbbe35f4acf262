"""streams.py -- Kafka Streams with exactly_once_v2: its own end-to-end programs, which verify their results, and WordCountDemo."""
import re

from pipelines import word_count
from pipelines.scenario import Output

PARTITIONS = 3
EOS_TOPICS = "data echo min sum repartition max cnt".split()
SMOKE_TOPICS = "data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk".split()
SMOKE_CLOCK_SHIFT_MS = 2 * 24 * 3600 * 1000  # Its driver dates the input two days back.
VERIFY_TIMEOUT_S = 600
CLASSIC = {"session.timeout.ms": 10000, "heartbeat.interval.ms": 1000}
STREAMS = {"group.protocol": "streams"}
STREAMS_SETTINGS = ["group.streams.session.timeout.ms=10000", "group.streams.heartbeat.interval.ms=1000", "group.streams.num.standby.replicas=1"]


def command(scenario, java, main, name, protocol=CLASSIC):
    properties = scenario.properties(name, {
        "processing.guarantee": "exactly_once_v2", "replication.factor": 3, "state.dir": scenario.work / name, **protocol})
    return [*scenario.private_tmp(java), f"org.apache.kafka.streams.{main}", properties]


def check_verdict(scenario, verifier, *lines):
    scenario.wait_for("the verifier ends", verifier.has_ended, VERIFY_TIMEOUT_S)
    printed = verifier.output()
    scenario.claims.check(f"the verifier prints {' and '.join(lines)}",
                          set(lines) <= set(printed.splitlines()) and "THAN-GENERATED" not in printed, printed[-1500:])


def stop(scenario, processors):
    for processor in processors:
        processor.stop()
        printed = processor.output()
        exception = re.search(r"TEST-CLIENT-EXCEPTION.{,1500}", printed, re.DOTALL)
        scenario.claims.check(f"{processor.log.stem} closes and had no uncaught exception",
                              "TEST-CLIENT-CLOSED" in printed and not exception, exception[0] if exception else printed[-1500:])


def eos_test(scenario, java):
    def start(name, role):
        return scenario.start(name, [*command(scenario, java, "tests.StreamsEosTest", name), role])

    for topic in EOS_TOPICS:
        scenario.cluster.create_topic(topic, PARTITIONS)
    driver, processors = start("driver", "run"), [start(f"processor-{i}", "process-complex") for i in range(2)]
    echo, counts = Output(scenario, "echo"), Output(scenario, "cnt")
    scenario.run_faults(echo.progress, processors[0].restart)
    driver.stop()
    # The verifier compares only up to the committed offsets, so all input must be processed first.
    counts.wait_for_count(int(re.search(r"Producer closed: (\d+) records", driver.output())[1]))
    stop(scenario, processors)
    check_verdict(scenario, start("verifier", "verify-complex"), "ALL-RECORDS-DELIVERED")


def smoke_test(scenario, java):
    def start(name, role):
        return scenario.start(name, [*command(scenario, java, "tests.StreamsSmokeTest", name), role])

    for topic in SMOKE_TOPICS:
        scenario.cluster.create_topic(topic, PARTITIONS)
    processors = [start(f"processor-{i}", "process") for i in range(2)]
    scenario.wait_for("the processors run", lambda: all("SMOKE-TEST-CLIENT-STARTED" in p.output() for p in processors))
    driver = start("driver", "run")  # Produces for about 90 seconds, then verifies.
    echo = Output(scenario, "echo", SMOKE_CLOCK_SHIFT_MS)
    for records in (1000, 5000, 9000):  # Of 20,000.
        echo.wait_for_count(records)
        scenario.run_faults(echo.progress)
    check_verdict(scenario, driver, "ALL-RECORDS-DELIVERED", "SUCCESS")
    stop(scenario, processors)


def word_count_demo(scenario, java):
    word_count.run(scenario, command(scenario, java, "examples.wordcount.WordCountDemo", "counter"))


def word_count_streams(scenario, java):
    """Two instances in a streams group, with standby tasks. Each is killed once."""
    word_count.run(scenario, *(command(scenario, java, "examples.wordcount.WordCountDemo", name, STREAMS) for name in ("counter", "counter-2")))
    log = "".join(path.read_text(errors="replace") for path in scenario.work.glob("cluster/broker-*/log"))
    scenario.claims.check("the group is a streams group", "its topology is not ready: Internal topics are missing" in log)
