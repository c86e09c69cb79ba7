// Command confluent runs a job of serializers_test.go with confluent-kafka-go. Without a job, it prints the descriptors
// of order.proto, which stand in for generated code in all the clients.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type job struct {
	Bootstrap, Registry, Write string
	Topics                     []string
	Descriptors                []byte
	Read                       int

	client  schemaregistry.Client
	message protoreflect.MessageType
}

type order struct {
	Amount   int32 `avro:"amount" json:"amount"`
	Customer struct {
		Name string `avro:"name" json:"name"`
	} `avro:"customer" json:"customer"`
	Labels map[string]string `avro:"labels" json:"labels"`
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	var files descriptorpb.FileDescriptorSet
	if len(os.Args) == 1 {
		compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{})}
		for _, file := range must(compiler.Compile(context.Background(), "google/protobuf/timestamp.proto", "customer.proto", "order.proto")) {
			files.File = append(files.File, protodesc.ToFileDescriptorProto(file))
		}
		must(os.Stdout.Write(must(proto.Marshal(&files))))
		return
	}
	var j job
	check(json.Unmarshal([]byte(os.Args[1]), &j))
	check(proto.Unmarshal(j.Descriptors, &files))
	j.message = must(dynamicpb.NewTypes(must(protodesc.NewFiles(&files))).FindMessageByName("shop.Events.Order"))
	j.client = must(schemaregistry.NewClient(schemaregistry.NewConfig(j.Registry)))
	if j.Write != "" {
		j.write()
	} else {
		j.read()
	}
}

func (j job) serialize(topic string) ([]kafka.Header, []byte, error) {
	kind, place, _ := strings.Cut(topic, "-")
	writeID := serde.PrefixSchemaIDSerializer
	if place == "header" {
		writeID = serde.HeaderSchemaIDSerializer
	}
	var value order
	check(json.Unmarshal([]byte(j.Write), &value))
	latest := *serde.NewSerializerConfig()
	latest.AutoRegisterSchemas, latest.UseLatestVersion = false, true
	switch kind {
	case "avro":
		s := must(avrov2.NewSerializer(j.client, serde.ValueSerde, &avrov2.SerializerConfig{SerializerConfig: latest}))
		s.SchemaIDSerializer = writeID
		return s.SerializeWithHeaders(topic, &value)
	case "json":
		conf := jsonschema.SerializerConfig{SerializerConfig: latest, EnableValidation: true}
		s := must(jsonschema.NewSerializer(j.client, serde.ValueSerde, &conf))
		s.SchemaIDSerializer = writeID
		return s.SerializeWithHeaders(topic, &value)
	}
	message := j.message.New().Interface()
	check(protojson.Unmarshal([]byte(j.Write), message))
	s := must(protobuf.NewSerializer(j.client, serde.ValueSerde, protobuf.NewSerializerConfig()))
	s.SchemaIDSerializer = writeID
	return s.SerializeWithHeaders(topic, message)
}

func (j job) deserialize(topic string, record *kafka.Message) []byte {
	var value order
	switch kind, _, _ := strings.Cut(topic, "-"); kind {
	case "avro":
		d := must(avrov2.NewDeserializer(j.client, serde.ValueSerde, avrov2.NewDeserializerConfig()))
		check(d.DeserializeWithHeadersInto(topic, record.Headers, record.Value, &value))
	case "json":
		d := must(jsonschema.NewDeserializer(j.client, serde.ValueSerde, jsonschema.NewDeserializerConfig()))
		check(d.DeserializeWithHeadersInto(topic, record.Headers, record.Value, &value))
	default:
		d := must(protobuf.NewDeserializer(j.client, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		check(d.ProtoRegistry.RegisterMessage(j.message))
		return must(protojson.Marshal(must(d.DeserializeWithHeaders(topic, record.Headers, record.Value)).(proto.Message)))
	}
	return must(json.Marshal(value))
}

func (j job) write() {
	producer := must(kafka.NewProducer(&kafka.ConfigMap{"bootstrap.servers": j.Bootstrap}))
	defer producer.Close()
	delivered := make(chan kafka.Event, len(j.Topics))
	for _, topic := range j.Topics {
		headers, value, err := j.serialize(topic)
		check(err)
		record := kafka.Message{TopicPartition: kafka.TopicPartition{Topic: &topic}, Value: value, Headers: headers}
		check(producer.Produce(&record, delivered))
	}
	for range j.Topics {
		check((<-delivered).(*kafka.Message).TopicPartition.Error)
	}
}

func (j job) read() {
	consumer := must(kafka.NewConsumer(&kafka.ConfigMap{"bootstrap.servers": j.Bootstrap, "group.id": "go"}))
	var partitions []kafka.TopicPartition
	for _, topic := range j.Topics {
		partitions = append(partitions, kafka.TopicPartition{Topic: &topic})
	}
	check(consumer.Assign(partitions))
	for range j.Read {
		record := must(consumer.ReadMessage(-1))
		topic := *record.TopicPartition.Topic
		fmt.Printf("%s %s\n", topic, j.deserialize(topic, record))
	}
}
