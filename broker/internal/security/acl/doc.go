// Package acl decides what a principal may do, by the rules of Apache Kafka's authorizers, and says why.
//
// A [Rule] is an [Entry] on a [Pattern] of resources. A [Set] holds rules and never changes: [Set.With] returns a new
// one that shares all the other patterns. A [Policy] answers a [Question] about a set with a [Decision]. A decision
// does not allocate, and its cost depends on the length of the resource's name, not on the number of rules.
//
// The package does no I/O and has no locks or goroutines. Sets and policies are safe for concurrent use.
package acl
