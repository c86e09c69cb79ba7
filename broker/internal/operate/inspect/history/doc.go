// Package history keeps the recent past of a broker in memory, for charts that need no Prometheus.
//
// A [Recorder] takes a sample every 10 seconds. Each series has the last hour at that resolution, and the last day as
// means of one minute. Samples are aligned to the wall clock, so the series of several brokers can be added up:
// [Totals], [TopicTraffic] and [GroupLag] do that, with the rights of their caller. Nothing survives a restart.
//
// The totals of the broker are recorded from the start, so that whoever opens the console because of an incident sees
// what led to it. So are the 32 busiest topics and the 32 groups with the most lag, and of each kind also the 32 that
// were last asked for.
//
// A series takes 15.4 KB. There are 7 for the totals, 3 for each followed topic and one
// for each followed group: 110 KB on an idle broker, 2.1 MB while nobody asks, and at most 4.1 MB. Every topic that has
// had traffic takes another 110 bytes for its current rates.
//
// Locks: Recorder.sampling lets one sample run at a time. Recorder.mu, a leaf, guards what has been recorded; it is not
// held while groups are read.
//
// Goroutines: one between [Recorder.Start] and [Recorder.Stop].
package history
