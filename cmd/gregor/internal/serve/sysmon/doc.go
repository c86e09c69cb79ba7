// Package sysmon keeps the Go runtime's monitor thread from waking up several times for each request.
//
// That thread goes to sleep when all of the scheduler's processors are idle. The next system call wakes it, and it then
// polls every 20 microseconds until they are idle again. A broker that is idle between small requests goes through this
// for each of them, which takes up to a third of its CPU time. While one processor is in use, the thread backs off to a
// poll every 10 milliseconds. The runtime has no setting for this, so [Calm] occupies a processor with a goroutine that
// sleeps in a system call, for as long as the process wakes up often and has CPU time to spare.
//
// Only CPU time depends on this. After an upgrade of Go, count the calls of nanosleep at 2,000 requests a second, with and
// without the variable GOMAXPROCS, to see if the package is still needed.
//
// Calm owns one goroutine. The package has no locks, and does nothing except on Linux.
package sysmon
