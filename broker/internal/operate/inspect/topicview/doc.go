// Package topicview shows and changes the topics of the cluster for one user, and explains why their segments are
// still on the disk.
//
// Every broker knows all topics and their leaders, so a list starts from this broker's catalog. Offsets, sizes and the
// health of a partition are added by its leader. Lists are answered from memory; only [Explain] may read from disk.
// The explanation puts the verdicts of packages log and maintenance into words, and has no rules of its own.
//
// Seeing a topic needs DESCRIBE on it, and seeing any of its settings DESCRIBE_CONFIGS. Changes are Kafka requests.
//
// The package has no locks, and no goroutine outlives a call.
package topicview
