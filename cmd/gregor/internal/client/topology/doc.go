// Package topology reads the state of a cluster's replication: its brokers, the replicas and ISR of every partition,
// the reassignments in progress, the topic settings that concern them, and the quorum that keeps the metadata.
//
// It uses no cached metadata, because its callers change assignments and wait for the result. Brokers are asked in
// parallel, and no goroutine outlives a call.
package topology
