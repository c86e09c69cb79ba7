// Package ledger protects records from metadata that is older than the logs, as after ZooKeeper or gregor-meta.db was
// restored from a backup. Such metadata is consistent, so only something outside it shows its age. The broker therefore
// notes in its log directories what it has seen of the metadata:
//
//   - Retention has the settings that delete records, and holds a topic's cleanup when they go back.
//   - Replicas has the changes of the local replicas, and protects the logs whose changes the metadata has lost.
//
// A ledger can only prevent a deletion. One that is missing, damaged or old is written again. docs/design/deletion.md
// has the rules.
//
// The same review at the start settles the logs that a node has written as a single broker, outside its cluster.
//
// Retention.mu and Replicas.mu are never held over I/O. Each ledger has one goroutine that writes it. A third
// exchanges holds with the other brokers.
package ledger
