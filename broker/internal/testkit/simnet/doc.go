// Package simnet is a TCP network with a name server in memory, for tests on the virtual time of testing/synctest.
//
// A Host is one process on a machine of its own. Bytes arrive in order after a random delay. A cut holds them back
// until it heals, as TCP's retransmissions do, and neither side gets an error. The connections of a killed process end
// at once and its ports refuse. A machine without power says nothing until another process starts at its address.
//
// Writes never block unless [Network.SetBufferSize] has set a limit. There is no keepalive, and a name never changes
// its address.
//
// Network.mu guards the network with all its hosts and connections, and is a leaf. Only the deadline of a write that
// waits starts a goroutine.
package simnet
