// Package repair keeps a replica that has lost committed records from being elected, and has it rebuilt from its
// leader. It concerns only partitions with several replicas, and works under a controller of gregor or of Kafka.
//
// Before a restarted broker registers, Prepare rewrites the stored states of its partitions. Where the broker is still
// the leader, it raises the leader epoch and hands over to a registered member of the ISR, if there is one. Where its
// log is missing, damaged or too short, it takes the broker out of the ISR.
//
// Damage that shows while the broker runs is handled like a failed disk (KIP-112). The replica is suspended and the
// controller is notified, which moves the leadership and shrinks the ISR. The replica then gets an empty log, and a
// second notification makes the controller start it again.
//
// One rule makes a crash safe at any point: the evidence of a loss stays on the disk until the stored ISR no longer has
// this broker. So the last member of an ISR stays suspended until an unclean election, or until an operator restores its
// files or lowers its checkpoints.
//
// Locks, outermost first:
//   - the topic locks of replica.Manager, one at a time
//   - Repairer.mu, a leaf, taken under the locks of a log
//
// One goroutine, from the end of Prepare until Stop, checks reported damage and watches the suspended replicas.
package repair
