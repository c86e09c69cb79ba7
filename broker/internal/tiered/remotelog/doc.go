// Package remotelog is the service of tiered storage, the counterpart of Kafka's RemoteLogManager. It keeps a view of
// the remote segments for each tiered replica on this broker, and runs a leader.Session for those that lead.
//
// What other parts ask of a [Service] is answered from memory, so only scrubbing waits for the store or the metadata.
//
// Locks: partition.mu, a leaf.
//
// Goroutines: six copier.Queues with their workers, and those of metastore, all ended by [Service.Stop].
package remotelog
