// Package formation takes a starting node into its quorum: it resumes as the member that it was, joins the quorum of
// the listed nodes, founds a new one, or refuses with a message that names the fix.
//
// The node asks all listed nodes who they are, and a pure function of their answers decides. Its rules keep a wiped
// node, a wrong list or foreign data from starting a second cluster or overwriting anything:
//
//   - A quorum is founded only when all listed nodes have answered twice, have the same list, and are in no quorum.
//   - Data is never merged. A node with another cluster id, or with metadata of its own, does not join.
//   - A quorum directory is created only after the leader has added its member, and the old one is set aside only
//     then. A crash in between leaves a member that never answers, which the next start replaces.
//   - A member that resumes first asks the leader, if there is one, whether it has been removed, replaced, copied or
//     restored from a backup.
//   - A member whose directory is or may be a copy runs only if a leader accepts it, or if all voters answer. It then
//     votes only for the best of their logs.
//   - A cluster that was copied to new addresses removes the old ones from its metadata before it serves.
//   - A node whose directory is damaged neither votes nor founds a quorum. It joins as a new member.
//   - A member with committed entries that the leader lacks keeps its directory, and waits for a recovery.
//
// greeter.mu is the only lock, and is a leaf. A [Member] has one goroutine, which keeps asking these questions while
// its node has no leader, and ends with Close or Abandon.
package formation
