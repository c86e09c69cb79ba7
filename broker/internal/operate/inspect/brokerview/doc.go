// Package brokerview describes the brokers of a cluster, sums up their figures, and says what is wrong with them.
//
// [List] and [Summarize] combine what this broker knows of the cluster with the status of every registered broker. A
// broker that does not answer, or that holds replicas without being registered, is reported as such. Brokers and their
// figures need DESCRIBE on the cluster. Partitions are named only to a user who may describe their topic.
//
// The list of problems has three sources: the checks of core/health, the metadata, and measurements of disks, groups and
// transactions. Measurements can wait for a disk or another broker, so probes and commands get those of the last
// [Reporter.Sample]. The console makes its own, with the user's rights.
//
// The package has no locks. Its two goroutines are those of [Reporter.Start].
package brokerview
