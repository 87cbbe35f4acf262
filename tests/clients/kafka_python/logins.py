"""logins.py -- the requests of lib/agent.py that have a login, with kafka-python."""
import logging
import time

from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaTimeoutError, SaslAuthenticationFailedError
from kafka.net.sasl.oauth import AbstractTokenProvider


class Token(AbstractTokenProvider):
    def __init__(self, text):
        self.text = text

    def token(self):
        return self.text


class Refusals(logging.Handler):
    """While it bootstraps, the client only logs a refused login, and tries again."""

    def __init__(self):
        super().__init__(logging.WARNING)
        self.found = []

    def emit(self, record):
        self.found += [arg for arg in record.args if isinstance(arg, SaslAuthenticationFailedError)]


def connect(kind, login, *topics, **more):
    refusals = Refusals()
    logging.getLogger("kafka").addHandler(refusals)
    try:
        for seconds in (1, 1, 2, 2, 4, 4, 8):
            try:
                return kind(*topics, **settings(login), bootstrap_timeout_ms=1000 * seconds, **more)
            except KafkaTimeoutError:
                if refusals.found:
                    raise refusals.found[0] from None
        raise KafkaTimeoutError("no connection")
    finally:
        logging.getLogger("kafka").removeHandler(refusals)


def settings(login):
    common = {"bootstrap_servers": login["bootstrap"].split(","), "ssl_cafile": login["ca"]}
    if not login["mechanism"]:
        return {**common, "security_protocol": "SSL", "ssl_certfile": login["identity"], "ssl_keyfile": login["identity"]}
    return {**common, "security_protocol": "SASL_SSL", "sasl_mechanism": login["mechanism"], "sasl_plain_username": login["user"],
            "sasl_plain_password": login["password"], "sasl_oauth_token_provider": Token(login["token"])}


def secure_send(login, topic, values, pause_ms):
    producer = connect(KafkaProducer, login)
    try:
        for i, value in enumerate(values):
            time.sleep(pause_ms / 1000 if i else 0)
            producer.send(topic, value.encode(), partition=i % 3).get(timeout=30)
    finally:
        producer.close(timeout=10)


def secure_read(login, topic, group, count):
    consumer = connect(KafkaConsumer, login, topic, group_id=group, enable_auto_commit=False, auto_offset_reset="earliest",
                       fetch_max_wait_ms=50)
    try:
        values = []
        while len(values) < count:
            # A long timeout: the client never applies an assignment that arrives between two polls.
            values += [r.value.decode() for batch in consumer.poll(timeout_ms=20000).values() for r in batch]
        consumer.commit()
        return {"values": values}
    finally:
        consumer.close()


OPERATIONS = {"secure_send": secure_send, "secure_read": secure_read}
