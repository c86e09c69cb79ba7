// Package campaign runs the seeds of the simulation, each in a process of its own. The processes use all cores,
// although each has one thread, and a failed assertion ends only its own seed.
//
// A process writes its log as it goes, so the log survives a panic. Lines with [EventMark] are the events of the seed,
// which a failure prints. Those with [ExcuseMark] are counted.
//
// Each worker is a goroutine that ends before [Run] returns. The locks of a campaign and of a [Coverage] are leaves.
package campaign
