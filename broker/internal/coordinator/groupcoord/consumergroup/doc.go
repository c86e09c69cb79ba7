// Package consumergroup is one group of the consumer protocol (KIP-848) as a pure state machine. Events come in with
// the time, and return responses and records for __consumer_offsets. The same events give the same effects.
//
// Members say what they subscribe to, which raises the group epoch. An assignor computes a target assignment for that
// epoch. Each member then moves towards its target by itself, in its heartbeats: it first revokes what it must give up,
// and receives a partition only after the previous owner has released it. So no partition ever has two owners.
//
// Members that use the classic protocol can be in the group too. [FromClassic] and [Group.ToClassic] convert a live
// group. Committed offsets are kept elsewhere; the group only decides who may commit and fetch them.
//
// # Driving a group
//
// An event changes the group at once and returns at most one write. The caller
//
//   - appends the write as one batch, and holds back the replies until it and all earlier writes are committed;
//   - rebuilds the group from the earlier records if a write fails, with [Group.Replay] and [Group.Loaded];
//   - calls [Group.Tick] when [Group.Next] is due, and [Group.TopicsChanged] when a topic has changed;
//   - asks for [Group.DueRegexes] after a heartbeat, and reports their topics to [Group.RegexesResolved].
//
// A request that is rejected changes nothing. The causes and waits of rebalances go into [Environment.History].
//
// # Cost
//
// A heartbeat that changes nothing writes nothing, and its cost does not depend on the size of the group. A join or a
// leave costs as much as the member's own topics and partitions. Only the assignor looks at the whole group, at most
// once per assignment interval.
//
// There are no locks and no goroutines. A Group is for one goroutine at a time.
package consumergroup
