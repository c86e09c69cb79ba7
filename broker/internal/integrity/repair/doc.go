// Package repair keeps a replica that has lost committed records from being elected, and has it rebuilt from its
// leader. It concerns only partitions with several replicas, and works under a controller of gregor or of Kafka.
//
// Before a restarted broker registers, Prepare rewrites the stored states of its partitions by the rule of
// election.Restarted. Its evidence is the state of each log, and the number of the last run, which is kept both in the
// log directories and in the metadata. Only a clean stop of the latest run proves that a log is current.
//
// A follower that is told to truncate committed records asks MayDiscard, which may make it the leader instead.
//
// Damage that package scrub cannot repair in place is handled like a failed disk (KIP-112). The replica is suspended and
// the controller is notified, which moves the leadership and shrinks the ISR. The log is then marked for a rebuild by
// the follower's copier, and a second notification makes the controller start the replica again.
//
// One rule makes a crash safe at any point: the evidence of a loss stays on the disk until the stored state no longer
// lets this broker be elected. So the last member of an ISR stays suspended until it finds another replica that has
// everything, until an unclean election, or until an operator restores its files or accepts the loss.
//
// Losses and Salvages offer the operator's choices to gregor repair, also on a single broker.
//
// Locks, outermost first:
//   - the topic locks of replica.Manager, one at a time
//   - Repairer.mu and Salvages.mu, leaves
//   - runs.mu, a leaf, held while a run is recorded on the disks and in the metadata
//
// One goroutine, from the end of Prepare until Stop, suspends damaged replicas and watches them.
package repair
