"""connect.py -- a distributed Kafka Connect worker copies a growing file into a topic, as an exactly-once source."""
import contextlib
import http.client
import json

from pipelines.scenario import Output, feeding

TOPIC = "connect-lines"
CONVERTER = "org.apache.kafka.connect.storage.StringConverter"
WORKER = {
    "group.id": "connect", "exactly.once.source.support": "enabled", "key.converter": CONVERTER, "value.converter": CONVERTER,
    "config.storage.topic": "connect-configs", "offset.storage.topic": "connect-offsets", "status.storage.topic": "connect-status",
    "plugin.discovery": "service_load", "scheduled.rebalance.max.delay.ms": 0}
CONNECTOR = {
    "connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "topic": TOPIC, "exactly.once.support": "required",
    # Transactions span several polls, so that a kill usually finds one open.
    "transaction.boundary": "interval", "transaction.boundary.interval.ms": "1500"}


def rest(port, method, path, body=None):
    """Returns the status and the text of the response. The status is None if the worker does not listen."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        except ConnectionRefusedError as error:
            return None, str(error)
        response = connection.getresponse()
        return response.status, response.read().decode()


def run(scenario, java):
    port, source = scenario.cluster.spare_port, scenario.work / "lines.txt"
    source.touch()
    scenario.cluster.create_topic(TOPIC, 1)
    properties = scenario.properties("worker", {**WORKER, "listeners": f"http://127.0.0.1:{port}"})
    worker = scenario.start("worker", [*scenario.private_tmp(java), "org.apache.kafka.connect.cli.ConnectDistributed", properties])
    scenario.wait_for("the worker is ready", lambda: rest(port, "GET", "/health")[0] == 200)
    status, text = rest(port, "PUT", "/connectors/lines/config", {**CONNECTOR, "file": str(source)})
    if not scenario.claims.check("the connector is created", status == 201, text):
        return

    output, kill = Output(scenario, TOPIC), scenario.kill_in_transaction(worker, TOPIC)
    with open(source, "a") as file, feeding(file, "line {}".format) as lines:
        scenario.run_faults(output.progress, kill, kill)
    output.wait_for_count(len(lines))
    scenario.wait_until_stable(TOPIC, 1)
    scenario.check_same("the topic equals the file", lines, scenario.read(TOPIC))
