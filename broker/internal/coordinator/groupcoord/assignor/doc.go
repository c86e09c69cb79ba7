// Package assignor divides the partitions of topics among the members of a group, as Kafka's server-side assignors do:
// [Uniform] and [Range] for consumer groups, and [Simple] for share groups.
//
// The functions are deterministic and change none of their arguments. An [Assignment] is immutable, so a group can
// share one between a member's target, its current state and a response.
package assignor
