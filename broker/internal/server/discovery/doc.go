// Package discovery serves the requests with which clients discover API versions, brokers, topics and partition
// leaders. It reads only from memory, unless the broker turns clients away or is behind the controller. It has no locks
// or goroutines of its own.
package discovery
