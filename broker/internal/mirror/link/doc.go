// Package link has what the controller and the leaders of a mirror share: the stored links, the state of a mirror
// topic, connections to a source, and the reports of leaders.
//
// Only the controller writes. A leader learns a topic's state from the topic's configuration ([ParseTopic]), connects
// through [Sources], and tells what it has found when the controller asks for a [PartitionReport].
//
// Locks: Sources.mu is a leaf, and is not held over I/O.
//
// Goroutines: one for each link that Sources has handed out, which watches its node. Sources.Close waits for them.
package link
