// Package groupview lists and describes the classic, consumer and share groups of a cluster, resets their offsets and
// deletes them.
//
// Each coordinator answers from its memory through a [Source]. For a list it filters and sorts its own groups and sends
// only one page of them. Changes are Kafka requests of the user.
//
// Lag is that of package lag, up to the high watermark. A coordinator with 10,000 offsets or more sorts by its
// last sample, which package history takes every 10 seconds, and 10 seconds later for each 100,000 offsets. The figures
// on a page are always current.
//
// A user sees the groups that they may describe. Topics that they may not describe are not named and count in no lag.
//
// The package has no locks of its own, and its goroutines end with the call that started them.
package groupview
