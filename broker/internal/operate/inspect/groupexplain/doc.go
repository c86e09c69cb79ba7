// Package groupexplain says why a group has rebalanced and whom it waited for, and whether each of its consumers is
// healthy, slow, stuck or gone. It also gives the list of groups its verdicts.
//
// The state machines record each rebalance where they decide on it (package grouphistory), and this package only puts
// the record into words. The verdicts compare the coordinator's memory of heartbeats and commits with the ends of the
// partitions. They go by when records arrived ([Arrivals]), by the rhythm of the group's commits, and by how long the
// records before them waited (waits.go).
//
// An alarm and a description are separate. The alarms, for a standstill (standstill.go) and for a consumer that stays
// too slow (slowness.go), are patient and take the lowest figure that the measurements allow. The description (pace.go)
// says what is measured now, and calls a consumer healthy only with evidence.
//
// The user needs DESCRIBE on the group. Topics that the user may not describe are not named and count in no figure.
//
// The only lock, Arrivals.mu, is a leaf. The goroutines, one for each leader, end with their question.
package groupexplain
