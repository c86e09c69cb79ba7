// Package recordview reads, searches, follows and writes the records of a topic, wherever its partitions are led.
//
// [Read], [Search] and [Tail] ask the leaders, which read their own logs with package committed: there is no group and
// no fetch session. Every leader checks READ on the topic for every step, and counts the stored bytes that it has read
// against the user's fetch quota. The broker that the user talks to writes one line to the audit log. A step is limited
// in records, bytes and time, and ends with a [Cursor] from which the next one continues without a gap. A partition
// that cannot be read is named in the result and keeps its place in the cursor.
//
// [Target.Produce] sends normal Produce requests with acks=all, and never repeats one.
//
// The package has no locks. Two semaphores limit the concurrent searches and other reads of a broker. A search
// reads only where package keyindex does not rule its key out, leaves its other conditions to package recordmatch, and
// borrows free turns to read ahead in parallel. Those goroutines, and one for each leader that is written to, end with
// the call.
package recordview
