"""Produces 100 orders with Confluent's serializers: BROKER REGISTRY TOPIC avro|protobuf VERSION FIRST_ID.

Version 2 of the schema adds coupon, drops fax, widens quantity, and renames city to town.
"""
import json
import pathlib
import sys
import tempfile

from confluent_kafka import Producer
from confluent_kafka import schema_registry as sr
from confluent_kafka.serialization import MessageField, SerializationContext

AVRO = {
    "1": [{"name": "id", "type": "long"}, {"name": "quantity", "type": "int"}, {"name": "city", "type": "string"},
          {"name": "fax", "type": "string"}],
    "2": [{"name": "id", "type": "long"}, {"name": "quantity", "type": "long"},
          {"name": "town", "type": "string", "aliases": ["city"]}, {"name": "coupon", "type": "string", "default": ""}],
}
PROTOBUF = {
    "1": "int64 id = 1; int32 quantity = 2; string city = 3; string fax = 4;",
    "2": "int64 id = 1; int64 quantity = 2; string town = 3; reserved 4; string coupon = 5;",
}
ORDERS = {
    "1": {"quantity": 2, "city": "Köln", "fax": "0221"},
    "2": {"quantity": 3_000_000_000, "town": "Oslo", "coupon": "SPRING"},
}


def avro(client, version):
    from confluent_kafka.schema_registry.avro import AvroSerializer

    schema = {"type": "record", "name": "shop.Order", "fields": AVRO[version]}
    # The subject is not TOPIC-value, which Forebay must not assume.
    return AvroSerializer(client, json.dumps(schema), conf={"subject.name.strategy": sr.topic_record_subject_name_strategy})


def protobuf(client, version):
    from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
    from grpc_tools import protoc

    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "order.proto").write_text(f'syntax = "proto3"; package shop; message Order {{ {PROTOBUF[version]} }}')
        if protoc.main(["protoc", f"-I{folder}", f"--python_out={folder}", "order.proto"]):
            sys.exit("protoc failed")
        sys.path.append(folder)
        from order_pb2 import Order
    serialize = ProtobufSerializer(Order, client, {"subject.name.strategy": sr.topic_subject_name_strategy})
    return lambda order, context: serialize(Order(**order), context)


def main(broker, registry, topic, form, version, first):
    serialize = {"avro": avro, "protobuf": protobuf}[form](sr.SchemaRegistryClient({"url": registry, "timeout": 60}), version)
    producer, errors = Producer({"bootstrap.servers": broker, "enable.idempotence": True}), []
    for number in range(int(first), int(first) + 100):
        value = serialize({"id": number, **ORDERS[version]}, SerializationContext(topic, MessageField.VALUE))
        producer.produce(topic, value, str(number), on_delivery=lambda error, _: errors.append(error))
    if producer.flush(60) or any(errors):
        sys.exit(f"some orders were not delivered: {set(map(str, errors))}")


main(*sys.argv[1:])
