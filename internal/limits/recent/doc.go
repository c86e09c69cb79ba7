// Package recent remembers the latest events that clients can cause, and decides which of them get a line in the log.
// Its memory and its lines are bounded, and no client can crowd out the others.
//
// Each [Events] has one leaf lock. The package has no goroutines.
package recent
