// Package syncbarrier lets clients read their own writes.
//
// A Produce with acks=1 is acknowledged before its sync, but the high watermark only passes synced records. A request
// that depends on the end of a partition therefore first waits behind a [Barrier] for the sync of what was acknowledged
// before it arrived. Later writes do not extend the wait. Partitions with several replicas have no barrier:
// there the wait would depend on other brokers, and Kafka does not show unreplicated records either.
//
// The package has no locks and starts no goroutines.
package syncbarrier
