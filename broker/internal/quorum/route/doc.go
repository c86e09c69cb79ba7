// Package route keeps the members of a quorum in contact while they move to another listener or port.
//
// A node serves the quorum only on its own inter-broker listener, so the caller has to adapt: [Listeners] says which
// listener is behind an address. [Detours] reaches a member whose new address no leader has recorded yet.
// [Fence] keeps a copied cluster away from the addresses of its original.
//
// Listeners.mu and Detours.mu are leaves. The package has no goroutines.
package route
