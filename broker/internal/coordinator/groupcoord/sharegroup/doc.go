// Package sharegroup is the membership of one share group (KIP-932) as a pure state machine: heartbeats, epochs, the
// assignment, and the list of partitions for which the group has state in the share coordinator. The states of the
// records in those partitions are in package sharepartition.
//
// An event changes the [Group] at once and returns [Effects]. The driver must:
//
//   - give a group one event at a time, and call [Group.Tick] when [Group.Next] is due;
//   - append the records of an event as one batch, and hold its replies and its [Call] until that batch and all earlier
//     ones are committed;
//   - carry out the call and report it with [Group.CallDone];
//   - after a restart or a failed write, build a new group with [Group.Replay] and [Group.Loaded].
//
// # Guarantees
//
// A partition is listed in the group's records before its state is created, and until its state is deleted. So a crash
// leaves no state that the deletion of the group would miss.
//
// A partition is assigned only once its state is initialized, and only [Group.AlterOffsets] initializes it again. Each
// attempt has a higher state epoch than those that failed, so the share coordinator fences one that arrives late.
//
// A group has at most one call in progress. While that call is for an administrator, no member can join.
//
// The package has no locks, goroutines, clock or I/O. The same events give the same effects.
package sharegroup
