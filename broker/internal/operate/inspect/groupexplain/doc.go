// Package groupexplain says why a group has rebalanced and whom it waited for, and whether each of its consumers is
// healthy, slow, stuck or gone. It also gives the list of groups its verdicts.
//
// The state machines record each rebalance where they decide on it (package grouphistory), and this package only puts
// the record into words. The verdicts compare the coordinator's memory of heartbeats and commits with the ends of the
// partitions at the time of the question, so nothing is sampled in between.
//
// The user needs DESCRIBE on the group. Topics that the user may not describe are not named and count in no figure.
//
// The package keeps no state. Its goroutines, one for each leader that is asked, end with their question.
package groupexplain
