// Package throttle measures rates, and limits the traffic of throttled replicas (KIP-73).
//
// The leader and the follower side of a broker each have one Throttle. They record the bytes of all throttled
// replicas, and while the limit is exceeded they hold back those that are not in the ISR. Client quotas use the Meter
// alone.
//
// Throttle.mu is a leaf. The package starts no goroutines.
package throttle
