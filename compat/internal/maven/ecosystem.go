package maven

// The page on the ecosystem in the manual names the versions of these sets.

// logger prints what a program logs, so that a failed test can show it.
const logger = "org.slf4j:slf4j-simple:1.7.36"

// KafkaPrograms is Kafka Connect, MirrorMaker 2 and Kafka Streams, which also share one folder in Kafka's distribution.
func KafkaPrograms() Set {
	const version = "4.3.1"
	return Set{Name: "kafka-programs-" + version, Artifacts: []string{
		"org.apache.kafka:connect-runtime:" + version,
		"org.apache.kafka:connect-mirror:" + version,
		"org.apache.kafka:kafka-streams:" + version,
		logger,
	}}
}

// Streams is the first version of Kafka Streams with static members and task offsets in streams groups.
func Streams() Set {
	const version = "4.4.0"
	return Set{Name: "kafka-streams-" + version, Artifacts: []string{"org.apache.kafka:kafka-streams:" + version, logger}}
}

// Debezium is Debezium's connector for PostgreSQL. Its folder is a plugin for Kafka Connect.
func Debezium() Set {
	const version = "3.7.1.Final"
	return Set{Name: "debezium-postgres-" + version, Artifacts: []string{"io.debezium:debezium-connector-postgres:" + version}}
}

// Flink is Apache Flink with its Kafka connector.
func Flink() Set {
	const version, connector = "2.2.1", "5.0.0-2.2"
	return Set{Name: "flink-" + version + "-kafka-" + connector, Artifacts: []string{
		"org.apache.flink:flink-clients:" + version,
		"org.apache.flink:flink-streaming-java:" + version,
		"org.apache.flink:flink-connector-base:" + version,
		"org.apache.flink:flink-connector-kafka:" + connector,
		logger,
	}}
}

// Protobuf is the two libraries with which Confluent's Java serializers parse and build Protobuf schemas.
func Protobuf() Set {
	const protobuf, wire = "4.33.0", "6.4.5"
	return Set{Name: "protobuf-" + protobuf + "-wire-" + wire, Artifacts: []string{
		"com.google.protobuf:protobuf-java:" + protobuf,
		"com.squareup.wire:wire-schema-jvm:" + wire,
	}}
}

// AvroConverter is Confluent's AvroConverter 7.0.1 for Connect with its serializers, which Apache Pulsar has published
// under other package names. It asks for Confluent's own build of kafka-clients, and gets Apache's.
func AvroConverter() Set {
	return Set{Name: "avro-converter-2.10.2", excluded: []string{"org.apache.kafka"}, Artifacts: []string{
		"org.apache.pulsar:kafka-connect-avro-converter-shaded:2.10.2",
		"org.apache.kafka:connect-api:3.9.1", "org.apache.kafka:kafka-clients:3.9.1", "org.slf4j:slf4j-nop:1.7.36",
	}}
}
