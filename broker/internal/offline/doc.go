// Package offline reads, changes and moves the metadata of a stopped broker. It is the logic of gregor data meta, of
// gregor security user without a running broker, and of the commands that hand directories over to Apache Kafka.
//
// Read it first, and then the other packages of this area, which also work before a broker serves:
//
//	bootstrap      opens the metadata and the log directories for a start
//	adopt          takes over the directories of Apache Kafka, and hands them back
//	recall         brings remote records back to the disk
//	securitycheck  runs the security checks of a start without starting, and describes the result
//	unblock        finds what keeps a node from starting, and carries out the choices of gregor repair for that
//
// A broker with a quorum directory is a node of a cluster. Only a recovery changes its copy of the tree.
// Package export decides when a move from the quorum to ZooKeeper is complete.
//
// The methods of Tools lock the data directories that they use, so they fail while a broker runs there. No goroutine
// outlives a call.
package offline
