// Package virtualtime runs whole brokers in a bubble of testing/synctest.
//
// A bubble advances its clock only while all goroutines are idle, and one that waits for a mutex does not count as
// idle. A write that hangs under the lock of its log would therefore stop the clock for good, as soon as another
// goroutine wants that lock. Go has no setting for this, so this package changes the runtime's private table of idle
// states. That needs -ldflags=-checklinkname=0 and one of two build tags:
//   - virtualtime, which `make test` sets, has an effect only on the versions of Go whose table is known.
//   - simulation, which `make simulation` sets, tries it on every version.
package virtualtime
