// Package ecosystem runs programs that are built on Kafka, unchanged, against three nodes with the built-in quorum:
// Kafka Connect with Debezium and PostgreSQL, MirrorMaker 2, Kafka Streams and, as a long test, Apache Flink.
//
// docs/reference/ecosystem.md tells users what these tests show. Change the two together.
//
// A streams group loses its coordinator's node. In the long tests it also loses an instance, warms up a task and
// changes its protocol.
package ecosystem
