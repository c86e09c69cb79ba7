// Package lockout has the rule for a credential that a server has refused, wherever gregor is the client: it is tried
// again only after a pause, which grows with each refusal. A changed credential is tried at once. A server that does
// not answer has refused nothing.
//
// Locks, in order:
//
//	Guard.turn: held during an attempt under the policy Account
//	Guard.mu: never held over I/O
//
// The package starts no goroutines.
package lockout
