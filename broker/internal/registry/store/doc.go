// Package store keeps the registry's state in the topic _schemas, on the broker that leads its partition.
//
// The state is made only of committed records that were read back from the log, whether this broker wrote them or a
// mirror did. So no response shows a schema that the next leader could lack. A change is planned only when the whole
// log is committed and applied, so a write whose request has timed out is never overlooked.
//
// Locks, outermost first:
//
//   - Shard.writing, held from the plan of a change until its commit; readers do not take it
//   - Shard.reading, held while records are applied
//
// Store.syncing is held during a sync of the metadata. It is a leaf.
//
// Goroutines: those of the coordinator runtime, and on the leader one that follows the log while no request does.
package store
