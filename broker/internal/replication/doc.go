// Package replication is the area that keeps the replicas of a partition equal, and knows which of them may lead. See
// docs/design/replication.md.
//
// Start with the rules, which do no I/O:
//
//	isr       who is in sync, how far the high watermark may move, and where a follower truncates
//	election  which replica leads, and the steps of a reassignment
//
// Then read how a broker applies them:
//
//	replica      the catalog of topics and partitions, and the manager that alone changes it
//	fetchclient  the session, buffer and backoff of a fetcher
//	follower     the fetchers that copy partitions from their leaders
//	isrchange    stores the ISR changes that leaders propose
//	syncbarrier  holds a read back until the records acknowledged before it are synced
//	wholelog     reads a partition through tiered storage and its local log
//
// The rest is for changes of leader and for failures:
//
//	transfer   replicates acknowledged records before a planned change of leader
//	liveness   notices killed and silent brokers before their sessions end
//	leadcheck  keeps a leader that was replaced unnoticed from giving old offsets
//	lostend    keeps a log that has lost its end from giving its offsets to other records
//	logend     asks replicas where their logs end, before an election
//
// Package integration tests all of these in running brokers.
package replication
