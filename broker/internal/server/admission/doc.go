// Package admission keeps producers and consumers from delaying raft, heartbeats and replication when a broker lacks
// CPU.
//
// Go's scheduler has no priorities. With hundreds of busy connections, each goroutine that handles a heartbeat would
// wait in the run queue behind all of them. A [Queue] keeps the run queue short instead: it parks the clients'
// requests, and admits them for one time slice whenever every other runnable goroutine has had its turn.
//
// A broker that has enough CPU parks nothing. It reads the clock for each request, and yields once in a time slice.
//
// Queue.front and overload.mu are leaves. The package has no goroutines.
package admission
