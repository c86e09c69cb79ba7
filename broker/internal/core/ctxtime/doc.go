// Package ctxtime waits for time to pass in a goroutine that has to stop when its context ends.
package ctxtime
