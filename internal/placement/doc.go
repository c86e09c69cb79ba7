// Package placement plans which brokers hold the replicas of each partition. It does no I/O, leaves its arguments
// unchanged, and returns the same plan for the same input.
//
// All plans count replicas, not bytes, and put the replicas of a partition into as many racks as they can. For a given
// number of brokers, the time grows with the number of replicas and not with its square.
package placement
