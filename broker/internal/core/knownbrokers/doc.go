// Package knownbrokers tells which brokers belong to a cluster although they are down, and what they last registered.
//
// A registration ends with its session, so every gregor copies the racks and capabilities of the registered brokers to
// a persistent node. The controller needs them to place replicas on a broker that is down, and to decide whether a
// deletion must wait for it. Each broker also stores whether it is cordoned.
//
// The package has no locks and no goroutines.
package knownbrokers
