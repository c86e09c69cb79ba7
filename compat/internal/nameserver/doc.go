// Package nameserver gives the processes of a test a DNS server that can fall silent.
//
// The server listens on port 53 of a loopback address, and each process gets a mount namespace with its own
// /etc/resolv.conf. Both need root. A Server owns one goroutine, which ends with the test, and has no locks.
package nameserver
