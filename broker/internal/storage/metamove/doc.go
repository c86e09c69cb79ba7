// Package metamove moves what a metadata tree holds into another tree: from the embedded one into ZooKeeper, and back.
//
// Promise. Every node of the cluster that outlives sessions is moved with its bytes; versions begin anew, but for the count of generated broker ids. Nothing in the target is overwritten that says
// something else, and no topics are mixed: a plan names what stands in the way before anything is written. Only a target of the same cluster that was
// itself moved away does not count: it is made equal, but for nodes of others. The source is only read, but for a mark.
//
// A broker starts on one of the two trees at most, whenever the process is killed. There are two marks, which are not moved: UnfinishedPath in the
// target, made before anything else, and MovedPath in the source, made when all is written. Brokers are looked for after each. What the source holds is
// then read again, and only if nobody has changed it, the target's marks go, in one step. A broker for its part registers and then looks for marks, so
// that one of the two sees the other. Until the source is marked, it goes on to be the cluster; it may be used, and the move begun anew. The same
// command, with the same names for both sides, ends a move that was cut short. An Apache Kafka does not know the marks; for its sake the cluster's
// id is written last, so that half a move is no cluster.
//
// The source may have gone on since the run that was cut short. So in a target that is unfinished from the same source, nodes that differ are
// overwritten: before that run they were empty or the same, or it wrote them. Nodes that the source does not have are deleted if they are younger than
// the mark; older ones were there before and stay, and so do clients' nodes below /consumers. Topics are an exception: one from before the mark that
// the source has deleted since is named as a conflict, because it would come into being again.
//
// No goroutine outlives a call, and there are no locks.
package metamove
