// Package readertest keeps a cluster busy with readers of every kind, so that package responsetest has responses to
// check. It checks nothing itself, and its clients go on after any error.
//
// It has topics of its own with short segments, in which retention, compaction and tiering run all the time. Two
// transactional producers write to them, and abort a third of their transactions.
//
//   - Fetchers change their habits every few requests: the version, one partition or several, a session or none, the
//     limits and the wait, the isolation level, the leader or a follower, the tail of the log or its start.
//   - Readers with a rack go to the follower that the leader names, stay there after an error, and now and then fall
//     behind its log start.
//   - One poller for each node asks for Metadata, offsets, epochs and committed offsets, whether the node leads or not.
//     It waits at the door of a node that is down, and so is among its first clients.
//
// It works on the virtual time of testing/synctest too.
package readertest
