// Package jobs supervises the background work of a broker, so that none of it can fail or hang without being reported.
//
// A [Spec] describes one kind of work, and a [Job] is that work for one subject, such as a partition. Most jobs hand
// their loop to [Job.Run] or [Job.Retry]. One that has its own events wraps each attempt in [Job.Do], and one that is
// driven by callbacks calls [Job.Report]. The [Supervisor] logs the failures, and lists a job as a problem while it
//
//   - keeps failing after its grace period, or
//   - is in an attempt that shows no progress.
//
// Both times are counted in ticks of a timer, so the time for which a machine was suspended does not count. The
// supervisor knows a job only while it works or fails: an idle one costs nothing, and need not be closed.
//
// Supervisor.mu is a leaf. The package starts no goroutines other than that of its timer.
package jobs
