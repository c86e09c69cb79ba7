// Package election holds the controller's decisions about a partition: who leads it, who stays in its ISR, and how a
// reassignment starts and ends.
//
// Each decision takes the stored state and the current Conditions, and returns the next state. A state that differs has
// a higher leader epoch, because Kafka's brokers ignore any other LeaderAndIsr. Only an unclean election chooses a
// leader from outside the ISR and the eligible leader replicas (ELR), and no decision empties the ISR.
//
// The package does no I/O, has no locks or goroutines, and never modifies its arguments.
package election
