// Package scrub finds damage in the stored segments of a broker, and repairs it from other replicas. See
// docs/design/integrity.md.
//
// Three things make it read a segment with log.Log.Scrub: the background pass (pass.go), a suspicion that a reader has
// raised (suspects.go), and the command gregor cluster scrub (request.go). What they find is repaired in place
// (repair.go) with batches that another replica sends in response to an ordinary Fetch (source.go). If no replica has
// batches that fit, package repair has the whole replica rebuilt. Damage that remains is reported (report.go) and tried
// again. The pass and the command also have the objects in the remote store checked (remote.go).
//
// Locks, outermost first:
//   - Scrubber.repairing, held over a repair, including its requests and syncs
//   - Scrubber.saving, held while the progress is written
//   - Scrubber.mu, a leaf, also taken under the locks of a log
//
// Goroutines, from Start until its stop: one for the pass, one for suspicions, one for repairs that are tried again,
// one for the remote store, and one for each check that a command has requested. They have no timer while there is
// nothing to do, except for the start of the next pass.
package scrub
