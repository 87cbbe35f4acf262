"""admin.py -- calls each method of SchemaRegistryClient."""
import json

from confluent_kafka.schema_registry import ConfigCompatibilityLevel, Metadata, MetadataProperties, Schema, SchemaReference, ServerConfig
from confluent_kafka.schema_registry.error import SchemaRegistryError

SUBJECT, REFERRER = "python admin/1", "python admin/2"


def record(*fields, **more):
    return Schema(json.dumps({"type": "record", "name": "Python", "fields": fields}, separators=(",", ":")), "AVRO", **more)


def code(method, *args):
    try:
        return method(*args)
    except SchemaRegistryError as error:
        return error.error_code


def claims(c):
    """Yields a name, what is expected, and what was found."""
    first = record(metadata=Metadata(None, MetadataProperties({"major": "1"}), None))
    second = record({"name": "a", "type": "int", "default": 0}, metadata=Metadata(None, MetadataProperties({"major": "2"}), None))
    broken = record({"name": "b", "type": "int"})
    one, two = c.register_schema_full_response(SUBJECT, first), c.register_schema(SUBJECT, second)
    union = c.register_schema(REFERRER, Schema('["null","Python"]', "AVRO", [SchemaReference("Python", SUBJECT, 1)]))
    c.clear_caches()
    yield "register_schema", [1, one.schema_id + 1], [one.version, two]
    yield "an incompatible schema", 40901, code(c.register_schema, SUBJECT, broken)
    yield "get_schema_by_guid", first.schema_str, c.get_schema_by_guid(one.guid).schema_str
    yield "lookup_schema", 2, c.lookup_schema(SUBJECT, second).version
    yield "get_schema", second.schema_str, c.get_schema(two).schema_str
    yield "get_schema_types", ["AVRO", "JSON", "PROTOBUF"], sorted(c.get_schema_types())
    yield "get_subjects_by_schema_id", [SUBJECT], c.get_subjects_by_schema_id(two)
    yield "get_schema_versions", [[SUBJECT, 2]], [[v.subject, v.version] for v in c.get_schema_versions(two)]
    yield "get_subjects", [REFERRER], c.get_subjects("python admin", offset=1)
    yield "get_latest_version", two, c.get_latest_version(SUBJECT).schema_id
    yield "get_latest_with_metadata", 1, c.get_latest_with_metadata(SUBJECT, {"major": "1"}).version
    yield "get_version", one.guid, c.get_version(SUBJECT, 1).guid
    yield "get_versions", [1, 2], c.get_versions(SUBJECT)
    yield "get_referenced_by", [union], c.get_referenced_by(SUBJECT, 1)
    yield "get_contexts", ["."], c.get_contexts()
    yield "test_compatibility", False, c.test_compatibility(SUBJECT, broken, verbose=True)
    yield "test_compatibility_all_versions", True, c.test_compatibility_all_versions(SUBJECT, second)
    for subject in (SUBJECT, None):
        yield f"set_compatibility of {subject}", {"compatibility": "FULL"}, c.set_compatibility(subject, "full")
        yield f"get_compatibility of {subject}", "FULL", c.get_compatibility(subject)
        c.set_config(subject, ServerConfig(compatibility=ConfigCompatibilityLevel.NONE, compatibility_group="major"))
        yield f"set_config and get_config of {subject}", "major", c.get_config(subject).compatibility_group
        yield f"delete_config of {subject}", "NONE", c.delete_config(subject).compatibility_level
    yield "update_mode", "READONLY", c.update_mode(SUBJECT, "READONLY")
    yield "get_mode", "READONLY", c.get_mode(SUBJECT)
    yield "delete_mode", "READONLY", c.delete_mode(SUBJECT)
    yield "update_global_mode", "READWRITE", c.update_global_mode("READWRITE")
    yield "get_global_mode", "READWRITE", c.get_global_mode()
    yield "associations are not served", 404, code(c.get_associations_by_resource_name, "orders", "-")
    yield "delete_version", [2, 2], [c.delete_version(SUBJECT, 2), c.delete_version(SUBJECT, 2, permanent=True)]
    for subject in (REFERRER, SUBJECT):
        yield f"delete_subject of {subject}", [[1], [1]], [c.delete_subject(subject), c.delete_subject(subject, permanent=True)]
