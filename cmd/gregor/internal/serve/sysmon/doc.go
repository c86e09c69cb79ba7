// Package sysmon keeps the monitor thread of Go's runtime from taking a quarter of the CPU under a light load.
//
// That thread looks at the runtime's processors every 20 µs, and backs off to 10 ms while it finds nothing to do. But it
// goes to sleep when all processors are idle, and the next system call starts it at 20 µs again. A broker that is idle
// between small requests therefore wakes it several times for each.
//
// While the load looks like that, one goroutine occupies an additional processor, on which it sleeps. The runtime then
// behaves as in any busy program. That concerns the whole process, so it is not for package broker to do.
package sysmon
