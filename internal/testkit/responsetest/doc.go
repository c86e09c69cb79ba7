// Package responsetest checks that what a cluster tells its clients is true. A client acts on a single response: it
// skips an offset, resets its position or delivers a record. Tests that read with a tolerant client do not notice a
// response that would mislead another.
//
//	checker := responsetest.New(logf)
//	conn = checker.Watch(conn, nodeID) // in the dialer of every client
//	...
//	err := checker.Err()
//
// A [Checker] knows one cluster, and only from the requests and responses on the connections that it watches. It holds
// a response to what any client had been told before the request was sent. The constants of [Rule] state the rules.
//
// It must see every CreateTopics, DeleteTopics and offset commit, and assumes that no cleanup.policy changes. A fault
// that takes back acknowledged data on purpose, such as a restore, must call [Checker.Forget]. One that keeps the news
// of an election from a node must call [Checker.Separate]. Without a declaration, only the stable end may
// go back, and only to the log start, where an open transaction holds it after retention has deleted its beginning.
//
// Its memory does not grow with time: it keeps a fixed number of batches, keys and values for each partition, and
// checks less where it has dropped one.
package responsetest
