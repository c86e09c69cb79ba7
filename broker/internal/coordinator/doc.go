// Package coordinator is the runtime that the group, transaction and share coordinators have in common. It keeps state
// machines in the partitions of an internal topic, and answers FindCoordinator. See docs/design/coordinators.md.
//
// Read the runtime first, and then the coordinators in this area:
//
//	txncoord                  transactions, their markers and producer ids
//	txncoord/txn              the state machine of a transaction
//	groupcoord                membership, committed offsets and administration of all kinds of group
//	groupcoord/group          the state machine of a classic group, and the committed offsets of all kinds
//	groupcoord/consumergroup  the state machine of a consumer group
//	groupcoord/sharegroup     the state machine of a share group's members
//	groupcoord/streamsgroup   the state machine of a streams group
//	groupcoord/memberset      member lookup, limits and timeouts of consumer and streams groups
//	groupcoord/topology       checks the topology of a streams group, and derives its tasks and internal topics
//	groupcoord/task           sets of tasks, and the sticky assignor with its standby and warm-up tasks
//	groupcoord/assignor       sets of partitions, and the uniform, range and simple assignors
//	groupcoord/grouprecord    the records of consumer, share and streams groups in __consumer_offsets
//	groupcoord/groupconfig    the settings of each group, and whether its kind is enabled
//	groupcoord/grouphistory   recent rebalances and commits, for explanations; rebalancetest checks them in tests
//	groupcoord/lag            consumer lag in records and seconds
//	sharecoord                stores the state of share partitions, and is the client for it
//	sharecoord/sharestate     the stored form of that state, and its state machine
//	shrinkmap                 a map that gives its memory back as it empties
//	integration               tests all of these in a running broker
//
// # Runtime
//
// A key, such as a group id, hashes to a partition of the topic. The [Runtime] has a [Shard] for each partition that
// this broker leads, and the shard has a [Slot] for each key, which holds a [Machine] behind a lock of its own.
//
// An event runs on the goroutine that brings it, usually a connection's. Its records are appended to the shard's [Log]
// under the slot's lock, so the log has the order of the events. Nobody blocks on the sync or on the followers: once a
// write is committed under the leadership that made it, the runtime tells the machine, which then responds.
//
// A follower has no shard. It only stores the records, from which it loads the state if it becomes the leader.
//
// # Locks
//
// Outermost first. None is held over a sync, and no slot is locked under another of the same runtime.
//
//   - Slot.mu, held over appends
//   - Log.mu
//   - timers.mu
//   - Shard.mu, TopicIndex.mu, loop.mu and timerClock.mu, which are leaves
//
// Runtime.mu is independent of these. It is taken while topics change, and only the locks of the catalog and of a log
// are taken under it. Runtime.creationMu is a leaf.
//
// # Goroutines
//
// One goroutine completes writes and runs timers, and another loads and unloads shards. Stop waits for both, and for
// those started by [Runtime.Go].
package coordinator
