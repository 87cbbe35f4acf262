"""logins.py -- the requests of lib/agent.py that have a login, with confluent-kafka."""
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer


def on_error(error):
    if error.code() == KafkaError._AUTHENTICATION:
        raise KafkaException(error)


def settings(login):
    common = {"bootstrap.servers": login["bootstrap"], "ssl.ca.location": login["ca"], "error_cb": on_error}
    if not login["mechanism"]:
        return {**common, "security.protocol": "SSL", "ssl.key.location": login["identity"], "ssl.certificate.location": login["identity"]}
    common |= {"security.protocol": "SASL_SSL", "sasl.mechanism": login["mechanism"]}
    if login["mechanism"] == "OAUTHBEARER":
        return {**common, "oauth_cb": lambda _: (login["token"], time.time() + 600)}
    return {**common, "sasl.username": login["user"], "sasl.password": login["password"]}


def secure_send(login, topic, values, pause_ms):
    producer, errors = Producer(settings(login)), []
    for i, value in enumerate(values):
        time.sleep(pause_ms / 1000 if i else 0)
        producer.produce(topic, value, partition=i % 3, on_delivery=lambda error, _: errors.append(error))
        while not errors:
            producer.poll(0.1)
        if error := errors.pop():
            raise KafkaException(error)


def secure_read(login, topic, group, count):
    consumer = Consumer({**settings(login), "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest",
                         "fetch.wait.max.ms": 50})
    try:
        consumer.subscribe([topic])
        values = []
        while len(values) < count:
            m = consumer.poll(0.1)
            if m is not None and m.error():
                raise KafkaException(m.error())
            if m is not None:
                values.append(m.value().decode())
        consumer.commit(asynchronous=False)
        return {"values": values}
    finally:
        consumer.close()


OPERATIONS = {"secure_send": secure_send, "secure_read": secure_read}
