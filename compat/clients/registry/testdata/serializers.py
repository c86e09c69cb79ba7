"""Runs a job of serializers_test.go with confluent-kafka. It registers the schemas of all three formats."""
import base64
import json
import sys
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

job = json.loads(sys.argv[1])
registry = SchemaRegistryClient({"url": job["Registry"]})
files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(job["Descriptors"]))
messages = [message for file in files.file for message in file.message_type]
for message in messages:
    messages.extend(message.nested_type)
    for field in message.field:
        field.ClearField("json_name")  # as in the code that protoc generates for Python
events = message_factory.GetMessages(files.file)["shop.Events"]
Order = message_factory.GetMessageClass(events.DESCRIPTOR.nested_types_by_name["Order"])


def order_schema(kind: str, extension: str, reference: str) -> Schema:
    registry.register_schema(reference, Schema(Path(f"customer.{extension}").read_text(), kind))
    return Schema(Path(f"order.{extension}").read_text(), kind, [SchemaReference(reference, reference, 1)])


def serialize(context: SerializationContext, value: dict[str, Any]) -> bytes:
    kind, place = context.topic.split("-")
    conf = {"schema.id.serializer": header_schema_id_serializer} if place == "header" else {}
    if kind == "avro":
        return AvroSerializer(registry, order_schema("AVRO", "avsc", "shop.Customer"), conf=conf)(value, context)
    if kind == "json":
        return JSONSerializer(order_schema("JSON", "json", "customer.json"), registry, conf=conf)(value, context)
    return ProtobufSerializer(Order, registry, conf)(json_format.ParseDict(value, Order()), context)


def deserialize(context: SerializationContext, data: bytes) -> Any:
    if context.topic.startswith("avro"):
        return AvroDeserializer(registry)(data, context)
    if context.topic.startswith("json"):
        return JSONDeserializer(None, schema_registry_client=registry)(data, context)
    return json_format.MessageToDict(ProtobufDeserializer(Order, schema_registry_client=registry)(data, context))


def write() -> None:
    producer = Producer({"bootstrap.servers": job["Bootstrap"]})
    errors: list[Any] = []
    for topic in job["Topics"]:
        context = SerializationContext(topic, MessageField.VALUE, [])
        data = serialize(context, json.loads(job["Write"]))
        producer.produce(topic, data, headers=context.headers, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert not any(errors), errors


def read() -> None:
    consumer = Consumer({"bootstrap.servers": job["Bootstrap"], "group.id": "python", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in job["Topics"]])
    for record in consumer.consume(job["Read"]):
        context = SerializationContext(record.topic(), MessageField.VALUE, record.headers())
        print(record.topic(), json.dumps(deserialize(context, record.value())))
    consumer.close()


if job["Write"]:
    write()
else:
    read()
