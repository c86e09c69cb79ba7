// Package moveweb serves the moves of replicas, as pages and as JSON: their progress, and starting and cancelling them.
// Both kinds call package moveview.
//
// The package has no locks and no goroutines.
package moveweb
