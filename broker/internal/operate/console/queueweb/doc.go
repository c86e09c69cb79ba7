// Package queueweb serves the job queues: their list, the page of each, and the replay of dead letters.
//
// The package has no locks and no goroutines.
package queueweb
