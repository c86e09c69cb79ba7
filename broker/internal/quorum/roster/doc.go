// Package roster decides who is a member of the quorum, and who votes. Every node runs a [Roster]; the one on the
// leader acts, and the others forward to it.
//
// A node joins as a nonvoter, and is promoted when it has caught up. A quorum has three voters, or five from five
// members on. A voter that has been away for five minutes gives its vote to a healthy nonvoter. No change is made that
// would leave the healthy voters without a majority. Votes are spread evenly over the racks, and there are only three
// if that is the only way to survive the loss of any rack.
//
// Raft changes one server at a time, so a replacement or a removal takes several steps. The first step is always a
// record in the tree, below [Path], from which the next leader or the joining node completes the rest.
//
// Roster.turn is the only lock. It is held over a whole membership change, and so over calls to other nodes; only
// other changes wait for it. Start starts one goroutine, which ends with Close.
package roster
