// Package streamsgroup is one streams group (KIP-1071) as a pure state machine. Events come in with the time, and
// return responses and records for __consumer_offsets. See docs/design/streams-groups.md.
//
// The first member brings the topology. Once its topics exist, the assignor computes a target for each member. A member
// moves towards its target in its heartbeats: it first revokes what it must give up, and receives a task only after it
// has been released. So an active task never has two owners, and no process has a task on two members.
//
// Drive a Group like one of package consumergroup. In addition, create [Group.MissingTopics] after a heartbeat.
//
// A heartbeat that changes nothing writes nothing, and its cost does not depend on the size of the group. There are no
// locks and no goroutines. A Group is for one goroutine at a time.
package streamsgroup
