"""metrics.py BOOTSTRAP -- a producer and a consumer push their metrics (KIP-714). The subscription names no metric of the consumer, which
ends librdkafka 2.5.0 and makes later versions send a null payload. It prints a line for each claim."""
import os
import re
import shlex
import subprocess
import sys
import time
import urllib.request

from confluent_kafka import Consumer, Producer

BOOTSTRAP = sys.argv[1]
HTTP_PORTS = 301  # The first broker's, above its port.
PRODUCER = "org.apache.kafka.producer."


def scrape():
    host, port = BOOTSTRAP.split(":")
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{host}:{int(port) + HTTP_PORTS}/metrics", timeout=30) as response:
        return response.read().decode()


def expect(claim, pattern):
    end = time.monotonic() + 60
    while not (found := re.search(pattern, scrape(), re.M)) and time.monotonic() < end:
        producer.produce("measured", b"x")
        producer.poll(0.1)
        consumer.poll(0)
    print(f"ok {claim}" if found else f"FAILED {claim} :: no line matches {pattern}", flush=True)


subprocess.run([*shlex.split(os.environ["CLUSTER"]), "configs", "set", "client-metrics", "some", "interval.ms=100", "-b", BOOTSTRAP,
                f"metrics={PRODUCER}connection.creation.total,{PRODUCER}request.,unknown."], check=True, stdout=subprocess.DEVNULL)
producer = Producer({"bootstrap.servers": BOOTSTRAP, "client.id": "writer"})
consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "client.id": "reader", "group.id": "g"})
consumer.subscribe(["measured"])
expect("a gauge of the producer arrives", r'^jackdaw_client_producer_request_latency_max\{client_id="writer",.*\} ')
expect("the consumer pushes, too", r'^jackdaw_broker_client_info\{.*client_id="reader",software_name="confluent-kafka-python"')
expect("the clients push again and again", r'^jackdaw_broker_requests_total\{api="PushTelemetry"\} \d\d')
expect("a counter counts since the start", r'^jackdaw_client_producer_connection_creation_total\{client_id="writer",.*\} [1-9]')
text = scrape()
extra = re.findall(r'^jackdaw_client_(?!producer_request_|producer_connection_creation_total).*|^.*_errors_total\{api="\w*Telemetry.*', text, re.M)
extra += re.findall(r"^jackdaw_broker_(?:client_series_dropped|requests_refused)_total [1-9].*", text, re.M)
print("ok no other metric, and no error" if not extra else f"FAILED no other metric, and no error :: {extra}", flush=True)
consumer.close()
producer.flush()
