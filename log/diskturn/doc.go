// Package diskturn decides who gets a disk. Writes that acknowledgements wait for never wait here. All other bulk work
// takes turns, and yields for the delay that it causes them.
//
// Each file system with a log directory has one [Disk]. The committer reports the awaited writes to it. Bulk work
// calls [Disk.Load] before it reads and [Writer.Start] after it writes, or uses a file from [Disk.File], which does
// both. A nil Disk never delays anything. See docs/design/disk-sharing.md.
//
// # The rule
//
//   - lateness.go averages the times of the awaited writes, and separately of those that ran without bulk work. The
//     second average has the disk's own spread and its neighbours. A single write, such as a stalled one, counts little.
//   - probe.go keeps that average current, by holding bulk work back for a moment.
//   - window.go compares the two, and decides how many pieces may be in flight. With only one left, pauses follow it.
//   - usage.go and backlog.go find the work whose pace the disk sets, and whether it gains on what arrives.
//
// The tests run the rule against a seeded model of disks. After a change, try more seeds:
//
//	TEST_SEEDS=200 make test PKG=./log/diskturn RUN=EachJob ARGS=-v
//
// # Locks and goroutines
//
// Disk.mu is a leaf, and is not held during I/O. There is a timer only while work waits. On a slow disk, a [Writer] has
// a goroutine for each of its turns in flight, and one for [Writer.Finish]. They end with those writes.
package diskturn
