// Package placement plans which brokers hold the replicas of each partition. It does no I/O, leaves its arguments
// unchanged, and returns the same plan for the same input.
//
// The goals are, in this order: to fill no disk beyond its limit, to put the replicas of a partition into as many racks
// as possible, to even out the number of replicas, and to even out their bytes. No step towards a later goal undoes an
// earlier one, so a plan for the result of a plan is empty. For a given number of brokers, the time grows with the
// number of replicas and not with its square.
package placement
