//go:build !windows

package sockerr

import "syscall"

// The errors that gregor tells apart.
const (
	AddrInUse        = syscall.EADDRINUSE
	AddrNotAvailable = syscall.EADDRNOTAVAIL
	Refused          = syscall.ECONNREFUSED
	Reset            = syscall.ECONNRESET
	Aborted          = syscall.EPIPE // a write to a connection that has ended
	ClosedPipe       = syscall.EPIPE // a write to a pipe without a reader
)
