// Package activity remembers for an hour what each application has written and read on this broker, and which quotas
// have made it wait. Package operate/inspect/clientview shows the result.
//
// Each connection counts in its own [Meter], so requests share no lock and allocate nothing. Every few seconds, and
// before each answer, the [Ledger] collects the meters that have counted something. It adds them to one [Table] for
// each step of time. A table has a fixed size, whatever client ids it is given.
//
// Locks, in this order:
//   - Ledger.mu
//   - Meter.mu
//   - Ledger.queueMu or throttleTotals.mu
//
// Goroutines: a timer collects, as long as meters count.
package activity
