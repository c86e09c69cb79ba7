package sockerr

import "golang.org/x/sys/windows"

// The errors that gregor tells apart.
const (
	AddrInUse        = windows.WSAEADDRINUSE
	AddrNotAvailable = windows.WSAEADDRNOTAVAIL
	Refused          = windows.WSAECONNREFUSED
	Reset            = windows.WSAECONNRESET
	Aborted          = windows.WSAECONNABORTED // a write to a connection that has ended
	ClosedPipe       = windows.ERROR_NO_DATA   // a write to a pipe without a reader
)
