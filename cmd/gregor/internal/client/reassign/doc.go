// Package reassign carries out a plan of moves on any Kafka from 2.4 on: it sets a throttle, submits the moves, waits
// for them with a progress bar, and removes the throttle. It also cancels moves and asks for leader elections.
// DirDrain moves replicas between the log directories of one broker.
//
// All state is in the cluster, so one command can finish or cancel what another began. The functions take a context
// without a deadline and give each request the session's --timeout.
package reassign
