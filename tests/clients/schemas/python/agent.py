"""agent.py -- the agent for Confluent's Python serializers. See ../README.md for the requests."""
import base64
import functools
import os
import pathlib
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
import admin  # noqa: E402
from agent_loop import serve  # noqa: E402

STRATEGIES = {"RecordNameStrategy": sr.record_subject_name_strategy, "TopicRecordNameStrategy": sr.topic_record_subject_name_strategy}
producers = {}
consumers = []  # Never closed: librdkafka 2.16 can crash if it frees topics while a Fetch response arrives.


def registry(login):
    """Each request has a new client, whose caches are empty."""
    settings = {"url": ",".join(login["urls"]), "retries.wait.ms": 10, "ssl.ca.location": login.get("ca", False)}
    if "token" in login:
        settings |= {"bearer.auth.credentials.source": "STATIC_TOKEN", "bearer.auth.token": login["token"],
                     "bearer.auth.logical.cluster": "any", "bearer.auth.identity.pool.id": "any"}
    elif "user" in login:
        settings["basic.auth.user.info"] = f"{login['user']}:{login['password']}"
    elif "identity" in login:
        settings["ssl.certificate.location"] = login["identity"]
    return sr.SchemaRegistryClient(settings)


def kafka(login):
    settings = {"bootstrap.servers": login["bootstrap"], "reconnect.backoff.max.ms": 200, "retry.backoff.max.ms": 200}
    if "user" in login:
        settings |= {"security.protocol": "SASL_SSL", "ssl.ca.location": login["ca"], "sasl.mechanism": "PLAIN",
                     "sasl.username": login["user"], "sasl.password": login["password"]}
    elif "identity" in login:
        settings |= {"security.protocol": "SSL", "ssl.ca.location": login["ca"], "ssl.key.location": login["identity"],
                     "ssl.certificate.location": login["identity"]}
    return settings


@functools.cache
def message_class(descriptors, name):
    """As in the code that protoc generates, fields have no json_name."""
    def strip(messages):
        for message in messages:
            for field in message.field:
                field.ClearField("json_name")
            strip(message.nested_type)

    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(descriptors)).file:
        strip(file.message_type)
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(name))


def with_references(client, format, files, normalize, registers):
    """The schema of the last file."""
    versions = {}
    for file in files:
        schema = sr.Schema(file["text"], format, [sr.SchemaReference(name, name, versions[name]) for name in file["imports"]])
        if file is files[-1]:
            return schema
        if registers:
            client.register_schema(file["name"], schema, normalize)
        versions[file["name"]] = client.lookup_schema(file["name"], schema, normalize).version


def register(login, subject, format, files, normalize, **_):
    with registry(login) as client:
        client.register_schema(subject, with_references(client, format, files, normalize, True), normalize)


def write(login, topic, format, files, descriptors, message, value, mode, strategy, normalize, header, **_):
    place = {"schema.id.serializer": sr.header_schema_id_serializer if header else sr.prefix_schema_id_serializer}
    settings = {**place, "auto.register.schemas": mode == "register", "use.latest.version": mode == "latest", "normalize.schemas": normalize}
    if strategy in STRATEGIES:
        settings["subject.name.strategy"] = STRATEGIES[strategy]
    headers, results = [], []
    with registry(login) as client:
        if format == "PROTOBUF":
            settings["skip.known.types"] = not files[0]["name"].startswith("google/")
            value = json_format.ParseDict(value, message_class(descriptors, message)())
            serializer = ProtobufSerializer(type(value), client, settings)
        else:
            schema = None if mode == "latest" else with_references(client, format, files, normalize, mode == "register")
            serializer = AvroSerializer(client, schema, conf=settings) if format == "AVRO" else JSONSerializer(schema, client, conf=settings)
        key = AvroSerializer(client, '"string"', conf=place)(topic, SerializationContext(topic, MessageField.KEY, headers))
        value = serializer(value, SerializationContext(topic, MessageField.VALUE, headers))
        shared = deserialize(client, topic, value, headers, format, descriptors, message)
    if login["bootstrap"] not in producers:
        producers[login["bootstrap"]] = Producer({**kafka(login), "enable.idempotence": True})
    producer = producers[login["bootstrap"]]
    producer.produce(topic, value, key, headers=headers, on_delivery=lambda error, _: results.append(error))
    producer.flush()
    if results != [None]:
        raise KafkaException(*results)
    return {"shared": shared}


def deserialize(client, topic, data, headers, format, descriptors, message, **_):
    context = SerializationContext(topic, MessageField.VALUE, headers)
    try:
        if format == "PROTOBUF":
            deserializer = ProtobufDeserializer(message_class(descriptors, message), schema_registry_client=client)
            return json_format.MessageToDict(deserializer(data, context))
        deserializer = AvroDeserializer(client) if format == "AVRO" else JSONDeserializer(None, schema_registry_client=client)
        return deserializer(data, context)
    except Exception as error:  # Returned to the caller.
        return {"error": f"{type(error).__name__}: {error}"}


def read(login, topics, types):
    values = {topic: [] for topic in topics}
    settings = {**kafka(login), "group.id": "readers", "enable.auto.commit": False, "fetch.wait.max.ms": 100}
    consumer = Consumer(settings)
    consumers.append(consumer)
    with registry(login) as client:
        consumer.assign([TopicPartition(topic, 0, 0) for topic in topics])
        while any(len(values[topic]) < count for topic, count in topics.items()):
            record = consumer.poll()
            if record.error() is None:
                values[record.topic()].append(deserialize(client, data=record.value(), headers=record.headers(), **types[record.topic()]))
    consumer.pause(consumer.assignment())
    return {"values": values}


serve({"register": register, "write": write, "read": read, "admin": lambda login: {"claims": list(admin.claims(registry(login)))}})
os._exit(0)
