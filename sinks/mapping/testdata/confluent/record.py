"""Prints what Confluent's serializers register and write, as lines of JSON. Run record.sh.

The server here only numbers the schemas: ids within each context, and a GUID for each content.
"""
import base64
import datetime
import decimal
import http.server
import json
import math
import threading
import urllib.parse
import uuid

from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

import till_pb2

registered = []


def context_of(subject):
    return subject.split(":")[1] if subject.startswith(":.") else "."


class Registry(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        parts = urllib.parse.unquote(urllib.parse.urlparse(self.path).path).split("/")
        subject = f":{parts[2]}:{parts[4]}" if parts[1] == "contexts" else parts[2]
        entry = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        versions = [r for r in registered if r["subject"] == subject]
        known = [r for r in versions if r["schema"] == entry["schema"]]
        if not known:
            entry.update(
                subject=subject, version=len(versions) + 1,
                id=sum(context_of(r["subject"]) == context_of(subject) for r in registered) + 1,
                guid=str(uuid.uuid3(uuid.NAMESPACE_OID, entry["schema"])))
            registered.append(entry)
            print(json.dumps(entry))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(known[0] if known else entry).encode())

    def log_message(self, *_):
        pass


def write(name, topic, value, key=None, context=""):
    """Writes a record twice: with its ids as prefixes, and in headers."""
    client = sr.SchemaRegistryClient({"url": address + (context and "/contexts/" + context)})
    for ids in sr.prefix_schema_id_serializer, sr.header_schema_id_serializer:
        conf = {"schema.id.serializer": ids, "subject.name.strategy": sr.topic_subject_name_strategy}
        headers, written = [], {}
        for part, serialize in (MessageField.KEY, key), (MessageField.VALUE, value):
            if serialize:
                written[part] = serialize(client, conf, SerializationContext(topic, part, headers))
        written["headers"] = [{"key": k.encode(), "value": v} for k, v in headers]
        print(json.dumps({"name": name, "record": written}, default=lambda b: base64.b64encode(b).decode()))


def avro(schema, value):
    return lambda client, conf, ctx: AvroSerializer(client, json.dumps(schema), conf=conf)(value, ctx)


def protobuf(message):
    return lambda client, conf, ctx: ProtobufSerializer(type(message), client, conf)(message, ctx)


def json_schema(schema, value):
    return lambda client, conf, ctx: JSONSerializer(json.dumps(schema), client, conf=conf)(value, ctx)


def record(name, *with_defaults, **types):
    fields = [{"name": n, "type": t} for n, t in types.items()]
    return {"type": "record", "name": "shop." + name, "fields": fields + list(with_defaults)}


def order(item, *more):
    return record(
        "Order", *more, note=["null", "string"], ratio="double", seen="long",
        price={"type": "bytes", "logicalType": "decimal", "precision": 22, "scale": 2},
        local={"type": "long", "logicalType": "local-timestamp-millis"},
        items={"type": "array", "items": ["null", item]},
        paid=["long", record("Card", ref="string"), record("Voucher", ref="string")])


server = http.server.HTTPServer(("127.0.0.1", 0), Registry)
threading.Thread(target=server.serve_forever, daemon=True).start()
address = f"http://127.0.0.1:{server.server_port}"

line = {"price": 500, "quantity": 2}
write("line", "lines", avro(record("Line", quantity="long", price="long"), line))
write("shop's line", "lines", avro(record("Line", price="long", quantity="long"), line), context=".shop")

fields = {
    "note": None, "ratio": -math.inf, "seen": 1709208000, "price": decimal.Decimal("12345678901234567890.10"),
    "local": datetime.datetime(2024, 2, 29, 12), "items": [{"sku": "tea"}], "paid": ("shop.Voucher", {"ref": "v"})}
write("order 1", "orders", avro(order(record("Item", sku="string")), fields))
counted = record("Item", {"name": "count", "type": "int", "default": 1}, sku="string")
write("order 2", "orders", avro(
    order(counted, {"name": "gift", "type": "shop.Item", "default": {"sku": "pen"}}),
    fields | {"items": [{"sku": "tea", "count": 3}], "paid": 7, "gift": {"sku": "cup", "count": 2}}))

# Without prefixes, this key and this value are the same bytes.
write("user", "users", avro(record("User", id="string"), {"id": "ann"}), key=avro({"type": "string"}, "ann"))
write("nullable", "rows", avro(["null", record("Row", id="long")], {"id": 7}))
write("closed", "events", avro([record("Opened", id="long"), record("Closed", id="long")], ("shop.Closed", {"id": 7})))

write("sale", "sales", context=".shop", value=protobuf(till_pb2.Till.Sale(
    serial=2**64 - 1, price={"value": b"\x07\xcf", "scale": 2}, at={"seconds": 1709208000}, day="THURSDAY",
    place={"city": "Oslo"}, weights=[1.5, math.nan], counts={"tea": 2}, cash=False)))
write("empty", "sales", protobuf(till_pb2.Till()), context=".shop")

write("review", "reviews", json_schema({
    "title": "Review", "type": "object", "allOf": [{"$ref": "#/definitions/Base"}],
    "definitions": {"Base": {"properties": {"id": {"type": "integer"}}, "required": ["id"]}, "Shop": {"type": "string"}},
    "properties": {
        "status": {"enum": ["NEW", "READ", None]}, "kind": {"const": "review"},
        "shop": {"allOf": [{"$ref": "#/definitions/Shop"}]}, "score": {"type": "number"}},
}, {"id": 2**64 - 1, "status": "NEW", "kind": "review", "shop": "north", "score": 2**53 + 1, "lang": "en"}))
