// Package offline reads, changes and moves the metadata of a stopped broker. It is the logic of gregor meta, of
// gregor user without a running broker, and of the commands that hand directories over to Apache Kafka.
//
// A broker with a quorum directory is a node of a cluster. Only a recovery changes its copy of the tree.
// Package export decides when a move from the quorum to ZooKeeper is complete.
//
// The methods of Tools lock the data directories that they use, so they fail while a broker runs there. No goroutine
// outlives a call.
package offline
