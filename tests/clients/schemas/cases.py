"""cases.py -- the schemas and values, and the ways to write them."""
import dataclasses
import json

FORMATS = ("AVRO", "PROTOBUF", "JSON")
MONEY = {"cents": 1250, "currency": "EUR"}
CUSTOMER = {"name": "Zoë", "credit": MONEY}
FLAT = {"id": 7, "note": "größer ✓", "state": "PAID", "tags": ["a", "b"], "counts": {"x": -3}}
KNOWN = {"id": 7, "at": "2026-01-31T10:00:00.500Z", "nick": "z", "extra": {"a": ["b", True]}}

# The last schema of "diamond" refers to two, of which one refers to the other. That of "chain" reaches money only through customer.
PARTS = {"flat": {}, "chain": {"customer": CUSTOMER}, "diamond": {"total": MONEY, "customer": CUSTOMER}}


def file(name, text, *imports):
    return {"name": name, "text": text if isinstance(text, str) else json.dumps(text, indent=2), "imports": list(imports)}


def avro(parts):
    def record(name, *fields):
        return {"fields": fields, "namespace": "shop", "name": name, "doc": "A \"record\".", "type": "record"}

    def field(name, type, **more):
        return {"type": type, "name": name, **more}

    names = {"total": "shop.Money", "customer": "shop.Customer"}
    order = record("Order", field("id", {"type": "int"}), field("note", "string", default=""),
                   field("state", {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}),
                   field("tags", {"type": "array", "items": "string"}), field("counts", {"type": "map", "values": "int"}),
                   *(field(part, names[part]) for part in parts))
    return [file("shop.Money", record("Money", field("cents", "int"), field("currency", "string"))),
            file("shop.Customer", record("Customer", field("name", "string"), field("credit", "Money")), "shop.Money"),
            file("shop.Order", order, *map(names.get, parts))]


def json_schema(parts):
    def closed(**properties):
        return {"type": "object", "required": list(properties), "properties": properties, "additionalProperties": False}

    names, text, number = {"total": "money.json", "customer": "customer.json"}, {"type": "string"}, {"type": "integer"}
    order = closed(id=number, note=text, state={"enum": ["NEW", "PAID"]}, tags={"type": "array", "items": text},
                   counts={"type": "object", "additionalProperties": number}, **{part: {"$ref": names[part]} for part in parts})
    return [file("money.json", {"$id": "money.json", **closed(cents=number, currency=text)}),
            file("customer.json", {"$id": "customer.json", **closed(name=text, credit={"$ref": "money.json"})}, "money.json"),
            file("order.json", {"title": "Order", **order}, *map(names.get, parts))]


def proto(name, body, *imports, built_in=(), package="market"):
    lines = "".join(f'import "{path}";\n' for path in (*imports, *built_in))
    return file(name, f'// A comment.\nsyntax = "proto3";\npackage {package};\n{lines}{body}\n', *imports)


def protobuf(parts):
    names = {"total": "market/money.proto", "customer": "market/customer.proto"}
    fields = {"total": "Money total = 6;", "customer": "Customer customer = 7;"}
    order = f"""message Order {{
        enum State {{ NEW = 0; PAID = 1; }}
        int32 id = 1; optional string note = 2; State state = 3; repeated string tags = 4; map<string, sint32> counts = 5;
        {" ".join(map(fields.get, parts))}
        oneof payment {{ string card_number = 8; bool cash = 9 [deprecated = true]; }}
    }}
    message Parcel {{ message Label {{}} message Item {{ int32 id = 1; Order order = 2; }} }}"""
    # In the other order, protobuf-es resolves the imports too late.
    imports = sorted(map(names.get, parts))
    return [proto("market/money.proto", "message Money { int32 cents = 1; string currency = 2; }"),
            proto("market/customer.proto", "message Customer { string name = 1; Money credit = 2; }", "market/money.proto"),
            proto("market/order.proto", order, *imports)]


def schema(format, shape):
    """Returns the files with their imports first, the name of the record, and a value."""
    time = "google/protobuf/timestamp.proto"
    if shape == "known types":
        body = """message Event { int32 id = 1; google.protobuf.Timestamp at = 2; google.protobuf.StringValue nick = 3;
                                  google.protobuf.Struct extra = 4; }"""
        built_in = (time, "google/protobuf/wrappers.proto", "google/protobuf/struct.proto")
        return [proto("market/event.proto", body, built_in=built_in)], "market.Event", KNOWN
    if shape == "registered known type":
        return [proto(time, "message Timestamp { int64 seconds = 1; int32 nanos = 2; }", package="google.protobuf"),
                proto("market/tick.proto", "message Tick { google.protobuf.Timestamp at = 1; }", time)], "market.Tick", {"at": KNOWN["at"]}
    if shape == "nested message":
        return protobuf(PARTS["diamond"]), "market.Parcel.Item", {"id": 1, "order": FLAT | PARTS["diamond"]}
    make, name = {"AVRO": (avro, "shop.Order"), "PROTOBUF": (protobuf, "market.Order"), "JSON": (json_schema, "Order")}[format]
    return make(PARTS[shape])[-1 if shape == "flat" else 0:], name, FLAT | PARTS[shape]


@dataclasses.dataclass(frozen=True)
class Case:
    """A topic. Each step writes a record: its mode, and whether the ID is in a header."""
    name: str
    shape: str
    steps: tuple = (("register", False), ("look up", True))
    strategy: str = "TopicNameStrategy"
    normalize: bool = False
    formats: tuple = FORMATS


LATEST = (("latest", False), ("latest", True))
FLAT_CASE = Case("flat", "flat", (("register", True), ("look up", False)))
REFERENCES = Case("references", "diamond", (("register", False), ("latest", True)))
NORMALIZED = Case("normalize", "flat", normalize=True)
CASES = [
    FLAT_CASE,
    REFERENCES,
    Case("chain", "chain", LATEST),
    NORMALIZED,
    Case("normalize-references", "diamond", (("register", True),), normalize=True),
    Case("record", "diamond", strategy="RecordNameStrategy"),
    Case("topic-record", "flat", (("register", True),), "TopicRecordNameStrategy"),
    Case("known", "known types", formats=("PROTOBUF",)),
    Case("known-registered", "registered known type", formats=("PROTOBUF",)),
    Case("nested", "nested message", formats=("PROTOBUF",)),
    Case("nested-record", "nested message", (("register", False),), "RecordNameStrategy", formats=("PROTOBUF",)),
]


def steps_of(writer, format, case):
    """The steps of a case, as far as the client has them."""
    if writer == "kafkajs":
        if case.shape not in PARTS or case.normalize:
            return ()
        # Its look-up sends no references.
        return tuple((mode, False) for mode, _ in case.steps if mode != "look up" or case.shape == "flat")
    if writer == "javascript":
        if not can_read(writer, format, case, False) or case.name in ("known-registered", "nested-record"):
            return ()
        if format != "PROTOBUF" and case.strategy == "RecordNameStrategy":
            return LATEST  # The schemas that it derives have no references, and no name of their own.
        if format == "JSON" and case.strategy == "TopicRecordNameStrategy":
            return LATEST
    if writer == "jackdaw":
        return (("latest", False),) if case in (REFERENCES, NORMALIZED) or case.name in ("chain", "known", "nested-record") else ()
    return case.steps


def can_read(reader, format, case, has_header):
    if reader == "kafkajs":
        return case.shape in PARTS and not has_header
    if reader == "javascript" and format == "AVRO":
        # It parses references in their order, and each before its own. Normalization sorts them.
        return case.shape != "chain" and not (case.normalize and case.shape == "diamond")
    return True
