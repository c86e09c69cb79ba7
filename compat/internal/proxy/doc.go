// Package proxy forwards TCP connections on loopback, and can cut, refuse, delay or stall them.
//
// A Proxy ends with the test that started it. Its methods may be called from any goroutine. It runs one goroutine that
// accepts and three for each connection. Proxy.mu is its only lock, and is not held over a read or a write.
package proxy
