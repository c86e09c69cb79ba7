// Package export moves the metadata of a stopped cluster from the built-in quorum to ZooKeeper, one node at a time.
//
// No single node is sure to have every committed entry, so the move is decided as an election is. [Export.Run] freezes
// a node's log and then reports its position to a ledger in ZooKeeper. A node whose log is newer than the copy in
// ZooKeeper replaces that copy. The copy is marked as unfinished until a majority of the voters in its configuration
// have reported logs that are no newer. Those voters would have elected it, so it has every committed entry; and they
// are frozen, so the quorum cannot commit another.
//
// Every write to ZooKeeper is conditional on the ledger's version, and the ledger is never deleted. Runs on several
// nodes may therefore overlap, and a late write of a killed run has no effect. Any run may be repeated.
//
// The package has no locks, and no goroutine outlives a call.
package export
