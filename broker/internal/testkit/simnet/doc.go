// Package simnet is a TCP network with a name server in memory, for tests on the virtual time of testing/synctest.
//
// A Host is one process on a machine of its own. Bytes arrive in order after a random delay. A cut holds them back
// until it heals, as TCP's retransmissions do, and neither side gets an error. The connections of a killed process end
// at once and its ports refuse. A machine without power says nothing until another process starts at its address.
//
// Writes never block, because buffers have no limit. There is no keepalive, and a name never changes its address.
//
// Network.mu guards the network with all its hosts and connections, and is a leaf. The package starts no goroutines.
package simnet
