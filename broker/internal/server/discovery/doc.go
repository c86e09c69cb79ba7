// Package discovery serves the requests with which clients discover API versions, brokers, topics and partition
// leaders. It reads only from memory, and has no locks or goroutines of its own.
package discovery
