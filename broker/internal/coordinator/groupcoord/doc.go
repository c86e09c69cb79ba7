// Package groupcoord is the group coordinator. It runs the state machines of classic groups (package group), consumer
// groups (consumergroup), share groups (sharegroup) and streams groups (streamsgroup) on the coordinator runtime,
// stores them in __consumer_offsets, and serves the requests for membership, offsets and group administration.
//
// The rules of the protocols are in those packages. This one finds the group, checks rights, topics and partitions, and
// translates between request versions. A change is acknowledged only when it is committed.
//
// Each group id has a machine, which holds the offsets and one kind of membership, and converts between the kinds.
// All but classic groups leave durability to it: see durability.go.
//
// # Locks
//
// Outermost first. None is held over a sync.
//
//   - those of a txncoord.Guard, for offsets in a transaction
//   - the slot of a group, held over its appends
//   - shard.openMu, held over the append of a marker
//   - the other locks of package coordinator, resetFilter.mu, deletedTopics.mu, and topicCache.mu, under which the
//     catalog is read
//
// # Goroutines
//
// Besides those of the runtime, one goroutine expires offsets. There is one more for each partition being compacted
// or losing the offsets of deleted topics, for each group whose regular expressions are being matched or whose internal
// topics are being created, and for each call to the share coordinator.
package groupcoord
