// Package interop proves that data directories go both ways: partitions that gregor wrote are opened, checked and read
// by Apache Kafka, and partitions that Apache Kafka wrote are opened, checked and read by gregor.
//
// It runs these migrations with real brokers, and compares every record and committed offset.
//
//   - Kafka 4.4.0 → gregor → 4.4.0: Ten topics, transactions, compaction and five groups; server.properties as Windows
//     saves it; live groups begun on each side; a changed share.version. Long: two log directories, and SIGKILL of each
//     side.
//   - Kafka 3.9.1 with ZooKeeper → gregor → 3.9.1: Long: the same ten topics, transactions and five groups.
//   - gregor → Kafka 4.4.0: New metadata, with each of the two quorum settings; live groups. Long: the segments of a
//     crashed gregor, after gregor data log replay.
//   - gregor → Kafka 3.9.1 and 2.8.2: A new ZooKeeper.
//   - Kafka 2.8.2 → gregor: log.message.format.version 0.8.2, 0.10.0 and 2.8.
//
// The live groups are a classic, a consumer, a share and a streams group. Their members must go on without joining
// again, and the share group must get exactly its unfinished records, with the right delivery counts.
package interop
